"""What a recorded run of groupkit's Raft has, and one of a user's nodes. Files, frames and pictures ask here."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from groupkit.sim.recorder import Recorder, SavedMessage
from groupkit.sim.verbs import WORLD_VERBS
from groupkit.timeline import schema
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.sentences import reason_code, reason_text
from groupkit.timeline.verbs import DESCRIPTIONS

ATTRIBUTES = ("role", "term", "leader", "log", "committed", "election")  # "election": there are rows about elections
CARRYING = {"append": "entries", "fetched": "entries", "forward": "commands"}
RAFT_MESSAGES = (
    "prevote", "vote", "vote_reply", "append", "heartbeat", "append_reply", "commit", "snapshot", "fetch",
    "fetched", "forward", "forward_reply", "read", "read_reply", "change_voters", "transfer", "refusal", "timeout_now",
    "knock", "hello", "welcome", "proof", "bye",
)  # fmt: skip


class RecordedNodes:
    """The run of a user's protocol."""

    certain: frozenset[str] = frozenset()  # what it has even before the first row about it
    first_role = "peer"
    carrying: Mapping[str, str] = {}  # kind of a message -> its field with entries or commands
    messages: tuple[str, ...] = ()  # the kinds that legends explain; pictures write other kinds beside the message
    verbs = WORLD_VERBS  # its faults
    rows = schema.NODE_ROWS  # the kinds of rows that it records, and how those from a file are checked
    payload = staticmethod(schema.node_payload)  # checks the fields of a message from a file

    def outline(self, message: Any, brief: bool) -> tuple[int | None, bool | None, str]:
        """The term of a message, whether it says yes or no, and (if ``brief``) its text."""
        answers = [value for value in message.payload.values() if type(value) is bool]
        text = f"{kind_of(message)}({message.brief()})" if brief else ""
        return int(message.term) or None, answers[0] if len(answers) == 1 else None, text

    def text_columns(self, messages: Sequence[Any]) -> dict[str, list[str]]:
        """More columns for the frame of these messages."""
        return {"text": [one.brief() for one in messages]}

    def fields(self, message: Any) -> dict[str, Any]:
        """The fields of a message, for the frame with details."""
        return dict(message.payload)


class RecordedRaft:
    """The run of groupkit's Raft. See ``RecordedNodes``."""

    certain = frozenset(ATTRIBUTES)
    first_role = "follower"
    carrying = CARRYING
    messages = RAFT_MESSAGES
    verbs = DESCRIPTIONS
    rows = schema.ROWS
    payload = staticmethod(schema.raft_payload)

    def outline(self, message: Any, brief: bool) -> tuple[int | None, bool | None, str]:
        answer = getattr(message, "granted", getattr(message, "ok", None))
        return int(message.term), answer, message.brief() if brief else ""

    def text_columns(self, messages: Sequence[Any]) -> dict[str, list[str]]:
        return {}

    def fields(self, message: Any) -> dict[str, Any]:
        found = dict(message.payload)
        found.pop("entries", None)  # the frame has their number; the log has the entries
        if "reason" in found:
            found.update(why=reason_text(found["reason"]), reason=reason_code(found["reason"]))
        return found


def recorded(recorder: Recorder) -> RecordedRaft | RecordedNodes:
    """The protocol of a run."""
    return RecordedRaft() if recorder.meta.get("quorum") else RecordedNodes()


def attributes_of(recorder: Recorder) -> frozenset[str]:
    """Which of ``ATTRIBUTES`` the protocol of a run has, and pictures can show. groupkit's Raft has all of them."""
    rows, known = recorder.rows, recorder.meta.get("attributes")
    if known is not None:
        leads = "role" in known and "leader" in seen_in(recorder).roles
        return frozenset([*known, *["leader"] * leads])
    if recorded(recorder).certain or not any(row[1] == "state" for row in rows):
        return frozenset(ATTRIBUTES)
    found = {row[1] for row in rows} & {"log", "committed", "election"}
    for _, kind, _, *details in rows:
        if kind == "state":
            role, term, leader = details
            found |= {"role"} if role not in ("peer", "down") else set()
            found |= {"term"} if term is not None else set()
            found |= {"leader"} if leader is not None or role == "leader" else set()
    return frozenset(found)


def kind_of(message: Any) -> str:
    """The kind of a message as frames and pictures name it: an append without entries is a heartbeat."""
    if message.kind == "append" and _length(message, "entries") == 0:
        return "heartbeat"
    return str(message.kind)


def carried(message: Any) -> int:
    """How many log entries or forwarded commands a message carries."""
    field = CARRYING.get(message.kind)
    return _length(message, field) or 0 if field else 0


def _length(message: Any, field: str) -> int | None:
    """The length of the list in a field; None without such a field. A user's protocol may use these names as well."""
    value = None if type(message) is SavedMessage else getattr(message, field, None)
    if value is None:
        value = message.payload.get(field)
    return len(value) if isinstance(value, tuple | list | range) else None
