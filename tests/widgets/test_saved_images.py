"""Tests the static image of a widget that is stored in a saved notebook.

A stub of the Jupyter shell collects the outputs, which are compared with the actions of each test.
"""

import asyncio
import base64
import math
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from IPython.core.events import EventManager, available_events
from IPython.core.formatters import DisplayFormatter

from groupkit import Cluster, Counter
from groupkit.cluster.replays import fork_description
from groupkit.timeline.analysis import excerpts
from groupkit_widgets import Dashboard, Logs, Replay, TimelinePlot, saved
from groupkit_widgets.dashboard import saved_moment, static_image, timeline_plot
from groupkit_widgets.dashboard.explanation import Explanation
from tests.fake_time import in_wall_time


@pytest.fixture
def shell(monkeypatch):
    """A stub of the Jupyter shell that collects the displayed outputs."""
    outputs = []
    publish = lambda data, metadata=None, **options: outputs.append((data, options))  # noqa: E731
    shell = SimpleNamespace(display_pub=SimpleNamespace(publish=publish), user_ns={}, outputs=outputs)
    shell.events = EventManager(shell, available_events)
    monkeypatch.setattr(saved, "jupyter_shell", lambda: shell)
    return shell


def end_cell(shell):
    shell.events.trigger("post_run_cell", None)


def test_static_image_is_updated_after_cells_that_change_the_cluster_until_the_widget_closes(shell):
    async def main():
        cluster = Cluster(3, machine=Counter, seed=2)
        dashboard = Dashboard(cluster)
        dashboard._ipython_display_()
        (view, _), (picture, options) = shell.outputs
        assert view["text/plain"] == "" and "image/svg+xml" not in view, "else a converted notebook has two pictures"
        assert "Run All Above" in picture["text/html"] and "3 peers at 0.00 s" in picture["text/plain"]

        end_cell(shell)
        assert len(shell.outputs) == 2, "nothing has changed"
        cluster.kill("a")
        end_cell(shell)
        update, again = shell.outputs[-1]
        assert "a: down" in update["text/plain"] and again["update"] and again["transient"] == options["transient"]
        svg = base64.b64decode(update["text/html"].split("base64,")[1].split('"')[0]).decode()
        assert svg.startswith("<svg")

        dashboard.close()
        assert shell.outputs[-1][0] == {"text/plain": ""}
        cluster.restart("a")
        end_cell(shell)
        assert len(shell.outputs) == 4 and not shell.events.callbacks["post_run_cell"]
        await cluster.close()

    asyncio.run(main())


def shown(shell, widget):
    widget._ipython_display_()
    end_cell(shell)
    return widget


def saved_text(shell, widget):
    return [data for data, options in shell.outputs if options.get("transient") == widget._transient][-1]["text/plain"]


def click(widget, **asked):
    widget._receive({"do": "open"})
    widget._receive({"do": "show"})
    widget._receive(asked)
    widget._tick()


@pytest.mark.further
def test_static_image_of_an_earlier_dashboard_shows_the_state_at_the_end_of_its_own_cell(shell):
    async def main():
        async with Cluster(3) as cluster, Cluster(3) as other:
            first, logs = shown(shell, Dashboard(cluster)), shown(shell, Logs(cluster))
            await cluster.when().leader_elected()
            click(first, do="pause")
            second = shown(shell, Dashboard(cluster))
            shown(shell, Dashboard(other))
            cluster.kill("a")
            end_cell(shell)
        first._tick()
        assert saved_text(shell, first).startswith("3 peers at 0.00 s: no leader\n")
        assert "a: down" in saved_text(shell, second) and "a: down" in saved_text(shell, logs)

    asyncio.run(main())


def test_static_image_shows_a_click_and_its_consequences_without_another_cell(shell, monkeypatch):
    monkeypatch.setattr(saved_moment, "REDRAW", 0)
    monkeypatch.setattr(saved_moment, "PAUSE_FACTOR", 0)

    async def main():
        async with Cluster(3) as cluster:
            leader = await cluster.when().leader_elected()
            first, second = shown(shell, Dashboard(cluster)), shown(shell, Dashboard(cluster))
            click(first, do="verb", verb="kill", args=[leader])
            assert all(f"{leader}: down" in saved_text(shell, one) for one in (first, second))
            new = await cluster.when().leader_changed()
            first._tick()
            assert f"{new} leads" in saved_text(shell, first)
            cluster.restart(leader)
            first._tick()
            end_cell(shell)
            assert "down" in saved_text(shell, first) and "down" not in saved_text(shell, second)

    asyncio.run(main())


@pytest.mark.further
@pytest.mark.parametrize("seconds_per_image", [0, 0.05, 0.5])
def test_images_are_redrawn_equally_often_and_take_under_five_percent_of_the_time(
    shell, monkeypatch, seconds_per_image
):
    wall = SimpleNamespace(now=1000.0, monotonic=lambda: wall.now)
    monkeypatch.setattr(saved_moment, "time", wall)
    monkeypatch.setattr(saved_moment, "cpu_time", wall.monotonic)
    monkeypatch.setattr(static_image, "progress_of", lambda network: wall.now)  # as if the run changed all the time
    drawn = []

    def draw(widget):
        drawn.append(widget)
        wall.now += seconds_per_image

    async def main():
        async with Cluster(3) as cluster:
            in_a_box = Logs(cluster)
            in_a_box._update_after_cells()
            widgets = [shown(shell, Dashboard(cluster)), shown(shell, TimelinePlot(cluster)), in_a_box]
            for widget in widgets:
                widget._still = lambda widget=widget: draw(widget)
            for step in range(1200):
                wall.now += 0.25
                for widget in widgets:
                    widget._refresh_stills(SimpleNamespace(recorder=SimpleNamespace(count=step)))
            return [drawn.count(widget) for widget in widgets]

    counts = asyncio.run(main())
    assert max(counts) - min(counts) <= 1
    if seconds_per_image:
        assert 0.02 < sum(counts) * seconds_per_image / 300 < 0.05
    else:
        assert max(counts) == 300


def rewind(widget, time):
    if isinstance(widget, TimelinePlot):
        widget.time = math.inf if time is None else time
    else:
        widget._receive({"do": "look", "time": time})


@pytest.mark.further
@pytest.mark.parametrize("kind", [Dashboard, TimelinePlot])
def test_rewind_is_drawn_only_once_the_user_has_stayed_there_or_a_cell_ends(shell, monkeypatch, kind):
    monkeypatch.setattr(timeline_plot, "SETTLED", 0)
    monkeypatch.setattr(saved_moment, "REWIND_SECONDS_PER_ROW", 100)  # as if the run were very long
    copies, until = [], excerpts.until
    monkeypatch.setattr(excerpts, "until", lambda run, time: copies.append(round(time)) or until(run, time))

    async def main():
        async with Cluster(3, seed=1) as cluster:
            await cluster.clock.advance(9)
            widget = shown(shell, kind(cluster))

            async def text_after_rewind(time):
                rewind(widget, time)
                for _ in range(3):
                    await asyncio.sleep(0)
                widget._refresh_stills(cluster, now=True)
                return saved_text(shell, widget)

            for time in (3, 4):
                assert "at 9.00 s" in await text_after_rewind(time)
            end_cell(shell)
            assert "at 4.00 s" in saved_text(shell, widget)
            assert "at 9.00 s" in await text_after_rewind(None)

            monkeypatch.setattr(saved_moment, "REWIND_SECONDS_PER_ROW", 0)
            assert "at 5.00 s" in await text_after_rewind(5)
            assert copies == [4, 5]

    asyncio.run(main())


def test_delayed_redraw_does_not_put_later_cells_into_the_image_of_an_earlier_plot(shell):
    async def main(_):
        async with Cluster(3, seed=1) as cluster:
            cluster.clock.pause()
            await cluster.clock.advance(9)
            earlier = shown(shell, TimelinePlot(cluster))
            earlier.title = "Before the crash"
            end_cell(shell)
            later = shown(shell, TimelinePlot(cluster))
            cluster.kill("a")
            await cluster.clock.advance(3)
            end_cell(shell)
            await asyncio.sleep(2 * timeline_plot.SETTLED)
            assert "at 9.00 s" in saved_text(shell, earlier) and "at 12.00 s" in saved_text(shell, later)
            assert "Before the crash" in str(earlier._drawn)

    in_wall_time(main)


def test_image_follows_a_rewind_within_seconds_in_a_run_of_a_minute():
    async def main():
        async with Cluster(3, seed=1) as cluster:
            cluster.client(every=0.25)
            await cluster.clock.advance(60)
            return [saved_moment.rewind_delay(cluster, time) for time in (60, 5, 59)]

    present, early, late = asyncio.run(main())
    assert 0 == present < early < 0.1 < late < 2


def test_watching_an_outage_does_not_summarise_the_original_run(monkeypatch):
    monkeypatch.setattr(fork_description, "original_of", lambda *_: pytest.fail("a replay does not show the original"))

    async def main():
        async with Cluster(3, seed=1) as cluster:
            await cluster.clock.advance(5)
            cluster.kill(cluster.leader())
            await cluster.clock.advance(5)
            replay = Explanation(cluster, 5.5)
            assert "original" not in replay.cluster.recorder.meta
            replay.close()

    asyncio.run(main())


def test_html_output_of_a_replay_contains_no_unescaped_peer_name(shell):
    async def main():
        async with Cluster(["<b>", "x"]) as cluster:
            await cluster.clock.advance(1)
            Replay(cluster.timeline)._ipython_display_()
        assert "<b>" not in shell.outputs[1][0]["text/html"]

    asyncio.run(main())


def test_static_image_in_vs_code_is_updated_after_a_cell(shell, monkeypatch):
    shell.user_ns["__vsc_ipynb_file__"] = "a.ipynb"
    monkeypatch.setenv("VSCODE_PID", "1")

    async def main():
        async with Cluster(3) as cluster:
            dashboard = Dashboard(cluster)
            dashboard._ipython_display_()
            await cluster.clock.advance(5)
            end_cell(shell)
            assert "3 peers at 5.00 s" in shell.outputs[-1][0]["text/plain"]

    asyncio.run(main())


def test_a_closed_widget_is_displayed_as_text(shell):
    plot = TimelinePlot(Cluster(3))
    plot.close()
    with pytest.raises(NotImplementedError):  # This tells IPython to use the other formats.
        plot._ipython_display_()
    assert DisplayFormatter().format(plot) == ({"text/plain": repr(plot)}, {})


def test_static_image_is_updated_only_after_cells_on_the_thread_of_the_simulation(shell):
    async def main():
        async with Cluster(3) as cluster:
            dashboard = Dashboard(cluster)
            dashboard._ipython_display_()
            await cluster.clock.advance(5)
            await asyncio.to_thread(end_cell, shell)
            assert len(shell.outputs) == 2
            end_cell(shell)
            assert "3 peers at 5.00 s" in shell.outputs[-1][0]["text/plain"]

    with ThreadPoolExecutor(1) as subshell:
        subshell.submit(asyncio.run, main()).result()


@pytest.mark.further(main=1)
@pytest.mark.parametrize("kind", [Dashboard, TimelinePlot])
def test_static_image_is_redrawn_after_a_cell_only_if_it_may_have_changed(shell, kind):
    async def main(loop):
        cluster = Cluster(3, machine=Counter, seed=2)
        cluster.clock.pause()
        await cluster.clock.advance(4)
        widget, drawings = kind(cluster), []
        draw = widget._still
        widget._still = lambda: drawings.append(None) or draw()
        widget._ipython_display_()

        def check_one_redraw():
            drawings.clear()
            end_cell(shell)
            end_cell(shell)
            assert len(drawings) == 1
            text, svg = draw()
            assert widget._drawn["text/plain"] == text
            assert base64.b64encode(svg.encode()).decode() in widget._drawn["text/html"]

        await cluster.clock.advance(0.001)
        check_one_redraw()
        cluster.kill("a")
        check_one_redraw()
        if kind is TimelinePlot:
            for trait, value in {"title": "A crash", "window": (1, 4), "time": 3}.items():
                setattr(widget, trait, value)
                check_one_redraw()
        else:
            for time in (3, 2, None):
                widget._receive({"do": "look", "time": time})
                check_one_redraw()
        await cluster.close()
        check_one_redraw()

    in_wall_time(main)
