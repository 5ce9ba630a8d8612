"""``RaftRepair``: the steps of a repair in groupkit's Raft, message by message (section 5.3 of the Raft paper).

The leader checks whether a follower has a certain entry. The follower refuses, the leader goes back to where the logs
agree, and sends the rest or a snapshot. A follower whose log is only longer accepts the check. Then the leader appends
an empty entry, which conflicts with the surplus ones.

Several peers are repaired side by side, but the leader may reach one of them a whole message later. So the steps name
only the *early* peers, and follow the slowest of them. The others get one sentence at the end. Until then, their
messages have no words. If the peers are too many to name, the steps follow one of them as an example.
"""

from __future__ import annotations

import math
from collections.abc import Collection
from enum import IntEnum

from groupkit.plain import BLANK
from groupkit.raft.messages import Append, AppendReply, Commit, Snapshot
from groupkit.sim.recorder import Row
from groupkit_widgets.dashboard.scenes.comeback import Comeback
from groupkit_widgets.dashboard.scenes.facts import Facts, Mail
from groupkit_widgets.dashboard.scenes.log_gap import LogGap
from groupkit_widgets.dashboard.scenes.repair import Repair
from groupkit_widgets.dashboard.scenes.scene import STEP_WALL_SECONDS
from groupkit_widgets.dashboard.scenes.words import EMPTY_ENTRY, MOST_NAMES, Sentence, by_number, named

EARLY_FLIGHTS = 0.5  # An early peer is sent its first message at most so long after the very first one.


class _Step(IntEnum):
    """How far the repair of one peer is. It can skip steps, but never goes back."""

    CHECK = 0
    REFUSAL = 1
    LONGER_LOG = 2
    ENTRIES = 3
    SNAPSHOT = 4
    INSTALLED = 5


class RaftRepair(Repair):
    """A repair whose messages are known."""

    slow_flights = 7

    def __init__(self, facts: Facts, gap: LogGap, cause: Comeback, *, since: float) -> None:
        super().__init__(facts, gap, cause, since=since)
        self._steps = dict.fromkeys(gap.peers, _Step.CHECK)
        self._early: set[str] = set()
        # Until the leader has a new bond with a restarted peer, it sends over the old one, and nothing arrives.
        self._reachable_from = dict.fromkeys(cause.restarted, math.inf)
        self._failed_calls: list[str] = []  # The peer of each call whose entry was replaced.

    def take(self, row: Row) -> None:
        match row:
            case (_, "command", peer, _, "lost", _) if peer in self.gap.peers:
                self._failed_calls.append(peer)
            case (time, "bond", self.gap.leader, peer, True, _) if peer in self._reachable_from:
                self._reachable_from[peer] = time
            case (_, "applied", peer, _) if self._steps.get(peer) == _Step.SNAPSHOT:
                self._steps[peer] = _Step.INSTALLED

    def belongs(self, mail: Mail) -> bool:
        match mail.content:
            case Append() | Snapshot() | Commit():
                return super().belongs(mail) and mail.sent >= self._reachable_from.get(mail.dst, -math.inf)
            case AppendReply(term=term) if self.exchange:
                return term == self.term and mail.src in self.gap.peers and mail.dst == self.gap.leader
        return False

    def take_mail(self, mail: Mail) -> None:
        super().take_mail(mail)
        peer = mail.dst if mail.src == self.gap.leader else mail.src
        self._steps[peer] = max(self._steps[peer], self._step_of(mail))

        first = next(iter(self.exchange.values()))
        if mail.sent <= first.sent + EARLY_FLIGHTS * self.facts.flight:
            self._early.add(peer)

    def _step_of(self, mail: Mail) -> _Step:
        gap = self.gap
        match mail.content:
            case Snapshot():
                return _Step.SNAPSHOT
            case Append(prev_index=before, entries=entries) if before <= gap.agreed < before + len(entries):
                return _Step.ENTRIES
            case AppendReply(ok=False):
                return _Step.REFUSAL
            case AppendReply(index=matched) if gap.surplus and not gap.missing and matched == gap.agreed:
                return _Step.LONGER_LOG
        return _Step.CHECK

    @property
    def _step(self) -> _Step:
        return min(self._steps[name] for name in self._followed)

    def pace_of_step(self) -> float:
        is_round_trip = self._waits_for_commit() or self._step == _Step.INSTALLED
        flights = 2 if is_round_trip else 1
        return flights * self.facts.flight / STEP_WALL_SECONDS

    def _waits_for_commit(self) -> bool:
        return self.goal > self.gap.agreed and all(self.agrees_at(name, self.goal) for name in self.gap.peers)

    def step(self) -> Sentence:
        return Sentence(self._step_text(), self._labels())

    def _labels(self) -> dict[str, str]:
        return {peer: f"{peer}: call failed" for peer in self._failed_calls}

    def _step_text(self) -> str:
        gap, leader = self.gap, self.leader
        if self.goal == gap.agreed:
            return f"The leader {leader} sends {self.who} its term, and how much of the log is committed."
        if self._waits_for_commit():
            return f"The logs agree again. Next, {self.who} must learn from {leader} what is committed."
        if self._are_only_late_peers_left():
            late = set(gap.peers).difference(self._followed)
            done = f"{named(*self._followed)} now {by_number(self._followed, 'has', 'have')} the log of {leader}."
            others = _logs_of(late) if len(late) <= MOST_NAMES else f"the other {len(late)} logs"
            return f"{done} The same steps repair {others}."
        return self._step_of_followed_peers()

    @property
    def _followed(self) -> Collection[str]:
        """The peers that the steps name."""
        return [self._example()] if self._is_crowd() else self._early

    def _is_crowd(self) -> bool:
        return len(self.gap.peers) > MOST_NAMES

    def _example(self) -> str:
        return next(iter(self.exchange.values())).dst

    def _are_only_late_peers_left(self) -> bool:
        return all(self.is_repaired(name) for name in self._early)

    def _step_of_followed_peers(self) -> str:
        gap, leader, peers = self.gap, self.leader, self._followed
        who, its = named(*peers), by_number(peers, "its", "their")
        answer = f"{who} {by_number(peers, 'answers', 'answer')}"
        match self._step:
            case _Step.CHECK if self._is_crowd():
                return f"The leader {leader} checks their logs, such as that of {who}: {self._question()}"
            case _Step.CHECK:
                logs = by_number(gap.peers, _logs_of(gap.peers), "their logs")  # Who is early is not known yet.
                return f"The leader {leader} checks {logs}: {self._question()}"
            case _Step.REFUSAL if gap.surplus:
                term = f"term {gap.surplus_term}" if gap.surplus_term else "another term"
                origin = " The leader of that term could not commit it." if self._is_surplus_uncommitted() else ""
                return f"{answer} no: {its} entry {gap.agreed + 1} is from {term}.{origin}"
            case _Step.REFUSAL if gap.agreed:
                return f"{answer} no: {its} {by_number(peers, 'log ends', 'logs end')} at entry {gap.agreed}."
            case _Step.REFUSAL:
                return f"{answer} no: {its} {by_number(peers, 'log is', 'logs are')} empty."
            case _Step.LONGER_LOG:
                return f"{answer} yes, but {its} {by_number(peers, 'log goes', 'logs go')} on with {gap.surplus_text}."
            case _Step.ENTRIES:
                return self._about_entries()
            case _Step.SNAPSHOT:
                kept = f"entries 1 to {self._snapshot_index()}, only their result: a snapshot"
                return f"{leader} no longer has {kept}. So it sends that to {who}."
            case _Step.INSTALLED:
                rest = f"Still missing: {self._after_snapshot() or 'newer entries'}"
                return f"{who} took the state from the snapshot.{self._about_counter(peers)} {rest}."

    def _question(self) -> str:
        for mail in self.exchange.values():
            if isinstance(mail.content, Append) and mail.content.prev_index:
                return f"“Do you have my entry {mail.content.prev_index}, of term {mail.content.prev_term}?”"
        return "“Does your log match mine?”"

    def _snapshot_index(self) -> int:
        return max(mail.content.index for mail in self.exchange.values() if isinstance(mail.content, Snapshot))

    def _after_snapshot(self) -> str:
        """Returns the entries that a peer lacks after the snapshot, in words, or "" if there are none."""
        indexes = range(self._snapshot_index() + 1, self.goal + 1)
        return self.new_entries(indexes) if indexes else ""

    def _about_entries(self) -> str:
        gap, leader, entries = self.gap, self.leader, self.new_entries()
        if not gap.missing and self._has_added_empty_entry():
            rule = "A follower drops an entry only for another one"
            return f"{rule}. So {leader} adds {entries}, to replace {gap.surplus_text}."

        they_get = f"{named(*self._followed)} {by_number(self._followed, 'gets', 'get')}"
        if not gap.agreed:
            return f"The logs had no entry in common, so {they_get} the whole log of {leader}: {entries}."
        return f"The logs agree up to entry {gap.agreed}, so {they_get} the rest from {leader}: {entries}."

    def _has_added_empty_entry(self) -> bool:
        """Whether the leader's next entry is one of its own. A client's write may have come first."""
        match self.facts.peers[self.gap.leader].log.entry(self.goal):
            case (_, command, _):
                return command is BLANK
        return False

    def message_words(self) -> dict[int, str]:
        if self.is_being_read() or not self.exchange:
            return {}

        is_about_all = self._are_only_late_peers_left() or self._waits_for_commit()
        worded = self.gap.peers if is_about_all else self._followed
        words = {}
        for number, mail in self.exchange.items():
            words[number] = self._word_of(mail) if mail.src in worded or mail.dst in worded else ""
        return words

    def _word_of(self, mail: Mail) -> str:
        match mail.content:
            case Append(prev_index=before) if before and self._is_check(mail):
                return f"entry {before}?"
            case Append(prev_index=before, entries=entries) if entries:
                indexes = range(before + 1, before + 1 + len(entries))
                return self.new_entries(indexes).replace(EMPTY_ENTRY, "empty")
            case Append():
                return "heartbeat"
            case AppendReply(ok=False):
                return "no"
            case AppendReply():
                return "yes" if self._step_of(mail) == _Step.LONGER_LOG else "ok"
            case Snapshot():
                return "snapshot"
        return "commit"

    def _is_check(self, mail: Mail) -> bool:
        """Whether an append only looks for the place where the logs agree. Entries after a snapshot do not."""
        is_open = self.goal > self.gap.agreed and self._steps[mail.dst] < _Step.ENTRIES
        return is_open and self._step_of(mail) == _Step.CHECK

    def is_repaired(self, name: str) -> bool:
        # A call fails only when its peer learns that another entry is committed in its place.
        return super().is_repaired(name) and self.facts.peers[name].committed >= self.goal

    def outcome(self) -> Sentence:
        gap, who = self.gap, self.who
        counter = self._about_counter(gap.peers)
        if gap.is_written_twice and self._failed_calls and self._is_surplus_uncommitted():
            dropped = f"{who} dropped the uncommitted {gap.surplus_text}, so {self._calls_text()} failed."
            return Sentence(f"{dropped} Only {self.new_entries()} counts.", self._labels())
        if gap.surplus:
            return Sentence(super().outcome().marked + self._fate_of_surplus(), self._labels())
        if min(self._steps.values()) == _Step.INSTALLED:
            got = " and then ".join(filter(None, ["a snapshot", self._after_snapshot()]))
            return Sentence(f"{who} got {got}, and caught up with the leader {self.leader}.{counter}")
        if self.cause.restarted.issuperset(gap.peers):
            got = f"got {gap.missing_text}" if gap.missing else "learned what is committed"
            return Sentence(f"{who} {got}, and applied its whole committed log.{counter}")
        return super().outcome()

    def _about_counter(self, peers: Collection[str]) -> str:
        counter = self.facts.counter_of(peers)
        return "" if counter is None else f" The counter reached {counter}."

    def _is_surplus_uncommitted(self) -> bool:
        return not self.gap.was_committed and not self.facts.network.violations  # Disks can lose committed entries.

    def _fate_of_surplus(self) -> str:
        gap = self.gap
        if not self._is_surplus_uncommitted():
            return ""

        never = f" The old {by_number(gap.surplus, 'entry was', 'entries were')} never committed"
        if not self._failed_calls:
            return f"{never}."
        return f"{never}, and {self._calls_text()} failed."

    def _calls_text(self) -> str:
        return by_number(self._failed_calls, "the client's call", f"{len(self._failed_calls)} calls")


def _logs_of(peers: Collection[str]) -> str:
    return f"the {by_number(peers, 'log', 'logs')} of {named(*peers)}"
