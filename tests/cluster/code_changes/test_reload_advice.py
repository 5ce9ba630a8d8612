"""Tests the note and the dashboard, which say how to continue after a command has made ``apply`` raise an exception.

The tests run the code in the note, and compare the resulting state with the good commands that they have submitted.
"""

import random
import re
from types import SimpleNamespace

import pytest

from groupkit import ApplyFailed, Cluster, CommandError, ConsensusConfig, MemoryLog, QueryError, StateMachine, fork
from groupkit.cluster import machine_errors
from groupkit.cluster.notebook import earlier_clusters
from groupkit.cluster.notebook.user_bugs import machine_note
from groupkit.pictures.static import health_of
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard.reload_notice import HOW_TO_RELOAD
from tests.cluster.code_changes.rerun_cells import code_in
from tests.front_end import front_end
from tests.helpers import virtual
from tests.seeds import seeds
from tests.widgets.dashboard.wire import Wire, click, last_full


class Stock(StateMachine):
    """Adds a number to the stock. The same command can succeed at first, and raise later."""

    def __init__(self):
        self.left = 3

    def apply(self, command, ctx):
        if self.left + command < 0:
            raise ValueError("out of stock")
        self.left += command
        return self.left

    def query(self, query):
        return self.left


@pytest.fixture
def notebook(monkeypatch):
    """Simulates a notebook. Its ``variables`` are the user's, and ``bugs`` holds the errors that got a note."""
    notebook = SimpleNamespace(variables={}, bugs=[])
    monkeypatch.setattr(earlier_clusters, "jupyter_shell", lambda: SimpleNamespace(user_ns=notebook.variables))
    monkeypatch.setattr(machine_errors, "in_script", lambda: False)
    monkeypatch.setattr(machine_errors, "is_interactive", lambda: True)
    monkeypatch.setattr("groupkit.cluster.network.show_bug", notebook.bugs.append)
    monkeypatch.setattr(machine_errors.oversights, "check_last", lambda check: None)
    return notebook


def way_back(error):
    note = machine_note(error, with_traceback=True)
    return "" if note is None else note.text


async def started(notebook, peers=3, **options):
    shop = notebook.variables["shop"] = Cluster(peers, machine=Stock, **options)
    await shop.when().leader_elected()
    await shop.clock.advance(1)
    return shop


async def write(cluster, peer, command, seconds=15):
    """Submits a command and lets time pass. Returns the request's error, or None if it has succeeded."""
    request = cluster[peer].group.execute(command, timeout=seconds - 0.001)
    await cluster.clock.advance(seconds)
    return request.exception()


async def stock_after_going_back(notebook, error):
    exec(code_in(way_back(error)), notebook.variables)
    shop = notebook.variables["shop"]
    await shop.clock.advance(15)
    assert not shop.clock.paused and all(peer["role"] != "down" for peer in shop.view()["peers"].values())
    return (await shop["a"].group.query(None)).result


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(30))
@virtual
async def test_code_in_the_note_keeps_every_earlier_write_and_works_repeatedly(notebook, seed):
    rng = random.Random(seed)
    names = "abcde"[: rng.choice([1, 3, 5])]
    await started(notebook, len(names), seed=seed)
    for left in (0, 1):
        shop = notebook.variables["shop"]
        for command in [-1, -1, -1] if left == 0 else [3, -2]:
            assert await write(shop, rng.choice(names), command, seconds=1) is None
        await write(shop, rng.choice(names), -1 - left)  # The same command has just succeeded.
        if rng.random() < 0.5:
            shop.recover()
            await write(shop, rng.choice(names), 10)
        assert await stock_after_going_back(notebook, notebook.bugs[-1]) == left


@virtual
async def test_request_is_found_if_its_peer_never_learned_the_index(notebook):
    shop = await started(notebook, latency=0.01)
    leader = shop.leader()
    follower = next(name for name in "ab" if name != leader)
    assert await write(shop, follower, -2) is None

    shop.isolate(follower)
    assert await write(shop, follower, 9, seconds=0.1) is not None  # This request has no index either.
    shop.heal()
    assert await write(shop, leader, -1) is None

    requests = [shop[follower].group.execute(-2)]
    await shop.clock.advance(0.015)
    shop.kill(follower)
    await shop.clock.advance(5)
    assert requests[0].exception() is not None
    assert await stock_after_going_back(notebook, notebook.bugs[0]) == 0


@virtual
async def test_reload_stops_a_client_that_would_repeat_the_command(notebook):
    shop = await started(notebook)
    shop.client(commands=[-1], every=1)
    with pytest.raises(ApplyFailed) as raised:
        await shop.clock.advance(15)
    assert await stock_after_going_back(notebook, raised.value) == 0


@virtual
async def test_later_failures_repeat_the_way_back_but_unrelated_errors_do_not(notebook):
    shop = await started(notebook)
    other = notebook.variables["other"] = Cluster(3, machine=Stock)
    other.kill("a")
    first = await write(shop, shop.leader(), -4)
    stopped = " and ".join(peer.id for peer in shop if not peer.alive)
    assert way_back(first).splitlines()[:3] == [
        f"Peers {stopped} have stopped, because Stock raised this exception when it applied -4.",
        "Each peer applies the same command, so it can stop any of them, whichever peer you wrote to.",
        "If Stock is wrong, fix it and make a new cluster. "
        "If only the command was wrong, run `shop.reload()`, which goes back to just before the failing command.",
    ]

    (survivor,) = (name for name, peer in shop.view()["peers"].items() if peer["role"] != "down")
    with pytest.raises(QueryError) as unanswered:
        await shop[survivor].group.query(None, timeout=1)
    for later in (await write(shop, survivor, 1), unanswered.value):
        assert way_back(later) == way_back(first)

    unrelated = await write(other, "a", 1)
    assert isinstance(unrelated, CommandError) and way_back(unrelated) == way_back(KeyError()) == ""


@pytest.mark.parametrize("obstacle", ["drop rule", "no recording", "storage"])
@virtual
async def test_reload_is_not_offered_if_it_would_be_refused(notebook, obstacle):
    storage = (lambda name: MemoryLog()) if obstacle == "storage" else None
    shop = await started(notebook, record=obstacle != "no recording", storage=storage)
    if obstacle == "drop rule":
        shop.drop(lambda message: False)
    error = await write(shop, shop.leader(), -4)
    closing = " after calling `shop.close()`" if obstacle == "storage" else ""
    assert way_back(error).endswith(f"you wrote to.\nFix Stock or the command, and make a new cluster{closing}.")
    assert str(error).endswith("create a new cluster. A restart of the peer runs the same code again")
    if obstacle != "no recording":
        assert not (await page_of(Wire(Dashboard(shop))))["advice"]["has_button"]


@virtual
async def test_error_says_when_to_reload_even_without_a_variable(notebook):
    shop = await started(notebook)
    notebook.variables.clear()
    error = await write(shop, shop.leader(), -4)
    assert str(error).endswith(
        "-4. If only the command was wrong, call the cluster's reload(). Otherwise, fix the machine and make a new "
        "cluster. A restart of the peer runs the same code again"
    )
    assert "run the cluster's `reload()`, which goes back" in way_back(error)


@pytest.mark.parametrize(("peers", "subject"), [(1, "Peer a has"), (9, "Peers "), (11, "6 peers have")])
@virtual
async def test_note_names_up_to_five_stopped_peers(notebook, peers, subject):
    shop = await started(notebook, peers)
    text = way_back(await write(shop, shop.leader(), -4, seconds=60))
    assert text.startswith(subject) and ("Each peer" in text) == (peers > 1)


@virtual
async def test_note_about_an_exception_in_snapshot_blames_no_command(notebook, monkeypatch):
    shop = await started(notebook, 1, config=ConsensusConfig(snapshot_every=1))
    monkeypatch.setattr(Stock, "snapshot", lambda self: 1 / 0)
    await write(shop, "a", 1)
    assert way_back(notebook.bugs[0]) == (
        "Peer a has stopped, because Stock raised this exception in snapshot().\nFix Stock, and make a new cluster."
    )


async def page_of(wire):
    wire.ask(do="open")
    await click(wire, "pause")
    return last_full(wire)


async def dashboard_after_bad_form(notebook, seed, peer=""):
    shop = await started(notebook, seed=seed)
    assert await write(shop, "a", 1) is None  # The form offers the commands that have been used.
    wire = Wire(Dashboard(shop))
    (template,) = (await click(wire, "form", mode="write"))["templates"]
    texts = {field["name"]: "-5" for field in template["fields"]}
    await click(wire, "send", mode="write", peer=peer, template=template["key"], texts=texts)
    await shop.clock.advance(15)
    return shop, wire


@pytest.mark.parametrize("peer", "abc")  # One of them is the follower that never applies the command.
@virtual
async def test_form_shows_the_exception_and_the_dashboard_gives_the_advice_of_the_note(notebook, peer):
    _, wire = await dashboard_after_bad_form(notebook, seed=0, peer=peer)
    (outcome,) = (await page_of(wire))["outcomes"]
    assert outcome["state"] == "failed"
    assert re.fullmatch(r"ValueError: out of stock \(peer [abc] stopped when it applied -5\)", outcome["text"])

    advice = (await page_of(wire))["advice"]
    assert advice["has_button"] and advice["is_about_bug"]
    assert advice["text"] == way_back(notebook.bugs[0]).splitlines()[-1].replace("run `shop.reload()`", HOW_TO_RELOAD)


@virtual
async def test_recover_is_offered_only_for_a_fault_that_it_can_end(notebook):
    shop, wire = await dashboard_after_bad_form(notebook, seed=0)
    assert not (await page_of(wire))["broken"]
    shop.kill(next(peer.id for peer in shop if peer.alive))
    assert (await page_of(wire))["broken"]


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(8))
@virtual
async def test_health_line_names_the_exception_in_the_run_and_in_a_fork(notebook, seed):
    shop = await started(notebook, 5, seed=seed)
    killed = next(peer.id for peer in shop if peer.id != shop.leader())
    shop.kill(killed)
    assert not health_of(shop.timeline).has_bug
    await write(shop, shop.leader(), -4, seconds=30)
    other = fork(shop.timeline, without=[])
    await other.clock.advance(shop.clock.now)

    for cluster in (shop, other):
        stopped = [peer.id for peer in cluster if not peer.alive and peer.id != killed]
        health = health_of(cluster.timeline)
        assert health.has_bug and all(health.signs[name] == "down" for name in stopped)
        assert health.rests[0] == f"{' and '.join(stopped)} raised ValueError, {killed} is down"

    shop.restart(stopped, wipe=True)
    assert not health_of(shop.timeline).has_bug


@pytest.mark.slow
def test_kernel_shows_the_way_back_below_each_cell_that_notices_the_bug(tmp_path):
    machine = "class Rovers(StateMachine):\n    def apply(self, command, ctx):\n        return {'dusty': 1}[command]"
    with front_end(tmp_path) as notebook:
        notebook.run(f"from groupkit import Cluster, StateMachine\n{machine}")
        notebook.run("base = Cluster(3, machine=Rovers, seed=7, pace=50, autopause=True)")
        notebook.run("group = base[await base.when().leader_elected()].group; await base.clock.advance(1)")
        unseen = notebook.finish(notebook.start("typo = group.execute('Dusty'); await base.clock.advance(15)"))
        later = notebook.finish(notebook.start("await group.execute('dusty')"))
        code = code_in(notebook.text(unseen))
        assert code == "base.reload()" and code_in(notebook.text(later)) == code

        notebook.run(code)
        assert notebook.run("(await group.execute('dusty')).result") == "1"
