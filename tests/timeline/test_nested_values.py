"""Tests ``values()`` with the names of nested values. The names and the expected values come from the *State* tab."""

import enum
import random
from collections import Counter
from dataclasses import dataclass
from itertools import groupby
from typing import NamedTuple

import pandas as pd
import pytest

from groupkit import Cluster, Node, Timeline, plot, replay
from groupkit_widgets.dashboard.states.texts import path_text
from tests.helpers import virtual
from tests.seeds import seeds
from tests.timeline.shown_machines import machine_that_shows, run_of


class Colour(enum.Enum):
    RED = 1


class Pair(NamedTuple):
    left: object
    right: object


@dataclass(frozen=True)
class Tank:
    left: object
    right: object


@dataclass
class Rover:
    battery: int = 100


KEYS = ["water", "two words", "example.org", "7", 7, 1e-9, None, Colour.RED, ("a", 1), "long" * 15]
Last = machine_that_shows("last")


def random_tree(rng, depth, path, numbers):
    """Returns a nested value, and adds each of its numbers to ``numbers`` under its path."""
    if not depth:
        numbers[path] = rng.randrange(1000)
        return numbers[path]
    kind = rng.choice([dict, dict, Pair, Tank])
    keys = rng.sample(KEYS, 3) if kind is dict else ["left", "right"]
    parts = {key: random_tree(rng, rng.randrange(depth), (*path, key), numbers) for key in keys}
    return parts if kind is dict else kind(**parts)


def note_of(timeline, name):
    with pytest.raises(ValueError, match="was not recorded") as caught:
        timeline.values(name)
    return "".join(getattr(caught.value, "__notes__", ()))


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("seed", seeds(8))
@virtual
async def test_each_number_can_be_selected_by_its_name_in_the_state_tab(seed, tmp_path):
    numbers = {}
    live = await run_of(Last, random_tree(random.Random(seed), 3, ("last",), numbers))
    live.save(tmp_path / "run.jsonl.gz")
    for timeline in (live, Timeline.load(tmp_path / "run.jsonl.gz")):
        for path, number in numbers.items():
            assert list(timeline.values(path_text(path)).iloc[-1]) == [number] * 3, path
            if len(path) > 2:  # The tab omits the name of a machine's only attribute.
                assert timeline.values(path_text(path[1:]))["a"].iloc[-1] == number, path


@virtual
async def test_nested_value_has_a_gap_while_it_is_missing_or_too_large(caplog):
    timeline = await run_of(Last, {"a": {"b": 1}}, {"a": {}}, {"a": {"b": 2}}, {"a": list(range(200))})
    caplog.clear()
    line = timeline.values("last.a.b")["a"].fillna(0)
    assert [value for value, _ in groupby(line)] == [0, 1, 0, 2, 0]
    assert caplog.messages == ["`last.a.b` has gaps where it was too large to record. The limit is 100 items."]
    pd.testing.assert_frame_equal(timeline.values("last.a", key="b"), timeline.values("last.a.b"))


@virtual
async def test_nested_value_of_a_node_can_be_selected(tmp_path):
    class Voter(Node):
        shows = ("votes",)

        def on_start(self):
            self.votes = {1: Counter(yes=2)}

    live = Cluster(2, node=Voter).timeline
    live.save(tmp_path / "run.jsonl.gz")
    for timeline in (live, Timeline.load(tmp_path / "run.jsonl.gz")):
        assert list(timeline.values("votes.1.yes").iloc[-1]) == [2, 2]


@virtual
async def test_name_of_two_values_is_refused():
    timeline = await run_of(Last, {"a.b": 1, "a": {"b": 2}})
    with pytest.raises(ValueError, match=r"'last\.a\.b' is ambiguous"):
        timeline.values("last.a.b")

    twice = await run_of(machine_that_shows(("last", "other"), other={"a": {"b": 1}}), {"a": {"b": 2}})
    assert note_of(twice, "a.b") == "For the key of this name, pass 'other.a.b' or 'last.a.b'."


@virtual
async def test_note_for_an_attribute_that_is_not_shown_leads_to_the_value():
    timeline = await run_of(machine_that_shows(()), {"water": {"level": 3}})
    shows = note_of(timeline, "last.water.level").rpartition("shows = ")[2].removesuffix(".")
    again = replay(timeline, machine=machine_that_shows(eval(shows)))
    assert again.timeline.values("last.water.level")["a"].iloc[-1] == 3


@virtual
async def test_note_says_why_a_name_inside_a_shown_attribute_was_not_recorded():
    machine = machine_that_shows(("last", "rovers", "big"), rovers={"dusty": Rover()}, big=dict.fromkeys(range(200)))
    timeline = await run_of(machine, {}, {"water": {"level": 3}})
    assert "closest recorded names are 'last.water.level', " in note_of(timeline, "last.water.levle")
    assert "'rovers.dusty' was recorded as 'Rover(battery=100)'" in note_of(timeline, "rovers.dusty.battery")
    assert "'big' was recorded as <too large to record>" in note_of(timeline, "big.7")
    assert note_of(timeline, "water") == "For the key of this name, pass 'last.water'."
    assert note_of(timeline, "total") == ""


@pytest.mark.further
@virtual
async def test_nested_number_can_be_plotted():
    timeline = await run_of(Last, {"water": {"level": 300}}, {"water": {"level": 260}})
    low, high = plot.values(timeline, "last.water.level").get_ylim()
    assert low < 260 < 300 < high < 400
    with pytest.raises(ValueError, match="such as key='level'"):
        plot.values(timeline, "last.water")


@virtual
async def test_note_of_resample_names_the_call_that_made_the_dataframe():
    timeline = await run_of(Last, {"a": 1})
    for frame in (timeline.values("last", key="a"), timeline.values("last", key="a")[["a", "b"]]):
        with pytest.raises(TypeError, match="resample does not work here") as caught:
            frame.resample("1s")
        assert caught.value.__notes__ == ["For this DataFrame, use timeline.values('last', key='a', every=\"1s\")."]
    with pytest.raises(TypeError) as caught:
        timeline.committed().resample("1s")
    assert not hasattr(caught.value, "__notes__")
