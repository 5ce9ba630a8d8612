"""``Selection``: which run a live widget shows, the user's cluster or a fork of it, and at which time.

A *fork* is a second cluster that repeats the run up to some time, and goes on differently (``forks.py``). A widget has
at most one, so there are three states: it has no fork, it shows its fork, or it keeps its fork and shows the original.

In each of these states, the replay of *Explain* can cover the selected run for a while (``explanation.py``). That
changes only what the pages display. Clicks, the switch *Slow motion* and the still picture stay with the selected run.

This class only holds that state. The widget makes, pauses and closes the forks and the replay.
"""

from __future__ import annotations

import weakref

from groupkit import Network, Timeline
from groupkit_widgets.dashboard.actions import Actions
from groupkit_widgets.dashboard.explanation import Explanation, can_replay
from groupkit_widgets.dashboard.forks import ForkActions, ShownFork
from groupkit_widgets.dashboard.frame_facts import last_fault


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
        self.explanation: Explanation | None = None

    @property
    def network(self) -> Network | None:
        """The network that is selected. It is None once the user's cluster has been freed."""
        if self.shown_fork is not None:
            return self.shown_fork.cluster
        return self._original()

    @property
    def actions(self) -> Actions | ForkActions:
        """The object that carries out the clicks on the shown network, and has their script."""
        if self.shown_fork is not None:
            return self.shown_fork.actions
        return self._original_actions

    def displayed(self, network: Network) -> Network:
        """Returns what frames and queries describe: the selected ``network``, or the replay that covers it."""
        return network if self.explanation is None else self.explanation.cluster

    def as_json(self) -> dict[str, object]:
        """Returns the keys of a full frame that describe the selection: its clicks as Python, and the fork."""
        keys: dict[str, object] = {"script": list(self.actions.script.lines)}
        if self.explanation is not None:
            keys["fork"] = "replay"  # A page starts afresh whenever this value changes.
        elif self.shown_fork is not None:
            keys["fork"] = self._fork_number
        elif self.fork is not None:
            keys["kept"] = True  # The page then offers to go back to the fork.
        return keys

    def meta(self) -> dict[str, object]:
        """Returns the keys that a replay adds to the ``meta`` of a full frame."""
        if self.explanation is None:
            return {}
        return {"explanation": {**self.explanation.as_json(), "of_fork": self.shown_fork is not None}}

    def status(self) -> dict[str, object]:
        """Returns the keys of a dashboard's frame that describe the selected run, even while a replay covers it."""
        network = self.network
        return {} if network is None else {"can_replay": can_replay(network), "last_fault": last_fault(network)}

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
