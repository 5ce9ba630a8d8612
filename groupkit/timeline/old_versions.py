"""Translates runs that earlier versions recorded: reasons in English, and the arguments of ``partition``."""

from __future__ import annotations

import re
from functools import cache
from typing import TYPE_CHECKING, Any

from groupkit.sim.recorder import Input, Recorder, Row, SavedMessage
from groupkit.timeline.analysis.state import summarise
from groupkit.timeline.schema import rows_of_kind

if TYPE_CHECKING:
    from groupkit.plain import Reason


def translate(recorder: Recorder) -> None:
    """Converts a recorded run to the present form, in place. What is in that form already stays as it is."""
    recorder.rows[:] = map(_translated_row, recorder.rows)
    recorder.inputs[:] = map(_translated_input, recorder.inputs)
    for *_, message in recorder.sent:
        if type(message) is SavedMessage:
            if type(message.payload.get("reason")) is str:
                message.payload["reason"] = early_reason(message.payload["reason"])
        elif type(getattr(message, "reason", None)) is str:
            message.reason = early_reason(message.reason)


def note_failed_reads(recorder: Recorder) -> None:
    """Sets ``meta["lacks_failed_reads"]`` if a query has no answer. For runs from files of format 7 or older.

    These formats have no row for the failure of a query. With the flag, ``analysis/attempts.py`` counts no reads.
    """
    asked = {number for _, _, _, number, _, _ in rows_of_kind(recorder.rows, "query")}
    if asked - {number for _, _, _, number, _ in rows_of_kind(recorder.rows, "answer")}:
        recorder.meta["lacks_failed_reads"] = True


class OldRecorder(Recorder):
    """A recorder that version 0.1.0 pickled. It becomes a ``Recorder`` as soon as it has its attributes."""

    __slots__ = ()

    def __setstate__(self, state: dict[str, Any]) -> None:
        # ``timeline`` must not depend on ``raft``, so this import is local. Each run of version 0.1.0 is one of Raft.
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


def _translated_input(call: Input) -> Input:
    match call:
        case (events, time, "partition", sides) if not isinstance(sides[0], str):  # all sides were one argument
            return events, time, "partition", *sides
        case (events, time, "withdraw", peer, number, outcome, str() as text):  # a client gave up; ``text`` says why
            return events, time, "withdraw", peer, number, outcome, early_reason(text)
    return call


ENDS_WITH_REASON = frozenset({"election", "vote", "unseated", "rivals", "bond", "command"})  # kinds of rows

# The reasons as version 0.1.0 worded them. These texts must never change.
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
    """Returns the code and the values for a reason of version 0.1.0. Text that is not recognised stays as it is."""
    for template, code in EARLY_REASONS.items():
        pattern = re.escape(template).replace(r"\{n\}", r"(\d+)").replace(r"\{\}", "(.+)")
        if matched := re.fullmatch(pattern, text):
            fields = re.findall(r"\{n?\}", template)
            return code, *[int(value) if field == "{n}" else value for field, value in zip(fields, matched.groups())]
    return text
