"""Draws each peer's horizontal line in a space-time diagram, showing its roles, crashes and faults."""

from __future__ import annotations

from matplotlib.patches import Patch

from groupkit.internal.colours import ink_on_term, leader_colour, term_colour
from groupkit.plot.axes import literal
from groupkit.plot.free_labels import FreeLabels
from groupkit.plot.scene import LegendEntry, Scene, StyleOptions, draw_bars, draw_marks
from groupkit.timeline.analysis.period_log import DOWN
from groupkit.timeline.analysis.periods import Band, periods_of
from groupkit.timeline.analysis.spans import RoleSpan
from groupkit.timeline.content.names import short_names

# Line thicknesses, as fractions of a lane's height. "peer" is the role recorded for a node that has none.
THICKNESS = {"leader": 0.2, "candidate": 0.12, "follower": 0.06, "observer": 0.06, "peer": 0.06}
OWN_ROLE = 0.15  # for any other role; thick enough to hold the role's name
FAULT = 0.38  # for the hatching behind a line
HATCHES = ("////", "....", "\\\\\\\\", "xxxx", "||||")
LAST_ROLE = 50  # in pixels: the length drawn for a role that begins just as the run ends, as at a violation
NAME_SHIFTS = range(0, 100, 10)  # in pixels: the candidate positions of a role's name, from the start of the role
FONT_SIZE = 7


def draw_lifelines(scene: Scene, lane_of: dict[str, int]) -> list[LegendEntry]:
    """Draws each peer's line, with its roles, crashes, restarts and faults. Returns the legend entries."""
    colours = _colours_of_own_roles(scene)
    spans = _visible_roles(scene, lane_of)
    for span in spans:
        thickness = THICKNESS.get(span.role, OWN_ROLE)
        style: StyleOptions = {
            "facecolor": term_colour(colours.get(span.role, span.term), scene.theme.dark),
            "linewidth": 0.0,
        }
        if span.role == "leader":
            style |= {"facecolor": leader_colour(span.term, scene.theme.dark)}
        elif span.role == "candidate":
            style |= {"edgecolor": scene.theme.ink, "linewidth": 0.8, "linestyle": (0, (2, 1.5))}
        draw_bars(scene, [(span.start, span.end)], (lane_of[span.peer] - thickness / 2, thickness), zorder=1, **style)
    legend: list[LegendEntry] = []
    for role, colour in colours.items():
        if any(span.role == role for span in spans):
            legend.append(Patch(facecolor=term_colour(colour, scene.theme.dark), label=literal(role)))
    return legend + _draw_faults(scene, lane_of) + _draw_crashes(scene, lane_of)


def name_roles(scene: Scene, lane_of: dict[str, int], labels: FreeLabels) -> None:
    """Writes "leader", or the name of a user-defined role, inside a peer's line wherever the name fits."""
    lane_points = scene.ax.bbox.height / scene.dpi * 72 / (len(lane_of) + 0.2)
    colours = _colours_of_own_roles(scene)
    for span in _visible_roles(scene, lane_of):
        thickness = THICKNESS.get(span.role, OWN_ROLE)
        start, end = scene.clip(span.start, span.end)
        if thickness < OWN_ROLE or thickness * lane_points < FONT_SIZE * 0.7:
            continue
        # If the start of the role is taken, such as by the red line of a violation, the name moves to the right.
        times = [start + scene.seconds(shift) for shift in NAME_SHIFTS]
        times = [time for time in times if scene.fitting([f" {span.role} "], FONT_SIZE, scene.pixels(end - time))]
        if times:
            ink = ink_on_term(colours.get(span.role, span.term), scene.theme.dark)
            ink = scene.theme.paper if span.role == "leader" else ink
            points = [(time, lane_of[span.peer]) for time in times]
            labels.write(span.role, points, [(5, 0)], fontsize=FONT_SIZE, color=ink)


def _visible_roles(scene: Scene, lane_of: dict[str, int]) -> list[RoleSpan]:
    """Returns the visible role intervals of the peers that are up.

    Roles that last until the end of the run are extended so that the most recent one is long enough to see. They are
    all extended to the same time. Otherwise, two simultaneous leaders at a violation would look as if one had succeeded
    the other.
    """
    roles = [span for span in scene.roles if span.role != "down" and span.peer in lane_of]
    newest = max((span.start for span in roles if span.open), default=0.0)
    spans = []
    for span in roles:
        if span.open:
            span = span._replace(end=max(span.end, newest + scene.seconds(LAST_ROLE)))
        if scene.inside(span.start, span.end):
            spans.append(span)
    return spans


def _colours_of_own_roles(scene: Scene) -> dict[str, int]:
    """Maps each user-defined role to a term number whose colour it borrows. Empty if the protocol has terms."""
    if "term" in scene.has:
        return {}
    roles = dict.fromkeys(span.role for span in scene.roles if span.role not in THICKNESS and span.role != "down")
    return {role: number for number, role in enumerate(roles, start=1)}


def _draw_crashes(scene: Scene, lane_of: dict[str, int]) -> list[LegendEntry]:
    down = [band for band in scene.bands(DOWN) if band.label in lane_of]
    for band in down:
        style: StyleOptions = {"facecolor": scene.theme.rule, "linewidth": 0.0}
        draw_bars(scene, [(band.start, band.end)], (lane_of[band.label] - 0.015, 0.03), zorder=0.9, **style)
    crashes: list[tuple[float, float]] = []
    restarts: list[tuple[float, float]] = []
    last_role: dict[str, RoleSpan] = {}
    for span in scene.roles:
        # A peer that is already down at the start of an excerpt, such as ``last()``, crashed before the excerpt. A peer
        # that leaves the group gets no restart marker.
        before, last_role[span.peer] = last_role.get(span.peer), span
        if span.peer not in lane_of:
            continue
        began_earlier = before is None and span.start == scene.timeline.start != 0
        if span.role == "down" and not began_earlier:
            crashes.append((span.start, lane_of[span.peer]))
        elif before is not None and before.role == "down":
            restarts.append((span.start, lane_of[span.peer]))
    legend = draw_marks(scene, crashes, "crash", color=scene.theme.amber, marker="X", markersize=8)
    return legend + draw_marks(scene, restarts, "restart", color=scene.theme.paper, marker="o")


def _draw_faults(scene: Scene, lane_of: dict[str, int]) -> list[LegendEntry]:
    """Hatches a peer's line while it has a fault, such as a slow disk. A separate line would look like another peer."""
    by_verb: dict[str, list[Band]] = {}
    for band, verbs in periods_of(scene.timeline.recorder).faulty(scene.timeline.end, scene.start):
        if band.label in lane_of and scene.inside(band.start, band.end):
            for verb in verbs:
                by_verb.setdefault(verb, []).append(band)
    legend: list[LegendEntry] = []
    for number, (verb, bands) in enumerate(sorted(by_verb.items())):
        hatch = HATCHES[number % len(HATCHES)]
        style: StyleOptions = {"facecolor": "none", "edgecolor": scene.theme.amber, "linewidth": 0.0, "hatch": hatch}
        style["alpha"] = 0.55
        for band in bands:
            draw_bars(scene, [(band.start, band.end)], (lane_of[band.label] - FAULT / 2, FAULT), zorder=0.8, **style)
        peers = short_names(sorted({band.label for band in bands}))
        legend.append(Patch(label=literal(f"{verb.replace('_', ' ')}: {peers}"), **style))
    return legend
