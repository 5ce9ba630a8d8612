"""Tests the warning that a sweep gives if its seeds make no difference to the runs or to their faults.

Each scenario is written either to use its seed or to ignore it, which determines whether a warning is expected.
"""

import warnings
from random import Random

import pytest

from groupkit import Cluster, Counter, SweepWarning, sweep

pytestmark = pytest.mark.further


def warnings_of(prepare, seeds=(6, 7, 8), over=({"point": 0}, {"point": 1}), result=lambda seed: 1, **options):
    async def scenario(seed, point):
        cluster = prepare(seed, point)
        await cluster.clock.advance(2)
        return {"result": result(seed)}

    with warnings.catch_warnings(record=True, action="always") as caught:
        assert sweep(scenario, over, seeds, progress=False, **options)["error"].isna().all()
    assert all(warning.category is SweepWarning and warning.filename == __file__ for warning in caught)
    return [str(warning.message) for warning in caught]


def with_faults(cluster, *seed):
    cluster.random_faults(*seed)
    return cluster


def with_later_faults(cluster, *seed):
    cluster.at(1, cluster.random_faults, *seed)
    return cluster


def with_command(cluster, amount):
    cluster["a"].group.execute(Counter.Increment(amount))
    return cluster


@pytest.mark.parametrize("seeds", [(7, 8), 3])
@pytest.mark.parametrize(
    ("prepare", "text"),
    [
        (lambda *_: Cluster(3, seed=7), "the same run"),
        (lambda _, point: Cluster(3, seed=point, record=False), "the same run"),
        (lambda *_: with_faults(Cluster(3, seed=7), 4), "the same run"),
        (lambda *_: with_faults(Cluster(3, seed=7)), "the same faults"),
        (lambda *_: with_faults(Cluster(3)), "the same faults"),
        (lambda *_: with_later_faults(Cluster(3)), "the same faults"),
        (lambda seed, _: with_faults(Cluster(3, seed=seed)), "the same faults"),
    ],
)
def test_sweep_warns_once_if_its_seeds_have_no_effect(prepare, text, seeds):
    (warning,) = warnings_of(prepare, seeds)
    assert text in warning
    assert warnings_of(prepare, 1) == []


@pytest.mark.parametrize(
    "prepare",
    [
        lambda *_: Cluster(3),
        lambda *_: Cluster(1, latency=0.01),
        lambda seed, _: Cluster(3, seed=seed),
        lambda seed, _: Cluster(3, seed=seed + 100),
        lambda *_: with_faults(Cluster(3), 1),
        lambda *_: with_later_faults(Cluster(3), 1),
        lambda seed, _: with_faults(Cluster(3, seed=7), seed),
        lambda seed, _: with_faults(Cluster(3, seed=7, record=False), seed),
        lambda seed, _: with_command(Cluster(3, seed=7, machine=Counter), Random(seed).randrange(1000)),
        lambda seed, point: with_faults(Cluster(3, seed=7), seed if point else 1),
        lambda *_: [Cluster(3), Cluster(3, seed=7)][1],
        lambda seed, _: [Cluster(3, seed=seed), Cluster(3, seed=7)][1],
    ],
)
def test_sweep_does_not_warn_if_the_scenario_uses_its_seed(prepare):
    assert warnings_of(prepare) == []


def test_sweep_does_not_warn_if_only_the_result_depends_on_the_seed():
    assert warnings_of(lambda *_: Cluster(3, seed=7), result=lambda seed: Random(seed).random()) == []


def test_random_faults_uses_seed_1_by_default():
    assert with_faults(Cluster(3)).timeline.digest() == with_faults(Cluster(3), 1).timeline.digest()


@pytest.mark.slow
def test_warning_about_unused_seeds_is_the_same_with_worker_processes():
    def prepare(*_):
        return with_faults(Cluster(3, seed=7))

    assert warnings_of(prepare, executor="processes") == warnings_of(prepare) != []
