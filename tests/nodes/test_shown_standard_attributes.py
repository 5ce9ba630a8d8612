"""Tests that ``log`` and ``committed`` keep their meaning if a node lists them in ``shows``.

The expected values come from the same run without ``shows``, and from a run that 2.3.0 has stored.
"""

import math
from pathlib import Path

import pytest

from groupkit import Cluster, Node, Timeline, fork, replay
from tests.data.write_shown import ShownRaft, scenario
from tests.helpers import virtual

STORED = Path(__file__).parents[1] / "data" / "shown-2.3.0" / "run.jsonl.gz"


async def timeline_with(names, entry=lambda value: (1, value)):
    class Server(Node):
        shows = names

        def __init__(self):
            self.role, self.term, self.leader, self.log, self.committed = "leader", 1, self.id, [], 0

        def on_client_request(self, request, value):
            self.log.append(entry(value))
            self.committed += 1
            self.answer(request)

    cluster = Cluster(1, node=Server)
    for value in range(3):
        await cluster["a"].request(value)
        await cluster.clock.advance(1)
    return cluster.timeline


@pytest.mark.further
@pytest.mark.parametrize(("name", "last"), [("committed", 3), ("log", [(1, 0), (1, 1), (1, 2)])])
@virtual
async def test_shown_standard_attribute_is_recorded_in_both_ways(name, last):
    shown, plain = await timeline_with((name,)), await timeline_with(())
    assert shown.committed().equals(plain.committed()) and shown.committed()["a"].iloc[-1] == 3
    assert shown.summary().lost_writes == 0
    assert shown.values(name)["a"].iloc[-1] == last


@pytest.mark.further
@virtual
async def test_lost_writes_are_not_known_if_a_shown_log_has_another_form():
    timeline = await timeline_with(("log",), entry=str)
    assert math.isnan(timeline.summary().lost_writes)
    assert timeline.committed()["a"].iloc[-1] == 3


@virtual
async def test_restart_picks_up_a_late_commit_index_but_not_one_that_has_had_another_form():
    class Late(Node):
        def __init__(self):
            if self.id == "b" or self.now:
                self.committed = 0

        def on_client_request(self, request, value):
            self.committed = value
            self.answer(request)

    cluster = Cluster(2, node=Late)
    await cluster["b"].request("text")
    await cluster.clock.advance(1)
    for peer in cluster:
        cluster.kill(peer.id)
        cluster.restart(peer.id)
        await peer.request(1)
    assert [peer for _, kind, peer, *_ in cluster.recorder.rows if kind == "committed"] == ["a"]


@pytest.mark.further
@virtual
async def test_run_of_2_3_keeps_its_digest_and_gains_its_commits_in_a_replay(tmp_path):
    stored = Timeline.load(STORED)
    (await scenario()).timeline.save(tmp_path / "new.jsonl")
    replayed = replay(stored, node=ShownRaft).timeline
    assert stored.digest() == replayed.digest() == Timeline.load(tmp_path / "new.jsonl").digest()
    assert not stored.diff(replayed)
    assert replayed.committed().max().min() >= 2
    assert fork(stored, at=1, node=ShownRaft).clock.now == 1
