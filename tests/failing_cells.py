"""Runs source code in this process as if it were a notebook's cell, and returns its exception."""

import ast
import linecache

SETUP = """
import asyncio, groupkit, pandas as pd
from groupkit import Cluster, ConsensusConfig, Counter, KeyValue, Node, Rules, StateMachine, Timeline, fork
from groupkit_widgets import Dashboard, TimelinePlot
cluster = Cluster(3, machine=Counter, seed=7)
group = cluster["c"].group
await cluster.when().converged()
"""


async def run_cell(source, variables):
    name = f"<ipython-input-{hash(source)}>"
    linecache.cache[name] = (len(source), None, source.splitlines(keepends=True), name)
    coroutine = eval(compile(source, name, "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), variables)
    if coroutine is not None:
        await coroutine


async def error_of(source, setup=SETUP, **variables):
    """Returns the exception of ``source``, with a traceback that begins in that cell."""
    variables["__name__"] = "__main__"
    await run_cell(setup, variables)
    try:
        await run_cell(source, variables)
    except BaseException as error:
        return error.with_traceback(error.__traceback__.tb_next.tb_next)
    raise AssertionError("the cell has not failed")


def in_machine(body, call="execute(1)"):
    """Returns a cell that sends a request to a state machine with this one-line class body."""
    return f"class Bank(StateMachine):\n    {body}\nawait Cluster(1, machine=Bank)['a'].group.{call}"


def in_handler(statement):
    """Returns a cell whose node runs this statement when it starts."""
    return f"class Ping(Node):\n    def on_start(self): {statement}\nawait Cluster(1, node=Ping).clock.sleep(1)"
