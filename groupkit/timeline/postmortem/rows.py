"""Provides the rows of ``Timeline.downtime``, without importing pandas."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from groupkit.timeline.analysis.downtime.evidence import Evidence
from groupkit.timeline.analysis.downtime.phases import Analysis, analyse
from groupkit.timeline.analysis.fault_calls import fault_labels
from groupkit.timeline.analysis.outages import outages_of
from groupkit.timeline.postmortem import phase_text
from groupkit.timeline.postmortem.words import sentences

if TYPE_CHECKING:
    from groupkit.timeline.recording import Recording


class PhaseRow(NamedTuple):
    """A row of ``Timeline.downtime``."""

    outage: int
    phase: str
    start: float
    end: float
    reason: str
    why: str
    faults: tuple[int, ...]


def downtime_rows(run: Recording) -> list[PhaseRow]:
    """Returns the rows of all outages."""
    evidence = Evidence(run, run.start)
    return phase_rows(run, {label: analyse(evidence, outage) for label, outage in enumerate(outages_of(run))})


def phase_rows(run: Recording, analyses: Mapping[int, Analysis]) -> list[PhaseRow]:
    """Returns the rows of some outages. The keys of ``analyses`` are their labels in ``Timeline.outages``."""
    rows = [row for label, analysis in analyses.items() for row in _rows_of(analysis, label)]
    labels = fault_labels(run, [row.faults for row in rows])
    return [row._replace(faults=tuple(own)) for row, own in zip(rows, labels)]


def _rows_of(analysis: Analysis, label: int) -> Iterator[PhaseRow]:
    """Yields the rows of one outage, with the number of each recorded fault."""
    for phase in analysis.phases:
        why = "".join(sentences([*phase_text.describe(analysis, phase), phase_text.missing_details(analysis)]))
        spans = analysis.evidence.faults.during(phase.start, phase.end, with_benign=True)
        faults = tuple(span.number for span in spans)
        yield PhaseRow(label, phase.kind, phase.start, phase.end, phase.reason, why, faults)
