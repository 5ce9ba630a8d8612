// Formats the age of an event without a browser. tests/pictures/test_age_text.py runs it.

import { createInterface } from "node:readline";
import { ageText } from "../../groupkit/pictures/js/chart/period_words.js";

createInterface({ input: process.stdin }).on("line", (line) => {
  const { ages, hasEnded } = JSON.parse(line);
  console.log(JSON.stringify(ages.map((seconds) => ageText(seconds, hasEnded))));
});
