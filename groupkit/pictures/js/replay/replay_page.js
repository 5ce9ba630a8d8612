// @ts-nocheck
// The replay on a page of its own. It replaces the still picture, and its keys work wherever the focus is.

import { Replay } from "./replay.js";

const main = document.getElementById("replay");
main.replaceChildren();
document.querySelector("footer").hidden = false;
const replay = new Replay(main, JSON.parse(document.getElementById("run").textContent));
if (main.dataset.at) replay.store.shown.rewind(Number(main.dataset.at));
document.addEventListener("keydown", (event) => {
  if (!replay.root.contains(event.target)) replay.key(event);
});
