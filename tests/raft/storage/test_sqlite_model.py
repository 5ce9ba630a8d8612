"""Tests ``SqliteLog`` with generated sequences of writes. The expected contents come from a ``MemoryLog``."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from groupkit import KeyValue, MemoryLog, SqliteLog
from groupkit.plain import Stamp
from groupkit.raft.messages import Snapshot
from tests.raft.storage.disks import content, snapshot

Steps = list[tuple[str, int, int, bool]]
steps: st.SearchStrategy[Steps] = st.lists(
    st.tuples(
        st.sampled_from(["extend", "extend", "cut", "vote", "snapshot", "install", "wipe", "reopen"]),
        st.integers(0, 5),
        st.integers(1, 4),
        st.booleans(),
    ),
    max_size=25,
)


@pytest.mark.further
@settings(max_examples=40)
@given(steps)
def test_sqlite_log_has_the_same_contents_as_a_memory_log_after_any_sequence_of_writes(
    tmp_path_factory: pytest.TempPathFactory, given: Steps
) -> None:
    path = tmp_path_factory.mktemp("disk") / "peer.db"
    model, disk = MemoryLog(), SqliteLog(path)
    for what, place, many, bonded in given:
        _, _, base, entries, _ = model.read()
        last = base + len(entries)
        term = 1 + max([int(entry[0]) for entry in entries], default=0) * (place > 2)
        stamp = Stamp(term, "ab"[many % 2]) if bonded else term
        new = [(stamp, KeyValue.Put(n, place), ("c#1", n) if n % 2 else None) for n in range(many)]
        change: tuple[int, str | None, list[tuple[int, list[object]]], Snapshot | None] = (term, None, [], None)
        if what == "extend":
            change = (term, "b", [(last + 1, [*new])], None)
        elif what == "cut":
            first = base + 1 + place % (len(entries) + 1)
            change = (term, None, [(first, [*new[: many - 1]]), (first + many - 1, [*new])], None)
        elif what == "vote":
            change = (term, "xyz"[place % 3], [], None)
        elif what == "snapshot" and entries:
            at = place % len(entries)
            change = (term, None, [], snapshot(base + 1 + at, entries[at][0]))
        elif what == "install":
            change = (term, "b", [], snapshot(last + place, term + 7))
        if what == "wipe":
            model.wipe(), disk.wipe()
        elif what == "reopen":
            disk.close()
            disk = SqliteLog(path)
        else:
            model.write(*change)  # type: ignore[arg-type]
            disk.write(*change)  # type: ignore[arg-type]
        assert content(disk) == content(model)
    disk.close()
    again = SqliteLog(path)
    assert content(again) == content(model)
    again.close()
