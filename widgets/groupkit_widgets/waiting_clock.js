// What the controls and the status chip say about a clock that is *waiting*: it is not paused, but does not move either.
// A clock with autopause waits between cells and clicks. A clock at the pace "max" waits unless a cell is awaiting.
// While a cell is *advancing* the clock, it moves even if it is paused, so the controls do not offer to pause it.

/** @typedef {import("../../groupkit/pictures/js/run/store.js").Store} Store */
/** @typedef {Pick<Store, "advancing" | "autopause" | "maxPace" | "paused">} Clock */

/** The chip does not mention a skip of fewer virtual seconds, which would be displayed as 0.0 s. */
const MIN_SKIP_SECONDS = 0.05;

/** @param {Clock} clock */
export function isWaiting({ advancing, autopause, maxPace, paused }) {
  return !advancing && Boolean(autopause?.waiting || (maxPace?.waiting && !paused));
}

/**
 * Returns the virtual seconds for which the Run button runs the clock, or null if this clock never waits.
 * @param {Clock} clock
 */
export function secondsToRun({ autopause, maxPace }) {
  return (autopause ?? maxPace)?.run ?? null;
}

/**
 * Returns the label, the tooltip and the action of the main button. The action is null if the button is disabled.
 * @param {Clock} clock
 */
export function mainButton(clock) {
  if (clock.advancing) {
    return { label: "Pause", title: "A cell is advancing the clock. To stop it, interrupt the cell (■)", action: null };
  }
  if (isWaiting(clock)) {
    return { label: `Run ${secondsToRun(clock)} s`, title: "Let more time pass (space)", action: "run" };
  }
  const title = "Pause the clock, or let it run (space)";
  if (!clock.paused) return { label: "Pause", title, action: "pause" };
  // At the pace "max", resuming alone would not move the clock, unless autopause then plays out.
  return { label: "Play", title, action: clock.maxPace?.waiting && !clock.autopause ? "run" : "resume" };
}

/**
 * Returns the state and the text of the status chip, or null if the clock simply runs or is paused.
 * @param {Clock} clock
 */
export function clockChip(clock) {
  if (clock.advancing) return { state: "advancing", text: "A cell advances\nthe clock" };
  const waiting = isWaiting(clock);
  if (clock.paused && !waiting) return null;
  const skipped = clock.autopause?.skipped ?? 0;
  // Two short lines leave more space for the health line beside the chip.
  if (skipped < MIN_SKIP_SECONDS) return waiting ? { state: "waiting", text: "Clock is\nwaiting" } : null;
  const seconds = `${skipped.toFixed(1)} s`;
  return waiting
    ? { state: "waiting", text: `Clock is waiting\nSkipped ${seconds}` }
    : { state: "skipped", text: `Skipped\n${seconds}` };
}
