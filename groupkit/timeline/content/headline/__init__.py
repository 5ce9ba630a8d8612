"""The headline of the figure and of the dashboard: the worst finding of a run, and the lines below it.

For example::

    A leader crash stopped the cluster for 1.2 s                                           <- the worst finding
    3 calls failed.                                                                        <- its cause, and *notes*
    Raft, 5 peers. No acknowledged write was lost. At the end, e leads and 4 of 5 are up.  <- the last line

``headline_of`` finds (``../findings/``), chooses (``../ranking.py``), and only then words. No decision reads a text, so
any sentence can be reworded safely. If a sentence needs a new fact, add a field to its finding.

- ``text.py``: ``Headline``, and the words for lengths of time.
- ``safety.py``, ``service.py``: a function for each kind of finding, with its wordings and its cause.
- ``faults.py``: the names of faults in a sentence.
- ``last_line.py``: what ran, and how it ended.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, assert_never

from groupkit.timeline.analysis.outage_causes import listed
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.content.findings import Finding, Findings, SafetyFinding, Window, findings_of
from groupkit.timeline.content.findings.rivals import Rivalry
from groupkit.timeline.content.findings.safety import DivergedLeaders, LackingLeader, LostWrites, Violated
from groupkit.timeline.content.findings.service import Calm, LastingOutage, PastOutages, Stuck
from groupkit.timeline.content.findings.slowdowns import Slowdown
from groupkit.timeline.content.headline import safety, service
from groupkit.timeline.content.headline.last_line import SAFE, ending_text, protocol_text
from groupkit.timeline.content.headline.text import Headline, sentences
from groupkit.timeline.content.ranking import worst_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.sentences import counted, reason_text

# Pickled figures look for ``Headline`` in this module.
__all__ = ["SAFE", "Headline", "headline_of"]

MAX_LISTED_PROPERTIES: Final = 3  # More violated properties are only counted.


def headline_of(
    run: Recording, start: float | None = None, end: float | None = None, *, is_live: bool = False
) -> Headline:
    """Returns the headline of a run, or of a window of it. If it ``is_live``, it leaves out what changes quickly."""
    window = Window.of(run, start, end)
    found = findings_of(window)
    worst = worst_of(found)

    if isinstance(worst, Slowdown) and (found.past_outages or found.lasting_outage):
        headline = service.slowdown_above_outages(worst)
    else:
        headline = _worded(worst, window, is_live)

    others = [_aside(other, window, is_live) for other in _also_named(found, worst)]
    notes = sentences(*others, *_notes(found, worst, window))
    return headline._replace(
        cause=sentences(headline.cause, notes),
        notes=notes,
        protocol=protocol_text(run, found.ending.peers),
        safe=SAFE if found.is_safe else "",
        ending=ending_text(found.ending, window),
    )


def _worded(finding: Finding, window: Window, is_live: bool = False) -> Headline:
    """Returns the headline of one finding, without notes and without the last line."""
    match finding:
        case LostWrites():
            return safety.lost_writes(finding)
        case Violated():
            return safety.violated(finding)
        case DivergedLeaders():
            return safety.diverged_leaders(finding)
        case Rivalry():
            title = periods_of(window.run.recorder).past.title or "leader"
            return safety.rivalry(finding, title, is_live)
        case LackingLeader():
            return safety.lacking_leader(finding)
        case LastingOutage():
            return service.lasting_outage(finding, is_live)
        case PastOutages():
            return service.past_outages(finding, is_live)
        case Slowdown():
            return service.slowdown(finding)
        case Stuck():
            return service.stuck(finding, is_live)
        case Calm():
            return service.calm(finding, window, is_live)
        case _:
            assert_never(finding)


def _aside(finding: Finding, window: Window, is_live: bool) -> str:
    """Returns the sentence of a finding that stands below the headline."""
    if is_live and isinstance(finding, LastingOutage) and finding.earlier.number:
        return service.current_outage(finding)
    return _worded(finding, window, is_live).texts[0]


def _also_named(found: Findings, worst: Finding) -> Iterator[Finding]:
    """Yields the other findings that get a sentence below the headline."""
    if not isinstance(worst, SafetyFinding):  # Outages would distract from such a finding.
        if found.lasting_outage and found.lasting_outage is not worst:
            yield found.lasting_outage
        if found.past_outages and not _includes_past_outages(worst):
            yield found.past_outages._replace(held_up=None)  # The sentence is only about the outages.
        if found.slowdown and found.slowdown is not worst:
            yield found.slowdown

    if found.lacking_leader and found.lacking_leader is not worst:
        yield found.lacking_leader


def _includes_past_outages(finding: Finding) -> bool:
    if isinstance(finding, Stuck):
        return finding.shared_outage is not None
    return isinstance(finding, PastOutages | LastingOutage)


def _notes(found: Findings, worst: Finding, window: Window) -> Iterator[str]:
    """Yields a sentence for each further fact that is worth knowing beside the worst finding."""
    if found.self_stop:
        yield f"Peer {found.self_stop.peer} stopped by itself: {reason_text(found.self_stop.args[0])}"
    if found.failed_calls:
        yield f"{counted(found.failed_calls, 'call', ',')} failed"
    if found.harmless_transfers and not found.past_outages and not isinstance(worst, SafetyFinding):
        yield f"No write failed in {counted(found.harmless_transfers, 'planned transfer')}"

    if found.also_violated and worst is found.damage:
        if len(found.also_violated) <= MAX_LISTED_PROPERTIES:
            yield f"Also violated: {listed(found.also_violated)}"
        else:
            yield f"Also violated: {counted(len(found.also_violated), 'other property')}"

    # A window must not hide the damage before it, unless its own headline has damage of the same kind.
    if found.damage_so_far and type(found.damage_so_far) is not type(worst):
        yield f"Before this: {_worded(found.damage_so_far, window).texts[0]}"
