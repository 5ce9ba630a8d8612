"""``Past``: the few facts about earlier events that visualisations need, but that the peers' current state lacks.

Two runs that are in the same state may need to be described differently. For example:

- If there is no leader, the health line says "No leader yet" during the first election, but "No leader" if there has
  been one before.
- If d is down and is not a voter, that counts as a fault, unless d was removed from the voters.
- Even if all peers are working, the health line stays red if a safety property was violated earlier.

Start with ``Past.at_start(recorder)``, and call ``past = past.after(row)`` for each recorded event (a *row*). An
excerpt, such as the result of ``Timeline.last``, lacks the earlier rows, so it stores their result in ``meta["past"]``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.timeline.analysis.state import LEADING, shown_role
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import reason_text

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row

PAST_KINDS: Final = frozenset({"state", "changed", "violation"})  # the kinds of rows that can change a ``Past``


class Past(NamedTuple):
    """Facts about a run up to a point in time. All fields are plain data."""

    voters: Sequence[str]  # the most recently committed voter set
    removed: Sequence[str] = ()  # the peers that used to be voters, but are not now
    had_leader: bool = False
    title: str = ""  # what the protocol calls its leader, such as "primary"; "" until a peer has had such a role
    violation: Sequence[Any] | None = None  # the first violation, as (time, property, explanation)

    @classmethod
    def at_start(cls, recorder: Recorder) -> Past:
        """Returns the ``Past`` before a run's first row. If the recorder has dropped rows, this is only a guess."""
        meta = recorder.meta
        if "past" in meta:
            return cls(*meta["past"])
        return cls(
            meta.get("voters") or (), had_leader=recorder.dropped_rows > 0 and "leader" in attributes_of(recorder)
        )

    def as_json(self) -> list[Any]:
        """Returns the form that is stored in ``meta["past"]``."""
        return [list(self.voters), list(self.removed), self.had_leader, self.title, self.violation]

    def after(self, row: Row) -> Past:
        """Returns the past after one more row."""
        if row[KIND] not in PAST_KINDS:
            return self
        match row:
            case (_, "state", peer, role, _, leader):
                # These two flags are independent. A "peer" that names itself as ``leader`` counts as a leader, but has
                # no title. A "primary" without a ``leader`` attribute has a title, but does not count as a leader.
                leads, has_title = shown_role(peer, role, leader) == "leader", role.lower() in LEADING
                if leads or has_title:
                    return self._replace(had_leader=self.had_leader or leads, title=role if has_title else self.title)
            case (_, "changed", _, voters, ()):  # New voters are committed. () means that there is no joint consensus.
                # A change from a b c to a b d removes c. If c is added again later, it stops counting as removed.
                return self._replace(voters=voters, removed=sorted({*self.removed, *self.voters} - set(voters)))
            case (time, "violation", _, property, reason, *_) if self.violation is None:
                return self._replace(violation=[time, str(property), reason_text(reason)])
        return self
