"""Tests what lesson 9 and its answers say about its runs. The expected values come from the quoted sentences."""

import re

import matplotlib.pyplot as plt
import pytest

from groupkit import Cluster
from tests.helpers import others, virtual
from tests.notebooks.statements.common import READ, answer, quick_or_slow, variant
from tests.notebooks.student import Student, lesson, says


@pytest.mark.slow
@pytest.mark.in_ci
@virtual
async def test_lesson_09_diagram_shows_that_only_peer_a_stores_the_write():
    says(9, "`a` stores the copy `(1, 7)`", "but `b` does not store it")
    await Student(9).run("two_reads(Quorum)")
    labels = [text.get_text() for text in plt.gca().texts]
    plt.close("all")
    assert [label for label in labels if label.startswith("copy")] == ["copy=(1, 7)"]
    assert labels.count("read") == 2 and {"7", "0"} <= {*labels}


@pytest.mark.slow
@pytest.mark.in_ci
@quick_or_slow
@virtual
async def test_lesson_09_runs_with_the_students_quorum_and_a_read_repairs_the_copy_on_peer_c(reading):
    says(9, "The read gets no response", "The copy on `c` changes only with the read", "Both get 1")
    student = Student(9, reading)
    del student.names["WriteBack"], student.names["mine"]
    await student.run("check_read(MyQuorum)")
    assert re.search("with MyQuorum\n.* 7\n.* 7\nLinearizable", await student.run("two_reads(mine)"))
    plt.close("all")
    for _ in range(2):
        await student.run("Dashboard(live)")
        live = student["live"]
        for version in (1, 2):
            assert await student.run("live.recover()") == "a: ('write', 7) -> ok\nc: ('read',) -> no answer\n"
            live.recover()
            await student.read()
            assert live["c"].node.copy < (version, 7)
            assert await live["c"].request(READ, timeout=2) == 7 and live["c"].node.copy == (version, 7)
        assert "answers: 1 1" in await student.run("await first")


@pytest.mark.further
@pytest.mark.parametrize("servers, r, w, crashes", [(3, 1, 3, 0), (3, 2, 2, 1), (4, 3, 3, 1), (5, 3, 3, 2)])
@virtual
async def test_lesson_09_quorum_writes_tolerate_exactly_the_stated_number_of_crashes(servers, r, w, crashes):
    says(9, "a single crash stops all writes", "three servers can survive one crash, and five can survive two")
    says(9, "four servers can still survive only one")
    cluster = Cluster(servers, node=variant(lesson(9)["WriteBack"], R=r, W=w))
    for name in others(cluster, "a")[: crashes + 1]:
        assert await answer(cluster["a"], ("write", 7)) == "ok"
        cluster.kill(name)
    assert await answer(cluster["a"], ("write", 7)) is None
