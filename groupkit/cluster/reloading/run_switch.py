"""Gives a cluster a new ``Run``. This is the only code that does so, and only ``Cluster.reload`` calls it.

Nothing may silently show the earlier run afterwards, and nothing but the user's own values may keep it in memory. So
everything that refers to a run must do one of the following:

- A *handle*, such as a ``Peer``, is connected to the new run here. If the new run lacks what it refers to, it is
  connected to a ``_Vanished``, and raises an error when it is used.
- A widget registers itself as a ``Follower``.
- A future or an iterator fails, because the earlier run ends.
- A cache is keyed by the run or its recorder, never by the cluster.

``tests/cluster/reloading/test_reloaded_handles.py`` checks this for each public class.
"""

from __future__ import annotations

import asyncio
import weakref
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, NoReturn, Protocol

from groupkit.cluster.errors import GroupTerminated
from groupkit.cluster.handle_access import member_of
from groupkit.cluster.notebook.client_replacement import keep_origin
from groupkit.cluster.protocols.raft_cluster import RaftCluster
from groupkit.runtime import asyncio_internals
from groupkit.runtime.clock import move_clock
from groupkit.runtime.futures import Wait
from groupkit.runtime.notebook import cells
from groupkit.timeline.schema import rows_of_kind

if TYPE_CHECKING:
    from groupkit.cluster.client import SimulatedClient
    from groupkit.cluster.cluster import Cluster
    from groupkit.cluster.run import Run
    from groupkit.runtime.pump import Pump

REPLACED: Final = "reload() has replaced the run that this belongs to. The cluster continues with the new run"


class Follower(Protocol):
    """Something that shows a run and continues with the next one, such as a widget."""

    def _before_reload(self) -> str:
        """Lets go of the earlier run. Returns a sentence about anything that the user loses by this, or ""."""

    def _after_reload(self) -> str:
        """Takes up the new run. Returns a sentence if it cannot, or ""."""


_followers: Final[weakref.WeakKeyDictionary[Pump, weakref.WeakSet[Follower]]] = weakref.WeakKeyDictionary()


def follow_reloads(pump: Pump, follower: Follower) -> None:
    """Tells ``follower`` about each reload of the cluster that ``pump`` runs now, without keeping it alive."""
    _followers.setdefault(pump, weakref.WeakSet()).add(follower)


class _Vanished:
    """Stands in for the parts of a run that a handle refers to, if its peer does not exist in the new run."""

    def __init__(self, peer: str) -> None:
        self._vanished_peer = peer

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("__"):  # Libraries probe for such names.
            raise AttributeError(name)
        peer = str(self._vanished_peer)
        raise GroupTerminated(
            f"reload() went back to before {peer} was added: call add_peer({peer!r}) again, and use its result"
        )


def switch_run(cluster: Cluster, repeated: Cluster, clients: Mapping[int, SimulatedClient]) -> list[str]:
    """Ends the run of ``cluster``, and gives it the run of the paused cluster ``repeated``.

    ``clients`` holds the clients of the new run by number, including the stopped ones. Returns sentences about what the
    switch has ended.
    """
    old, new = cluster._run, repeated._run
    followers = list(_followers.pop(old.pump, ()))
    sentences = [follower._before_reload() for follower in followers]
    if _has_waiting_tasks(old.pump):
        sentences.append("Tasks that were waiting for the cluster get `GroupTerminated`, so start them again.")
    if old.has_scheduled_functions():
        including = ', including "recover",' if old.scheduled_recovers else ""
        sentences.append(f"Functions that `at` had yet to call{including} are cancelled. Schedule them again.")

    _connect_clients(old, new, clients)
    _copy_settings(old, new)
    old.end(REPLACED)
    old.pump.is_replaced = True
    old.machine_errors.forget()

    _connect_groups(cluster, repeated)
    _connect_cluster(cluster, repeated)
    _connect_peers(cluster)
    _connect_links(cluster)
    old.clock, new.clock = new.clock, old.clock
    move_clock(old.clock, old.pump)
    move_clock(new.clock, new.pump)
    _record_current_pace(old, new)

    for follower in followers:
        follow_reloads(new.pump, follower)
        sentences.append(follower._after_reload())
    return [sentence for sentence in dict.fromkeys(sentences) if sentence]


def _has_waiting_tasks(pump: Pump) -> bool:
    if pump.waiters.awaited or pump.halt_has_ended_tasks:
        return True
    # The futures of ``latest()`` do not make time pass, so the pump does not list them.
    tasks = asyncio.all_tasks(pump.loop) if pump.loop is not None else ()
    futures = map(asyncio_internals.awaited_by, tasks)
    return any(isinstance(future, Wait) and future._pump is pump for future in futures)


def _copy_settings(old: Run, new: Run) -> None:
    """Copies what the recording lacks. Call this before ``old`` ends, which resets some of it."""
    new.strict, new.last_client = old.strict, old.last_client
    new.continue_journal(old)
    new.pump.on_foreground_await = old.pump.on_foreground_await
    new.pump.autopause.take_over(old.pump.autopause)
    new.pump.turn_context.context = old.pump.turn_context.context
    new.pump.turn_context.capture_caller_context()  # The context of the repetition would hide printed text.
    cells.share_cell(old, new)


def _record_current_pace(old: Run, new: Run) -> None:
    """Records the pace if it has changed in a part of the ``old`` run that the ``new`` one lacks."""
    pace = _last_recorded_pace(old)
    if pace != _last_recorded_pace(new):
        new.world.record("pace", None, pace)


def _last_recorded_pace(run: Run) -> float | None:
    (recorder,) = run.recorders.values()
    paces = [pace for _, _, _, pace in rows_of_kind(recorder.rows, "pace")]
    return paces[-1] if paces else None


def _connect_cluster(cluster: Cluster, repeated: Cluster) -> None:
    cluster._run, cluster._pump, cluster._world = repeated._run, repeated._pump, repeated._world
    cluster._protocol, cluster.machine = repeated._protocol, repeated.machine
    cluster._changes = cluster._when._changes = repeated._changes


def _connect_clients(old: Run, new: Run, clients: Mapping[int, SimulatedClient]) -> None:
    for number in old.clients.keys() & new.clients.keys():
        keep_origin(old.clients[number], new.clients[number])
    for number, handle in list(old.client_handles.items()):
        if number in clients:
            handle._simulated = clients[number]
            new.client_handles[number] = handle
        else:  # It was pinned to a peer that is missing.
            vanished: Any = _Vanished(handle.peer)
            handle._simulated = vanished


def _connect_groups(cluster: Cluster, repeated: Cluster) -> None:
    """Connects the groups, and through them their ``when()`` objects and bonds."""
    old, new = cluster._protocol, repeated._protocol
    if not (isinstance(old, RaftCluster) and isinstance(new, RaftCluster)):
        return
    new._handles.clear()  # The repeated calls have used groups that belong to ``repeated``.
    for old_host, group in list(old._handles.items()):
        member, host = member_of(group), new._hosts.get(old_host.id)
        if host is None:
            vanished: Any = _Vanished(old_host.id)
            member.run = member.host = group._host = vanished
        else:
            member.run, member.host, group._host = new.run, host, host
            new._handles[host] = group


def _connect_peers(cluster: Cluster) -> None:
    for name, peer in list(cluster._peers.items()):
        if name in cluster:
            peer._run, peer._protocol = cluster._run, cluster._protocol
        else:
            vanished: Any = _Vanished(name)
            peer._run = peer._protocol = vanished
            del cluster._peers[name]


def _connect_links(cluster: Cluster) -> None:
    for link in list(cluster._links):
        missing = [name for name in (link.src, link.dst) if name not in cluster]
        if missing:
            vanished: Any = _Vanished(missing[0])
            link._run = link._link = vanished
            cluster._links.remove(link)
        else:
            link._run, link._link = cluster._run, cluster._world.peek_link(link._link.src, link._link.dst)
