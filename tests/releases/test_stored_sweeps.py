"""Tests that a sweep that was saved with ``to_pickle`` opens in any release, and that its runs can be repeated.

Apart from the values that the scenario has returned, such a pickle names no module of groupkit, so moving code cannot
break it. ``OLD_ATTRS`` are those that 1.4.1 stored.
"""

import pickle

import pandas as pd
import pytest

from groupkit import Cluster, rerun, sweep

OLD_ATTRS = {"scenario": "election", "sweep": "election-4cd3725a5347-0", "planned": 4, "interrupted": False}


async def election(seed, peers):
    async with Cluster(peers, seed=seed) as cluster:
        leader = await cluster.when().leader_elected()
        return {"seconds": cluster.clock.now, "leader": str(leader)}


class WithoutGroupkit(pickle.Unpickler):
    def find_class(self, module, name):
        assert not module.startswith("groupkit"), f"{module}.{name}"
        return super().find_class(module, name)


@pytest.mark.parametrize("attrs", [{}, OLD_ATTRS], ids=["this release", "1.4.1"])
def test_pickled_sweep_opens_whole_and_can_be_rerun(attrs, tmp_path):
    runs = sweep(election, {"peers": [3, 5]}, seeds=2, progress=False)
    runs.attrs.update(attrs)
    runs.to_pickle(tmp_path / "runs.pickle")
    with open(tmp_path / "runs.pickle", "rb") as file:
        loaded = WithoutGroupkit(file).load()

    pd.testing.assert_frame_equal(loaded, runs)
    assert loaded.attrs == runs.attrs and loaded.attrs.keys() >= OLD_ATTRS.keys()
    row = loaded.iloc[3]
    timeline = rerun(row, scenario=election)
    assert (list(timeline.leadership()["leader"]), timeline.end) == ([row["leader"]], row["seconds"])
