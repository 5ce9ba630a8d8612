"""Tests what the dashboard says between a rerun that stops its cluster and the reload, and what survives the reload."""

import random

import pytest

from groupkit import Cluster, Counter, Node
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard.reload_notice import FAILED
from tests.cluster.code_changes.rerun_cells import notebook_as_main
from tests.cluster.code_changes.shares import FixedShares, Shares
from tests.helpers import virtual
from tests.seeds import seeds
from tests.widgets.dashboard.wire import Wire, click, last_full

pytestmark = pytest.mark.further

CAFE = """
from dataclasses import dataclass
from groupkit import StateMachine

@dataclass(frozen=True)
class Order:
    price: int
    {}

class Cafe(StateMachine):
    commands = (Order,)
    def __init__(self): self.takings = 0
    def apply(self, order, ctx): self.takings += order.price; return self.takings
"""
START = """
cluster = Cluster(3, machine=Cafe, seed=7)
cluster.clock.pause()
await cluster.clock.advance(5)
"""


async def page_of(wire):
    wire.ask(do="open")
    await click(wire, "cells")
    return last_full(wire)


async def send(wire, text, mode="write", peer=""):
    """Sends a request from the form, with ``text`` in its first field."""
    template, *_ = (await click(wire, "form", mode=mode))["templates"]
    texts = {field["name"]: str(text) for field in template["fields"][:1]}
    assert (await click(wire, "send", mode=mode, peer=peer, template=template["key"], texts=texts))["k"] == "done"


async def outcomes_of(wire):
    return [(outcome["state"], outcome["text"]) for outcome in (await page_of(wire))["outcomes"]]


@pytest.fixture
def cafe():
    """A notebook with a paused cluster of ``Cafe``, the wire of its dashboard, and a function that awaits."""
    with notebook_as_main() as notebook:
        notebook.run(CAFE.format(""))
        notebook.run(START)
        yield notebook, Wire(Dashboard(notebook.peek("cluster"))), notebook.loop.run_until_complete


@pytest.mark.further(main=1)
def test_reason_of_a_failed_reload_stays_beside_the_button_until_the_next_attempt(cafe):
    notebook, wire, wait = cafe
    notebook.run("cluster['a'].group.execute(Order(3)); await cluster.clock.advance(1)")
    for field in ("size", "colour"):
        notebook.run(CAFE.format(f"{field}: str"))
        assert wait(click(wire, "reload"))["k"] == "done"
        notebook.read(60)
        advice = wait(page_of(wire))["advice"]
        assert advice["has_button"] and advice["failure"].startswith(
            f"{FAILED}\nThe cluster is unchanged. ValueError: "
        )
        assert field in advice["failure"] and ".." not in advice["failure"] and "reload()" not in advice["failure"]

    notebook.run(CAFE.format("size: str = 'small'"))
    wait(click(wire, "reload"))
    advice = wait(page_of(wire))["advice"]
    assert not advice["has_button"] and "failure" not in advice and FAILED not in advice["text"]


def test_reason_of_a_failed_reload_names_the_command_on_which_the_new_code_fails(cafe):
    notebook, wire, wait = cafe
    notebook.run("cluster['a'].group.execute(Order(3)); await cluster.clock.advance(1)")
    notebook.run(CAFE.format("").replace("+= order.price", "+= {}[0]"))
    wait(click(wire, "reload"))
    failure = wait(page_of(wire))["advice"]["failure"]
    assert failure.startswith(f"{FAILED}\nThe cluster is unchanged. KeyError: 0. The new code failed at 5.")
    assert "Order 3" in failure


@pytest.mark.further(main=1)
def test_pending_write_survives_a_rerun_and_a_reload_and_is_applied_once(cafe):
    notebook, wire, wait = cafe
    wait(send(wire, 4))
    for _ in range(2):
        notebook.run(CAFE.format(""))
        assert wait(page_of(wire))["advice"]["has_stopped"]
        wait(click(wire, "reload"))
        assert [outcome["state"] for outcome in last_full(wire)["outcomes"]] == ["waiting"]
    notebook.run("await cluster.clock.advance(1)")
    assert wait(outcomes_of(wire)) == [("done", "4 (index 1)")]
    assert wait(page_of(wire))["answers"] == {}  # Only the result of a read is shown next to its peer.


@pytest.mark.parametrize("has_original_stopped", [True, False])
def test_stopped_fork_offers_the_reload_even_if_only_the_fork_holds_an_earlier_command(cafe, has_original_stopped):
    notebook, wire, wait = cafe
    if has_original_stopped:
        notebook.run("cluster['a'].group.execute(Order(3)); await cluster.clock.advance(1)")
    wait(click(wire, "fork", time=4.0))
    wait(send(wire, 4))
    assert wait(page_of(wire))["advice"] is None

    notebook.run(CAFE.format(""))
    advice = wait(page_of(wire))["advice"]
    assert advice["has_stopped"] and advice["has_button"] and "has stopped" in advice["text"]
    wait(click(wire, "reload"))
    page = wait(page_of(wire))
    assert "fork" not in page and not page["advice"]["has_stopped"]


@pytest.mark.parametrize("seed", seeds(6))
@virtual
async def test_form_shows_the_same_outcomes_as_without_any_reload(seed):
    async def lecture(reloads):
        choices, shown = random.Random(seed), []
        cluster = Cluster(3, machine=Shares, seed=seed)
        cluster.clock.pause()
        await cluster.clock.advance(5)
        cluster["a"].group.execute(50)  # The form offers the recent commands.
        wire = Wire(Dashboard(cluster))
        latest = None
        for number in range(1, 9):
            peer = choices.choice("abc")
            match choices.choice(["form", "form", "cell", "wait", "restart"]):
                case "form":
                    await send(wire, number, peer=peer)
                    latest = f"{number} at {peer}"
                case "cell":
                    cluster[peer].group.execute(10, timeout=0.001)
                case "wait":
                    await cluster.clock.advance(3)
                case "restart":
                    cluster.kill(peer)
                    await send(wire, number, peer=peer)
                    latest = f"{number} at {peer}"
                    cluster.restart(peer)
            if reloads:
                cluster.reload(machine=FixedShares)
            outcomes = {outcome["request"]: outcome for outcome in (await page_of(wire))["outcomes"]}
            shown.append((latest, outcomes))
        return shown

    # A reload lists the requests in the order in which they were sent, rather than that of their results.
    for (latest, outcomes), (_, expected) in zip(await lecture(reloads=True), await lecture(reloads=False)):
        assert len(outcomes) == len(expected) and (latest is None or latest in outcomes)
        assert all(outcomes[request] == expected[request] for request in outcomes.keys() & expected.keys())


@pytest.mark.parametrize("by_form", [True, False])
@virtual
async def test_only_a_pending_read_is_shown_next_to_its_peer_after_a_reload(by_form):
    cluster = Cluster(3, machine=Counter, seed=7)
    cluster.clock.pause()
    wire = Wire(Dashboard(cluster))
    for peer in "ab":
        await cluster.clock.advance(5)
        await (send(wire, "", "strong", peer) if by_form else click(wire, "read", peer=peer, consistency="strong"))
    cluster.reload()
    await cluster.clock.advance(1)
    assert (await page_of(wire))["answers"] == {"b": f"read at {cluster.clock.now:.1f} s: 0"}


class Silent(Node):
    def on_client_request(self, request, value):
        pass


class Echo(Node):
    def on_client_request(self, request, value):
        self.answer(request, value)


@virtual
async def test_request_that_only_the_new_code_answers_shows_its_response():
    cluster = Cluster(3, node=Silent)
    cluster["a"].request(1)
    wire = Wire(Dashboard(cluster))
    await send(wire, 7)
    await cluster.clock.advance(1)
    assert await outcomes_of(wire) == [("waiting", "waiting…")]
    cluster.reload(node=Echo)
    assert await outcomes_of(wire) == [("done", "7")]
