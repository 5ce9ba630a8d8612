"""A run as plain JSON data, for everything that draws in a browser: live widgets, replays, and the page of a run.

A picture begins with a frame that has the state of all peers at one time, and what happened since. Live widgets then
get frames with what is new. Times are virtual seconds.

| key | meaning |
|---|---|
| ``meta`` | facts about the run, see ``run_facts`` |
| ``base``, ``wires``, ``since`` | the peers and the changed links before the first row, and their time |
| ``committed`` | the committed index of the group and of each peer then; one that is down keeps its last one |
| ``rows`` | ``[time, kind, peer, …]``, see ``row_as_json`` and ``RowWriter`` |
| ``found`` | who led, who was down, and more: see ``Finding`` in ``periods.py`` |
| ``msgs`` | messages, see ``message_as_json`` |
| ``late`` | ``[number, when, arrival before, arrival now]``: messages that were delayed on their way |
| ``fates`` | ``[number, fate, when]``: messages that were not delivered as planned |
| ``says`` | the feed, see ``feed.py`` |
| ``origin`` | how a fork or a replay differs from its recording, or "" |
| ``t`` | the time of the run |
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from groupkit.sim.places import Latencies
from groupkit.sim.recorder import Recorder, Row, Sent, delays
from groupkit.sim.verbs import Description
from groupkit.timeline.analysis.ballots import with_ballots
from groupkit.timeline.analysis.periods import history_of
from groupkit.timeline.analysis.state import PeerState, RunState, shown_role
from groupkit.timeline.analysis.timers import election_timeouts, newest_timers_from, with_timers
from groupkit.timeline.pictures import still
from groupkit.timeline.pictures.feed import FeedWriter
from groupkit.timeline.protocols import ATTRIBUTES, attributes_of, carried, kind_of, recorded
from groupkit.timeline.recording import Recording, rules_off
from groupkit.timeline.short_texts import entry_of, value_text
from groupkit.timeline.verbs import PeerFaults, faults_after, label_of, undo

Frame = dict[str, Any]

ROWS = 60_000  # of a longer run the newest
MESSAGES = 40_000  # of more than that, heartbeats and their answers are left out, then the oldest
TIMERS = 30_000  # of more election timers the newest
SENTENCES = 6_000
ENTRIES_SENT = 60  # of one row, the newest ones
# The kinds of rows that change a picture.
SENT = frozenset(
    {
        "state",
        "applied",
        "log",
        "committed",
        "bond",
        "fault",
        "stall",
        "violation",
        "values",
        "voters",
    }
)
DETAILS_SENT = {"bond": 5, "fault": 4, "violation": 4}  # kind of a row -> values of it that are used


def whole_run(timeline: Recording) -> Frame:
    """The run up to this moment. ``note`` says what was left out to keep it small."""
    recorder, peers, end = timeline.recorder, timeline.peers, timeline.end
    cut = max(0, len(recorder.rows) - ROWS)
    before, rows = recorder.rows[:cut], recorder.rows[cut:]
    start, notes = timeline.start, [timeline.note] if timeline.note else []
    if cut:
        start = float(rows[0][0])
        notes.append(f"To stay small, this picture begins at {start:.4g} s.")
    sent, left_out = _kept([one for one in recorder.messages if one[1] >= start])
    if left_out:
        notes.append(left_out)
    timed = newest_timers_from(recorder, end, TIMERS)
    if timed > start:
        notes.append(f"To stay small, it shows election timers from {timed:.4g} s on.")
    state = RunState.after(before, peers, Latencies.of_run(recorder.meta))
    shown = with_timers(with_ballots(rows, recorder, end), recorder, start, end, state)
    inputs = [entry for entry in recorder.inputs if entry[1] >= start]
    return {
        "k": "full",
        "n": 0,
        "t": round(end, 6),
        "line": still.headline(timeline),
        "origin": timeline.origin,
        "note": " ".join(notes),
        "meta": run_facts(recorder, peers),
        **beginning(state, recorder, start),
        "since": round(start, 6),
        "rows": list(RowWriter(state).as_json([row for row in shown if row[1] != "timer" or row[0] >= timed])),
        **messages_as_json(sent, recorder, brief=True),
        "says": FeedWriter({}).sentences(rows, inputs, SENTENCES),
    }


def _kept(sent: list[Sent]) -> tuple[list[Sent], str]:
    """The messages that a page of bearable size can hold, and a sentence about what is left out."""
    if len(sent) <= MESSAGES:
        return sent, ""
    kept = [one for one in sent if kind_of(one[5]) not in ("heartbeat", "append_reply", "commit")]
    gone = len(sent) - len(kept)
    text = f"To stay small, {gone:,} heartbeats and answers to the leader are not drawn"
    if len(kept) > MESSAGES:
        kept = kept[-MESSAGES:]
        text += f", and no messages before {kept[0][1]:.4g} s"
    return kept, f"{text}."


def run_facts(recorder: Recorder, peers: Sequence[str]) -> Frame:
    """What pictures need of the facts about a run. Empty are those that its protocol does not have; ``has``: which of
    ``ATTRIBUTES`` its nodes have; ``records`` and ``messages``: its kinds of rows and of messages, see
    ``protocols.py``; ``off``: the safety rules that are switched off."""
    meta, has, protocol = recorder.meta, attributes_of(recorder), recorded(recorder)
    config, built = meta.get("config") or {}, Latencies.of_run(meta)
    return {
        "peers": list(peers),
        "has": [name for name in ATTRIBUTES if name in has],
        "records": list(protocol.rows),
        "messages": list(protocol.messages),
        "menu": [_menu_item(verb, one) for verb, one in protocol.verbs.items() if one.menu],
        "voters": [str(name) for name in meta.get("voters") or ()],
        "off": list(rules_off(meta)),
        "seed": meta.get("seed"),
        "machine": str(meta.get("machine", "")),
        "latency": list(built.default),
        "latencies": {f"{src}>{dst}": list(latency) for (src, dst), latency in built.special(peers).items()},
        "places": [built.places.get(str(name)) for name in peers] if built.places else [],
        "timeouts": election_timeouts(meta) or None,
        "config": {name: value for name, value in config.items() if isinstance(value, int | float)},
    }


def _menu_item(verb: str, described: Description) -> Frame:
    """A fault in the menu of a peer. ``cause`` and ``undo`` are [text, verb, arguments after the peer]."""
    text, *arguments = described.menu
    item: Frame = {"verb": verb, "cause": [text, verb, *arguments]}
    if described.undo_menu:
        end, _, *normal = undo(verb, None)[0]
        item["undo"] = [described.undo_menu, end, *normal]
    return item


# Peers


def beginning(state: RunState, recorder: Recorder, start: float) -> Frame:
    """What a picture needs before its first row: the peers and links in ``state``, and what was found that has not
    ended before ``start`` (virtual seconds)."""
    has, protocol, found = attributes_of(recorder), recorded(recorder), history_of(recorder).since(start)
    bonded = set(state.peers) if "bond" in protocol.rows else set()
    peers = {
        name: _peer_as_json(peer, has, shown_role(name, peer.role or protocol.first_role, peer.leader), bonded - {name})
        for name, peer in state.peers.items()
    }
    committed = {"group": state.group.index, "peers": {name: peer.committed for name, peer in state.peers.items()}}
    lasting = [one.as_json(number) for number, one in found.items()]
    return {"base": peers, "wires": state.links.as_lists(), "committed": committed, "found": lasting}


def _peer_as_json(peer: PeerState, has: frozenset[str], role: str, others: set[str]) -> Frame:
    """A peer as ``ClusterState`` in ``js/state.js`` has it. What the protocol does not have is left out."""
    found: Frame = {
        "role": role,
        "term": peer.term if "term" in has else None,
        "leader": peer.leader,
        "faults": _faults_as_json(peer.faults),
        "lost": sorted(others - peer.bonds),
        "values": values_as_json(peer.values),
    }
    if peer.voters is not None:
        found["voters"], found["before"] = peer.voters
    if "committed" in has:
        found["committed"] = 0 if peer.role == "down" else peer.committed
    if "log" in has:
        entries = peer.log.newest(ENTRIES_SENT)
        found |= {"base": peer.log.last - len(entries), "entries": entries_as_json(entries), "last": peer.log.last}
    return found


def values_as_json(values: Iterable[tuple[str, Any]]) -> list[list[str]]:
    """The attributes that a node shows, as [name, text]."""
    return [[str(name), value_text(value)] for name, value in values]


# Rows


class RowWriter:
    """Writes the rows that follow ``state``, and adds rows with the links, the faults of a peer and the committed index
    of the group as they change."""

    def __init__(self, state: RunState) -> None:
        self._links = state.links.copy()
        self._group = state.group.copy()
        self._faults = {name: peer.faults for name, peer in state.peers.items()}

    def as_json(self, rows: Iterable[Row]) -> Iterator[list[Any]]:
        """Of the next rows, those that pictures use."""
        for row in rows:
            if row[1] in SENT or row[1] in ("timer", "ballot"):
                yield row_as_json(row)
            index = self._group.index
            self._group.take(row)
            if self._group.index != index:
                yield [round(row[0], 6), "group", None, self._group.index]
            elif self._links.take(row):
                yield [round(row[0], 6), "wires", None, self._links.as_lists()]
            elif row[1] == "fault" and row[2] in self._faults:
                faults = self._faults[row[2]] = faults_after(self._faults[row[2]], row[3], row[4])
                yield [round(row[0], 6), "faults", row[2], _faults_as_json(faults)]


def _faults_as_json(faults: PeerFaults) -> dict[str, str]:
    return {verb: label_of(verb, args) for verb, args in faults.items()}


def row_as_json(row: Row) -> list[Any]:
    """``[time, kind, peer, …]``; of many log entries only the last."""
    time, kind, peer, *details = row
    if kind == "timer":
        due, longest = details[0]
        return [round(time, 6), kind, peer, [None, round(due, 4), round(longest, 4)]]
    if kind == "state":
        role, term, leader = details
        return [round(time, 6), kind, peer, shown_role(peer, role, leader), term, leader]
    if kind == "values":
        return [round(time, 6), kind, peer, values_as_json(details[0])]
    if kind == "log":
        start, entries, term, index = details
        skipped = max(0, len(entries) - ENTRIES_SENT)
        return [round(time, 6), kind, peer, start, skipped, entries_as_json(entries[skipped:]), int(term), index]
    return [round(time, 6), *row[1 : DETAILS_SENT.get(kind)]]


def entries_as_json(entries: Iterable[Any]) -> list[Any]:
    """Entries of a log as [term, text]."""
    return [list(entry_of(entry)) for entry in entries]


# Messages


def messages_as_json(sent: Sequence[Sent], recorder: Recorder, brief: bool) -> Frame:
    """These messages, their delays and their fates."""
    numbers = {one[0] for one in sent}
    return {
        "msgs": [message_as_json(one, recorder, brief) for one in sent],
        "late": [late for late in late_as_json(recorder.rows) if late[0] in numbers],
        "fates": [fate_as_json(one[0], *recorder.fates[one[0]]) for one in sent if one[0] in recorder.fates],
    }


def message_as_json(one: Sent, recorder: Recorder, brief: bool) -> list[Any]:
    """[number, sent, arrival, source, destination, kind, term, answer, entries, its text (if ``brief``)]. The answer is
    yes or no; of a message of a user's protocol, it is the only field that is true or false."""
    number, sent, arrival, source, destination, message = one
    term, answer, text = recorded(recorder).outline(message, brief)
    way = [number, round(sent, 6), None if arrival is None else round(arrival, 6), source, destination]
    return [*way, kind_of(message), term, answer, carried(message), text]


def late_as_json(rows: Iterable[Row]) -> list[list[Any]]:
    """Messages that were delayed on their way: [number, when, arrival before, arrival now]."""
    return [[number, round(time, 6), round(before, 6), round(after, 6)] for time, number, before, after in delays(rows)]


def fate_as_json(number: int, fate: str, time: float) -> list[Any]:
    """What became of a message that was not delivered as planned: [number, fate, when]."""
    return [number, fate, round(time, 6)]
