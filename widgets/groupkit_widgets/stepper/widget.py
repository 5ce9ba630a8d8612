"""The ``Stepper`` widget, and the messages that it exchanges with the browser.

A *page* (a browser tab that shows the widget) sends ``{"do": name, ...}``, and ``_receive`` lists the possible names.
After each move, whether it comes from a click or from a cell, the kernel sends the whole position as
``{"k": "view", ...}``.

The user's aim is to reach a violation. The state is kept by the base class, ``Stepping``:

- ``_positions[n]`` is the position after n steps, and its ``actions`` are those steps.
- ``_place`` is the index of the current position, ``_now``.
- ``_start`` is the index from which the page numbers the steps.
- ``_turn`` is a lock. ``_in_time()`` holds it and also enforces a time limit.
"""

from __future__ import annotations

import json
from contextlib import suppress
from typing import Any

import traitlets

from groupkit.experiments.explore.manual.stepping import Stepping, _Glance, _Paused
from groupkit.internal.colours import DARK, LIGHT
from groupkit.internal.wording import counted
from groupkit_widgets import old_kernels
from groupkit_widgets.bundles import bundle
from groupkit_widgets.saved import SavedWidget
from groupkit_widgets.stepper.diagram import colours
from groupkit_widgets.stepper.static_image import picture
from groupkit_widgets.stepper.view import QUICK_SEARCH, view


class Stepper(Stepping, SavedWidget):
    """A widget for running a protocol by hand, one event at a time.

    With each click, you deliver or lose a message, make a timer expire, or crash a peer. The widget shows the
    invariants, the peers, a space-time diagram, the effects of the last step, and the events that can happen next. When
    your own moves break an invariant or make the goal unreachable, it says *Solved*, and shows the fewest moves
    possible if it can determine that number.

    ``Stepper`` takes the same arguments as ``explore``, but some defaults differ. In particular, ``timers`` defaults to
    0. See ``groupkit.Stepping`` for details. To step through a counterexample, pass the result of ``explore`` instead:
    ``Stepper(result)``. You can also pass a ``Situation``, or an answer that a ``Situation`` has returned.

    To control the widget from code, use the methods that it inherits from ``Stepping``: ``take``, ``undo``, ``redo``,
    ``hint`` and ``as_cell``.

    Examples
    --------
    Allow peers to vote twice in a term, and try to elect two leaders:

    >>> from groupkit import Rules
    >>> from groupkit_widgets import Stepper
    >>> Stepper(rules=Rules().without("one_vote_a_term", "pre_vote"), timers=2)
    """

    _esm = bundle("stepper.min.js")
    _css = bundle("stepper.min.css") + colours(LIGHT, ".gk-stepper") + colours(DARK, ".gk-stepper[data-theme=dark]")
    _channel = traitlets.Bool().tag(sync=True)  # Whether pages send through the BroadcastChannel named ``_uid``.

    def _opened(self) -> None:
        """Sets up the widget. ``Stepping.__init__`` calls this once the first position exists."""
        # The number of hints requested in this position. The first gives the distance to a violation, and the second
        # reveals the next step.
        self._hints_asked = 0
        self._last_picture: tuple[Any, str] = None, ""  # The actions shown in the last static image, and its SVG.
        # Only the answer from a ``Situation`` has a ``_story``, which is its summary. If the situation specifies a
        # leader, that leader sends heartbeats immediately, and the answer may begin by losing them. The widget opens at
        # the position after these losses.
        if self._story:
            actions = self._positions[-1].actions
            self._place = self._start = next((n for n, action in enumerate(actions) if action.kind != "lose"), 0)
        # The user's own moves start after all the steps that were passed in.
        self._puzzle = _Glance(self._positions[-1].actions)
        SavedWidget.__init__(self, _channel=old_kernels.needs_channel())
        self.on_msg(Stepper._receive)
        old_kernels.connect(self, self._uid, Stepper._receive)

    def _moved(self) -> None:
        self._hints_asked = 0
        self._send_view()

    def _send_view(self, **extra_fields: Any) -> None:
        with self._in_time():
            shown = view(self._board, self._positions[self._start :], self._place - self._start, self._story)
            shown |= self._outlook() | {"solved": self._solved()}
        self.send(json.loads(json.dumps({"k": "view", **shown, **extra_fields})))

    def _solved(self) -> str:
        """Returns a message such as "Solved in 6 moves." if the user's own moves have reached a violation, else "".

        Moves after the violation began are not counted. The fewest possible moves are also stated, if known.
        """
        given, way = self._puzzle.actions, self._positions[len(self._puzzle.actions) : self._place + 1]
        moves = len(way)
        while moves and (way[moves - 1].violation or self._board.why_goal_unreachable(way[moves - 1], QUICK_SEARCH)):
            moves -= 1
        if not 0 < moves < len(way) or way[0].actions != given or self._now.error:
            return ""
        fewest = self._hints[given].steps if self._is_shortest.get(given) else None
        return f"Solved in {counted(moves, 'move')}." + (f" The fewest possible: {len(fewest)}." if fewest else "")

    def _search_fewest(self) -> bool:
        """Runs one slice of the search for the puzzle's shortest solution. Returns whether to call this again."""
        self._puzzle.resume()
        with suppress(_Paused):
            if self._puzzle.actions not in self._hints:
                self._search(self._positions[len(self._puzzle.actions)], self._puzzle)
            return False
        return self._puzzle.seconds < self._seconds

    def _outlook(self) -> dict[str, Any]:
        """Returns the fields that warn of a dead end, a position from which no violation can be reached.

        ``outlook`` is the warning, or "" if there is none. ``back`` is the position to go back to, or None if unknown.
        """
        step = self._dead_end()  # The index of the first position that is known to be a dead end.
        # None means that no dead end is known. 0 means that no violation was ever reachable, so no step was a wrong
        # move.
        if not step:
            return {"outlook": "", "back": None}
        # ``_hints`` holds the positions that have a known path to a violation. If the previous position is one of them,
        # this step was the wrong move. Otherwise, it may have been an earlier step.
        if step > self._start and self._positions[step - 1].actions in self._hints:
            step -= self._start
            return {"outlook": f"Since step {step}, no violation can be reached.{self._doubts()}", "back": step - 1}
        return {"outlook": f"No violation can be reached from here.{self._doubts()}", "back": None}

    def _send_outlook(self, page: Any) -> None:
        """Runs one slice of a background search, and sends what is known so far.

        The search looks for a dead end or, once the puzzle is solved, for the shortest solution. If ``more`` is true in
        the reply, ``page`` should ask again. This way, a click never waits for more than one slice of the search.
        """
        with self._turn:
            more = False
            with suppress(Exception):  # An error in a future step is reported when that step is taken, or by a hint.
                more = self._search_fewest() if self._solved() else self._look_ahead()
            self.send({"k": "outlook", **self._outlook(), "solved": self._solved(), "more": more, "page": page})

    def _receive(self, request: dict[str, Any], buffers: Any) -> None:
        """Handles a message from a page. May be called on any thread."""
        try:
            match request:
                case {"do": "open"}:
                    self._send_view()
                case {"do": "take", "step": str(step)} if step in self.choices:
                    self.take(step)
                case {"do": "take"}:  # A second click, sent before the page received the reply to the first.
                    self._send_view()
                case {"do": "go", "steps": int(steps)}:
                    self._go(steps)
                case {"do": "go", "place": int(place)}:
                    self._go(self._start + place - self._place)
                case {"do": "look"}:
                    self._send_outlook(request.get("page"))
                case {"do": "hint"}:
                    self._send_hint()
                case {"do": "cell"}:
                    self.send({"k": "cell", "text": self.as_cell(), "page": request.get("page")})
                case {"do": "save"}:
                    self.send({"k": "still", "data": self._as_output()})
                case _:
                    raise ValueError(f"the stepper received an unknown request: {request!r}")
        except Exception as error:
            self.send({"k": "error", "text": f"{type(error).__name__}: {error}"})

    def _send_hint(self) -> None:
        hint = self.hint()
        self._hints_asked += 1
        if hint.steps and self._hints_asked > 1:
            self._send_view(hint=f"{hint.text} Next: {hint.steps[0]}", marked=hint.steps[0])
        else:
            self._send_view(hint=hint.text + (" Another hint shows the next step." if hint.steps else ""))

    def _repr_html_(self) -> None:
        """Returns None, because some front ends would otherwise show the diagram from ``Stepping``, not the widget."""

    def _still(self) -> tuple[str, str] | None:
        with self._in_time():
            drawn_actions, svg = self._last_picture
            if drawn_actions != self._now.actions:
                svg = picture(self._board, self._positions[self._start : self._place + 1])
                self._last_picture = self._now.actions, svg
            return repr(self), svg
