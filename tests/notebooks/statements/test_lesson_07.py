"""Tests what lesson 7 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit import Cluster, Node
from tests.helpers import virtual
from tests.notebooks.statements.common import ADD, answer, quick_or_slow
from tests.notebooks.student import Student, lesson, says


@pytest.mark.slow
@pytest.mark.in_ci
@quick_or_slow
@virtual
async def test_lesson_07_runs_with_the_students_primary_backup_class_and_a_cut_link_gives_two_primaries(reading):
    says(7, "Both get the same number", "repair the link: both servers remain primaries")
    student = Student(7, reading)
    del student.names["Careful"], student.names["pair"]
    await student.run("check_pair(MyPair)")
    assert "with MyPair\na: ('write', 7) -> no answer\nb: ('read',) -> 0" in await student.run("lose_the_copy(pair)")
    for clicks in (False, True):
        await student.run("Dashboard(live)")
        live = student["live"]
        assert [peer.node.role for peer in live] == ["primary", "backup"]
        if clicks:
            live.cut("a", "b")
            await student.read()
        for number in (1, 2):
            assert (await student.run("live.recover()")).count(f"-> {number}\n") == 2
            live.heal()
            await live.clock.advance(60)
            assert [peer.node.role for peer in live] == ["primary", "primary"]
    assert "no answer" in await student.run("class Patient")


@pytest.mark.further
@pytest.mark.parametrize("name, primaries", [("Quick", 2), ("Careful", 2), ("Patient", 1)])
@virtual
async def test_lesson_07_cut_link_gives_two_primaries_except_in_the_variant_that_waits_for_its_backup(name, primaries):
    says(7, "writes | two primaries |", "| continues | two primaries |", "| `Patient` | stops | stops |")
    cluster = Cluster(2, node=lesson(7)[name])
    cluster.cut("a", "b")
    await cluster.clock.advance(2)
    assert sum(peer.node.role == "primary" for peer in cluster) == primaries
    assert await answer(cluster["a"], ADD) == (1 if primaries == 2 else None)


@pytest.mark.further
@pytest.mark.parametrize(
    "faults, confirming",
    [
        (["cut a b"], 1),
        (["cut a witness", "cut a b", "kill witness", "restart witness", "heal", "cut a b"], 1),
        (["cut a witness", "cut a b", "heal"], 1),
        (["kill witness"], 1),
        (["kill witness", "kill a"], 0),
        (["kill witness", "kill b"], 0),
        (["kill a", "kill witness"], 1),
    ],
)
@virtual
async def test_lesson_07_primary_backup_with_a_witness_needs_two_of_three_servers_to_continue_alone(faults, confirming):
    says(7, "At most one server continues alone", "unless the survivor already had permission")

    class Witness(Node):
        durable, chosen = ("chosen",), None

        def on_may_i(self, sender):
            self.chosen = self.chosen or sender
            self.send(self.chosen, "permitted")

    class Asking(lesson(7)["Careful"]):
        def go_alone(self):
            self.send("witness", "may_i")

        def on_permitted(self, sender):
            super().go_alone()

    cluster = Cluster({"pair": {"a": Asking, "b": Asking}, "third": {"witness": Witness}})
    for fault in faults:
        cluster.at(0, *fault.split())
        await cluster.clock.advance(2)
    primaries = [cluster[name] for name in "ab" if cluster[name].alive and cluster[name].node.role == "primary"]
    assert [await answer(peer, ("write", 7)) for peer in primaries].count("ok") == confirming
