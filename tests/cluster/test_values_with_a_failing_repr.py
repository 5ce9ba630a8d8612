"""Tests values whose ``repr`` raises an exception. Nothing may hang, and errors must still say what happened."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from groupkit import ApplyFailed, CommandError, NoOp, QueryError, StateMachine, Timeline
from groupkit.timeline.sentences import sentence
from groupkit.timeline.short_texts import term_and_text
from tests.helpers import led, others, virtual


@dataclass(frozen=True)
class Mute:
    """A command whose ``repr`` raises an exception."""

    value: int = 1

    def __repr__(self) -> str:
        raise RuntimeError("no text")


class MuteError(Exception):
    def __str__(self) -> str:
        raise RuntimeError("no text")

    __repr__ = __str__


class Angry(StateMachine):
    """Raises exceptions that cannot be converted to text."""

    def apply(self, command: Any, ctx: Any) -> None:
        if command == "fail":
            raise MuteError

    def query(self, query: Any) -> Any:
        if query == "long":
            return 10**5000
        raise MuteError


HOSTILE = {"its repr raises": Mute(), "5,001 digits": 10**5000, "both in a list": [Mute(), 10**5000]}


@pytest.mark.parametrize("name", HOSTILE)
@virtual
async def test_request_times_out_normally_if_the_repr_of_its_value_raises(name: str) -> None:
    cluster, leader = await led(3, machine=NoOp)
    far = others(cluster, leader)[0]
    cluster.isolate(far)
    for call in (cluster[far].group.execute, cluster[far].group.feed):
        with pytest.raises(CommandError, match="nothing within 3 virtual seconds"):
            await call(HOSTILE[name], timeout=3)
    with pytest.raises(QueryError, match="was not answered within 3 virtual seconds"):
        await cluster[far].group.query(HOSTILE[name], timeout=3)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("name", HOSTILE)
@virtual
async def test_lost_command_whose_repr_raises_is_recorded_saved_and_reported(name: str, tmp_path: Any) -> None:
    cluster, leader = await led(3, machine=NoOp)
    rest = others(cluster, leader)
    cluster.partition({leader}, set(rest))
    wait = cluster[leader].group.execute(HOSTILE[name])
    await cluster.clock.advance(10)
    await cluster[rest[0]].group.execute(HOSTILE[name])
    cluster.heal()
    with pytest.raises(CommandError, match="is lost"):
        await wait
    for row in cluster.recorder.rows:
        assert len(sentence(row)) < 1000
        if row[1] == "log":
            assert all(len(term_and_text(entry)[1]) <= 60 for entry in row[4])
    timeline = cluster.timeline
    assert len(timeline.commands()) == 2 and len(timeline.events()) and timeline.log() is not None
    timeline.save(tmp_path / "run.gz")
    assert Timeline.load(tmp_path / "run.gz").digest() == timeline.digest()
    timeline.to_html(tmp_path / "run.html")


@virtual
async def test_machine_exception_whose_repr_raises_is_reported_by_its_type() -> None:
    cluster, leader = await led(3, machine=Angry)
    group = cluster[leader].group
    with pytest.raises(QueryError, match="the machine raised <MuteError, whose repr raises RuntimeError>"):
        await group.query("anything")
    answer = await group.query("long")
    assert answer.result == 10**5000 and repr(answer).startswith("QueryResult(0x")
    with pytest.raises(ApplyFailed, match="its Angry raised <MuteError, whose repr raises RuntimeError> when it"):
        await group.execute("fail")
