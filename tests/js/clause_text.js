// Reads a line of a run's summary and a time from each line of its input, and prints the text that a page then shows.
// tests/pictures/test_problem_ranking.py runs it.

import { createInterface } from "node:readline";
import { clauseText } from "../../groupkit/pictures/js/chart/panel.js";

createInterface({ input: process.stdin }).on("line", (line) => {
  const { clause, now } = JSON.parse(line);
  console.log(JSON.stringify(clauseText(clause, now)));
});
