// What `stepper_view.py` sends. A `step` is the sentence that `take` accepts.

/**
 * @typedef {{label: string, step: string}} Fault
 * @typedef {{name: string, down: boolean, values: {name: string, value: string, before: string}[], faults: Fault[]}} Peer
 * @typedef {{step: string, faults: Fault[], waits: string}} Choice
 * @typedef {{src: string, dst: string, kind: string, sent: number, ended: number | null, lost: boolean}} Message
 *
 * @typedef {object} View
 * @property {string} name of the protocol
 * @property {string[]} steps those from `place` on were taken back
 * @property {number} place
 * @property {string} violation
 * @property {string[]} notes
 * @property {{text: string, state: "holds" | "broken" | "open"}[]} checks
 * @property {Peer[]} peers
 * @property {Choice[]} events
 * @property {string} left of the limits
 * @property {Message[]} messages
 * @property {{peer: string, time: number, text: string}[]} changes
 * @property {{peer: string, step: number, restarts: boolean}[]} crashes
 * @property {string} [hint]
 * @property {string} [marked] the step that the hint names
 */

export {};
