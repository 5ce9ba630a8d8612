"""Tests the number of worker processes on a simulated host with 64 cores, whose cgroup files each test writes."""

import math
import os
import random

import pytest

from groupkit.exercises import __main__ as exercises_command
from groupkit.exercises.classroom import class_grading
from groupkit.experiments import cpu_limits, processes
from groupkit.experiments.storm import command as storm_command
from tests.seeds import seeds

pytestmark = pytest.mark.further


@pytest.fixture(autouse=True)
def host(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "process_cpu_count", lambda: 64)
    monkeypatch.setattr(cpu_limits, "CGROUP_ROOT", tmp_path)
    monkeypatch.setattr(cpu_limits, "OWN_CGROUPS", tmp_path / "own")
    monkeypatch.delenv("CPU_LIMIT", raising=False)


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"{text}\n", encoding="utf-8")


@pytest.mark.parametrize("version", [1, 2])
@pytest.mark.parametrize("seed", seeds(8))
def test_smallest_quota_of_the_enclosing_cgroups_is_rounded_up(tmp_path, version, seed):
    luck = random.Random(seed)
    limits = {group: luck.choice([None, luck.randint(1, 300) / 4]) for group in ("", "hub", "hub/student")}
    write(tmp_path / "own", "0::/hub/student" if version == 2 else "5:cpuset:/other\n4:cpu,cpuacct:/hub/student")
    for group, limit in {**limits, "other": 0.25}.items():
        quota = limit and round(limit * 50_000)
        if version == 2:
            write(tmp_path / group / "cpu.max", f"{quota or 'max'} 50000")
        else:
            write(tmp_path / "cpu" / group / "cpu.cfs_quota_us", quota or -1)
            write(tmp_path / "cpu" / group / "cpu.cfs_period_us", 50_000)
    assert cpu_limits.cores() == math.ceil(min([64, *filter(None, limits.values())]))


def test_cpu_limit_of_jupyterhub_is_rounded_up_and_ignored_if_invalid(monkeypatch):
    for text, expected in {"0.5": 1, "2.0": 2, "2.1": 3, "100": 64, "": 64, "0": 64, "nan": 64, "many": 64}.items():
        monkeypatch.setenv("CPU_LIMIT", text)
        assert cpu_limits.cores() == expected, text


class PoolStarted(BaseException):
    """Ends a command when it creates its pool. The argument is the number of workers."""


@pytest.fixture(params=["storm", "class"])
def command(request, tmp_path, monkeypatch):
    def pool(workers, *_):
        raise PoolStarted(workers)

    monkeypatch.setattr(processes, "ProcessPoolExecutor", pool)
    monkeypatch.setattr(class_grading, "ThreadPoolExecutor", pool)
    file = tmp_path / "class" / "idle_node.py"
    write(file, "from groupkit import Node\nclass Idle(Node): pass")
    if request.param == "storm":
        return lambda *options: storm_command.main([str(file), *options])
    return lambda *options: exercises_command.main(["class", "two_phase_commit", str(file.parent), *options])


def test_workers_option_overrides_the_cpu_limit(command, monkeypatch):
    monkeypatch.setenv("CPU_LIMIT", "2")
    for options, expected in {(): 2, ("--workers", "1"): 1, ("--workers", "5"): 5}.items():
        with pytest.raises(PoolStarted, match=f"^{expected}$"):
            command(*options)


@pytest.mark.parametrize("text", ["0", "-1", "1.5"])
def test_workers_option_must_be_a_positive_integer(command, capsys, text):
    with pytest.raises(SystemExit):
        command("--workers", text)
    assert f"--workers: must be a whole number of at least 1, not '{text}'" in capsys.readouterr().err
