"""The messages of a deep storm of a state machine: how the twins differed, or what was compared if they did not."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from groupkit.experiments.storm.arguments import without_partial
from groupkit.experiments.storm.details import Details
from groupkit.experiments.storm.twins.pair import Kind, MakeMachine
from groupkit.experiments.storm.twins.verdict import Finding
from groupkit.internal.wording import counted
from groupkit.plain import short_repr
from groupkit.plain.objects import ITEMS

DETERMINISTIC: Final = "must not use random numbers, the time, or a class attribute or global variable that changes"
EQUAL_SNAPSHOTS: Final = (
    "If clients cannot see this difference, keep caches out of the snapshot, and make sure that equal states produce "
    "equal snapshots. For example, sort each set, and save the rows of a database instead of its file."
)

# For each kind of disturbance: a phrase that says when the twin differed, and advice for the user.
CIRCUMSTANCES: Final = {
    "restart": "after a restart",
    "miss": "after it has lagged, and caught up from a snapshot",
    "read": "after it has answered other queries",
}
ADVICE: Final = {
    "restart": "snapshot() and restore() must keep all state, or rebuild it.",
    "miss": "Raft libraries call restore() on a running machine, so it must replace all state, and clear caches.",
    "read": "A query runs on one server only, so it must not change the state. A cache must not become stale.",
}


def failure_text(make: MakeMachine, finding: Finding) -> str:
    """Describes a failure. The first line says what happened, and later lines give the cause and suggest a fix."""
    trial, difference = finding.trial, finding.difference
    name = getattr(without_partial(make), "__name__", "machine")

    if difference.kind is Kind.SNAPSHOT_ERROR:
        advice = ADVICE["miss"] if trial.disturbance == "miss" else "snapshot() and restore() must work in every state."
        return f"{name}.{difference.original}\n{advice}"

    happened = f"{name}.{_last_call(finding)} {difference.original}"
    if difference.kind is Kind.APPLY_ERROR:
        return f"{happened}\nThat would stop every server. Return an error, or refuse the command in check_command."

    circumstances, causes = _why_twins_differ(finding)
    return "\n".join([f"{happened}, but its twin {difference.twin} {circumstances}", *_with_hints(finding, causes)])


def failure_details(make: MakeMachine, finding: Finding) -> Details | None:
    """Returns the opening of the report for twins that differ. After an exception, ``failure_text`` is used instead."""
    difference = finding.difference
    if difference.kind in (Kind.SNAPSHOT_ERROR, Kind.APPLY_ERROR):
        return None
    circumstances, advice = _why_twins_differ(finding)
    if circumstances == CIRCUMSTANCES["miss"]:
        circumstances = "after catching up from a snapshot"
    name = getattr(without_partial(make), "__name__", "machine")
    return Details(
        headline=f"{name}.{_last_call(finding)} differs {circumstances}",
        seen="Two instances of the machine, the original and its twin, should agree:",
        contrast=(("the original", difference.original), ("its twin", difference.twin)),
        advice=tuple(_with_hints(finding, advice)),
    )


def _with_hints(finding: Finding, advice: list[str]) -> list[str]:
    """Adds the position of the difference to ``advice``, and a hint if only the snapshots differ."""
    difference = finding.difference
    lines = [difference.closer_look, *advice, EQUAL_SNAPSHOTS if difference.kind is Kind.SNAPSHOT else ""]
    return [line for line in lines if line]


def _why_twins_differ(finding: Finding) -> tuple[str, list[str]]:
    """Returns the circumstances under which the twins differ, and lines of advice."""
    trial, difference = finding.trial, finding.difference
    if trial.hash_seeds:
        return "in a process with another hash seed", [
            "apply must not depend on hash(), the order of a set, or anything else that differs between processes."
        ]
    if trial.disturbance is None or not finding.by_disturbance:
        methods = "apply and snapshot" if difference.kind is Kind.SNAPSHOT else "apply"
        return "after the same commands", [f"{methods} {DETERMINISTIC}."]

    lines = []
    if finding.attributes:
        lines.append(f"The difference comes from {attributes_text(finding.attributes)}.")
    lines.append(ADVICE[trial.disturbance])
    if difference.only_order:
        lines.append("Only the order differs. If the order comes from a set, use sorted().")
    elif not finding.attributes and trial.disturbance != "read":
        lines.append("Also look for code that depends on the order of a set, which restore() can change.")
    if difference.kind is Kind.ANSWER:
        lines.append("If this query asks for a server's own statistics, leave it out of queries=.")
    return CIRCUMSTANCES[trial.disturbance], lines


def attributes_text(names: Sequence[str]) -> str:
    """Formats attribute names as they appear in the machine's code, such as "self.rows and self.index"."""
    return " and ".join("the items of self" if name == ITEMS else f"self.{name}" for name in names)


def _last_call(finding: Finding) -> str:
    step = finding.trial.steps[-1]
    if step.verb == "snapshot":
        return "snapshot()"
    method = "query" if step.verb == "query" else "apply"
    return f"{method}({short_repr(step.value)})"


@dataclass(frozen=True, kw_only=True)
class Coverage:
    """What was and was not compared between the twins of one or more deep storms."""

    commands: int = 0
    answers: int = 0
    gaps: frozenset[str] = frozenset()  # Descriptions of what was not compared in this process.
    hash_seeds: bool = False  # Whether results were compared between processes.
    hash_obstacle: str = ""  # Why that comparison could not be made, if it was attempted.

    def __add__(self, other: Coverage) -> Coverage:
        return Coverage(
            commands=self.commands + other.commands,
            answers=self.answers + other.answers,
            gaps=self.gaps | other.gaps,
            hash_seeds=self.hash_seeds or other.hash_seeds,
            hash_obstacle=self.hash_obstacle or other.hash_obstacle,
        )

    def __str__(self) -> str:
        return "\n".join([*self.compared(), *self.not_compared()])

    def compared(self) -> list[str]:
        """Returns a sentence for each kind of comparison that was made."""
        if not self.commands:
            return []

        compared = f"the results of {counted(self.commands, 'command')}"
        if self.answers:
            compared += f" and {counted(self.answers, 'answer')} to queries"
        lines = [
            f"Compared between twins: {compared}, including after restarts and after restore() on a running machine."
        ]
        if self.hash_seeds:
            what = "the results, and the answers at the end" if self.answers else "the results"
            lines.append(f"Compared between processes with different hash seeds: {what}.")
        return lines

    def not_compared(self) -> list[str]:
        """Returns a sentence for each comparison that was not made."""
        if not self.commands:
            return ["Not compared: twins of the machine, since no command was sent."]
        gaps = sorted(self.gaps)
        if self.hash_obstacle:
            gaps.append(f"other hash seeds, since {self.hash_obstacle}")
        elif not self.hash_seeds:
            gaps.append("other hash seeds, which are tried only for seeds 0, 10, 20 and so on")
        return [f"Not compared: {gap}." for gap in gaps]
