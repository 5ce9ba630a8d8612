"""``Past``: the few facts about earlier events that pictures need, and that the present state of the peers lacks.

Two runs in the same state can need different words:

- No peer leads. The health line says "No leader yet" during the first election, and "No leader" if there was one.
- d is down, and is no voter. That counts as a fault, unless d was removed from the voters.
- All peers work. The health line is still red if a safety property was violated earlier.

Begin with ``Past.at_start(recorder)``, and call ``past = past.after(row)`` for each recorded event (a *row*). The end
of a run (``Timeline.last``) lacks the earlier rows, so it keeps their result in ``meta["past"]``.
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

PAST_KINDS: Final = frozenset({"state", "changed", "violation"})  # of the rows that can change it


class Past(NamedTuple):
    """The past of a run at one time. All of it is plain data."""

    voters: Sequence[str]  # the last set that was committed
    removed: Sequence[str] = ()  # the peers that were voters, and are none now
    had_leader: bool = False
    title: str = ""  # what the protocol calls its leader, such as "primary"; "" until a peer has had such a role
    violation: Sequence[Any] | None = None  # the first one: its time, its property, and why

    @classmethod
    def at_start(cls, recorder: Recorder) -> Past:
        """Returns the past before the first row of a run. Of rows that the recorder has dropped, it can only guess."""
        meta = recorder.meta
        if "past" in meta:
            return cls(*meta["past"])
        return cls(
            meta.get("voters") or (), had_leader=recorder.dropped_rows > 0 and "leader" in attributes_of(recorder)
        )

    def as_json(self) -> list[Any]:
        """Returns it as ``meta["past"]`` has it."""
        return [list(self.voters), list(self.removed), self.had_leader, self.title, self.violation]

    def after(self, row: Row) -> Past:
        """Returns the past after one more row."""
        if row[KIND] not in PAST_KINDS:
            return self
        match row:
            case (_, "state", peer, role, _, leader):
                # These two are independent. A "peer" that names itself as ``leader`` leads, and has no title. A
                # "primary" without the attribute ``leader`` has a title, and does not count as a leader.
                leads, has_title = shown_role(peer, role, leader) == "leader", role.lower() in LEADING
                if leads or has_title:
                    return self._replace(had_leader=self.had_leader or leads, title=role if has_title else self.title)
            case (_, "changed", _, voters, ()):  # new voters are committed; () means that no joint change is under way
                # From a b c to a b d, c is removed. If c is added again later, it no longer counts as removed.
                return self._replace(voters=voters, removed=sorted({*self.removed, *self.voters} - set(voters)))
            case (time, "violation", _, property, reason, *_) if self.violation is None:
                return self._replace(violation=[time, str(property), reason_text(reason)])
        return self
