"""Tests ``ConsensusConfig.etcd``. The expected values are etcd's documented defaults."""

import pytest

from groupkit import ConfigWarning, ConsensusConfig


def test_etcd_has_the_default_settings_of_etcd():
    assert ConsensusConfig.etcd() == ConsensusConfig(
        heartbeat_interval=0.1,
        heartbeat_jitter=0,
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


def test_misspelt_setting_is_refused():
    with pytest.raises(TypeError, match="election_timout"):
        ConsensusConfig.etcd(election_timout=2)


@pytest.mark.parametrize("make", [ConsensusConfig, ConsensusConfig.etcd])
def test_warning_about_milliseconds_points_at_the_caller(make):
    with pytest.warns(ConfigWarning, match="milliseconds") as caught:
        make(election_timeout=1000)
    assert [warning.filename for warning in caught] == [__file__]
