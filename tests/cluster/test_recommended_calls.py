"""Tests that the code which an error recommends works, by running it, and that ``restart`` accepts several peers."""

import pytest

from groupkit import Cluster, ConsensusConfig
from tests.helpers import virtual


@pytest.mark.parametrize("timeout", [(0.15, 0.3), [1, 2], (1.0, 1.0), 0.15, 0.5, 3])
def test_config_suggested_for_an_election_timeout_argument_has_that_timeout(timeout):
    with pytest.raises(TypeError) as raised:
        Cluster(3, election_timeout=timeout)
    config = eval(str(raised.value).partition("config=")[2][:-1], {"ConsensusConfig": ConsensusConfig})
    if isinstance(timeout, int | float):
        assert config.election_timeout == timeout
    else:
        assert [config.election_timeout, config.election_timeout + config.election_timeout_jitter] == list(timeout)


@pytest.mark.parametrize("setting", ["latency", "loss"])
@virtual
async def test_set_latency_or_set_loss_with_two_peers_suggests_a_working_link_assignment(setting):
    async with Cluster(3, seed=1) as cluster:
        before = getattr(cluster.link("a", "b"), setting)
        with pytest.raises(TypeError, match="For one link, write cluster") as raised:
            getattr(cluster, f"set_{setting}")("a", "b", 0.1)
        exec(str(raised.value).partition("write ")[2], {"cluster": cluster})
        assert getattr(cluster.link("a", "b"), setting) != before


@pytest.mark.parametrize(
    ("call", "args"),
    [
        ("restart('a', 'b', wipe=True)", ["wipe"]),
        ("restart('a', 'b', True)", ["wipe"]),
        ("restart(peer=['a', 'b'], wipe=True)", ["wipe"]),
        ("restart('a', 'b', wipe=False)", []),
        ("restart('a', 'b', False)", []),
        ("restart('a', False, 'b')", []),
    ],
)
@virtual
async def test_restart_takes_several_peers_with_wipe(call, args):
    async with Cluster(3, seed=1) as cluster:
        cluster.kill("a", "b")
        exec(f"cluster.{call}", {"cluster": cluster})
        restarts = [row[2:] for row in cluster.timeline.recorder.rows if row[1] == "fault"][2:]
        assert restarts == [(peer, "restart", tuple(args)) for peer in "ab"]
