// Simulates a browser tab with plots and dashboards. Each line of its input is a message of the kernel or a gesture, for
// one widget. The response has the requests and the state of every widget in that tab.
// tests/widgets/dashboard/test_time_link.py runs it.

import { createInterface } from "node:readline";
import { SharedView } from "../../groupkit/pictures/js/run/shared_view.js";
import { Store } from "../../groupkit/pictures/js/run/store.js";
import { timeInside } from "../../groupkit/pictures/js/tall/window_moves.js";
import { Rewinding } from "../../widgets/groupkit_widgets/rewinding.js";
import { linkPlot } from "../../widgets/groupkit_widgets/time_link.js";

const tabs = [];

function newWidget(name, isPlot, target) {
  const sent = [];
  const store = new Store({ on() {}, send: (content) => sent.push(content) });
  store.page = name;
  if (!isPlot) {
    store.copyText = () => {}; // The controls set this, and the store then offers forks.
    return { store, sent, rewinding: new Rewinding(store, target) };
  }
  store.view = new SharedView(store);
  linkPlot(store, target);
  return { store, sent };
}

function act({ store, rewinding }, { message, rewind, outage, click }) {
  if (message) {
    store.receive(message);
    rewinding?.receive(message);
  }
  if (rewind !== undefined && rewinding) store.lookAt(rewind);
  else if (rewind !== undefined) store.view.rewind(outage ? timeInside(outage, rewind) : rewind);

  if (click === "Explain") rewinding.explanation.start();
  else if (click === "Pause") rewinding.explanation.togglePlaying();
  else if (click === "Back to now") rewinding.explanation.leaveFor(null);
  else if (click === "Try another future") store.tryAnotherFuture();
  else if (click === "Initial window") store.view.setWindow(store.view.initialWindow);

  // A view does this before each drawing.
  if (!store.latest) return;
  rewinding?.update();
  store.view?.reportTime();
}

const stateOf = ({ store, sent, rewinding }) => ({
  sent: sent.splice(0),
  time: store.viewTime === null ? null : store.handleTime,
  ring_time: store.viewTime,
  replays: Boolean(store.meta?.explanation),
  offers_explain: store.latest && rewinding?.explanation.isOffered,
  offers_initial_window: store.latest && store.view?.hasLeftInitialWindow,
  note: rewinding?.note,
});

createInterface({ input: process.stdin }).on("line", (line) => {
  const { tab, name, isPlot, ...step } = JSON.parse(line);
  const { target, widgets } = (tabs[tab] ??= { target: new EventTarget(), widgets: {} });
  act((widgets[name] ??= newWidget(name, isPlot, target)), step);
  console.log(JSON.stringify(Object.fromEntries(Object.entries(widgets).map(([key, one]) => [key, stateOf(one)]))));
});
