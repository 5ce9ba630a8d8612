"""``Stepper``: a protocol by hand, in which each click is one event."""

from __future__ import annotations

import json
from contextlib import suppress
from typing import Any

import traitlets

from groupkit.experiments.explore.manual.stepping import Stepping
from groupkit.timeline.pictures.colours import DARK, LIGHT
from groupkit_widgets import old_kernels
from groupkit_widgets.bundles import bundle
from groupkit_widgets.saved import SavedWidget
from groupkit_widgets.stepper.diagram import colours
from groupkit_widgets.stepper.still import picture
from groupkit_widgets.stepper.view import view


class Stepper(Stepping, SavedWidget):
    """Be the network: a click delivers or loses a message, lets a timer run out, or crashes a peer.

    It takes the arguments of ``explore``, or its result: ``Stepper(result)``. It shows the invariants, the peers, a
    space-time diagram, what the last step did, and what can happen next. Each button is also a method, see
    ``groupkit.Stepping``.
    """

    _esm = bundle("stepper.min.js")
    _css = bundle("stepper.min.css") + colours(LIGHT, ".gk-stepper") + colours(DARK, ".gk-stepper[data-theme=dark]")
    _channel = traitlets.Bool().tag(sync=True)  # whether pages send to the BroadcastChannel named _uid

    def _opened(self) -> None:
        self._hints_asked = 0  # in this position: the first one says how far, the second one which step
        self._pictured: tuple[Any, str] = None, ""  # the steps of the last still picture, and its SVG
        SavedWidget.__init__(self, _channel=old_kernels.needs_channel())
        self.on_msg(Stepper._receive)
        old_kernels.connect(self, self._uid, Stepper._receive)

    def _moved(self) -> None:
        self._hints_asked = 0
        self._show()

    def _show(self, **more: Any) -> None:
        with self._in_time():
            shown = view(self._board, self._positions, self._place) | self._outlook()
        self.send(json.loads(json.dumps({"k": "view", **shown, **more})))

    def _outlook(self) -> dict[str, Any]:
        """Whether the steps have made every violation impossible, and the place to go ``back`` to."""
        step = self._dead_end()
        if not step:
            return {"outlook": "", "back": None}
        if self._positions[step - 1].actions in self._hints:
            return {"outlook": f"Since step {step}, no violation can be reached.{self._doubts()}", "back": step - 1}
        return {"outlook": f"No violation can be reached from here.{self._doubts()}", "back": None}

    def _show_outlook(self) -> None:
        with self._turn:
            with suppress(Exception):  # a mistake that lies ahead is reported at its step, or by a hint
                self._look_ahead()
            self.send({"k": "outlook", **self._outlook()})

    def _receive(self, asked: dict[str, Any], buffers: Any) -> None:
        """Handle a message from a page. Runs on any thread."""
        try:
            match asked:
                case {"do": "open"}:
                    self._show()
                case {"do": "take", "step": str(step)} if step in self.choices:
                    self.take(step)
                case {"do": "take"}:  # a second click, before the page had the answer to the first one
                    self._show()
                case {"do": "go", "steps": int(steps)}:
                    self._go(steps)
                case {"do": "look"}:
                    self._show_outlook()
                case {"do": "hint"}:
                    self._show_hint()
                case {"do": "cell"}:
                    self.send({"k": "cell", "text": self.as_cell(), "page": asked.get("page")})
                case {"do": "save"}:
                    self.send({"k": "still", "data": self._as_output()})
                case _:
                    raise ValueError(f"a stepper cannot do {asked!r}")
        except Exception as error:
            self.send({"k": "error", "text": f"{type(error).__name__}: {error}"})

    def _show_hint(self) -> None:
        hint = self.hint()
        self._hints_asked += 1
        if hint.steps and self._hints_asked > 1:
            self._show(hint=f"{hint.text} Next: {hint.steps[0]}", marked=hint.steps[0])
        else:
            self._show(hint=hint.text + (" Another hint shows the next step." if hint.steps else ""))

    def _still(self) -> tuple[str, str] | None:
        with self._in_time():
            if self._pictured[0] != self._now.actions:
                self._pictured = self._now.actions, picture(self._board, self._positions[: self._place + 1])
            return repr(self), self._pictured[1]
