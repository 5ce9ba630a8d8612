// What the controls and the status chip say about a clock with autopause, which waits between cells and clicks.

/** @typedef {import("../../groupkit/pictures/js/run/store.js").Store} Store */

/** The chip does not mention a skip of fewer virtual seconds, which would be displayed as 0.0 s. */
const MIN_SKIP_SECONDS = 0.05;

/**
 * Returns the label, the tooltip and the action of the main button.
 * @param {Pick<Store, "autopause" | "paused">} clock
 */
export function mainButton({ autopause, paused }) {
  if (autopause?.waiting) {
    return { label: `Run ${autopause.run} s`, title: "Let more time pass (space)", action: "run" };
  }
  const title = "Pause the clock, or let it run (space)";
  return paused ? { label: "Play", title, action: "resume" } : { label: "Pause", title, action: "pause" };
}

/**
 * Returns the state and the text of the status chip, or null if there is nothing to say about autopause.
 * @param {Store} store
 */
export function autopauseChip({ autopause, paused }) {
  if (!autopause || (paused && !autopause.waiting)) return null;
  const { waiting, skipped } = autopause;
  // Two short lines leave more space for the health line beside the chip.
  if (skipped < MIN_SKIP_SECONDS) return waiting ? { state: "waiting", text: "Clock is\nwaiting" } : null;
  const seconds = `${skipped.toFixed(1)} s`;
  return waiting
    ? { state: "waiting", text: `Clock is waiting\nSkipped ${seconds}` }
    : { state: "skipped", text: `Skipped\n${seconds}` };
}
