// @ts-nocheck
// The legend of a picture: each sign with a sentence. The samples are drawn by the code of the pictures.

import { drawComputer } from "./clients.js";
import { drawArrow, h, label, setAttribute, shorten, strokeLines, termColour, zoomOf } from "./drawing.js";
import { drawEntries, drawStrike } from "./logs.js";
import { drawCut, drawMessage, drawPeer, drawPlaces } from "./ring_drawing.js";

const SAMPLE_WIDTH = 56;
const SAMPLE_HEIGHT = 36;

export class Legend {
  constructor(store, requestDraw) {
    Object.assign(this, { store, requestDraw });
    this.list = h("ul", {});
    this.element = h("section", { class: "gk-legend", "aria-label": "Legend", hidden: true },
      h("div", { class: "gk-chart-line" }, h("strong", {}, "Legend"), h("button", { type: "button", class: "gk-link", onclick: () => this.toggle(false) }, "Close")), this.list);
    this.button = h("button", { type: "button", class: "gk-quiet gk-help", "aria-label": "What the signs mean", title: "What the signs mean", "aria-expanded": "false", onclick: () => this.toggle() }, "?");
    this.drawn = null;
  }

  toggle(open = this.element.hidden) {
    this.element.hidden = !open;
    setAttribute(this.button, "aria-expanded", open);
    this.requestDraw();
  }

  // `shown`: the names of the panels that are visible now.
  draw(theme, shown) {
    if (this.element.hidden) return;
    const ratio = window.devicePixelRatio * zoomOf(this.element);
    const drawn = JSON.stringify([theme, ratio, shown, this.store.cluster().hasLeaders(), valueOf(this.store)?.[0], this.store.latest.clients.size]);
    if (this.drawn === drawn) return;
    this.drawn = drawn;
    const signs = SIGNS.filter(([panels, , , needs]) => shown.some((name) => panels.includes(name)) && (!needs || needs(this.store)));
    this.list.replaceChildren(...signs.map(([, draw, text]) => h("li", {}, sampleOf(draw, theme, this.store, ratio), h("span", {}, text))));
  }
}

function sampleOf(draw, theme, store, ratio) {
  const canvas = h("canvas", { width: SAMPLE_WIDTH * ratio, height: SAMPLE_HEIGHT * ratio, "aria-hidden": "true" });
  const context = canvas.getContext("2d");
  context.scale(ratio, ratio);
  draw(context, theme, store);
  return canvas;
}

function samplePeer(facts) {
  return (context, theme) => {
    const peer = { name: "", role: "follower", term: 2, ...facts };
    const [x, y] = [SAMPLE_WIDTH / 2, SAMPLE_HEIGHT / 2 + (peer.role === "leader" ? 4 : 0)];
    const ring = { radius: 10, spots: new Map([["", { x, y, angle: 0 }]]), big: true };
    drawPeer(context, ring, theme, peer, { time: 0.35, timer: true, leads: facts.leads });
  };
}

// The first line of the machine of a peer, as the ring has it now.
const valueOf = (store) => [...store.cluster().peers.values()].find(({ machine }) => machine?.length)?.machine[0];

function sampleValue(context, theme, store) {
  const [, text] = valueOf(store);
  context.font = `12px ${theme.font}`;
  label(context, shorten(context, text, SAMPLE_WIDTH), SAMPLE_WIDTH / 2, SAMPLE_HEIGHT / 2, context.font, theme.ink);
}

const sampleText = (text) => (context, theme) => label(context, text, SAMPLE_WIDTH / 2, SAMPLE_HEIGHT / 2, `12px ${theme.font}`, theme.faint);

const sampleMessages = (...messages) => (context, theme) =>
  messages.forEach((message, place) => {
    const x = (SAMPLE_WIDTH * (place + 1)) / (messages.length + 1) + (message.entries ? 8 : 0);
    drawMessage(context, theme, message, x, SAMPLE_HEIGHT / 2, message.lost ? theme.red : termColour(theme, 2), 0);
  });

const ENTRY = [12, 10, 32, 20];

const sampleEntry = (look, text = "+3") => (context, theme) => {
  drawEntries(context, theme, look, 2, ENTRY);
  label(context, text, 28, 20.5, `12px ${theme.font}`, look === "committed" ? theme.onTerm : theme.ink);
};

function sampleFolded(context, theme) {
  label(context, "4–9", 28, 7, `10px ${theme.font}`, theme.faint);
  drawEntries(context, theme, "committed", 2, [1, 14, 54, 18]);
  label(context, "6 entries", 28, 23.5, `11px ${theme.font}`, theme.onTerm);
}

function sampleDiscarded(context, theme) {
  sampleEntry("down")(context, theme);
  drawStrike(context, theme.ink, ENTRY);
}

function sampleProgress(context, theme) {
  sampleEntry("uncommitted")(context, theme);
  context.fillStyle = theme.accent;
  context.fillRect(41, 31, 3, 3);
  drawArrow(context, [50, 32], -Math.PI / 2, 3.5, theme.accent);
}

const sampleBar = (colour) => (context, theme) => {
  context.fillStyle = theme.line;
  context.fillRect(4, 26, 48, 1);
  context.fillStyle = theme[colour];
  context.fillRect(14, 22, 28, 3);
};

const sampleBand = (colour) => (context, theme) => {
  context.fillStyle = theme[colour];
  context.globalAlpha = colour === "red" ? 0.16 : 1;
  context.fillRect(18, 6, 20, colour === "red" ? 26 : 2);
};

function samplePaleBar(context, theme) {
  context.fillStyle = termColour(theme, 2);
  context.globalAlpha = 0.25;
  context.fillRect(4, 10, 48, 16);
}

function sampleFall(context, theme) {
  strokeLines(context, theme.ink, 1.5, [[4, 26], [28, 6], [28, 28], [52, 14]]);
  strokeLines(context, theme.red, 2.4, [[28, 6], [28, 24]]);
  drawArrow(context, [28, 26], Math.PI / 2, 5, theme.red);
}

const sampleLines = (dashes) => (context, theme) => {
  strokeLines(context, theme.ink, 1.5, [[4, 30], [52, 8]]);
  context.setLineDash(dashes);
  strokeLines(context, theme.faint, 1, dashes.length ? [[17, 24], [30, 24], [52, 15]] : [[17, 24], [52, 24]]);
};

function sampleClient(context, theme) {
  drawComputer(context, theme.faint, 12, 18);
  strokeLines(context, theme.faint, 1.2, [[26, 18], [48, 18]]);
  drawArrow(context, [49, 18], 0, 4, theme.faint);
}

const sampleCut = (oneWay) => (context, theme) => drawCut(context, theme, { x: 4, y: 18 }, { x: 52, y: 18 }, oneWay, theme.harm);

const sampleDashes = (from, to, width, dashes) => (context, theme) => {
  context.setLineDash(dashes);
  strokeLines(context, theme.harm, width, [from, to]);
};

function samplePlace(context, theme) {
  const spots = new Map([["a", { x: 18, y: 18 }], ["b", { x: 38, y: 18 }]]);
  drawPlaces(context, { radius: 7, spots }, theme, [["a", "b"]]);
  for (const [name, { x, y }] of spots) label(context, name, x, y, `600 12px ${theme.font}`, theme.ink);
}

function sampleArrows(context, theme) {
  context.fillStyle = theme.faint;
  context.fillRect(4, 8, 48, 2);
  context.fillRect(4, 32, 48, 2);
  strokeLines(context, termColour(theme, 2), 1.4, [[12, 9], [40, 31]]);
  drawArrow(context, [37, 29], Math.atan2(22, 28), 5, termColour(theme, 2));
}

const TIMER = [null, 1, 1];

const hasLeaders = (store) => store.cluster().hasLeaders();
const records = (kind) => (store) => store.meta.records.includes(kind);
const sends = (kind) => (store) => store.meta.messages.includes(kind);

// [the panels that have it, how its sample is drawn, text, what the protocol must have]
const SIGNS = [
  ["topology", samplePeer({ timer: TIMER }), "A follower. The arc is its election timer. It shows while the run is paused or slow, or a heartbeat is overdue.", records("election")],
  ["topology", sampleValue, "The state of the machine. In the corner: what the named peers share. In bold: that of a peer that stays behind.", valueOf],
  ["topology", samplePeer({ role: "leader", leads: true }), "The leader. The colour is its term; six colours repeat.", hasLeaders],
  ["topology", samplePeer({ role: "leader" }), "A former leader: it has no majority.", hasLeaders],
  ["topology", samplePeer({ role: "candidate" }), "A candidate. Beside it: how many votes it has, and how many it needs. A pre-vote only asks whether it could win.", records("vote")],
  ["topology", samplePeer({ role: "down" }), "A peer that is down. Click on a peer to stop it or to restart it."],
  ["topology", samplePeer({ faults: { freeze: "frozen" } }), "A frozen peer. It does nothing until it is thawed."],
  ["topology", samplePeer({ role: "observer" }), "An observer. It gets the log, but has no vote.", records("vote")],
  ["topology", sampleText("voters"), "During a change of the voters: the names of those that this peer knows. A newcomer may not know yet that it is one.", records("vote")],
  ["topology", sampleMessages({ kind: "request" }, { kind: "reply", good: true }, { kind: "reply", good: false }), "Messages: a request, a yes, a no. One that is lost turns red."],
  ["topology", sampleMessages({ kind: "heartbeat" }, { kind: "append", entries: 2 }), "The leader's messages: a heartbeat, and log entries.", sends("heartbeat")],
  ["topology", samplePeer({ faults: { drift: "slow" } }), "A peer with a faulty disk or clock."],
  ["topology", sampleClient, "A client, and the peer that it writes to. It turns amber when it waits long or fails, and red without a majority.", (store) => store.latest.clients.size],
  ["topology", sampleCut(false), "A link that is cut. Click on a link to cut it or to repair it."],
  ["topology", sampleCut(true), "A link that is cut one way: messages in the direction of the arrow are lost."],
  ["topology", sampleDashes([4, 18], [52, 18], 1, [6, 4]), "A link that is slow, or loses messages. With an arrow: only in that direction."],
  ["topology", sampleDashes([34, 2], [22, 34], 2, [5, 6]), "A partition. To make one, draw a loop around some peers."],
  ["topology", samplePlace, "Peers in one place, such as a datacentre. Between two places stands the latency.", (store) => store.meta.places.length],
  ["logs", sampleEntry("committed"), "A log entry that is committed, as far as this peer knows. Its text is its command, and its colour its term."],
  ["logs", sampleEntry("uncommitted"), "An entry that is not committed yet."],
  ["logs", sampleEntry("missing", ""), "An entry that only other peers have."],
  ["logs", sampleEntry("down"), "An entry of a peer that is down (×)."],
  ["logs", sampleEntry("unknown", ""), "An entry that this peer has in a snapshot, or that is too old to show."],
  ["logs", sampleFolded, "Several entries in one cell. Arrow keys scroll through them."],
  ["logs", sampleDiscarded, "An entry that the peer above has discarded. A red line: it was committed."],
  ["logs", sampleEntry("committed", "–"), "An entry without a command: with it, a new leader commits what earlier leaders left.", records("command")],
  ["logs", sampleProgress, "The leader knows that this peer has the entry, and sends the next one.", sends("append_reply")],
  ["timeline leadership", samplePaleBar, "A pale bar: a peer believes that it leads, but has no majority.", hasLeaders],
  ["timeline leadership", sampleBand("red"), "An outage: no leader has a majority. Click on it to zoom.", hasLeaders],
  ["timeline leadership", sampleBand("amber"), "The group works, but a client is stuck: none of its calls succeeds. “Call stuck” is a single call, from a cell or a click."],
  ["timeline leadership", sampleBar("amber"), "A fault. It is red where it stops the group, and grey when it is over."],
  ["timeline", sampleLines([]), "The commits of the group. A thin line has peers that have diverged (they hold another history), or in a close-up are behind.", (store) => store.history.steps.size],
  ["timeline", sampleText("‹ now"), "Drag it to the left to see the group as it was.", (store) => store.isLive],
  ["timeline", sampleFall, "Acknowledged writes were lost here.", (store) => store.history.falls.length],
  ["timeline", sampleLines([4, 3]), "Dashed: the commits of the original run.", (store) => store.meta.fork.committed.length],
  ["spacetime", sampleBar("amber"), "A peer was frozen, or had a faulty disk or clock."],
  ["spacetime", sampleBar("faint"), "Links were cut."],
  ["spacetime", sampleArrows, "A message between two peers. Time goes from left to right."],
];
