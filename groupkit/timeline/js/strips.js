// The thin rows of the figure: marks, writes, the original of a fork, and a note.
// groupkit/timeline/figure/strips.py does the same, and has the explanations.

import { SMALL, area, colourOfTerm, durationText, label, line, rectangle } from "./shapes.js";

/** @import {Bar, Content} from "./figure_layout.js" */
/** @import {Measure, Point, Scale, Shape} from "./shapes.js" */
/** @typedef {{name: string, bars: Bar[]}} Strip */
/** @typedef {[left: number, right: number]} Span */

export const STRIP = 15;
const NEAR = 8;
const LEADERS = ["leads", "minority", "gap"];

/** @type {Record<string, [fill: string | null, opacity: number, text: string]>} */
const LOOKS = {
  wait: ["amber", 0.3, "ink"],
  failed: ["amber", 0.6, "ink"],
  mark: ["quiet", 1, "ink"],
  violation: ["red", 1, "red"],
  note: ["amber", 0.15, "ink"],
  leads: [null, 0.3, "quiet"],
  minority: [null, 0.12, "quiet"],
  gap: ["paper", 0, "quiet"],
  down: ["red", 0.2, "quiet"],
  fault: ["faint", 0.15, "quiet"],
};

/** @type {(content: Content, time: Scale) => [above: Strip[], below: Strip[]]} */
export function stripsOf({ marks, writes, original, notes }, time) {
  /** @type {(name: string, ...rows: Bar[][]) => Strip[]} */
  const lane = (name, ...rows) => rows
    .map((bars) => bars.filter(({ start, end }) => start <= time.high && end >= time.low))
    .filter((bars) => bars.length)
    .map((bars, number) => ({ name: number ? "" : name, bars }));
  /** @type {(bars: Bar[], ...looks: string[]) => Bar[]} */
  const only = (bars, ...looks) => bars.filter(({ look }) => looks.includes(look));
  const note = notes.length ? [{ subject: "note", start: time.low, end: time.high, look: "note", term: null, labels: notes }] : [];
  return [
    [...lane("", marks), ...lane("writes", only(writes, "wait"), only(writes, "failed"))],
    [...lane("original", only(original, ...LEADERS), only(original, "down", "fault")), ...lane("", note)],
  ];
}

/** @type {(strips: Strip[], time: Scale, top: number, pitch: number, measure: Measure) => Shape[]} */
export function stripShapes(strips, time, top, pitch, measure) {
  return strips.flatMap(({ name, bars }, number) => {
    const [y, size] = [top + pitch * (number + 0.5), Math.min(SMALL, pitch - 2)];
    const placed = bars.map((bar) => ({ bar, span: spanOf(bar, time) }));
    const areas = placed.flatMap(({ bar, span: [left, right] }) => {
      const [fill, opacity] = LOOKS[bar.look];
      return opacity ? [area(rectangle(left, y - pitch / 2 + 0.5, right, y + pitch / 2 - 0.5), fill ?? colourOfTerm(bar.term), opacity)] : [];
    });
    if (size < 7) return areas;
    return [...areas, ...(name ? [label(name, time.first - 8, y, "quiet", "right", size)] : []), ...labelsOf(shared(placed), time, y, size, measure)];
  });
}

/** @type {(marks: Bar[], time: Scale, top: number, bottom: number) => Shape[]} */
export function markLines(marks, time, top, bottom) {
  const visible = marks.filter(({ start }) => time.low <= start && start <= time.high);
  return [...new Map(visible.map((bar) => [`${Math.floor(time.pixel(bar.start))} ${bar.look}`, bar])).values()].map(({ start, look }) => {
    /** @type {Point[]} */
    const points = [[time.pixel(start), top], [time.pixel(start), bottom]];
    return look === "violation" ? line(points, "red", 1.5) : line(points, "faint", 1, true);
  });
}

/** @type {(bar: Bar, time: Scale) => Span} */
function spanOf({ start, end }, time) {
  const [left, right] = [time.clipped(start), time.clipped(end)];
  return right - left > 3 ? [left, right - 1] : [(left + right) / 2 - 1, (left + right) / 2 + 1];
}

/** @param {{bar: Bar, span: Span}[]} placed */
function shared(placed) {
  /** @type {{together: Bar[], span: Span}[]} */
  const groups = [];
  for (const { bar, span } of placed.toSorted((one, other) => one.span[0] - other.span[0])) {
    const last = groups.at(-1);
    if (last && ["mark", "violation"].includes(bar.look) && span[0] - last.span[0] < NEAR) {
      last.together.push(bar);
      last.span = [last.span[0], span[1]];
    } else groups.push({ together: [bar], span });
  }
  const named = groups.map(({ together, span }) => {
    const bar = together.find(({ look }) => look === "violation") ?? together[0];
    const everything = [...new Set(together.map(({ labels }) => labels[0]))].join(", ");
    return { bar: { ...bar, labels: [everything, ...bar.labels] }, span };
  });
  return named.sort((one, other) => Number(one.bar.look !== "violation") - Number(other.bar.look !== "violation"));
}

/** @type {(placed: {bar: Bar, span: Span}[], time: Scale, y: number, size: number, measure: Measure) => Shape[]} */
function labelsOf(placed, time, y, size, measure) {
  /** @type {Span[]} */
  const taken = [];
  return placed.flatMap(({ bar, span }) => {
    const [left, right] = span;
    const ending = bar.look === "failed" && (bar.start < time.low || bar.end > time.high) ? " in all" : "";
    const texts = bar.labels.map((text) => text.replaceAll("\n", " ").replace("{duration}", durationText(bar.end - bar.start)) + ending);
    const widths = texts.map((text) => ({ text, width: measure(text, size) }));
    let places = widths.filter(({ width }) => width + 3 <= right - left).map((one) => ({ ...one, x: (left + right - one.width) / 2 }));
    let avoided = taken;
    if (!places.length && !LEADERS.includes(bar.look)) {
      places = texts.flatMap((text) => {
        const [after, before] = ["mark", "violation"].includes(bar.look) ? [text, text] : [`← ${text}`, `${text} →`];
        const width = measure(after, size);
        return [{ text: after, width, x: right + 3 }, { text: before, width, x: left - 3 - width }];
      });
      avoided = [...taken, ...placed.map((other) => other.span).filter((other) => other !== span)];
    }
    const place = places.find(({ x, width }) => time.first <= x && x <= time.last - width && avoided.every(([a, b]) => b < x - NEAR || x + width + NEAR < a));
    if (!place) return [];
    taken.push([place.x, place.x + place.width]);
    return [label(place.text, place.x + place.width / 2, y, LOOKS[bar.look][2], "center", size)];
  });
}
