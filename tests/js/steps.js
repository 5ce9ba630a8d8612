// Reads the messages of a widget from each line of its input, and prints what the page shows after each step: first
// while they arrive, and then while it goes back and forth. tests/widgets/dashboard/test_steps.py runs it.

import { createInterface } from "node:readline";
import { stepsOf } from "../../groupkit/pictures/js/run/steps.js";
import { Store } from "../../groupkit/pictures/js/run/store.js";

function look(store) {
  const cluster = store.cluster();
  return {
    text: stepsOf(store).shown?.text,
    peers: [...cluster.peers.values()].map(({ role, term }) => [role, term]),
    table: store.states.shown(cluster),
    messages: store.inFlight(store.clock(), 0).map(({ number }) => number),
  };
}

createInterface({ input: process.stdin }).on("line", (line) => {
  let ranEvents = false;
  const store = new Store({ on() {}, send: (request) => (ranEvents ||= request.do === "step") });
  const steps = stepsOf(store);

  const live = [];
  for (const message of JSON.parse(line).messages) {
    store.receive(message);
    if (message.k === "step") live.push(look(store));
  }

  const back = [];
  for (let count = 0; count < live.length + 2; count++) {
    back.push(look(store));
    steps.move(-1);
  }

  const forth = [look(store)];
  while (store.viewTime !== null) {
    steps.press();
    forth.push(look(store));
  }

  store.shown.rewind(0);
  const takesArrowsAfterDrag = steps.takesArrows;
  steps.press();
  console.log(JSON.stringify({ live, back, forth, ranEvents, takesArrowsAfterDrag, afterDrag: look(store) }));
});
