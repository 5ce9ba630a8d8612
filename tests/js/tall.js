// The shapes of the live plots, for read_frames.js.

import { bandUntil, contentOf } from "../../groupkit/pictures/js/chart/chart.js";
import { roleTexts } from "../../groupkit/pictures/js/run/peer_roles.js";
import { commitChart } from "../../groupkit/pictures/js/tall/commit_chart.js";
import { leadershipChart } from "../../groupkit/pictures/js/tall/leadership_chart.js";
import { nothingSeen } from "../../groupkit/pictures/js/tall/tall_chart.js";
import { commitSummary, leadershipSummary } from "../../groupkit/pictures/js/tall/tall_summary.js";

export const measure = (text, size) => 0.6 * size * text.length;

export const tallOf = (store, [low, high, width, overviewFrom = null, isZoomed = false]) => {
  const bands = store.history.bands.map((band) => bandUntil(band, store.time));
  const { election } = store.meta;
  const content = contentOf(store, store.time);
  const setting = { content, bands, low, high, election, width, measure, overviewFrom, isZoomed, seen: nothingSeen() };
  const rows = store.history.roles.rows(low, high, election);
  for (const spell of rows.flatMap(({ spells }) => spells)) spell.texts = roleTexts(spell.role);
  const peers = { rows, knowsTimers: Boolean(store.meta.timeouts) };
  return {
    rows,
    commit_plot: commitChart(setting, Infinity).shapes(),
    leadership: leadershipChart(setting, peers).shapes(),
    summaries: overviewFrom === low ? [commitSummary(setting).shapes(), leadershipSummary(setting).shapes()] : [],
  };
};
