// Is a page of a TimelinePlot without a browser. Each line of its input is a message of the kernel, or a gesture.
// It answers with what it has sent and what it shows. tests/widgets/dashboard/test_timeline_page.py runs it.

import { createInterface } from "node:readline";
import { contentOf } from "../../groupkit/pictures/js/chart/panel.js";
import { indexAt } from "../../groupkit/pictures/js/chart/geometry.js";
import { SharedView } from "../../groupkit/pictures/js/run/shared_view.js";
import { Store } from "../../groupkit/pictures/js/run/store.js";
import { PeriodHeading } from "../../groupkit/pictures/js/chart/period_heading.js";
import { laterText } from "../../groupkit/pictures/js/chart/window_words.js";

const stores = [];
const sent = [];

function newStore(number) {
  const store = new Store({ on() {}, send: (content) => sent.push(content) });
  store.page = `page ${number}`;
  store.view = new SharedView(store);
  return store;
}

function wordsOf(store, [low, high]) {
  const content = contentOf(store, store.time);
  store.periodHeading ??= new PeriodHeading(store);
  return { headline: store.periodHeading.of({ low, high }), later: laterText(content, high) };
}

createInterface({ input: process.stdin }).on("line", (line) => {
  const { number, message, select, rewind, reset, words, indexes } = JSON.parse(line);
  const store = (stores[number] ??= newStore(number));
  const { view } = store;

  if (message) store.receive(message);
  if (select) view.choose(select);
  if (reset) view.reset("whole");
  if (rewind !== undefined) store.shown.rewind(rewind);

  const answer = {
    words: words && wordsOf(store, words), // This may send a request.
    sent: sent.splice(0),
    window: view.window,
    time: store.viewTime,
    title: view.title,
    error: store.error?.text ?? "",
    rows: store.rows.length,
    indexes: indexes?.map((time) => indexAt(store.history.group, time)),
  };
  console.log(JSON.stringify(answer));
});
