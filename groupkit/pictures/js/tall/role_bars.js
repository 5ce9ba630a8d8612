// The appearance of the bar for each role, in the rows of the peers and in the legend. Lengths are in pixels.
//
// A leader is drawn in the full colour of its term, and its followers in a tint of that colour. An amber fill means a
// fault, and an outline means a claim to leadership, so one bar can show both. Bars are opaque, so that the grey of an
// outage does not mix with their colours.

import { area, line, pill, rectangle, stripes } from "../base/shapes.js";

/** @import {Box} from "./chart_key.js" */
/** @import {Role} from "../run/peer_roles.js" */
/** @import {Point, Shape} from "../base/shapes.js" */

export const LEAST_OUTLINED = 6; // A bar narrower than this has no space for an outline.

/**
 * Whether a role is drawn as a thin line rather than a bar. This applies to a peer that is waiting for a leader and is
 * not cut off.
 * @type {(role: Role) => boolean}
 */
export const isOnlyALine = ({ kind, isCutOff }) => kind === "waits" && !isCutOff;

/** @type {(box: Box) => Shape} */
const thinLine = ({ left, right, y }) => pill(left, y, right, y + 1, "idle", 1, 0);

/** @type {(box: Box, textWidth: number) => Shape[]} */
export function lineAround(box, textWidth) {
  const length = (box.right - box.left - textWidth) / 2 - 4;
  return [thinLine({ ...box, right: box.left + length }), thinLine({ ...box, left: box.right - length })];
}

/** @type {(role: Role, colour: string) => string} */
export function inkOf({ kind, isCutOff }, colour) {
  if (kind === "leads") return "paper";
  if (kind === "down") return "on_term";
  if (kind === "frozen") return "ink";
  if (kind === "believes") return colour;
  if (isCutOff) return "amber_text";
  return kind === "follows" ? colour : "quiet";
}

/** @type {(role: {kind: string, isCutOff?: boolean}, colour: string, box: Box) => Shape[]} */
export function barShapes({ kind, isCutOff }, colour, box) {
  const { left, right, y, half } = box;
  const radius = Math.min(3, (right - left) / 3);
  /** @type {(fill: string, opacity: number, inset?: number) => Shape[]} */
  const filled = (fill, opacity, inset = 0) => {
    const bar = pill(left + inset, y - half + inset, right - inset, y + half - inset, fill, opacity, radius - inset);
    return [{ ...bar, colour: "paper", opacity: 1 }, bar];
  };
  const inside = (inset = 0) => (isCutOff ? filled("amber", 0.22, inset) : filled("paper", 1, inset));
  const isNarrow = right - left < LEAST_OUTLINED;

  switch (kind) {
    case "leads":
      return filled(colour, 1);
    case "down":
      return filled("amber", 0.8);
    case "frozen":
      return [...filled("amber", 0.3), ...stripes(left, y - half, right, y + half)];
    case "believes":
      return isNarrow ? filled(colour, 0.4) : [...filled(colour, 1), ...inside(1.5)];
    case "candidate": {
      const corners = rectangle(left + 0.5, y - half + 0.5, right - 0.5, y + half - 0.5);
      return right - left < LEAST_OUTLINED - 2 ? [] : [...inside(), line([...corners, corners[0]], "quiet", 1, true)];
    }
    case "follows":
      return isCutOff ? inside() : filled(colour, 0.11);
    case "up":
      return isCutOff ? inside() : filled("slate", 0.11);
    case "waits":
      return isCutOff ? inside() : [thinLine(box)];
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
