// Is a page with a chart of the values in `shows`, without a browser. Each line of its input is a message of the kernel,
// or a period to draw. tests/pictures/test_value_lines.py runs it.

import { createInterface } from "node:readline";
import { Scale } from "../../groupkit/pictures/js/base/shapes.js";
import { describeValues, valueShapes } from "../../groupkit/pictures/js/chart/value_lines.js";
import { roleTexts } from "../../groupkit/pictures/js/run/peer_roles.js";
import { Store } from "../../groupkit/pictures/js/run/store.js";
import { withValueLabels } from "../../groupkit/pictures/js/run/value_labels.js";

const sent = [];
let store;

function draw([low, high], position) {
  const lines = store.values.lines(position, { low, high });
  const view = { time: new Scale(low, high, 0, 600), measure: (text) => 6 * text.length };
  const roles = withValueLabels(store.history.roles, store.values, { low, high }, lines.attribute);
  return {
    labels: store.values.numbers.map(([label]) => label),
    times: lines.times,
    peers: Object.fromEntries(lines.peers),
    shapes: valueShapes(view, { top: 0, bottom: 200 }, lines, { shownTime: Infinity, hasMargin: true }),
    words: describeValues(lines, high),
    rows: roles.rows(low, high, 1).map(({ spells }) => spells.map(({ start, role }) => [start, roleTexts(role)])),
  };
}

createInterface({ input: process.stdin }).on("line", (line) => {
  const { open, message, period, position = 0 } = JSON.parse(line);
  if (open) store = new Store({ on() {}, send: (content) => content.do === "values" && sent.push(content) });
  if (message) store.receive({ n: (store.sequence ?? 0) + 1, page: store.page, ...message });
  console.log(JSON.stringify({ ...(period && draw(period, position)), sent: sent.splice(0) }));
});
