"""Copies the invariants for one run of a storm, and notices if a copy misses changes to its original.

An invariant that is an object, a method or a ``partial`` may remember what it has seen, so each run gets a deep copy.
If the apps, nodes or state machines modify an object that was copied, the invariant cannot see what they do.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from groupkit.cluster.invariant_checks.invariants import NotChecked, copied_invariants, name_of
from groupkit.experiments.explore.models.copies import content
from groupkit.experiments.explore.models.global_state import Outside
from groupkit.experiments.storm.plan import NodePlan, Plan, subjects_of
from groupkit.invariants import stateless
from groupkit.plain.user_code import package_of, under_test


def invariants_for_run(plan: Plan | NodePlan) -> list[Callable[..., Any]]:
    """Returns copies of the plan's invariants, followed by a guard if the code under test can reach an original."""
    copied: dict[int, Any] = {}
    copies = copied_invariants(plan.invariants, copied)
    objects = [check for check, copy in zip(plan.invariants, copies) if copy is not check and not _is_ours(check)]
    if not objects:
        return copies
    originals = [value for key, value in _reachable(plan).items() if key in copied]
    return [*copies, _Unchanged(" or ".join(map(name_of, objects)), originals)] if originals else copies


def _is_ours(check: Any) -> bool:
    return not isinstance(check, partial) and package_of(check) == "groupkit"


def _reachable(plan: Plan | NodePlan) -> dict[int, Any]:
    """Returns the mutable objects that the code under test can reach, keyed by id."""
    subjects = subjects_of(plan)
    return Outside(under_test(subjects), {"the arguments": subjects}).shared


@stateless
class _Unchanged:
    """An invariant that raises ``NotChecked`` when one of ``originals`` changes. The invariant ``name`` has copies."""

    def __init__(self, name: str, originals: Sequence[Any]) -> None:
        self._name, self._originals = name, originals
        self._before = self._contents()

    def _contents(self) -> list[Any]:
        contents = []
        for original in self._originals:
            with suppress(TypeError):  # Its parts that can be compared are among the originals, too.
                contents.append(content(original))
        return contents

    def __call__(self, nodes: Any) -> bool:
        if self._contents() != self._before:
            raise NotChecked(
                f"{self._name} was not checked, because each run calls it on a copy of its object, and the code under "
                "test has changed the original. Use a plain function that reads the object, or read it in the final "
                "check that setup returns"
            )
        return True
