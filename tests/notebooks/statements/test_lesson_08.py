"""Tests what lesson 8 and its answers say about its runs. The expected values come from the quoted sentences."""

import re
from html import unescape

import pytest

from groupkit.check import Operation, RegisterModel, linearizable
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
