// Reads the frames of a widget from each line of its input, and prints the state in each peer's menu and the marks in
// the logs. tests/widgets/dashboard/test_raft_variables.py runs it.

import { createInterface } from "node:readline";
import { followersBehind, leftEdgeOf } from "../../groupkit/pictures/js/logs/log_progress.js";
import { peerStateOf } from "../../groupkit/pictures/js/parts/peer_state.js";
import { Store } from "../../groupkit/pictures/js/run/store.js";

let votesRequest = null;
const store = new Store({ on() {}, send: (request) => request.do === "votes" && (votesRequest = request) });

createInterface({ input: process.stdin }).on("line", (line) => {
  const { frame, votes, time = null, expected = Infinity, columns, indexes = [] } = JSON.parse(line);
  if (frame) store.receive({ ...frame, n: (store.sequence ?? 0) + 1 });
  if (columns) return console.log(JSON.stringify(indexes.map((index) => leftEdgeOf(columns, index))));

  store.shown.rewind(time);
  peerStateOf(store, store.meta.peers[0]); // In the past, this requests the votes.
  if (votesRequest) store.receive({ ...votesRequest, ...votes });
  votesRequest = null;

  const states = Object.fromEntries(store.meta.peers.map((name) => [name, peerStateOf(store, name)]));
  const marks = Object.fromEntries(followersBehind(store.cluster().leader(), expected));
  console.log(JSON.stringify({ states, marks }));
});
