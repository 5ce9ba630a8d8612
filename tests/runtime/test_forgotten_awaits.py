"""Tests that a future raises ``TypeError`` if code uses it as though it were the future's result.

The code is compiled without its source, which the check must not need. Code that handles the future itself must work.
"""

import asyncio
import inspect

import pytest

from groupkit import Counter
from tests.helpers import INC, led, virtual

CALLS = ["group.query(Counter.Value())", "group.execute(INC(1))", "cluster.when().leader_elected()"]
FORGOTTEN = [
    "assert {}",
    "assert {} != 0",
    "assert 0 != {}",
    "if {}: pass",
    "if {} == 5: pass",
    "wait = {}\nassert wait",
    "assert all([{}])",
    "method = {}.result\nassert method",
    "assert {}.result",
    "assert {}.result != 0",
    "answer = {}\nassert answer.result",
    "while not {}.result: pass",
    "if {}.result == 5: pass",
    "{}.result in (1, 2)",
]
RIGHT = [
    "if (wait := {}) is not None: pass",
    "assert {0} != None and {0} != object()",
    "assert {0} != {0} and {0} not in [asyncio.get_running_loop().create_future()]",
    "wait = {}\nassert wait == wait and wait in {{wait}} and (wait != wait) is False",
    "wait = {}\nassert wait.result == wait.result != print and wait.result in {{wait.result}}",
]


def execute(code, cluster):
    exec(
        code,
        {"asyncio": asyncio, "cluster": cluster, "group": cluster["a"].group, "INC": INC, "Counter": Counter},
    )


@pytest.mark.parametrize("call", CALLS)
@virtual
async def test_future_raises_only_if_it_is_used_as_its_result(call):
    cluster, _ = await led()
    for code in FORGOTTEN:
        with pytest.raises(TypeError, match=r"is a future, .*await"):
            execute(code.format(call), cluster)
    for code in RIGHT:
        execute(code.format(call), cluster)


@virtual
async def test_result_method_of_a_wait_behaves_like_that_of_an_asyncio_future():
    cluster, _ = await led()
    wait = cluster["a"].group.execute(INC(4))
    with pytest.raises(asyncio.InvalidStateError):
        wait.result()
    assert (await wait).result == wait.result().result == type(wait).result(wait).result == 4


@pytest.mark.parametrize("how", [lambda wait: wait, asyncio.gather])
@pytest.mark.parametrize("call", CALLS)
@virtual
async def test_result_attribute_of_an_awaited_future_is_a_plain_method(call, how):
    cluster, _ = await led()
    wait = eval(call, {"cluster": cluster, "group": cluster["a"].group, "INC": INC, "Counter": Counter})
    await how(wait)
    assert wait.result and wait.result != 0 and inspect.ismethod(wait.result)
