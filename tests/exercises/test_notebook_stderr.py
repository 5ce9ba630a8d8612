"""Tests that a check in a real kernel writes nothing to stderr, and that its grade displays the text instead.

nbgrader awards no points to a cell that writes to stderr; ``test_nbgrader.py`` runs nbgrader itself. The exercise here
has one run that calls the solution three times, so the expected counts follow from its code.
"""

import random
import re

import pytest

from groupkit.exercises.notebook_stderr import MAX_LINE_LENGTH, MAX_LINES, summary
from tests.front_end import front_end

SETUP = """
import dataclasses, logging, pickle, sys, time, warnings
import groupkit
from groupkit.exercises import Exercise, Section

def calls_three_times(trial):
    for _ in range(3):
        trial.solution[0].work(None)

exercise = Exercise("work", "Work.", "class Mine(Node): ...", parts=[Section("works", "", [calls_three_times])])
with_handler = logging.getLogger("with_handler")
with_handler.addHandler(logging.StreamHandler())
"""


@pytest.fixture(scope="module")
def front(tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("ipython")) as front:
        front.run(SETUP)
        yield front


def check(front, statement, code="result = exercise.check(Mine)\nprint(result)"):
    """Runs ``code`` for a solution that executes ``statement``. Returns stdout, stderr and the names of any errors."""
    front.run(f"class Mine(groupkit.Node):\n    def work(self):\n        {statement}")
    request = front.finish(front.start(code))
    streams = front.answers(request, "stream")
    stdout, stderr = ("".join(one["text"] for one in streams if one["name"] == name) for name in ("stdout", "stderr"))
    return stdout, stderr, [error["ename"] for error in front.answers(request, "error")]


@pytest.mark.further
@pytest.mark.parametrize(
    ("statement", "shown"),
    [
        ("print(time.time())", "Warning: Mine.work uses time,"),
        ("logging.getLogger('plain').warning('no handler')", "Output: no handler (3 times)"),
        ("with_handler.warning('earlier handler')", "Output: earlier handler (3 times)"),
        ("print('printed', file=sys.stderr)", "Output: printed (3 times)"),
        ("warnings.warn('take care')", "UserWarning: take care"),
    ],
)
def test_grade_displays_captured_stderr_once_and_the_cells_stderr_stays_empty(front, statement, shown):
    stdout, stderr, errors = check(front, statement)
    assert (stderr, errors) == ("", [])
    assert "1 of 1 parts passed" in stdout and " ".join(stdout.split()).count(shown) == 1
    assert ("Output:" in stdout) != shown.startswith("Warning:")


@pytest.mark.slow
def test_captured_stderr_is_escaped_and_pickled_but_is_not_a_field_of_the_grade(front):
    check(front, "print('<b>', file=sys.stderr)")
    assert "Output: &lt;b&gt;" in front.run("print(result._repr_html_())")
    assert "Output: <b>" in front.run("print(pickle.loads(pickle.dumps(result)))")
    fields = "[field.name for field in dataclasses.fields(result)]"
    assert front.run(f"list(vars(result)) == {fields}, result.warnings") == "(True, ())"


@pytest.mark.slow
def test_warning_filters_and_recorders_still_see_groupkits_warnings_during_grading(front):
    recorded = "with warnings.catch_warnings(record=True) as caught: exercise.check(Mine)\nprint(caught[0].category)"
    assert "RepeatabilityWarning" in check(front, "time.time()", recorded)[0]
    strict = "with warnings.catch_warnings(action='error', category=groupkit.GroupkitWarning):\n"
    stdout, _, _ = check(front, "time.time()", f"{strict}    print(exercise.check(Mine))")
    assert "0 of 1 parts passed" in stdout and "RepeatabilityWarning" in stdout


@pytest.mark.slow
def test_stderr_output_is_not_captured_after_grading_and_is_not_lost_if_grading_raises(front):
    assert check(front, "pass", "exercise.check(Mine)\nprint('later', file=sys.stderr)")[1] == "later\n"
    never_awaited = "print('kept', file=sys.stderr); __import__('asyncio').sleep(0)"
    _, stderr, errors = check(front, never_awaited)
    assert (stderr, errors) == ("kept\n" * 3, ["TypeError"])


@pytest.mark.slow
def test_capture_magic_receives_what_a_solution_writes_to_stderr(front):
    code = "%%capture captured\nresult = exercise.check(Mine)"
    check(front, "print('mine', file=sys.stderr)", code)
    assert front.run("captured.stderr.split(), 'mine' in str(result)") == "(['mine', 'mine', 'mine'], False)"


@pytest.mark.parametrize("seed", range(10))
def test_stderr_summary_is_short_and_accounts_for_every_line(seed):
    rng = random.Random(seed)
    written = [f"line {rng.randint(0, 3 * seed)}" for _ in range(rng.randint(1, 60))]
    lines = summary("\n\n".join(written))
    counts = [re.search(r"\((\d+) times\)|and (\d+) more", line) for line in lines]
    assert sum(int(count[1] or count[2]) if count else 1 for count in counts) == len(written)
    assert len(lines) <= MAX_LINES + 1 and lines[0].startswith(written[0])


def test_stderr_summary_shortens_a_long_line():
    assert summary("x" * 10_000) == ("x" * MAX_LINE_LENGTH + "…",)
