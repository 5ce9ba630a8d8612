"""``plot_history`` draws the operations of a history, and no verdict."""

import matplotlib.pyplot as plt
import pytest

from groupkit.check import Operation, RegisterModel, linearizable, plot_history


def test_each_operation_is_a_bar_from_its_call_to_its_return():
    stale = [Operation("ann", 0, 3, ("write", 1)), Operation("bob", 4, 7, ("read",), None)]
    ax = plot_history(iter(stale))
    assert [(bar.get_x(), bar.get_width(), bar.get_hatch()) for bar in ax.patches] == [(0, 3, None), (4, 3, None)]
    assert [label.get_text() for label in ax.get_yticklabels()] == ["ann", "bob"]
    assert not ax.get_title() and not ax.lines and "▲" not in ax.get_xlabel()
    plt.close(ax.figure)


def test_what_is_no_operation_is_named():
    with pytest.raises(TypeError, match="has 'write'"):
        plot_history(["write"])


def test_the_axis_of_a_history_with_dates_has_its_times():
    html = linearizable([Operation("a", 1769860800, 1769860805.25, ("read",))], RegisterModel)._repr_html_()
    assert ">1769860800</text>" in html and ">1769860805.25</text>" in html
