"""Tests that the check cells of the lessons reject wrong answers, and accept correct answers in other styles.

Most wrong answers here are mutants of the lessons' solutions, generated in the same way as for the graders. Typical
students' bugs and their feedback are in ``wrong_answers/``, which ``test_notebooks.py`` uses.
"""

import ast
import importlib.util
import inspect
import io
import sys
import warnings
from contextlib import redirect_stdout
from copy import deepcopy

import matplotlib.pyplot as plt
import pytest

import groupkit
from tests.exercises.mutation.changes import mutants, replacements
from tests.notebooks.definitions import cells_of, definitions
from tests.notebooks.lesson_cells import PASSED, is_a, solution_of

pytestmark = pytest.mark.further

# Maps (lesson, number of the task) to the mutants that pass the task's check, each with the reason why it is correct.
SURVIVORS = {
    (3, 0): {},
    (3, 1): {},
    (3, 2): {},
    (5, 0): {},
    (6, 0): {},
    (7, 0): {},
    (9, 0): {},
    (10, 0): {"theirs[-1] > mine[-1] -> theirs[-1] >= mine[-1]": "the terms differ there"},
    (12, 0): {"self.sold == 30 -> self.sold >= 30": "it never sells more than 30"},
    (12, 1): {},
    (13, 0): {"print(f'fenced: term {term} is over') -> pass": "it refuses in silence"},
    (14, 0): {},
    (14, 1): {
        "cluster.leader() == peer -> True": "it hands over more often than needed",
        "cluster.leader() == peer -> cluster.leader() <= peer": "the same",
        "cluster.leader() == peer -> cluster.leader() >= peer": "the same",
    },
}

# Correct answers in other styles. Each entry of STYLES is (lesson, task, part of the solution, its replacement).
READ_AFTER = "await group.when().committed().reaches(index)"
REMEMBER = """        name = (request.client, request.key)
        if name not in self.answers:
            self.value, self.answers[name] = perform(self.value, call)
        self.answer(request, self.answers[name])"""
LAST_OF_EACH_CLIENT = """        key, result = self.answers.get(request.client, (0, None))
        if request.key > key:
            self.value, result = perform(self.value, call)
            self.answers[request.client] = (request.key, result)
        if request.key >= key:
            self.answer(request, result)"""
CONFIRMED = """        if version in self.waiting:
            request, result = self.waiting.pop(version)
            self.answer(request, result)"""
ALL_UP_TO_IT = """        for older in [one for one in self.waiting if one <= version]:
            self.answer(*self.waiting.pop(older))"""
PUT = 'self.send(self.peers, "put", key=self.key, copy=copy)'
ONLY_IF_NEEDED = f"""if len(set(self.got.values())) == 1:
            return self.answer(self.request, self.result)
        {PUT}"""
BOTH_AT_ONCE = "await group.change_voters(add=[spare], remove=[dead])"
SHARE = 'rows["duration"].sum() / phases["duration"].sum()'
LOST_IS_CLOSED = """except CommandError as error:
        if not isinstance(error, TimeoutError):
            return 'closed'"""
LOOKS_FOR_THE_ORDER = """await group.when().committed().reaches(await group.feed(order, timeout=1), timeout=1)
        if (await group.query(KeyValue.Get(order.key), "weak")).result != order.value:
            return 'unknown'
    except (CommandError, TimeoutError)"""
STUCK = 'stuck.groupby("peer")["duration"].sum()'
WINNERS = 'others.query("log == log.max()").index'
EXECUTE_ONCE = "await group.execute(order, timeout=2)"
RETRIES_IF_LOST = """from groupkit import CommandLost
        try:
            await group.execute(order, timeout=1.4)
        except CommandLost:
            await group.execute(order, timeout=1.4)"""
STYLES = [
    (3, 0, "group.is_online()", "group.status().online"),
    (3, 1, "not group.is_online()", "False"),
    (3, 1, "timeout=2", "timeout=3"),
    (3, 1, "timeout=2", "timeout=0.5"),
    (3, 1, "except CommandError:", LOST_IS_CLOSED),
    (3, 1, "except CommandError:", "except Exception:"),
    (3, 1, "await group.execute(order, timeout=2)\n    except CommandError", LOOKS_FOR_THE_ORDER),
    (3, 1, EXECUTE_ONCE, RETRIES_IF_LOST),
    (3, 2, READ_AFTER, "while group.status().committed < index:\n        await group.when().committed().advanced()"),
    (3, 2, READ_AFTER, "while group.status().committed < index:\n        await group.when().changed()"),
    (3, 2, READ_AFTER, 'await group.query(KeyValue.Items(), "strong")'),
    (4, 1, STUCK, 'stuck.groupby("peer", observed=True).duration.sum().round(1).sort_values()'),
    (4, 1, STUCK, f"{STUCK}.to_dict()"),
    (4, 1, STUCK, f"{STUCK}.reset_index()"),
    (4, 1, STUCK, 'stuck.pivot_table("duration", "peer", aggfunc="sum")'),
    (4, 1, STUCK, "(stuck.end - stuck.start).groupby(stuck.peer).sum()"),
    (4, 1, STUCK, """{peer: stuck[stuck.peer == peer].duration.sum() for peer in "abcde"}"""),
    (4, 3, WINNERS, '{"c", "d"}'),
    (4, 3, WINNERS, 'others[others["lag"] == 0].index.to_numpy()'),
    (4, 3, WINNERS, 'others.reset_index().query("online")["peer"]'),
    (4, 3, WINNERS, 'others.reset_index().query("online")["peer"].unique()'),
    (4, 5, 'commands.query("waited > 0.2")["submitted"].min()', "18"),
    (4, 5, '["waited"].mean().idxmax()', '["latency"].max().sort_values().index[-1]'),
    (4, 4, SHARE, 'phases.groupby("phase", observed=True).duration.sum()[phase] / phases.duration.sum()'),
    (4, 4, SHARE, 'phases.query("phase == @phase").duration.sum() / sum(phases.duration)'),
    (4, 4, SHARE, f"round({SHARE}, 2)"),
    (4, 4, SHARE, "(rows.end - rows.start).sum() / (phases.end - phases.start).sum()"),
    (5, 0, "[False, True]}, 30", "[1, 0]}, range(100, 130)"),
    (5, 0, 'cut("d", "c")', 'cut("c", "d")'),
    (5, 0, "async with fork(run, 5, seed=seed) as other:", "for other in [fork(run, at=5.0, seed=seed)]:"),
    (6, 0, REMEMBER, LAST_OF_EACH_CLIENT),
    (6, 0, "(request.client, request.key)", 'f"{request.client}-{request.key}"'),
    (7, 0, CONFIRMED, ALL_UP_TO_IT),
    (7, 0, "self.waiting.pop(version)", "self.waiting[version]"),
    (7, 0, "return self.answer(request, result)", "return super().replicate(request, result)"),
    (9, 0, PUT, ONLY_IF_NEEDED),
    (9, 0, PUT, 'for peer in self.peers:\n            self.send(peer, "put", key=self.key, copy=copy)'),
    (9, 0, PUT, 'self.on_put(self.id, self.key, copy)\n        self.broadcast("put", key=self.key, copy=copy)'),
    (9, 0, PUT, f"self.copy = max(self.copy, copy)\n        {PUT}"),
    (9, 0, PUT, "self.copy = max(self.copy, copy)\n        " + PUT.replace("=copy", "=self.copy")),
    (10, 0, "    if theirs", "    return (theirs[-1], len(theirs)) >= (mine[-1], len(mine))\n    if theirs"),
    (10, 0, "theirs[-1] > mine[-1]", "max(theirs) > max(mine)"),
    (10, 0, "theirs[-1] > mine[-1]", "int(theirs.pop() > mine.pop())"),
    (12, 0, "self.sold == 30", "not self.sold < 30"),
    (12, 1, "Office.apply(self, order, ctx)", "super().apply(order, ctx)"),
    (12, 1, "self.answers", "self.seats"),
    (12, 2, "self.sold, self.answers = data", "self.sold, self.answers = min(30, len(data[1])), dict(data[1])"),
    (12, 2, "self.sold, self.answers = data", "self.sold = data[0]\n        self.answers.update(data[1])"),
    (13, 0, "term < self.highest", "self.writes and term < self.writes[-1][1]"),
    (13, 0, "super().write(peer, term)", "self.writes.append((peer, term))"),
    (14, 0, BOTH_AT_ONCE, "await group.add_voter(spare)\n    await group.remove_voter(dead)"),
    (14, 0, BOTH_AT_ONCE, "await group.remove_voter(dead)\n    await group.add_voter(spare)"),
    (14, 1, "cluster.leader() == peer", "cluster[peer].group.is_leader()"),
    (14, 1, "other.id for other in cluster if", "other.id for other in reversed([*cluster]) if"),
    (14, 2, '{"b", "c"}', '["b", "c"]'),
    (14, 2, '"d", "e"}\nsecond = {"b", "c"}', '"b", "e"}\nsecond = {"c", "d"}'),
    (8, 0, '"A": True, "B": False', '"A": 1, "B": 0'),
    (8, 1, '0, 5, ("write", 1)), Op("bob", 4', '0, 3, ("write", 1)), Op("bob", 2'),
    (8, 1, "0, 5", "0, None"),
]

# Fragments that identify the cells which must run before a task and its check.
NEEDED_CELLS = {
    (4, 1): ["def bad_day", "bad_cluster = "],
    (4, 3): ["def bad_day", "bad_cluster = ", "now = "],
    (4, 5): ["def second_day"],
    (5, 0): ["def story"],
}


class Task:
    def __init__(self, lesson, number):
        cells = cells_of(lesson)
        place = [place for place, cell in enumerate(cells) if is_a("task", cell)][number]
        self.given = {line.strip() for line in cells[place].source.splitlines()}
        self.solution = solution_of(cells[place], cells[place:])
        self._check = next(cell.source for cell in cells[place:] if is_a("check", cell))
        self.names = definitions(lesson) | {"display": lambda widget: None}
        needed = NEEDED_CELLS.get((lesson, number), ())
        self._before = [cell.source for cell in cells if any(words in cell.source for words in needed)]

    def feedback(self, answer):
        """Returns what the check prints for an answer, or the repr of the exception that is raised."""
        names = dict(self.names)

        async def main():
            for source in (*self._before, answer, self._check):
                result = eval(compile(source, "cell", "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), names)
                if inspect.iscoroutine(result):
                    await result

        with redirect_stdout(io.StringIO()) as printed, warnings.catch_warnings(action="ignore"):
            try:
                groupkit.run(main)
            except Exception as error:
                return repr(error)
            finally:
                plt.close("all")
        return printed.getvalue()


@pytest.mark.sampled(3)
@pytest.mark.parametrize("lesson, number, old, new", STYLES, ids=range(len(STYLES)))
def test_lesson_check_accepts_a_correct_answer_in_another_style(lesson, number, old, new):
    task = Task(lesson, number)
    assert old in task.solution
    feedback = task.feedback(task.solution.replace(old, new))
    assert PASSED.search(feedback), feedback


def mutants_of_class(task, folder, monkeypatch):
    """Yields (line, change, source) for each mutant of a class. ``mutants`` requires the class to be in a file."""
    path = folder / "solution.py"
    path.write_text(task.solution, encoding="utf-8")
    module = importlib.util.module_from_spec(importlib.util.spec_from_file_location("solution", path))
    monkeypatch.setitem(sys.modules, "solution", module)
    vars(module).update({name: value for name, value in task.names.items() if not name.startswith("__")})
    exec(compile(task.solution, path, "exec"), vars(module))
    for mutant in mutants(getattr(module, ast.parse(task.solution).body[0].name)):
        place, change = mutant.change.split(" ", 1)
        yield int(place.split(":")[1]), change, mutant.source


def mutants_of_function(task):
    """Yields (line, change, source) for each mutant of a function, including a missing ``await`` or awaited call."""
    tree = ast.parse(task.solution)
    for node in ast.walk(tree):
        changes = [*replacements(node)]
        if isinstance(node, ast.Await):
            changes += [(node, node.value), (node, ast.Constant(None))]
        for old, new in changes:
            source = ast.unparse(ast.fix_missing_locations(deepcopy(tree, {id(old): new})))
            yield old.lineno, f"{ast.unparse(old)} -> {ast.unparse(new)}", source


@pytest.mark.slow
@pytest.mark.parametrize("lesson, number", SURVIVORS)
def test_lesson_check_accepts_only_the_mutants_that_are_known_to_be_correct(lesson, number, tmp_path, monkeypatch):
    task = Task(lesson, number)
    assert PASSED.search(task.feedback(task.solution))
    is_class = task.solution.startswith("class")
    found = mutants_of_class(task, tmp_path, monkeypatch) if is_class else mutants_of_function(task)
    lines = [line.split("  #")[0].strip() for line in task.solution.splitlines()]
    given = {line.split("  #")[0] for line in task.given if not line.startswith("durable")}
    written = [(change, source) for line, change, source in found if lines[line - 1] not in given]
    assert written
    assert {change for change, source in written if PASSED.search(task.feedback(source))} == {
        *SURVIVORS[lesson, number]
    }


@pytest.mark.parametrize("lesson, name", [(7, "MyPair"), (9, "MyQuorum")])
def test_lesson_check_names_the_students_class_in_an_attribute_error(lesson, name):
    task = Task(lesson, 0)
    feedback = task.feedback(task.solution.replace("self.send", "self.sned"))
    assert f"'{name}' object has no attribute" in feedback and "Repeating" not in feedback, feedback


@pytest.mark.slow
@pytest.mark.parametrize("extra, is_told", [("", False), (', "committed"', True)])
def test_disk_check_passes_a_saved_commit_index_but_says_that_it_is_unnecessary(extra, is_told):
    task = Task(11, 4)
    task.names["display"] = lambda grade: print(repr(grade))
    feedback = task.feedback(task.solution.replace('"log"', f'"log"{extra}'))
    assert PASSED.search(feedback) and ("one attribute fewer" in feedback) == is_told, feedback


@pytest.mark.slow
@pytest.mark.parametrize(
    "times, is_right",
    [("1, 2", False), ("self.random.uniform(1, 1.1), 2", False), ("low, self.random.uniform(2, 3) * low", True)],
)
def test_lesson_11_requires_the_election_timeout_to_depend_on_the_latency(times, is_right):
    task = Task(11, 1)
    task.names["display"] = lambda grade: print(repr(grade))
    feedback = task.feedback(task.solution.replace("low, 2 * low", times))
    assert PASSED.search(feedback) if is_right else "Use self.latency" in feedback, feedback
