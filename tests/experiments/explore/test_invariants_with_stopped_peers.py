"""Tests of ``explore(down=...)`` with invariants that raise an exception if a node is missing.

The search must continue, and must list the unchecked invariant among its assumptions.
"""

from groupkit import Node, explore


class Greeter(Node):
    def on_start(self):
        self.greeted = 0
        self.broadcast("hello")

    def on_hello(self, sender):
        self.greeted += 1


def at_most_six(nodes):
    a, b, c = nodes
    return a.greeted + b.greeted + c.greeted <= 6


def test_explore_only_assumes_an_invariant_that_unpacks_all_nodes_while_a_peer_is_down():
    result = explore(Greeter, 3, invariants=[at_most_six], down=1, settled=lambda nodes: nodes[0].greeted > 0)
    assert result.verdict == "holds"
    assert any(text.startswith("at_most_six holds while a peer is down") for text in result.assumptions)


def test_explore_lists_invariants_that_raise_while_a_peer_is_down_as_unchecked():
    def by_name(nodes):
        return {node.id: node for node in nodes}.get("a").greeted <= 1

    def by_count(nodes):
        return {node.id: node.greeted for node in nodes}.get("a") <= 1

    def share(nodes):
        return nodes[0].greeted / (len(nodes) - 1) <= 1

    result = explore(Greeter, 2, invariants=[by_name, by_count, share], down=1, settled=lambda nodes: True)
    assert result.verdict == "holds"
    assert sum("this was not checked" in text for text in result.assumptions) == 3


def test_explore_only_assumes_an_invariant_while_the_peer_that_it_looks_up_is_down():
    def at_most_two(nodes):
        return nodes["a"].greeted <= 2

    result = explore(Greeter, 3, invariants=[at_most_two], down=1, settled=lambda nodes: True)
    assert result.verdict == "holds"
    assert any(text.startswith("at_most_two holds while a peer is down") for text in result.assumptions)
