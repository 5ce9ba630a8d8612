"""Tests which classes count as unchanged after their cell has run again. Each edit below changes what a class does."""

import pytest

from groupkit.cluster.reloading.same_definitions import same_definition
from tests.front_end import front_end

CELL = """
class Base:
    start = 0

class Shop(Base):
    limit: int = LIMIT

    def apply(self, order, fee=FEE, *, tax=TAX):
        return super().__init__() or order + 1

    @property
    def size(self):
        return 2

    @size.setter
    def size(self, value):
        self.value = value

    @staticmethod
    def name():
        return "tea"
"""


def define(source=CELL, file="cell", **settings):
    names = {"__name__": "cell", "LIMIT": 10, "FEE": 1, "TAX": 1, **settings}
    exec(compile(source, file, "exec"), names)
    return names["Shop"]


def test_class_is_the_same_after_an_unchanged_cell_has_run_again():
    assert same_definition(define(), define())


@pytest.mark.parametrize(
    "old, new",
    [
        ("start = 0", "start = 1"),
        ("start = 0", "start = 0.0"),
        ("start = 0", "start = end = 0"),
        ("Shop(Base)", "Shop(Base, dict)"),
        ("order + 1", "order + 2"),
        ("return 2", "return 3"),
        ("= value", "= other"),
        ('"tea"', '"rum"'),
        ("@staticmethod", "@classmethod"),
    ],
)
def test_class_differs_after_an_edit(old, new):
    original, edited = define(), define(CELL.replace(old, new))
    assert not same_definition(original, edited) and not same_definition(edited, original)


@pytest.mark.parametrize("change", [{"LIMIT": 11}, {"FEE": 2}, {"TAX": 2}, {"file": "edited cell"}])
def test_class_differs_if_it_has_captured_another_value_or_the_rest_of_its_cell_was_edited(change):
    assert not same_definition(define(), define(**change))


def test_methods_with_closures_differ_because_they_may_hold_other_values():
    def adding(amount):
        return type("Shop", (), {"apply": lambda self, order: order + amount})

    assert not same_definition(adding(1), adding(2))
    shared = {"apply": adding(1).apply}
    assert same_definition(type("Shop", (), shared), type("Shop", (), shared))


@pytest.mark.further
def test_heading_of_a_reloaded_fork_mentions_changes_only_after_an_edit_of_the_machine(tmp_path):
    machine = "class Sum(StateMachine):\n    total = 0\n    def apply(self, amount, ctx):\n        self.total += amount"
    start = """
cluster = Cluster(3, machine=Sum, seed=7, pace=float("inf"))
await cluster["a"].group.execute(1)
cluster.kill("a")
await cluster.clock.advance(5)
other = fork(cluster.timeline, without=cluster.timeline.faults().iloc[0])
await other.clock.advance(2)
"""
    heading = "print(comparison_headline(run := Recording(other.recorder), comparison_of(run)).texts[0])"
    with front_end(tmp_path) as page:
        page.run("from groupkit import Cluster, StateMachine, fork\nfrom groupkit.timeline.recording import Recording")
        page.run("from groupkit.timeline.content.comparison import comparison_of")
        page.run("from groupkit.timeline.content.headline.comparison import comparison_headline")
        page.run(machine)
        page.run(start)
        headings = [page.run(heading)]
        for cell, argument in (machine, ""), (machine, "machine=Sum"), (machine.replace("+=", "-="), ""):
            page.run(cell)
            page.run(f"other.reload({argument})")
            headings.append(page.run(heading))
    first, *unchanged, edited = headings
    assert unchanged == [first, first] and "with your changes" not in first and "with your changes" in edited
