"""A lecturer's notebook in JupyterLab, with a dashboard and a ``TimelinePlot``."""

import re
from ast import literal_eval

from playwright.sync_api import expect

from tests.browser.dashboards import x_of
from tests.browser.notebook import PANEL, WAIT_SECONDS

PATIENCE = WAIT_SECONDS * 1000
MIN_OUTAGE_PIXELS = 20  # An outage this wide has space for its duration.
CELLS = [
    """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, TimelinePlot
cluster = Cluster(5, machine=Counter, seed=7)
cluster.clock.pause()
cluster.client(every=0.5)
await cluster.clock.advance(5)
Dashboard(cluster)
""",
    "plot = TimelinePlot(cluster)\nplot",
]
EXECUTE = f"""async ([code, value]) => {{
  const {{ kernel }} = {PANEL}.sessionContext.session;
  const {{ content }} = await kernel.requestExecute({{ code, user_expressions: {{ value }} }}).done;
  if (content.status !== "ok") throw new Error(content.evalue);
  return content.user_expressions.value.data["text/plain"];
}}"""


class Lecture:
    """A notebook on a laptop, with a plot in its cell and a dashboard beside it."""

    def __init__(self, nb):
        self.nb = nb
        nb.lab.resize({"width": 1366, "height": 768})
        nb.page.evaluate("localStorage.clear()")
        nb.run_all()
        self.dashboard = nb.page.locator(".gk-side > .gk")
        self.plot = nb.locator(".gk:has(> .gk-plot-panel)")
        self.both = [self.dashboard, self.plot]
        self.plot.scroll_into_view_if_needed()

    def run(self, code, value="None"):
        """Runs code as a cell would, but without scrolling, and returns the result of the expression ``value``."""
        return literal_eval(self.nb.page.evaluate(EXECUTE, [code, value]))

    def talk(self, seconds):
        self.run(f"await cluster.clock.advance({seconds})")

    def outage(self, position=-1):
        return self.run("", f"cluster.timeline.outages()[['start', 'end']].iloc[{position}].tolist()")

    def shows(self, widget, pattern):
        """Waits for a headline, and returns the time range of the chart below it."""
        expect(widget.locator(":is(.gk-heading, .gk-result) > strong")).to_contain_text(
            re.compile(pattern, re.I), timeout=PATIENCE
        )
        return tuple(map(float, widget.locator("div.gk-chart").get_attribute("data-window").split()))

    def both_show_failover(self, pattern):
        start, end = self.outage()
        for widget in self.both:
            low, high = self.shows(widget, rf"^{pattern}.*(after|outage of) {round(end - start, 1):g} s$")
            axis_pixels = widget.locator("div.gk-chart").bounding_box()["width"] - 77
            assert low < start < end < high and axis_pixels * (end - start) / (high - low) > MIN_OUTAGE_PIXELS

    def both_note(self, text):
        for widget in self.both:
            expect(widget.locator(".gk-chart-note")).to_contain_text(text, timeout=PATIENCE, use_inner_text=True)

    def click_chart(self, widget, time):
        chart = widget.locator("div.gk-chart")
        low, high = map(float, chart.get_attribute("data-window").split())
        box, top = chart.bounding_box(), float(chart.get_attribute("data-lane").split()[0])
        self.nb.page.mouse.click(x_of(box, (time - low) / (high - low)), box["y"] + top + 10)

    def click_strip(self, widget, time):
        strip = widget.locator(".gk-strip")
        share = time / self.run("", "cluster.clock.now")
        strip.click(position={"x": 4 + share * (strip.bounding_box()["width"] - 8), "y": 10})

    def recover(self):
        self.run("cluster.recover()")
        self.talk(70)
