"""The ``Write`` scene, which shows a single command being replicated and committed.

The scene follows one leader. It normally ends when the followers have learned of the commit. It ends earlier if the
leader has no majority (after one round trip), or if the leader is lost (once its last messages have arrived).

In groupkit's Raft, the write itself outlives the scene: ``FollowedWrite`` keeps tracking it, and the director *resumes*
it in a new scene after an election or a repair. The ending says what became of the entry and what the client learned.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from groupkit.raft.messages import Append, AppendReply, Commit
from groupkit_widgets.dashboard.scenes.facts import Facts, Mail
from groupkit_widgets.dashboard.scenes.followed_write import FollowedWrite, WrittenEntry
from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, Scene
from groupkit_widgets.dashboard.scenes.words import Sentence, by_number, majorities_of, majority_of, named
from groupkit_widgets.dashboard.scenes.write_ending import write_ending

WRITE_FLIGHTS = 4  # The time allowed for a write to reach the leader's log, and again for it to be committed.
STUCK_FLIGHTS = 2  # After this time, a leader without a majority has received all the responses that it will get.
COMMIT_FLIGHTS = 1.2  # After this time, the followers have learned of a commit.


class Replication(NamedTuple):
    """A ``leader`` of ``term`` has been replicating ``entry`` since ``time``. The entry may be from an earlier term."""

    leader: str
    term: int
    entry: WrittenEntry
    time: float


def why_stuck(write: FollowedWrite) -> Sentence | None:
    """Returns why the client's peer cannot get a write committed at present, or None if no reason is known."""
    facts, peer = write.facts, write.peer
    if not facts.knows_reasons or peer not in facts.running():
        return None

    if facts.claims_to_lead(peer):
        if not facts.reach(peer).is_majority:
            return Sentence(_cannot_commit(facts, peer, write.text))
    elif facts.leader_for(peer) is None and not facts.hears_leader(peer):
        return Sentence(f"{named(peer)} received {write.text}, but hears from no leader that could take it.")
    return None


def _cannot_commit(facts: Facts, leader: str, command: str, holders: Collection[str] = ()) -> str:
    """Explains what a leader without a majority lacks. ``holders`` are the peers that have the entry."""
    cannot = f"{named(leader)} cannot commit {command}"
    if facts.is_in_joint_change(leader):
        return f"{cannot}. While the voters change, it needs {majorities_of(facts.voter_sets(leader))}."

    reach = facts.reach(leader)
    (voters,) = facts.voter_sets(leader)
    needs = f"{cannot}. That needs {majority_of(reach)}, and only {reach.connected}"
    if holders and len(holders) == reach.connected and set(holders).issubset(voters):
        return f"{needs} {by_number(holders, 'has', 'have')} it."
    return f"{needs} can confirm it."  # Responses are being lost, or a peer without a vote has the entry.


class Write(Scene):
    """A command reaches the log of a leader, which copies it to the other logs."""

    kind = "write"
    outlasts_faults = True

    def __init__(self, write: FollowedWrite, start: float, *, is_resumed: bool = False) -> None:
        super().__init__(write.facts, start, WRITE_FLIGHTS)
        self.replication: Replication | None = None  # It is set once a leader has the command in its log.
        self._write = write
        self._is_resumed = is_resumed
        # A resumed scene also shows a retry that was sent shortly before it began.
        self._mail_from = start - self.facts.flight if is_resumed else start

    def update(self) -> None:
        facts = self.facts
        if self.replication is None:
            self._find_replication()
        if self.replication is not None and self._has_committed(self.replication):
            self.deadline = min(self.deadline, facts.now + COMMIT_FLIGHTS * facts.flight)

    def _find_replication(self) -> None:
        facts, write = self.facts, self._write
        leaders = facts.leaders()
        if self._is_resumed:  # Only a leader that is about to commit the entry has anything new to show.
            leaders = [name for name in leaders if write.committed is None and name == facts.serving_leader()]

        for leader in leaders:
            for entry in write.entries:
                if write.holds(leader, entry):
                    self.replication = Replication(leader, facts.term_of(leader), entry, facts.now)
                    flights = WRITE_FLIGHTS if facts.reach(leader).is_majority else STUCK_FLIGHTS
                    self.deadline = facts.now + flights * facts.flight

    def _forward(self) -> Mail | None:
        """Returns the message that carries the write to a leader, while it is in flight."""
        return next(filter(self._write.is_forwarded_in, self.facts.on_the_way(self._mail_from)), None)

    # -- the steps

    def is_being_read(self) -> bool:
        facts, peer = self.facts, self._write.peer
        if self._is_resumed or facts.now >= self.start + READING_FLIGHTS * facts.flight or facts.has_random_faults:
            return False
        return peer in facts.leaders() and not facts.reach(peer).is_majority

    def sentence(self) -> Sentence:
        facts, write = self.facts, self._write
        peer, command = named(write.peer), write.text
        if self.is_being_read():
            return Sentence(f"The leader {peer} can reach no majority. A client asks it to write {command}.")

        forward = self._forward() if self._is_resumed else None
        if forward is not None:
            again = " again" if write.was_retried else ""
            return Sentence(
                f"{peer} has no result for {command}, so it sends the write{again} to {named(forward.dst)}."
            )
        if self.replication is not None:
            return Sentence(self._about_replication(self.replication))

        follows = facts.leader_for(write.peer) not in (None, write.peer) or facts.hears_leader(write.peer)
        but = ", but is not the leader" if follows and not facts.claims_to_lead(write.peer) else ""
        return Sentence(f"{peer} has received {command}{but}.")

    def _about_replication(self, replication: Replication) -> str:
        facts, command, leader = self.facts, self._write.text, named(replication.leader)
        if not self._still_leads(replication):
            return f"{self._about_lost_leader(replication)} Its last messages are still on the way."

        if self._has_committed(replication):
            if facts.knows_reasons:
                return f"{command} is committed, since a majority has answered. {leader} tells its followers."
            return f"{command} is committed at {leader}."

        # A majority of copies is not enough to commit an entry of an earlier term (Figure 8 of the Raft paper).
        if facts.knows_reasons and replication.entry.term < replication.term:
            return f"The new leader {leader} has {command} in its log, and tries to commit it."

        holders = self._write.holders(replication.entry)
        if self._is_majority(holders, replication.leader):
            if facts.knows_reasons:
                return f"A majority of the logs has {command}. {leader} waits for the answers."
            return f"A majority of the logs has {command}, but {leader} has not committed it yet."
        if holders and facts.now > replication.time + facts.flight:
            only = f"Only {named(*holders)} {by_number(holders, 'has', 'have')} {command}."
            return only + self._about_the_others(holders, replication.leader)

        sends = ", and tries to copy it to the others" if facts.is_raft else ""
        return f"The leader {leader} has added {command} to its log{sends}."

    def _about_the_others(self, holders: list[str], leader: str) -> str:
        others = [name for name, peer in self.facts.peers.items() if peer.role and name not in holders]
        running = self.facts.running()
        if not others or any(name in running and self.facts.are_linked(leader, name) for name in others):
            return ""
        return f" The other {by_number(others, 'peer is', 'peers are')} out of reach."

    def message_words(self) -> dict[int, str] | None:
        if self.is_being_read():
            return {}
        if not self.facts.is_raft:
            return None
        return {mail.number: self._word_of(mail) for mail in self.facts.mail(self._mail_from)}

    def _word_of(self, mail: Mail) -> str:
        if self._write.is_forwarded_in(mail):
            return self._write.label
        if self.replication is None or self.replication.leader not in (mail.src, mail.dst):
            return ""

        index = self.replication.entry.log_index
        match mail.content:
            case Append(prev_index=before, entries=entries) if before < index <= before + len(entries):
                return self._write.label
            case AppendReply(ok=False):
                return "no"
            case AppendReply(index=matched) if matched >= index:
                return "ok"
            case Commit(commit=committed) | Append(commit=committed) if committed >= index:
                return "commit"
        return ""

    # -- the ending

    def is_over(self) -> bool:
        if super().is_over() or (self._is_resumed and self._write.is_settled):
            return True
        if self.replication is None:
            return not self._may_reach_a_log()
        return not (self._still_leads(self.replication) or self._is_on_the_way(self.replication))

    def _may_reach_a_log(self) -> bool:
        """Whether it is worth waiting for a leader to append the command."""
        facts, write = self.facts, self._write
        if not facts.knows_reasons:
            return not write.outcome  # A user's node may have refused the request, for example.

        forward = self._forward()
        if forward is not None:
            return forward.dst in facts.leaders()
        # The message may not have been sent yet. If it was lost, the scene still shows it for one flight.
        is_early = not self._is_resumed and facts.now <= self.start + facts.flight
        return is_early and not write.outcome and (write.peer in facts.leaders() or why_stuck(write) is None)

    def _is_on_the_way(self, replication: Replication) -> bool:
        """Whether a message from the leader is still travelling to a peer that lacks the entry."""
        flying = [mail for mail in self.facts.on_the_way(replication.time) if mail.src == replication.leader]
        return any(not self._write.holds(mail.dst, replication.entry) for mail in flying)

    def ending(self) -> Sentence | None:
        facts, write, replication = self.facts, self._write, self.replication
        if not facts.knows_reasons:
            return None if replication is None else self._ending_without_reasons(replication)
        if write.outcome:
            return write_ending(write)

        if not write.entries:
            return why_stuck(write)
        if replication is not None and write.committed is None and self._is_stuck(replication):
            holders = write.holders(replication.entry)
            return self._with_holders(_cannot_commit(facts, replication.leader, write.text, holders), holders)
        return write_ending(write)

    def _ending_without_reasons(self, replication: Replication) -> Sentence | None:
        """Says which logs have the entry, if its leader was lost or has no majority."""
        holders = self._write.holders(replication.entry)
        if self._is_stuck(replication):
            logs = f"{len(holders)} of {len(self.facts.peers)} logs"
            text = f"{self._write.text} got into {logs}, and {named(replication.leader)} did not commit it."
        elif holders and not self._still_leads(replication):
            have = f"{named(*holders)} {by_number(holders, 'has', 'have')} the entry."
            text = f"{self._about_lost_leader(replication)} {have}"
        else:
            return None
        return self._with_holders(text, holders)

    def _with_holders(self, text: str, holders: list[str]) -> Sentence:
        return Sentence(text, dict.fromkeys(holders, f"has {self._write.label}"))

    def _about_lost_leader(self, replication: Replication) -> str:
        peer = self.facts.peers[replication.leader]
        if peer.role == "down":
            fate = "is down"
        elif peer.is_frozen:
            fate = "is frozen"
        else:
            fate = f"no longer leads term {replication.term}"

        if self._write.committed is not None:
            return f"{named(replication.leader)} {fate}, but {self._write.text} is committed."
        return f"{named(replication.leader)} {fate}, and {self._write.text} is not committed."

    def _still_leads(self, replication: Replication) -> bool:
        return self.facts.leads(replication.leader, replication.term)

    def _has_committed(self, replication: Replication) -> bool:
        leader, _, entry, _ = replication
        return self._write.holds(leader, entry) and self.facts.peers[leader].committed >= entry.log_index

    def _is_stuck(self, replication: Replication) -> bool:
        """Whether the leader has not committed the entry, and cannot reach a majority."""
        is_trying = self._still_leads(replication) and not self._has_committed(replication)
        return is_trying and not self.facts.reach(replication.leader).is_majority

    def _is_majority(self, holders: list[str], leader: str) -> bool:
        return all(2 * len(set(holders).intersection(voters)) > len(voters) for voters in self.facts.voter_sets(leader))
