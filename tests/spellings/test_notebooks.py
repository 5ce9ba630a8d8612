"""Tests how a live cluster and a storm notice edits and reruns behind the constructs of Python 3.15."""

import os
import time

import pytest

from tests.front_end import front_end

pytestmark = pytest.mark.further

HEAD = """
import groupkit
from groupkit import Cluster, StateMachine, storm
class Count(StateMachine):
    def __init__(self): self.count = 0
"""
CLUSTER = "cluster = Cluster(3, machine=Bank, seed=1, autopause=True)"
WRITE = "print((await cluster['a'].group.execute(1)).result)"
STORM = "storm(1, machine=Bank, commands=lambda random: 1, seconds=4, peers=3)"


@pytest.fixture
def front(tmp_path):
    with front_end(tmp_path / "ipython") as front:
        front.run(f"import os; os.chdir({str(tmp_path)!r})\n{HEAD}")
        yield front


def machine(expression):
    return f"class Bank(Count):\n    def apply(self, command, ctx): return {expression}"


def error_of(front, cell):
    return front.text(front.finish(front.start(cell)))


def save(path, text, seconds_ahead=0):
    path.write_text(text, encoding="utf-8")
    os.utime(path, (time.time() + seconds_ahead,) * 2)


def test_cluster_stops_if_a_lazily_imported_file_is_imported_again_and_reloads(front, tmp_path):
    save(tmp_path / "rules.py", "FEE = 1")
    for cell in ("lazy import rules", machine("rules.FEE"), CLUSTER):
        front.run(cell)
    assert front.run(WRITE) == "1"
    save(tmp_path / "rules.py", "FEE = 10", seconds_ahead=5)
    front.run("groupkit.reload_files()")
    assert "GroupTerminated" in error_of(front, WRITE)
    front.run("cluster.reload()")
    assert front.run(WRITE) == "10"


@pytest.mark.parametrize(
    ("cell", "fee"),
    [("lazy from rules import LIMIT, fee\nLIMIT", "fee()"), ("import rules\nT = frozendict(f=rules.fee)", "T['f']()")],
)
def test_storm_refuses_an_edited_file_behind_a_lazy_name_or_a_frozendict(front, tmp_path, cell, fee):
    save(tmp_path / "rules.py", "LIMIT = 1\ndef fee(): return 1")
    front.run(f"{cell}\n{machine(fee)}")
    save(tmp_path / "rules.py", "LIMIT = 1\ndef fee(): return 10", seconds_ahead=5)
    assert "rules.py has changed" in error_of(front, STORM)


def test_rerunning_the_cell_of_a_sentinel_stops_the_cluster_until_it_is_reloaded(front):
    free = "FREE = sentinel('FREE')"
    for cell in (free, machine("self.seat is FREE") + "\n    def __init__(self): self.seat = FREE", CLUSTER, free):
        front.run(cell)
    assert "FREE was defined again" in error_of(front, WRITE)
    front.run("cluster.reload()")
    assert front.run(WRITE) == "True"


def test_reload_refuses_a_frozendict_that_holds_an_earlier_enum(front):
    size = "import enum\nclass Size(enum.Enum):\n    BIG = 1"
    prices = f"PRICES = frozendict({{Size.BIG: 5}})\n{machine('PRICES.get(command, 0)')}"
    for cell in (size, prices, CLUSTER, "await cluster['a'].group.execute(Size.BIG)", size):
        front.run(cell)
    assert "ValueError" in error_of(front, "cluster.reload()")


@pytest.mark.parametrize("first", [0, 1], ids=["nest_asyncio first", "groupkit first"])
def test_run_all_loses_no_cell_under_nest_asyncio(first, tmp_path):
    imports = ["import nest_asyncio; nest_asyncio.apply()", "import asyncio; from groupkit import Cluster, run_sync"]
    cells = [
        imports[first],
        imports[1 - first],
        "run_sync(Cluster(3, seed=7).when().leader_elected())",
        "async def nested(): return run_sync(asyncio.sleep(0, 'nested'))\nawait asyncio.create_task(nested())",
        "async with asyncio.timeout(60): print(asyncio.run(asyncio.sleep(0, 'last')))",
    ]
    with front_end(tmp_path) as front:
        requests = [front.start(cell) for cell in cells]  # Run All sends all cells before the first has ended.
        assert [front.text(front.finish(request)) for request in requests][-2:] == ["'nested'", "last"]
