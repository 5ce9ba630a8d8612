"""Writes the caption for one event that *Step* has run: its cause, followed by its effects.

The effects are worded as in the feed. The feed has no sentences for messages and timers, so those are defined here.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from groupkit.internal.wording import counted
from groupkit.plain import cut
from groupkit.raft import messages as raft
from groupkit.sim.recorder import Row, Sent
from groupkit.timeline.content.feed import FeedWriter, is_in_feed
from groupkit.timeline.place_names import named_peers
from groupkit.timeline.protocols import kind_of
from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import feed_sentence

MAX_EFFECTS: Final = 3  # in one caption
MAX_MESSAGE_LENGTH: Final = 90  # characters, for a message of a user's node
# The feed omits most rows of these kinds as routine, but they are what a single step usually does.
DETAIL_KINDS: Final = frozenset({"state", "vote", "log", "committed", "applied", "answer"})
# For some kinds of row in the feed, the kind of detail that would add nothing to its sentence.
IMPLIED_KINDS: Final = {
    **dict.fromkeys(("vote", "election", "defeated", "unseated", "fault"), "state"),
    "discard": "log",
    "command": "committed",
}
LOSS_REASONS: Final = {"down": "it is down", "cut": "the link is cut", "no bond": "their bond has ended"}


@dataclass(frozen=True)
class Arrival:
    """A message at the end of its way. ``obstacle`` is "" if it was delivered, and otherwise "frozen" or its fate."""

    number: int
    src: str
    dst: str
    message: Any
    obstacle: str


def effects_of(rows: Sequence[Row], feed: FeedWriter) -> list[str]:
    """Returns the sentences for the ``rows`` of one event. ``feed`` must have taken all earlier rows."""
    details = DETAIL_KINDS - {IMPLIED_KINDS.get(row[KIND]) for row in rows if is_in_feed(row)}
    sentences: list[str] = []
    for row in rows:
        if len(sentences) > MAX_EFFECTS:  # A single event can commit thousands of writes.
            break
        line_count = len(feed.as_json(by_place=False))
        feed.take(_with_reflexive_reason(row))
        new_lines = feed.as_json(by_place=False)[line_count:]
        sentences += [text for _, _, _, text, *_ in new_lines]
        if row[KIND] in details and not (new_lines or is_in_feed(row)):
            sentences.append(_detail_sentence(row))
    return sentences if len(sentences) <= MAX_EFFECTS else [*sentences[:MAX_EFFECTS], "and more"]


def _detail_sentence(row: Row) -> str:
    """Returns the feed's sentence, except for new entries, where "the last of term 2" reads as a term's end."""
    match row:
        case (_, "log", peer, first_index, entries, last_term, _) if entries:
            if len(entries) == 1:
                return f"{peer} logged 1 entry of term {last_term} at index {first_index}"
            indexes = f"{first_index}–{first_index + len(entries) - 1}"
            return f"{peer} logged {len(entries)} entries at indexes {indexes}, up to term {last_term}"
    return feed_sentence(row)


def _with_reflexive_reason(row: Row) -> Row:
    """Returns ``row``, changed so that a candidate's refusal says "it voted for itself" rather than its own name."""
    match row:
        case (_, "vote", peer, _, _, _, _, ("voted", choice, term)) if choice == peer:
            return *row[:-1], ("voted", "itself", term)
    return row


def caption(cause: Arrival | str, effects: Sequence[str], sent: Sequence[Sent]) -> str:
    """Describes an event. Its ``cause`` is a message, a sentence about a timer, or "" if it is not known."""
    if isinstance(cause, Arrival) and isinstance(cause.message, raft.Message):
        clauses = _raft_clauses(cause, effects, sent)
    elif isinstance(cause, Arrival):
        clauses = [_arrival_text(cause), *effects, *_sending_texts(sent)]
    elif effects and all(isinstance(message, raft.Message) for *_, message in sent):
        clauses = [cause, *effects]  # Raft's own sentences, such as "a starts an election", imply the messages.
    else:
        clauses = [cause, *effects, *_sending_texts(sent)]
    return "; ".join(filter(None, clauses))


def described_messages(arrival: Arrival | None, effects: Sequence[str], sent: Sequence[Sent]) -> list[int]:
    """Returns the numbers of the messages that the caption of an event is about, the most important first.

    If the caption says how a Raft peer has answered, as in "b refused e", it is about the reply, not the request.
    """
    numbers = [number for number, *_ in sent]
    if arrival is None:
        return numbers
    if sent and (_is_vote_decision(arrival, effects) or _refusal_in(sent)):
        return numbers
    return [arrival.number, *(number for number, *_ in _without_acknowledgements(sent))]


def _is_vote_decision(arrival: Arrival, effects: Sequence[str]) -> bool:
    return isinstance(arrival.message, raft.Vote) and bool(effects)


def _refusal_in(sent: Sequence[Sent]) -> raft.AppendReply | None:
    return next((reply for *_, reply in sent if isinstance(reply, raft.AppendReply) and not reply.ok), None)


def _without_acknowledgements(sent: Sequence[Sent]) -> list[Sent]:
    return [record for record in sent if not isinstance(record[-1], raft.AppendReply)]


def _raft_clauses(arrival: Arrival, effects: Sequence[str], sent: Sequence[Sent]) -> list[str]:
    """Describes the arrival of a message of groupkit's Raft. A routine reply is not mentioned."""
    if _is_vote_decision(arrival, effects):
        return list(effects)  # The sentence of a vote names both peers, and gives the reason.
    if (refusal := _refusal_in(sent)) is not None:
        return [_refusal_text(arrival, refusal), *effects]
    return [_arrival_text(arrival), *(effects or _sending_texts(_without_acknowledgements(sent)))]


def _refusal_text(arrival: Arrival, reply: raft.AppendReply) -> str:
    if reply.term > arrival.message.term:
        reason = f"term {arrival.message.term} is behind term {reply.term}"
    else:
        reason = f"their logs do not match at index {reply.index}"
    return f"{arrival.dst} refuses {_noun(arrival.message)} from {arrival.src}: {reason}"


def _arrival_text(arrival: Arrival) -> str:
    src, dst, message = arrival.src, arrival.dst, arrival.message
    subject = f"{_noun(message)} from {src}"
    if arrival.obstacle == "frozen":
        return f"{dst} is frozen, so it does not yet handle {subject}"
    if arrival.obstacle:
        reason = LOSS_REASONS.get(arrival.obstacle, "the message was lost")
        return f"{dst} does not receive {subject}: {reason}"

    match message:
        case raft.VoteReply(pre=True, granted=granted):
            return f"{dst} learns that {src} {'would' if granted else 'would not'} vote for it"
        case raft.VoteReply(granted=granted):
            return f"{dst} learns that {src} {'voted' if granted else 'refused to vote'} for it"
        case raft.AppendReply(ok=True, index=index) if index:
            return f"{dst} learns that {src} has everything up to index {index}"
        case raft.Message():
            return f"{dst} receives {subject}"
    # A user's node gives no reasons, so show the fields that it had to go by.
    return f"{dst} receives {cut(f'{message.kind}({message.brief()})', MAX_MESSAGE_LENGTH)} from {src}"


def _sending_texts(sent: Sequence[Sent]) -> list[str]:
    """Returns a sentence such as "a sends a heartbeat to b and c" for each sender."""
    receivers: dict[str, dict[str, list[str]]] = {}  # by sender, and then by message
    for _, _, _, src, dst, message in sent:
        names = receivers.setdefault(src, {}).setdefault(_noun(message), [])
        if dst not in names:
            names.append(dst)

    sentences = []
    for src, by_noun in receivers.items():
        parts = [f"{noun} to {named_peers(names)}" for noun, names in by_noun.items()]
        sentences.append(f"{src} sends {', and '.join(parts)}")
    return sentences


def _noun(message: Any) -> str:
    """Returns what a sentence calls a message. For a user's node, this is the kind that the user has chosen."""
    match message:
        case raft.PreVote():
            return "a pre-vote request"
        case raft.Vote():
            return "a vote request"
        case raft.VoteReply(granted=False) | raft.AppendReply(ok=False) | raft.ForwardGap() | raft.Refusal():
            return "a refusal"
        case raft.VoteReply(pre=pre):
            return "a pre-vote" if pre else "a vote"
        case raft.Append(entries=entries):
            return counted(len(entries), "entry") if entries else "a heartbeat"
        case raft.AppendReply() | raft.ForwardReply():
            return "an acknowledgement"
        case raft.Commit(commit=index):
            return f"the commit index {index}"
        case raft.Forward(commands=commands):
            return counted(len(commands), "forwarded command")
        case raft.Read():
            return "a request for a read index"
        case raft.ReadReply(index=index):
            return f"the read index {index}"
        case raft.Snapshot(index=index):
            return f"a snapshot up to index {index}"
        case raft.Message(kind=kind):
            return f"a {kind} message"
    return kind_of(message)
