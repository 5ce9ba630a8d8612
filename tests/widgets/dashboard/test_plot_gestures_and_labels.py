"""Quick tests of the live plot's gestures and labels. Its JavaScript runs in Node.js, without a browser."""

import asyncio
import json
import subprocess
from math import inf

import pytest

from groupkit_widgets import TimelinePlot
from tests.helpers import others
from tests.page import JS, ask_node, node
from tests.widgets.dashboard.plot_pages import busy_cluster, open_pages, settle

DRAGS = """
import { Scale } from "$JS/base/shapes.js";
import { TimelinePanel } from "$JS/chart/timeline_panel.js";

const [time, chosen] = [new Scale(0, 20, 0, 1000), []];
const canvas = { getBoundingClientRect: () => ({ left: 0, top: 0 }) };
for (const [from, to] of [[200, 600], [600, 200]]) {
  const panel = { selection: { time, from, to }, canvas, view: { choose: (window) => chosen.push(window) } };
  TimelinePanel.prototype.release.call(panel, { clientX: to, clientY: 0 });
}
console.log(JSON.stringify(chosen));
"""


@pytest.mark.further
def test_dragging_in_a_plot_selects_the_same_window_in_both_directions():
    command = [node().args[0], "--input-type=module", "-e", DRAGS.replace("$JS", JS.as_uri())]
    assert json.loads(subprocess.check_output(command)) == [[4, 12], [4, 12]]


def test_resetting_a_plot_returns_to_the_whole_run_and_the_present():
    async def main():
        plot = TimelinePlot(await busy_cluster(10, size=3), window=(2, 8), time=5)
        [page] = open_pages(plot)
        page.do(reset=True)
        settle([page])
        assert (plot.window, plot.time, page.shown["time"]) == ((0, inf), inf, None)

    asyncio.run(main())


@pytest.mark.further
def test_plot_heading_adds_up_the_outages_in_the_window():
    async def main():
        cluster = await busy_cluster(5, size=3)
        for seconds in 3, 8, 3:
            followers = others(cluster, cluster.leader())
            cluster.kill(followers)
            await cluster.clock.advance(seconds)
            cluster.restart(followers)
            await cluster.clock.advance(7)

        outages = cluster.timeline.outages()
        [page] = open_pages(TimelinePlot(cluster))
        headline = page.headline(4, cluster.clock.now)
        assert headline["texts"][0].endswith(f": 3 outages, {round(outages.duration.sum(), 1):g} s in all")

    asyncio.run(main())


def test_an_exception_in_javascript_fails_only_its_own_request(tmp_path):
    script = tmp_path / "echo.mjs"
    script.write_text(
        'import { createInterface } from "node:readline";\n'
        "for await (const line of createInterface({ input: process.stdin })) console.log(JSON.parse(line).length);\n",
        encoding="utf-8",
    )
    with pytest.raises(RuntimeError, match="ended with status 1"):
        ask_node(None, script)
    assert ask_node([1, 2], script) == 2
