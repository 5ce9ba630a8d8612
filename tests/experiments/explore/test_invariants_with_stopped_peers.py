"""Tests of ``explore(down=...)`` with invariants that raise an exception if a node is missing.

The search must continue, and must not say that the unchecked invariant holds.
"""

import pytest

from groupkit import GroupkitError, Node, Stepping, explore
from tests.verdicts import assert_no_verdict


class Greeter(Node):
    def on_start(self):
        self.greeted = 0
        self.broadcast("hello")

    def on_hello(self, sender):
        self.greeted += 1


def at_most_six(nodes):
    a, b, c = nodes
    return a.greeted + b.greeted + c.greeted <= 6


def test_explore_gives_up_for_an_invariant_that_unpacks_all_nodes_while_a_peer_is_down():
    result = explore(Greeter, 3, invariants=[at_most_six], down=1, settled=lambda nodes: nodes[0].greeted > 0)
    assert_no_verdict(result, r"at_most_six was not checked while a peer was down .* test len\(nodes\) first")


def test_explore_lists_invariants_that_raise_while_a_peer_is_down_as_unchecked():
    def by_name(nodes):
        return {node.id: node for node in nodes}.get("a").greeted <= 1

    def by_count(nodes):
        return {node.id: node.greeted for node in nodes}.get("a") <= 1

    def share(nodes):
        return nodes[0].greeted / (len(nodes) - 1) <= 1

    result = explore(Greeter, 2, invariants=[by_name, by_count, share], down=1, settled=lambda nodes: True)
    assert not result and result.why.count("was not checked") == 3


def test_explore_gives_up_if_an_invariant_looks_up_a_peer_that_is_down():
    def at_most_two(nodes):
        return nodes["a"].greeted <= 2

    result = explore(Greeter, 3, invariants=[at_most_two], down=1, settled=lambda nodes: True)
    assert_no_verdict(result, r'at_most_two was not checked .* test "a" in nodes first')

    def guarded(nodes):
        return "a" not in nodes or at_most_two(nodes)

    assert explore(Greeter, 3, invariants=[guarded], down=1, settled=lambda nodes: True)


def test_stepping_refuses_a_step_after_which_an_invariant_cannot_be_checked():
    checks = [lambda nodes: nodes["a"].greeted <= 2]
    steps = Stepping(Greeter, 3, invariants=checks, down=1, settled=lambda nodes: True)
    with pytest.raises(GroupkitError, match='"a" in nodes'):
        steps.take("a crashes and stays down")
    steps.take("b crashes and stays down")
    assert not steps.violation
