"""Tests the defaults, validation, copying and subclassing of ``ConsensusConfig``, and the switches in ``Rules``.

The expected defaults are those of Mosaik. The expected error messages are written by hand.
"""

from __future__ import annotations

import copy
import dataclasses
import inspect
import json
import math
import pickle
from random import Random
from typing import Any

import pytest

from groupkit import Cluster, ConsensusConfig, Quorum, Rules, reluctant, run

TIMES = ["heartbeat_interval", "heartbeat_jitter", "election_timeout", "election_timeout_jitter", "bootstrap_delay",
         "forward_timeout", "query_timeout"]  # fmt: skip


def test_consensus_config_defaults_match_those_of_mosaik() -> None:
    config = ConsensusConfig()
    assert [getattr(config, name) for name in TIMES] == [0.5, 0.15, 2.0, 0.5, 3.0, 2.0, 2.0]
    assert (config.max_missed_heartbeats, config.quorum, config.voters) == (10, Quorum.BONDED, None)
    assert ConsensusConfig(voters=("a",)).quorum is Quorum.MEMBERS


@pytest.mark.further(main=17)
@pytest.mark.parametrize("name", TIMES)
@pytest.mark.parametrize("bad", [-1, -0.1, math.nan, math.inf, "2", True, None])
def test_config_refuses_an_invalid_duration_and_shows_the_setting_and_the_value(name: str, bad: Any) -> None:
    with pytest.raises((ValueError, TypeError), match=name) as caught:
        ConsensusConfig(**{name: bad})
    assert repr(bad) in str(caught.value)


@pytest.mark.parametrize(("timeout", "interval"), [(0.5, 0.5), (0.3, 0.5)])
def test_config_refuses_an_election_timeout_that_is_not_above_the_heartbeat_interval(
    timeout: float, interval: float
) -> None:
    with pytest.raises(
        ValueError, match=r"election_timeout \(0\.\d s\) must be greater than heartbeat_interval \(0\.5 s\)"
    ):
        ConsensusConfig(election_timeout=timeout, heartbeat_interval=interval)


@pytest.mark.parametrize("bad", [0, -1, 1.5, True, "3"])
def test_config_refuses_counts_that_are_not_integers_of_at_least_one(bad: Any) -> None:
    for name in ("max_missed_heartbeats", "snapshot_every"):
        with pytest.raises((ValueError, TypeError), match=f"{name} must be an integer of at least 1"):
            ConsensusConfig(**{name: bad})


@pytest.mark.parametrize("name", ["heartbeat_interval", "election_timeout", "forward_timeout", "query_timeout"])
@pytest.mark.parametrize("bad", [5e-324, 1e-300, 9.9e-7])
def test_config_refuses_intervals_below_a_microsecond(name: str, bad: float) -> None:
    with pytest.raises(ValueError, match=rf"{name} must be at least 1e-06 s \(a microsecond\), not {bad!r}"):
        ConsensusConfig(**{name: bad})
    assert ConsensusConfig(heartbeat_interval=1e-6, forward_timeout=1e-6).heartbeat_range == (5e-7, 1e-6)


def test_config_refuses_durations_that_overflow_a_float() -> None:
    for name in ("heartbeat_interval", "election_timeout_jitter", "bootstrap_delay"):
        with pytest.raises(ValueError, match=rf"{name} is a finite number of seconds.*, not 1000"):
            ConsensusConfig(**{name: 10**400})
    with pytest.raises(ValueError, match=r"election_timeout plus its jitter is a finite number of seconds.*, not inf"):
        ConsensusConfig(election_timeout=1.7e308, election_timeout_jitter=1.7e308)


def test_config_sorts_its_voters_and_requires_distinct_non_empty_names() -> None:
    assert ConsensusConfig(voters=["b", "a"]).voters == ("a", "b")  # type: ignore[arg-type]
    for bad, text in [("ab", "not the string 'ab'"), (("a", "a"), "'a' more than once"), ((), "is empty"),
                      (("",), "empty name"), (3, "not 3")]:  # fmt: skip
        with pytest.raises((ValueError, TypeError), match=text):
            ConsensusConfig(voters=bad)  # type: ignore[arg-type]


def test_config_refuses_voters_together_with_bonded_quorum() -> None:
    with pytest.raises(ValueError, match="omit one of the two"):
        ConsensusConfig(voters=("a",), quorum="bonded")


def test_config_refuses_an_unknown_quorum_and_lists_the_valid_ones() -> None:
    with pytest.raises(ValueError, match="Quorum is one of 'members', 'bonded', not 'all'"):
        ConsensusConfig(quorum="all")


def test_config_is_frozen_hashable_and_convertible_to_a_dict() -> None:
    config = ConsensusConfig(voters=("a", "b"))
    with pytest.raises(dataclasses.FrozenInstanceError):
        config.election_timeout = 3.0  # type: ignore[misc]
    assert config == dataclasses.replace(config) and hash(config) == hash(dataclasses.replace(config))
    assert config.as_dict()["voters"] == ["a", "b"] and config.as_dict()["quorum"] == "members"


def test_heartbeat_jitter_shortens_the_interval_by_at_most_half() -> None:
    assert ConsensusConfig().heartbeat_range == (0.35, 0.5)
    assert ConsensusConfig(heartbeat_interval=0.1).heartbeat_range == (0.05, 0.1)


def test_every_raft_rule_is_on_by_default_and_can_be_switched_off_by_name() -> None:
    names = [field.name for field in dataclasses.fields(Rules)]
    assert Rules().off() == ()
    for name in names:
        assert Rules().without(name).off() == (name,) == Rules(**{name: False}).off()
    with pytest.raises(ValueError, match="there is no rule 'luck'; the rules are votes_persisted, "):
        Rules().without("luck")
    with pytest.raises(TypeError, match=r"Rules\(pre_vote=…\) is True or False, not 1"):
        Rules(pre_vote=1)  # type: ignore[arg-type]


@pytest.mark.parametrize("bad", [0.5, 0, -1, math.nan, math.inf, "2", True])
def test_reluctant_refuses_a_factor_that_is_not_a_finite_number_of_at_least_1(bad: Any) -> None:
    with pytest.raises((ValueError, TypeError), match="1 or more"):
        reluctant(bad)
    assert repr(reluctant(3)) == "reluctant(3)"


@pytest.mark.slow(main=10)
@pytest.mark.parametrize("seed", range(40))
def test_cluster_honours_explicit_config_settings_after_copying_pickling_and_replace(seed: int) -> None:
    random = Random(seed)
    values = {"quorum": [Quorum.BONDED, "bonded", "members", None], "bootstrap_delay": [3, 3.0, 0, 1]}
    values["election_timeout"] = [1.0, 2.0]

    def some() -> dict[str, Any]:
        return {name: random.choice(values[name]) for name in random.sample(list(values), random.randrange(3))}

    config = ConsensusConfig(**(named := some()))
    for _ in range(random.randrange(4)):
        config = random.choice([copy.copy, copy.deepcopy, lambda value: pickle.loads(pickle.dumps(value))])(config)
        config = dataclasses.replace(config, **(changes := some()))
        named |= changes
    assert config == ConsensusConfig(**named)

    async def main() -> ConsensusConfig:
        return Cluster(3, config=config)["a"].group.config()

    used = run(main)
    assert used.bonded == (named.get("quorum") in (Quorum.BONDED, "bonded"))
    assert used.bootstrap_delay == named.get("bootstrap_delay", 0)


def test_consensus_config_exposes_its_defaults_and_counts_a_positional_argument_as_set_by_the_user() -> None:
    assert ConsensusConfig().quorum is Quorum.BONDED
    assert ConsensusConfig(0.5, 0.15, 10, 2.0, 0.5, 3.0).delay_named
    assert inspect.signature(ConsensusConfig).parameters["bootstrap_delay"].default == 3.0


@pytest.mark.parametrize("decorate", [lambda cls: cls, dataclasses.dataclass(frozen=True)])
def test_config_subclass_can_validate_its_settings_in_post_init(decorate: Any) -> None:
    @decorate
    class Quick(ConsensusConfig):
        def __post_init__(self) -> None:
            super().__post_init__()
            assert self.election_timeout < 10

    assert not dataclasses.replace(Quick(), election_timeout=1.0).quorum_named
    with pytest.raises(AssertionError):
        Quick(election_timeout=20)


@pytest.mark.further(main=2)
@pytest.mark.parametrize(
    "named", [{}, {"election_timeout": 1}, {"quorum": "bonded"}, {"bootstrap_delay": 3.0}, {"voters": ["a", "b"]}]
)
def test_config_can_be_validated_and_serialised_by_pydantic(named: dict[str, Any]) -> None:
    adapter = pytest.importorskip("pydantic").TypeAdapter(ConsensusConfig)
    plain = ConsensusConfig(**named)
    for config in (adapter.validate_python(named), adapter.validate_json(json.dumps(named))):
        for one in (config, dataclasses.replace(config)):
            assert (one, one.quorum_named, one.delay_named) == (plain, plain.quorum_named, plain.delay_named)
        assert adapter.validate_json(adapter.dump_json(config)) == plain
    assert not [name for name in dir(plain) if name.endswith("_named")]


def test_extra_field_in_a_config_subclass_does_not_change_the_group_id() -> None:
    @dataclasses.dataclass(frozen=True)
    class Labelled(ConsensusConfig):
        label: str = "fast"

    plain, labelled = (Cluster(3, seed=1, config=kind(election_timeout=1)) for kind in (ConsensusConfig, Labelled))
    assert labelled["a"].group.id() == plain["a"].group.id()
