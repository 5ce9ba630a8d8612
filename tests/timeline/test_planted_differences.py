"""Tests that ``Timeline.diff``, ``fork`` and ``replay`` detect a change that is planted in a recording.

``diff`` compares values where it can, but it must find every change that affects the digest.
"""

import copy
import random
from dataclasses import dataclass, field
from functools import cache

import pytest

from groupkit import Cluster, Counter, Node, ReplayDiverged, Timeline, fork, replay, run
from groupkit.nodes.messages import NodeMessage
from groupkit.plain import Stamp
from groupkit.textbook import Raft
from groupkit.timeline.compare import UNCOMPARED
from tests.helpers import virtual

PROTOCOLS = {"raft": {"machine": Counter}, "bonded": {"machine": Counter, "quorum": "bonded"}, "nodes": {"node": Raft}}


@dataclass(frozen=True)
class Lenient:
    value: int = field(compare=False)


# Each value is ``==`` to some others, or has the same text as another.
LOOKALIKES = [
    0, 0.0, -0.0, False, 1, 1.0, True, Stamp(1, "a"), Stamp(1, "b"), "", b"", None, (), [], (1,), [1], (True,), [[0.0]],
    [[-0.0]], range(0), range(3, 3), {1: 2, 3: 4}, {3: 4, 1: 2}, {1}, {True}, Lenient(1), Lenient(2), float("nan"), "1",
]  # fmt: skip


async def recorded(protocol, keep=None):
    async with Cluster(3, seed=2, **PROTOCOLS[protocol]) as cluster:
        if keep:
            cluster.recorder.keep_messages = keep
        cluster.client(every=0.2)
        await cluster.clock.advance(3)
        cluster.kill("a")
        await cluster.clock.advance(0.5)
        cluster.restart("a")
        await cluster.clock.advance(1)
        cluster.recorder.trim()
        return copied(cluster.timeline)


@cache
def a_run(protocol):
    return run(recorded, protocol)


def copied(timeline):
    recorder = copy.copy(timeline.recorder)
    recorder.rows, recorder.sent = [*recorder.rows], [*recorder.sent]
    return Timeline(recorder)


def in_form(timeline, form, folder):
    timeline = copied(timeline)
    if form == "unpacked":
        timeline.digest()
    elif form == "loaded":
        timeline.save(folder / "run.gz")
        timeline = Timeline.load(folder / "run.gz")
    return timeline


def changed(record, draw):
    """Returns the tuple with one random integer, at any depth, increased by 1, or None if the chosen item has none."""
    place = draw.randrange(len(record))
    part = record[place]
    new = part + 1 if type(part) is int else changed(part, draw) if type(part) is tuple and part else None
    return None if new is None else (*record[:place], new, *record[place + 1 :])


def plant(recorder, draw):
    """Changes or removes one row or message, and returns its time."""
    while True:
        records, time_at = draw.choice([(recorder.rows, 0), (recorder.sent, 1)])
        place = draw.randrange(len(records) - 20)
        record = records[place]
        if records is recorder.rows and record[1] in UNCOMPARED:
            continue
        if record[time_at] <= recorder.sent[0][1]:
            continue
        if draw.random() < 0.05:
            del records[place]
        elif isinstance(record[-1], NodeMessage):
            fields = record[-1].fields
            if (values := changed(tuple(fields.values()), draw)) is None:
                continue
            records[place] = (*record[:-1], NodeMessage(record[-1].kind, dict(zip(fields, values))))
        elif (new := changed(record, draw)) is not None:
            records[place] = new
        else:
            continue
        return record[time_at]


@pytest.mark.further
@pytest.mark.parametrize("form", ["compact", "unpacked", "loaded"])
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_diff_finds_a_planted_change_and_reports_its_time(protocol, form, tmp_path):
    original, draw = a_run(protocol), random.Random(1)
    other = in_form(original, form, tmp_path)
    assert not original.diff(other) and not other.diff(original)
    for _ in range(12):
        planted = copied(original)
        time = plant(planted.recorder, draw)
        assert planted.diff(other).time == (found := other.diff(planted)).time == time
        assert found.ours != found.theirs


@pytest.mark.further
@pytest.mark.parametrize("keep", [None, 100], ids=["all messages", "dropped messages"])
@pytest.mark.parametrize("protocol", PROTOCOLS)
@virtual
async def test_fork_and_replay_raise_replay_diverged_at_the_time_of_a_planted_change(protocol, keep):
    original, draw = await recorded(protocol, keep), random.Random(2)
    assert bool(original.dropped.messages) == bool(keep)
    await fork(original).close()
    for repeat in (fork, replay) * 2:
        planted = copied(original)
        time = plant(planted.recorder, draw)
        with pytest.raises(ReplayDiverged) as error:
            repeat(planted)
        assert error.value.difference.time == time


@pytest.mark.further
@pytest.mark.parametrize("where", ["row", "message"])
@virtual
async def test_diff_distinguishes_similar_values_exactly_if_their_digests_differ(where):
    async with Cluster(1, node=type("Idle", (Node,), {})) as cluster:
        empty = cluster.timeline

    def holding(value):
        timeline = copied(empty)
        if where == "row":
            timeline.recorder.rows.append((0.0, "values", "a", (("x", copy.deepcopy(value)),)))
        else:
            timeline.recorder.sent.append((1, 0.0, 0.0, "a", "a", NodeMessage("m", {"x": copy.deepcopy(value)})))
        return timeline

    ours, theirs = ([holding(value) for value in LOOKALIKES] for _ in range(2))
    for our in ours:
        assert [bool(our.diff(their)) for their in theirs] == [our.digest() != their.digest() for their in theirs]


@virtual
async def test_diff_adds_the_time_or_the_values_if_two_different_events_have_the_same_text():
    async def sending(value="", latency=0.01, at=1):
        class Sender(Node):
            def on_start(self):
                self.broadcast("note", value=value)

            def on_note(self, sender, value):
                pass

        cluster = Cluster(2, node=Sender, latency=latency)
        await cluster.clock.advance(at)
        cluster.kill("a")
        return cluster.timeline

    plain = await sending()
    assert plain.diff(await sending(latency=0.02)).theirs.endswith("(arrives at 0.02 s)")
    assert plain.diff(await sending(at=2)).theirs == "a was killed (at 2 s)"
    assert plain.diff(await sending(at=1.0000001)).theirs == "a was killed (at 1.0000001 s)"
    long = (await sending("x" * 900 + "one")).diff(await sending("x" * 900 + "two"))
    assert "xone" in long.ours and "xtwo" in long.theirs and len(long.ours) < 400


@pytest.mark.parametrize("lookalike", [True, 1.0])
@virtual
async def test_replay_diverges_if_a_recorded_index_is_equal_to_the_real_one_but_has_another_type(lookalike):
    planted = await recorded("raft")
    rows = planted.recorder.rows
    position, (time, kind, peer, _) = next(
        (position, row) for position, row in enumerate(rows) if row[1] == "committed" and row[3] == 1
    )
    rows[position] = (time, kind, peer, lookalike)
    with pytest.raises(ReplayDiverged) as error:
        replay(planted)
    assert error.value.difference.time == time
