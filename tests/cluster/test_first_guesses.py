"""Calls that new users try without reading the manual."""

import re

import pytest

from groupkit import Cluster, Register, replay
from tests.helpers import led, virtual


@virtual
async def test_at_passes_the_cluster_unless_the_function_has_no_parameters():
    cluster, _ = await led()
    start, leader, seen = cluster.clock.now, cluster.leader(), []
    cluster.at(1, lambda: seen.append(cluster.clock.now))
    cluster.at(2, lambda given=None: seen.append(given))
    cluster.at(2, lambda *given: seen.extend(given))
    cluster.at(3, lambda: cluster.kill(cluster.leader()))
    with pytest.raises(TypeError, match="does not fit"):
        cluster.at(1, lambda: None, "a")

    await cluster.clock.advance(4)
    assert seen == [start + 1, cluster, cluster] and not cluster[leader].alive
    assert replay(cluster.timeline)


@virtual
async def test_the_table_shows_the_state_of_each_peer_as_short_text():
    async with Cluster(3, machine=Register, seed=7) as cluster:
        await cluster["a"].group.execute(Register.Write(4711))
        await cluster.when().converged()
        cluster.isolate("b")
        await cluster["a"].group.execute(Register.Write("<b>" + "x" * 500))
        cluster.kill("c")
        new, old, down = re.findall(r">([^<>]*)</td></tr>", cluster._repr_html_())
    assert new == "&lt;b&gt;" + "x" * 36 + "…"
    assert (old, down) == ("4711", "–")
