"""``IncidentResults``: the results of one incident in a live chart.

They are ranked like those of a figure. Unlike a figure, an incident quotes the user's own requests, explains a lost
majority, and compares the speed with the time before its window. What earlier incidents left behind, such as a fault
or a stuck client, appears only in the second line.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from itertools import product
from typing import Final

from groupkit.internal.wording import listed
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.derived_rows import is_outdated_copy
from groupkit.timeline.analysis.outages import Outage, outages_since
from groupkit.timeline.content.changes import WITH_CAUSE_TIMEOUTS
from groupkit.timeline.content.findings import Findings, Window, findings_of, mechanisms, results
from groupkit.timeline.content.findings.actions import ActionKind, Experiment, as_states
from groupkit.timeline.content.findings.attribution import (
    SIMULTANEOUS,
    SLOWING_SUBJECTS,
    TOGETHER_TIMEOUTS,
    blame_on,
    blamed_faults,
    last_change,
    last_change_for,
    last_repair_for,
)
from groupkit.timeline.content.findings.requests import Request, committed_instead, is_retry_of, requests_in
from groupkit.timeline.content.findings.window import duration_of
from groupkit.timeline.content.headline import requests, service, suits_experiment
from groupkit.timeline.content.headline.actions import state_texts
from groupkit.timeline.content.headline.experiment import MAX_FACTS
from groupkit.timeline.content.headline.latest_actions import are_all_named
from groupkit.timeline.content.headline.result import Result, about_peers, because_of, cause_texts
from groupkit.timeline.content.headline.results import Results
from groupkit.timeline.content.headline.text import LABEL_LENGTHS
from groupkit.timeline.content.ranking import worst_of
from groupkit.timeline.content.times import length_text
from groupkit.timeline.place_names import named_peers
from groupkit.timeline.sentences import reason_text
from groupkit.timeline.short_texts import is_write

# The speed has changed if the mean wait differs by at least the first factor, and is unchanged within the second.
CHANGED_FACTOR: Final = 2
UNCHANGED_FACTOR: Final = 1.2


class IncidentResults(Results):
    """Words the results of the incident that a window begins with. ``results`` returns them."""

    def __init__(self, window: Window, experiment: Experiment, found: Findings) -> None:
        super().__init__(window, experiment, found, is_live=True)
        run, actions = window.run, experiment.actions
        self._elects_leaders = suits_experiment(window, found, worst_of(found))
        self._old_leader, self._leader = (mechanisms.leader_at(run, time) for time in (window.start, window.end))
        self._discarded = results.discards(window)
        # An outage that began before the incident is not added to the incident's own outages.
        has_older_outage = len(self._outages) > 1 and self._outages[0].start < window.start
        self._older_outage = self._outages.pop(0) if has_older_outage else None

        in_progress = requests_in(window)
        self._made = [request for request in in_progress if request.start >= window.start]
        # A request that had ended by the first action is not one of its results.
        acted_at = actions[0].start if actions else window.start
        self._requests = [request for request in self._made if not request.start < request.end <= acted_at]
        # The window begins just before the incident, when a request of the previous one may still have been ending.
        begun_at = window.start + 2 * SIMULTANEOUS
        self._earlier = [one for one in in_progress if one not in self._requests and begun_at < one.end < math.inf]

        self._anomalies = list(self._failed_operation())
        duplicate = list(requests.duplicated_write(run, self._requests, actions))
        self._anomalies += list(requests.stale_read(run, self._requests, actions)) or duplicate
        if duplicate:  # It reports the first attempt itself.
            self._earlier = [request for request in self._earlier if request.outcome != "unknown"]
        self._outcomes = [] if self._anomalies else list(requests.outcomes(run, self._requests, actions))
        self._has_many_requests = len(self._requests) > requests.MAX_NAMED_REQUESTS

    def results(self) -> list[Result]:
        """Returns the results, the most important first."""
        return self.ranked(self._anomalies) if self._actions else self._results_of_requests()

    def handover_texts(self) -> list[str]:
        """Returns the wordings of a smooth handover if that was the only action, the longest first."""
        is_only_action = len(self._actions) == 1 and self._actions[0].is_transfer
        has_new_leader = bool(self._old_leader) and self._leader not in ("", self._old_leader)
        if is_only_action and has_new_leader and not self._outages:
            return [f"leadership handed from {self._old_leader} to {self._leader}", f"handover to {self._leader}"]
        return []

    def _results_of_requests(self) -> list[Result]:
        """Returns the results of an incident without actions, or none if it is not about the user's requests."""
        own, outage, stops = [*self._anomalies, *self._outcomes], list(self._outage())[:1], list(self._self_stops())
        rest = [*self._discards(), *self._background()]
        if write := self._write_that_stopped_peers():
            names = [requests.request_name(write, length, self._requests) for length in LABEL_LENGTHS]
            phrases = [f"{name}: {phrase}" for name in names for phrase in outage[0].explained]
            return [outage[0]._replace(phrases=phrases), *stops, *own, *rest]

        # Many requests may be a background load, in which case a new outage is the news.
        has_new_outage = any(one.start >= self._window.start for one in self._outages)
        if not own or (self._has_many_requests and has_new_outage and not self._anomalies):
            return []
        if outage and (alarm := outage[0].alarm):
            own[0] = own[0]._replace(phrases=[f"{phrase}; {alarm}" for phrase in own[0].phrases], alarm=alarm)
            outage = []
        return [*own[:1], *stops, *own[1:], *outage, *rest]

    def _write_that_stopped_peers(self) -> Request | None:
        """Returns the user's only write that was in progress when a peer stopped, if that began all the outages."""
        stop = self._found.self_stop
        if stop is None or not self._outages or not self._began_with_self_stops(self._outages[-1:]):
            return None
        writes = [one for one in self._requests if one.kind != "read" and one.start <= stop.start <= one.end]
        return writes[0] if len(writes) == 1 else None

    def _stopped_texts(self) -> list[str]:
        """Names a write as the cause, since "d killed: b crashed" would blame the action."""
        if not (self._actions and self._machines_have_raised()):
            return super()._stopped_texts()
        peers = self._named_stops()
        had = "" if self._stopped_since_last_action() else "had "
        texts = [f"{write} {had}stopped {named_peers(peers)}" for write in self._names_of_stopping_write()]
        return texts or [f"{named_peers(peers)} {had}crashed"]

    def _named_stops(self) -> frozenset[str]:
        """Returns the stopped peers to name.

        If some peers stopped after the last action, earlier ones are omitted, so that they do not read as its result.
        """
        return self._stopped_since_last_action() or self._experiment.stopped

    def _stopped_since_last_action(self) -> frozenset[str]:
        if not (self._actions and self._machines_have_raised()):
            return frozenset()
        return frozenset(mechanisms.stopped_by_their_machines(self._window._replace(start=self._actions[-1].start)))

    # -- outages and leaders

    def _outage(self) -> Iterator[Result]:
        if not self._elects_leaders:
            yield from self._outage_of_other_protocol()
            return
        yield from super()._outage()
        if self._outages and (refused := mechanisms.refused_for_their_logs(self._window, self._outages[-1])):
            how = "was refused a vote: its log was" if len(refused) == 1 else "were refused votes: their logs were"
            yield self._remark(about_peers(len(refused), f"{named_peers(refused)} {how} behind"))

    def _outage_of_other_protocol(self) -> Iterator[Result]:
        """Uses the words of a summary, which claim no more than is known about a user's protocol."""
        found = findings_of(self._window._replace(start=self._outages[0].start)) if self._older_outage else self._found
        lasting, past = found.lasting_outage, found.past_outages
        summary = service.lasting_outage(lasting, True) if lasting else past and service.past_outages(past, True)
        if summary and self._outages:
            outages = self._outages[-1:] if lasting else self._outages
            phrases = [text[0].lower() + text[1:] for text in summary.texts]
            result = Result(outages[0].start, outages[-1].end, phrases, summary.texts[0])
            joint = ", since" if lasting else " when" if len(outages) == 1 else ", the longest when"
            yield self._attributed(result, outages, phrases[-1] + joint)

    def _lasting_outage(self, outage: Outage) -> Result:
        result = super()._lasting_outage(outage)
        if not mechanisms.lacks_majority(self._window):
            return result

        faults = mechanisms.faults_against_majority(self._window, self._experiment.faults)
        stopped = self._named_stops() if self._began_with_self_stops([outage]) else frozenset()
        is_older = outage.start < self._window.start
        # Of an older outage, the reader needs to know the faults that the opening does not name.
        named = self._actions if is_older and are_all_named(self._run, self._actions) else ()
        named_bars = [bar for action in named for bar in action.bars]
        stated = [bar for bar in faults if stopped.issuperset(bar.members) or bar in named_bars]
        others = as_states([bar for bar in faults if bar not in stated])

        lack = f"{'still ' * is_older}no majority"
        leads = [f"{stops}; {lack}" for stops in self._stopped_texts()] if stopped else [lack]
        if others:
            causes = [state_texts(self._run, [one._replace(role=role) for one in others]) for role in ("peer", "")]
            explained = [f"{lead} with {listed(cause)}, {result.alarm}" for lead, cause in product(leads, causes)]
        else:  # If there are no faults at all, peers have left.
            explained = [f"{lead}, {result.alarm}" for lead in leads] if faults else list(result.explained)
        return result._replace(phrases=[f"{lack}, {result.alarm}"], explained=explained, whole_cause=faults)

    def _several_outages(self) -> Result:
        if are_all_named(self._run, self._actions):
            return super()._several_outages()
        return self._ended_outage(max(self._outages, key=duration_of))  # One action cannot explain them all.

    def _ended_outage(self, outage: Outage, has_split_vote: bool = False) -> Result:
        result = super()._ended_outage(outage, has_split_vote)
        if outage.start < self._window.start:
            if outage.end > self._window.end:
                return result
            # In "c restarted: a elected after 5 s", the time would seem to count from the restart.
            ended = f"outage ended after {service.outage_length(outage, is_live=True)}"
            lead_ins = f"{result.phrases[0]} that", f"{ended}; it"
            explained = [f"{lead_in} began when {cause}" for lead_in, cause in product(lead_ins, cause_texts(outage))]
            return result._replace(phrases=[result.phrases[0], ended], explained=explained)
        deposed = mechanisms.leader_at(self._run, outage.start - TIME_TOLERANCE)
        if outage.reason == "later_term" and deposed:
            explained = [f"a higher term deposed {deposed}; {phrase}" for phrase in result.phrases]
            return result._replace(phrases=[*explained, result.phrases[-1]], explained=explained)
        return result._replace(whole_cause=blamed_faults(self._run, outage, self._experiment.faults))

    def _election(self) -> Iterator[Result]:
        is_reported = self.handover_texts() or (self._outages and not are_all_named(self._run, self._actions))
        if self._elects_leaders and not is_reported:
            yield from super()._election()

    def _minority_leaders(self) -> Iterator[Result]:
        _, start, end = self._window
        before, after = (mechanisms.minority_leaders_at(self._run, time) for time in (start, end))
        if after and self._leader:
            claim = "still believes that it leads" if len(after) == 1 else "still believe that they lead"
            yield self._remark(about_peers(len(after), f"{named_peers(after)} {claim}"))
        are_repairs = all(action.kind is ActionKind.REPAIR for action in self._actions)
        if are_repairs and (former := before - after - {self._leader}):
            text, blame = f"{named_peers(former)} stepped down", last_repair_for(former, end, self._actions)
            yield Result(start, end, [text], about_peers(len(former), text), blame=blame)

    def _failed_operation(self) -> Iterator[Result]:
        operation = mechanisms.last_operation(self._window)
        if operation is None:
            return
        name = f"handover to {operation.target}" if operation.target else "change of the voters"
        if operation.failure:
            text, reason = f"{name} failed", reason_text(operation.failure)
            blame = last_change_for([operation.target], self._window.end, self._actions)
            result = Result(operation.time, operation.time, [text], blame=blame, explained=[f"{text} because {reason}"])
            yield result
            if result.can_follow(self._actions):
                yield self._remark(f"Reason: {reason}")
        elif not self._actions:  # Its effect would be an action.
            yield self._total([f"{name} has not taken effect"])

    # -- requests

    def _own_requests(self) -> Iterator[Result]:
        if not self._has_many_requests:
            yield from self._outcomes[: 1 if self._outages else None]

    def _earlier_request(self) -> Iterator[Result]:
        """Yields the last earlier request that ended in this incident, unless the discard of its entry quotes it."""
        entries = self._discarded.entries if self._discarded else ()
        for request in self._earlier[-1:]:
            is_quoted = len(entries) == 1 and request.outcome == "lost" and len(request.values) == 1
            if any(is_retry_of(later, request) for later in self._requests):
                yield self._remark(f"The first attempt, at {request.peer}, had an unknown outcome")
            elif not is_quoted:
                yield self._remark(f"Earlier {requests.request_text(self._run, request)}")

    def _wait(self) -> Iterator[Result]:
        """Yields the waits of clients. The user's own requests are quoted instead, unless there are many."""
        # A request that was in flight at the first action began a little earlier.
        since = self._window.start - TOGETHER_TIMEOUTS * self._timeout
        for result in super()._wait() if self._found.stuck else ():
            wait = result.wait
            if wait is None or not (wait.client or (self._has_many_requests and wait.start >= since)):
                continue
            if wait.start < since and wait.end >= self._window.end:
                yield self._remark(result.sentence)
            elif wait.start >= since and not self._is_part_of_failover(wait):
                # The sentence names the cause, which distinguishes this wait from one during an outage.
                phrases = result.phrases[-1:]
                explained = because_of(phrases, [wait]) if result.explained else phrases
                yield result._replace(phrases=phrases, sentence=explained[0])

    def _errors(self) -> Iterator[Result]:
        is_earlier_request = self._earlier and self._found.failed_calls + self._found.unknown_calls == 1
        if not (self._outcomes or self._anomalies or is_earlier_request):
            yield from (errors._replace(is_routine=bool(self._outages)) for errors in super()._errors())

    def _compared_interval(self) -> tuple[float, float] | None:
        """Returns the time of the last action that can affect the speed, which is compared with the time before."""
        slowing = [one for one in self._actions if any(bar.subject in SLOWING_SUBJECTS for bar in one.bars)]
        if self._outages or not (slowing or self._experiment.standing):
            return None
        action = (slowing or self._actions)[-1]
        end = min(action.end, self._window.end) if action.kind is ActionKind.FAULT else self._window.end
        # A handover is dated by its election, but delays requests from the time at which it is requested.
        return self._window.start if self.handover_texts() else action.start, end

    def _slowdown(self) -> Iterator[Result]:
        interval = self._compared_interval()
        speeds = interval and mechanisms.speeds_around(self._run, *interval)
        if interval and speeds and max(speeds) >= CHANGED_FACTOR * min(speeds):
            verb = "rose" if speeds.after > speeds.before else "fell"
            before, after = map(length_text, speeds)
            text = f"mean wait {verb} from {before} to {after}"
            blame = blame_on(self._actions) if self.handover_texts() else self._blame_for_speed(*interval)
            yield Result(*interval, [text, f"mean wait {verb} to {after}"], f"The {text}", blame=blame)

    def _speedup(self) -> Iterator[Result]:
        return iter(())  # ``_slowdown`` reports both directions.

    def _service(self) -> Iterator[Result]:
        """Yields the user's requests if there are many, and what did not suffer."""
        if self._has_many_requests:
            yield from self._outcomes
        if self._outages:
            return
        is_unharmed = mechanisms.are_requests_unharmed(self._window) and not self._found.failed_calls
        interval = self._compared_interval()
        is_slowing = any(bar.subject in SLOWING_SUBJECTS for action in self._actions for bar in action.bars)
        speeds = mechanisms.speeds_around(self._run, *interval) if interval and is_unharmed and is_slowing else None
        if speeds and max(speeds) < CHANGED_FACTOR * min(speeds):
            before, after = map(length_text, speeds)
            is_unchanged = max(speeds) < UNCHANGED_FACTOR * min(speeds)
            change = f"stayed near {after}" if is_unchanged else f"went from {before} to {after}"
            phrases = [f"mean wait {change}", "no request failed"]
            if self._follows_outage():  # Alone, these phrases would seem to deny the outages in the chart.
                phrases = [f"no new outage; {phrases[0]}", "no new outage"]
            yield self._total(phrases)
        elif is_unharmed or (self._elects_leaders and self._leader):
            text = "no request failed" if is_unharmed else f"no {'new ' * self._follows_outage()}outage"
            yield self._total(self._with_same_leader([text]))

    def _follows_outage(self) -> bool:
        """Whether an earlier outage is recent enough for the chart to show its band."""
        start = self._window.start
        earlier = outages_since(self._run, start - WITH_CAUSE_TIMEOUTS * self._timeout, start)
        return not all(outage.is_harmless for outage in earlier)

    # -- logs and the peers' state

    def _discards(self) -> Iterator[Result]:
        """Yields the discarded entries and, for a single one, the user's write that took its place."""
        yield from super()._discards()
        if self._discarded is None or len(self._discarded.entries) > 1:
            return
        [entry] = self._discarded.entries
        if is_outdated_copy(self._run.recorder, entry):
            return
        winner = committed_instead(self._run, entry.at, self._discarded.time)
        if winner and winner not in self._earlier and is_write(entry.command):
            yield self._remark(f"{requests.request_name(winner)} was committed instead")

    def _final_lag(self) -> Iterator[Result]:
        for result in super()._final_lag():
            is_older = not result.blame.is_complete
            yield result._replace(phrases=self._with_same_leader(result.phrases), is_routine=is_older)

    def _background(self) -> Iterator[Result]:
        if self._older_outage:
            length = service.outage_length(self._older_outage, is_live=True)
            yield self._remark(f"An earlier outage ended after {length}")
        yield from self._earlier_request()
        yield from self._minority_leaders()
        yield from self._agreement()
        if texts := state_texts(self._run, self._experiment.standing):
            faults = "; ".join(texts) if len(texts) <= MAX_FACTS else f"{len(texts)} earlier faults"
            yield self._remark(f"Still in effect: {faults}")._replace(is_routine=True)

    def _agreement(self) -> Iterator[Result]:
        """Yields when the peers of a leaderless protocol came to agree. A running client would soon undo that."""
        time = None if self._found.calm.needs_leader or self._has_client else results.agreed_at(self._window)
        if time is None:
            return
        changes = [last_change(action, time) for action in self._actions]
        since = max([self._window.start, *changes, *(one.start for one in self._made if one.start <= time)])
        if time > since + SIMULTANEOUS:
            text = f"the running peers show equal values after {length_text(time - since)}"
            yield self._total([text, "the peers show equal values"], text)

    def _with_same_leader(self, phrases: Sequence[str]) -> list[str]:
        if self._leader and self._leader == self._old_leader and not results.last_elected(self._window):
            return [f"{phrases[0]}; {'peer ' * (self._leader == 'a')}{self._leader} still leads", *phrases]
        return list(phrases)
