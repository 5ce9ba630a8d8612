"""Marks network partitions and other *cuts* (faults that disconnect links) along a space-time diagram's time axis."""

from __future__ import annotations

from collections.abc import Sequence

from matplotlib.patches import Patch

from groupkit.plot.axes import literal
from groupkit.plot.scene import LegendEntry, Scene, StyleOptions, draw_bars
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.faults import Fault, faults
from groupkit.timeline.analysis.links import link_names
from groupkit.timeline.content.names import short_names, sides_label
from groupkit.timeline.verbs import CUTTING, DISABLING, word_of

BAR = 0.018  # the height of a bar on the time axis, as a fraction of the height of the axes
LABEL_Y = BAR * 1.4  # the y position of the label above such a bar


def draw_cuts(scene: Scene) -> list[LegendEntry]:
    """Draws a labelled bar on the time axis for each period in which links are cut. Returns the legend entries."""
    all_faults = faults(scene.rows, scene.peers, scene.timeline.end, Latencies.from_meta(scene.timeline.meta))
    cuts = [fault for fault in all_faults if fault.verb in CUTTING and scene.inside(fault.start, fault.end)]
    if not cuts:
        return []
    periods = [(cut.start, max(cut.end, cut.start + scene.seconds(2))) for cut in cuts]  # at least 2 pixels wide
    draw_bars(scene, periods, (0.0, BAR), full=True, facecolor=scene.theme.amber, linewidth=0, zorder=1.2)
    groups = _at_same_moment(scene, cuts)
    for number, group in enumerate(groups):
        later_starts = [later[0].start for later in groups[number + 1 :]]
        until = min([max(cut.end for cut in group), *later_starts])
        _write_fitting(scene, group[0].start, until, [_cuts_text(group), group[0].called, "cut"])
    return [Patch(facecolor=scene.theme.amber, linewidth=0, label="links cut")]


def _at_same_moment(scene: Scene, cuts: Sequence[Fault]) -> list[list[Fault]]:
    """Groups cuts that begin within a few pixels. Each group gets one label."""
    groups: list[list[Fault]] = []
    for cut in cuts:
        if groups and scene.pixels(cut.start - max(scene.start, groups[-1][0].start)) < 8:
            groups[-1].append(cut)
        else:
            groups.append([cut])
    return groups


def _cuts_text(cuts: Sequence[Fault]) -> str:
    """Returns one label for several cuts: either a merged one, such as ``isolated: a b``, or their labels joined."""
    verb = cuts[0].verb
    if verb in DISABLING and all(cut.verb == verb for cut in cuts):
        return f"{word_of(verb)}: {short_names(sorted(str(cut.peer) for cut in cuts))}"
    return "; ".join(dict.fromkeys(map(_cut_text, cuts)))


def _cut_text(cut: Fault) -> str:
    """Returns a label such as ``split: a b | c d e``, ``isolated: e`` or ``cut: a–b``."""
    if cut.scope:
        members = cut.scope.label
    elif cut.verb == "partition":
        members = sides_label(cut.args, cut.places)
    elif cut.verb in DISABLING:
        members = str(cut.peer)
    else:
        members = ", ".join(link_names(cut.all_pairs))
    return f"{word_of(cut.called)}: {members}"


def _write_fitting(scene: Scene, start: float, end: float, choices: Sequence[str]) -> None:
    """Writes the first of ``choices`` that fits between ``start`` and ``end``, just above the bar."""
    left, right = scene.clip(start, end)
    if text := scene.fitting(choices, 8, scene.pixels(right - left)):
        style: StyleOptions = {"ha": "left", "va": "bottom", "color": scene.theme.ink, "fontsize": 8}
        # The red line of a violation passes behind the label.
        style |= {"zorder": 8, "bbox": {"facecolor": scene.theme.paper, "edgecolor": "none", "pad": 0}}
        scene.ax.text(
            left + scene.seconds(3), LABEL_Y, literal(text), transform=scene.ax.get_xaxis_transform(), **style
        )
