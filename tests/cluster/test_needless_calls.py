"""Tests the note for a ``restart``, ``freeze`` or ``thaw`` that does nothing.

Whether a call has done nothing is read from the timeline, which has a row for each fault that took effect.
"""

from random import Random

import pytest

from groupkit import Cluster, fork, replay, run, storm
from groupkit.runtime.diagnostics import repeated_hints
from tests.helpers import virtual
from tests.seeds import seeds


@pytest.fixture
def new_notes(caplog, monkeypatch):
    """Returns a function that takes the notes since its last call, and lets each of them appear again."""

    def take():
        notes = [text for text in caplog.messages if "did nothing" in text]
        caplog.clear()
        monkeypatch.setattr(repeated_hints, "_shown", set())
        return notes

    take()
    return take


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_note_appears_if_a_call_did_nothing_and_left_a_peer_in_another_state_than_it_asked_for(seed, new_notes):
    random, cluster = Random(seed), Cluster(3)
    for _ in range(40):
        verb, peers = random.choice(["kill", "restart", "freeze", "thaw"]), random.sample("abc", random.randint(1, 2))
        rows = len(cluster.recorder.rows)
        getattr(cluster, verb)(*peers)
        did_nothing = not any(kind == "fault" for _, kind, *_ in cluster.recorder.rows[rows:])
        down = [not cluster[peer].alive for peer in peers]
        is_misleading = {"kill": False, "restart": True, "freeze": all(down), "thaw": any(down)}[verb]
        assert len(new_notes()) == (did_nothing and is_misleading), (verb, peers)
    replay(cluster.timeline)
    assert not new_notes()


@pytest.mark.parametrize("is_scheduled", [False, True])
@pytest.mark.parametrize(
    "earlier, verb, advice",
    [
        ("thaw", "restart", "peer b is not down. To restart a running peer, call `kill('b')` first"),
        ("freeze", "restart", "peer b is frozen, not down. Call `thaw('b')`"),
        ("kill", "freeze", "peer b is down. Call `restart('b')` first"),
        ("kill", "thaw", "peer b is down, not frozen. Call `restart('b')`"),
    ],
)
@virtual
async def test_note_says_what_to_call(earlier, verb, advice, is_scheduled, new_notes):
    cluster = Cluster(3)
    getattr(cluster, earlier)("b")
    if is_scheduled:
        cluster.at(1, verb, "b")
    else:
        getattr(cluster, verb)("b")
    await cluster.clock.advance(2)
    (note,) = new_notes()
    assert note.startswith(f"`{verb}` did nothing at {1 if is_scheduled else 0}.0 s") and advice in note


@pytest.mark.parametrize("is_killed_later", [False, True])
@pytest.mark.parametrize("recovers", [False, True])
@virtual
async def test_scheduled_restart_that_was_meant_to_end_a_crash_gets_no_note(is_killed_later, recovers, new_notes):
    cluster = Cluster(3)
    if is_killed_later:
        cluster.at(0.5, "kill", "a")
    else:
        cluster.kill("a")
    cluster.at(2, "restart", "a", "b")
    await cluster.clock.advance(1)
    if recovers:
        cluster.recover()
    await cluster.clock.advance(2)
    assert not new_notes()


@virtual
async def test_fork_without_the_kill_gets_no_note_for_the_restarts(new_notes):
    cluster = Cluster(3)
    await cluster.clock.advance(1)
    cluster.kill("a", "b")
    cluster.at(1, "restart", "a")
    await cluster.clock.advance(2)
    cluster.restart("b")
    await cluster.clock.advance(1)
    await fork(cluster.timeline, without=cluster.timeline.faults().query("verb == 'kill'")).clock.advance(4)
    assert not new_notes()


@pytest.mark.further
def test_storms_get_no_note(new_notes):
    assert all(storm(seed) for seed in range(3)) and not new_notes()


def test_script_gets_each_note_once_however_many_runs_it_has(new_notes):
    async def main():
        async with Cluster(2, record=False) as cluster:
            cluster.kill("a")
            cluster.thaw("a")
            cluster.restart("b", wipe=True)

    for _ in range(3):
        run(main)
    assert [note.split()[0] for note in new_notes()] == ["`thaw`", "`restart`"]
