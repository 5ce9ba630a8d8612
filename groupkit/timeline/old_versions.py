"""Converts runs that were recorded by early versions of groupkit to the current form.

Those versions recorded *reasons* (the causes of events) as English text instead of codes, and recorded all the sides of
a ``partition`` as a single argument.
"""

from __future__ import annotations

import re
from functools import cache
from typing import TYPE_CHECKING, Any

from groupkit.sim.calls import Call, Withdraw
from groupkit.sim.recorder import Input, Recorder, Row, SavedMessage
from groupkit.timeline.analysis.state import summarise
from groupkit.timeline.schema import rows_of_kind

if TYPE_CHECKING:
    from groupkit.plain import Reason


def translate(recorder: Recorder) -> None:
    """Converts a recorded run to the current form, in place. Records that are already in that form are unchanged."""
    recorder.rows[:] = map(_translated_row, recorder.rows)
    recorder.inputs[:] = map(_translated_input, recorder.inputs)
    for *_, message in recorder.sent:
        if type(message) is SavedMessage:
            if type(message.payload.get("reason")) is str:
                message.payload["reason"] = early_reason(message.payload["reason"])
        elif type(getattr(message, "reason", None)) is str:
            message.reason = early_reason(message.reason)


def note_failed_reads(recorder: Recorder) -> None:
    """Sets ``meta["lacks_failed_reads"]`` if any query has no answer. Call this for files in format 7 or older.

    These formats do not record that a query failed. If the flag is set, ``analysis/attempts.py`` ignores all reads.
    """
    asked = {number for _, _, _, number, _, _ in rows_of_kind(recorder.rows, "query")}
    if asked - {number for _, _, _, number, _ in rows_of_kind(recorder.rows, "answer")}:
        recorder.meta["lacks_failed_reads"] = True


class OldRecorder(Recorder):
    """Unpickles a recorder from version 0.1.0. The object becomes a ``Recorder`` once its state is restored."""

    __slots__ = ()

    def __setstate__(self, state: dict[str, Any]) -> None:
        # ``timeline`` must not depend on ``raft``, so this import is local. All runs of version 0.1.0 used the built-in
        # Raft.
        from groupkit.raft.messages import opened

        super().__setstate__({**state, "unpack": opened, "summarise": summarise})
        self.__class__ = Recorder  # type: ignore[assignment]
        translate(self)


def _translated_row(row: Row) -> Row:
    match row:
        case (time, "fault", peer, "kill", (str() as text,)):
            return time, "fault", peer, "kill", (early_reason(text),)
        case (_, kind, *_, str() as text) if kind in ENDS_WITH_REASON:
            return *row[:-1], early_reason(text)
    return row


def _translated_input(recorded: Input) -> Input:
    call = Call.of(recorded)
    match call.verb, call.arguments:
        case "partition", (sides,) if not isinstance(sides[0], str):  # all sides were one argument
            return call._replace(arguments=tuple(sides)).as_input()
        case "withdraw", _ if isinstance(timeout := call.details, Withdraw) and isinstance(timeout.why, str):
            return call._replace(arguments=tuple(timeout._replace(why=early_reason(timeout.why)))).as_input()
    return recorded


ENDS_WITH_REASON = frozenset({"election", "vote", "unseated", "rivals", "bond", "command"})  # kinds of row

# Maps the text that version 0.1.0 recorded to the code of each reason. These texts must never change.
EARLY_REASONS = {  # {n} stands for a number, {} for other text
    "heard nothing from {} for an election timeout": "leader_silent",
    "knows no leader": "no_leader",
    "the election before it had no winner": "no_winner",
    "a majority would vote for it": "pre_vote_won",
    "told to stand now": "timeout_now",
    "its log (term {n}, index {n}) is up to date": "log_up_to_date",
    "its log (term {n}, index {n}) is behind mine (term {n}, index {n})": "log_behind",
    "its term {n} is behind term {n}": "old_term",
    "it voted for {} in term {n}": "voted",
    "it hears from leader {}": "leader_alive",
    "term {n} has a leader, {}": "term_has_leader",
    "it abstains: it is catching up": "catching_up",
    "catching up": "catching_up",
    "it heard from no quorum for an election timeout": "no_quorum",
    "{} leads in term {n} too": "rival_in_term",
    "{} leads with a log that ends at term {n}, index {n}": "rival_log_behind",
    "began as a cluster": "cluster",
    "proved the key to each other": "key_proved",
    "{} came back": "came_back",
    "{} said good-bye": "good_bye",
    "left the group": "left_group",
    "missed {n} heartbeats of {}": "missed_heartbeats",
    "{} went down": "went_down",
    "{} does not authorize {}": "not_authorized",
    "{} no longer authorizes {}": "no_longer_authorized",
    "{} is in another group: they know different keys": "other_key",
    "{} is in another group: their machines differ, {} and {}": "other_machine",
    "{} is in another group: their consensus configurations differ": "other_config",
    "{} was killed": "killed",
    "its machine raised {}": "machine_raised",
    "its disk failed in {}(): {}": "disk_failed",
    "{} found no leader": "no_leader_found",
    "a later command of the same peer overtook it": "overtaken",
    "a leader of term {n} committed other entries in its place": "overwritten",
    "a leader of term {n} committed other entries before its place": "overwritten_before",
    "a snapshot has taken the place of its index": "snapshot_installed",
    "index {n} was acknowledged, then lost to another history": "acknowledged_then_lost",
}


@cache
def early_reason(text: str) -> Reason | str:
    """Converts a reason from version 0.1.0 to a tuple of its code and values. Unrecognised text is returned as is."""
    for template, code in EARLY_REASONS.items():
        pattern = re.escape(template).replace(r"\{n\}", r"(\d+)").replace(r"\{\}", "(.+)")
        if matched := re.fullmatch(pattern, text):
            fields = re.findall(r"\{n?\}", template)
            return code, *[int(value) if field == "{n}" else value for field, value in zip(fields, matched.groups())]
    return text
