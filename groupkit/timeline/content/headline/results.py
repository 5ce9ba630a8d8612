"""Words the results of an experiment, and lists them from the most important to the least."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from groupkit.internal.wording import counted
from groupkit.timeline.analysis.outage_causes import MAX_NAMES, named_peers
from groupkit.timeline.analysis.outages import Outage, attempts_of, outages_since
from groupkit.timeline.analysis.responses import RequestKind
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.findings import Finding, Findings, Window, results
from groupkit.timeline.content.findings.actions import ActionKind, Experiment
from groupkit.timeline.content.findings.service import Stuck, held_up_together
from groupkit.timeline.content.findings.slowdowns import Slowdown, speedup_at
from groupkit.timeline.content.findings.window import duration_of
from groupkit.timeline.content.headline import service
from groupkit.timeline.content.headline.text import errors_text
from groupkit.timeline.content.times import length_text
from groupkit.timeline.verbs import KINDS, word_of

# Keyed by the ``reason`` of a failed election in ``Timeline.downtime``.
ELECTION_FAILURES: Final = {
    "split_vote": "because of a split vote",
    "leader_alive": "because voters had just heard from a leader",
    "stale_term": "because the candidate's term was outdated",
    "catching_up": "because voters were still catching up",
    "voters_unavailable": "because too many voters were unavailable",
    "lost_votes": "because votes were lost",
    "late_votes": "because votes arrived too late",
    "candidate_stopped": "because the candidate stopped",
    "superseded": "because the candidate gave up",
    "leadership_lost": "because the winner lost its majority",
}
SUCCESSES: Final[dict[RequestKind, str]] = {"write": "committed", "request": "answered", "read": "answered"}
SLOWING_SUBJECTS: Final = frozenset(word_of(kind) for kind, described in KINDS.items() if described.effect)
NOTABLE_WAIT_TIMEOUTS: Final = 0.25  # Without such a fault, a shorter request is not worth reporting.
FAILOVER_WAIT_FACTOR: Final = 3  # A finished wait comes before its outage only if it was this many times as long.


class Result(NamedTuple):
    """Something that resulted from ``start`` to ``end``, in virtual seconds."""

    start: float
    end: float
    phrases: Sequence[str]  # Alternatives for the first line, the longest first. Empty if it cannot be the headline.
    sentence: str = ""  # For the second line. "" if it is not worth a sentence.
    outage: Outage | None = None  # Set if the result is a single outage.
    is_total: bool = False  # It describes the whole window, so a sentence does not attribute it to an action.
    is_routine: bool = False  # Its sentence comes last.


class Results:
    """Words the results in one window. ``ranked`` returns them."""

    def __init__(self, window: Window, experiment: Experiment, found: Findings, *, is_live: bool) -> None:
        self._window, self._experiment, self._found, self._is_live = window, experiment, found, is_live
        self._attempts = attempts_of(window.run)
        self._timeout = election_time(window.run.meta)
        outages = outages_since(window.run, window.inner_start, window.inner_end)
        self.outages = [outage for outage in outages if not outage.is_harmless]
        self._elected = results.last_elected(window)
        # While a client is running, a count would be out of date by the time that a live widget shows it.
        has_client = bool(self._attempts.clients_between(window.end, window.end))
        self._omits_counts = is_live and window.reaches_end and has_client

    def ranked(self, worst: Finding) -> list[Result]:
        """Returns the results, beginning with that of the ``worst`` finding."""
        outage, wait, slowdown = list(self.outage()), list(self.wait()), list(self._slowdown())
        first = wait if isinstance(worst, Stuck) else slowdown if isinstance(worst, Slowdown) else outage
        if isinstance(worst, Stuck) and slowdown and worst.held_up.longest.reason == "unknown":
            first = slowdown  # A wait without a cause of its own is merely the slowest of the slow requests.
        elif isinstance(worst, Stuck) and self.is_part_of_failover(worst.held_up.longest):
            first = outage
        election = list(self.election())
        actions = self._experiment.actions
        follows_action = bool(election and actions) and election[0].start >= actions[0].start
        rest = [
            *outage,
            *self.discards(),
            *wait[:1],
            *slowdown[:1],
            *self.errors(),
            *(election if follows_action else ()),
            *self.catch_up(),
            *self._speedup(),
            *self.final_lag(),
            *wait[1:],
            *slowdown[1:],
            *self._longest_request(),
            *self._service(),
            *(election if not actions else ()),
        ]
        return [*first[:1], *(result for result in rest if result not in first[:1])]

    def is_part_of_failover(self, wait: Outage) -> bool:
        """Whether a wait has ended, and was not much longer than the outages during it."""
        overlapping = [outage for outage in self.outages if outage.start < wait.end and wait.start < outage.end]
        return not wait.open and duration_of(wait) < FAILOVER_WAIT_FACTOR * sum(map(duration_of, overlapping))

    # -- outages and elections

    def outage(self) -> Iterator[Result]:
        """Yields the result for the outages, followed by the details that its phrases lack."""
        if not self.outages:
            return
        reasons = [results.failed_election(self._window, one, is_live=self._is_live) for one in self.outages]
        reason = next(filter(None, reversed(reasons)), "")
        *earlier, last = self.outages
        # If the outage lasted until a repair, naming a split vote first would hide the main cause.
        is_one_failover = not (earlier or last.open or results.ended_after_repair(last, self._experiment.actions))
        names_split_vote = reason == "split_vote" and is_one_failover

        if last.open:
            length = service.outage_length(last, self._is_live)
            yield Result(last.start, last.end, [f"outage for {length}"], f"The outage has lasted {length}", last)
        elif earlier:
            text = self._total_text(self.outages)
            yield Result(earlier[0].start, last.end, [text], f"There were {text}")
        else:
            yield self._ended_outage(last, names_split_vote)

        details = []
        if (last.open or not earlier) and self._experiment.actions and not self._is_explained(last):
            details.append(service.beginning("The outage", last))
        if reason and not names_split_vote:
            details.append(f"An election failed {ELECTION_FAILURES.get(reason, '')}".strip())
        if last.open and earlier:
            details.append(f"Before it, there {'were' if len(earlier) > 1 else 'was'} {self._total_text(earlier)}")
        for sentence in details:
            yield Result(last.start, last.end, (), sentence, is_total=True)

    def _ended_outage(self, outage: Outage, has_split_vote: bool) -> Result:
        length = service.outage_length(outage, self._is_live)
        phrases = [f"split vote, outage of {length}", "split vote"] if has_split_vote else [f"outage of {length}"]
        events = f"{'a split vote and ' * has_split_vote}an outage of {length}"
        if self._winner_of(outage):
            winner = outage.next_leader
            shorter = f"{winner} elected after {'a split vote' if has_split_vote else length}"
            name = "peer a" if winner == "a" else winner  # On its own, this name would read as an article.
            phrases = [f"{name} elected after {events}", shorter, phrases[-1]]
            return Result(outage.start, outage.end, phrases, f"Peer {winner} was elected after {events}", outage)

        actions = self._experiment.actions
        if actions and outage.start < actions[0].start and outage.end <= self._window.end and not has_split_vote:
            phrases = [f"outage ended after {length}"]
        return Result(outage.start, outage.end, phrases, f"There was {events}", outage)

    def _winner_of(self, outage: Outage) -> str:
        return outage.next_leader if outage.ending == "elected" and outage.end <= self._window.end else ""

    def _is_explained(self, outage: Outage) -> bool:
        """Whether a fault that the headline names was in effect when an outage began."""
        actions = [action for action in self._experiment.actions if action.kind is not ActionKind.REPAIR]
        return any(action.start <= outage.start <= action.end + self._timeout for action in actions)

    def _total_text(self, outages: Sequence[Outage]) -> str:
        length = length_text(sum(map(duration_of, outages)))
        if outages[0].is_partial:
            length = f"at least {length}"
        return f"{len(outages)} outages, {length} in all" if len(outages) > 1 else f"an outage of {length}"

    def election(self) -> Iterator[Result]:
        """Yields the last election, unless an outage's result names it, or an outage has made it obsolete."""
        elected, outages = self._elected, self.outages
        if elected is None or (outages and elected.start <= outages[-1].start):
            return
        if len(outages) == 1 and self._winner_of(outages[0]) and elected.start <= outages[0].end:
            return
        phrases = [f"{elected.leader} elected in term {elected.term}", f"{elected.leader} elected"]
        yield Result(
            elected.start, elected.start, phrases, f"In term {elected.term}, peer {elected.leader} was elected"
        )

    # -- requests

    def wait(self) -> Iterator[Result]:
        """Yields the longest wait of a client, followed by one that is still in progress."""
        stuck, past = self._found.stuck, self._found.past_outages
        held_up = stuck.held_up if stuck else past.held_up if past else None
        if held_up is None:
            return
        held_up = held_up_together(self._window, held_up)  # The wait is attributed to the actions at its time.
        wait, text = held_up.longest, service.wait_text(held_up, self._is_live)
        yield Result(wait.start, wait.end, [text, service.short_wait_text(held_up, self._is_live)], text.capitalize())
        if stuck and stuck.still_held_up:
            wait, text = stuck.still_held_up.longest, service.wait_text(stuck.still_held_up, self._is_live)
            yield Result(wait.start, wait.end, [text], text.capitalize())

    def _slowdown(self) -> Iterator[Result]:
        slowdown = self._found.slowdown
        if slowdown is None:
            return
        start, end, _ = slowdown.slow
        if slowdown.slow_call:
            before, after = length_text(slowdown.usual_call), length_text(slowdown.slow_call)
            text = f"mean wait rose from {before} to {after}"
            yield Result(start, end, [text, f"mean wait rose to {after}", "slower requests"], f"The {text}")
        if slowdown.cost:
            text = f"commits fell from {slowdown.usual.number} to {slowdown.slow.text}"
            yield Result(start, end, [text, "fewer commits"], text.capitalize())

    def _speedup(self) -> Iterator[Result]:
        repairs = [action for action in self._experiment.actions if action.kind is ActionKind.REPAIR]
        if repairs and not self.outages and (means := speedup_at(self._window, repairs[-1].start)):
            before, after = map(length_text, means)
            text = f"mean wait fell from {before} to {after}"
            yield Result(repairs[-1].start, repairs[-1].start, [text, "faster requests"], f"The {text}")

    def _longest_request(self) -> Iterator[Result]:
        """Yields a delay that affected too few requests to count as a slowdown."""
        found, seconds = self._found, self._found.calm.longest_call
        if self.outages or found.stuck or found.slowdown or found.calm.calls_failed:
            return
        slowing = [fault for fault in self._experiment.faults if fault.subject in SLOWING_SUBJECTS]
        is_slowed = any(self._attempts.responses.latency(fault.start, self._window.end).requests for fault in slowing)
        is_notable = seconds > (0 if is_slowed else NOTABLE_WAIT_TIMEOUTS * self._timeout)
        if is_notable and not found.calm.includes_first_election:
            text = f"requests waited up to {length_text(seconds)}"
            yield self._total([text], text.capitalize())

    def errors(self) -> Iterator[Result]:
        """Yields how many requests did not succeed."""
        if self._found.failed_calls or self._found.unknown_calls:
            text = errors_text(self._found.failed_calls, self._found.unknown_calls)
            has_cause = self.outages or self._found.stuck
            yield self._total([] if has_cause else [text], text)

    def _service(self) -> Iterator[Result]:
        """Yields how many requests succeeded and, where a reader may have expected an outage, that there was none."""
        actions, calm = self._experiment.actions, ""
        if not self.outages:
            calm = "no outage" if actions or self._experiment.faults else ""
        elif not self.outages[-1].open and self.outages[-1].end < self._window.end:
            calm = "no further outage"

        for text, sentence in self._successes():
            yield self._total([f"{text} and {calm}", text] if calm else [text], sentence)._replace(is_routine=True)
        if calm:
            yield self._total([calm], "")

    def _successes(self) -> Iterator[tuple[str, str]]:
        """Yields a phrase and a sentence for each kind of request."""
        _, start, end = self._window
        responses = self._attempts.responses
        for noun, verb in SUCCESSES.items():
            count = responses.count(noun, start, end)
            if self._omits_counts and responses.count(noun, max(start, end - self._timeout), end):
                yield f"{noun}s being {verb}", ""
            elif count:
                requests = counted(count, noun, ",")
                yield f"{requests} {verb}", f"{requests} {'was' if count == 1 else 'were'} {verb}"

    def _total(self, phrases: Sequence[str], sentence: str) -> Result:
        return Result(self._window.start, self._window.end, phrases, sentence, is_total=True)

    # -- logs

    def discards(self) -> Iterator[Result]:
        """Yields the uncommitted entries that were discarded."""
        if found := results.discards(self._window):
            who = named_peers(found.peers)
            phrases = [
                f"{who} discarded {counted(found.entries, noun, ',')}" for noun in ("uncommitted entry", "entry")
            ]
            yield Result(found.time, found.time, phrases, about_peers(len(found.peers), phrases[0]))

    def catch_up(self) -> Iterator[Result]:
        """Yields the peers that caught up after a repair."""
        if lag := results.catch_up(self._window, self._experiment):
            short = f"{named_peers(lag.entries)} caught up"
            # A live chart labels the largest lag, and a smaller count beside it would read as a contradiction.
            omits_count = self._is_live and results.grew_after_repair(self._window, lag)
            text = short if omits_count else f"{short} on {_entries_text(lag)}"
            yield Result(lag.time, lag.time, [text, short], about_peers(len(lag.entries), text))

    def final_lag(self) -> Iterator[Result]:
        """Yields the peers that a fault keeps behind at the end."""
        is_out = any(outage.end >= self._window.end for outage in self.outages)
        if not is_out and (lag := results.final_lag(self._window, self._experiment)):
            short = f"{named_peers(lag.entries)} fell behind"
            text = short if self._omits_counts else f"{short} by {_entries_text(lag)}"
            yield Result(lag.time, lag.time, [text, short], about_peers(len(lag.entries), text))


def _entries_text(lag: results.Lag) -> str:
    counts = set(lag.entries.values())
    return "up to " * (len(counts) > 1) + counted(max(counts), "entry", ",")


def about_peers(count: int, text: str) -> str:
    """Turns a phrase that begins with ``named_peers`` into a sentence. A name must not be capitalised."""
    if count > MAX_NAMES:
        return text
    return f"{'Peer' if count == 1 else 'Peers'} {text}"
