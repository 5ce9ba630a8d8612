"""What earlier rows have shown, and what the state of a run no longer says: a violation, a leader, a removed voter.

The end of a run (``Timeline.last``) lacks those rows, so it has its ``Past`` in ``meta["past"]``.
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
    title: str = ""  # the last role in ``LEADING`` that a peer had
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
                leads = shown_role(peer, role, leader) == "leader"
                if leads or role.lower() in LEADING:
                    title = role if role.lower() in LEADING else self.title
                    return self._replace(had_leader=self.had_leader or leads, title=title)
            case (_, "changed", _, voters, ()):
                return self._replace(voters=voters, removed=sorted({*self.removed, *self.voters} - set(voters)))
            case (time, "violation", _, property, reason, *_) if self.violation is None:
                return self._replace(violation=[time, str(property), reason_text(reason)])
        return self
