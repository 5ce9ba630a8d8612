"""Tests what lesson 8 and its answers say about its runs. The expected values come from the quoted sentences."""

import re
from html import unescape

import matplotlib.pyplot as plt
import pytest

from groupkit.check import Operation, RegisterModel, linearizable
from groupkit_lessons.is_it_linearizable import judge_repair
from tests.helpers import virtual
from tests.notebooks.statements.common import READ
from tests.notebooks.student import Student, lesson, says


@pytest.mark.further
@virtual
async def test_lesson_08_history_plot_of_a_stale_read_draws_operations_wide_enough_and_labels_them_all():
    student = Student(8, reading=60)
    for _ in range(2):
        await student.run("machine=Register")
        for _ in range(2):
            assert "stale read" in await student.run("guess_reads.reveal")
            assert linearizable(student["cluster"].history(weak=False), RegisterModel())
            picture = unescape(linearizable(student["cluster"].history(), RegisterModel())._repr_html_())
            widths, labels = zip(*re.findall(r'<rect [^>]*? width="(.*?)".*?<text .*?>(.*?)</text>', picture))
            assert labels == ("write 'old'", "write 'new'", "read -> 'new'", "✗ read -> 'old'")
            assert min(map(float, widths[:3])) > 30  # a weak read takes no time


@pytest.mark.further
def test_lesson_08_write_without_a_response_may_take_effect_a_minute_later():
    says(8, 'If Ann had got "ok" after one second, the first read would have to return 7')
    reads = [Operation("bob", 60, 61, READ, 0), Operation("bob", 120, 121, READ, 7)]
    assert linearizable([Operation("ann", 0, None, ("write", 7)), *reads], lesson(8)["OneServer"])
    assert not linearizable([Operation("ann", 0, 1, ("write", 7), "ok"), *reads], lesson(8)["OneServer"])


@pytest.mark.further
@pytest.mark.parametrize(
    "ann_ends, bob_ends, order, touch",
    [
        (4, 5, "bob ann cleo", False),
        (3, 5, "bob ann cleo", True),
        (2, 7, "ann cleo bob", False),
        (2, 6, "ann cleo bob", True),
        (2, None, "ann cleo", False),
    ],
)
def test_lesson_08_triangles_of_a_repaired_history_are_numbered_in_the_only_valid_order(
    ann_ends, bob_ends, order, touch
):
    history = [Operation("ann", 0, ann_ends, ("write", 1)), Operation("bob", 3, bob_ends, ("write", 2))]
    verdict = judge_repair([*history, Operation("cleo", 6, 8, READ, 1)])
    ax = plt.gca()
    plt.close("all")
    clients = [label.get_text() for label in ax.get_yticklabels()]
    triangles = {text.get_text(): text.xy for text in ax.texts if text.get_text() in ("1st", "2nd", "3rd")}
    assert [clients[int(row)] for _, (_, row) in sorted(triangles.items())] == order.split()
    assert sorted(triangles.values()) == sorted(map(tuple, ax.lines[0].get_xydata()))
    assert verdict.startswith("Right") and ("only touch" in verdict) == touch


@pytest.mark.further
@pytest.mark.parametrize("change", [{"client": "ann"}, {"input": ("write", 1)}, {"output": "ok"}])
def test_lesson_08_repair_may_change_nothing_but_a_timestamp(change):
    bob = {"client": "bob", "call": 1, "ret": 5, "input": ("write", 2)} | change
    history = [Operation("ann", 0, 2, ("write", 1)), Operation(**bob), Operation("cleo", 6, 8, READ, 1)]
    assert judge_repair(history).startswith("Not yet: keep the three operations")


@pytest.mark.further
def test_lesson_08_wrong_response_without_a_duration_has_a_visible_bar():
    for end, has_halo in (9, True), (12, False):
        history = [Operation("ann", 0, 3, ("write", 1)), Operation("bob", 9, end, READ, 2)]
        assert ('stroke-width="7"' in linearizable(history, RegisterModel())._repr_html_()) == has_halo


@pytest.mark.further
def test_lesson_08_counterexample_says_once_which_response_is_wrong():
    names, calls = lesson(8), [("a", ("write", 7)), ("a", READ), ("b", READ)]
    result = names["explore"](
        names["Shared"], 2, requests=calls, invariants=[names["Linearizable"](names["OneServer"])]
    )
    assert result._repr_html_().count("(read) returned 0") == 1
