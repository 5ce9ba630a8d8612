"""Tests the text that a widget shows while it waits for its kernel, by running ``revive.js`` in Node.js."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

REVIVE = Path(__file__).parents[2] / "widgets" / "groupkit_widgets" / "revive.js"
SCRIPT = """
const { waitingText } = await import(process.argv[1]);
const kernels = [{ status: "busy" }, { status: "idle" }, null, undefined];
console.log(JSON.stringify([false, true].map((long) => kernels.map((kernel) => waitingText(kernel, long)))));
"""


@pytest.mark.further
@pytest.mark.skipif(shutil.which("node") is None, reason="it needs Node.js")
def test_waiting_text_does_not_call_the_kernel_unresponsive_if_the_front_end_hides_its_status():
    printed = subprocess.check_output(["node", "--input-type=module", "-e", SCRIPT, REVIVE.as_uri()], timeout=60)
    at_first, (busy, idle, missing, hidden) = json.loads(printed)

    assert all("is busy" in text for text in [*at_first, busy])
    assert "is not responding" in idle and "is not responding" in missing
    assert "when the running cell ends" in hidden
