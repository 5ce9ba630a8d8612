// The appearance of the bar for each role, in the rows of the peers and in the legend. Lengths are in pixels.
//
// A leader is a bar in the full colour of its term, and a follower is a thin ribbon in a tint of that colour. An amber
// fill means a fault, and an outline means a claim to leadership. While a peer is cut off, its roles are drawn on top of
// one continuous amber bar. Bars are opaque, so that the grey of an outage does not mix with their colours.

import { area, boldLabel, line, pill, rectangle, stripes } from "../base/shapes.js";

/** @import {Box} from "./legend_layout.js" */
/** @import {Role} from "../run/peer_roles.js" */
/** @import {Point, Shape} from "../base/shapes.js" */

export const LEAST_OUTLINED = 6; // A bar narrower than this has no space for an outline.
const CUT_EDGE = 3; // The width of the solid edge at which a peer is cut off.
const [CROSS_WIDTH, CROWN_WIDTH] = [9, 14];
const CROWN = [[-4, 3], [-4.5, -2.5], [-2, 0], [0, -3.5], [2, 0], [4.5, -2.5], [4, 3], [-4, 3]]; // prettier-ignore

/** @type {(box: Box, fill: string, opacity?: number) => Shape[]} */
function filled({ left, right, y, half }, fill, opacity = 1) {
  const bar = pill(left, y - half, right, y + half, fill, opacity, Math.min(3, half - 2, (right - left) / 3));
  return [{ ...bar, colour: "paper", opacity: 1 }, bar];
}

/** @type {(box: Box, colour: string, isDashed?: boolean) => Shape} */
function outline({ left, right, y, half }, colour, isDashed = false) {
  const corners = rectangle(left + 0.5, y - half + 0.5, right - 0.5, y + half - 0.5);
  return line([...corners, corners[0]], colour, 1, isDashed);
}

/** @type {(box: Box, textWidth: number) => Shape[]} Returns a waiting peer's line, with a gap for its label. */
function waitingLine({ left, right, y }, textWidth) {
  const part = (/** @type {number} */ from, /** @type {number} */ to) => pill(from, y, to, y + 1, "idle", 1, 0);
  if (!textWidth) return [part(left, right)];
  const length = (right - left - textWidth) / 2 - 4;
  return length < LEAST_OUTLINED ? [] : [part(left, left + length), part(right - length, right)];
}

/** @type {(box: Box, colour: string) => Shape[]} Returns the ring's symbol for a peer that wrongly believes it leads. */
function hollowCrown({ left, right, y }, colour) {
  /** @type {Point[]} */
  const points = CROWN.map(([dx, dy]) => [(left + right) / 2 + dx, y + dy]);
  return right - left < CROWN_WIDTH ? [] : [line(points, colour, 1.2)];
}

/** @type {(box: Box) => Shape[]} */
const cross = ({ left, right, y }) =>
  right - left < CROSS_WIDTH ? [] : [boldLabel("×", (left + right) / 2, y, "on_term")];

/** @type {(box: Box) => Shape[]} */
export const cutOffBar = (box) => filled(box, "amber", 0.26);

/** @type {(box: Box) => Shape} Returns the solid edge that marks when a peer was cut off. */
export const cutOffEdge = ({ left, right, y, half }) =>
  pill(left, y - half, Math.min(right, left + CUT_EDGE), y + half, "amber_text", 1, 0);

/** @type {(role: Role, colour: string) => string} */
export function inkOf({ kind, isCutOff }, colour) {
  if (kind === "leads") return "paper";
  if (kind === "down") return "on_term";
  if (kind === "frozen") return "ink";
  if (kind === "believes") return colour;
  if (isCutOff) return "amber_text";
  return kind === "follows" ? colour : "soft";
}

/**
 * Returns the bar of a role. `textWidth` is the width of its label, or 0 if it has none.
 * @type {(role: {kind: string, isCutOff?: boolean}, colour: string, box: Box, textWidth?: number) => Shape[]}
 */
export function barShapes({ kind, isCutOff }, colour, box, textWidth = 0) {
  const { left, right, y, half } = box;
  const isNarrow = right - left < LEAST_OUTLINED;
  const background = isCutOff ? [] : filled(box, "paper");

  switch (kind) {
    case "leads":
      return filled(box, colour);
    case "down":
      return [...filled(box, "amber", 0.8), ...(textWidth ? [] : cross(box))];
    case "frozen":
      return [...filled(box, "amber", 0.3), ...stripes(left, y - half, right, y + half)];
    case "believes":
      if (isNarrow) return filled(box, colour, 0.4);
      return [...background, outline(box, colour), ...(textWidth ? [] : hollowCrown(box, colour))];
    case "candidate":
      return isNarrow ? [] : [...background, outline(box, "quiet", true)];
    case "follows":
    case "up": {
      const tint = kind === "up" ? "slate" : colour;
      if (isCutOff) return [];
      return textWidth ? filled(box, tint, 0.11) : filled({ ...box, y: y + 0.5, half: 2.5 }, tint, 0.5);
    }
    case "waits":
      return isCutOff || isNarrow ? [] : waitingLine(box, textWidth);
    default:
      return [];
  }
}

/** @type {(x: number, y: number, radius: number, colour: string) => Shape[]} */
export function diamond(x, y, radius, colour) {
  /** @type {(r: number) => Point[]} */
  const corners = (r) => [
    [x - r, y],
    [x, y - r],
    [x + r, y],
    [x, y + r],
  ];
  return [area(corners(radius + 1), colour), area(corners(radius - 1.5), "paper")];
}
