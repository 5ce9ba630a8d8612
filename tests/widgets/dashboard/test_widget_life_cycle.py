"""Tests the life cycle of a live widget: its arguments, the updates that its pages receive, and its clean-up.

A ``Wire`` replaces the front end. The expected messages are written by hand.
"""

import asyncio
import gc
import threading
import weakref

import pytest

import groupkit_widgets
from groupkit import Cluster, Network
from groupkit_widgets import Dashboard, Leadership
from groupkit_widgets.dashboard import pages
from tests.widgets.dashboard.wire import is_kind, wired


def test_page_receives_a_full_update_and_then_consecutively_numbered_updates():
    async def main():
        cluster, _, wire = wired()
        wire.ask(do="open", need=True)
        await wire.until(is_kind("full"))
        assert wire.sent[0]["meta"]["peers"] == ["a", "b", "c"]
        wire.ask(do="show", n=1)
        led = lambda one: any(row[1] == "state" and row[3] == "leader" for row in one.get("rows", ()))  # noqa: E731
        await wire.until(led)
        assert [one["n"] for one in wire.sent] == list(range(1, len(wire.sent) + 1))
        await cluster.close()

    asyncio.run(main())


def test_click_gets_an_error_response_if_the_event_loop_is_closed():
    async def main():
        return wired()

    _cluster, _, wire = asyncio.run(main())  # The cluster's event loop is now closed.
    wire.ask(do="pause", id=7)
    assert [(sent["k"], sent["id"], sent["page"]) for sent in wire.sent] == [("error", 7, "p")]


def test_click_that_arrives_on_another_thread_is_executed():
    async def main():
        cluster, _, wire = wired()
        threading.Thread(target=wire.ask, kwargs={"do": "verb", "verb": "kill", "args": ["a"], "id": 1}).start()
        assert (await wire.until(is_kind("done")))["id"] == 1
        assert not cluster["a"].alive
        await cluster.close()

    asyncio.run(main())


def test_click_on_an_unknown_peer_gets_an_error_response_that_lists_the_peers():
    async def main():
        cluster, _, wire = wired()
        wire.ask(do="verb", verb="kill", args=["nobody"], id=2)
        error = await wire.until(is_kind("error"))
        assert error["id"] == 2 and "the peers are: a, b, c" in error["text"]
        await cluster.close()

    asyncio.run(main())


@pytest.mark.further
def test_hidden_page_receives_no_updates_until_it_is_shown_again():
    async def main():
        cluster, widget, wire = wired()
        wire.ask(do="open", need=True)
        wire.ask(do="show", n=-1)
        await wire.until(is_kind("delta"))
        wire.ask(do="hide")
        await wire.rest(cluster)
        count = len(wire.sent)
        await cluster.clock.sleep(10)
        assert len(wire.sent) == count and widget._next_tick is None
        wire.sent.clear()
        wire.ask(do="show", n=widget._pages.last_sent)
        await wire.until(is_kind("delta"))
        await cluster.close()

    asyncio.run(main())


@pytest.mark.further
def test_page_that_stops_acknowledging_updates_is_dropped_until_it_responds_again(monkeypatch):
    monkeypatch.setattr(pages, "MAX_UNREAD_UPDATES", 3)

    async def main():
        cluster, widget, wire = wired()
        wire.ask(do="open", need=True)
        wire.ask(do="show", n=-1)
        await wire.until(lambda one: one["n"] >= 4)
        await wire.rest(cluster)
        assert len(widget._pages) == 0 and widget._next_tick is None
        wire.sent.clear()
        wire.ask(do="ack", n=3)  # The page responds after all.
        await wire.until(is_kind("full"))
        await wire.until(is_kind("delta"))
        await cluster.close()

    asyncio.run(main())


def test_widget_keeps_its_last_update_and_releases_the_cluster_after_the_cluster_closes():
    async def main():
        cluster, widget, wire = wired()
        wire.ask(do="open", need=True)
        wire.ask(do="show", n=-1)
        await cluster.when().leader_elected()
        await cluster.close()
        await wire.until(lambda one: one.get("ended"))
        assert widget._next_tick is None
        gone = weakref.ref(cluster)
        del cluster
        gc.collect()
        assert gone() is None
        wire.sent.clear()
        wire.ask(do="open", need=True)
        again = await wire.until(is_kind("full"))
        wire.ask(do="show", n=again["n"])
        assert widget._next_tick is None, "it has nothing more to tell"
        assert again["ended"] and any(row[3] == "leader" for row in again["rows"] if row[1] == "state")
        wire.ask(do="verb", verb="kill", args=["a"], id=5)
        assert "gone" in (await wire.until(is_kind("error")))["text"]

    asyncio.run(main())


def test_widget_without_an_open_page_does_not_keep_its_cluster_alive():
    async def main():
        cluster, widget, wire = wired()
        wire.ask(do="open", need=True)
        wire.ask(do="show", n=-1)
        await wire.until(is_kind("delta"))
        wire.ask(do="hide")
        wire.ask(do="close")
        await wire.rest(cluster)
        await asyncio.sleep(0)  # Let the event loop release its reference to what was just awaited.
        gone = weakref.ref(cluster)
        del cluster
        gc.collect()
        assert gone() is None and widget._next_tick is None
        assert "ended" in repr(widget)

    asyncio.run(main())


@pytest.mark.further
def test_closed_widget_sends_no_more_updates():
    async def main():
        cluster, widget, wire = wired()
        wire.ask(do="open", need=True)
        wire.ask(do="show", n=-1)
        await wire.until(is_kind("delta"))
        widget.close()
        count = len(wire.sent)
        await cluster.clock.sleep(10)
        assert len(wire.sent) == count
        wire.ask(do="open", need=True)
        await asyncio.sleep(0)
        assert len(wire.sent) == count
        await cluster.close()

    asyncio.run(main())


@pytest.mark.parametrize("name", ["Dashboard", "CommitPlot", "Leadership", "Logs", "Controls"])
def test_widget_accepts_a_group_in_place_of_its_cluster(name):
    async def main():
        async with Cluster(3) as cluster:
            widget = getattr(groupkit_widgets, name)(cluster["b"].group)
            assert repr(widget) == f"<{name} of {cluster!r}>"
            widget.close()

    asyncio.run(main())


def test_dashboard_rejects_a_string_an_unrecorded_cluster_and_an_empty_network():
    async def main():
        with pytest.raises(TypeError, match="takes a Cluster"):
            Dashboard("cluster")
        with pytest.raises(LookupError, match="record=False"):
            Dashboard(Cluster(3, record=False))
        with pytest.raises(LookupError, match="no peer has joined a group yet"):
            Dashboard(Network())

    asyncio.run(main())


@pytest.mark.parametrize("name", [name for name in groupkit_widgets.__all__ if name not in ("bind", "Predict")])
def test_widget_script_is_one_module_without_imports_urls_eval_or_inner_html(name):
    script = getattr(groupkit_widgets, name)._esm
    script = str(script)
    assert script.count("as default") == 1 and "import" not in script.replace("important", "")
    assert "http" not in script and "eval(" not in script and "innerHTML" not in script


def test_widget_mime_bundle_contains_a_static_image_plain_text_and_the_widget_view():
    async def main():
        cluster = Cluster(3, seed=2)
        await cluster.when().leader_elected()
        for kind in (Dashboard, Leadership):
            data, _ = kind(cluster)._repr_mimebundle_()
            assert data["image/svg+xml"].startswith("<svg") and "leads term 1" in data["text/plain"]
            assert "application/vnd.jupyter.widget-view+json" in data

    asyncio.run(main())


def test_dashboard_show_argument_selects_panels_and_rejects_unknown_names():
    async def main():
        cluster = Cluster(3)
        assert Dashboard(cluster)._show is None, "the browser remembers them"
        assert Dashboard(cluster, show=("ring", "logs")).get_state()["_show"] == ["logs"]
        assert Dashboard(cluster, show="feed")._show == ["feed"]
        with pytest.raises(ValueError, match=r"each panel in show must be one of 'ring', 'logs', .* not 'log'"):
            Dashboard(cluster, show=("log",))

    asyncio.run(main())
