"""``Tab``: simulates a browser tab with plots and dashboards, by running their JavaScript in Node.js."""

import itertools
import json
from collections import deque
from pathlib import Path

import pytest

from groupkit_widgets import TimelinePlot
from tests.page import ask_node

SCRIPT = Path(__file__).parents[2] / "js" / "linked_page.js"
TABS = itertools.count()


class Tab:
    """A browser tab. Messages wait in both directions until ``settle``, as they do while the kernel is busy."""

    def __init__(self, **widgets):
        self.number, self.widgets, self.shown = next(TABS), widgets, {}
        self.to_page = deque()
        self.to_kernel = deque((name, {"do": "open", "page": name}) for name in widgets)
        for name, widget in widgets.items():
            widget.send = lambda message, name=name: self.to_page.append((name, json.loads(json.dumps(message))))
        self.deliver()

    def do(self, name, **step):
        is_plot = isinstance(self.widgets[name], TimelinePlot)
        self.shown = ask_node({"tab": self.number, "name": name, "isPlot": is_plot, **step}, SCRIPT)
        self.to_kernel += [(sender, request) for sender, state in self.shown.items() for request in state["sent"]]

    def settle(self, hidden=()):
        """Lets each widget that is not ``hidden`` send an update, and delivers all messages."""
        self.send_updates(hidden)
        self.deliver()

    def send_updates(self, hidden=()):
        for name, widget in self.widgets.items():
            widget._pages.get_or_add(name).is_visible = name not in hidden
            widget._tick()
            widget._cancel_tick()

    def deliver(self):
        for _ in range(100):
            if self.to_page:
                self.deliver_to_page()
            elif self.to_kernel:
                self.deliver_to_kernel()
            else:
                return
        pytest.fail("the page and the kernel never stop talking")

    def deliver_to_page(self):
        name, message = self.to_page.popleft()
        self.do(name, message=message)

    def deliver_to_kernel(self):
        name, request = self.to_kernel.popleft()
        self.widgets[name]._receive(request)
        self.widgets[name]._cancel_tick()

    def times(self):
        return [self.shown[name]["time"] for name in self.widgets]
