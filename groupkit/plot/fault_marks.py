"""Faults in a space-time diagram."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from groupkit.plot.axes import literal
from groupkit.plot.scene import Entry, Look, Scene, bars
from groupkit.timeline.analysis.faults import Fault, faults
from groupkit.timeline.analysis.periods import Band, history_of
from groupkit.timeline.figure.bars import short_names
from groupkit.timeline.verbs import CUTTING

if TYPE_CHECKING:
    pass

FAULT_DASHES = ("-", ":", "--", "-.", (0, (1, 3)))
BAR = 0.018  # the height of a bar along the time axis, as a share of the axes' height


def axis_bars(at: Scene, stretches: Iterable[tuple[float, float]], lane: int, colour: str, label: str) -> Patch:
    """Thin bars along the time axis for a state that lasts, in a lane above others. Returns an entry for the legend."""
    wide = [(start, max(end, start + at.seconds(2))) for start, end in stretches]
    bars(at, wide, (lane * BAR * 1.4, BAR), full=True, facecolor=colour, linewidth=0, zorder=1.2)
    return Patch(facecolor=colour, linewidth=0, label=label)


def draw_cuts(at: Scene, label: bool = True, y: float = BAR * 1.4) -> list[Entry]:
    """A bar along the time axis while links are cut, with the verb and the sides. Returns entries for the legend."""
    cuts = [f for f in faults(at.rows, at.peers, at.timeline.end) if f.verb in CUTTING and at.inside(f.start, f.end)]
    if not cuts:
        return []
    legend = axis_bars(at, [(f.start, f.end) for f in cuts], 0, at.theme.faint, "links cut")
    named: list[list[Fault]] = []
    for fault in cuts if label else ():
        if named and at.pixels(fault.start - max(at.start, named[-1][0].start)) < 8:
            named[-1].append(fault)  # at about the same moment: one label for all of them
        else:
            named.append([fault])
    for place, several in enumerate(named):
        until = min([max(f.end for f in several), *(later[0].start for later in named[place + 1 :])])
        fitting_text(at, several[0].start, until, [cuts_text(several), several[0].verb, "cut"], y, at.theme.ink)
    return [legend]


def draw_peer_faults(at: Scene, place: dict[str, int] | None = None) -> list[Entry]:
    """A line while a peer has a fault with a label, such as a slow disk: beside its lane in ``place``, or else at the
    top of the axes. Returns an entry for each verb, with its peers."""
    by_verb: dict[str, list[Band]] = {}
    for band, labels in history_of(at.timeline.recorder).faulty(at.timeline.end, at.start):
        for verb in labels if at.inside(band.start, band.end) else ():
            by_verb.setdefault(verb, []).append(band)
    legend: list[Entry] = []
    for number, (verb, found) in enumerate(sorted(by_verb.items())):
        look: Look = {"color": at.theme.accent, "linewidth": 2, "linestyle": FAULT_DASHES[number % len(FAULT_DASHES)]}
        for band in found:
            times = at.clip(band.start, band.end)
            if place is not None and band.label in place:
                at.ax.plot(times, [place[band.label] + 0.45 - 0.08 * number] * 2, scaley=False, **look)
            else:
                at.ax.plot(times, [0.985 - 0.02 * number] * 2, transform=at.ax.get_xaxis_transform(), **look)
        peers = short_names(sorted({band.label for band in found}))
        legend.append(Line2D([], [], label=literal(f"{verb.replace('_', ' ')}: {peers}"), **look))
    return legend


def cuts_text(cuts: Sequence[Fault]) -> str:
    """``isolated: a b`` of several peers; other faults one after the other."""
    if all(f.verb == "isolate" for f in cuts):
        return f"isolated: {short_names(sorted(str(f.peer) for f in cuts))}"
    return "; ".join(dict.fromkeys(cut_text(f.verb, f.peer, f.args) for f in cuts))


def cut_text(verb: str, peer: str | None, args: Sequence[Any]) -> str:
    """``split: a b | c d e``, ``cut: a – b``, ``isolated: e``."""
    if verb == "partition":
        return f"split: {' | '.join(short_names(sorted(side)) for side in args)}"
    if verb == "isolate":
        return f"isolated: {peer}"
    return f"cut: {peer} {'→' if args[1:] else '–'} {args[0]}"


def fitting_text(at: Scene, start: float, end: float, choices: Sequence[str], y: float, colour: str) -> None:
    """Write the first of ``choices`` that fits into a stretch of time, at ``y`` (a share of the axes' height)."""
    left, right = at.clip(start, end)
    if text := at.fitting(choices, 8, at.pixels(right - left)):
        look: Look = {"ha": "left", "va": "bottom", "color": colour, "fontsize": 8}
        at.ax.text(left + at.seconds(3), y, literal(text), transform=at.ax.get_xaxis_transform(), **look)
