// Copies text to the clipboard.

import { h } from "./drawing.js";

/**
 * Returns whether the browser has allowed the copy. A page that is served over plain HTTP, or shown in a frame, may lack
 * the clipboard API. The text is then copied from a temporary field inside `parent`, which gets the focus afterwards.
 * @type {(text: string, parent: HTMLElement) => Promise<boolean>}
 */
export async function copyText(text, parent) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const field = parent.appendChild(h("textarea", { class: "gk-alt", readonly: true }, text));
    field.select();
    const hasCopied = document.execCommand("copy");
    field.remove();
    parent.focus({ preventScroll: true });
    return hasCopied;
  }
}
