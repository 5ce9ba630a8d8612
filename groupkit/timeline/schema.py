"""Checks every value that is read from a timeline file, which may come from anybody.

A check takes a JSON value and returns the value to record. It raises ``ValueError`` with the value and what is allowed.
"""

from __future__ import annotations

import math
from typing import Any

from groupkit.plain import decode
from groupkit.timeline.analysis.links import SETTINGS
from groupkit.timeline.value_checks import (
    Check,
    carried,
    commands,
    entries,
    fields,
    flag,
    integer,
    name,
    names,
    names_as_list,
    number,
    one_of,
    optional,
    optional_reason,
    pace,
    range_of_seconds,
    rate,
    reason,
    role,
    seconds,
    several,
    term,
    text,
    whole,
    wrong,
)
from groupkit.timeline.verbs import DESCRIPTIONS

FATES = ("lost", "cut", "down", "no bond", "dropped", "duplicate")
ROLES = ("follower", "candidate", "leader", "observer", "down")


place = fields(term, whole, whole)  # term, first index, count


def link_setting(value: Any) -> tuple[Any, ...]:
    """The other end of a link, which of its settings, and the new value."""
    end, what, new = fields(name, one_of(*SETTINGS), lambda new: new)(value)
    return end, what, range_of_seconds(new) if what == "latency" else seconds(new)


# The check of each field of rows, faults and messages. A file with a kind that is not listed here is refused.

ROWS: dict[str, tuple[Check, ...]] = {
    "join": (text,),
    "leave": (),
    "state": (one_of(*ROLES), whole, optional(name)),
    "election": (whole, flag, reason),
    "vote": (name, whole, flag, flag, reason),
    "defeated": (whole, flag, names_as_list),
    "unseated": (whole, reason),
    "rivals": (name, whole, reason),
    "change": (several(name), several(name), optional_reason),
    "changed": (several(name), several(name)),
    "transfer": (name, optional_reason),
    "voters": (several(name), several(name)),
    "log": (whole, lambda entries: entries, whole, whole),  # files.py has checked the entries
    "committed": (whole,),
    "applied": (whole,),
    "online": (flag,),
    "bond": (name, flag, reason),
    "command": (whole, text, lambda info: info),  # see COMMANDS
    "query": (whole, text, decode),
    "answer": (whole, decode),
    "fault": (text, lambda args: args),  # see FAULTS
    "violation": (text, reason, names, whole, whole),
    "stall": (seconds,),
    "pace": (pace,),
    "print": (text,),
}
NODE_ROWS: dict[str, tuple[Check, ...]] = {  # of users' own protocols
    **{kind: ROWS[kind] for kind in ("log", "fault", "violation", "stall", "pace", "print")},
    "state": (role, optional(number), optional(name)),
    "committed": (number,),
    "values": (several(fields(text, decode)),),
}
OF_THE_WORLD = frozenset({"fault", "violation", "stall", "pace"})  # of no peer, or of a peer of any group
COMMANDS: dict[str, Check] = {
    "submitted": fields(whole, commands),
    "indexed": place,
    "committed": place,
    **dict.fromkeys(("lost", "unknown", "offline", "reverted"), optional(reason)),
}
ARGUMENTS: dict[str, Check] = {  # of faults, by the words of a ``Description``
    **{check.__name__: check for check in (name, text, whole, integer, seconds, rate, reason, link_setting)},
    "wipe": one_of("wipe"),
    "one_way": one_of("one way"),
    "side": several(name, least=1),
    "due": fields(name, seconds),
    "latency": lambda value: () if value == [] else range_of_seconds(value),
    "repair": fields(one_of("restart", "thaw", "heal"), names),
}


def arguments(words: str) -> Check:
    """The check of a fault's arguments, as its ``Description`` gives them."""
    checks = [ARGUMENTS[word.rstrip("?*+!")] for word in words.split()]
    if words.endswith(("*", "+", "!")):
        (check,) = checks
        return check if words.endswith("!") else several(check, least=words.count("+"))
    return fields(*checks, least=len(checks) - words.count("?"))


FAULTS = {verb: arguments(one.peer_row) for verb, one in DESCRIPTIONS.items() if one.peer_row is not None}
WORLD_FAULTS = {verb: arguments(one.world_row) for verb, one in DESCRIPTIONS.items() if one.world_row is not None}
FIELDS: dict[str, Check] = {  # of messages; what is not named here may hold any value
    **dict.fromkeys(("abstains", "forced", "granted", "observer", "ok", "pre"), flag),
    **dict.fromkeys(("commit", "count", "first", "index", "last_index", "prev_index", "round", "serial"), whole),
    **dict.fromkeys(("hint_term", "index_term", "last_term", "prev_term"), term),
    "group": text,
    "reason": reason,
    "hint_index": integer,
    "ticket": whole,
    "commands": entries,
    "entries": carried,
    "places": several(fields(whole, term, whole)),  # serial, term, index
}
NEEDED: dict[str, tuple[str, ...]] = {  # fields that frames and pictures read, by the kind of the message
    "append": ("entries",),
    "append_reply": ("ok",),
    "fetched": ("entries",),
    "forward": ("commands",),
    "vote_reply": ("abstains", "granted", "pre"),
}


def details(kind: str, peer: str | None, values: tuple[Any, ...], rows: dict[str, tuple[Check, ...]]) -> list[Any]:
    """What a row of this ``kind`` says after its time, kind and peer. ``rows``: those that its protocol records."""
    checks = rows.get(kind)
    if checks is None:
        raise wrong(kind, f"a kind of row: {', '.join(rows)}")
    if len(values) != len(checks) and not (kind == "violation" and len(values) == 2):  # as in early files
        raise ValueError(f"a row of kind {kind} has {len(checks)} values after its peer, not {len(values)}")
    found = [check(value) for check, value in zip(checks, values)]
    if kind == "log":
        start, added, _, last = found
        if start < 1 or last != start - 1 + len(added):
            raise ValueError(f"a log with {len(added)} entries from index {start} on cannot end at index {last}")
    elif kind == "command":
        found[2] = _of(COMMANDS, found[1], found[2])
    elif kind == "fault":
        found[1] = _of(WORLD_FAULTS if peer is None else FAULTS, found[0], found[1])
    return found


def _of(checks: dict[str, Check], what: str, value: Any) -> Any:
    if what not in checks:
        raise wrong(what, f"one of {', '.join(checks)}")
    return checks[what](value)


def node_payload(kind: str, values: dict[str, Any]) -> dict[str, Any]:
    """The fields of a message of a user's protocol, which may have any names and values."""
    if type(kind) is not str or not kind.isidentifier():
        raise wrong(kind, "a kind of message")
    return {name: decode(value) for name, value in values.items()}


def raft_payload(kind: str, values: dict[str, Any]) -> dict[str, Any]:
    """The fields of a message of groupkit's Raft."""
    if type(kind) is not str or not kind.isidentifier() or len(kind) > 40:
        raise wrong(kind, "a kind of message")
    missing = [name for name in NEEDED.get(kind, ()) if name not in values]
    if missing:
        raise ValueError(f"a {kind} message needs the field {missing[0]!r}")
    return {name: FIELDS.get(name, decode)(value) for name, value in values.items()}


def meta(value: Any) -> dict[str, Any]:
    """What the run was: see ``META``. Other plain values are kept, and nothing reads them."""
    if type(value) is not dict or not _plain(value):
        raise wrong(value, "plain data about the run")
    for key, check in META.items():
        if key in value:
            check(value[key])
    if len(set(value.get("peers", ()))) != len(value.get("peers", ())):
        raise wrong(value["peers"], "a list of different names")
    return value


def _plain(value: Any, room: int = 10) -> bool:
    """Names, numbers and lists and tables of them, at most so many levels deep."""
    if isinstance(value, dict):
        value = list(value.values())
    if isinstance(value, list):
        return room > 0 and all(_plain(one, room - 1) for one in value)
    return type(value) is not float or math.isfinite(value)


def _settings(value: Any) -> Any:
    """A group's configuration."""
    for key in ("election_timeout", "election_timeout_jitter"):  # from which the length of timers is drawn
        if key in _table(value):
            seconds(value[key])


def _rules(value: Any) -> None:
    for on in _table(value).values():
        flag(on)


def _table(value: Any) -> dict[str, Any]:
    if type(value) is dict:
        return value
    raise wrong(value, "a table")


META: dict[str, Check] = {
    "seed": integer,
    "peers": names,
    "config": _settings,
    "rules": _rules,
    "quorum": one_of("members", "bonded"),
    "voters": several(text),
    "machine": text,
    "group": text,
    "latency": range_of_seconds,
    "latencies": several(fields(name, name, seconds, seconds)),
    "places": lambda places: [(name(place), names(peers)) for place, peers in _table(places).items()],
    "cluster": flag,
    "apps": several(text),
    "origin": several(text),
    "attributes": several(text),
    "protocol": text,
    "groups": lambda groups: [names(group) for group in _table(groups).values()],
}
