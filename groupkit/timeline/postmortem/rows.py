"""Provides the rows of ``Timeline.downtime``, without importing pandas."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from groupkit.timeline.analysis.downtime.evidence import Evidence
from groupkit.timeline.analysis.downtime.phases import Analysis, analyse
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
    return [row for label, outage in enumerate(outages_of(run)) for row in phase_rows(analyse(evidence, outage), label)]


def phase_rows(analysis: Analysis, label: int) -> Iterator[PhaseRow]:
    """Yields the rows of one outage, which has this ``label`` in ``Timeline.outages``."""
    for phase in analysis.phases:
        why = "".join(sentences([*phase_text.describe(analysis, phase), phase_text.missing_details(analysis)]))
        spans = analysis.evidence.faults.during(phase.start, phase.end, with_benign=True)
        faults = tuple(span.number for span in spans)
        yield PhaseRow(label, phase.kind, phase.start, phase.end, phase.reason, why, faults)
