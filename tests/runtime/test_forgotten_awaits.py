"""Tests ``NotAwaitedWarning``, which is issued if code uses a future as though it were the future's result.

Code that deliberately handles the future itself must not get the warning.
"""

import asyncio
import inspect
import linecache

import pytest

from groupkit import Counter, NotAwaitedWarning
from tests.helpers import INC, led, virtual

CALLS = ["group.query(Counter.Value())", "group.execute(INC(1))", "cluster.when().leader_elected()"]
FORGOTTEN = [
    "assert {}",
    "assert {} != 0",
    "assert 0 != {}",
    "if {}: pass",
    "assert {}.result",
    "assert {}.result != 0",
    "answer = {}\nassert answer.result",
    "while not {}.result: pass",
    "if {}.result == 5: pass",
    "{}.result in (1, 2)",
]
RIGHT = [
    "wait = {}\nif wait: pass",
    "if wait := {}: pass",
    "assert {} != None",
    "assert {0} != {0}",
    "wait = {}\nif wait != 'none yet': pass",
    "wait = {}\nassert wait == wait and wait in {{wait}} and (wait != wait) is False",
    "wait = {}\nassert wait.result == wait.result != print and wait.result in {{wait.result}}",
    "wait = {}\nif getattr(wait, 'result', None) and getattr(wait, 'result') != 5: pass",
    "method = {}.result\nassert method",
    "wait = {0}\nwait = wait if wait else {0}",
    "wait = {0}\nif not wait: wait = {0}",
]


def execute(code, cluster):
    linecache.cache["<cell>"] = (len(code), None, code.splitlines(), "<cell>")
    exec(
        compile(code, "<cell>", "exec"),
        {"cluster": cluster, "group": cluster["a"].group, "INC": INC, "Counter": Counter},
    )


@pytest.mark.parametrize("call", CALLS)
@virtual
async def test_not_awaited_warning_is_issued_only_if_a_future_is_used_as_its_result(call):
    cluster, _ = await led()
    for code in FORGOTTEN:
        with pytest.warns(NotAwaitedWarning, match="is a future") as caught:
            execute(code.format(call), cluster)
        assert {warning.filename for warning in caught} == {"<cell>"}, code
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
async def test_result_attribute_of_an_awaited_future_is_a_plain_method_that_does_not_warn(call, how):
    cluster, _ = await led()
    wait = eval(call, {"cluster": cluster, "group": cluster["a"].group, "INC": INC, "Counter": Counter})
    await how(wait)
    assert wait.result and wait.result != 0 and inspect.ismethod(wait.result)
