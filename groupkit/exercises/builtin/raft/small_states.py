"""The specifications of ``vote``, ``append``, ``commit`` and ``disk``, and the small states on which they are tried.

Each search yields the wrong cases of a solution, each with a topic. See ``small_cases.py``.

A state is reached by the messages of ``textbook.Raft``, and is never set: a solution may keep a record of its own. What
counts is what the server then does, not what the student's method returns. For example, ``can_commit`` need not be true
of the entries before the last one that is committed.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from itertools import combinations_with_replacement, product
from typing import Any, Final, NamedTuple

from groupkit.exercises.builtin.raft.properties import Entry, names_of
from groupkit.exercises.empty_or_copied import owner
from groupkit.exercises.small_cases import Bench, SmallCases, raised
from groupkit.exercises.trial import NotReached, Trial
from groupkit.nodes.mistakes import attribute_names
from groupkit.nodes.node import Node
from groupkit.textbook import Raft

Log = tuple[Entry, ...]
LENGTH: Final = 3  # of the longest log
TERMS: Final = 3  # the highest term of an entry

# A solution may replace these methods, and the specifications still hold for it.
FREE: Final = (
    "__init__", "on_start", "apply", "wait_for_leader", "term_at", "election_timeout", "grants_vote", "fits", "take",
    "can_commit",
)  # fmt: skip


class Rule(SmallCases):
    """Small cases that assume the rest of ``textbook.Raft``.

    A solution that replaces more, for example to add a pre-vote, can be right although it differs in such a case. So
    only the runs judge it, and the grade says so. A Raft with messages of its own is not searched at all.
    """

    def smallest(self, trial: Trial) -> str:
        solution = trial.solution[0]
        if not issubclass(solution, Raft):
            return ""
        case = super().smallest(trial)
        methods = [name for name, value in vars(Raft).items() if callable(value) and not name.startswith("__")]
        replaced = [
            name
            for name in (*methods, "send", "broadcast", "receive")
            if name not in FREE and owner(solution, name) not in (Raft, Node)
        ]
        if case and replaced:
            raise NotReached(f"a verdict on the small states, since the class replaces {names_of(replaced)}. {case}")
        return case


def _logs(commands: str = "x", length: int = LENGTH, terms: int = TERMS) -> Iterator[Log]:
    """Yields all logs up to this length, the shortest first."""
    for size in range(length + 1):
        for entry_terms in combinations_with_replacement(range(1, terms + 1), size):
            for entry_commands in product(commands, repeat=size):
                yield tuple(zip(entry_terms, entry_commands))


def _log_text(log: Log) -> str:
    return f"{list(log)}, a list of (term, command)" if log else "empty"


def _last_term(log: Log) -> int:
    return int(log[-1][0]) if log else 0


def _follower(solution: type[Node], log: Log, committed: int = 0, peers: str = "abc") -> Bench:
    """Returns the server b, which has got this log from the leader of its last term."""
    bench = Bench(solution, "b", peers)
    if log:
        fields = {"prev_index": 0, "prev_term": 0, "entries": list(log), "committed": committed}
        bench.deliver("c", "append_entries", term=_last_term(log), **fields)
    return bench


def _enter_term(bench: Bench, term: int) -> None:
    """Lets the server learn of this term, without a vote and without a leader in it."""
    bench.deliver("c", "vote", term=term, granted=False)


# -- vote (5.2, 5.4.1)


class Past(NamedTuple):
    """What has happened in the server's term before the candidate a asks."""

    text: str
    voted_for: str = ""
    led_by: str = ""
    restarted: bool = False


PASTS: Final = (
    Past("you have not voted in it"),
    Past("you have voted for c", "c"),
    Past("you have voted for a", "a"),
    Past("you are a candidate", "b"),
    Past("you lead", "b", "b"),
    Past("you follow c without having voted", "", "c"),
    Past("you have voted for c, which leads", "c", "c"),
    Past("you have voted for c and then restarted", "c", restarted=True),
    Past("you were a candidate and then restarted", "b", restarted=True),
)


def votes(solution: type[Node]) -> Iterator[tuple[str, str]]:
    """Tries each log, term and past of a server with each request for its vote."""
    ends = sorted({(len(log), _last_term(log)) for log in _logs()})
    for log, step, past, (last_index, last_term) in product(_logs(), (1, 0, -1, 2), PASTS, ends):
        # The lowest term in which the server can have this log and past, and be asked by this candidate.
        own_term = max(_last_term(log) + (past != PASTS[0] or step < 1), last_term + 1 - step)
        term = own_term + step
        own_end = _last_term(log), len(log)
        up_to_date = (last_term, last_index) >= own_end
        if past.voted_for == "a" and step == 0 and not up_to_date:
            continue  # a would not have got the vote
        voted_for = past.voted_for if step < 1 else ""
        free = step >= 0 and not voted_for
        may = (free and up_to_date) or voted_for == "a"  # to confirm a vote changes nothing
        must = free and up_to_date and (step > 0 or not past.led_by)  # nobody can win a term that has a leader

        if must:
            topic = "granted" if (last_term, last_index) == own_end else "log"
            why = "You have no other vote in that term, and the log of a is at least as up to date as yours"
        elif free:
            topic, why = "log", "The log of a is less up to date than yours"
        else:
            topic, why = "term", "The request is of an earlier term" if step < 0 else "A server has one vote in a term"
        try:
            bench = _voter(solution, log, own_term, past)
            if bench.node.vote != (past.voted_for or None):
                continue  # it has refused the earlier vote, which another case shows
            answers = bench.deliver("a", "request_vote", term=term, last_index=last_index, last_term=last_term)
            granted = answers["vote"]["granted"]
            if must <= granted <= may:
                continue
            outcome = f"{'granted' if granted else 'refused'} the vote. {why}"
        except Exception as error:
            outcome = raised(error)
        state = f"Your log is {_log_text(log)}. You are in term {own_term}, and {past.text}"
        if step > 0:
            state += f". Then a request begins term {term}"
        yield topic, f"{state}. grants_vote('a', {term=}, {last_index=}, {last_term=}) {outcome}."


def _voter(solution: type[Node], log: Log, term: int, past: Past) -> Bench:
    """Returns the server b in this state."""
    bench = _follower(solution, log)
    if past.voted_for == "b":
        _enter_term(bench, term - 1)
        bench.node.start_election()
    elif past.voted_for:
        bench.deliver(past.voted_for, "request_vote", term=term, last_index=len(log), last_term=_last_term(log))
    _enter_term(bench, term)
    if past.led_by == "b":
        bench.deliver("c", "vote", term=term, granted=True)
    elif past.led_by:
        heartbeat = {"prev_index": len(log), "prev_term": _last_term(log), "entries": [], "committed": 0}
        bench.deliver("c", "append_entries", term=term, **heartbeat)
    if past.restarted:
        bench.restart()
    return bench


# -- append (5.3)


class Append(NamedTuple):
    """All that a server knows when entries arrive."""

    log: Log
    committed: int
    term: int
    prev_index: int
    prev_term: int
    entries: Log


@cache
def _appends() -> list[tuple[Append, int]]:
    """Returns each message that a leader can send to a server, old ones too, the smallest first.

    The number beside it is how many entries of the server the leader can have, too. These must stay.
    """
    most_shared: dict[Append, int] = {}
    for log, leader in product(_logs(), _logs("xy")):
        shared = sum(log[:size] == leader[:size] for size in range(1, min(len(log), len(leader)) + 1))
        if any(own[0] == other[0] for own, other in zip(log[shared:], leader[shared:])):
            continue  # Log Matching rules these two logs out
        lowest_term = max(1, _last_term(leader), _last_term(log) + (shared < len(log)))
        for prev, end in combinations_with_replacement(range(len(leader) + 1), 2):
            for term, committed in product((lowest_term, lowest_term + 1), {0, shared}):
                case = Append(log, committed, term, prev, _last_term(leader[:prev]), leader[prev:end])
                most_shared[case] = max(shared, most_shared.get(case, 0))
    return sorted(most_shared.items(), key=lambda item: (len(item[0].log) + len(item[0].entries), item[0]))


def appends(solution: type[Node]) -> Iterator[tuple[str, str]]:
    """Tries each log of a server with each message of each leader."""
    for case, shared in _appends():
        log, committed, term, prev_index, prev_term, entries = case
        fits = prev_index <= shared
        end = prev_index + len(entries)
        right = log if end <= shared else log[:prev_index] + entries
        if not fits and prev_index > len(log):
            topic, why = "missing", f"Your log has no entry {prev_index}"
        elif not fits:
            topic, why = "differ", f"Your entry {prev_index} is of another term than the leader's"
        elif right[: len(log)] != log:
            topic, why = "differ", "An entry of another term than the leader's must go, with all that follow it"
        elif end < len(log):
            topic, why = "old", "No entry differs, so none may be removed: the message may be an old one"
        else:
            topic, why = "arrive", "Each entry must be in the log once, at its index"

        state = f"Your log is {_log_text(log)}" + (f". It is committed up to index {committed}" if committed else "")
        asked = f"fits({prev_index=}, {prev_term=})"
        taken = f"take({prev_index=}, entries={list(entries)})"
        try:
            bench = _follower(solution, log, committed)
            if _log_of(bench) != log:
                continue  # a smaller case shows this mistake
            given = list(entries)
            fields = {"prev_index": prev_index, "prev_term": prev_term, "entries": given}
            answer = bench.deliver("a", "append_entries", term=term, committed=committed, **fields)["appended"]
            accepted, found = answer["ok"], _log_of(bench)
        except Exception as error:
            yield topic, f"{state}. {asked}{f' or {taken}' if fits else ''} {raised(error)}."
            continue
        if fits and not accepted:
            yield topic, f"{state}. {asked} refused the entries, though they fit."
        elif accepted and not fits:
            yield topic, f"{state}. {asked} accepted the entries. {why}."
        elif fits and found != right:
            yield topic, f"{state}. {taken} left {list(found)}, and must leave {list(right)}. {why}."
        elif fits and len(given) != len(entries) and answer.get("index") != end:
            yield topic, f"{state}. {taken} left entries={given}. Change a copy: the answer to the leader counts them."
        elif not fits and (len(found) < shared or found != log[: len(found)]):  # it may remove what cannot be right
            yield topic, f"{state}. {asked} changed it to {list(found)}. The leader may have what you removed."


def _log_of(bench: Bench) -> tuple[Any, ...]:
    return tuple([tuple(entry) if isinstance(entry, list) else entry for entry in bench.node.log])


# -- commit (5.3, 5.4.2)


def commits(solution: type[Node]) -> Iterator[tuple[str, str]]:
    """Tries each log of a leader with each set of answers, in groups of three to seven servers."""
    for peers, length in (("abc", LENGTH), ("abcd", LENGTH), ("abcde", LENGTH), ("abcdef", 1), ("abcdefg", 1)):
        others = peers.replace("b", "")
        for log, term in product(_logs(length=length, terms=TERMS + 1), range(1, TERMS + 2)):
            if not 0 < _last_term(log) <= term:
                continue
            indexes = range(len(log) + 1)
            if len(peers) == 3:
                answers: Iterator[tuple[int, ...]] = product(indexes, repeat=2)
            else:  # the small group shows whether the order matters
                answers = combinations_with_replacement(indexes, len(others))
            for stored in answers:
                if wrong := _wrong_commit(solution, peers, log, term, dict(zip(others, stored))):
                    yield wrong


def _wrong_commit(
    solution: type[Node], peers: str, log: Log, term: int, answers: dict[str, int]
) -> tuple[str, str] | None:
    """Lets the servers confirm these indexes to the leader b. Returns the topic and the case if it commits wrongly."""
    match = dict.fromkeys(peers, 0) | answers | {"b": len(log)}
    state = f"You are b and lead in term {term}. Your log is {_log_text(log)}. self.match is {match}"
    try:
        bench = _leader(solution, peers, log, term)
        for server, index in answers.items():
            bench.deliver(server, "appended", term=term, ok=True, index=index)
    except Exception as error:
        return "committed", f"{state}. can_commit {raised(error)}."

    on_majority = sorted(match.values())[(len(peers) - 1) // 2]
    its_term = _last_term(log[:on_majority])
    must = on_majority if its_term == term else 0
    # Two more kinds of entries are safe. All servers have the entry (5.4.2). Or a majority has it, and it is of the
    # term just before: figure 8 needs the leader of a term in between.
    may = on_majority if its_term >= term - 1 else min(match.values())
    committed = bench.node.committed
    if must <= committed <= may:
        return None
    index = max(must, committed)
    count = f"{sum(stored >= index for stored in match.values())} of {len(peers)} servers"
    if committed < must:
        return "committed", f"{state}. can_commit({index}) was false, though this entry of your term is on {count}."
    if committed > on_majority:
        return "majority", f"{state}. can_commit({index}) was true, though this entry is only on {count}."
    return "earlier", f"{state}. can_commit({index}) was true, though a later leader can still replace this old entry."


def _leader(solution: type[Node], peers: str, log: Log, term: int) -> Bench:
    """Returns the server b, which leads in this term. It has got the entries of this term from clients."""
    bench = _follower(solution, tuple([entry for entry in log if entry[0] < term]), peers=peers)
    _enter_term(bench, term - 1)
    bench.node.start_election()
    for server in bench.others:
        bench.deliver(server, "vote", term=term, granted=True)
    for entry_term, command in log:
        if entry_term == term:
            bench.node.on_client_request(None, command)
    return bench


# -- disk (figure 2)

NEEDLESS: Final = {  # ``committed`` is not needed either, but real systems save it to apply their log sooner
    "applied": "the state machine is lost in a crash, so all commands must be applied again",
    "role": "a server that restarts is a follower",
    "leader": "the next heartbeat names the leader",
    "votes": "a candidate that restarts begins a new election",
    "next": "each new leader sets it again",
    "match": "each new leader sets it again",
    "requests": "a crash ends the connections to the clients",
}


def needless_attributes(solution: type[Node]) -> Iterator[tuple[str, str]]:
    """Yields the attributes of ``textbook.Raft`` that a solution saves without need."""
    durable = attribute_names(solution.durable, "durable", solution)
    for name, why in NEEDLESS.items():
        if name in durable and not (name == "applied" and saves_own_state(solution)):
            yield "needless", f"{name!r} is durable, but {why}. Name as few attributes as possible."


def saves_own_state(solution: type[Node]) -> bool:
    """Whether a durable attribute is none of the textbook's. It may be a state machine, which needs ``applied``."""
    durable = attribute_names(solution.durable, "durable", solution)
    return bool(set(durable) - {"term", "vote", "log", "committed", *NEEDLESS})
