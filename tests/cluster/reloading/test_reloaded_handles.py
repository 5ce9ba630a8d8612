"""Tests that no object silently shows the earlier run after a reload.

Each public class belongs to exactly one of the groups below, so a new class fails until someone has decided what a
reload does to it. An object *follows* if it reads the same as its counterpart in a replay of the new run.
"""

import asyncio
import inspect
from operator import attrgetter

import pytest

import groupkit
from groupkit import GroupTerminated, replay
from tests.cluster.code_changes.shares import FATAL, FixedShares, after_a_failover, hit_the_bug
from tests.helpers import virtual
from tests.repository import tree

# How to get an object from a cluster, and how to read it.
FOLLOWS = {
    "Bond": (lambda cluster: cluster["a"].group.bonds()["b"], lambda bond: (bond.is_up(), repr(bond))),
    "Bonds": (lambda cluster: cluster["a"].group.bonds(), repr),
    "Client": (lambda cluster: cluster.clients[0], lambda client: (client.running, client.peer, repr(client))),
    "Clock": (attrgetter("clock"), attrgetter("now")),
    "Cluster": (lambda cluster: cluster, lambda cluster: (cluster.timeline.end, cluster.status())),
    "ClusterWhen": (lambda cluster: cluster.when(), lambda when: when.latest().get()),
    "CursorWatcher": (lambda cluster: cluster["a"].group.when().committed(), repr),
    "Group": (lambda cluster: cluster["a"].group, lambda group: (group.status(), group.timeline.end)),
    "Hold": (lambda cluster: cluster.clock.hold(), attrgetter("holds")),
    "Link": (lambda cluster: cluster.link("a", "b"), repr),
    "Network": (lambda cluster: cluster["a"].group.network, lambda network: network.clock.now),
    "Peer": (lambda cluster: cluster["a"], lambda peer: (peer.alive, repr(peer), peer.node.machine.total)),
    "When": (lambda cluster: cluster["a"].group.when(), lambda when: when.latest().get()),
}
# How to get an object from a cluster, and the uses of it that must raise an error.
RAISES = {
    "GroupBuilder": (
        lambda cluster: cluster["a"].groups().with_key(groupkit.GroupKey.from_secret("x")),
        [lambda builder: builder.join()],
    ),
    "Latest": (lambda cluster: cluster.when().latest(), [lambda latest: latest.get(), lambda latest: latest.changed()]),
    "Wait": (lambda cluster: cluster.when().leader_changed(), [lambda wait: wait.result()]),
}
# A cluster that has handed out one of these refuses to reload; see test_reload.py.
PREVENTS_RELOAD = {"App", "Dropping"}
# These describe one point in time, or one recording. They never change by themselves once their run has ended.
VALUES = """
ClusterStatus ConsensusConfig Consistency Cursor Difference Dropped Event GroupId Index IndexRange InFlight Operation
PeerId PostMortem QueryResult Quorum Recorder Status Term Timeline Violation Voters
"""
# tests/widgets/test_reload.py covers these.
LIVE_WIDGETS = "CommitPlot Controls Dashboard Feed Leadership LivePlot Logs TimelinePlot Topology"
# Users create these, or get them from something other than a cluster, or only inside an event.
NOT_HANDED_OUT = """
Adapter Answer Context Counter CounterModel Exercise Exploration Failure Grade GroupKey Hint Hunt KeyValue
KeyValueModel Linearizable LinearizabilityResult MemoryLog Model Node NodePlan NoOp OneEntryAtATime Part PeerRandom Plan
Played Predict Raft Register RegisterModel Replay Request Rules Schedule Section Situation Snapshot SqliteLog
StateMachine Stepper Stepping Storm StormAction Trial VirtualTime
"""


def test_every_public_class_is_in_exactly_one_group():
    names = (tree.ROOT / "docs/site/reference/names.txt").read_text(encoding="utf-8").split()
    with_members = {name.partition(".")[0] for name in names if name[0].isupper()}
    exported = {name for name in groupkit.__all__ if inspect.isclass(getattr(groupkit, name))}
    errors = {name for name in exported if issubclass(getattr(groupkit, name), BaseException)}

    known = [*FOLLOWS, *RAISES, *PREVENTS_RELOAD, *f"{VALUES} {LIVE_WIDGETS} {NOT_HANDED_OUT}".split()]
    assert sorted(known) == sorted((with_members | exported) - errors)


async def reload_and_continue_differently(cluster):
    cluster[cluster.leader()].group.execute(FATAL)
    cluster.cut("a", "b")
    await asyncio.gather(cluster.clock.advance(5), return_exceptions=True)
    cluster.reload(machine=FixedShares)
    cluster.link("a", "b").loss = 0.01
    await cluster.clock.advance(7)


@pytest.mark.parametrize("name", FOLLOWS)
@virtual
async def test_handle_follows(name):
    get, read = FOLLOWS[name]
    cluster = await after_a_failover()
    kept = get(cluster)
    assert name in [kind.__name__ for kind in type(kept).__mro__]
    await reload_and_continue_differently(cluster)
    assert read(kept) == read(get(replay(cluster.timeline)))
    assert cluster.clock.paused == (name == "Hold")


@pytest.mark.parametrize("name", RAISES)
@virtual
async def test_object_raises_an_error_that_names_the_reload(name):
    get, uses = RAISES[name]
    cluster = await after_a_failover()
    kept = get(cluster)
    assert name in [kind.__name__ for kind in type(kept).__mro__]
    cluster.reload()
    for use in uses:
        with pytest.raises(GroupTerminated, match="reload"):
            use(kept)


@virtual
async def test_every_kind_of_pending_wait_names_the_reload():
    cluster = await after_a_failover()
    group, clock = cluster["a"].group, cluster.clock
    waits = [
        group.execute(50),
        group.query(None),
        group.transfer_leadership(next(peer for peer in "bc" if peer != cluster.leader())),
        group.when().committed().reaches(999),
        group.when().changed(),
        group.bonds().changed(),
        cluster.when().holds(lambda nodes: False),
        clock.sleep(5),
        clock.advance(5),
        clock.settle(),
        anext(aiter(cluster.when())),
        anext(aiter(group.when().log())),
    ]
    cluster.reload()
    for error in await asyncio.gather(*waits, return_exceptions=True):
        assert isinstance(error, GroupTerminated) and "reload" in str(error)


@virtual
async def test_handles_of_a_peer_that_was_added_after_the_failing_command_name_the_reload():
    cluster = await after_a_failover()
    await hit_the_bug(cluster)
    peer = cluster.add_peer()
    group, link, client = peer.group, cluster.link("a", "d"), cluster.client(command=50, peer="d")
    when, bonds = group.when(), group.bonds()
    cluster.reload()

    uses = [lambda: peer.alive, lambda: peer.node, group.committed, when.online, bonds.iter, lambda: link.loss]
    for use in [*uses, lambda: group.execute(50), lambda: client.running]:
        with pytest.raises(GroupTerminated, match=r"reload\(\) went back to before d was added"):
            use()
    assert cluster.add_peer().alive
    cluster.reload()
