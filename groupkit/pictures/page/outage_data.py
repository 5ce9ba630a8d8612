"""Builds the ``outages`` entry of a frame (see ``json_data.py``): what a chart shows about the problems in a run.

Any of this data can be revised by later events.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import pairwise
from typing import Any, Final

from groupkit.timeline.analysis.branches import Branch
from groupkit.timeline.analysis.derived_rows import has_diverged, losses_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.content.band import Band
from groupkit.timeline.content.bands import newest_bands, sentence_of
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.bars.reverts import lost_labels
from groupkit.timeline.content.bars.run_bars import run_bars_of
from groupkit.timeline.content.bars.titles import title_bars
from groupkit.timeline.content.chart import falls_of
from groupkit.timeline.content.findings.requests import own_requests_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.incident_views import incidents_as_json
from groupkit.timeline.content.user_calls import user_calls_of
from groupkit.timeline.recording import Recording

MAX_BRANCH_STEPS: Final = 500  # A line with more steps than this is downsampled for the browser.


def outages_as_json(run: Recording, most: int | None = None) -> dict[str, Any]:
    """Returns a dict with the following keys.

    - ``bands``: the outages, and the client waits that are marked in the chart, sorted by start time. See ``Band``.
    - ``lingering``: ``[start, end, band]`` for each interval in which a client was still waiting after an outage, but
      too briefly to be marked. ``band`` describes the client's whole wait.
    - ``headline``: the headline of the whole run.
    - ``sentence``: the summary below the chart, as ``[lead, band]`` for each of its lines. See ``sentence_of``.
    - ``titled``: the bars from ``title_bars``, as ``[subject, start, end, style, term, labels, colour, leader]``.
    - ``falls``: the arrows that mark lost writes, as ``[time, index before, index after, labels]``.
    - ``branches``: the histories that conflict with the group's.

    A live widget passes ``most``. Only that many of the newest falls, branches and bands of each kind are then
    included, plus any bands that are still open. There are also three more keys, with which its chart follows the run:

    - ``incidents``: see ``incidents_as_json``.
    - ``user_faults``: how many faults and repairs the user has caused.
    - ``stale_reads``: ``[time, peer]`` for the newest of the user's reads that were stale.
    """
    newest = slice(-most if most else 0, None)
    found = newest_bands(run, most)
    bands = found.in_chart()
    falls = falls_of(run, run_bars_of(run.recorder).reverts.bars[newest])
    may_branch = losses_of(run.recorder) or has_diverged(run.recorder)
    branches = present_of(run.recorder).branches.between(run.start, run.end) if may_branch else []
    return {
        **({} if most is None else _for_live_chart(run, bands)),
        "bands": [band.json for band in bands],
        "lingering": [part for wait in found.lingering for part in wait.parts_json],
        "headline": headline_of(run, is_live=True).as_json(),
        "sentence": [[lead, band and band.json] for lead, band in sentence_of(run, bands)],
        "titled": [_title_as_json(bar) for bar in title_bars(run, math.inf)],
        "falls": [[round(fall.time, 6), fall.before, fall.after, lost_labels(fall.lost)] for fall in falls],
        "branches": [_branch_as_json(branch) for branch in branches[newest]],
    }


def _for_live_chart(run: Recording, bands: Sequence[Band]) -> dict[str, Any]:
    return {
        "incidents": incidents_as_json(run, bands),
        "user_faults": user_calls_of(run).faults_until(run.end),
        "stale_reads": [[round(read.end, 6), read.peer] for read in own_requests_of(run.recorder).stale_reads],
    }


def _rounded(time: float) -> float | None:
    return None if math.isinf(time) else round(time, 6)


def _title_as_json(bar: Bar) -> list[Any]:
    return [
        bar.subject,
        round(bar.start, 6),
        _rounded(bar.end),
        bar.style,
        bar.term,
        bar.labels,
        bar.colour,
        bar.leader,
    ]


def _branch_as_json(branch: Branch) -> dict[str, Any]:
    """Converts a ``Branch`` to the JSON form that ``js/chart/geometry.js`` expects."""
    peers = sorted(branch.peers.items())
    return {
        "shared": branch.shared,
        "line": _samples(*branch.line),
        "end": _rounded(branch.end),
        "peers": [[name, _rounded(until), _rounded(branch.joined[name])] for name, until in peers],
        "moved": branch.moved and [_rounded(time) for time in branch.moved],
        "instead": branch.instead and _samples(*branch.instead),
    }


def _samples(times: Sequence[float], indexes: Sequence[int]) -> list[list[float | None]]:
    kept = sorted({*range(0, len(times), math.ceil(len(times) / MAX_BRANCH_STEPS)), len(times) - 1})
    line = [[_rounded(times[0]), indexes[0]]]
    # If steps were skipped, the sample gets a third item: the time at which the line starts rising towards it.
    for before, step in pairwise(kept):
        since = [_rounded(times[before + 1])] if step > before + 1 else []
        line.append([_rounded(times[step]), indexes[step], *since])
    return line
