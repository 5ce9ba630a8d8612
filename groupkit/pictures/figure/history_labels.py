"""Adds labels such as "lost history of a, b", which say which peers a line belongs to when histories have diverged.

``_wanted_labels`` decides which sections of the lines should be labelled. Each section has many *candidates*, which
combine wordings with positions along its line. ``history_labels`` uses the first candidate that fits, and omits the
label if none does.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Final, NamedTuple

from groupkit.pictures.figure.canvas import OFF, Canvas, Place, names_of, text_colour
from groupkit.pictures.figure.histories import Histories, History, branch_of
from groupkit.pictures.shapes import Label
from groupkit.timeline.content.chart import Commits

MIN_NAMED_COLUMNS: Final = 70  # A lost part of the group's line that is shorter than this gets no label of its own.
MIN_REPEAT_COLUMNS: Final = 140  # The same text is not repeated within this distance.
PERCENTS_ALONG: Final = (75, 65, 85, 55, 45, 95, 35, 25, 15)  # Label positions along a section, the best first.


class _Wanted(NamedTuple):
    """A section of a history that should get one label."""

    history: History
    columns: Sequence[int]
    noun: str  # Such as "lost history".
    # Returns the peers to name at a time. If there are none, the label cannot go there.
    peers_at: Callable[[float], set[str]]
    rival: History | None  # The label goes on the side of its line that faces away from this history.


class _Candidate(NamedTuple):
    """One option for a label: any of ``texts`` at any of ``places``, which are all near ``column``."""

    column: int
    texts: tuple[str, ...]
    places: list[Place]
    colour: str


def history_labels(canvas: Canvas, histories: Histories) -> list[Label]:
    """Returns the labels of the histories, and reserves their space on the canvas."""
    labels: list[Label] = []
    written_at: dict[tuple[str, ...], int] = {}  # The column in which each set of wordings was last used.
    for wanted in _wanted_labels(canvas.commits, histories):
        for column, texts, places, colour in _candidates(canvas, wanted):
            if abs(column - written_at.get(texts, math.inf)) < MIN_REPEAT_COLUMNS:
                break

            placed = canvas.label(texts, places, colour)
            if placed:
                labels += placed
                written_at[texts] = column
                break
    return labels


def _wanted_labels(commits: Commits, histories: Histories) -> Iterator[_Wanted]:
    """Yields the sections to label: each branch, and the group's line where it competes with a branch or is lost."""
    group = histories.group
    named: set[int] = set()  # The columns in which a label for the group's line has already been requested.

    for branch, history in histories.branches.items():
        parted = [column for column in history.columns if history.indexes[column] > branch.shared]
        yield _Wanted(history, parted, _noun_of_branch(histories, history), branch.peers_at, rival=group)

        if history.rises and named.isdisjoint(parted):
            named.update(parted)
            noun = "lost history" if histories.is_lost(group, parted) else "history"
            peers_at = partial(_side_of_group, commits, branch.shared)
            yield _Wanted(group, parted, noun, peers_at, rival=history)

    for fall, history, columns in histories.lost_parts:
        if history is group and named.isdisjoint(columns) and len(columns) >= MIN_NAMED_COLUMNS:
            peers_at = partial(_side_of_group, commits, fall.after)
            yield _Wanted(group, columns, "history", peers_at, rival=None)


def _noun_of_branch(histories: Histories, history: History) -> str:
    if histories.lost_columns(history):
        return "lost history"
    if history.rises:
        return "history"
    return "old history"


def _side_of_group(commits: Commits, index: int, time: float) -> set[str]:
    """Returns the peers that have committed the group's history beyond ``index`` at ``time``.

    If all members have done so and there is no branch, there are no sides to tell apart, and the set is empty.
    """
    with_group = {peer for peer in _members(commits, time) if branch_of(commits, peer, time) is None}
    side = {peer for peer in with_group if commits.peers[peer].at(time) > index}

    has_branch = any(branch.start <= time < branch.end for branch in commits.branches)
    if side == with_group and not has_branch:
        return set()
    return side


def _members(commits: Commits, time: float) -> set[str]:
    """Returns the peers that have joined the group by this time, and have not left it."""
    members = set(commits.peers)
    for peer, start, end in commits.absences:
        # Each peer on a branch has an ``Absence`` that starts with the branch, even though it remains a member.
        is_for_branch = any(branch.start == start and peer in branch.peers for branch in commits.branches)
        if start <= time < end and not is_for_branch:
            members.discard(peer)
    return members


def _candidates(canvas: Canvas, wanted: _Wanted) -> Iterator[_Candidate]:
    """Yields the options for a label, the best first.

    The full wording, such as "history of a, b", is tried at every position before falling back to just the names.
    """
    if not wanted.columns:
        return

    for prefix in f"{wanted.noun} of ", "":
        for percent in PERCENTS_ALONG:
            column = wanted.columns[len(wanted.columns) * percent // 100]
            peers = wanted.peers_at(canvas.times[column])
            yield _Candidate(
                column=column,
                texts=tuple(prefix + names for names in names_of(peers)),
                places=_places(canvas, wanted, column),
                colour=text_colour(wanted.history.colours[column]),
            )


def _places(canvas: Canvas, wanted: _Wanted, column: int) -> list[Place]:
    """Returns label positions next to a line. The line rises, so the free space is above left and below right."""
    index = wanted.history.indexes[column]
    x, y = canvas.point(column, index)
    if wanted.rival is None or index >= wanted.rival.indexes[column]:
        return [(x - 2, y - OFF, "right")]

    below = y + OFF
    return [(x + 2, below, "left"), (x, below + 6, "center"), (x, below + 12, "center")]
