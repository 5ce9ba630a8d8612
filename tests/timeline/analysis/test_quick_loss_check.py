"""Tests ``OnlyGrowth``, the quick check that decides whether a run must be searched for lost writes.

The reference is the full search in ``Losses``. The check must never pass if the search finds something, and it should
pass for a run with nothing but plain restarts.
"""

from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, MemoryLog, Rules, Timeline
from groupkit.timeline.analysis.growth import OnlyGrowth
from groupkit.timeline.analysis.losses import Losses
from tests.helpers import virtual
from tests.timeline.eventful_runs import QUICK, quietly
from tests.timeline.lossy_runs import CAUSES, Journal, lossy_run


def compare_with_search(meta, rows):
    """Compares the check with the search after each row, since a live widget may ask at any time. Returns both."""
    growth, search = OnlyGrowth(meta), Losses(meta, is_whole=True)
    for row in rows:
        growth.take(row)
        search.take(row)
        if growth.holds:
            assert not (search.losses or search.entries.discards or search.divergences.rows), row
    return growth, search


def reboot(cluster, name, wipe=False):
    cluster.kill(name)
    cluster.restart(name, wipe=wipe)


class ForgetsTerm(MemoryLog):
    def read(self):
        _, _, base, entries, snapshot = super().read()
        return 0, None, base, entries, snapshot


class ForgetsLastEntry(MemoryLog):
    def read(self):
        del self._entries[-1:]
        return super().read()


SETTINGS = {
    "plain": {},
    "bonded": {"quorum": "bonded"},
    "disk forgets its term": {"storage": lambda _: ForgetsTerm()},
    "disk forgets an entry": {"storage": lambda _: ForgetsLastEntry()},
    "any log wins": {"rules": Rules().without("log_up_to_date")},
}


def disturb(cluster, random):
    name = random.choice("abc")
    match random.choice(["reboot", "reboot", "reboot all", "isolate", "isolate", "heal", "unsynced"]):
        case "reboot":
            reboot(cluster, name, wipe=random.random() < 0.2)
        case "reboot all":
            for peer in cluster:
                reboot(cluster, peer)
        case "isolate":
            cluster.heal()
            cluster.isolate(name)
        case "heal":
            cluster.heal()
        case "unsynced":
            cluster.unsynced_disk(name, 1)


@pytest.mark.slow(main=5)
@pytest.mark.parametrize("seed", range(30))
@pytest.mark.parametrize("setting", SETTINGS)
@virtual
async def test_quick_check_for_lost_writes_misses_no_loss_that_the_full_search_finds_under_random_faults(setting, seed):
    random = Random(f"{setting} {seed}")
    config = ConsensusConfig(**QUICK, snapshot_every=random.choice([None, None, 7]))
    async with Cluster(3, machine=Journal, config=config, seed=seed, **SETTINGS[setting]) as cluster:
        for number in range(12):
            disturb(cluster, random)
            await cluster.clock.advance(random.choice([0.01, 2]))

            group = cluster[random.choice("abc")].group
            quietly(group.query(None, consistency="strong"))
            quietly(group.execute_many([number] * random.randint(1, 3)))
            await cluster.clock.advance(random.choice([0.003, 0.3]))
    compare_with_search(cluster.timeline.meta, cluster.timeline.recorder.rows)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("is_back", [False, True])
@pytest.mark.parametrize("cause", [cause for cause in CAUSES if not cause.startswith(("node", "random"))])
@virtual
async def test_quick_check_for_lost_writes_flags_a_run_that_lost_acknowledged_writes(cause, is_back):
    play = await lossy_run(cause, seed=0, is_back=is_back)
    growth, _ = compare_with_search(play.timeline.meta, play.timeline.recorder.rows)
    assert any(play.lost) and not growth.holds


X, Y, Z = [(1, command, None) for command in "xyz"]
# The peer a commits X and Y. The peer c has only X, restarts, and is elected.
STALE_LEADER = [
    (1, "state", "a", "leader", 1, "a"),
    (2, "log", "a", 1, (X, Y), 1, 2),
    (3, "log", "b", 1, (X, Y), 1, 2),
    (3, "log", "c", 1, (X,), 1, 1),
    (4, "committed", "a", 2),
    (5, "fault", "c", "restart", ()),
    (5, "log", "c", 1, (X,), 1, 1),
    (6, "state", "c", "leader", 1, "c"),
]


@pytest.mark.parametrize(
    ("rules", "ending"),
    [
        ({}, [(7, "log", "c", 2, (Z,), 1, 2), (8, "committed", "c", 2)]),
        ({"log_up_to_date": False}, [(7, "query", "c", 1, "strong", None), (8, "answer", "c", 1, None)]),
    ],
)
def test_lost_write_after_a_restart_is_found_even_if_no_log_is_truncated(rules, ending):
    _, search = compare_with_search({"quorum": "members", "rules": rules}, STALE_LEADER + ending)
    assert search.losses


@pytest.mark.further(main=1)
@pytest.mark.parametrize("command", [1, {"key": [1]}])
@pytest.mark.parametrize("count", [1, 300])  # The rows of restarts share the entries of a long log.
@virtual
async def test_plain_restarts_do_not_trigger_the_full_search_for_lost_writes(command, count, tmp_path):
    async with Cluster(3, machine=Journal, seed=1) as cluster:
        for name in "abcabc":
            await cluster[name].group.execute_many([command] * count)
            reboot(cluster, name)
    cluster.timeline.save(tmp_path / "run.jsonl")

    for timeline in (cluster.timeline, Timeline.load(tmp_path / "run.jsonl")):
        growth, _ = compare_with_search(timeline.meta, timeline.recorder.rows)
        assert growth.holds
