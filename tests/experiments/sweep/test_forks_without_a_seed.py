"""Tests the warning for a sweep whose forks ignore the seed, and therefore only repeat their recording."""

import warnings

import pytest

from groupkit import Cluster, fork, run, sweep


def test_sweep_warns_about_forks_without_a_seed_until_the_seed_is_passed_to_fork():
    async def record():
        async with Cluster(3, seed=1) as cluster:
            await cluster.clock.advance(1)
            return cluster.timeline

    async def future(seed, seeded):
        async with fork(recording, 0.5, **({"seed": seed} if seeded else {})) as other:
            await other.clock.advance(4)
            return {"leader": other.leader()}

    recording = run(record)
    with pytest.warns(Warning, match=r"fork\(\.\.\., seed=seed\)") as warned:
        sweep(future, {"seeded": [False]}, 2)
    assert "leave out" not in str(warned[0].message)

    with warnings.catch_warnings(action="error"):
        sweep(future, {"seeded": [True]}, 2)
