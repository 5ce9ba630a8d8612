// Calls a function that words a chart's heading, a hint or a peer's state, without a browser.
// tests/pictures/test_heading_words.py runs it.

import { createInterface } from "node:readline";
import { ageText, redPartOf, splitAtQuantities } from "../../groupkit/pictures/js/chart/period_words.js";
import { adviceText } from "../../groupkit/pictures/js/chart/timeline_panel.js";
import { peerText } from "../../groupkit/pictures/js/parts/ring_texts.js";

const FUNCTIONS = { adviceText, ageText, peerText, redPartOf, splitAtQuantities };

createInterface({ input: process.stdin }).on("line", (line) => {
  const [name, ...values] = JSON.parse(line);
  console.log(JSON.stringify(FUNCTIONS[name](...values)));
});
