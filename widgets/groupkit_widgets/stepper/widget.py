"""The widget ``Stepper``, and the messages that it exchanges with its page.

A page sends ``{"do": name, ...}``; ``_receive`` has all names. After each move, by a click or by a cell, the kernel
sends the whole position as ``{"k": "view", ...}``.

The user tries to reach a violation. The base class ``Stepping`` keeps the state: ``_positions[n]`` is the position
after n steps, and its ``actions`` are these steps. ``_place`` is the index of the present position, ``_now``. The page
counts steps from the index ``_start``. ``_turn`` is a lock, and ``_in_time()`` holds it with a time limit.
"""

from __future__ import annotations

import json
from contextlib import suppress
from typing import Any

import traitlets

from groupkit.experiments.explore.manual.stepping import Stepping, _Glance, _Paused
from groupkit.internal.colours import DARK, LIGHT
from groupkit.timeline.sentences import counted
from groupkit_widgets import old_kernels
from groupkit_widgets.bundles import bundle
from groupkit_widgets.saved import SavedWidget
from groupkit_widgets.stepper.diagram import colours
from groupkit_widgets.stepper.still import picture
from groupkit_widgets.stepper.view import QUICK_SEARCH, view


class Stepper(Stepping, SavedWidget):
    """Runs a protocol by hand: a click delivers or loses a message, lets a timer run out, or crashes a peer.

    It takes the arguments of ``explore``, or its result: ``Stepper(result)``; also a ``Situation``, or its answer. It
    shows the invariants, the peers, a space-time diagram, what the last step did, and what can happen next. Each button
    is also a method, see ``groupkit.Stepping``. A violation that you reach is *solved*: it shows the fewest moves.
    """

    _esm = bundle("stepper.min.js")
    _css = bundle("stepper.min.css") + colours(LIGHT, ".gk-stepper") + colours(DARK, ".gk-stepper[data-theme=dark]")
    _channel = traitlets.Bool().tag(sync=True)  # whether pages send to the BroadcastChannel named _uid

    def _opened(self) -> None:
        """Sets up the widget. The constructor of ``Stepping`` calls this when the first position is there."""
        self._hints_asked = 0  # in this position. The first hint gives the distance, and the second the next step
        self._last_picture: tuple[Any, str] = None, ""  # the steps of the last still picture, and its SVG
        # Only the answer of a ``Situation`` has a ``_story``, its summary. If the situation names a leader, that leader
        # sends heartbeats at once, and the answer may begin by losing them. The widget opens after these losses.
        if self._story:
            actions = self._positions[-1].actions
            self._place = self._start = next((n for n, action in enumerate(actions) if action.kind != "lose"), 0)
        self._puzzle = _Glance(self._positions[-1].actions)  # the user's own moves begin after all given steps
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
        """Returns after how many moves of the user the present violation began, and the fewest if known; else ""."""
        given, way = self._puzzle.actions, self._positions[len(self._puzzle.actions) : self._place + 1]
        moves = len(way)
        while moves and (way[moves - 1].violation or self._board.why_goal_unreachable(way[moves - 1], QUICK_SEARCH)):
            moves -= 1
        if not 0 < moves < len(way) or way[0].actions != given or self._now.error:
            return ""
        fewest = self._hints[given].steps if self._is_shortest.get(given) else None
        return f"Solved in {counted(moves, 'move')}." + (f" The fewest possible: {len(fewest)}." if fewest else "")

    def _search_fewest(self) -> bool:
        """Searches for a moment for the shortest solution of the puzzle. Returns whether to call it again."""
        self._puzzle.resume()
        with suppress(_Paused):
            if self._puzzle.actions not in self._hints:
                self._search(self._positions[len(self._puzzle.actions)], self._puzzle)
            return False
        return self._puzzle.seconds < self._seconds

    def _outlook(self) -> dict[str, Any]:
        """Returns a sentence if no violation can be reached any more, and the position to go ``back`` to, if known."""
        step = self._dead_end()  # the index of the first position from which a violation is known to be unreachable
        if not step:  # None: no such position is known. 0: no violation was ever reachable, so no step was a mistake
            return {"outlook": "", "back": None}
        # ``_hints`` has the positions with a known path to a violation. If the previous position is among them, exactly
        # this step was the mistake. Otherwise it may have been an earlier step.
        if step > self._start and self._positions[step - 1].actions in self._hints:
            step -= self._start
            return {"outlook": f"Since step {step}, no violation can be reached.{self._doubts()}", "back": step - 1}
        return {"outlook": f"No violation can be reached from here.{self._doubts()}", "back": None}

    def _send_outlook(self, page: Any) -> None:
        """Searches for a moment for a dead end or, once solved, for the fewest moves. Sends what is known.

        With ``more``, the ``page`` should ask again. So a click never waits for more than one slice of the search.
        """
        with self._turn:
            more = False
            with suppress(Exception):  # a mistake that lies ahead is reported at its step, or by a hint
                more = self._search_fewest() if self._solved() else self._look_ahead()
            self.send({"k": "outlook", **self._outlook(), "solved": self._solved(), "more": more, "page": page})

    def _receive(self, request: dict[str, Any], buffers: Any) -> None:
        """Handles a message from a page. Runs on any thread."""
        try:
            match request:
                case {"do": "open"}:
                    self._send_view()
                case {"do": "take", "step": str(step)} if step in self.choices:
                    self.take(step)
                case {"do": "take"}:  # a second click, before the page had the answer to the first one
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
                    raise ValueError(f"a stepper cannot do {request!r}")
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
        """Returns no HTML: some front ends would show the diagram of a ``Stepping`` in place of the widget."""

    def _still(self) -> tuple[str, str] | None:
        with self._in_time():
            drawn_actions, svg = self._last_picture
            if drawn_actions != self._now.actions:
                svg = picture(self._board, self._positions[self._start : self._place + 1])
                self._last_picture = self._now.actions, svg
            return repr(self), svg
