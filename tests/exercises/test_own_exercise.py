"""The exercise of docs/own-exercises.md works with all commands, and mistakes of its author are named."""

import re
from pathlib import Path

import pytest

from groupkit import Node
from groupkit.exercises import Exercise, Section, Trial
from groupkit.exercises import __main__ as command
from groupkit.exercises.catalogue import look_up
from groupkit.exercises.grading_process import judge
from tests.exercises.test_submissions import packed, table
from tests.repository import tree

PAGE = (tree.ROOT / "docs" / "own-exercises.md").read_text(encoding="utf-8")
MY = re.search(r"```python\n(.*?)```", PAGE, re.DOTALL)[1]
RIGHT = """
from groupkit import Node
from my import lock

class Mine(Node):
    def __init__(self):
        self.inside, self.requests, self.queue = False, [], []

    def on_client_request(self, request, value):
        self.requests.append(request)
        self.send("a", "want")

    def on_want(self, sender):
        self.queue.append(sender)
        if len(self.queue) == 1:
            self.send(sender, "grant")

    def on_grant(self, sender):
        self.inside = True
        self.answer(self.requests.pop(0), None)
        self.after(0.1, self.leave)

    def leave(self):
        self.inside = False
        self.send("a", "done")

    def on_done(self, sender):
        self.queue.pop(0)
        if self.queue:
            self.send(self.queue[0], "grant")
"""
WRONG = RIGHT.replace("== 1", ">= 1").replace("if self.queue:", "if False:")


@pytest.fixture
def lock(load, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("my.py").write_text(MY, encoding="utf-8")
    return look_up("my.py:lock").exercise


def test_all_commands_take_it(lock, capsys):
    assert command.main(["new", "my.py:lock"]) == 0
    assert command.main(["my.py:lock", "lock.ipynb"]) == 1
    assert "Mine.on_client_request is not written yet" in capsys.readouterr().out
    files = {"ann/lock.py": RIGHT, "bob/lock.py": WRONG, "bob/my.py": MY.replace("<= 1", "<= 3")}
    files["cy/my.py"] = MY + RIGHT.replace("from my import lock", "")
    Path("all.zip").write_bytes(packed(files))
    assert command.main(["class", "my.py:lock", "all.zip"]) == 0
    assert [row[:2] for row in table("grades.csv")[1:]] == [["ann", "10"], ["bob", "0"], ["cy", "10"]]


@pytest.mark.parametrize("name", ["in_turn", "every_order", "partitions"])
def test_each_kind_of_run_finds_the_mistake(name, lock, load):
    import my

    one = Exercise("one", "", "", parts=[Section("x", "", [getattr(my, name)])], invariants=[my.one_inside])
    (part,) = one.check(load(WRONG).defined[0].cls).parts
    assert not part.passed and "one_inside does not hold" in part.text and part.cluster is not None


async def never(run):
    run.start()
    await run.reach("a miracle", lambda nodes: False)


def too_small(run):
    run.explore(requests={"a": 1, "b": 1}, invariants=[lambda nodes: True], most_states=3)


@pytest.mark.parametrize("run, words", [(never, "a miracle (run never)"), (too_small, "the end of the search")])
def test_what_was_not_reached_is_neither_passed_nor_marked(run, words, lock, load):
    exercise = Exercise("one", "", "", parts=[Section("x", "", [Trial.check, run])])
    grade = judge(exercise, load(RIGHT), "mine.py").grade
    assert grade["score"] is None and words in grade["error"]


def test_a_run_that_may_miss_its_situation_is_named():
    lenient, idle = type("Lenient", (Trial,), {"may_miss": True}), type("Idle", (Node,), {})
    parts = [Section("some", "", [Trial.check, never]), Section("all", "", [never])]
    grade = Exercise("one", "", "", lenient, parts).check(idle)
    assert [part.passed for part in grade.parts] == [True, False] and "Not reached: a miracle" in str(grade)


@pytest.mark.parametrize(
    "name, text, words",
    [
        ("other", MY.replace("lock = ", "mutex = "), "names no exercise: write other.py:mutex"),
        ("my-course", MY, "students could not import my-course.py"),
        ("other", MY.replace("[in_turn, partitions]", "in_turn"), "the runs of 'partitions' must be a list"),
        ("other", MY.replace('["inside"]', '"inside"'), "write attributes=['inside']"),
        ("other", MY.replace("...", "your code"), "the template must be Python code"),
    ],
    ids=range(5),
)
def test_mistakes_of_the_author_are_named(name, text, words, lock, capsys):
    Path(f"{name}.py").write_text(text, encoding="utf-8")
    with pytest.raises(SystemExit):
        command.main(["new", f"{name}.py:lock"])
    assert words in capsys.readouterr().err


def test_checks_that_cannot_fail_are_named():
    def forgets_await(run):
        run.start()
        assert run.until(lambda nodes: False)

    def forgets_return(nodes):
        len(nodes)

    with pytest.warns(RuntimeWarning, match="forgets_return cannot fail"):
        exercise = Exercise("one", "", "", parts=[Section("x", "", [forgets_await])], invariants=[forgets_return])
    with pytest.raises(TypeError, match="was never awaited: write await"):
        exercise.check(type("Idle", (Node,), {}))
