"""What a click in a live widget does to the cluster, and the same as lines of Python."""

from __future__ import annotations

import math
import sys
from itertools import count
from typing import Any
from weakref import WeakSet

from groupkit import Cluster, Counter, KeyValue, Network, NoOp, Register
from groupkit.cluster.actions import do
from groupkit.cluster.as_python import as_python
from groupkit.sim.places import Latencies
from groupkit.timeline.verbs import DESCRIPTIONS

VERBS = frozenset(verb for verb, one in DESCRIPTIONS.items() if one.widget)
OF_THE_CLOCK = frozenset({"pause", "resume", "step", "pace"})  # the actions that leave the group alone
MACHINES = frozenset(machine.__name__ for machine in (Counter, KeyValue, NoOp, Register))  # with an example command


def name_of(network: Network) -> str:
    """The name of the variable that holds the cluster in the user's notebook; "cluster" if there is none."""
    variables = list(vars(sys.modules["__main__"]).items())
    return next((name for name, value in variables if value is network and not name.startswith("_")), "cluster")


class Actions:
    """Carries out the actions of a widget's users, and keeps them as lines of Python that do the same.

    Runs on the cluster's event loop.
    """

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._name = "cluster"
        self._writes: WeakSet[Any] = WeakSet()  # futures; the cluster keeps those that are pending
        self._numbers = count(1)
        self._last = 0.0  # virtual time of the last line
        self._paused = False  # whether the clock is paused after the lines so far

    def do(self, network: Network, asked: dict[str, Any]) -> str:
        """Carry out one action. Returns the lines of Python that do the same at the same virtual time."""
        self._name = name_of(network)
        now, paused = round(network.clock.now, 6), self._paused
        line = self._carry_out(network, asked)
        pause, self._last = now - self._last, now
        if not paused and pause >= 5e-7:  # while the clock is paused only steps move it, and each has its own line
            line = f"await {self._name}.clock.sleep({round(pause, 6)})\n{line}"
        self.lines.append(line)
        return line

    def _carry_out(self, network: Network, asked: dict[str, Any]) -> str:
        return str(getattr(self, f"_{asked['do']}")(network, asked))

    def _verb(self, network: Network, asked: dict[str, Any]) -> str:
        verb, args = asked["verb"], asked["args"]
        if verb not in VERBS:
            raise ValueError(f"a widget can call {', '.join(sorted(VERBS))}, not {verb!r}")
        several = set if verb == "partition" else tuple  # JSON has neither
        args = [several(arg) if isinstance(arg, list) else arg for arg in args]
        comment = _message_comment(network, args[0]) if DESCRIPTIONS[verb].acts_on == "message" else ""
        return self._done(network, verb, *args) + comment

    def _done(self, network: Network, *action: Any) -> str:
        do(network, *action)
        return as_python(*action, cluster=self._name)

    def _tune(self, network: Network, asked: dict[str, Any]) -> str:
        """Change a setting of both directions of a link, or ("plain") reset latency and loss."""
        name, value = asked["name"], asked["value"]
        built = Latencies.of_run(network.recorder.meta).between(asked["a"], asked["b"])
        usual = {"latency": asked.get("latency") or built, "loss": 0.0}
        lines = []
        for src, dst in ((asked["a"], asked["b"]), (asked["b"], asked["a"])):
            for field, new in usual.items() if name == "plain" else [(name, value)]:
                new = tuple(new) if isinstance(new, list) else new
                lines.append(self._done(network, "link", src, dst, field, new))
        return "\n".join(lines)

    def _recover(self, network: Network, asked: dict[str, Any]) -> str:
        return self._done(network, "recover")

    def _pause(self, network: Network, asked: dict[str, Any]) -> str:
        network.clock.pause()
        self._paused = True
        return f"{self._name}.clock.pause()"

    def _resume(self, network: Network, asked: dict[str, Any]) -> str:
        network.clock.resume()
        self._paused = False
        return f"{self._name}.clock.resume()"

    def _step(self, network: Network, asked: dict[str, Any]) -> str:
        network.clock.step()
        pause = "" if self._paused else f"{self._name}.clock.pause()\n"
        self._paused = True
        return f"{pause}await {self._name}.clock.step()"

    def _pace(self, network: Network, asked: dict[str, Any]) -> str:
        pace = asked["pace"]
        network.clock.pace = math.inf if pace < 0 else float(pace)
        text = "float('inf')" if pace < 0 else str(pace)
        return f"{self._name}.clock.pace = {text}"

    def _write(self, network: Network, asked: dict[str, Any]) -> str:
        name = asked["peer"] or _writer(network)
        command = example_command(network.recorder.meta["machine"], next(self._numbers))
        action: tuple[Any, ...] = ("submit", name, "execute", (command,))
        self._writes.add(do(network, *action))
        return as_python(*action, cluster=self._name)

    def writing(self) -> bool:
        """Whether a write has no outcome yet."""
        return not all(write.done() for write in self._writes)

    def _members(self, network: Network, asked: dict[str, Any]) -> str:
        """Change the voters or the leader; what comes of it is a sentence in the feed."""
        method, peers = asked["method"], (asked["peer"],)
        changes = {
            "add_voter": (peers, (), None),
            "remove_voter": ((), peers, None),
            "transfer_leadership": ((), (), asked["peer"]),
        }
        if method not in changes:
            raise ValueError(f"a widget cannot call {method!r}")
        return self._done(network, "administer", _writer(network), *changes[method])

    def _add_peer(self, network: Network, asked: dict[str, Any]) -> str:
        if not isinstance(network, Cluster):
            raise TypeError("peers of a Network join with network.peer(name).groups()")
        place = asked.get("place")
        name = str(network.add_peer(place=place).id)
        return as_python("add_peer", name, place, cluster=self._name)


def _message_comment(network: Network, number: Any) -> str:
    """Which message a number means, and when another run has the same number."""
    found = next((message for message in network.in_flight() if message.number == number), None)
    what = f"the {found.kind} from {found.src} to {found.dst}; " if found else ""
    return f"  # {what}same seed and same calls before, same number"


def _writer(network: Network) -> str:
    """The leader of the highest term, or else the first live peer."""
    peers = network.view(wires=False)["peers"]
    leaders = [(peer["term"], name) for name, peer in peers.items() if peer["role"] == "leader"]
    if leaders:
        return str(max(leaders)[1])
    alive = [name for name, peer in peers.items() if peer["role"] != "down"]
    if not alive:
        raise LookupError("every peer is down: restart one before writing")
    return str(alive[0])


def example_command(machine: str, number: int) -> Any:
    """A command for a ready-made machine."""
    if machine not in MACHINES:
        raise TypeError(f"the dashboard has no example command for {machine}: call group.execute(command) in a cell")
    examples = {
        "Counter": Counter.Increment(1),
        "Register": Register.Write(number),
        "KeyValue": KeyValue.Put("xyz"[number % 3], number),
    }
    return examples.get(machine, f"command {number}")
