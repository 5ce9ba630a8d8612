"""Masks passwords in pytest's explanation of a failed assertion about a search, a storm or a linearizability check.

These results mask their own text, but pytest adds the arguments of the call, as in ``where ... = explore(...)``.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from groupkit.check.masking import secrets_in
from groupkit.check.result import LinearizabilityResult
from groupkit.experiments.explore.result import Exploration
from groupkit.experiments.storm.play import Storm
from groupkit.experiments.storm.run_secrets import secrets_of
from groupkit.internal.secrets import Secrets, masked


def mask_assertion(error: AssertionError, values: Iterable[Any]) -> None:
    """Masks the message of ``error`` if one of the test's ``values`` is such a result."""
    results = [value for value in values if isinstance(value, Exploration | Storm | LinearizabilityResult)]
    if results:
        secrets = frozenset[str]().union(*map(_secrets_of_result, results))
        error.args = tuple(masked(part, secrets) if isinstance(part, str) else part for part in error.args)


def _secrets_of_result(result: Exploration | Storm | LinearizabilityResult) -> Secrets:
    if isinstance(result, Exploration):
        return result._secrets_in_requests()
    return secrets_of(result) if isinstance(result, Storm) else secrets_in(result.history)
