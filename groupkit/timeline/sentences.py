"""Recorded rows and reasons as English sentences. No other module words them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Final

from groupkit.plain import Reason, short_repr
from groupkit.sim.disks import AFTER_LOST_WRITES
from groupkit.timeline.short_texts import command_text as command_text  # TEMPORARY
from groupkit.timeline.short_texts import entry_of as entry_of  # TEMPORARY
from groupkit.timeline.short_texts import value_text as value_text  # TEMPORARY

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


Details = tuple[Any, ...]


def sentence(row: Row) -> str:
    """``row`` as a sentence, without its time. A row of an unknown kind is shown as its values."""
    _, kind, peer, *details = row
    say = SAY.get(kind)
    if say is None:
        return f"{peer or 'the world'}: {kind} {', '.join(map(short_repr, details))}".rstrip()
    return say(peer, tuple(details))


def reason_text(reason: Reason | str) -> str:
    """``reason`` as text, such as ``("voted", "b", 3)``. Text is returned as it is: old files have it."""
    if isinstance(reason, str) or not reason:
        return str(reason or "")
    code, *values = reason
    cause = ""
    if values[-2:-1] == [AFTER_LOST_WRITES]:
        cause = f"; before that, {values[-1]} lost acknowledged writes that were not synced"
    try:
        return REASONS[code].format(*values) + cause
    except (KeyError, IndexError, TypeError, ValueError):  # from a file: an unknown code, or wrong values
        return f"{code} {', '.join(map(short_repr, values))}".rstrip()


def reason_code(reason: Reason | str) -> str:
    """The code of ``reason``, a key of ``REASONS``; "" if there is none."""
    return "" if isinstance(reason, str) or not reason else str(reason[0])


# Each code that a reason can begin with, and its sentence with places for the values.
REASONS: Final[dict[str, str]] = {
    # an election begins
    "leader_silent": "heard nothing from {} for an election timeout",
    "no_leader": "knows no leader",
    "no_winner": "the election before it had no winner",
    "pre_vote_won": "a majority would vote for it",
    "timeout_now": "told to stand now",
    "handed_over": "{} hands over to it",
    # a vote is granted or refused
    "log_up_to_date": "its log (term {}, index {}) is up to date",
    "log_behind": "its log (term {}, index {}) is behind mine (term {}, index {})",
    "old_term": "its term {} is behind term {}",
    "voted": "it voted for {} in term {}",
    "leader_alive": "it hears from leader {}",
    "term_has_leader": "term {} has a leader, {}",
    "catching_up": "it abstains: it is catching up",
    # a leader steps down
    "no_quorum": "it heard from no quorum for an election timeout",
    "rival_in_term": "{} leads in term {} too",
    "rival_log_behind": "{} leads with a log that ends at term {}, index {}",
    "removed": "it is no voter any more",
    # the voters cannot be changed, or the leadership cannot be handed over
    "votes_already": "{} has a vote already",
    "has_no_vote": "{} has no vote",
    "never_votes": "{} never votes, since its machine is an OBSERVER",
    "last_voter": "{} is the last voter",
    "no_answer_from": "{} has not answered for an election timeout: it is down or not connected",
    "too_slow": "{} does not catch up: new entries come faster than it gets them",
    "not_connected": "{} is down or not connected",
    "not_elected": "{} did not win an election within an election timeout",
    "lacks_entries": "{} did not get the whole log within an election timeout",
    "other_transfer": "the leadership is being handed over to {}",
    # a bond begins, ends or is refused
    "cluster": "began as a cluster",
    "key_proved": "proved the key to each other",
    "came_back": "{} came back",
    "good_bye": "{} said good-bye",
    "left_group": "left the group",
    "missed_heartbeats": "missed {} heartbeats of {}",
    "went_down": "{} went down",
    "not_authorized": "{} does not authorize {}",
    "no_longer_authorized": "{} no longer authorizes {}",
    "other_key": "{} is in another group: they know different keys",
    "other_machine": "{} is in another group: their machines differ, {} and {}",
    "other_config": "{} is in another group: their consensus configurations differ",
    # a process stops
    "killed": "{} was killed",
    "machine_raised": "its machine raised {}",
    "disk_failed": "its disk failed in {}(): {}",
    "handler_failed": "{} raised {}",
    # a command or a strong query fails
    "no_leader_found": "{} found no leader",
    "read_unconfirmed": "{} found no leader to confirm it",
    "no_answer": "nothing within {:g} virtual seconds",
    "overtaken": "a later command of the same peer overtook it",
    "overwritten": "a leader of term {} committed other entries in its place",
    "overwritten_before": "a leader of term {} committed other entries before its place",
    "snapshot_installed": "a snapshot has taken the place of its index",
    "acknowledged_then_lost": "index {} was acknowledged, then lost to another history",
    "closed": "the network was closed",
    # a safety property is violated; the first value is the peer
    "two_leaders": "{} leads term {}, and so does {}",
    "committed_entry_missing": "{} leads in term {} without the committed entry {}",
    "leader_lacks_entry": "{} committed index {} in term {}, which {}, leader of term {}, does not hold",
    "leader_removed_entries": "{} removed entries from {} on while it led in term {}",
    "entry_before_leaders_first": "{} holds an entry of term {} at index {}, before its leader's first",
    "entries_differ_from_leader": "{} holds other entries from {} on than leader {} of term {} gave that index",
    "commit_went_back": "{} lowered its committed index from {} to {}",
    "commit_beyond_log": "{} committed up to index {}, though its log ends at {}",
    "committed_other_entry": "{} committed another entry at index {} than others did",
    "committed_again": "{} committed {} again at index {}, which was committed before",
    "machines_differ": (
        "{} has another machine at index {} than {}: they applied different commands, or {}.apply depends on more than "
        "its command; query() must change nothing, and snapshot() and restore() must keep all state"
    ),
    "invariant": "{}",
    "vote_lost": "{} had written term {} and its vote for {}, and reads term {} and {}",
}
# "machines_differ", where the rows before it show the cause
AFTER_SAME_COMMANDS: Final = (
    "{} has another machine at index {} than {}, after the same commands: {}.apply depends on more than its "
    "command, or query(), snapshot() or restore() changes or loses a part of the state"
)
AFTER_OTHER_COMMANDS: Final = "{} has another machine at index {} than {}: they applied different commands"
NEVER_BONDS: Final = frozenset({"not_authorized", "other_key", "other_machine", "other_config"})


def counted(count: int, noun: str, digits: str = "") -> str:
    """``1 entry``, ``2 entries``. ``digits``: the format of the number."""
    if count == 1:
        return f"{count} {noun}"
    return f"{count:{digits}} {noun[:-1] + 'ies' if noun.endswith('y') else noun + 's'}"


def some(commands: Any, most: int = 3, text: Callable[[Any], str] = short_repr) -> str:
    """The first few of ``commands`` as text, and how many more there are."""
    shown = ", ".join(map(text, commands[:most]))
    return f"{shown}, … {len(commands) - most} more" if len(commands) > most else shown


def with_majority(text: str, lost: bool, connected: int, voters: int) -> str:
    """The sentence ``text`` of a row that has ended the majority of its group, or has brought it back."""
    count = f"{connected} of {counted(voters, 'voter')} {'is' if connected == 1 else 'are'} running and connected"
    return f"{text}; the majority is lost: only {count}" if lost else f"{text}; the majority is regained: {count}"


def _indexes(first: int, count: int) -> str:
    return f"index {first}" if count == 1 else f"indexes {first}–{first + count - 1}"


def _state(peer: Any, details: Details) -> str:
    role, term, leader = details
    in_term = "" if term is None else f" in term {term}"
    if role == "leader":
        return f"{peer} leads" if term is None else f"{peer} leads term {term}"
    if role == "candidate":
        return f"{peer} is a candidate" + ("" if term is None else f", its term is {term}")
    if role == "down":
        return f"{peer} is down"
    if role not in ("follower", "observer"):  # of a user's protocol, where "peer" stands for no role
        what = f"{peer} runs{in_term}" if role == "peer" else f"{peer} is {role}{in_term}"
        return f"{what}, its leader is {leader}" if leader else what
    what = f"{peer}, an observer," if role == "observer" else str(peer)
    return f"{what} follows {leader}{in_term}" if leader else f"{what} knows no leader{in_term}"


def _values(peer: Any, details: Details) -> str:
    return f"{peer} has {', '.join([f'{name}={short_repr(value, 60)}' for name, value in details[0]])}"


def _log(peer: Any, details: Details) -> str:
    start, entries, term, index = details
    if not entries:
        return f"{peer}'s log ends at index {index} (term {term}) now" if index else f"{peer}'s log is empty now"
    return f"{peer} logged {counted(len(entries), 'entry')} at {_indexes(start, len(entries))}, the last of term {term}"


def _vote(peer: Any, details: Details) -> str:
    candidate, term, pre, granted, reason = details
    whom = "itself" if candidate == peer else candidate
    if not granted:
        what = f"{peer} would not vote for {whom}" if pre else f"{peer} refused {whom}"
    else:
        what = f"{peer} would vote for {whom} in term {term}" if pre else f"{peer} voted for {whom} in term {term}"
    return f"{what}: {reason_text(reason)}" if reason else what


def _election(peer: Any, details: Details) -> str:
    term, pre, why = details
    what = f"{peer} asks who would vote for it in term {term}" if pre else f"{peer} stands for election in term {term}"
    return f"{what}: {reason_text(why)}" if why else what


def _defeated(peer: Any, details: Details) -> str:
    term, pre, refused = details
    what = "would not win an election" if pre else f"cannot win term {term} any more"
    return f"{peer} {what}: {', '.join(refused)} refused"


def change_text(add: Sequence[str], remove: Sequence[str]) -> str:
    """A change of the voters, such as ``add d, remove a``."""
    return ", ".join(f"{what} {' '.join(peers)}" for what, peers in (("add", add), ("remove", remove)) if peers)


def _change(peer: Any, details: Details) -> str:
    add, remove, why = details
    text = change_text(add, remove)
    if why:
        return f"{peer} did not change the voters ({text}): {reason_text(why)}"
    return f"{peer} was asked to change the voters: {text}"


def _changed(peer: Any, details: Details) -> str:
    now, before = details
    if before:
        return f"a majority of {' '.join(before)} and one of {' '.join(now)} must agree now"
    return f"the voters are {' '.join(now)} now"


def _transfer(peer: Any, details: Details) -> str:
    target, why = details
    return f"{peer} continues as leader: {reason_text(why)}" if why else f"{peer} hands its leadership over to {target}"


def _voters(peer: Any, details: Details) -> str:
    now, before = details
    both = f"both {' '.join(before)} and {' '.join(now)}" if before else " ".join(now)
    return f"{peer} counts the votes of {both}"


def _bond(peer: Any, details: Details) -> str:
    other, up, reason = details
    never = bool(reason) and reason[0] in NEVER_BONDS
    lost = f"{peer} does not bond with {other}" if never else f"{peer} lost its bond with {other}"
    what = f"{peer} is bonded with {other}" if up else lost
    return f"{what}: {reason_text(reason)}" if reason else what


def _command(peer: Any, details: Details) -> str:
    _, what, info = details
    if what == "submitted":
        count, commands = info
        return f"{peer} was given {counted(count, 'command')}: {some(commands)}"
    if what == "indexed" or what == "committed":
        term, first, count = info
        done = "has" if what == "indexed" else "knows as committed"
        return f"{peer} {done} its {counted(count, 'command')} at {_indexes(first, count)} of term {term}"
    says = {
        "lost": f"{peer}'s commands are lost",
        "unknown": f"{peer} does not know what became of its commands",
        "offline": f"{peer}'s commands have reached no leader",
        "reverted": f"{peer}'s commands were acknowledged, and are lost now",
    }
    return f"{says[what]}: {reason_text(info)}" if what in says else f"{peer}'s commands: {what} {short_repr(info)}"


def _fault(peer: Any, details: Details) -> str:
    verb, args = details[0], tuple(details[1])
    plain = {
        "add_peer": "was added",
        "freeze": "was frozen",
        "thaw": "goes on",
        "mend_disk": "has a disk that works again",
        "isolate": "was cut from everybody",
        "timeout_now": "was told to stand for election at once",
    }
    if verb in plain:
        return f"{peer} {plain[verb]}"
    if verb == "kill":
        return f"{peer} was killed{f': {reason_text(args[0])}' if args else ''}"
    if verb == "fail_disk":
        return f"{peer}'s disk is full" + (f" after {args[0]} more write{'s'[: args[0] != 1]}" if args[0] else "")
    if verb == "restart":
        return f"{peer} was restarted{' with an empty disk' if args else ''}"
    if verb == "cut":
        return (
            f"the link from {peer} to {args[0]} was cut" if args[1:] else f"the links of {peer} and {args[0]} were cut"
        )
    if verb == "heal":
        return f"the links of {peer} and {args[0]} were healed" if args else "all links were healed"
    if verb == "partition":
        return f"the network was split: {split(args)}"
    if verb == "drift":
        return f"{peer}'s clock runs at rate {args[0]:g} now"
    if verb == "link":
        return f"the {args[1]} from {peer} to {args[0]} is {short_repr(args[2])} now"
    if verb in _FAULTS:
        return _FAULTS[verb](peer, args)
    if verb == "set_latency":
        return f"the latency of all links is {short_repr(args) if args else 'as it was built'} now"
    if verb in ("align_timers", "spread_timers"):
        return _timers(verb, args)
    if verb == "random_faults":
        return f"random faults begin, drawn from seed {args[0]}"
    if verb == "end_random_faults":
        return f"random faults end; {_repaired(args)}"
    if verb in ("drop", "undrop"):
        return f"messages are {'no longer ' if verb == 'undrop' else ''}dropped by the rule {args[0]}"
    return f"{verb} {', '.join(map(short_repr, (peer, *args) if peer is not None else args))}".rstrip()


def _timers(verb: str, args: Details) -> str:
    if verb == "align_timers":
        names = ", ".join(name for name, _ in args)
        return f"the election timers of {names} were aligned: they run out at {args[0][1]:.4g} s"
    told = ", ".join(f"{name} at {due:.4g} s" for name, due in args)
    return f"the election timers were spread: {told}"


_FAULTS: dict[str, Callable[[Any, Details], str]] = {
    "slow_disk": lambda peer, a: f"{peer}'s disk takes {a[0]:g} s for a write now",
    "unsynced_disk": lambda peer, a: f"{peer}'s disk acknowledges writes {a[0]:g} s before it syncs them now",
    "lose_writes": lambda peer, a: f"{peer} lost {counted(a[0], 'acknowledged write')} that its disk had not synced",
    "drop_message": lambda src, a: f"the {a[1]} from {src} to {a[0]} was dropped on its way (message {a[2]})",
    "delay_message": lambda src, a: f"the {a[1]} from {src} to {a[0]} comes {a[3]:g} s later (message {a[2]})",
    "duplicate_message": lambda src, a: f"the {a[1]} from {src} to {a[0]} comes twice (message {a[2]}, copy {a[3]})",
}


def _repaired(done: Details) -> str:
    """What was repaired when random faults ended."""
    says = {"restart": "{} was restarted", "thaw": "{} thawed", "heal": "the links of {} were healed"}
    texts = [says[verb].format(" and ".join(peers)) for verb, peers in done]
    return ", ".join(texts) or "nothing was left to mend"


def split(sides: tuple[tuple[str, ...], ...]) -> str:
    """The sides of a partition as text: ``a b | c``."""
    return " | ".join(" ".join(side) for side in sides)


SAY: dict[str, Callable[[Any, Details], str]] = {
    "state": _state,
    "log": _log,
    "committed": lambda peer, d: f"{peer} knows indexes up to {d[0]} as committed" if d[0] else f"{peer} begins at 0",
    "online": lambda peer, d: f"{peer} is {'online' if d[0] else 'offline'}",
    "vote": _vote,
    "election": _election,
    "defeated": _defeated,
    "unseated": lambda peer, d: f"{peer} no longer leads term {d[0]}: {reason_text(d[-1])}",
    "rivals": lambda peer, d: f"{peer} met a rival leader: {reason_text(d[-1])}; both go on to term {d[1]}",
    "change": _change,
    "changed": _changed,
    "transfer": _transfer,
    "voters": _voters,
    "bond": _bond,
    "fault": _fault,
    "command": _command,
    "query": lambda peer, d: f"{peer} was asked a {d[1]} query: {short_repr(d[2])}",
    "answer": lambda peer, d: f"{peer} answered {short_repr(d[1])}",
    "applied": lambda peer, d: f"{peer}'s machine was rebuilt up to index {d[0]}",
    "stall": lambda _, d: f"the notebook was busy for {d[0]:.3g} s and the group's clock stood still",
    "pace": lambda _, d: f"the pace is {short_repr(d[0])} now",
    "violation": lambda _, d: f"violation of {d[0]}: {reason_text(d[1])}",
    "join": lambda peer, _: f"{peer} joined",
    "leave": lambda peer, _: f"{peer} left",
    "values": _values,
    "print": lambda peer, d: f"{peer} prints: {d[0]}",
}


# Texts in pictures: commands, attributes, and the feed of sentences.

# The kinds of rows that can appear in the feed.
_IN_FEED = frozenset(
    {
        "vote", "election", "defeated", "unseated", "rivals", "change", "changed", "transfer", "fault", "violation",
        "state", "log", "command", "print", "values", "request",
    }
)  # fmt: skip
QUIET_ROLES = frozenset({"follower", "candidate", "observer", "down", "peer"})  # "peer": without a role


def worth_saying(row: Row) -> bool:
    """Whether the feed shows this row: writes, commits, new leaders, the reasons for them, and what goes wrong. Of a
    user's protocol it also shows other roles, changed attributes, and printed lines."""
    if row[1] not in _IN_FEED:
        return False
    if row[1] == "vote":
        return not (row[5] and row[6])  # a pre-vote that is granted changes nothing
    if row[1] == "state":
        return row[3] not in QUIET_ROLES
    if row[1] == "log":
        return not row[4]
    return bool(row[1] != "command" or row[4] != "indexed")


def said(row: Row) -> tuple[list[str], str, int]:
    """The peers that the row is about, its sentence, and its term (0: none)."""
    about = [str(name) for name in (row[2], row[3] if row[1] == "vote" else None) if name]
    if row[1] == "violation" and row[5:]:
        about = list(map(str, row[5]))
    if row[1] == "request":
        return about, f"a client asks {row[2]}: {value_text(row[3])}", 0
    if row[1] == "values":
        return about, f"{row[2]}: {', '.join([f'{name} = {value_text(value)}' for name, value in row[3]])}", 0
    if row[1] == "command" and row[4] in ("submitted", "committed"):
        return about, _client_text(row[2], row[4], row[5]), 0
    term = row[4] if row[1] in ("state", "vote") else row[3] if row[1] == "election" else 0
    return about, sentence(row), int(term or 0)


def _client_text(peer: str, what: str, info: Details) -> str:
    """A write or a commit. ``feed.py`` has added the commands to the commit."""
    if what == "submitted":
        return f"{peer} receives {some(info[1], text=command_text)} from a client"
    term, first, count, *commands = info
    where = _indexes(first, count)
    told = some(commands[0], text=command_text) if commands else where
    return f"{told} {'is' if count == 1 else 'are'} committed: {where}, term {term}"
