"""Tests that the keys of the clock do nothing while their buttons are hidden or disabled."""

import itertools
from pathlib import Path

import pytest

from tests.helpers import virtual
from tests.page import ask_node
from tests.widgets.dashboard.viewer import Viewer, paused_cluster

SCRIPT = Path(__file__).parents[2] / "js" / "clock_keys.js"
STOPPED = {"text": "It has stopped.", "has_button": True, "is_about_bug": False, "has_stopped": True}


@pytest.mark.further(main=1)
@virtual
async def test_keys_send_requests_only_if_the_clock_can_be_controlled():
    viewer = Viewer(await paused_cluster(seconds=4, size=3))
    (update,) = [message for message in viewer.sent if message["k"] == "full"]
    states = itertools.product([True, False], [True, False], ["", "closed"], [None, STOPPED], [None, 3.0])
    for paused, advancing, ended, advice, rewind in states:
        state = {"paused": paused, "advancing": advancing, "ended": ended, "advice": advice, "pace": 1}
        requests = ask_node({"messages": [{**update, **state}], "rewind": rewind}, SCRIPT)
        assert requests.pop("N") == requests["n"], "the manual names the key N, with or without Shift"
        if advancing or ended or advice or rewind:
            assert requests == {" ": [], ".": [], "n": []}, (state, rewind)
        else:
            assert requests == {" ": ["resume" if paused else "pause"], ".": ["step"], "n": ["next_change"]}
