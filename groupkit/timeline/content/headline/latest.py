"""Writes the headline of one incident, for a live chart. For example::

    Network healed: a and b discarded 1 uncommitted entry               <- what was done, and its main result
    Earlier write “Book C3 Dave” at a failed. Peer a stepped down.      <- at most two further facts

The window begins with the incident, so every action in it is named. What earlier incidents left behind, such as a fault
or a stuck client, appears only in the second line. ``_Story.results`` lists the results in order of importance.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import product
from operator import attrgetter
from typing import Final

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.outage_causes import named_peers
from groupkit.timeline.analysis.outages import Outage
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import DOWN
from groupkit.timeline.content.findings import Findings, SafetyFinding, Window, findings_of, mechanisms
from groupkit.timeline.content.findings.actions import Action, ActionKind, Experiment, experiment_in, last_client_action
from groupkit.timeline.content.findings.requests import requests_in
from groupkit.timeline.content.headline import SAFE, headline_of, requests, self_stop_notes, service, suits_experiment
from groupkit.timeline.content.headline.actions import state_texts
from groupkit.timeline.content.headline.experiment import MAX_FACTS, TOGETHER_TIMEOUTS, capitalised
from groupkit.timeline.content.headline.latest_actions import is_disk_failure, openings
from groupkit.timeline.content.headline.results import SLOWING_SUBJECTS, Result, Results, about_peers
from groupkit.timeline.content.headline.text import Headline, sentences
from groupkit.timeline.content.ranking import worst_of
from groupkit.timeline.content.times import length_text
from groupkit.timeline.sentences import reason_text

MAX_ACTIONS: Final = 12  # An incident with more gets a summary.
# The speed has changed if the mean wait differs by at least the first factor, and is unchanged within the second.
CHANGED_FACTOR: Final = 2
UNCHANGED_FACTOR: Final = 1.2


def latest_headline(window: Window) -> Headline:
    """Returns the headline of the incident that a window begins with."""
    run, found = window.run, findings_of(window)
    experiment = experiment_in(window, MAX_ACTIONS)
    if experiment is None or found.lacking_leader or isinstance(worst_of(found), SafetyFinding):
        return headline_of(*window, is_live=True)
    if client := last_client_action(*window):
        experiment = experiment._replace(actions=sorted([*experiment.actions, client], key=attrgetter("start")))

    story = _Story(window, experiment, found)
    done, results = story.openings(), story.results()
    main = next((result for result in results if result.phrases), None)
    if not (done or main):
        return headline_of(*window, is_live=True)

    others = [result for result in results if result is not main and result.sentence]
    notable = [result for result in others if not result.is_routine]
    is_out = bool(main and main.outage and main.outage.open)
    # During an outage, the warning about the group's health takes a line of its own.
    others = notable[:1] if is_out else notable or others
    facts = [capitalised(result.sentence, run) for result in others[:MAX_FACTS]]
    return Headline(
        kind="none",
        texts=[capitalised(text, run) for text in _first_lines(done, main.phrases if main else ())],
        cause=sentences(*facts),
        red=main.phrases[-1] if main and is_out else "",
        safe=SAFE if found.is_safe and found.past_outages and done and not (facts or is_out) else "",
    )


def _first_lines(done: Sequence[str], phrases: Sequence[str]) -> list[str]:
    """Combines the wordings of the actions and of the result. Each alternative is shorter than the one before it."""
    combined = [f"{opening}: {phrase}" for opening, phrase in product(done, phrases)]
    lines: list[str] = []
    for text in combined or done or phrases:
        if not lines or len(text) < len(lines[-1]):
            lines.append(text)
    return lines


def _is_transfer(action: Action) -> bool:
    return any(bar.subject == "election" for bar in action.bars)


def _without_retried_handovers(window: Window, actions: Sequence[Action]) -> list[Action]:
    """If messages are lost, one request for a handover can start several elections. Only the first is an action."""
    operation = mechanisms.last_operation(window)
    attempts = [action for action in actions if operation and _is_transfer(action) and action.start >= operation.time]
    return [action for action in actions if action not in attempts[1:]]


class _Story:
    """The actions, requests and results of one incident."""

    def __init__(self, window: Window, experiment: Experiment, found: Findings) -> None:
        self._window, self._run, self._found = window, window.run, found
        self._actions, self._standing = _without_retried_handovers(window, experiment.actions), experiment.standing
        self._general = Results(window, experiment, found, is_live=True)
        self._elects_leaders = suits_experiment(window, found, worst_of(found))
        self._old_leader = mechanisms.leader_at(self._run, window.start)
        self._leader = mechanisms.leader_at(self._run, window.end)

        in_progress = requests_in(window)
        acted_at = self._actions[0].start if self._actions else window.start
        # A request that had ended by the first action is not one of its results.
        self._earlier_requests = [
            one for one in in_progress if one.start < window.start or one.start < one.end <= acted_at
        ]
        self._requests = [request for request in in_progress if request not in self._earlier_requests]

    def openings(self) -> list[str]:
        """Returns the wordings of the actions, the longest first, or an empty list if there was no action."""
        if self._is_handover:
            return [f"leadership handed from {self._old_leader} to {self._leader}", f"handover to {self._leader}"]
        return openings(self._run, self._actions) if self._actions else []

    def results(self) -> list[Result]:
        """Returns the results, the most important first. The first one with phrases completes the first line."""
        general = self._general
        anomalies = [*self._failed_operation(), *requests.anomalies(self._run, self._requests)]
        own = [] if anomalies else list(requests.outcomes(self._run, self._requests))
        background = [*self._earlier_request(), *self._minority_leaders(), *self._standing_faults()]
        outage = list(self._outage())
        few, many = (own, []) if len(self._requests) <= requests.MAX_NAMED_REQUESTS else ([], own)
        if not self._actions:
            # Many requests may be a background load, in which case a new outage is the news.
            is_about_requests = anomalies or few or (many and not self._has_new_outage)
            return [*anomalies, *own, *outage[:1], *background] if is_about_requests else []

        self_stop = [] if is_disk_failure(self._actions) else self_stop_notes(self._found)
        return [
            *map(self._remark, self_stop),
            *anomalies,
            *outage[:1],
            *few[: 1 if outage else None],
            *outage[1:],
            *self._delays(has_named_requests=bool(few or anomalies)),
            *general.discards(),
            *background,
            *(general.election() if self._elects_leaders and not self._is_handover else ()),
            *general.catch_up(),
            *(errors._replace(is_routine=bool(outage)) for errors in general.errors() if not (own or anomalies)),
            *self._lag(),
            *many,
            *self._calm(),
        ]

    @property
    def _has_new_outage(self) -> bool:
        return any(outage.start >= self._window.start for outage in self._general.outages)

    @property
    def _is_handover(self) -> bool:
        is_only_action = len(self._actions) == 1 and _is_transfer(self._actions[0])
        has_new_leader = bool(self._old_leader) and self._leader not in ("", self._old_leader)
        return is_only_action and has_new_leader and not self._general.outages

    def _result(self, *phrases: str, sentence: str = "") -> Result:
        return Result(self._window.start, self._window.end, phrases, sentence)

    def _remark(self, sentence: str) -> Result:
        return self._result(sentence=sentence)

    # -- outages and leaders

    def _outage(self) -> Iterator[Result]:
        """Yields the result for the outages, if there are any, followed by remarks on them."""
        if not self._general.outages:
            return
        if not self._elects_leaders:
            yield from self._outage_of_other_protocol()
            return

        result, *details = self._general.outage()
        yield self._with_mechanism(result, result.outage) if result.outage else result
        yield from details
        if refused := mechanisms.refused_for_their_logs(self._window, self._general.outages[-1]):
            how = "was refused a vote: its log was" if len(refused) == 1 else "were refused votes: their logs were"
            yield self._remark(about_peers(len(refused), f"{named_peers(refused)} {how} behind"))
        if result.outage and len(self._actions) > 2 and not details:
            yield self._remark(service.beginning("The outage", result.outage))

    def _outage_of_other_protocol(self) -> Iterator[Result]:
        """Uses the words of a summary, which claim no more than is known about a user's protocol."""
        lasting, past = self._found.lasting_outage, self._found.past_outages
        summary = service.lasting_outage(lasting, True) if lasting else past and service.past_outages(past, True)
        if summary:
            yield self._result(*(text[0].lower() + text[1:] for text in summary.texts), sentence=summary.texts[0])

    def _with_mechanism(self, result: Result, outage: Outage) -> Result:
        brief = result.phrases[-1]
        is_older = outage.start < self._window.start
        if outage.open and mechanisms.lacks_majority(self._window):
            return result._replace(phrases=[f"{'still ' * is_older}no majority, {brief}", brief])
        if is_older and not outage.open and outage.end <= self._window.end:
            # In "c restarted: a elected after 5 s", the time would seem to count from the restart.
            ended = f"outage ended after {service.outage_length(outage, is_live=True)}"
            return result._replace(phrases=[result.phrases[0], ended])
        deposed = mechanisms.leader_at(self._run, outage.start - TIME_TOLERANCE)
        if outage.reason == "later_term" and not is_older and deposed:
            explained = [f"a higher term deposed {deposed}; {phrase}" for phrase in result.phrases]
            return result._replace(phrases=[*explained, brief])
        return result

    def _minority_leaders(self) -> Iterator[Result]:
        _, start, end = self._window
        before, after = (mechanisms.minority_leaders_at(self._run, time) for time in (start, end))
        if after and self._leader:
            claim = "still believes that it leads" if len(after) == 1 else "still believe that they lead"
            yield self._remark(about_peers(len(after), f"{named_peers(after)} {claim}"))
        are_repairs = all(action.kind is ActionKind.REPAIR for action in self._actions)
        if are_repairs and (former := before - after - {self._leader}):
            text = f"{named_peers(former)} stepped down"
            yield self._result(text, sentence=about_peers(len(former), text))

    def _failed_operation(self) -> Iterator[Result]:
        operation = mechanisms.last_operation(self._window)
        if operation is None:
            return
        name = f"handover to {operation.target}" if operation.target else "change of the voters"
        if operation.failure:
            yield self._result(f"{name} failed")
            yield self._remark(f"Reason: {reason_text(operation.failure)}")
        elif not self._actions:  # Its effect would be an action.
            yield self._result(f"{name} has not taken effect")

    # -- requests

    def _delays(self, *, has_named_requests: bool) -> Iterator[Result]:
        """Yields a change of speed and the clients' waits. A wait with a cause of its own comes first."""
        stuck = self._found.stuck
        longest = stuck.held_up.longest if stuck else None
        waits = []
        if longest and (longest.client or not (has_named_requests or self._earlier_requests)):
            waits = list(self._waits(longest))
        speed = list(self._change_of_speed())
        yield from [*speed, *waits] if longest and longest.reason == "unknown" else [*waits, *speed]

    def _waits(self, longest: Outage) -> Iterator[Result]:
        # A request that was in flight at the first action began a little earlier.
        since = self._window.start - TOGETHER_TIMEOUTS * election_time(self._run.meta)
        for result in self._general.wait():
            if result.start < since and result.end >= self._window.end:
                yield self._remark(result.sentence)
            elif result.start >= since and not self._general.is_part_of_failover(longest):
                yield result._replace(phrases=result.phrases[-1:], sentence=result.phrases[-1])

    def _speeds(self) -> mechanisms.Speeds | None:
        """Compares the time of the actions with the time before, if one of them can affect the speed."""
        slowing = [one for one in self._actions if any(bar.subject in SLOWING_SUBJECTS for bar in one.bars)]
        if self._general.outages or not (slowing or self._standing):
            return None
        action = (slowing or self._actions)[-1]
        end = min(action.end, self._window.end) if action.kind is ActionKind.FAULT else self._window.end
        # A handover is dated by its election, but delays requests from the time at which it is requested.
        return mechanisms.speeds_around(self._run, self._window.start if self._is_handover else action.start, end)

    def _change_of_speed(self) -> Iterator[Result]:
        speeds = self._speeds()
        if speeds and max(speeds) >= CHANGED_FACTOR * min(speeds):
            verb = "rose" if speeds.after > speeds.before else "fell"
            before, after = map(length_text, speeds)
            text = f"mean wait {verb} from {before} to {after}"
            yield self._result(text, f"mean wait {verb} to {after}", sentence=f"The {text}")

    def _earlier_request(self) -> Iterator[Result]:
        for request in self._earlier_requests[-1:]:
            yield self._remark(f"Earlier {requests.request_text(self._run, request)}")

    # -- the rest

    def _lag(self) -> Iterator[Result]:
        may_be_older = any(fault.bars[0].style != DOWN for fault in self._standing)
        for result in self._general.final_lag():
            if may_be_older:
                yield result._replace(phrases=(), is_routine=True)
            else:
                yield result._replace(phrases=[*self._with_same_leader(result.phrases[0]), *result.phrases])

    def _standing_faults(self) -> Iterator[Result]:
        if texts := state_texts(self._run, self._standing):
            faults = "; ".join(texts) if len(texts) <= MAX_FACTS else f"{len(texts)} earlier faults"
            yield self._remark(f"Still in effect: {faults}")._replace(is_routine=True)

    def _calm(self) -> Iterator[Result]:
        """Yields what did not suffer."""
        if self._general.outages:
            return
        is_unharmed, speeds = mechanisms.are_requests_unharmed(self._window), self._speeds()
        is_slowing = any(bar.subject in SLOWING_SUBJECTS for action in self._actions for bar in action.bars)
        if is_unharmed and is_slowing and speeds:
            before, after = map(length_text, speeds)
            is_unchanged = max(speeds) < UNCHANGED_FACTOR * min(speeds)
            change = f"stayed near {after}" if is_unchanged else f"went from {before} to {after}"
            yield self._result(f"mean wait {change}", "no request failed")
        elif is_unharmed:
            yield self._result(*self._with_same_leader("no request failed"), "no request failed")
        elif self._elects_leaders and self._leader:
            yield self._result(*self._with_same_leader("no outage"), "no outage")

    def _with_same_leader(self, phrase: str) -> Iterator[str]:
        if self._leader and self._leader == self._old_leader:
            yield f"{phrase}; {'peer ' * (self._leader == 'a')}{self._leader} still leads"
