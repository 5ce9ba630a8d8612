"""The scene ``Write``. It begins when a single command is submitted, and is over when the followers have its commit.

At a leader without a majority it opens with that cause, and is over after one round trip. Its ending then says why
there is no commit. If the leader is lost, the scene lasts until its messages have arrived, and its ending says who has
the entry.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from groupkit.raft.messages import Append, AppendReply, Commit, Forward
from groupkit.sim.recorder import Row
from groupkit.timeline.short_texts import command_text
from groupkit_widgets.dashboard.scenes.facts import Facts, Mail
from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, Ending, Scene
from groupkit_widgets.dashboard.scenes.words import (
    Sentence,
    by_number,
    majorities_of,
    majority_of,
    named,
    short_command,
    term_at,
)

WRITE_FLIGHTS = 4  # A write has so long to reach the leader's log, and so long again to be committed.
STUCK_FLIGHTS = 2  # By then, a leader without a majority has all the answers that it will get.
COMMIT_FLIGHTS = 1.2  # By then, the followers have learned of a commit.


class WrittenEntry(NamedTuple):
    """The log entry that a leader has made for a write, and when."""

    leader: str
    term: int
    log_index: int
    time: float


def why_stuck(facts: Facts, peer: str, command: object) -> Sentence | None:
    """Returns why a write at ``peer`` cannot be committed now, or None if no reason is known."""
    if not facts.knows_reasons or peer not in facts.running():
        return None

    text = short_command(command)
    if facts.claims_to_lead(peer):
        if not facts.reach(peer).is_majority:
            return Sentence(_cannot_commit(facts, peer, text))
    elif facts.leader_for(peer) is None and not facts.hears_leader(peer):
        return Sentence(f"{named(peer)} received {text}, but hears from no leader that could take it.")
    return None


def _cannot_commit(facts: Facts, leader: str, command: str, holders: Collection[str] = ()) -> str:
    """Returns what a leader without a majority lacks. ``holders`` are the peers that have the entry."""
    cannot = f"{named(leader)} cannot commit {command}"
    if facts.is_in_joint_change(leader):
        return f"{cannot}. While the voters change, it needs {majorities_of(facts.voter_sets(leader))}."

    reach = facts.reach(leader)
    (voters,) = facts.voter_sets(leader)
    needs = f"{cannot}. That needs {majority_of(reach)}, and only {reach.connected}"
    if holders and len(holders) == reach.connected and set(holders).issubset(voters):
        return f"{needs} {by_number(holders, 'has', 'have')} it."
    return f"{needs} can confirm it."  # Answers get lost, or a peer without a vote has the entry.


class Write(Scene):
    """A command gets into the log of a leader, and from there into the others."""

    kind = "write"
    outlasts_faults = True

    def __init__(self, facts: Facts, start: float, peer: str, command: object) -> None:
        super().__init__(facts, start, WRITE_FLIGHTS)
        self.entry: WrittenEntry | None = None  # It is set once a leader has the command in its log.
        self._led_term = 0  # The term of that leader. The entries of a user's protocol need not have it.
        self._peer = peer
        self._command = command
        self._text = short_command(command)

    def take(self, row: Row) -> None:
        match row:
            case (time, "log", peer, first_index, entries, _, _) if not self.entry and peer in self.facts.leaders():
                # The loop goes on after a match: of equal commands in a batch, the last one is shown.
                for index, (term, command, _) in enumerate(entries, first_index):
                    if command_text(command) == command_text(self._command):
                        self._note_entry(WrittenEntry(leader=peer, term=term, log_index=index, time=time))
            case (time, "committed", peer, _) if self.entry and self._has_committed(peer, self.entry):
                self.deadline = min(self.deadline, time + COMMIT_FLIGHTS * self.facts.flight)
            case (time, "call", peer, _, event, _) if not self.entry and peer == self._peer and event != "submitted":
                self.deadline = time  # The call has ended without an entry, for example with a refusal.

    def _note_entry(self, entry: WrittenEntry) -> None:
        self.entry = entry
        self._led_term = self.facts.term_of(entry.leader)
        flights = WRITE_FLIGHTS if self.facts.reach(entry.leader).is_majority else STUCK_FLIGHTS
        self.deadline = entry.time + flights * self.facts.flight

    def is_being_read(self) -> bool:
        facts = self.facts
        if facts.now >= self.start + READING_FLIGHTS * facts.flight or facts.has_random_faults:
            return False
        return self._peer in facts.leaders() and not facts.reach(self._peer).is_majority

    def sentence(self) -> Sentence:
        facts, entry, command = self.facts, self.entry, self._text
        if self.is_being_read():
            return Sentence(
                f"The leader {named(self._peer)} can reach no majority. A client asks it to write {command}."
            )
        if entry is None:
            follows = facts.leader_for(self._peer) not in (None, self._peer) or facts.hears_leader(self._peer)
            but = ", but is not the leader" if follows and not facts.claims_to_lead(self._peer) else ""
            return Sentence(f"{named(self._peer)} has received {command}{but}.")

        if not self._still_leads(entry):
            return Sentence(f"{self._about_lost_leader(entry)} Its last messages are still on the way.")

        leader = named(entry.leader)
        if self._has_committed(entry.leader, entry):
            if facts.knows_reasons:
                return Sentence(f"{command} is committed, since a majority has answered. {leader} tells its followers.")
            return Sentence(f"{command} is committed at {leader}.")

        holders = self._holders(entry)
        if self._is_majority(holders, entry):
            if facts.knows_reasons:
                return Sentence(f"A majority of the logs has {command}. {leader} waits for the answers.")
            return Sentence(f"A majority of the logs has {command}, but {leader} has not committed it yet.")
        if holders and facts.now > entry.time + facts.flight:
            return Sentence(f"{self._only(holders)}.{self._about_the_others(holders, entry)}")

        sends = ", and tries to copy it to the others" if facts.is_raft else ""
        return Sentence(f"The leader {leader} has added {command} to its log{sends}.")

    def _only(self, holders: list[str]) -> str:
        return f"Only {named(*holders)} {by_number(holders, 'has', 'have')} {self._text}"

    def _about_the_others(self, holders: list[str], entry: WrittenEntry) -> str:
        others = [name for name, peer in self.facts.peers.items() if peer.role and name not in holders]
        running = self.facts.running()
        if not others or any(name in running and self.facts.are_linked(entry.leader, name) for name in others):
            return ""
        return f" The other {by_number(others, 'peer is', 'peers are')} out of reach."

    def message_words(self) -> dict[int, str] | None:
        if self.is_being_read():
            return {}
        if not self.facts.is_raft:
            return None
        return {mail.number: self._word_of(mail) for mail in self.facts.mail(self.start)}

    def _word_of(self, mail: Mail) -> str:
        if isinstance(mail.content, Forward) and mail.src == self._peer:
            return self._text
        if self.entry is None or self.entry.leader not in (mail.src, mail.dst):
            return ""

        index = self.entry.log_index
        match mail.content:
            case Append(prev_index=before, entries=entries) if before < index <= before + len(entries):
                return self._text
            case AppendReply(ok=False):
                return "no"
            case AppendReply(index=matched) if matched >= index:
                return "ok"
            case Commit(commit=committed) | Append(commit=committed) if committed >= index:
                return "commit"
        return ""

    def is_over(self) -> bool:
        entry = self.entry
        if entry is None or self._still_leads(entry):
            return super().is_over()
        return super().is_over() or not self._is_on_the_way(entry)

    def _is_on_the_way(self, entry: WrittenEntry) -> bool:
        """Whether a message of the leader is still travelling to a peer that lacks the entry."""
        flying = self.facts.on_the_way(entry.time)
        return any(mail.src == entry.leader and not self._holds(mail.dst, entry) for mail in flying)

    def ending(self) -> Ending | None:
        facts, entry = self.facts, self.entry
        if entry is None:
            return None
        if not self._still_leads(entry):
            return self._ending_without_leader(entry)
        if self._has_committed(entry.leader, entry) or facts.reach(entry.leader).is_majority:
            return None  # With a majority, the commit is only late.

        holders = self._holders(entry)
        if facts.knows_reasons:
            text = _cannot_commit(facts, entry.leader, self._text, holders)
        else:
            logs = f"{len(holders)} of {len(facts.peers)} logs"
            text = f"{self._text} got into {logs}, and {named(entry.leader)} did not commit it."
        return Ending(Sentence(text, dict.fromkeys(holders, f"has {self._text}")), holds_clock=True)

    def _ending_without_leader(self, entry: WrittenEntry) -> Ending | None:
        holders = self._holders(entry)
        if not holders:
            return None

        text = f"{self._about_lost_leader(entry)} {named(*holders)} {by_number(holders, 'has', 'have')} the entry."
        if self.facts.knows_reasons and not self._is_committed_anywhere(entry):
            text += " It survives only if the next leader has it."
        return Ending(Sentence(text, dict.fromkeys(holders, f"has {self._text}")), holds_clock=True)

    def _about_lost_leader(self, entry: WrittenEntry) -> str:
        peer = self.facts.peers[entry.leader]
        if peer.role == "down":
            fate = "is down"
        elif "freeze" in peer.faults:
            fate = "is frozen"
        else:
            fate = f"no longer leads term {self._led_term}"

        if self._is_committed_anywhere(entry):
            return f"{named(entry.leader)} {fate}, but {self._text} is committed."
        return f"{named(entry.leader)} {fate}, and {self._text} is not committed."

    def _is_committed_anywhere(self, entry: WrittenEntry) -> bool:
        return any(self.facts.peers[name].reached >= entry.log_index for name in self._holders(entry))

    def _still_leads(self, entry: WrittenEntry) -> bool:
        return self.facts.leads(entry.leader, self._led_term)

    def _holders(self, entry: WrittenEntry) -> list[str]:
        return [name for name in self.facts.peers if self._holds(name, entry)]

    def _holds(self, name: str, entry: WrittenEntry) -> bool:
        log = self.facts.peers[name].log
        return log.last >= entry.log_index and term_at(log, entry.log_index) == entry.term

    def _has_committed(self, name: str, entry: WrittenEntry) -> bool:
        return self._holds(name, entry) and self.facts.peers[name].committed >= entry.log_index

    def _is_majority(self, holders: list[str], entry: WrittenEntry) -> bool:
        sets = self.facts.voter_sets(entry.leader)
        return all(2 * len(set(holders).intersection(voters)) > len(voters) for voters in sets)
