"""The replay widget: plays a recorded run."""

from __future__ import annotations

import traitlets

from groupkit import Timeline
from groupkit.timeline.analysis.periods import history_of
from groupkit.timeline.pictures import html_page, still
from groupkit_widgets.bundles import bundle
from groupkit_widgets.saved import SavedWidget

LEADERSHIPS = 12  # in the text alternative


class Replay(SavedWidget):
    """Plays a ``Timeline``: ring, commit plot, logs and feed, with controls to move in time.

    Shows the run up to the moment at which the widget was made. It needs no kernel after that.
    ``timeline.to_html(path)`` writes the same as a page of its own.
    """

    _esm = bundle("replay.min.js")
    _css = bundle("replay.min.css")

    _run = traitlets.Unicode().tag(sync=True)

    def __init__(self, timeline: Timeline) -> None:
        if not isinstance(timeline, Timeline):
            raise TypeError(
                f"Replay takes a Timeline, such as cluster.timeline or Timeline.load(path), not {timeline!r}"
            )
        self._timeline = repr(timeline)
        self._picture = _text(timeline), still.still(timeline)
        super().__init__(_run=html_page.data(timeline))

    def __repr__(self) -> str:
        return f"<Replay of {self._timeline}>"

    def _still(self) -> tuple[str, str]:
        return self._picture


def _text(timeline: Timeline) -> str:
    """The run and its leaders in a few lines, for front ends that show neither widgets nor pictures."""
    led = history_of(timeline.recorder).leaderships(timeline.end)
    lines = [
        f"  {one.leader} led{_term(one.term)} from {one.start:.4g} to {one.end:.4g} s" for one in led[:LEADERSHIPS]
    ]
    lines += [f"  … and {len(led) - LEADERSHIPS} more"] if len(led) > LEADERSHIPS else []
    lines += [timeline.note] if timeline.note else []
    return "\n".join([still.headline(timeline), *lines, "(a replay: run the notebook to see it move)"])


def _term(term: int) -> str:
    return f" term {term}" if term else ""
