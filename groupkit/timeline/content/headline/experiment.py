"""Writes the headline of an *experiment*, which is a window with at most three actions. For example::

    Leader e isolated for 20 s: c elected after an outage of 1.9 s      <- the action and its most important result
    Peer e discarded 1 uncommitted entry. 1 request failed.             <- at most two further facts

A result is named together with the actions that were in effect at the time. If a fact in the second line belongs to
another action, it names that action, so that two incidents do not read as one.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Sequence
from itertools import product
from operator import attrgetter
from typing import Final

from groupkit.timeline.analysis.outage_causes import with_large_sides_counted
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.findings.actions import Action, ActionKind, Experiment, last_client_action
from groupkit.timeline.content.findings.results import ended_after_repair
from groupkit.timeline.content.headline.actions import actions_text, standing_text, trigger_text
from groupkit.timeline.content.headline.results import Result
from groupkit.timeline.recording import Recording

MAX_FACTS: Final = 2  # in the second line
SIMULTANEOUS: Final = 1e-6  # Times that differ by less than this many seconds count as the same.
TOGETHER_TIMEOUTS: Final = 0.25  # Actions within this many election timeouts of each other share their results.


def actions_behind(run: Recording, experiment: Experiment, result: Result) -> list[Action]:
    """Returns the actions to name with a result. For a total, these are all actions."""
    if result.is_total:
        actions = list(experiment.actions)
        is_part = result.start > 0  # In a whole run, starting the clients is part of the setup.
        if not actions and is_part and (client := last_client_action(run, result.start, result.end)):
            return [client]
        return actions

    start = result.start + SIMULTANEOUS
    begun = [action for action in experiment.actions if action.start <= start or action.start < result.end]
    if any(action.start == result.start < action.end for action in begun):  # That fault began it.
        return [action for action in begun if action.end > start or action.start >= result.start]

    margin = TOGETHER_TIMEOUTS * election_time(run.meta)
    if not begun:  # A transfer or a change of the voters can disturb requests before it is complete.
        return [action for action in experiment.actions if action.start <= result.end + margin]

    # A result can also follow an action that is over, as a catch-up follows a restart.
    last_change = max(_last_change(action, until=start) for action in begun)
    return [action for action in begun if action.end >= last_change - margin]


def _last_change(action: Action, until: float) -> float:
    return max((time for time in (action.start, action.end) if time <= until), default=-math.inf)


def first_lines(run: Recording, experiment: Experiment, actions: Sequence[Action], result: Result) -> list[str]:
    """Returns the alternatives for the first line, the longest first. The shortest ones name only the result."""
    detailed, short = _openings(run, experiment, actions, result)
    if result.outage and ended_after_repair(result.outage, actions):
        # A short opening can omit the repair, and "3 peers killed: e elected" suggests that a minority can elect.
        pairs = [
            *product(detailed[:1], result.phrases[:2]),
            *product(short, result.phrases[-1:]),
            *product([""], result.phrases),
        ]
    else:
        pairs = [*product(detailed, result.phrases[:1]), *product([*short, ""], result.phrases)]
    texts = [f"{opening}: {phrase}" if opening else phrase for opening, phrase in pairs]
    return [capitalised(text, run) for text in dict.fromkeys(texts)]


def _openings(
    run: Recording, experiment: Experiment, actions: Sequence[Action], result: Result
) -> tuple[list[str], list[str]]:
    """Returns the detailed and the short wordings of what was done."""
    standing, outage = standing_text(run, experiment.standing), result.outage
    if actions:
        full, short = actions_text(run, actions), _short_text(run, actions, result)
        has_one_trigger = outage or len(actions) == 1
        in_effect = [one for one in actions if one.start <= result.start < one.end - SIMULTANEOUS]
        triggers = [trigger_text(run, one) for one in in_effect if has_one_trigger]
        return [f"{full} {standing}".strip(), f"{short} {standing}".strip()], [short, *triggers[-1:]]
    if outage and not experiment.actions and outage.reason not in ("earlier", "start"):
        why, brief = (with_large_sides_counted(cause, outage.splits) for cause in (outage.why, outage.brief))
        return [why], [brief]
    return [], [standing]


def _short_text(run: Recording, actions: Sequence[Action], result: Result) -> str:
    """Words actions without their durations. If a fault had ended before the result, its repair is named instead."""
    named = []
    remainders = {(bar.start, bar.subject) for action in actions for bar in action.bars if bar.is_partly_healed}
    for action in actions:
        is_over = action.kind is ActionKind.FAULT and action.start < action.end <= result.start + SIMULTANEOUS
        if is_over and (action.end, action.bars[0].subject) in remainders:
            continue  # It was not repaired in full, and another action names what remains.
        if is_over and not action.is_repaired_in_steps:
            named.append(Action(ActionKind.REPAIR, action.end, action.end, action.bars, action.peers))
        else:
            named.append(action)
    return actions_text(run, sorted(named, key=attrgetter("start")), is_short=True)


def further_facts(
    run: Recording, experiment: Experiment, actions: Sequence[Action], main: Result, results: Sequence[Result]
) -> Iterator[str]:
    """Yields the sentences for the second line, the most important first. The first line has named the ``actions``."""
    main_time = max([main.start, *(action.start for action in actions)])

    def when(action: Action) -> str:
        return "Later" if action.start > main_time else "Earlier"

    unnamed = [action for action in experiment.actions if action not in actions]
    others = [result for result in results if result is not main and result.sentence]
    for result in (result for result in others if not result.is_routine):
        behind = [] if result.is_total else actions_behind(run, experiment, result)
        new = [action for action in behind if action in unnamed]
        in_effect = [action for action in behind if action.end >= result.start]
        last_start = max((action.start for action in in_effect), default=-math.inf)
        if all(action not in in_effect and action.end <= last_start for action in new):
            new = []  # They were over before a fault that the first line names, and that explains the result.
        unnamed = [action for action in unnamed if action not in new]
        yield f"{when(new[0])}, {_short_text(run, new, result)}: {result.phrases[0]}" if new else result.sentence
    for action in reversed(unnamed):
        yield f"{when(action)}: {actions_text(run, [action])}"
    yield from (result.sentence for result in others if result.is_routine)


def capitalised(text: str, run: Recording) -> str:
    """Capitalises a text, unless it begins with the name of a peer."""
    begins_with_name = any(re.match(rf"{re.escape(name)}(?!\w| client | rule )", text) for name in run.peers)
    return text if begins_with_name else text[0].upper() + text[1:]
