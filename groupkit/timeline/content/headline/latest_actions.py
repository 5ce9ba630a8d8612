"""Words what was done in one incident. Unlike a figure's wordings, even the shortest names the last action."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from operator import attrgetter
from typing import Final

from groupkit.timeline.analysis.outage_causes import named_peers
from groupkit.timeline.content.bars.bar import DOWN
from groupkit.timeline.content.findings.actions import Action, ActionKind, affected_by
from groupkit.timeline.content.findings.mechanisms import were_followers
from groupkit.timeline.content.headline.actions import sequence_text, trigger_text, who_text
from groupkit.timeline.recording import Recording
from groupkit.timeline.verbs import word_of

MAX_LISTED_ACTIONS: Final = 4
MAX_LISTED_REPAIRS: Final = 2  # Simultaneous repairs of more kinds are called "faults repaired".


def openings(run: Recording, actions: Sequence[Action]) -> list[str]:
    """Returns alternative wordings of one or more actions, the longest first."""
    if special := _rolling_restart(run, actions) or _disk_failure(run, actions) or _replacement(actions):
        return [special]

    actions = [_with_role(run, action) for action in actions]
    texts = []
    if len(actions) <= MAX_LISTED_ACTIONS:
        texts += [sequence_text(run, [part for action in actions for part in _by_kind(action)])]
        texts += [sequence_text(run, actions)]

    if len(actions) > 2:
        last = max(reversed(actions), key=_last_change)
        texts.append(f"{len(actions) - 1} actions, then {_short_text(run, last)}")
    else:
        texts.append(", ".join(_short_text(run, action) for action in actions))
    return list(dict.fromkeys(texts))


def _short_text(run: Recording, action: Action) -> str:
    is_undone = action.kind is ActionKind.FAULT and action.end < math.inf
    return sequence_text(run, [action]) if is_undone else trigger_text(run, action)


def _last_change(action: Action) -> float:
    return action.end if action.end < math.inf else action.start


def _with_role(run: Recording, action: Action) -> Action:
    if action.kind is ActionKind.FAULT and were_followers(run, action.peers, action.start):
        return action._replace(role="follower")
    return action


def _by_kind(action: Action) -> Iterator[Action]:
    """Divides a repair of a few kinds of fault into one action for each kind."""
    subject = attrgetter("subject")
    kinds = [list(alike) for _, alike in groupby(sorted(action.bars, key=subject), subject)]
    if action.kind is not ActionKind.REPAIR or len(kinds) > MAX_LISTED_REPAIRS:
        yield action
        return
    for faults in kinds:
        yield action._replace(bars=faults, peers=frozenset().union(*map(affected_by, faults)))


def _is_fault(action: Action, subject: str) -> bool:
    return action.kind is ActionKind.FAULT and action.bars[0].subject == subject


def _rolling_restart(run: Recording, actions: Sequence[Action]) -> str:
    peers = frozenset[str]().union(*(action.peers for action in actions))
    are_restarts = all(_is_fault(action, DOWN) and len(action.peers) == 1 for action in actions)
    take_turns = all(one.end <= other.start for one, other in pairwise(actions)) and actions[-1].end < math.inf
    if are_restarts and take_turns and len(peers) == len(actions) > 2:
        return f"{who_text(run, actions[0]._replace(peers=peers, leader=''))} restarted in turn"
    return ""


def is_disk_failure(actions: Sequence[Action]) -> bool:
    """Whether the actions are only a failing disk, and the crash that it caused."""
    match actions:
        case [disk, crash] if _is_fault(disk, word_of("fail_disk")):
            return crash.is_self_stop and crash.peers == disk.peers and crash.end == math.inf
    return False


def _disk_failure(run: Recording, actions: Sequence[Action]) -> str:
    return f"failing disk stopped {who_text(run, _with_role(run, actions[-1]))}" if is_disk_failure(actions) else ""


def _replacement(actions: Sequence[Action]) -> str:
    match actions:
        case [Action(kind=ActionKind.VOTERS, peers=added, removed=removed)] if len(added) == len(removed) == 1:
            return f"peer {named_peers(added)} replaced {named_peers(removed)} as a voter"
    return ""
