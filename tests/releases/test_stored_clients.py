"""Tests that stored runs with several clients replay and fork unchanged.

``tests/data/write_clients.py`` wrote the runs with 0.6.0 and 0.7.0.
"""

from pathlib import Path

import pytest

from groupkit import Timeline, fork, replay, textbook
from tests.helpers import virtual

DATA = Path(__file__).parents[1] / "data"


@pytest.mark.further
@pytest.mark.parametrize("name", ["register", "nodes"])
@pytest.mark.parametrize("release", ["0.6.0", "0.7.0"])
@virtual
async def test_stored_run_with_several_clients_replays_and_forks_unchanged(release, name, tmp_path):
    stored = Timeline.load(DATA / f"clients-{release}" / f"{name}.jsonl.gz")
    node = textbook.Raft if name == "nodes" else None
    writes = stored.commands().query("command != \"'read'\"")
    assert writes.command.is_unique == writes.client.ne("").all() == (release != "0.6.0")

    replay(stored, node=node).timeline.save(tmp_path / "again")  # the new file must keep the old numbering, too
    for timeline in (stored, Timeline.load(tmp_path / "again")):
        other = fork(timeline, 1.0, node=node)
        await other.clock.advance(stored.end - 1)
        assert not other.timeline.diff(stored) and other.timeline.commands().client.ne("").all()


@virtual
async def test_stored_client_in_format_11_continues_to_send_its_commands_in_turn():
    stored = Timeline.load(DATA / "format-11" / "commands.jsonl.gz")  # written by ``write_commands.py``
    assert (len(stored.commands()), len(stored.queries())) == (7, 2)
    assert replay(stored).timeline.digest() == stored.digest()

    other = fork(stored, 6.0)
    await other.clock.advance(5)
    names = [command.partition("(")[0] for command in other.timeline.commands().command]
    assert names[:15] == ["KeyValue.Put", "KeyValue.Append", "KeyValue.Delete"] * 5
