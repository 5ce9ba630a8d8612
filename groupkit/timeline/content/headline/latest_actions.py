"""Finds and words what was done in one incident. Unlike a figure's wordings, even the shortest names the actions."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from itertools import groupby, product
from operator import attrgetter
from typing import Final

from groupkit.timeline.content.bars.bar import DOWN, Bar
from groupkit.timeline.content.bars.fault_bars import OF_LINKS
from groupkit.timeline.content.findings import Window, mechanisms
from groupkit.timeline.content.findings.actions import (
    Action,
    ActionKind,
    Experiment,
    affected_by,
    as_states,
    experiment_in,
    last_client_action,
)
from groupkit.timeline.content.findings.attribution import SIMULTANEOUS, last_change
from groupkit.timeline.content.findings.requests import requests_in
from groupkit.timeline.content.headline.actions import procedure_text, sequence_text, state_texts, trigger_text
from groupkit.timeline.content.headline.experiment import ever_shorter, nearest_action
from groupkit.timeline.content.headline.requests import request_name
from groupkit.timeline.content.headline.text import Headline
from groupkit.timeline.content.rests import last_rest
from groupkit.timeline.place_names import named_peers
from groupkit.timeline.recording import Recording

MAX_INCIDENT_ACTIONS: Final = 12  # An incident with more gets a summary, unless they are a procedure.
MAX_NAMED_ACTIONS: Final = 2  # Of more actions, the first line names a procedure, or the action that mattered most.
MAX_LISTED_REPAIRS: Final = 2  # Simultaneous repairs of more kinds are called "faults repaired".


def incident_actions(window: Window, experiment: Experiment) -> list[Action]:
    """Returns the actions of a window as its user sees them: with roles, clients and each kind of repair."""
    actions = [one._replace(is_additional=_cuts_more_links(one, experiment.faults)) for one in experiment.actions]
    # If messages are lost, one request for a handover can start several elections. Only the first is an action.
    operation = mechanisms.last_operation(window)
    attempts = [action for action in actions if operation and action.is_transfer and action.start >= operation.time]
    found = [_with_role(window.run, action) for action in actions if action not in attempts[1:]]
    if len(found) == 1:
        found = list(_by_kind(found[0]))
    if len(found) < MAX_NAMED_ACTIONS and (client := last_client_action(*window)):
        found.append(client)
    return sorted(found, key=attrgetter("start"))


def are_all_named(run: Recording, actions: Sequence[Action]) -> bool:
    """Whether the first line can say everything that was done."""
    return len(actions) <= MAX_NAMED_ACTIONS or bool(procedure_text(run, actions))


def openings(run: Recording, actions: Sequence[Action], whole_cause: Sequence[Bar] = ()) -> list[str]:
    """Returns alternative wordings of one or more actions, the longest first.

    Each wording begins with those faults in ``whole_cause`` that the actions did not begin.
    """
    others = as_states([fault for fault in whole_cause if not any(_includes(action, fault) for action in actions)])
    texts = [", ".join([*state_texts(run, others), text]) for text in _wordings(run, actions)]
    if others:
        bare = [*state_texts(run, _without_roles(others)), _wordings(run, _without_roles(actions))[-1]]
        texts.append(", ".join(bare))
    return texts


def after_what_was_done(summary: Headline, window: Window) -> Headline:
    """Adds wordings to the summary of a safety problem that begin with what the user had last done.

    That is a sentence of its own, rather than the opening before a colon, because no analysis blames an action.
    """
    run = window.run
    time = summary.moment if summary.moment is not None and summary.moment >= window.start else window.end
    start = max(window.start, last_rest(run.recorder, time) - SIMULTANEOUS)
    latest = Window(run, start, window.end)
    experiment = experiment_in(latest, MAX_INCIDENT_ACTIONS)
    if experiment is None:
        return summary

    actions: Sequence[Action] = [_with_role(run, one) for one in experiment.actions if one.start <= time]
    if not are_all_named(run, actions):
        actions = nearest_action(actions, time)
    acted_at = max((last_change(action, time) for action in actions), default=-math.inf)
    later = [request for request in requests_in(latest) if max(start, acted_at) < request.start <= time]
    done = [request_name(later[-1])] if later else []
    if actions and not later:
        done = [*openings(run, actions), *openings(run, nearest_action(actions, time))]
    # The first two wordings of a lost write quote it, which matters more than what was done.
    texts = [f"{opening}. {text}" for text, opening in product(summary.texts[:2], done)]
    return summary._replace(texts=ever_shorter(run, [*texts, *summary.texts])) if done else summary


def _wordings(run: Recording, actions: Sequence[Action]) -> list[str]:
    if special := (procedure_text(run, actions) if len(actions) > MAX_NAMED_ACTIONS else _replacement(actions)):
        return [special]
    return [sequence_text(run, actions), ", ".join(_action_text(run, action) for action in actions)]


def _includes(action: Action, fault: Bar) -> bool:
    if action.kind is ActionKind.WIPE:
        return fault.subject == DOWN and action.peers.issuperset(fault.members)
    return fault in action.bars


def _without_roles(actions: Sequence[Action]) -> list[Action]:
    return [action._replace(role="") for action in actions]


def _action_text(run: Recording, action: Action) -> str:
    is_undone = action.kind is ActionKind.FAULT and action.end < math.inf
    return sequence_text(run, [action]) if is_undone else trigger_text(run, action)


def _with_role(run: Recording, action: Action) -> Action:
    if action.kind is ActionKind.FAULT and mechanisms.were_followers(run, action.peers, action.start):
        return action._replace(role="follower")
    return action


def _cuts_more_links(action: Action, faults: Sequence[Bar]) -> bool:
    if action.kind is not ActionKind.FAULT or action.bars[0].subject not in OF_LINKS:
        return False
    earlier = [fault for fault in faults if fault.subject in OF_LINKS and fault.start < action.start]
    return any(fault.lasts or fault.end > action.start for fault in earlier)


def _by_kind(action: Action) -> Iterator[Action]:
    """Divides a repair of a few kinds of fault into one action for each kind."""
    subject = attrgetter("subject")
    kinds = [list(alike) for _, alike in groupby(sorted(action.bars, key=subject), subject)]
    if action.kind is not ActionKind.REPAIR or len(kinds) > MAX_LISTED_REPAIRS:
        yield action
        return
    for faults in kinds:
        yield action._replace(bars=faults, peers=frozenset().union(*map(affected_by, faults)))


def _replacement(actions: Sequence[Action]) -> str:
    match actions:
        case [Action(kind=ActionKind.VOTERS, peers=added, removed=removed)] if len(added) == len(removed) == 1:
            return f"peer {named_peers(added)} replaced {named_peers(removed)} as a voter"
    return ""
