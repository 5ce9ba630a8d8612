"""Tests which period the Messages tab shows, how it marks omitted messages, and that the health line does not wrap."""

import pytest

from tests.browser.dashboards import wait_attribute

pytestmark = pytest.mark.browser

NOTE = ".gk-spacetime-panel .gk-title span"
CHAT = """
from groupkit import Cluster, Node
from groupkit_widgets import Dashboard

class Chat(Node):
    def on_start(self, left=200):
        self.broadcast("hello")
        if left:
            self.after(0.01, self.on_start, left - 1)

    def on_hello(self, sender):
        pass

cluster = Cluster(3, node=Chat, seed=1)
cluster.clock.pause()
await cluster.clock.advance(2.1)
Dashboard(cluster, show="messages")
"""
WRITE = """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
cluster = Cluster(3, machine=Counter, seed=7, autopause=True, pace=20)
leader = await cluster.when().leader_elected()
await cluster.clock.advance(3.4)
await cluster[leader].group.execute(Counter.Increment(1))
Dashboard(cluster, show="messages")
"""
WRITER = """
from groupkit import Cluster, Node
from groupkit_widgets import Dashboard

class Writer(Node):
    shows = ("text",)
    text = None

    def on_start(self):
        self.broadcast("hello")
        self.after(0.84, self.write, "an older value")
        self.after(0.88, self.write, "the newest value")

    def on_hello(self, sender):
        pass

    def write(self, text):
        self.text = text

cluster = Cluster(2, node=Writer, latency=0.89, seed=1)
cluster.clock.pause()
await cluster.clock.advance(0.9)
Dashboard(cluster, show="messages")
"""
# Makes each canvas record the values of ``Writer`` that it has written last, and where they end.
KEEP_VALUES = """() => {
  const pen = CanvasRenderingContext2D.prototype, { fillText, clip } = pen;
  pen.clip = function (...values) {
    this.canvas.values = [];
    clip.apply(this, values);
  };
  pen.fillText = function (text, x, y) {
    if (text.endsWith("value")) this.canvas.values?.push([text, x + this.measureText(text).width]);
    else if (text === "a") this.canvas.nameLeft = x;
    fillText.call(this, text, x, y);
  };
}"""
BROKEN = """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
cluster = Cluster(["amsterdam", "budapest", "copenhagen", "dublin", "edinburgh"], machine=Counter, seed=7)
cluster.clock.pause()
await cluster.clock.advance(5)
first, second, *_ = (peer for peer in cluster if peer.id != cluster.leader())
cluster.kill(first)
cluster.freeze(second)
Dashboard(cluster)
"""


def wait_for_messages(nb):
    nb.locator(".gk-spacetime:not([aria-label*=' 0 messages'])[aria-label*=' messages.']").wait_for()


def test_messages_tab_shades_omitted_messages_and_shows_the_last_ones_after_an_idle_hour(notebook):
    nb = notebook([CHAT, "await cluster.clock.advance(3600)"], shared=True)
    nb.run_cell(0)
    wait_for_messages(nb)
    # While the axis is animating, it briefly spans more time than the page has messages for.
    nb.locator(f"{NOTE}:empty").wait_for(state="attached")
    for _ in range(5):
        nb.click_on("[aria-label='Show more time']")
    nb.wait_text(NOTE, "not shown in the shaded area")
    nb.run_cell(1)
    nb.wait_text(NOTE, r"none was sent after 2\.00 s")
    wait_for_messages(nb)


def test_messages_tab_fits_the_last_write_while_the_clock_waits_until_the_user_zooms(notebook):
    nb = notebook([WRITE], shared=True)
    nb.run_cell(0)
    nb.wait_text(NOTE, "the latest burst of messages")
    nb.locator(".gk-spacetime[aria-label*=' 6 messages.']").wait_for()  # two appends, two replies and two commits
    for _ in range(8):
        nb.click_on("[aria-label='Show more time']")
    nb.locator(f"{NOTE}:empty").wait_for(state="attached")  # the diagram reaches the present


def test_cluster_health_summary_is_shortened_to_fit_on_one_line(notebook):
    nb = notebook([BROKEN], shared=True)
    nb.lab.resize({"width": 1500, "height": 700})
    nb.page.evaluate("() => localStorage.clear()")
    nb.run_cell(0)
    wait_attribute(nb, ".gk-health", "data-level", "hurt")
    nb.wait_text(".gk-warning", "one more failure can stop the group$")
    assert nb.locator(".gk-health p").evaluate("e => e.scrollWidth <= e.clientWidth && e.clientHeight < 30")


def test_messages_tab_writes_the_newest_of_two_close_values_and_keeps_it_left_of_the_peers_names(notebook):
    nb = notebook([WRITER])
    nb.page.evaluate(KEEP_VALUES)
    nb.run_cell(0)
    nb.page.wait_for_function("""() => {
      const { values, nameLeft } = document.querySelector(".gk-spacetime canvas") ?? {};
      const isAtEdge = (right) => nameLeft - 5 < right && right <= nameLeft;
      return values?.length === 2 && values.every(([text, right]) => text === "the newest value" && isAtEdge(right));
    }""")
