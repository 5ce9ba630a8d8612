"""Finds the recorded values that may contain a password, so that a report on the run can mask it."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from typing import Final

from groupkit.internal.secrets import Secrets, except_in_names, secret_strings
from groupkit.plain import short_repr
from groupkit.plain.text import full_repr
from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.recording import Recording

# A report shows only the end of a long run, and each message or state may contain a whole log.
MAX_SEARCHED: Final = 500  # how many of the last messages, and of the last states of nodes, are searched


def recorded_secrets(recorder: Recorder) -> Secrets:
    """Returns the secrets in the requests, responses, printed lines and shown attributes of a run."""
    of_clients, others = texts_in_rows(recorder.rows, recorder)
    return except_in_names(secret_strings([*of_clients, *others]), Recording(recorder).peers)


def texts_in_rows(rows: Iterable[Row], recorder: Recorder) -> tuple[list[str], list[str]]:
    """Returns the texts of the clients' recorded values, and the other texts that may contain a secret."""
    values, texts, states = [], [], []
    for row in rows:
        match row:
            case (_, "call" | "command", _, _, "submitted", (_, requests)):
                values += requests
            case (_, "query", _, _, _, value) | (_, "answer", _, _, value):
                values.append(value)
            case (_, "print", _, text) | (_, "call", _, _, "answered", text):
                texts.append(text)
            case (_, "values", _, state):
                states.append(dict(state))
    values += [result for results in recorder.results.values() for result in results]
    texts += map(full_repr, states[-MAX_SEARCHED:])
    return [short_repr(value, sys.maxsize) for value in values], texts
