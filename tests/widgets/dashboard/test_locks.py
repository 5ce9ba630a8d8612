"""Tests which clicks a locked cluster refuses, and for how long. A click that is refused must record no call."""

from contextlib import suppress

import pytest

from groupkit import Cluster
from groupkit_widgets.dashboard.locks import REFUSAL, lock_until_cell_ends, refuse_if_locked
from tests.helpers import virtual
from tests.simulated_notebook import simulated_notebook

SET_UP = """
from groupkit_widgets.dashboard.locks import lock_until_cell_ends
from tests.widgets.dashboard.viewer import Viewer
cluster = Cluster(3, machine=Counter, seed=7, autopause=True)
await cluster.clock.advance(5)
viewer = Viewer(cluster)
def click(name, **request):
    viewer.click(name, **request)
    replies.append([message for message in viewer.sent if message["k"] in ("done", "error")][-1])
replies = []
"""


@pytest.mark.further(main=1)
@pytest.mark.parametrize("ending", ["pass", "1 / 0"])
@pytest.mark.parametrize(
    "click, is_refused",
    [
        ("'verb', verb='kill', args=['a']", True),
        ("'write', peer=None", True),
        ("'recover'", True),
        ("'reload'", True),
        ("'pace', pace=2", False),
        ("'slow_motion', on=True", False),
    ],
)
def test_only_the_clock_can_be_clicked_until_the_cell_that_has_locked_the_cluster_ends(click, is_refused, ending):
    with simulated_notebook() as notebook:
        notebook.run(SET_UP)
        notebook.click_during_next_cell(0.5, f"click({click})")
        cell = f"lock_until_cell_ends(cluster)\nawait cluster.clock.sleep(2)\n{ending}"
        with suppress(ZeroDivisionError):
            notebook.run(cell)
        assert notebook.peek("cluster.timeline.faults().empty and cluster.timeline.commands().empty")
        notebook.click(f"click({click})")
        during, after = notebook.peek("replies")
        notebook.run("viewer.widget.close()")
    assert (during["k"], during.get("text")) == (("error", REFUSAL) if is_refused else ("done", None))
    assert after["k"] == "done"


@virtual
async def test_nothing_is_locked_outside_a_cell_because_nothing_would_unlock_it():
    cluster = Cluster(3)
    lock_until_cell_ends(cluster)
    assert refuse_if_locked(cluster) is None
