"""Tests that the live widgets follow a reload, and that the dashboard's button makes one."""

import asyncio
import gc
import math
import weakref
from decimal import Decimal

import ipywidgets
import pytest

import groupkit_widgets
from groupkit import Cluster, Register
from groupkit_widgets import Dashboard, LivePlot, TimelinePlot, bind
from groupkit_widgets.dashboard.reload_notice import FAILED, NOTHING_TO_REPORT
from tests.cluster.code_changes.shares import FATAL, FixedShares, Shares, after_a_failover, hit_the_bug
from tests.helpers import virtual
from tests.widgets.dashboard.copies import copy_from
from tests.widgets.dashboard.wire import Wire, click, last_full

pytestmark = pytest.mark.further


async def opened(widget):
    wire = Wire(widget)
    await page_of(wire)
    return wire


async def page_of(wire):
    """Returns the full update that a page gets when it opens."""
    wire.ask(do="open")
    await click(wire, "cells")
    return last_full(wire)


async def until(condition):
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    "name", ["Dashboard", "TimelinePlot", "CommitPlot", "Controls", "Feed", "Leadership", "Logs", "Topology"]
)
@virtual
async def test_open_page_gets_the_new_run_each_time(name):
    cluster = await after_a_failover()
    wire = await opened(getattr(groupkit_widgets, name)(cluster))
    for reloads in (1, 2):
        start = cluster.clock.now
        await hit_the_bug(cluster)
        cluster.reload()
        page = last_full(wire)
        assert (page["meta"]["reloads"], page["t"], page["ended"], page["advice"]) == (reloads, start, "", None)
        await cluster.clock.advance(1)
    assert (await page_of(wire))["t"] == cluster.clock.now


@pytest.mark.parametrize(
    "source", [lambda cluster: cluster, Cluster.when, lambda cluster: cluster["a"].group.when().committed()]
)
@virtual
async def test_binding_and_live_plot_follow(source):
    cluster = await after_a_failover()
    label = bind(ipywidgets.Label(), source(cluster), lambda value: cluster["a"].group.committed())
    drawn = []
    plot = LivePlot(source(cluster), lambda ax: drawn.append(cluster.clock.now))
    await hit_the_bug(cluster)
    for _ in range(2):
        cluster.reload(machine=FixedShares)
        await cluster.clock.advance(2)
        await until(lambda: label.value == str(int(cluster["a"].group.committed())))
        assert plot.png and drawn[-1] == cluster.clock.now

    await cluster.clock.advance(2)
    committed = cluster["a"].group.committed()
    cluster.close()
    assert label.value == str(int(committed))


@virtual
async def test_binding_of_a_peer_that_no_longer_exists_is_reported(caplog):
    cluster = await after_a_failover()
    await hit_the_bug(cluster)
    bind(ipywidgets.Label(), cluster.add_peer().group, lambda status: status.role)
    cluster.reload()
    assert "A Label widget is no longer updated" in caplog.text


@virtual
async def test_button_closes_the_forks_and_its_outcome_stays_until_the_next_call():
    cluster = await after_a_failover()
    first, second = [await opened(Dashboard(cluster)) for _ in range(2)]
    await hit_the_bug(cluster)
    await click(first, "fork", time=3.0)
    await click(second, "fork", time=3.0)
    assert (await page_of(first))["advice"]["has_button"]  # It is about the user's cluster, not the fork.

    earlier_run = weakref.ref(cluster.recorder)
    assert (await click(first, "reload"))["k"] == "done"
    await cluster.clock.advance(60)
    for wire in (first, second):
        page = await page_of(wire)
        assert not (page.get("fork") or page.get("kept") or page["advice"]["has_button"])
        assert page["advice"]["text"].startswith("The run went back") and page["advice"]["text"].count("fork") == 1
    gc.collect()
    assert earlier_run() is None

    await click(second, "verb", verb="kill", args=["c"])
    assert not cluster["c"].alive and (await page_of(first))["advice"] is None
    await click(first, "reload")
    assert (await page_of(first))["advice"]["text"] == NOTHING_TO_REPORT


@virtual
async def test_failed_click_is_explained_even_if_the_notice_has_no_button(monkeypatch):
    cluster = await after_a_failover()
    wire = await opened(Dashboard(cluster))
    monkeypatch.setattr(Shares, "apply", lambda self, people, ctx: {}["tea"])
    assert (await click(wire, "reload"))["k"] == "done"
    reason = "KeyError: 'tea'. The new code failed at 2.196 s, on “50”."
    assert (await page_of(wire))["advice"]["text"] == f"{FAILED}\nThe cluster is unchanged. {reason}"


@pytest.mark.parametrize("is_paused", [True, False])
@virtual
async def test_copied_cell_omits_the_undone_clicks_and_reproduces_the_run(is_paused):
    async def started():
        cluster = Cluster(3, machine=Shares)
        cluster["a"].group.execute(50)  # The form offers the recent commands.
        return cluster

    cluster = await started()
    wire = await opened(Dashboard(cluster))
    await cluster.clock.advance(5)
    await click(wire, "pause")
    await click(wire, "pause" if is_paused else "resume")
    await click(wire, "verb", verb="set_latency", args=[0.02])
    (form,) = (await click(wire, "form", mode="write"))["templates"]
    await click(
        wire, "send", mode="write", peer="", template=form["key"], texts={form["fields"][0]["name"]: str(FATAL)}
    )
    await cluster.clock.advance(1)
    await click(wire, "resume" if is_paused else "pause")
    await click(wire, "verb", verb="isolate", args=["b"])
    assert [outcome["state"] for outcome in (await page_of(wire))["outcomes"]] == ["failed"]

    await click(wire, "reload")
    assert (await page_of(wire))["outcomes"] == []
    await cluster.clock.advance(2)
    await click(wire, "verb", verb="kill", args=["c"])
    script = (await click(wire, "script"))["text"]
    assert "isolate" not in script and (await copy_from(script)).timeline.digest() == cluster.timeline.digest()


@virtual
async def test_plot_keeps_its_title_and_any_window_that_the_new_run_has():
    cluster = await after_a_failover()
    cluster.clients[0].stop()
    await hit_the_bug(cluster)
    await cluster.clock.advance(10)
    early = TimelinePlot(cluster, window=(2, 8), time=5, title="Mine")
    late = TimelinePlot(cluster, window=(15, 18), time=16)
    cluster.reload()
    assert (early.window, early.time, early.title) == ((2, 8), 5, "Mine")
    assert (late.window, late.time, late.timeline.end) == ((0, math.inf), math.inf, 11)


@virtual
async def test_example_writes_stay_distinct():
    cluster = Cluster(3, machine=Register)
    wire = await opened(Dashboard(cluster))
    for _ in range(2):
        await cluster.clock.advance(5)
        await click(wire, "write", peer=None)
        await click(wire, "reload")
    assert cluster.timeline.commands()["command"].nunique() == 2


@virtual
async def test_copied_cell_keeps_an_import_whose_first_use_was_undone():
    async def started():
        cluster = Cluster(3, machine=Shares)
        await cluster["a"].group.execute(Decimal(50))
        return cluster

    cluster = await started()
    wire = await opened(Dashboard(cluster))
    await click(wire, "pause")
    cluster["a"].group.execute(FATAL)
    await cluster.clock.advance(1)
    for button in ("keep_writing", "reload", "keep_writing"):
        await click(wire, button, **({} if button == "reload" else {"on": True}))

    script = (await click(wire, "script"))["text"]
    assert script.count("import decimal") == 1
    assert (await copy_from(script)).timeline.digest() == cluster.timeline.digest()
