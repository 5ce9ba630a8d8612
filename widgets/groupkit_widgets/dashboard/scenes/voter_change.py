"""The ``VoterChange`` scene, in which a leader changes whose votes count (chapter 4 of Ongaro's dissertation).

New voters first catch up with the log, which is shown at full speed. The leader then appends an entry that lists the
new set of voters, and this set applies immediately. The change is complete when the entry is committed.

A change of several voters takes two entries. The *joint* entry needs a majority of the old voters and a majority of the
new voters. The second entry lists only the new voters.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

from groupkit.plain import Reason
from groupkit.raft.messages import Append, AppendReply
from groupkit.sim.recorder import Row
from groupkit.timeline.sentences import reason_text
from groupkit_widgets.dashboard.scenes.facts import Facts, Mail
from groupkit_widgets.dashboard.scenes.scene import CallScene
from groupkit_widgets.dashboard.scenes.words import Sentence, by_number, majorities_of, named

ENTRY_FLIGHTS = 3  # The time allowed for an entry to be committed. It usually takes two flights.


class VoterChange(CallScene):
    """Shows the entries of one membership change being committed."""

    kind = "change"

    def __init__(self, facts: Facts, start: float, leader: str, added: Sequence[str], removed: Sequence[str]) -> None:
        super().__init__(facts, start, ENTRY_FLIGHTS)
        self.deadline += facts.election_timeout  # The time allowed for new voters to respond.
        self._leader = leader
        self._term = facts.term_of(leader)
        self._added = tuple(added)
        self._removed = tuple(removed)
        self._indexes: list[int] = []  # The indexes of this change's entries in the leader's log.
        self._result: set[str] | None = None  # The voters, once the change is committed.

    def take(self, row: Row) -> None:
        match row:
            case (time, "voters", self._leader, voters, _) if self._is_result(voters):
                self._indexes.append(self.facts.peers[self._leader].log.last)
                self.deadline = time + ENTRY_FLIGHTS * self.facts.flight
            case (_, "changed", _, voters, old_voters) if self._is_result(voters) and not old_voters:
                self._result = set(voters)
                majority = f"A majority is {majorities_of([voters])}"
                self.conclude(Sentence(f"The change is committed: {self._who_changes(is_done=True)}. {majority}."))
            case (_, "change", self._leader, self._added, self._removed, reason) if reason:
                self.conclude(Sentence(f"{named(self._leader)} refused the change: {_why_refused(reason)}."))

    def _is_result(self, voters: Sequence[str]) -> bool:
        """Whether these voters result from this change, rather than from an earlier one that was still in progress."""
        return set(voters).issuperset(self._added) and set(voters).isdisjoint(self._removed)

    def pace(self) -> float:
        return super().pace() if self._indexes else math.inf

    def is_over(self) -> bool:
        return super().is_over() or not self.facts.leads(self._leader, self._term)

    def sentence(self) -> Sentence:
        if self.is_being_read() or not self._indexes:
            return Sentence(self._about_request())

        facts, leader = self.facts, named(self._leader)
        needs = majorities_of(facts.voter_sets(self._leader))
        if facts.is_in_joint_change(self._leader):
            return Sentence(f"{self._who_changes()}. The joint entry needs {needs}.")
        if len(self._indexes) > 1:
            return Sentence(f"The joint entry is committed. A second one has only the new voters. It needs {needs}.")
        if self._leader in self._removed:
            return Sentence(
                f"{leader} leads until its removal is committed, but has no vote on it. That needs {needs}."
            )
        return Sentence(f"{self._who_changes()}. The change applies immediately, so its own entry needs {needs}.")

    def _who_changes(self, *, is_done: bool = False) -> str:
        """Returns "f joins the voters", or "f joins, and a and b leave". With ``is_done``, it uses the past tense."""
        added, removed = self._added, self._removed
        changes = []
        if added:
            changes.append(f"{named(*added)} {'joined' if is_done else by_number(added, 'joins', 'join')}")
        if removed:
            changes.append(f"{named(*removed)} {'left' if is_done else by_number(removed, 'leaves', 'leave')}")
        return f"{changes[0]} the voters" if len(changes) == 1 else ", and ".join(changes)

    def _about_request(self) -> str:
        wishes = []
        if self._added:
            wishes.append(f"add {named(*self._added)} to the voters")
        if self._removed:
            who = "itself" if self._removed == (self._leader,) else named(*self._removed)
            wishes.append(f"remove {who}" if self._added else f"remove {who} from the voters")

        request = f"The leader {named(self._leader)} is asked to {', and to '.join(wishes)}."
        if self._added:
            return f"{request} New voters must first catch up."
        return f"{request} A change is an entry in the log."

    def message_words(self) -> dict[int, str]:
        if self.is_being_read() or not self._indexes:
            return {}
        return {mail.number: self._word_of(mail, self._indexes[-1]) for mail in self.facts.mail(self.start)}

    def _word_of(self, mail: Mail, index: int) -> str:
        match mail.content:
            case Append(prev_index=before, entries=entries) if before < index <= before + len(entries):
                return "voters" if mail.src == self._leader else ""
            case AppendReply(ok=True, index=matched) if matched >= index and mail.dst == self._leader:
                return "ok"
        return ""

    def _is_outdated(self) -> bool:
        """Whether a later change has begun. If that change is part of a series, no scene replaces this ending."""
        if self._result is None:
            return False
        return any(set(self.facts.voter_sets(leader)[0]) != self._result for leader in self.facts.leaders()[:1])

    def ending(self) -> Sentence | None:
        if self._is_outdated():
            return None
        if self.outcome is not None:
            return self.outcome
        if not self._indexes or not self.facts.leads(self._leader, self._term):
            return None

        needs = majorities_of(self.facts.voter_sets(self._leader))
        return Sentence(f"The change is not committed yet. That needs {needs}.")


def _why_refused(reason: Reason) -> str:
    match reason:
        case ("no_answer_from", peer):  # The error's own text includes advice, which is too long for a caption.
            return f"{named(peer)} did not answer within an election timeout"
    return reason_text(reason)
