"""Builds the report of a storm that passed: what was not checked, how much happened, and what to try next."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from groupkit.cluster.invariant_checks.invariants import name_of
from groupkit.experiments.storm.activity_counts import Activity, count_rows, few_answers, total
from groupkit.experiments.storm.arguments import without_partial
from groupkit.experiments.storm.plan import NodePlan, Plan
from groupkit.experiments.storm.races.race_plan import RacePlan
from groupkit.experiments.storm.report import remarks, settings_text
from groupkit.internal.report_layout import join_sections, labelled
from groupkit.plain.user_code import package_of

if TYPE_CHECKING:
    from groupkit.experiments.storm.play import Storm

TRY_EXPLORE: Final = "Also try groupkit.explore, which can find rare orders of messages that storms miss."
ONLY_SAFETY: Final = "Races check only safety (the invariants, and exceptions in handlers), not settled."


def pass_report(storm: Storm) -> str:
    """Returns the report. It has no counts if the storm was pickled by version 2.2 or earlier."""
    plan, twins, activity = storm.plan, storm.twin_coverage, storm._activity()
    if activity is not None:
        activity = activity._replace(reached=total([activity.reached, *storm.further]))
    opening = [
        *_verdict(storm),
        *([] if activity is None else few_answers(activity.reached)),
        *[f"warning: {doubt}" for doubt in storm.doubt.splitlines()],
        *[f"note: {note}" for note in storm.note.splitlines()],
        *([] if twins is None else twins.not_compared()),
    ]
    closing = [*([] if twins is None else twins.compared()), *_next_steps(storm, activity)]
    closing += [*not_tried(plan.untried if isinstance(plan, NodePlan) else ()), _settings(plan)]
    return join_sections(remarks(opening), labelled(_counts(storm, activity)), remarks(closing))


def not_tried(untried: Sequence[str], retries: str = "retries=True", down: str = "down=1") -> list[str]:
    """Returns the line for ``NodePlan.untried``, if there is one. ``retries`` and ``down`` say how to add these."""
    texts = {"retries": f"retries ({retries})", "down": f"a lasting failure ({down})", "peers": "five peers"}
    return [f"Not tried: {', '.join(texts[name] for name in untried)}."] if untried else []


def _verdict(storm: Storm) -> list[str]:
    plan = storm.plan
    if isinstance(plan, RacePlan):
        return [f"PASSED: the invariants held in {1 + len(storm.further)} races of storm {plan.seed}", ONLY_SAFETY]
    return [f"PASSED: {plan.held} in {'deep ' if plan.deep else ''}storm {plan.seed}"]


def _settings(plan: Plan | NodePlan) -> str:
    label = f"settings of race {plan.race}" if isinstance(plan, RacePlan) else "settings"
    return f"{label}: {settings_text(plan)}"


def _counts(storm: Storm, activity: Activity | None) -> list[tuple[str, str]]:
    if activity is None:
        return []
    return count_rows(names_of_checks(storm), activity.reached, elects=activity.elects)


def names_of_checks(storm: Storm) -> list[str]:
    """Returns the names of the invariants and of the other checks of a storm."""
    plan = storm.plan
    checks = [*map(name_of, plan.invariants), *filter(None, [storm.check])]
    if isinstance(plan, Plan) and plan.quorum == "members":
        checks.append("Raft's safety properties")
    return checks


def _next_steps(storm: Storm, activity: Activity | None) -> Iterator[str]:
    """Suggests the other tests that are possible for this kind of code."""
    plan = storm.plan
    if isinstance(plan, RacePlan):
        yield "Also run ordinary storms and storms with deep=True, which can find different bugs."
        return
    if isinstance(plan, NodePlan) or (not plan.deep and _is_users_class(without_partial(plan.machine))):
        yield f"Also run storms with deep={not plan.deep}, which can find different bugs."
    if isinstance(plan, NodePlan) and plan.setup is None:
        yield "If your network can delay and reorder messages, also run storms with races=True."
    if activity is not None and not (activity.elects or activity.has_adapter):
        yield TRY_EXPLORE


def _is_users_class(machine: object) -> bool:
    return isinstance(machine, type) and package_of(machine) != "groupkit"
