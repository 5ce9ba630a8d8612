// The shapes of the live plots, for read_frames.js.

import { bandUntil, contentOf } from "../../groupkit/pictures/js/chart/panel.js";
import { roleTexts } from "../../groupkit/pictures/js/run/peer_roles.js";
import { stuckSince } from "../../groupkit/pictures/js/chart/client_lanes.js";
import { nothingSeen } from "../../groupkit/pictures/js/chart/layout.js";
import { placesOf } from "../../groupkit/pictures/js/chart/row_places.js";
import { timelineSummary } from "../../groupkit/pictures/js/chart/summary.js";
import { timelineChart } from "../../groupkit/pictures/js/chart/timeline_chart.js";

const HEIGHT = 380; // About what the heading leaves of a plot's default height.

export const measure = (text, size) => 0.6 * size * text.length;

// `named` has the names of the row at the height of each label.
const factsOf = (chart) => {
  const { height, top, bottom, axis } = chart;
  const shapes = chart.shapes();
  return { shapes, height, top, bottom, axis, named: shapes.map(({ y }) => chart.rowAt(y)?.names ?? null) };
};

// `crowdedFrom` is the start of a crowded run. A chart that begins there is also drawn as a summary.
// With `options`, {show, height, shownTime}, the result also has the chart of TimelinePlot as `combined`.
// As in a panel, that chart gets what the one before it has seen.
export const plotShapesOf = (store, [low, high, width, crowdedFrom = null, isZoomed = false, options = null]) => {
  const bands = store.history.bands.map((band) => bandUntil(band, store.time));
  const { election } = store.meta;
  const content = contentOf(store, store.time);
  const isCrowded = crowdedFrom !== null && !isZoomed;
  const setting = { content, bands, low, high, election, width, measure, isCrowded, isZoomed, seen: nothingSeen() };
  setting.stuckSince = stuckSince(store.latest.clients);
  setting.places = placesOf(store);
  setting.focus = options?.focus;
  const rows = store.history.roles.rows(low, high, election);
  for (const spell of rows.flatMap(({ spells }) => spells)) spell.texts = roleTexts(spell.role);
  const chartOfTimeline = crowdedFrom === low ? timelineSummary : timelineChart;
  const seen = store.seenByChart ?? nothingSeen();
  const combined = options && chartOfTimeline({ ...setting, seen }, { rows, shownTime: Infinity, ...options });
  store.seenByChart = combined?.seen;
  const half = (chartOf, show) => chartOf(setting, { rows, show, height: HEIGHT, shownTime: Infinity }).shapes();
  return {
    rows,
    combined: combined && factsOf(combined),
    commit_plot: half(timelineChart, "commits"),
    leadership: half(timelineChart, "leadership"),
    summaries: crowdedFrom === low ? [half(timelineSummary, "commits"), half(timelineSummary, "leadership")] : [],
  };
};
