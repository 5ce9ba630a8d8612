// Decides when the clock can be played, stepped, or run to its next change. The buttons and their keys both ask this
// module, so a key does nothing while its button is hidden or disabled. A widget without buttons has the same keys.

import { stepsOf } from "../../groupkit/pictures/js/run/steps.js";
import { rewindingOf } from "./rewinding.js";
import { mainButton } from "./waiting_clock.js";

/** @import {Store} from "../../groupkit/pictures/js/run/store.js" */

export const FASTEST_PAST = 10; // the pace at which the past is played, at most

/** @type {(store: Store) => boolean} Whether clicks can change the cluster. */
export const canAct = (store) => !store.ended && !store.hasStopped && !store.isReadOnly;

/** @type {(store: Store) => boolean} While a cell is advancing the clock, only an interrupt can stop it. */
export const canControlClock = (store) => canAct(store) && !store.advancing;

/** @type {(store: Store) => boolean} Whether an open card's *Watch* replaces the other ways to play the past. */
export const cardPlays = (store) => Boolean(rewindingOf(store)?.player.isOffered) && !store.shown.speed;

/** @type {(store: Store) => boolean} Whether the main button, which is usually *Play* or *Pause*, is shown. */
export function offersPlay(store) {
  if (store.viewTime !== null && cardPlays(store)) return Boolean(stepsOf(store).earlier);
  return canAct(store) || store.isReadOnly;
}

/** @type {(store: Store) => boolean} In the past, *Step* only shows the next of the earlier steps. */
export const canStep = (store) => (store.isReadOnly ? stepsOf(store).isActive : canControlClock(store));

/** @type {(store: Store) => void} Pauses or resumes the clock of the group, or the past or a replay while it is shown. */
export function togglePlaying(store) {
  if (!offersPlay(store)) return;
  if (store.meta.explanation) return rewindingOf(store)?.explanation.togglePlaying();
  if (stepsOf(store).earlier) store.shown.backToNow(); // The steps took only milliseconds, so there is nothing to play.

  if (store.viewTime !== null) store.shown.play(store.shown.speed ? 0 : Math.min(store.pace, FASTEST_PAST));
  else if (canControlClock(store)) store.sendAction({ do: mainButton(store).action });
}

/** @param {Store} store */
export function step(store) {
  if (canStep(store)) stepsOf(store).press();
}

/** @param {Store} store */
export function runToNextChange(store) {
  if (canControlClock(store)) store.sendAction({ do: "next_change" });
}

/** @type {Record<string, (store: Store) => void>} */
export const CLOCK_KEYS = { " ": togglePlaying, ".": step, n: runToNextChange, N: runToNextChange };
