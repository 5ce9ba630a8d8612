"""Tests which tracebacks are shortened. ``tests/cluster/notebook/test_mistakes.py`` tests them in a real kernel."""

import sys
from traceback import extract_tb
from types import SimpleNamespace

import pytest

from groupkit.runtime.notebook.tracebacks import NOTICE, is_mistake, shorten_tracebacks, without_own_frames
from tests.failing_cells import error_of, in_machine
from tests.helpers import virtual

MISTAKES = {  # each with the functions that remain in its traceback, after the cell
    "group.execute(1)": [],
    "cluster.nothing": [],
    "cluster.pace = 1": [],
    "cluster.timeline.nothing": [],
    "cluster['z']": [],
    "cluster.client(evry=1)": [],
    "Timeline.load('no-such-file')": [],
    "Dashboard(5)": [],
    "cluster.kill('c'); await asyncio.wait_for(group.query(Counter.Value()), None)": [],
    "def helper(): cluster.kill(0)\nhelper()": ["helper"],
    "def make(): 1 / 0\nCluster(3, machine=make)": ["make"],
    "Cluster(3, machine=lambda peer: Counter())": [],
    in_machine("def __init__(self, balance): pass"): [],
}
BUGS = ["{}[1]", "assert False", "cluster.nothing", "cluster.link()", "cluster.client(evry=1)", "json.loads('')"]


@pytest.mark.further(main=5)
@pytest.mark.parametrize("cell", MISTAKES)
@virtual
async def test_mistake_keeps_only_the_users_frames(cell):
    error = await error_of(cell)
    before = extract_tb(error.__traceback__)
    assert is_mistake(error, error.__traceback__)
    assert [frame.name for frame in extract_tb(without_own_frames(error.__traceback__))][1:] == MISTAKES[cell]
    assert extract_tb(error.__traceback__) == before


@pytest.mark.parametrize("statement", [*BUGS, "raise KeyboardInterrupt"])
@virtual
async def test_bug_or_interrupt_inside_groupkit_is_not_a_mistake(statement):
    module = {"__name__": "groupkit.planted"}
    exec(f"import json\ndef faulty(cluster): {statement}", module)
    error = await error_of("faulty(cluster)", faulty=module["faulty"])
    assert not is_mistake(error, error.__traceback__)


def simple_shell():
    def format_whole(kind, error, traceback):
        return [["heading", *(frame.name for frame in extract_tb(traceback)), kind.__name__]]

    shell = SimpleNamespace(InteractiveTB=SimpleNamespace(format_exception_as_a_whole=format_whole, skip_hidden=True))
    shorten_tracebacks(shell)
    shorten_tracebacks(shell)
    return shell


@pytest.mark.parametrize("cell", ["cluster.kill(0)", "len(5)"])
@virtual
async def test_only_the_first_display_of_a_mistake_is_shortened(cell, monkeypatch):
    display = simple_shell().InteractiveTB.format_exception_as_a_whole
    error = await error_of(cell)
    arguments = TypeError, error, error.__traceback__
    monkeypatch.setattr(sys, "last_value", error, raising=False)
    try:
        raise error
    except TypeError:
        [first] = display(*arguments)
    [again] = display(*arguments)
    if cell == "len(5)":
        assert first == again == ["heading", "<module>", "TypeError"]
    else:
        assert first == [f"heading\n{NOTICE}", "<module>", "TypeError"]
        assert again[:3] == ["heading", "<module>", "kill"]
