// Runs the logic behind two buttons of a card without a browser. tests/pictures/test_card_buttons.py runs it.

import { createInterface } from "node:readline";
import { copyText } from "../../groupkit/pictures/js/base/clipboard.js";
import { OpenCard } from "../../groupkit/pictures/js/card/open_card.js";

// Returns the starts of the outages to which Earlier and Later lead.
function neighbours(bands, open) {
  const card = new OpenCard({ history: { bands }, shown: { onMove() {} } }, { has: () => true }, null);
  card.band = bands[open];
  const { earlier, later } = card.neighbours;
  return [earlier?.start ?? null, later?.start ?? null];
}

// Copies text in a page without the clipboard API, and returns what was selected at the time of the copy.
async function copyWithoutClipboard(text) {
  let selected = null;
  let copied = null;
  const createElement = () => {
    let content = "";
    return {
      setAttribute() {},
      append: (child) => (content = child),
      select: () => (selected = content),
      remove: () => (selected = null),
    };
  };
  globalThis.document = { createElement, execCommand: () => (copied = selected) !== null };
  const hasCopied = await copyText(text, { appendChild: (child) => child, focus() {} });
  return [hasCopied, copied];
}

createInterface({ input: process.stdin }).on("line", async (line) => {
  const { bands, open, text } = JSON.parse(line);
  console.log(JSON.stringify(bands ? neighbours(bands, open) : await copyWithoutClipboard(text)));
});
