// Finds the latest burst of messages in a dashboard's update. tests/widgets/dashboard/test_bursts.py runs it.

import { createInterface } from "node:readline";
import { Store } from "../../groupkit/pictures/js/run/store.js";
import { latestBurst } from "../../groupkit/pictures/js/spacetime/burst.js";

createInterface({ input: process.stdin }).on("line", (line) => {
  const store = new Store({ on() {}, send() {} });
  store.receive(JSON.parse(line));
  console.log(JSON.stringify(latestBurst(store)));
});
