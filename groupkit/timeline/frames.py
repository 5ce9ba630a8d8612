"""The recorded rows and messages as pandas frames: one function for each method of ``Timeline``, which documents the
columns."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import repeat
from operator import attrgetter
from typing import TYPE_CHECKING, Any

import numpy as np
import numpy.typing as npt
import pandas as pd

from groupkit.arguments import seconds
from groupkit.plain import Reason, short_repr
from groupkit.sim.places import Latencies
from groupkit.timeline import schema, wide_frame
from groupkit.timeline.analysis import spans
from groupkit.timeline.analysis.faults import faults as recorded_faults
from groupkit.timeline.analysis.majority import event_texts
from groupkit.timeline.analysis.periods import ELECTION_OUTCOMES, Election, Leadership, history_of
from groupkit.timeline.analysis.steps import Steps, committed_steps, log_steps
from groupkit.timeline.analysis.timers import TimerSetting, timer_settings
from groupkit.timeline.protocols import RAFT_MESSAGES, carried, kind_of, recorded
from groupkit.timeline.sentences import SAY, reason_code, reason_text, split

if TYPE_CHECKING:
    from groupkit.timeline.recording import Recording

FATES = ("delivered", "on its way", *schema.FATES)


def events(run: Recording) -> pd.DataFrame:
    rows = run.recorder.rows
    return pd.DataFrame(
        {
            "time": floats([row[0] for row in rows]),
            "kind": category([row[1] for row in rows], tuple(SAY)),
            "peer": category([row[2] for row in rows], run.peers),
            "text": texts(event_texts(run)),
        }
    )


def committed(run: Recording, corners: bool, every: float | None) -> pd.DataFrame:
    return _wide(run, committed_steps(run.recorder.rows, run.peers, run.start), corners, every)


def log(run: Recording, terms: bool, corners: bool, every: float | None) -> pd.DataFrame:
    return _wide(run, log_steps(run.recorder.rows, run.peers, run.start, terms=terms), corners, every)


def _wide(run: Recording, lines: dict[str, Steps], corners: bool, every: float | None) -> pd.DataFrame:
    if every is None:
        return wide_frame.at_changes(lines, run.start, run.end, corners)
    return wide_frame.sampled(lines, run.start, run.end, seconds(every, "every"))


def roles(run: Recording) -> pd.DataFrame:
    found = spans.role_spans(run.recorder.rows, run.end)
    peer, role, term, start, end, still = columns(found, *spans.RoleSpan._fields)
    named = {"peer": category(peer, run.peers), "role": category(role, schema.ROLES), "term": ints(term)}
    return _if_terms(run, pd.DataFrame({**named, **_span(start, end), "open": bools(still)}), "term")


def leadership(run: Recording) -> pd.DataFrame:
    found = history_of(run.recorder).leaderships(run.end)
    leader, term, start, end, still, most = columns(found, *Leadership._fields)
    named = {"leader": category(leader, run.peers), **_places(run, leader), "term": ints(term)}
    frame = pd.DataFrame({**named, **_span(start, end), "open": bools(still), "followers_max": ints(most)})
    return _if_terms(run, frame, "term")


def elections(run: Recording) -> pd.DataFrame:
    found = history_of(run.recorder).elections(run.end)
    peer, term, pre, start, end, yes, no, outcome, why = columns(found, *Election._fields)
    named = {"peer": category(peer, run.peers), "term": ints(term), "pre": bools(pre)}
    votes = {"votes_for": ints(yes), "votes_against": ints(no), "outcome": category(outcome, ELECTION_OUTCOMES)}
    return pd.DataFrame({**named, **_span(start, end), **votes, "why": reasons(why), "reason": codes(why)})


def votes(run: Recording) -> pd.DataFrame:
    rows = []
    for row in run.recorder.rows:
        if row[1] == "vote":
            rows.append(row)
        elif row[1] == "election":  # a candidate votes for itself
            rows.append((row[0], "vote", row[2], row[2], row[3], row[4], True, ""))
    time, _, voter, candidate, term, pre, granted, why = _unzip(rows, 8)
    return pd.DataFrame(
        {
            "time": floats(time),
            "term": ints(term),
            "pre": bools(pre),
            "candidate": category(candidate, run.peers),
            "voter": category(voter, run.peers),
            "granted": bools(granted),
            "reason": codes(why),
            "why": reasons(why),
        }
    )


def voters(run: Recording) -> pd.DataFrame:
    found = spans.voter_spans(run.recorder.rows, run.recorder.meta.get("voters") or (), run.end)
    peer, now, before, start, end, still = columns(found, *spans.VoterSpan._fields)
    named = {"peer": category(peer, run.peers), "voters": texts(now), "before": texts(before)}
    return pd.DataFrame({**named, **_span(start, end), "open": bools(still)})


def bonds(run: Recording) -> pd.DataFrame:
    found = spans.bond_spans(run.recorder.rows, run.end)
    a, b, start, end, still, reason = columns(found, *spans.BondSpan._fields)
    named = {"a": category(a, run.peers), "b": category(b, run.peers)}
    return pd.DataFrame(
        {**named, **_span(start, end), "open": bools(still), "reason": reasons(reason), "code": codes(reason)}
    )


def timers(run: Recording) -> pd.DataFrame:
    time, peer, due, ran_out = columns(timer_settings(run.recorder), *TimerSetting._fields)
    timeout = floats(due) - floats(time)
    named = {"time": floats(time), "peer": category(peer, run.peers), "due": floats(due)}
    return pd.DataFrame({**named, "timeout": timeout, "ran_out": bools(ran_out)})


def faults(run: Recording) -> pd.DataFrame:
    found = recorded_faults(run.recorder.rows, run.peers, run.end)
    verb, peer, args, start, end, still = columns(found, "verb", "peer", "args", "start", "end", "open")
    named = {"time": floats(start), "verb": texts(verb), "peer": category(peer, run.peers)}
    args_text = texts([split(a) if v == "partition" else ", ".join(map(short_repr, a)) for v, a in zip(verb, args)])
    return pd.DataFrame({**named, "args": args_text, **_span(start, end), "open": bools(still)})


def commands(run: Recording) -> pd.DataFrame:
    found = spans.submissions(run.recorder.rows)
    ident, origin, text, count, begun = columns(found, "ident", "origin", "command", "count", "submitted")
    indexed, done, term, index, outcome, why = columns(found, "indexed", "committed", "term", "index", "outcome", "why")
    return pd.DataFrame(
        {
            "ident": ints(ident),
            "origin": category(origin, run.peers),
            **_places(run, origin),
            "command": texts(text),
            "count": ints(count),
            "submitted": floats(begun),
            "indexed": floats(indexed),
            "committed": floats(done),
            "term": ints(term),
            "index": ints(index),
            "latency": floats(done) - floats(begun),
            "outcome": category(outcome, spans.COMMAND_OUTCOMES),
            "why": reasons(why),
            "reason": codes(why),
        }
    )


def messages(run: Recording, details: bool) -> pd.DataFrame:
    number, sent, arrival, src, dst, message = _unzip(run.recorder.sent, 6)
    kind, term, entries = _outlines(message)
    numbers, arrived = ints(number), floats(arrival)
    fates = run.recorder.fates
    names = list(FATES) + sorted({what for what, _ in fates.values()}.difference(FATES))
    fate = np.where(arrived <= run.end, FATES.index("delivered"), FATES.index("on its way")).astype(np.int32)
    marked = ints(list(fates))
    place = np.minimum(np.searchsorted(numbers, marked), max(0, len(numbers) - 1))
    kept = numbers[place] == marked if len(numbers) else np.zeros(len(marked), bool)
    fate[place[kept]] = np.array([names.index(what) for what, _ in fates.values()], np.int32)[kept]
    there = (fate == names.index("delivered")) | (fate == names.index("duplicate"))
    frame = pd.DataFrame(
        {
            "number": numbers,
            "sent": floats(sent),
            "arrived": np.where(there & (arrived <= run.end), arrived, np.nan),
            "src": category(src, run.peers),
            "dst": category(dst, run.peers),
            "kind": category(kind, RAFT_MESSAGES),
            "term": ints(term),
            "entries": ints(entries),
            "fate": coded(fate, names),
        }
    )
    for name, column in recorded(run.recorder).text_columns(message).items():
        frame[name] = texts(column)
    frame = _if_terms(run, frame, "term", "entries")
    return pd.concat([frame, _fields(run, frame)], axis=1) if details else frame


def _fields(run: Recording, frame: pd.DataFrame) -> pd.DataFrame:
    """A column for each field of the messages; missing where a message has no such field."""
    fields = recorded(run.recorder).fields
    found: dict[str, list[Any]] = defaultdict(lambda: [None] * len(frame))
    for place, (*_, message) in enumerate(run.recorder.messages):
        for name, value in fields(message).items():
            found[name][place] = value
    taken = {name: f"{name}_" if name in frame else name for name in found}
    columns = {taken[name]: pd.Series(found[name], dtype=object) for name in sorted(found)}
    return pd.DataFrame(columns, index=frame.index).convert_dtypes()


def states(run: Recording) -> pd.DataFrame:
    rows = [row for row in run.recorder.rows if row[1] == "values"]
    values = [dict(row[3]) for row in rows]
    frame = pd.DataFrame({"time": floats([row[0] for row in rows]), "peer": category([r[2] for r in rows], run.peers)})
    for name in dict.fromkeys(name for shown in values for name in shown):
        column = pd.Series([shown.get(name) for shown in values], dtype=object)
        numbers = set(map(type, column)) <= {int, float, bool}
        frame[f"{name}_" if name in frame else name] = column.infer_objects() if numbers else column
    return frame


def _outlines(messages: Iterable[Any]) -> tuple[list[str], list[int], list[int]]:
    """Kinds, terms and numbers of entries of messages as recorded: flat, or objects."""
    kinds: list[str] = []
    terms: list[int] = []
    counts: list[int] = []
    for message in messages:
        if type(message) is tuple:
            kind, term = message[0], message[1]
            entries = message[4] if kind == "append" else 0
            if kind == "append" and not entries:
                kind = "heartbeat"
        else:
            kind, term = kind_of(message), message.term
            entries = carried(message)
        kinds.append(kind)
        terms.append(term)
        counts.append(entries)
    return kinds, terms, counts


def _unzip(items: Sequence[tuple[Any, ...]], width: int) -> Iterable[Sequence[Any]]:
    return zip(*items) if items else repeat((), width)


# Columns


def _places(run: Recording, peers: Iterable[str]) -> dict[str, Any]:
    """The column ``place``: where each of ``peers`` is. Without places there is none."""
    built = Latencies.of_run(run.meta)
    found = {"place": category([built.places.get(str(peer)) for peer in peers], tuple(built.groups()))}
    return found if built.places else {}


def _if_terms(run: Recording, frame: pd.DataFrame, *names: str) -> pd.DataFrame:
    """The frame keeps these columns only if the protocol of the run has terms."""
    terms = (row[1] == "state" and row[4] is not None for row in run.recorder.rows)
    return frame if "term" in recorded(run.recorder).certain or any(terms) else frame.drop(columns=list(names))


def category(values: Sequence[Any], known: Sequence[str]) -> pd.Categorical:
    """``values`` as a categorical of the ``known`` ones, and of others that turn up; None is missing."""
    names = list(known) + sorted(set(values).difference(known, (None,)))
    codes: dict[Any, int] = {name: code for code, name in enumerate(names)}
    codes[None] = -1
    return coded(np.fromiter(map(codes.__getitem__, values), np.int32, len(values)), names)


def coded(codes: npt.NDArray[np.int32], names: Sequence[str]) -> pd.Categorical:
    """The categorical whose values are ``names[code]``; -1 is missing."""
    return pd.Categorical.from_codes(codes, categories=pd.Index(list(names), dtype="str"))


def floats(values: Sequence[float | None]) -> npt.NDArray[np.float64]:
    """Seconds; None is NaN."""
    return np.array(values, dtype=np.float64)


def ints(values: Sequence[int]) -> npt.NDArray[np.int64]:
    """Indexes, terms and counts."""
    return np.array(values, dtype=np.int64)


def bools(values: Sequence[bool]) -> npt.NDArray[np.bool_]:
    """Yes and no."""
    return np.array(values, dtype=np.bool_)


def texts(values: Sequence[str]) -> pd.Series[Any]:
    """Sentences and other text."""
    return pd.Series(values, dtype="str")


def reasons(values: Sequence[Reason | str]) -> pd.Series[Any]:
    """Reasons as sentences."""
    return texts([reason_text(value) for value in values])


def codes(values: Sequence[Reason | str]) -> pd.Series[Any]:
    """Reasons as codes."""
    return texts([reason_code(value) for value in values])


def columns(items: Sequence[Any], *names: str) -> list[list[Any]]:
    """The attributes ``names`` of all ``items``, a list each."""
    return [list(map(attrgetter(name), items)) for name in names]


def _span(start: Sequence[float], end: Sequence[float]) -> dict[str, npt.NDArray[np.float64]]:
    begin, stop = floats(start), floats(end)
    return {"start": begin, "end": stop, "duration": stop - begin}
