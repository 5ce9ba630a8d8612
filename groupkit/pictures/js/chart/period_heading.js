// `PeriodHeading`: provides the headline of the period that a live chart shows. The kernel writes it; see
// groupkit/timeline/content/headline/. The headline of an incident arrives with the updates.
// For any other period, such as a zoom, the page has to ask. Times are in virtual seconds.

/** @import {Band} from "./geometry.js" */
/** @import {Headline, Period} from "../run/periods.js" */
/** @import {Store} from "../run/store.js" */
/**
 * A request for a headline. A period `isMoving` if it ends in the present. `revision` changes whenever the headline of
 * the same period may have changed.
 * @typedef {{low: number, high: number, isMoving: boolean, fork: unknown, revision: string, wallTime: number}} Question
 */

// Wall time, in milliseconds.
const REFRESH_INTERVAL = 500; // The minimum time between two requests about one period.
const PATIENCE = 3000; // An unanswered request holds back the next one for this long.

const TOLERANCE = 1e-6;

export class PeriodHeading {
  /** @type {Question | null} */
  #asked = null;
  /** @type {{question: Question, headline: Headline | null} | null} The headline is null if the cluster is gone. */
  #answer = null;

  /** @param {Store} store */
  constructor(store) {
    this.store = store;
  }

  /** @type {(period: Period) => Headline | null} Returns null until the kernel has answered. */
  of(period) {
    const { incident } = period;
    const { low, high } = period.focus ?? period;
    const { fork, history, meta, time } = this.store;
    /** @type {Band[]} */
    const bands = history.bands;
    const hasOngoingProblem = bands.some(({ open, start }) => open && start <= high);
    const sent = incident?.headline ?? null;
    if (sent && (!hasOngoingProblem || incident === history.incidents.at(-1))) return sent;

    const isMoving = high >= time;
    const revision = [history.user_faults, bands.at(-1)?.start, (isMoving || hasOngoingProblem) && time].join();
    const question = { low, high, isMoving, fork, revision, wallTime: performance.now() };
    if (this.#isDue(question)) this.#ask(question, incident?.start);

    const answer = this.#answer;
    if (!answer?.headline || !isSamePeriod(answer.question, question)) return sent;
    const isOld = question.wallTime - answer.question.wallTime > PATIENCE;
    return isOld && high - answer.question.high > meta.election ? sent : answer.headline;
  }

  /** @param {Question} question */
  #isDue(question) {
    const asked = this.#asked;
    if (!this.store.model) return false;
    if (!asked) return true;

    const waited = question.wallTime - asked.wallTime;
    if (this.#answer?.question !== asked && waited < PATIENCE) return false;
    return !isSamePeriod(asked, question) || (asked.revision !== question.revision && waited >= REFRESH_INTERVAL);
  }

  /** @type {(question: Question, since?: number) => void} */
  #ask(question, since) {
    const request = { do: "headline", time: question.low, until: question.isMoving ? null : question.high, since };
    this.#asked = question;
    this.store.queryInBackground(request, (/** @type {{headline: Headline | null}} */ { headline }) => {
      this.#answer = { question, headline };
    });
  }
}

/** @type {(one: Question, other: Question) => boolean} A moving period keeps either its start or its length. */
function isSamePeriod(one, other) {
  const hasSameStart = Math.abs(one.low - other.low) < TOLERANCE;
  const hasSameLength = Math.abs(one.high - one.low - (other.high - other.low)) < TOLERANCE;
  if (one.fork !== other.fork || one.isMoving !== other.isMoving) return false;
  return one.isMoving ? hasSameStart || hasSameLength : hasSameStart && hasSameLength;
}
