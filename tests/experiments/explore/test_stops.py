"""An invariant that needs all nodes does not end a search with ``down=``, and its gap is named."""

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


def test_an_invariant_that_unpacks_all_nodes_is_named_among_the_assumptions():
    result = explore(Greeter, 3, invariants=[at_most_six], down=1, settled=lambda nodes: nodes[0].greeted > 0)
    assert result.verdict == "holds"
    assert any(text.startswith("at_most_six holds while a peer is down") for text in result.assumptions)
