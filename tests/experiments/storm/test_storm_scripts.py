"""Tests that the script of a failed storm reproduces the failure, wherever and however the user's code is defined.

Each program fails with the message "the limit is seven". Its generated script is run in a new process, and must end
with the same message.
"""

import os
import subprocess
import sys

import pytest

from tests.front_end import front_end

START = """
import asyncio
from groupkit import storm

def start(cluster, limit):
    @cluster.on_each_peer
    async def app(group):
        await asyncio.sleep(0.1)
        assert limit != 7, "the limit is seven"

def report(setup):
    result = storm(0, setup=setup, peers=1, seconds=1, faults=["drift"])
    assert "the limit is seven" in result.harm
    open("again.py", "w", encoding="utf-8").write(result.script)
    return result
"""
# Each of these programs passes 7 to ``start``, which is the only value that fails.
HABITS = {
    "changed later": "N = 7\ndef setup(c): start(c, N)\nreport(setup)\nN = 8\ndef setup(c): pass",
    "changed": "N = {}\nN['n'] = 3\nN.update(m=2)\nM = 1\nM += 1\nreport(lambda c: start(c, sum(N.values(), M)))",
    "loop": "for n in (7, 8):\n    report(lambda c: start(c, n))\n    break",
    "block": "N = 1\nif __name__ == '__main__':\n    N = 7\n    def setup(c):\n        start(c, N)\n    report(setup)",
    "factory": "def factory(n):\n    def setup(c):\n        start(c, n)\n    return setup\nreport(factory(7))",
    "lambda": "def test(n):\n    report(lambda c: start(c, sum(n for _ in [1])))\ntest(7)",
    "default": "def test(n):\n    report(lambda c, m=n: start(c, m))\ntest(7)",
    "helper": "def test():\n    import math\n    def half(): return math.ceil(3.5)\n"
    "    def setup(c): start(c, half() + 3)\n    report(setup)\ntest()",
    "local class": "def test(n):\n    class Limit:\n        def get(self): return n\n"
    "    report(lambda c: start(c, Limit().get()))\ntest(7)",
    "our names": "def run(): return 3\ndef main(): return 4\nreport(lambda c: start(c, run() + main()))",
    "annotations": "from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    from groupkit import Group\n"
    "def setup(c: Group): start(c, 7)\nreport(setup)",
}
# Each of these programs fills the table ``T`` in a statement that the storm's functions do not refer to.
SEVEN = "def seven(): return 7"
PUT = "def put(f):\n    T['x'] = f\n    return f\n"
TABLES = {
    "decorator": f"T = {{}}\n{PUT}@put\n{SEVEN}",
    "with arguments": f"T = {{}}\ndef on(key):\n    def add(f): T[key] = f\n    return add\n@on('x')\n{SEVEN}",
    "helper": f"T = {{}}\n{PUT}def on(f): return put(f)\n@on\n{SEVEN}",
    "given table": f"T = {{}}\ndef on(table): return lambda f: table.setdefault('x', f)\n@on(T)\n{SEVEN}",
    "call": f"T = {{}}\n{PUT}{SEVEN}\nput(seven)",
    "in a class": f"T = {{}}\n{PUT}class Handlers:\n    @put\n    {SEVEN}",
    "method": f"class Table(dict):\n    def on(self, f): self['x'] = f\nT = Table()\n{SEVEN}\nT.on(seven)",
    "subclass": "T = {}\nclass Base:\n    def __init_subclass__(cls): T['x'] = cls.seven\n"
    f"class One(Base):\n    {SEVEN}",
    "dispatch": "from functools import singledispatch\n@singledispatch\ndef f(x): return 0\n"
    "@f.register(int)\ndef _(x): return 7\nT = {'x': lambda: f(1)}",
    "other file": f"from tables import T, put\n@put\n{SEVEN}",
    "earlier storm": f"T = {{}}\n{PUT}@put\n{SEVEN}\ndef test():\n    put(seven)\n    storm(0, peers=1, seconds=1)\n"
    "    assert not __file__.endswith('again.py')\ntest()",
}


def python(folder, *arguments):
    environment = {**os.environ, "PYTHONIOENCODING": "utf-8"}
    return subprocess.run(
        [sys.executable, *arguments], cwd=folder, capture_output=True, encoding="utf-8", env=environment
    )


def assert_repeats(folder):
    again = python(folder, "again.py")
    assert again.returncode and "the limit is seven" in again.stderr.splitlines()[-1], again.stderr


@pytest.mark.slow
@pytest.mark.parametrize("habit", HABITS)
def test_storm_script_reproduces_a_failure_of_code_defined_in_the_main_script(habit, tmp_path):
    (tmp_path / "mine.py").write_text(f"from __future__ import annotations\n{START}{HABITS[habit]}", encoding="utf-8")
    assert not python(tmp_path, "mine.py").stderr
    assert_repeats(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize(
    "table", ["decorator", *[pytest.param(name, marks=pytest.mark.long) for name in [*TABLES][1:]]]
)
def test_storm_script_includes_the_statements_that_fill_a_dispatch_table(table, tmp_path):
    (tmp_path / "tables.py").write_text(f"T = {{}}\n{PUT}", encoding="utf-8")
    (tmp_path / "mine.py").write_text(f"{START}{TABLES[table]}\nreport(lambda c: start(c, T['x']()))", encoding="utf-8")
    assert not python(tmp_path, "mine.py").stderr
    assert_repeats(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("habit", ["factory", "lambda", "helper", "local class"])
def test_storm_script_reproduces_a_failure_of_local_functions_in_an_imported_module(habit, tmp_path):
    source, _, call = HABITS[habit].rpartition("\n")
    (tmp_path / "mine.py").write_text(f"{START}{source}\ndef go(): {call}", encoding="utf-8")
    assert not python(tmp_path, "-c", "import mine; mine.go()").stderr
    assert_repeats(tmp_path)


@pytest.mark.slow
def test_storm_script_and_cell_reproduce_a_failure_of_code_defined_in_a_notebook(tmp_path):
    with front_end(tmp_path) as front:
        front.run(f"import os; os.chdir({str(tmp_path)!r})")
        front.run(START)
        for cells in (
            ["%%time\ndef timed(c): start(c, 7)", "result = report(timed)"],
            [HABITS["factory"].replace("report", "result = report")],
            ["N = 7\ndef setup(c): start(c, N)\nresult = report(setup)\nN = 7 + 1", "N = 7"],
        ):
            for cell in cells:
                front.run(cell)
            assert_repeats(tmp_path)
            again = front.finish(front.start(front.run("print(result.cell)")))
            assert "the limit is seven" in front.answers(again, "error")[0]["evalue"]


@pytest.mark.slow
def test_storm_script_finds_an_imported_module_when_run_from_another_folder(tmp_path):
    (tmp_path / "src").mkdir()
    (tmp_path / "src/limits.py").write_text("N = 7", encoding="utf-8")
    source = f"{START}from limits import N\nreport(lambda c: start(c, N))"
    (tmp_path / "src/mine.py").write_text(source, encoding="utf-8")
    assert not python(tmp_path, "src/mine.py").stderr
    assert_repeats(tmp_path)
