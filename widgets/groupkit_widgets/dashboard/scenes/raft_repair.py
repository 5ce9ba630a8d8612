"""``RaftRepair`` explains a log repair in groupkit's Raft, message by message.

``repair_steps.py`` determines which step is shown, and which peers the captions follow. The remaining peers are covered
by one caption at the end, and their messages have no labels until then.
"""

from __future__ import annotations

import math
from collections.abc import Collection
from dataclasses import replace

from groupkit.raft.messages import Append, AppendReply, Commit, Snapshot
from groupkit.sim.recorder import Row
from groupkit_widgets.dashboard.scenes.comeback import Comeback
from groupkit_widgets.dashboard.scenes.facts import Facts, Mail
from groupkit_widgets.dashboard.scenes.log_gap import LogGap, widest_gap
from groupkit_widgets.dashboard.scenes.repair import Repair
from groupkit_widgets.dashboard.scenes.repair_steps import RepairSteps, Step
from groupkit_widgets.dashboard.scenes.words import MAX_NAMES, Sentence, by_number, is_empty_entry, named


def begin_repair(facts: Facts, cause: Comeback, *, since: float, only_committed: bool) -> Repair | None:
    """Returns the repair that is needed, if any. With ``only_committed``, missing uncommitted entries do not count."""
    leader = facts.serving_leader()
    if leader is None or facts.has_random_faults:
        return None

    model = facts.peers[leader]
    up_to = min(model.committed, model.log.last) if only_committed else model.log.last
    gap = widest_gap(facts, leader, up_to=up_to, restarted=cause.restarted)
    if gap is None:
        return None

    kind = RaftRepair if facts.knows_reasons else Repair
    return kind(facts, gap, cause, since=since)


class RaftRepair(Repair):
    """A repair in groupkit's Raft, whose message types are known."""

    slow_flights = 7

    def __init__(self, facts: Facts, gap: LogGap, cause: Comeback, *, since: float) -> None:
        super().__init__(facts, gap, cause, since=since)
        self._steps = RepairSteps(gap, facts.flight)
        # Until the leader has a new bond (connection) to a restarted peer, it uses the old one, and nothing arrives.
        self._reachable_from = dict.fromkeys(cause.restarted, math.inf)
        self._failed_calls: list[str] = []  # The peer of each request whose entry was replaced.
        self._final_counter: str | None = None  # The final counter, if the peers have rebuilt their state.

    def take(self, row: Row) -> None:
        super().take(row)
        match row:
            case (_, "command", peer, _, "lost", _) if peer in self.gap.peers:
                self._failed_calls.append(peer)
            case (time, "bond", self.gap.leader, peer, True, _) if peer in self._reachable_from:
                self._reachable_from[peer] = time
            case (_, "applied", peer, _):
                self._steps.note_installed_snapshot(peer)

    def belongs(self, mail: Mail) -> bool:
        match mail.content:
            case Append() | Snapshot() | Commit():
                return super().belongs(mail) and mail.sent >= self._reachable_from.get(mail.dst, -math.inf)
            case AppendReply(term=term) if self.exchange:
                return term == self.term and mail.src in self.gap.peers and mail.dst == self.gap.leader
        return False

    def take_mail(self, mail: Mail) -> None:
        super().take_mail(mail)
        self._steps.take_mail(mail)

    def pace_of_step(self) -> float:
        is_round_trip = self._waits_for_commit() or self._steps.present == Step.INSTALLED
        flights = 2 if is_round_trip else 1
        return flights * super().pace_of_step()

    def _waits_for_commit(self) -> bool:
        return self.goal > self.gap.agreed and all(self.agrees_at(name, self.goal) for name in self.gap.peers)

    def step(self) -> Sentence:
        return Sentence(self._step_text(), self._labels())

    def _labels(self) -> dict[str, str]:
        return {peer: f"{peer}: write failed" for peer in self._failed_calls}

    def _step_text(self) -> str:
        gap, leader = self.gap, self.leader
        if self.goal == gap.agreed:
            return f"The leader {leader} sends {self.who} its term, and how much of the log is committed."
        if self._waits_for_commit():
            return f"The logs agree again. Next, {self.who} must learn from {leader} what is committed."
        if self._are_only_late_peers_left():
            followed = self._steps.followed
            late = set(gap.peers).difference(followed)
            done = f"{named(*followed)} now {by_number(followed, 'has', 'have')} the log of {leader}."
            others = _logs_of(late) if len(late) <= MAX_NAMES else f"the other {len(late)} logs"
            return f"{done} The same steps repair {others}."
        return self._step_of_followed_peers()

    def _are_only_late_peers_left(self) -> bool:
        return all(self.is_repaired(name) for name in self._steps.early)

    def _step_of_followed_peers(self) -> str:
        gap, leader, peers = self.gap, self.leader, self._steps.actors
        who, its = named(*peers), by_number(peers, "its", "their")
        answer = f"{who} {by_number(peers, 'answers', 'answer')}"
        match self._steps.present:
            case Step.CHECK if self._steps.is_crowd:
                return f"The leader {leader} checks their logs, such as that of {who}: {self._question()}"
            case Step.CHECK:
                # It is not yet known which peers are early, so the caption is about all of them.
                logs = by_number(gap.peers, _logs_of(gap.peers), "their logs")
                return f"The leader {leader} checks {logs}: {self._question()}"
            case Step.REFUSAL if gap.surplus:
                term = f"term {gap.surplus_term}" if gap.surplus_term else "another term"
                origin = " The leader of that term could not commit it." if self._is_surplus_uncommitted() else ""
                return f"{answer} no: {its} entry {gap.agreed + 1} is from {term}.{origin}"
            case Step.REFUSAL if gap.agreed:
                return f"{answer} no: {its} {by_number(peers, 'log ends', 'logs end')} at entry {gap.agreed}."
            case Step.REFUSAL:
                return f"{answer} no: {its} {by_number(peers, 'log is', 'logs are')} empty."
            case Step.LONGER_LOG:
                return f"{answer} yes, but {its} {by_number(peers, 'log goes', 'logs go')} on with {gap.surplus_text}."
            case Step.ENTRIES:
                return self._about_entries()
            case Step.SNAPSHOT:
                kept = f"entries 1 to {self._steps.snapshot_index}, only their result: a snapshot"
                return f"{leader} no longer has {kept}. So it sends that to {who}."
            case Step.INSTALLED:
                took = f"{who} took the state from the snapshot.{self._about_counter(peers)}"
                if any(self.facts.peers[name].log.last > self._steps.snapshot_index for name in peers):
                    return took  # One of the peers has already received further entries.
                if self.facts.peers[gap.leader].log.last > self.goal:
                    return took  # The leader has appended entries that are not part of this repair.
                return f"{took} Still missing: {self._after_snapshot() or 'newer entries'}."

    def _question(self) -> str:
        for mail in self.exchange.values():
            if isinstance(mail.content, Append) and mail.content.prev_index:
                return f"“Do you have my entry {mail.content.prev_index}, of term {mail.content.prev_term}?”"
        return "“Does your log match mine?”"

    def _after_snapshot(self) -> str:
        """Describes the entries that a peer still lacks after the snapshot, or returns "" if there are none."""
        indexes = range(self._steps.snapshot_index + 1, self.goal + 1)
        return self.new_entries(indexes) if indexes else ""

    def _about_entries(self) -> str:
        gap, leader = self.gap, self.leader
        entries = self.new_entries(self._steps.sent_entries or None)
        # The entry that replaces the surplus is usually an empty one, but it can also be a client's write.
        if not gap.missing and is_empty_entry(self.facts.peers[gap.leader].log, self.goal):
            rule = "A follower drops an entry only for another one"
            return f"{rule}. So {leader} adds {self.new_entries()}, to replace {gap.surplus_text}."

        they_get = f"{named(*self._steps.followed)} {by_number(self._steps.followed, 'gets', 'get')}"
        if not gap.agreed:
            return f"The logs had no entry in common, so {they_get} the whole log of {leader}: {entries}."
        return f"The logs agree up to entry {gap.agreed}, so {they_get} the rest from {leader}: {entries}."

    def message_words(self) -> dict[int, str]:
        if self.is_being_read() or not self.exchange:
            return {}

        is_about_all = self._are_only_late_peers_left() or self._waits_for_commit()
        worded = self.gap.peers if is_about_all else self._steps.followed
        words = {}
        for number, mail in self.exchange.items():
            words[number] = self._word_of(mail) if mail.src in worded or mail.dst in worded else ""
        return words

    def _word_of(self, mail: Mail) -> str:
        match mail.content:
            case Append(prev_index=before) if before and self._is_check(mail):
                return f"entry {before}?"
            case Append(prev_index=before, entries=entries) if entries:
                is_empty = len(entries) == 1 and is_empty_entry(self.facts.peers[self.gap.leader].log, before + 1)
                return "empty" if is_empty else self.new_entries(range(before + 1, before + 1 + len(entries)))
            case Append():
                return "heartbeat"
            case AppendReply(ok=False):
                return "no"
            case AppendReply():
                return "yes" if self._steps.step_of(mail) == Step.LONGER_LOG else "ok"
            case Snapshot():
                return "snapshot"
        return "commit"

    def _is_check(self, mail: Mail) -> bool:
        """Whether an append only probes for the index at which the logs agree. An append after a snapshot does not."""
        is_open = self.goal > self.gap.agreed and self._steps.of_peer[mail.dst] < Step.ENTRIES
        return is_open and self._steps.step_of(mail) == Step.CHECK

    def is_repaired(self, name: str) -> bool:
        # A request fails only when its peer learns that another entry was committed in its place.
        return super().is_repaired(name) and self.facts.peers[name].committed >= self.goal

    def outcome(self) -> Sentence:
        gap, who = self.gap, self.who
        if gap.is_written_twice and self._failed_calls and self._is_surplus_uncommitted():
            dropped = f"{who} dropped the uncommitted {gap.surplus_text}, so {self._calls_text()} failed."
            return Sentence(f"{dropped} Only {self.new_entries()} counts.", self._labels())
        if gap.surplus:
            return Sentence(super().outcome().marked + self._fate_of_surplus(), self._labels())
        if self._got_snapshots():
            got = " and then ".join(filter(None, ["a snapshot", self._after_snapshot()]))
            return Sentence(f"{who} got {got}, and caught up with the leader {self.leader}.")
        if self.cause.restarted.issuperset(gap.peers):
            got = f"got {self.new_entries()}" if gap.missing else "learned what is committed"
            return Sentence(f"{who} {got}, and applied its whole committed log.")
        return super().outcome()

    def new_entries(self, indexes: range | None = None) -> str:
        if indexes is None and self._got_newer_entries_too():
            indexes = self._steps.sent_entries  # The outcome must name the same entries as the step that sent them.
        return super().new_entries(indexes)

    def _got_newer_entries_too(self) -> bool:
        """Whether the repair also delivered entries that the leader appended after the repair had begun."""
        sent = self._steps.sent_entries
        if not sent or sent[-1] <= self.goal or self.gap.is_written_twice:
            return False
        return all(self.agrees_at(name, sent[-1]) for name in self.gap.peers)

    def _got_snapshots(self) -> bool:
        return min(self._steps.of_peer.values()) == Step.INSTALLED

    def finish(self) -> None:
        super().finish()
        is_built_anew = self._got_snapshots() or self.cause.restarted.issuperset(self.gap.peers)
        if is_built_anew and self.is_done() and not self.gap.surplus:
            self._final_counter = self.facts.counter_of(self.gap.peers)

    def ending(self) -> Sentence | None:
        ending = super().ending()
        if (
            ending is None
            or self._final_counter is None
            or self._final_counter != self.facts.counter_of(self.gap.peers)
        ):
            return ending

        return replace(ending, marked=ending.marked + self._about_counter(self.gap.peers))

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
        return by_number(self._failed_calls, "the client's write", f"{len(self._failed_calls)} writes")


def _logs_of(peers: Collection[str]) -> str:
    return f"the {by_number(peers, 'log', 'logs')} of {named(*peers)}"
