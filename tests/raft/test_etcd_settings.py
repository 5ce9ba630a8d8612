"""Tests ``ConsensusConfig.etcd``. The expected values are etcd's documented defaults."""

import pytest
from IPython.lib.pretty import pretty

from groupkit import ConfigWarning, ConsensusConfig


def test_etcd_has_the_default_settings_of_etcd():
    assert ConsensusConfig.etcd() == ConsensusConfig(
        heartbeat_interval=0.1,
        heartbeat_jitter=0,
        max_missed_heartbeats=50,
        election_timeout=1,
        election_timeout_jitter=1,
        query_timeout=0.5,
        pipelining=True,
    )


def test_jitter_follows_the_election_timeout_unless_it_is_passed():
    assert ConsensusConfig.etcd(election_timeout=5).election_timeout_jitter == 5
    assert ConsensusConfig.etcd(election_timeout=5, election_timeout_jitter=0).election_timeout_jitter == 0


def test_etcd_leaves_the_quorum_and_the_bootstrap_delay_to_the_cluster():
    assert not ConsensusConfig.etcd().quorum_named and not ConsensusConfig.etcd().delay_named


def test_notebook_says_which_of_the_displayed_settings_a_cluster_will_replace():
    comment = '# A Cluster uses bootstrap_delay=0 and its own quorum ("members" by default) instead.'
    assert pretty(ConsensusConfig.etcd()).splitlines() == [repr(ConsensusConfig.etcd()), comment]
    assert pretty(ConsensusConfig.etcd(voters=["a"])).endswith("uses bootstrap_delay=0 instead.")
    assert "#" not in pretty(ConsensusConfig.etcd(quorum="bonded", bootstrap_delay=3))


@pytest.mark.parametrize(("heartbeat", "missed"), [(0.05, 100), (0.3, 17), (0.5, 10), (6, 2)])
def test_silent_connection_is_closed_after_five_seconds_whatever_the_heartbeat(heartbeat, missed):
    assert ConsensusConfig.etcd(heartbeat_interval=heartbeat, election_timeout=20).max_missed_heartbeats == missed
    assert ConsensusConfig.etcd(max_missed_heartbeats=3).max_missed_heartbeats == 3


def test_misspelt_setting_is_refused():
    with pytest.raises(TypeError, match="election_timout"):
        ConsensusConfig.etcd(election_timout=2)


@pytest.mark.parametrize("make", [ConsensusConfig, ConsensusConfig.etcd])
def test_warning_about_milliseconds_points_at_the_caller(make):
    with pytest.warns(ConfigWarning, match="milliseconds") as caught:
        make(election_timeout=1000)
    assert [warning.filename for warning in caught] == [__file__]
