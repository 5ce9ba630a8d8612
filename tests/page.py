"""Runs the widgets' JavaScript in Playwright's Node.js, so that tests can inspect what a page would display."""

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
    """Lets a Playwright page import the widgets' JavaScript modules. Returns the URL of their folder."""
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
    """A simulated page that receives updates (``frame``), and exposes what it would display as attributes.

    The main attributes are:

    - ``time``, ``peers``, ``links``, ``health``, ``roles``, ``bands``, ``lingering``, ``falls``, ``headline`` and
      ``sentence``.
    - ``led``, ``down`` and ``failed``: intervals, as (peer, start, end).
    - ``menus``: maps each peer and the text of a menu item to the call that injects the fault.
    - ``feed``: the lines of the feed, with writes merged. In ``counted``, repetitions are merged.
    - ``words`` and ``shared``: the captions next to each peer, and the shared caption.
    - ``inside``: the ``values`` in the peers, and the remaining captions ``beside`` and ``below`` them.
    - ``state``: the layout of the *State* tab.
    - ``said``: the labels of the messages in flight.
    - ``absent``: the intervals in which a peer cannot be behind.
    - ``odd``: the dashed links.
    - ``first``: the start of the chart. After a full update, there is also ``bars``.

    Extra keys in an update request further results:

    - ``chart``, as (start, end, width of the axis, height, is zoomed), gives the ``shapes``, ``lanes`` and
      ``curve_height`` of the dashboard's chart.
    - ``has_state_tab`` gives the ring's captions in a dashboard, rather than in a ring on its own.
    - ``plots``, as (start, end, width, start of a crowded run, is zoomed), gives the shapes of ``commit_plot`` and
      ``leadership``, and the ``rows`` of the latter.
    - ``logs``, a list of (struck ranges, widths, focus), gives the columns of the logs.
    - ``labelled``, a list of peers, gives their logs with the labels of the cells.
    - ``changing`` gives the captions during a membership change.
    - ``pasts``, a list of (time, *responses of the kernel), gives the state of the ring at those times.
    - ``reset``, two peers, gives the request of the last item in the menu of their link.
    - ``layouts``, a list of arguments for ``layoutRing``, gives its results.
    - ``signs`` (of the clients), ``healths``, ``indexes`` (committed) and ``original`` (the commit indexes of a
      fork's original run) take a list of times, and give the values at those times.
    """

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
        """Asserts that the page shows the current state of ``cluster``."""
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
