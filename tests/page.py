"""The data behind the pictures in a browser: its own JavaScript reads frames, run by the Node.js of Playwright."""

import atexit
import json
import subprocess
from pathlib import Path

from groupkit.pictures.page import html_page

JS = Path(html_page.__file__).parents[1] / "js"
READER = Path(__file__).parent / "js" / "read_frames.js"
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


_processes = {}


def node(script=READER):
    """Returns the shared Node.js process that runs a script. If an exception has ended it, a new one is started."""
    from playwright._impl._driver import compute_driver_executable

    if script not in _processes or _processes[script].poll() is not None:
        command = [compute_driver_executable()[0], script]
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, encoding="utf-8")
        atexit.register(_end, process)
        _processes[script] = process
    return _processes[script]


def _end(process):
    if process.poll() is None:
        process.communicate()


def ask_node(request, script=READER):
    """Sends one line of JSON to the process of a script, and returns its response."""
    process = node(script)
    print(json.dumps(request, allow_nan=False), file=process.stdin, flush=True)
    response = process.stdout.readline()
    if not response:
        process.communicate()  # Wait for its end, so that the next test gets a new process.
        raise RuntimeError(f"{script.name} ended with status {process.returncode}: see the captured stderr")
    return json.loads(response)


class Page:
    """A page that gets frames. Everything else is an attribute: ``time``, ``peers``, ``links``, ``led``, ``down`` and
    ``failed``, the last three as (peer, start, end); ``menus``: peer -> text -> the call of that fault;
    ``feed``: its lines, with the writes merged; ``health``; ``words``: beside each peer, and ``shared``; ``bands``,
    ``lingering``, ``falls``, ``headline`` and ``sentence``; ``absent``: when a peer cannot be behind; ``bars``, after
    a full frame; ``first``: where its chart begins. Keys of a frame ask for more: ``chart``, (start, end, width,
    height, with details), for ``shapes``, those of its ``plot``, and ``lanes``;
    ``tall``, (start, end, width, start of a crowded run, is zoomed), for the shapes of ``commit_plot`` and
    ``leadership``, and the ``rows`` of the latter, whose present ``roles`` are always there;
    ``logs``, a list of (struck ranges, widths, focus), for their columns; ``labelled``, a list of peers, for their logs
    with the labels of the cells;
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
        vars(self).update(ask_node({"number": self.number, "frame": {**frame, "n": self.sequence}}))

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
