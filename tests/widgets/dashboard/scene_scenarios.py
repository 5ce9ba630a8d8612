"""Settings and actions for slow-motion scenes, and a check of their captions."""

from itertools import groupby

from groupkit import ConsensusConfig, Counter, Rules
from tests.widgets.dashboard.audience import RAFT, Audience

TWO_LEADERS = {**RAFT, "rules": Rules().without("check_quorum")}
PLAIN = {**RAFT, "rules": Rules().without("check_quorum", "pre_vote")}
SNAPSHOTS = {**RAFT, "config": ConsensusConfig(snapshot_every=2)}


def add(cluster, number, at=None, **options):
    peer = cluster[at or cluster.leader()]
    is_raft = cluster.recorder.meta.get("quorum")
    call = peer.group.execute(Counter.Increment(number), **options) if is_raft else peer.request(number)
    ignore_outcome(call)
    return call


def ignore_outcome(call):
    call.add_done_callback(lambda done: done.cancelled() or done.exception())


async def write_all(cluster, *numbers):
    for number in numbers:
        add(cluster, number)
        await cluster.clock.advance(0.5)


async def restart(cluster, missed=(2, 5), wipe=False):
    cluster.kill("a")
    await write_all(cluster, *missed)
    cluster.restart("a", wipe=wipe)


async def audience_of(act, options=RAFT):
    audience = Audience(seed=7, **options)
    cluster = await audience.begin()
    await write_all(cluster, 1)
    audience.interrupt()
    await act(cluster)
    return audience


def assert_story(sentences, story):
    """Checks that the n-th sentence contains the n-th part of ``story``, whose parts are separated by "|"."""
    parts = story.split("|")
    assert [part for part, sentence in zip(parts, sentences) if part in sentence] == parts, sentences


async def to_the_end(audience):
    sentences, slow = await audience.watch(3)
    while slow:
        more, slow = await audience.watch(3)
        sentences += more
    return [sentence for sentence, _ in groupby(sentences)]


UNCONFIRMED = {**RAFT, "rules": Rules().without("check_quorum", "read_index")}
