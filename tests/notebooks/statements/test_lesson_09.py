"""Tests what lesson 9 and its answers say about its runs. The expected values come from the quoted sentences."""

import matplotlib.pyplot as plt
import pytest

from groupkit import Cluster, explore
from groupkit.check import Linearizable
from groupkit_lessons.number import READ, OneServer
from groupkit_lessons.quorums_and_split_brain import SIZES, always_overlap
from tests.helpers import others, virtual
from tests.notebooks.statements.common import answer, variant
from tests.notebooks.student import Student, lesson, says


@pytest.mark.further
@virtual
async def test_lesson_09_diagram_shows_that_only_peer_a_stores_the_write():
    says(9, "`a` stores the copy `(1, 7)`", "but `b` does not store it")
    student = Student(9)
    await student.run("two_reads(Quorum)")
    await student.run("def draw")
    labels = [text.get_text() for text in plt.gca().texts]
    plt.close("all")
    assert [label for label in labels if label.startswith("copy")] == ["copy=(1, 7)"]
    assert labels.count("read") == 2 and {"7", "0"} <= {*labels}


@pytest.mark.further
@virtual
async def test_lesson_09_runs_with_the_students_quorum_and_a_read_repairs_the_copy_on_peer_c():
    says(9, "nobody sends the write again", "watch your finish_read at work")
    says(9, "every reply to a “get” is sent before the first copy changes")
    student = Student(9)
    assert student["lesson"].your_quorum(student["MyQuorum"]).__name__ == "WriteBack"
    await student["lesson"].check_read(student["MyQuorum"])
    assert student["lesson"].your_quorum(student["MyQuorum"]) is student["MyQuorum"]
    assert await student.run("The reads return") == "The reads return 7, then 7\n"
    plt.close("all")
    for _ in range(2):
        assert await student.run("class Server") == "write: ok\n"
        assert "CAP theorem" in await student.run("reveal_partition")
        await student.run("reveal_copy")
        assert [peer.node.copy for peer in student.shown] == [(1, 7), (1, 7), (0, 0)]
        assert await student.run("read at c:") == "read at c: 7\n"
        assert student.shown["c"].node.copy == (1, 7)
        assert "The result was “1 and 1”" in await student.run("reveal_tickets")
        messages = student.shown.timeline.messages()
        assert messages.query("kind == 'reply'")["sent"].max() < messages.query("kind == 'put'")["sent"].min()
        assert [peer.node.copy for peer in student.shown] == [(1, 1)] * 3


@pytest.mark.further
@pytest.mark.parametrize(
    "servers, r, w, crashes", [(3, 1, 3, 0), (3, 3, 1, 0), (3, 2, 2, 1), (4, 3, 3, 1), (5, 3, 3, 2)]
)
@virtual
async def test_lesson_09_quorum_writes_tolerate_exactly_the_stated_number_of_crashes(servers, r, w, crashes):
    says(9, "a single crash stops all writes", "It also does with R = 3", "Four servers are safer than three")
    cluster = Cluster(servers, node=variant(lesson(9)["MyQuorum"], R=r, W=w))
    for name in others(cluster, "a")[: crashes + 1]:
        assert await answer(cluster["a"], ("write", 7)) == "ok"
        cluster.kill(name)
    assert await answer(cluster["a"], ("write", 7)) is None


@pytest.mark.further
@pytest.mark.parametrize("r, w", SIZES)
def test_lesson_09_search_finds_a_stale_read_with_exactly_the_sizes_that_can_miss_each_other(r, w):
    node, requests = variant(lesson(9)["Quorum"], R=r, W=w), [("a", ("write", 7)), ("b", READ)]
    search = explore(node, requests=requests, invariants=[Linearizable(OneServer)], ordered=False, progress=False)
    assert bool(search) == always_overlap(r, w)
