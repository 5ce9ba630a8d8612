"""Tests that a ``MemoryLog`` returns what was written to it. The generated test uses a plain list as its model."""

from __future__ import annotations

from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from groupkit.raft.messages import Snapshot
from groupkit.raft.storage import MemoryLog

STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("write"), st.integers(1, 12), st.integers(0, 4)),
        st.tuples(st.just("snapshot"), st.integers(1, 12), st.just(0)),
        st.tuples(st.just("wipe"), st.just(0), st.just(0)),
    ),
    max_size=15,
)


@given(STEPS)
@settings(max_examples=50)
def test_memory_log_matches_a_list_after_any_sequence_of_writes_snapshots_and_wipes(
    steps: list[tuple[str, int, int]],
) -> None:
    disk, model, base, term, kept = MemoryLog(), [], 0, 0, None  # type: ignore[var-annotated]
    for what, place, count in steps:
        if what == "wipe":
            disk.wipe()
            model, base, term, kept = [], 0, 0, None
            continue
        term += 1
        if what == "write":
            first = min(max(place, base + 1), base + len(model) + 1)
            entries = [(term, f"{term}.{n}", None) for n in range(count)]
            disk.write(term, "me", [(first, entries)], None)
            model = [*model[: first - base - 1], *entries]
        elif place > base:
            fits = place - base <= len(model)
            at = model[place - base - 1][0] if fits else term
            kept = Snapshot(term, place, at, b"data", {}, 0)
            disk.write(term, None, [], kept)
            model, base = (model[place - base :] if fits else []), place
        else:
            disk.write(term, None, [], None)
        vote: Any = "me" if what == "write" else None
        assert disk.read() == (term, vote, base, model, kept)


def test_memory_log_read_returns_a_copy_of_its_entries() -> None:
    disk = MemoryLog()
    disk.write(1, "a", [(1, [(1, "x", None)])], None)
    disk.read()[3].append("scribble")  # type: ignore[attr-defined]
    assert disk.read()[3] == [(1, "x", None)]


def test_memory_log_discards_all_entries_when_it_stores_a_conflicting_snapshot() -> None:
    disk, other = MemoryLog(), Snapshot(2, 2, 2, b"data", {}, 0)
    disk.write(1, None, [(1, [(1, "x", None), (1, "y", None), (1, "z", None)])], None)
    disk.write(2, None, [], other)
    assert disk.read() == (2, None, 2, [], other)


def test_in_memory_storage_gives_each_start_of_a_peer_a_higher_number() -> None:
    disk = MemoryLog()
    assert [disk.begin(least) for least in (0, 0, 5, 2)] == [1, 2, 6, 7]


def test_wiped_memory_log_has_no_term_vote_or_entries() -> None:
    disk = MemoryLog()
    disk.write(3, "a", [(1, [(3, "x", None)])], None)
    disk.wipe()
    assert disk.read() == (0, None, 0, [], None)
