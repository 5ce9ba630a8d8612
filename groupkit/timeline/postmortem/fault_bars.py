"""Lists the faults that overlap a card, in order of their start. Repetitions of a fault share one row."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Sequence
from typing import TYPE_CHECKING

from groupkit.timeline.analysis.links import link_names
from groupkit.timeline.postmortem import fault_text
from groupkit.timeline.postmortem.card import FaultBar
from groupkit.timeline.postmortem.words import as_label, code, interval_text, time_text, were

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan


def fault_bars(evidence: Evidence, start: float, end: float) -> tuple[FaultBar, ...]:
    """Returns the bars for the interval from ``start`` to ``end``."""
    simultaneous = defaultdict(list)
    for fault in evidence.faults.during(start, math.inf if end == evidence.run.end else end):
        own_row = fault.number if fault.healed_at else None
        simultaneous[fault.start, fault.end, own_row].append(fault)

    repetitions = defaultdict(list)
    for faults in simultaneous.values():
        for alike in fault_text.grouped(faults):
            repetitions[_label(alike, evidence.peers, start, end)].append(alike[0])

    bars = []
    for label, faults in repetitions.items():
        spans = tuple((max(start, fault.start), max(start, min(end, fault.end))) for fault in faults)
        when = ", ".join(_when(fault, evidence.run.start) for fault in faults)
        bars.append(FaultBar(as_label(label), spans, when))
    return tuple(bars)


def _label(alike: Sequence[FaultSpan], peers: Sequence[str], start: float, end: float) -> str:
    """Returns the label of a bar, which also says if some of the fault's links were healed early."""
    fault, label = alike[0], fault_text.label(alike, peers)
    healed = defaultdict(list)
    for pair, time in fault.healed_at.items():
        if time <= end:
            healed[time].append(pair)
    if not healed:
        return label

    if fault.isolated:
        label = f"isolation of {code(fault.isolated)}"
    if max(healed) <= start:
        remaining = fault.pairs_at(start)
        return f"{label} (partly healed: only {fault_text.link_list(remaining)} {were(link_names(remaining))} cut)"
    repairs = [f"{fault_text.link_list(pairs)} healed at {time_text(time)}" for time, pairs in sorted(healed.items())]
    return f"{label} ({'; '.join(repairs)})"


def _when(fault: FaultSpan, run_start: float) -> str:
    if fault.start == fault.end:
        return f"at {time_text(fault.start)}"
    if fault.start == run_start > 0:  # An excerpt does not record when its first faults began.
        return f"from {time_text(run_start)} or earlier" if fault.end == math.inf else f"until {time_text(fault.end)}"
    return f"from {time_text(fault.start)}" if fault.end == math.inf else interval_text(fault.start, fault.end)
