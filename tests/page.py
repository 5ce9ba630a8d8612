"""The data behind the pictures in a browser: its own JavaScript reads frames, run by the Node.js of Playwright."""

import atexit
import json
import subprocess
import tempfile
from functools import cache
from pathlib import Path

from groupkit.pictures.page import html_page

JS = Path(html_page.__file__).parents[1] / "js"
READ = """
import { createInterface } from "node:readline";
import { bandUntil, contentOf } from "$JS/chart/chart.js";
import { CompactChart, indexAt } from "$JS/chart/chart_layout.js";
import { Plot } from "$JS/chart/chart_plot.js";
import { signsOf } from "$JS/ring/clients.js";
import { pairsOf } from "$JS/base/drawing.js";
import { faultItems } from "$JS/run/faults.js";
import { mergeRepeated } from "$JS/feed/feed.js";
import { mergeWrites } from "$JS/run/feed_lines.js";
import { healthOf } from "$JS/parts/health_line.js";
import { columnsOf, piecesOf } from "$JS/logs/log_columns.js";
import { firstDifference } from "$JS/run/log_facts.js";
import { rowsOf } from "$JS/logs/log_rows.js";
import { linkItems } from "$JS/parts/menu.js";
import { wordOf } from "$JS/ring/message_words.js";
import { roleTexts } from "$JS/run/peer_roles.js";
import { timerLook } from "$JS/ring/ring.js";
import { votersAreChanging, wordsOf } from "$JS/ring/ring_labels.js";
import { layoutRing } from "$JS/ring/ring_layout.js";
import { valuesOf } from "$JS/ring/ring_values.js";
import { Scale } from "$JS/base/shapes.js";
import { isOdd, sidesOf } from "$JS/run/state.js";
import { Store } from "$JS/run/store.js";
import { CommitChart, LeadershipChart, nothingSeen } from "$JS/tall/tall_chart.js";
import { CommitSummary, LeadershipSummary } from "$JS/tall/tall_summary.js";
const at = (store, time, read) => {
  store.viewTime = time;
  const found = read(store);
  store.viewTime = null;
  return found;
};
const stores = [];
const menuOf = ({ meta }, peer) =>
  Object.fromEntries(faultItems({ meta, call: (...call) => call }, peer).map(([text, choose]) => [text, choose()]));
const periods = (found) => found.map(({ peer, start, end }) => [peer ?? "", start, end === Infinity ? null : end]);
const measure = (text, size) => 0.6 * size * text.length;
const chartOf = (store, [start, end, width, height, detailed, shownTime]) => {
  const content = contentOf(store, store.time);
  const bands = store.history.bands.map((band) => bandUntil(band, store.time));
  const time = new Scale(start, end, 0, width);
  const seen = (store.seenLanes[0] ??= []);
  const chart = new CompactChart(content, bands, time, height, measure, Boolean(detailed), seen);
  const { rates } = store.history.headline;
  const plot = content.commits ? new Plot(chart, content.commits).shapes(rates, true, shownTime) : [];
  return { shapes: [...chart.shapes(), ...plot], plot, lanes: chart.lanes };
};
const tallOf = (store, [low, high, width, overviewFrom = null, isZoomed = false]) => {
  const bands = store.history.bands.map((band) => bandUntil(band, store.time));
  const { election } = store.meta;
  const content = contentOf(store, store.time);
  const setting = { content, bands, low, high, election, width, measure, overviewFrom, isZoomed };
  const rows = store.history.roles.rows(low, high, election);
  for (const spell of rows.flatMap(({ spells }) => spells)) spell.texts = roleTexts(spell.role);
  const knowsTimers = Boolean(store.meta.timeouts);
  const shapesOf = (Summary) => [...new Summary({ ...setting, seen: nothingSeen() }).shapes()];
  return {
    rows, commit_plot: [...new CommitChart({ ...setting, seen: nothingSeen() }, Infinity).shapes()],
    leadership: [...new LeadershipChart({ ...setting, seen: nothingSeen() }, rows, knowsTimers).shapes()],
    summaries: overviewFrom === low ? [CommitSummary, LeadershipSummary].map(shapesOf) : [],
  };
};
const logsOf = ({ peers }, [struck, widths, focus]) => {
  const logs = [...peers.values()];
  const difference = firstDifference(logs);
  const columns = columnsOf(logs, difference, struck, widths, focus);
  const pieces = Object.fromEntries(logs.map((log) => [log.name, columns.flatMap((one) => piecesOf(log, one))]));
  const [rows, busyRows] = [Infinity, 1].map((recent) => rowsOf(logs, difference, recent));
  return { difference, columns, pieces, rows, busyRows };
};
const valuesIn = (store, cluster) => {
  const inside = valuesOf(store, cluster);
  const { beside, shared } = wordsOf(store, cluster, true, false, inside);
  return { values: Object.fromEntries(inside.values), beside: Object.fromEntries(beside), below: shared };
};
const layoutOf = (wanted) => {
  const ring = layoutRing({ widest: 8, widestName: 0.7, hasPlaces: false, ...wanted });
  return { ...ring, spots: Object.fromEntries(ring.spots) };
};
const pastOf = (store, [time, ...answers]) => at(store, time, () => {
  const look = () => [store.cluster(), store.inFlight(time, 0)];
  store.query = ({ do: name }, callback) => answers.filter(({ k }) => k === name).forEach(callback);
  look(); // asks for the answers
  const [cluster, messages] = look();
  return {
    roles: Object.fromEntries([...cluster.peers].map(([name, { role }]) => [name, role])),
    messages: messages.map(({ number }) => number), changing: votersAreChanging(store, cluster),
    shared: wordsOf(store, cluster, true, false).shared, peers: Object.fromEntries(cluster.peers),
    inside: valuesIn(store, cluster),
    timed: [...cluster.peers.values()].filter((peer) => timerLook(store, cluster, peer, time)).map(({ name }) => name),
  };
});
createInterface({ input: process.stdin }).on("line", (line) => {
  const { number, frame } = JSON.parse(line);
  const store = (stores[number] ??= new Store({ on() {}, send() {} }));
  if (frame) store.receive(frame);
  const { latest, history, time } = store;
  const words = wordsOf(store, latest, true, frame?.changing);
  console.log(JSON.stringify({
    time, peers: Object.fromEntries(latest.peers), links: [...latest.links.values()],
    menus: Object.fromEntries([...latest.peers].map(([name, peer]) => [name, menuOf(store, peer)])),
    odd: pairsOf([...latest.peers.keys()]).filter((ends) => isOdd(latest, store.meta, ...ends)),
    reset: frame?.reset && linkItems({ ...store, sendAction: (action) => action }, ...frame.reset).at(-1)[1](),
    led: periods(history.leaderships), down: periods(history.downtimes),
    failed: periods(history.listOf("failed").filter(({ start, end }) => start < end)),
    signs: frame?.signs?.map((moment) => at(store, moment, signsOf)),
    health: healthOf(store), healths: frame?.healths?.map((moment) => at(store, moment, healthOf)),
    words: Object.fromEntries(words.beside), shared: words.shared, bands: history.bands, sentence: history.sentence,
    feed: mergeWrites(store.sentences, 5), counted: mergeRepeated(store.sentences),
    pasts: frame?.pasts?.map((question) => pastOf(store, question)),
    inside: valuesIn(store, latest), layouts: frame?.layouts?.map(layoutOf),
    said: store.inFlight(time, 0).map((message) => wordOf(message, store, latest)),
    sides: sidesOf(latest), titled: history.titled, first: history.first,
    indexes: frame?.indexes?.map((moment) => indexAt(history.group, moment)),
    original: frame?.original?.map((moment) => indexAt(contentOf(store, time).commits.original, moment)),
    logs: frame?.logs?.map((question) => logsOf(latest, question)),
    roles: Object.fromEntries([...history.roles.changes.keys()].map((name) => [name, history.roles.at(name, time)])),
    ...(frame?.tall && tallOf(store, frame.tall)),
    ...(frame?.chart && chartOf(store, frame.chart)),
  }));
});
"""
NOTHING = {name: [] for name in ("rows", "found", "msgs", "late", "fates", "says", "wires")}
META = {"has": ["leader"], "latency": [0.01, 0.01], "latencies": {}, "places": [], "menu": [], "election": 1}


def modules(page):
    """Let a page of Playwright import the modules of the pictures. Returns the address of their folder."""
    folder = "https://modules.invalid"
    headers = {"Access-Control-Allow-Origin": "*", "Content-Type": "text/javascript"}

    def answer(route):
        route.fulfill(body=(JS / route.request.url.removeprefix(f"{folder}/")).read_bytes(), headers=headers)

    page.route(f"{folder}/**", answer)
    return folder


@cache
def node():
    """A process that reads frames, one a line, and answers with what the page knows then."""
    from playwright._impl._driver import compute_driver_executable

    folder = tempfile.TemporaryDirectory()
    script = Path(folder.name, "read.mjs")
    script.write_text(READ.replace("$JS", JS.as_uri()), encoding="utf-8")
    command = [compute_driver_executable()[0], script]
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, encoding="utf-8")

    def end():
        process.communicate()
        folder.cleanup()

    atexit.register(end)
    return process


class Page:
    """A page that gets frames. Everything else is an attribute: ``time``, ``peers``, ``links``, ``led``, ``down`` and
    ``failed``, the last three as (peer, start, end); ``menus``: peer -> text -> the call of that fault;
    ``feed``: its lines, with the writes merged; ``health``; ``words``: beside each peer, and ``shared``; ``bands``
    and ``sentence``; ``first``: where its chart begins. Keys of a frame ask for more: ``chart``, (start, end, width,
    height, with details), for ``shapes``, those of its ``plot``, and ``lanes``;
    ``tall``, (start, end, width, start of an overview, is zoomed), for the shapes of ``commit_plot`` and
    ``leadership``, and the ``rows`` of the latter, whose present ``roles`` are always there;
    ``logs``, a list of (struck ranges, widths, focus), for their columns;
    ``changing``, for the words while the voters change; ``pasts``, a list of (time, *answers of the kernel), for what
    the ring has then. ``counted`` is the feed with its repetitions merged. ``odd`` has the dashed links.
    ``reset``, two peers, gives the request of the last item in the menu of their link.
    ``inside`` has the ``values`` in the peers, and the words ``beside`` and ``below`` them that remain. ``said``: the
    words of the messages on their way. ``layouts``, a list of arguments of ``layoutRing``, gives its results.
    These take times, and give what is so then: ``signs`` of the clients, ``healths``,
    committed ``indexes``, and those of a fork's ``original``."""

    opened = 0

    def __init__(self, frame):
        self.number = Page.opened = Page.opened + 1
        self.sequence = 0
        assert frame["k"] == "full"
        self.take(frame)

    def take(self, frame):
        self.sequence += 1
        frame = {**NOTHING, "since": 0.0, "meta": {**META, "peers": list(frame.get("base", ()))}, **frame}
        process = node()
        text = json.dumps({"number": self.number, "frame": {**frame, "n": self.sequence}}, allow_nan=False)
        process.stdin.write(f"{text}\n")
        process.stdin.flush()
        vars(self).update(json.loads(process.stdout.readline()))

    def agrees_with(self, cluster):
        """Check that it shows the present of ``cluster``."""
        view, links = cluster.view(), {(link["src"], link["dst"]): link for link in self.links}
        for ends, wire in view["wires"].items():
            link = links.pop(ends)
            assert link["cut"] == wire["cut"]
            if link["latency"] is not None:
                assert link["latency"] == list(wire["latency"])
                assert all(link[name] == wire[name] for name in ("loss", "duplicate", "reorder"))
        assert not links
        for name, peer in view["peers"].items():
            mine = self.peers[name]
            for fact in ("role", "term", "leader", "committed"):
                assert mine[fact] == peer[fact]
            assert mine["last"] == peer["log"][1]
            if peer["timer"] is not None:
                assert mine["timer"] == [round(time, 4) for time in peer["timer"]]
