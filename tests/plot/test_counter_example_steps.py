"""Tests the step numbers in the diagram of a counter-example from ``explore``, against ``messages()``."""

import pytest
from matplotlib.figure import Figure

from groupkit import Node, explore


class Greets(Node):
    def __init__(self):
        self.greeted = False

    def on_client_request(self, request, value):
        self.send("b", "hello")

    def on_hello(self, sender):
        self.greeted = True


def test_counter_example_plot_puts_a_step_number_at_the_arrival_of_its_message():
    result = explore(Greets, invariants=[lambda nodes: not any(node.greeted for node in nodes)], requests={"a": 1})
    ax = result.plot(ax=Figure().subplots())
    assert [label.get_text() for label in ax.get_xticklabels()] == ["1", "2"] and "hello" in result.steps[1]
    assert ax.get_xticks()[1] == pytest.approx(result.timeline.messages()["arrived"][0])
    assert ax.get_title("left") == "Messages: 1"
