"""Finds the strings and numbers that a failed storm has seen under a secret name, so that its report can mask them."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from groupkit.cluster.invariant_checks.invariants import name_of
from groupkit.internal.secrets import MIN_SECRET_CHARS, Secrets, secret_numbers, secret_strings
from groupkit.nodes.lost_state import LostState
from groupkit.nodes.messages import NodeMessage
from groupkit.plain import short_repr
from groupkit.plain.text import full_repr
from groupkit.timeline.recorded_secrets import MAX_SEARCHED, texts_in_rows

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.experiments.storm.plan import NodePlan, Plan
    from groupkit.experiments.storm.play import Storm
    from groupkit.nodes.shared import Trigger
    from groupkit.sim.recorder import Recorder, Row


def secrets_in_values(values: Iterable[Any]) -> Secrets:
    """Returns the secrets in the user's values, such as commands."""
    return secret_strings(short_repr(value, sys.maxsize) for value in values)


def secrets_in_run(rows: Iterable[Row], recorder: Recorder) -> Secrets:
    """Returns the secrets in the requests, responses, printed lines, messages and shown attributes of a run."""
    of_clients, others = _texts_in_run(rows, recorder)
    return secret_strings([*of_clients, *others])


def secret_numbers_in_run(rows: Iterable[Row], recorder: Recorder) -> Secrets:
    """Like ``secrets_in_run``, but returns the numbers.

    A short number counts only if it is in a request. In a message, it is more likely to be a term or an index.
    """
    of_clients, others = _texts_in_run(rows, recorder)
    long_numbers = {number for number in secret_numbers(others) if len(number) >= MIN_SECRET_CHARS}
    return secret_numbers(of_clients) | long_numbers


def _texts_in_run(rows: Iterable[Row], recorder: Recorder) -> tuple[list[str], list[str]]:
    """Returns the texts of the clients' recorded values, and all other texts that may contain a secret."""
    of_clients, others = texts_in_rows(rows, recorder)
    return of_clients, [*others, *map(full_repr, _last_messages(recorder))]


def secrets_in_triggers(triggers: Sequence[Trigger]) -> Secrets:
    """Returns the secrets that the recorder does not see: in messages to oneself, and in what restarts have lost."""
    messages = [cause for *_, cause in triggers if isinstance(cause, NodeMessage)]
    fields = [message.flat().fields for message in messages[-MAX_SEARCHED:]]
    lost = [cause.values for *_, cause in triggers if isinstance(cause, LostState)]
    return secret_strings(map(full_repr, [*fields, *lost[-MAX_SEARCHED:]]))


def _last_messages(recorder: Recorder) -> Iterator[dict[str, Any]]:
    for *_, message in recorder.sent[-MAX_SEARCHED:]:
        if isinstance(message, NodeMessage):  # The messages of the built-in Raft are not shown.
            yield message.fields


def public_names(plan: Plan | NodePlan, cluster: Cluster) -> list[str]:
    """Returns the names of the peers and of the invariants, which are not masked."""
    return [*(str(peer.id) for peer in cluster), *map(name_of, plan.invariants)]


def secrets_of(storm: Storm) -> Secrets:
    """Returns the secrets of the run, and those in the steps of any machines outside the group."""
    steps = () if storm.twin_trial is None else storm.twin_trial.steps
    of_steps = secrets_in_values([*storm.compared, *[step.value for step in steps]])
    return of_steps if storm.details is None else of_steps | storm.details.secrets
