"""``Selection``: which run a live widget shows, the user's cluster or a fork of it, and at which time.

A *fork* is a second cluster that repeats the run up to some time, and goes on differently (``forks.py``). A widget has
at most one, so there are three states: it has no fork, it shows its fork, or it keeps its fork and shows the original.

This class only holds that state. The widget makes, pauses and closes the forks.
"""

from __future__ import annotations

import weakref

from groupkit import Network, Timeline
from groupkit_widgets.dashboard.actions import Actions
from groupkit_widgets.dashboard.forks import ForkActions, ShownFork


class Selection:
    """What all pages of one widget show, and what their clicks act on."""

    def __init__(self, original: Network) -> None:
        self._original = weakref.ref(original)
        self._original_actions = Actions()

        self.fork: ShownFork | None = None  # The widget's fork, whether it is shown or not.
        self.shown_fork: ShownFork | None = None  # The same while it is shown, and otherwise None.
        self._fork_number = 0  # A page sees by this number that another fork has replaced the one before.
        # The shown run up to the earlier time that a page looks at, for the still picture. None is the present.
        self.past: Timeline | None = None

    @property
    def network(self) -> Network | None:
        """The network that is shown. It is None once the user's cluster has been freed."""
        if self.shown_fork is not None:
            return self.shown_fork.cluster
        return self._original()

    @property
    def actions(self) -> Actions | ForkActions:
        """The object that carries out the clicks on the shown network, and has their script."""
        if self.shown_fork is not None:
            return self.shown_fork.actions
        return self._original_actions

    def as_json(self) -> dict[str, object]:
        """Returns the keys of a full frame that describe the selection: its clicks as Python, and the fork."""
        keys: dict[str, object] = {"script": list(self.actions.script.lines)}
        if self.shown_fork is not None:
            keys["fork"] = self._fork_number
        elif self.fork is not None:
            keys["kept"] = True  # The page then offers to go back to the fork.
        return keys

    def show_original(self) -> None:
        """Selects the user's cluster at its present time, and keeps the fork."""
        self.shown_fork = None
        self.past = None

    def show_fork(self) -> None:
        """Selects the fork at its present time, or the user's cluster if there is no fork."""
        self.shown_fork = self.fork
        self.past = None

    def replace_fork(self, fork: ShownFork) -> None:
        """Selects a new fork, and forgets any earlier one."""
        self.fork = fork
        self._fork_number += 1
        self.show_fork()

    def drop_fork(self) -> None:
        """Selects the user's cluster, and forgets the fork."""
        self.fork = None
        self.show_original()
