// What `view.py` sends. A `step` is the sentence that `take` accepts.
//
// The `waits` of a choice is the reason why it cannot happen now, or "".

/**
 * @typedef {{label: string, step: string}} Fault
 * @typedef {{text: string, term: number, colour: string, committed: boolean}} Entry
 * @typedef {{name: string, value: string, before: string}} Value
 * @typedef {{name: string, token: string, role: string, term: number | null, acted: boolean, log: Entry[] | null, values: Value[], faults: Fault[]}} Peer
 * @typedef {{step: string, kind: string, faults: Fault[], waits: string}} Choice
 * @typedef {{outlook: string, back: number | null, solved: string}} Outlook
 *
 * @typedef {object} View
 * @property {string} name of the protocol
 * @property {string[]} off the rules that are switched off
 * @property {string[]} steps those from `place` on were taken back
 * @property {number} place
 * @property {string | null} about the peer to keep in view
 * @property {string} violation
 * @property {string[]} notes
 * @property {{text: string, state: "holds" | "broken" | "open"}[]} checks
 * @property {Peer[]} peers
 * @property {number} folded entries at the beginning of all logs, which are left out of `log`
 * @property {Choice[]} events
 * @property {string} left of the limits
 * @property {{kind: string, text: string}[]} effects of the last step
 * @property {{svg: string, lane: number, width: number, height: number}} diagram in pixels; it may be drawn wider
 * @property {string} [hint]
 * @property {string} [marked] the step that the hint names
 */

export {};
