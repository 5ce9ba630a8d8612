"""Tests that a failed part shows what the solution printed and a storm's requests, and that the commands do not."""

import builtins
import io
import sys
from contextlib import redirect_stdout
from random import Random

import pytest

from groupkit import Node, check, exercises
from groupkit.exercises import Exercise, Section
from groupkit.exercises.grading.results import as_result
from groupkit.exercises.printed import Prints, printed_in_case, watching_prints
from groupkit.exercises.small_cases import SmallCases
from groupkit.internal.printing import silence
from groupkit.textbook import Raft
from tests.exercises.builtin.single_parts import only
from tests.helpers import unwrapped
from tests.seeds import seeds

pytestmark = pytest.mark.further


class Chatty(Node):
    value = None

    def on_client_request(self, request, value):
        for step in range(8):
            print(f"<step {step}>", value)
        self.answer(request, self.value if value[0] == "read" else None)
        self.value = value[-1] if value[0] == "write" else self.value


def grade_of(test):
    return Exercise("chat", "", "", parts=[Section("one", "", [test])]).check(Chatty)


def small_cases_of(name):
    """Returns a copy of the exercise without its simulation runs."""
    parts = getattr(exercises, name)._parts
    exercise = only(name, parts[0].name)
    runs = [run for part in parts for run in part.runs if isinstance(run, SmallCases)]
    exercise._parts = [parts[0]._replace(runs=runs)]
    return exercise


def test_failed_run_shows_its_last_five_lines_as_text_and_masks_passwords():
    async def fails(run):
        await run.start(1)["a"].request(("put", "password", "hunter22"))
        return False

    grade = grade_of(fails)
    assert [f"<step {step}>" in str(grade) for step in range(8)] == [False] * 3 + [True] * 5
    assert "s  a: <step 7> (" in str(grade) and "a: &lt;step 7&gt;" in grade._repr_html_()
    assert "hunter" not in str(grade) + grade._repr_html_()
    assert "step" not in repr(as_result(grade, "a.py"))


def test_passing_solution_is_told_that_its_prints_are_hidden_only_by_check(capsys):
    async def passes(run):
        await run.start(1)["a"].request(("read",))

    grade = grade_of(passes)
    assert "What your code printed is not shown" in str(grade) and not capsys.readouterr().out
    assert "printed" not in as_result(grade, "a.py").printed + str(grade_of(lambda run: None))


def test_failed_storm_shows_its_table_of_requests_only_in_check():
    def requests(random):
        return random.choice([("read",), ("write", random.randrange(99))])

    invariants = [check.Linearizable(check.RegisterModel())]
    grade = grade_of(lambda run: run.storm(3, seconds=3, faults=[], requests=requests, invariants=invariants))
    table = grade.parts[0]._displayed().requests
    assert table[0] == "requests:" and len(table) > 2 and not any(line[0] != " " for line in table[1:])
    assert all(line in str(grade) for line in table) and "requests:" in grade._repr_html_()
    assert "requests:" not in repr(as_result(grade, "a.py"))


@pytest.mark.parametrize("name, method", [("vote", "grants_vote"), ("append", "fits"), ("commit", "can_commit")])
def test_smallest_wrong_case_shows_what_the_wrong_call_printed(name, method):
    def prints_and_is_wrong(self, *arguments, **named):
        answer = bool(getattr(Raft, method)(self, *arguments, **named))
        print("got", *arguments, *named.values())
        return answer or len(self.log) == 2

    grade = small_cases_of(name).check(type("Mine", (Raft,), {method: prints_and_is_wrong}))
    case = grade.parts[0]._displayed().cases[0]
    arguments = [word.rpartition("=")[2].strip("'") for word in case.call[len(method) + 1 : -1].split(", ")]
    assert " ".join(["got", *arguments]) in case.printed and (name == "commit" or len(case.printed) == 1)
    assert f"{case.call} printed {case.printed[0]}" in unwrapped(grade)
    assert "got " not in as_result(grade, "a.py").printed


def test_print_in_an_overridden_handler_does_not_change_the_verdict():
    class Mine(Raft):
        def grants_vote(self, candidate, term, last_index, last_term):
            return False

        def on_request_vote(self, sender, **fields):
            print("asked by", sender)
            super().on_request_vote(sender, **fields)

    (part,) = small_cases_of("vote").check(Mine).parts
    assert not part.passed and not part.missed and "printed asked by a" in unwrapped(part)


def test_wrong_acceptor_shows_only_what_it_printed_for_the_last_message():
    class Forgetful(Node):
        def on_prepare(self, sender, ballot):
            sys.stdout.write(f"prepare {ballot}\n")
            self.send(sender, "promise", ballot=ballot, accepted=None)

        def on_accept(self, sender, ballot, value):
            sys.stdout.write(f"accept {ballot}\n")
            self.send(sender, "accepted", ballot=ballot)

    case = exercises.acceptor.check(Forgetful).parts[0]._displayed().cases[0]
    (line,) = case.printed
    kind, ballot = line.split()
    assert case.state[0].startswith("after ") and case.call.startswith(f"{kind}(ballot={ballot}")


@pytest.mark.slow
def test_correct_solution_that_prints_its_log_in_a_loop_does_not_format_the_long_logs():
    class Mine(exercises.append.Start):
        fits = Raft.fits

        def take(self, prev_index, entries):
            for _ in entries:
                print(self.log)
            Raft.take(self, prev_index, entries)
            for _ in entries:
                print(self.log)

    before = Prints.characters
    assert small_cases_of("append").check(Mine)
    assert 0 < Prints.characters - before < 2 * 10**7


@pytest.mark.parametrize("seed", seeds(5))
def test_captured_lines_equal_the_end_of_what_print_writes(seed):
    random = Random(seed)
    calls = [
        (["x" * random.choice([1, 50, 6000]), [number] * 20], {"sep": random.choice([None, "\n"]), "end": end})
        for number in range(300)
        for end in [random.choice([None, " ", ""])]
    ]

    def print_all():
        for values, options in calls:
            print(*values, **options)

    with redirect_stdout(io.StringIO()) as usual:
        print_all()
    with watching_prints() as prints:
        prints.in_small_cases(print_all)
        shown = printed_in_case()
    assert [line[:150] for line in shown] == [line[:150] for line in usual.getvalue().splitlines()[-5:]]
    assert max(map(len, shown)) <= 160 and len(prints.text) <= 5000


def test_five_lines_remain_after_a_write_that_ends_a_long_line():
    with watching_prints() as prints:
        prints.in_small_cases(lambda: sys.stdout.write("a\nb\nc\nd\ne\n" + "f" * 6000 + "\n"))
        assert [line[0] for line in printed_in_case()] == list("bcdef")


def test_commands_keep_the_remarks_of_a_solution_that_prints():
    async def passes(run):
        await run.start(1)["a"].request(("read",))

    remarks = [Section("style", "", [lambda run: False])]
    grade = Exercise("chat", "", "", parts=[Section("one", "", [passes])], remarks=remarks).check(Chatty)
    printed = as_result(grade, "a.py").printed
    assert "Note: style (this costs no points)" in printed and "printed" not in printed


def test_long_list_is_abbreviated_only_in_small_cases_and_unless_the_solution_reads_the_text():
    def prints_list():
        print([0] * 21)
        with redirect_stdout(io.StringIO()) as own:
            print([0] * 21)
        print([0] * 21, file=own)
        return own.getvalue()

    with silence(), watching_prints() as prints:
        assert prints.in_small_cases(prints_list) == f"{[0] * 21}\n" * 2
        assert printed_in_case() == ("<list of 21 items>",) and prints.abbreviated_stream is None


def test_print_is_restored_when_the_last_of_two_checks_ends():
    usual = builtins.print
    with watching_prints():
        with watching_prints():
            pass
        assert builtins.print is not usual
    assert builtins.print is usual
