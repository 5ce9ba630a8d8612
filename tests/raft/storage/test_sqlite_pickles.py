"""Tests which pickled objects ``SqliteLog`` accepts at each setting of ``trusted``.

Accepted values are compared with the originals. A file that could run code must be refused before that code runs.
"""

from __future__ import annotations

import collections
import copyreg
import datetime
import enum
import heapq
import logging
import operator
import os
import pickle
import random
import shutil
import subprocess
import sys
import uuid
from dataclasses import dataclass
from decimal import Decimal
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from dateutil import tz
from dateutil.relativedelta import relativedelta
from packaging.version import Version
from rich.table import Column
from sortedcontainers import SortedDict, SortedList
from tblib.pickling_support import pickle_exception

from groupkit import Counter, Cursor, DamagedLog, Index, IndexRange, PeerId, SqliteLog, Term
from groupkit.plain import Packed, checked, from_bytes, opened, to_bytes
from groupkit.plain.states import States
from groupkit.raft.disk_pickles import NotData, check_pickle
from tests.raft.storage.disks import snapshot


class Colour(enum.Enum):
    RED = 1


class Point(NamedTuple):
    x: int


@dataclass
class Account:
    balance: int = 0

    def pay(self) -> None:
        self.balance -= 1


def zero() -> int:
    return 0


class Calls:
    """An object that calls a function when it is unpickled."""

    def __init__(self, function: Any, *arguments: Any) -> None:
        self.call = function, arguments

    def __reduce__(self) -> tuple[Any, ...]:
        return self.call


COMMANDS = [
    (1j, range(3), ..., Decimal("1.5"), Fraction(1, 3), uuid.UUID(int=5), frozenset({1})),
    [bytearray(b"a"), {1}, collections.OrderedDict(a=1), collections.Counter("aab")],
    (Colour.RED, Point(1), Counter.Increment(1), PeerId("a"), Index(1), Term(2), np.int64(3), np.float64(1)),
    *[datetime.datetime(2026, 1, 1, tzinfo=zone) for zone in (datetime.UTC, ZoneInfo("Europe/Rome"), tz.tzutc())],
]
STATES = [
    *COMMANDS,
    (Account(3), Account(3).pay, Counter(), Cursor(1, 2), IndexRange(1, 2), KeyError("a"), Path("a")),
    (collections.deque([1], 3), *[collections.defaultdict[str, Any](make, a=1) for make in (list, zero, Account)]),
    [collections.defaultdict[str, Any](partial(make, 0)) for make in (Decimal, Account, np.zeros)],
    collections.defaultdict[str, Any](partial(collections.defaultdict, int)),
    (logging.getLogger("bank"), operator.add, operator.attrgetter("a"), max, str.lower, list[int], type(None), pd.NaT),
    (np.arange(6).reshape(2, 3)[:, 1], np.zeros(2)),
    pd.DataFrame({"n": [1], "name": ["a"], "day": [pd.Timestamp(2026, 1, 1)]}),
]


def written(folder: Path, command: Any = 1, **fields: Any) -> Path:
    kept = snapshot(1, 1)
    for name, value in fields.items():
        setattr(kept, name, value)
    disk = SqliteLog(folder / "peer.db")
    disk.write(1, None, [(1, [(1, 0, None), (1, command, None)])], kept)
    disk.close()
    return disk.path


def dumped(state: Any) -> bytes:
    """Pickles a state in the same way as a state machine's snapshot."""
    return States(Counter(), None).dump(state, lambda _: False)


def read(path: Path, trusted: bool | None = False) -> tuple[Any, Any]:
    disk = SqliteLog(path, trusted=trusted)
    *_, entries, kept = disk.read()
    disk.close()
    assert kept is not None and kept.data is not None
    return opened(entries[0][1]), from_bytes(kept.data)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("command", COMMANDS)
def test_untrusted_sqlite_log_reads_commands_that_are_plain_data(command: Any, tmp_path: Path) -> None:
    assert read(written(tmp_path, checked(command)))[0] == command


@pytest.mark.further(main=4)
@pytest.mark.parametrize("state", STATES)
def test_untrusted_sqlite_log_reads_snapshots_of_common_types(state: Any, tmp_path: Path) -> None:
    assert repr(read(written(tmp_path, data=dumped(state)))[1]) == repr(state)


class Overdrawn(Exception):
    def __init__(self, account, amount):
        super().__init__(f"{account} lacks {amount}")
        self.amount = amount


@pytest.mark.parametrize("error", [KeyError("a"), OSError(2, "missing", "f"), DamagedLog("torn"), Overdrawn("a", 3)])
def test_snapshot_of_an_exception_does_not_depend_on_whether_dask_is_imported(error, monkeypatch):
    monkeypatch.delitem(copyreg.dispatch_table, type(error), raising=False)
    without_dask = dumped(error)
    monkeypatch.setitem(copyreg.dispatch_table, type(error), pickle_exception)  # as `import distributed` does
    assert dumped(error) == without_dask
    assert repr(from_bytes(without_dask)) == repr(error)


def test_snapshot_of_an_exception_uses_the_reducer_that_the_user_registered(monkeypatch):
    monkeypatch.setitem(copyreg.dispatch_table, KeyError, lambda error: (KeyError, ("registered",)))
    assert from_bytes(dumped(KeyError("a"))).args == ("registered",)


def test_untrusted_sqlite_log_restores_the_state_of_random_generators(tmp_path: Path) -> None:
    state: list[Any] = [random.Random(1), np.random.default_rng(1), np.random.RandomState(1)]
    assert [one.random() for one in read(written(tmp_path, data=to_bytes(state)))[1]] == [one.random() for one in state]


@pytest.mark.parametrize("place", ["command", "packed", "data", "latest", "index_term"])
def test_sqlite_log_refuses_a_pickled_function_call_in_any_field_without_running_it(place: str, tmp_path: Path) -> None:
    class Stamped(Calls):
        def __int__(self) -> int:
            return 1

    call = Stamped(os.mkdir, str(tmp_path / "made"))
    special: dict[str, Any] = {"packed": {"command": Packed([call])}, "data": {"data": to_bytes(call)}}
    path = written(tmp_path, **special.get(place, {place: call}))
    before = path.read_bytes()
    with pytest.raises(DamagedLog, match=r"peer.db was not opened: .*mkdir, which is not plain data.*trusted=True"):
        SqliteLog(path)
    assert not (tmp_path / "made").exists() and path.read_bytes() == before


@pytest.mark.parametrize(
    "value",
    [
        Calls(zero),
        Calls(partial(zero)),
        Calls(iter, zero, 0),
        Calls(max, 1, 2),
        Calls(type, "Made", (), {}),
        partial(os.getcwd),
        partial(getattr, Account),
        operator.attrgetter("__class__"),
        Calls(Account),
        Calls(from_bytes, b"N."),
        Calls(getattr, Account, "__dict__"),
        collections.defaultdict(os.getcwd),
        (Packed([1]), Decimal(1)),
        SqliteLog,
        np.load,
    ],
)
def test_check_pickle_refuses_pickles_that_are_not_plain_data(value: Any) -> None:
    with pytest.raises(NotData):
        check_pickle(to_bytes(value))


def test_check_pickle_does_not_import_a_module_that_the_pickle_refers_to() -> None:
    with pytest.raises(NotData, match="if this is your module, import it first"):
        check_pickle(b"cthis\ns\n.")
    assert "this" not in sys.modules


def test_sqlite_log_with_trusted_true_reads_an_object_that_trusted_false_refuses(tmp_path: Path) -> None:
    path = written(tmp_path, data=to_bytes(partial(max, 3)))
    with pytest.raises(DamagedLog, match=r"the snapshot in it contains a call of functools.partial"):
        SqliteLog(path, trusted=False)
    assert read(path, trusted=True)[1](2) == 3


def test_untrusted_sqlite_log_reads_snapshots_that_contain_iterators(tmp_path: Path) -> None:
    assert next(read(written(tmp_path, data=to_bytes(iter([7]))))[1]) == 7
    count_of_an_older_python = b"citertools\ncount\n(I3\ntR."  # Python can no longer write this, but can read it.
    assert next(read(written(tmp_path, data=count_of_an_older_python))[1]) == 3


OF_LIBRARIES = [
    pd.DataFrame({"at": pd.date_range("2026-01-01", periods=2, tz="UTC")}),
    pd.Series(pd.cut([1, 2], 2), pd.period_range("2026", periods=2, freq="Q")),
    (pd.to_timedelta([1], "s"), np.ma.array([1, 2], mask=[0, 1]), np.add, np.poly1d([1, 2])),
    (SortedList([2, 1]), SortedDict(a=1), SortedList([(1,)], key=operator.itemgetter(0))),
    nx.path_graph(3).edges,
    (Column("a dataclass of an installed package"), Version("1.2"), relativedelta(days=1)),
    (partial(max, 3), heapq.heappush, operator.methodcaller("lower"), pickle.PickleError("a")),
]


@pytest.mark.further(main=2)
@pytest.mark.parametrize("state", OF_LIBRARIES)
def test_sqlite_log_reads_objects_of_imported_packages_by_default_but_not_with_trusted_false(
    state: Any, tmp_path: Path
) -> None:
    path = written(tmp_path, Packed([state]), data=dumped([state, STATES]))
    assert repr(read(path, None)) == repr(([state], [state, STATES]))
    with pytest.raises(DamagedLog, match="trusted=True"):
        read(path, False)


RUNNING = [os.system, os.popen, os.remove, eval, exec, open, __import__, subprocess.Popen, shutil.rmtree, pickle.loads]


@pytest.mark.further(main=5)
@pytest.mark.parametrize(
    "data",
    [
        *[
            to_bytes([SortedList(), one])
            for one in [*RUNNING, pd.eval, pd.read_pickle, np.load, from_bytes, Path.unlink]
        ],
        to_bytes(Calls(getattr, zero, "__globals__")),
        b"\x80\x04crandom\n_os.system\n.",
        b"cthis\ns\n.",
    ],
    ids=lambda data: "",
)
def test_sqlite_log_refuses_pickles_that_could_run_code_by_default(data: bytes, tmp_path: Path) -> None:
    with pytest.raises(DamagedLog, match="could run code"):
        SqliteLog(written(tmp_path, data=data))
