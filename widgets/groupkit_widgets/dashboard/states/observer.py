"""``StateObserver``: compares the peers' current states for a widget's updates.

Small states are copied whenever an update finds them changed. The copies show which values changed last, and the newest
ones are kept as *samples* for rewinding. Large states are read only while the *State* tab is open.
"""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Mapping
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from groupkit import Network
from groupkit.raft.shown import ShowingReplica
from groupkit.sim.recorder import Recorder
from groupkit.timeline.analysis.value_history import values_of
from groupkit.timeline.shown_values import TOO_LARGE
from groupkit_widgets.dashboard.machines import hosts_of
from groupkit_widgets.dashboard.saved_moment import cpu_time
from groupkit_widgets.dashboard.states.copies import Copier, State, TooLarge, Unreadable, data_of, state_of
from groupkit_widgets.dashboard.states.table import changed_paths, table_as_json
from groupkit_widgets.dashboard.states.texts import Path
from groupkit_widgets.dashboard.update_schema import TIME_DIGITS, JsonObject, Replacements

MAX_SMALL_ITEMS: Final = 500
MAX_ITEMS: Final = 200_000  # A larger state is not shown, since copying it would block the kernel.
MAX_SAMPLES: Final = 2000
CPU_SHARE: Final = 0.05  # Comparisons are postponed if they take more than this share of the wall time...
BUDGET_PERIOD: Final = 2.0  # ...over this many seconds.
UNREAD: Final = {"problem": "unread"}
CHANGING_KINDS: Final = frozenset({"state", "committed", "applied", "values", "shown"})  # rows that affect the table


class Sample(NamedTuple):
    """The running peers' commit indexes and states at a virtual time, and the paths that had changed, newest first."""

    time: float
    indexes: Mapping[str, int | None]
    states: Mapping[str, State]
    recent: tuple[Path, ...]
    texts: Mapping[str, tuple[tuple[str, str], ...]]  # the "machine" of each peer in ``Network.view``
    omitted: list[str]  # the names of the attributes that were not compared


_SAMPLES: WeakKeyDictionary[Recorder, deque[Sample]] = WeakKeyDictionary()


def samples_of(recorder: Recorder) -> deque[Sample]:
    """Returns the samples that widgets have taken of a run, oldest first."""
    return _SAMPLES.setdefault(recorder, deque(maxlen=MAX_SAMPLES))


def shown_state(recorder: Recorder, peer: str, at: float) -> State:
    """Returns the recorded values of a peer's ``shows`` at a virtual time."""
    history = values_of(recorder).peers.get(peer)
    return {name: value for name, value in (history.at(at) if history else ()) if value is not TOO_LARGE}


def copy_states(states: Mapping[str, State], earlier: State, max_items: int) -> dict[str, State]:
    """Returns copies that share their equal parts with each other, and with the copy ``earlier``."""
    copies = {}
    for peer, state in states.items():
        earlier = copies[peer] = Copier(max_items).copy(state, earlier)
    return copies


class StateObserver:
    """Provides the "state" key of one widget's updates."""

    def __init__(self) -> None:
        self._latest: Sample | None = None
        self._table: JsonObject | None = None
        self._has_rows: bool | None = None  # whether ``_table`` was built with its rows; None if it is outdated
        self._ready_at = -math.inf  # in wall time

    def invalidate(self) -> None:
        """Notes that the states may have changed. States that were too large to read are assumed to remain so."""
        if self._table != UNREAD:
            self._has_rows = None

    def take_table(self, network: Network, view: JsonObject, *, with_rows: bool) -> JsonObject:
        """Returns the current table, regardless of the cost."""
        began = cpu_time()
        self._table, self._has_rows = self._compare(network, view, with_rows=with_rows), with_rows
        self._ready_at = max(self._ready_at, time.monotonic() - BUDGET_PERIOD) + (cpu_time() - began) / CPU_SHARE
        return {**self._table, "time": round(view["now"], TIME_DIGITS)}

    def take_change(self, network: Network, view: JsonObject, *, with_rows: bool) -> Replacements:
        """Returns the table if it has changed, unless earlier comparisons have used up their share of the time."""
        if self._has_rows == with_rows or (time.monotonic() < self._ready_at and not view["ended"]):
            return Replacements()
        before, table = self._table, self.take_table(network, view, with_rows=with_rows)
        return Replacements() if self._table == before else Replacements(state=table)

    def _compare(self, network: Network, view: JsonObject, *, with_rows: bool) -> JsonObject:
        indexes = _running_peers(view)
        states = _current_states(network, list(indexes))
        if not any(states.values()):
            return {"problem": "empty" if states else "down"}

        samples = samples_of(network.recorder)
        latest = self._latest or (samples[-1] if samples else None)
        before = next(iter(latest.states.values())) if latest else {}
        try:
            copies = copy_states(states, before, MAX_ITEMS if with_rows else MAX_SMALL_ITEMS)
        except TooLarge:
            self._latest = None
            return {"problem": "large"} if with_rows else UNREAD

        recent = changed_paths(before, next(iter(copies.values())), latest.recent) if latest else ()
        texts = {peer: view["peers"][peer].get("machine", ()) for peer in indexes}
        omitted = _omitted_attributes(network, copies)
        self._latest = Sample(view["now"], indexes, copies, recent, texts, omitted)
        if _is_small(copies):
            samples.append(self._latest)
        return {**table_as_json(copies, recent, with_rows=with_rows), "indexes": indexes, "omitted": omitted}


def _omitted_attributes(network: Network, copies: Mapping[str, State]) -> list[str]:
    """Returns the names of the machines' attributes that are private, or whose content cannot be read."""
    hosts, names = hosts_of(network), set()
    for peer, copy in copies.items():
        names |= {name for name, value in copy.items() if isinstance(value, Unreadable)}
        if peer in hosts:
            names |= data_of(hosts[peer].replica.machine).keys() - copy.keys()
    return sorted(names)


def _is_small(states: Mapping[str, State]) -> bool:
    try:
        copy_states(states, {}, MAX_SMALL_ITEMS)
    except TooLarge:
        return False
    return True


def _running_peers(view: JsonObject) -> dict[str, int | None]:
    """Returns the commit index of each running peer, highest first. Among equals, a leader comes first."""
    peers = {str(name): peer for name, peer in view["peers"].items() if peer["role"] != "down"}
    order = sorted(peers, key=lambda name: (-(peers[name]["committed"] or 0), peers[name]["role"] != "leader"))
    return {name: peers[name]["committed"] for name in order}


def _current_states(network: Network, peers: list[str]) -> dict[str, State]:
    """Returns the peers' states without copying them. Properties are not run, since their values are recorded."""
    if not (hosts := hosts_of(network)):
        return {peer: shown_state(network.recorder, peer, math.inf) for peer in peers}

    states = {}
    for peer in peers:
        replica = hosts[peer].replica
        shown = replica.shown if isinstance(replica, ShowingReplica) else []
        states[peer] = {name: value for name, value in shown if value is not TOO_LARGE} | state_of(replica.machine)
    return states
