// The types of the data that view.py sends to the Stepper widget.
//
// A `step` is the sentence that describes an event, in the form that `take` accepts. In a `Choice`, `waits` is the
// reason why the event cannot happen yet, or "" if it can.

/**
 * @typedef {{label: string, step: string}} Fault
 * @typedef {{text: string, label: string, term: number, colour: string, committed: boolean}} Entry
 * @typedef {{name: string, value: string, before: string}} Value
 * @typedef {{name: string, token: string, role: string, term: number | null, acted: boolean, log: Entry[] | null, values: Value[], faults: Fault[]}} Peer
 * @typedef {{step: string, kind: string, faults: Fault[], waits: string}} Choice
 * @typedef {{outlook: string, back: number | null, solved: string}} Outlook
 *
 * @typedef {object} View
 * @property {string} name the name of the protocol
 * @property {string[]} off the rules that are switched off
 * @property {string[]} steps all steps; those from index `place` on have been undone
 * @property {number} place the number of steps that lead to the current state
 * @property {string | null} about the peer to keep in view
 * @property {string} violation
 * @property {string[]} notes
 * @property {{text: string, state: "holds" | "broken" | "open"}[]} checks
 * @property {Peer[]} peers
 * @property {number} folded the number of entries at the start of every log that are omitted from `log`
 * @property {Choice[]} events
 * @property {string} left how much remains of each nonzero limit other than `requests`, as text
 * @property {{kind: string, text: string}[]} effects the effects of the last step
 * @property {{svg: string, lane: number, width: number, height: number}} diagram sizes are in pixels; the diagram may
 *   be drawn wider
 * @property {string} [hint]
 * @property {string} [marked] the step that the hint suggests
 */

export {};
