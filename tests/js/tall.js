// The shapes of the live plots, for read_frames.js.

import { bandUntil, contentOf } from "../../groupkit/pictures/js/chart/chart.js";
import { roleTexts } from "../../groupkit/pictures/js/run/peer_roles.js";
import { CommitChart, LeadershipChart, nothingSeen } from "../../groupkit/pictures/js/tall/tall_chart.js";
import { CommitSummary, LeadershipSummary } from "../../groupkit/pictures/js/tall/tall_summary.js";

export const measure = (text, size) => 0.6 * size * text.length;

export const tallOf = (store, [low, high, width, overviewFrom = null, isZoomed = false]) => {
  const bands = store.history.bands.map((band) => bandUntil(band, store.time));
  const { election } = store.meta;
  const content = contentOf(store, store.time);
  const setting = { content, bands, low, high, election, width, measure, overviewFrom, isZoomed };
  const rows = store.history.roles.rows(low, high, election);
  for (const spell of rows.flatMap(({ spells }) => spells)) spell.texts = roleTexts(spell.role);
  const knowsTimers = Boolean(store.meta.timeouts);
  const shapesOf = (Summary) => [...new Summary({ ...setting, seen: nothingSeen() }).shapes()];
  return {
    rows,
    commit_plot: [...new CommitChart({ ...setting, seen: nothingSeen() }, Infinity).shapes()],
    leadership: [...new LeadershipChart({ ...setting, seen: nothingSeen() }, rows, knowsTimers).shapes()],
    summaries: overviewFrom === low ? [CommitSummary, LeadershipSummary].map(shapesOf) : [],
  };
};
