"""Tests forks that omit faults of places and of many links. The expected faults follow from the remaining calls."""

import pytest

from groupkit import Cluster, fork
from groupkit.cluster.replays import omissions
from tests.helpers import virtual


@pytest.mark.further(main=4)
@pytest.mark.parametrize("verb", ["kill", "freeze"])
@pytest.mark.parametrize(
    ("first", "second", "omitted", "hit"),
    [
        (["a"], ["east"], "time == 0.25", "abc"),
        (["a"], ["east"], "time > 0", ""),
        (["a"], ["a"], "time == 0.25", ""),
        (["a"], ["a", "b"], "time == 0.25", "b"),
        (["a"], ["a", "west"], "time == 0.25", "de"),
        (["east"], ["east"], "time == 0.25", ""),
        (["east"], ["east"], "peer == 'a'", "bc"),
    ],
)
@virtual
async def test_repeated_fault_is_omitted_unless_it_is_part_of_a_kept_fault_of_a_place(
    verb, first, second, omitted, hit
):
    cluster = Cluster(places={"east": 3, "west": 2})
    cluster.at(0.25, verb, *first)
    cluster.at(0.5, verb, *second)
    await cluster.clock.advance(1)
    other = fork(cluster.timeline, without=cluster.timeline.faults().query(omitted))
    await other.clock.advance(1)
    assert "".join(sorted(other.timeline.faults().peer)) == hit


@pytest.mark.further
@virtual
async def test_each_call_of_a_link_is_compared_with_only_one_fault(monkeypatch):
    cluster = Cluster(6)
    for number in range(1, 5):
        cluster.at(number / 8, "set_loss", number / 10)
    await cluster.clock.advance(1)

    comparisons, concerns = [], omissions._concerns
    monkeypatch.setattr(omissions, "_concerns", lambda *pair: comparisons.append(pair) or concerns(*pair))
    other = fork(cluster.timeline, without=cluster.timeline.faults().iloc[1:])
    await other.clock.advance(1)
    assert len(comparisons) == 4 * 6 * 5
    assert other.timeline.faults().args.tolist() == ["0.1"]
