"""Tests which requests a failed check marks as conflicting. The marks are verified by trying every order."""

import copy
import dataclasses
import pickle
import random

import pytest
from matplotlib.colors import to_hex
from matplotlib.figure import Figure

from groupkit.check import CounterModel, Operation, RegisterModel, conflict, linearizable
from groupkit.check.picture import RED
from tests.check.histories import by_permutation
from tests.seeds import seeds

STALE_READ = [
    Operation("ann", 0, 1, ("write", 111)),
    Operation("bob", 2, 3, ("write", 222)),
    Operation("slow", 4, 300, ("read",), 111),
    *[Operation(f"early {n}", 5 + n, 100 + n, ("read",), 222) for n in range(40)],
    *[Operation(f"late {n}", 200 + n, 400, ("read",), 222) for n in range(40)],
]


class OwnRegister:
    init = None

    def step(self, state, input, output):
        return (True, input[1]) if input[0] == "write" else (output == state, state)


def marked_numbers(result):
    return [int(line.split()[0]) for line in str(result).splitlines() if "conflicts with" in line]


def random_history(draw):
    for _ in range(6):
        start = draw.randrange(10)
        end = None if draw.random() < 0.2 else start + draw.randrange(3)
        if draw.random() < 0.5:
            yield Operation("a", start, end, ("write", draw.randrange(3)))
        else:
            yield Operation("a", start, end, ("read",), draw.choice([None, 0, 1, 2]))


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("model", [RegisterModel, OwnRegister])
def test_linearizability_report_marks_a_minimal_set_of_requests_that_contradict_the_failed_response(model, seed):
    draw, sizes = random.Random(seed), set()
    for _ in range(300):
        result = linearizable(list(random_history(draw)), model)
        if (failed := result.failed) is None:
            continue
        marked = [result.prefix[number - 1] for number in marked_numbers(result)]
        sizes.add(len(marked))

        def is_the_conflict(requests, prefix=result.prefix, failed=failed):
            unanswered = [one.cut_off() for one in prefix if not any(one is other for other in [*requests, failed])]
            is_wrong = not by_permutation([*requests, failed, *unanswered], model())
            return is_wrong and by_permutation([*requests, failed.cut_off()], model())

        assert is_the_conflict(marked), result
        for left_out in marked:
            assert not is_the_conflict([one for one in marked if one is not left_out]), result
    assert sizes >= {0, 1, 2}


def test_linearizability_report_lists_the_conflicting_requests_however_many_requests_follow_them():
    result = linearizable(STALE_READ, RegisterModel)
    assert marked_numbers(result) == [1, 2]
    assert str(result).count("(pending)") == 4 and result._repr_html_().count("conflicts with 3") == 2


def test_linearizability_plot_and_html_outline_the_conflicting_requests_in_red():
    result = linearizable(STALE_READ, RegisterModel)
    ax = result.plot(Figure().subplots(), limit=5)
    assert [bar.get_x() for bar in ax.patches if to_hex(bar.get_edgecolor()) == RED] == [0, 2, 4]
    assert result._repr_html_().count(f'stroke="{RED}" stroke-width') == 3
    assert {"write 111", "write 222"} <= {text.get_text().strip() for text in ax.texts if not text.get_alpha()}
    assert "red outline" in ax.get_xlabel() and "red outline" in result._repr_html_()


def test_copied_linearizability_result_keeps_the_conflicting_requests_even_with_an_unpicklable_model():
    class Local(OwnRegister):
        pass

    for make_copy in (copy.copy, dataclasses.replace):
        assert marked_numbers(make_copy(linearizable(STALE_READ[:4], Local))) == [1, 2]
    result = linearizable(STALE_READ[:4], Local)
    assert marked_numbers(result) == marked_numbers(pickle.loads(pickle.dumps(result))) == [1, 2]


@pytest.mark.parametrize(("model", "marked"), [(RegisterModel, [1, 2]), (OwnRegister, [])])
def test_pickling_a_result_does_not_search_for_the_conflict(monkeypatch, model, marked):
    result = linearizable(STALE_READ[:4], model)
    with monkeypatch.context() as patch:
        patch.setattr(conflict, "_ConflictSearch", lambda *_: pytest.fail("the conflict was searched for"))
        loaded = pickle.loads(pickle.dumps(result))
    assert marked_numbers(loaded) == marked and vars(loaded).keys() == vars(result).keys()


def test_linearizability_report_shows_the_last_responses_if_finding_the_conflict_takes_too_many_steps(monkeypatch):
    monkeypatch.setattr(conflict, "MAX_STEPS", 10)
    result = linearizable(STALE_READ, RegisterModel)
    assert not marked_numbers(result) and "early 39" in str(result)


def test_linearizability_report_marks_no_request_if_the_contradiction_needs_all_of_a_long_history():
    increments = [Operation("a", 2 * n, 2 * n + 1, ("inc", 1)) for n in range(25)]
    result = linearizable([*increments, Operation("a", 50, 51, ("value",), 24)], CounterModel)
    assert not marked_numbers(result) and "expected 25" in str(result)


def test_linearizability_violation_is_reported_even_if_the_model_cannot_handle_a_missing_response():
    class Lengths:
        init = 0

        def step(self, state, input, output):
            return len(output) == state + 1, state + 1

    result = linearizable([Operation("a", 0, 1, "add", [1]), Operation("a", 2, 3, "add", [1])], Lengths)
    assert "Request 2 ('add') returned [1]" in str(result)


@pytest.mark.parametrize("seed", seeds(3))
def test_search_for_a_conflict_gives_up_early_if_it_needs_too_many_requests_and_otherwise_finds_all_of_them(seed):
    draw = random.Random(seed)
    for count in (*draw.sample(range(conflict.MAX_CONFLICTING), 3), conflict.MAX_CONFLICTING, 300, 1000):
        needed, questions = set(draw.sample(range(1000), count)), []

        def is_enough(positions, needed=needed, questions=questions):
            questions.append(positions)
            return needed <= set(positions)

        found = conflict._reduced(list(range(1000)), is_enough)
        if count <= conflict.MAX_CONFLICTING:
            assert found == sorted(needed)
        else:
            assert needed <= set(found) and len(questions) < 3 * conflict.MAX_CONFLICTING
