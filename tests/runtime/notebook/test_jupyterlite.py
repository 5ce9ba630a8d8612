"""Tests autopause in an IPython shell that runs each cell as JupyterLite's kernel does.

That kernel gives each cell a task, and does not trigger ``post_run_cell`` after a cell that contains ``await``.
``tests/browser/test_site.py`` uses the real kernel.
"""

import json
import os
import subprocess
import sys

import pytest

PROGRAM = """
import asyncio, json, sys
from IPython.core.interactiveshell import InteractiveShell

shell, ended = InteractiveShell.instance(), []
shell.kernel = object()
shell.events.register("post_run_cell", lambda result: ended.append(result.info.raw_cell))

from groupkit.runtime.event_loop import pyodide
pyodide.IN_BROWSER = True

async def run(cell):
    if "await" in cell:
        result = await shell.run_cell_async(cell, transformed_cell=cell)
    else:
        result = shell.run_cell(cell)
    result.raise_error()

async def main():
    for cell in sys.argv[1:]:
        task, reply = asyncio.create_task(run(cell)), asyncio.Event()
        task.add_done_callback(lambda _: reply.set())
        await reply.wait()
        task.result()

asyncio.run(main())
print(json.dumps([ended, shell.user_ns["leaders"]]))
"""
CELLS = [
    "from groupkit import Cluster\ncluster = Cluster(5, seed=7, autopause=True)",
    "leaders = [await cluster.when().leader_elected()]\ncluster.kill(leaders[0])",
    "leaders.append(cluster.leader())",
]


@pytest.mark.slow
def test_cell_with_await_ends_once_and_plays_out(tmp_path):
    command, environment = [sys.executable, "-c", PROGRAM, *CELLS], {**os.environ, "IPYTHONDIR": str(tmp_path)}
    ended, (old_leader, new_leader) = json.loads(subprocess.check_output(command, env=environment, timeout=300))
    assert ended == CELLS
    assert new_leader not in (None, old_leader)
