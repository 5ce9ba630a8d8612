// @ts-nocheck
// The tour of a first visit: four sentences, each of which waits until there is something to explain. None demands an action.

import { h, remember, remembered, setAttribute, setText } from "../../groupkit/timeline/js/drawing.js";
import { isFrozen } from "../../groupkit/timeline/js/faults.js";

const followerOf = (cluster, usual) => {
  const followers = [...cluster.peers.values()].filter(({ role, timer, faults }) => role === "follower" && timer && !isFrozen({ faults }));
  return (followers.find(({ name }) => name === usual) ?? followers[0])?.name;
};

// Next change pauses at the moment of a victory, when no peer follows the winner yet.
const winnerOf = (cluster) => {
  const peers = [...cluster.peers.values()];
  const unrivalled = (one) => peers.every((other) => other.role !== "candidate" && !(other.term > one.term));
  return (cluster.leader() ?? peers.find((one) => one.role === "leader" && unrivalled(one)))?.name;
};

// `find` returns the peer that the sentence is about now: it is asked again for each picture, since a sentence must not
// outlive what it says. `usual`: the peer that it was about last. `wait` is shown while there is none.
const TOUR = [
  {
    wait: "Each circle is a peer.",
    find: ({ cluster, usual }) => followerOf(cluster, usual),
    text: (peer) => `Each circle is a peer. ${peer} is a follower: the arc around it is its election timer.`,
  },
  {
    wait: "An election begins when one of the timers runs out.",
    find: ({ cluster, store, usual }) => usual ?? store.sentences.findLast(([, kind]) => kind === "election")?.[2][0] ?? cluster.leader()?.name,
    text: (peer) => `The timer of ${peer} ran out. So it became a candidate and asked the others for their votes.`,
  },
  {
    wait: "A candidate leads when a majority has voted for it.",
    find: ({ cluster }) => winnerOf(cluster),
    text: (peer) => `A majority voted for ${peer}: it is the leader, with the crown. Its messages reset the timers of the others.`,
  },
  {
    wait: "Without a leader, no command is committed.",
    find: ({ cluster }) => winnerOf(cluster),
    text: (peer) => `Write gives ${peer} a command, which is committed when a majority has it. A click on a peer stops it, or starts it again.`,
  },
];

export class Tour {
  constructor(store, requestDraw) {
    Object.assign(this, { store, requestDraw });
    this.place = 0;
    this.peer = undefined;
    this.text = h("span", { role: "status", "aria-live": "polite" });
    this.next = h("button", { type: "button", "data-do": "tour-next", onclick: () => this.goOn() }, "OK");
    this.skip = h("button", { type: "button", class: "gk-quiet", "data-do": "tour-end", "aria-label": "End the tour", title: "End the tour (Escape)", onclick: () => this.end() }, "×");
    this.element = h("div", { class: "gk-tour", role: "group", "aria-label": "Tour", hidden: true }, this.text, this.next, this.skip);
    this.element.addEventListener("keydown", (event) => {
      if (event.key !== "Escape") return;
      this.end();
      event.stopPropagation();
    });
  }

  // Only the first dashboard of a browser has the tour, and those that its cell shows when it runs again.
  begin(id, cell) {
    const first = remembered("tour") ?? id;
    const former = cell?.groupkitTour?.element;
    const again = former && (!former.isConnected || former.closest("[inert]")); // the former dashboard of the cell is gone
    this.over = first !== id && (first === "over" || !again);
    if (this.over) return;
    remember("tour", id);
    if (cell) cell.groupkitTour = this;
  }

  goOn() {
    if (this.place === TOUR.length - 1) return this.end();
    this.place += 1;
    this.peer = undefined;
    this.requestDraw();
  }

  end() {
    remember("tour", "over");
    this.over = true;
    this.requestDraw();
  }

  draw() {
    const { store, element } = this;
    element.hidden = this.over !== false || !store.meta.writes || Boolean(store.ended);
    store.explained = null;
    if (element.hidden) return;
    const step = TOUR[this.place];
    const cluster = store.cluster();
    this.peer = step.find({ store, cluster, usual: this.peer });
    const waits = this.peer === undefined;
    setText(this.text, waits ? step.wait : step.text(this.peer));
    setAttribute(element, "data-step", `${this.place + 1}${waits ? " waits" : ""}`);
    this.next.disabled = waits;
    store.explained = waits ? null : this.peer;
  }
}
