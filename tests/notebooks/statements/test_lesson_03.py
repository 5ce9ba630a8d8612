"""Tests what lesson 3 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.statements.common import TWICE, each_pause

pytestmark = [pytest.mark.slow]


async def start_lesson(pause):
    """Runs the cell that starts the lesson's cluster. Returns the reader and the cluster."""
    reader = SlowReader(3, pause)
    await reader.run("import pprint")
    return reader, reader["cluster"]


@each_pause
@virtual
async def test_lesson_03_shop_that_confirms_an_order_before_it_commits_loses_it_and_outputs_match_the_text(pause):
    reader, cluster = await start_lesson(pause)
    for _ in TWICE:
        await reader.run("when().online()")
        assert reader.printed == "online: False\nonline: True\n"

    reader.reads('"confirmed", but the tea is only in the log of `c`', "it is not committed", "Only the bread")
    for fragment in ("start_case", "order_tea", "may_order_twice", "my_shop", "check_shop", "quick_shop"):
        await reader.run(f"def {fragment}")
    reader.reads("`c` has the tea at the index where the other two have the bread")
    for _ in TWICE:
        for _ in TWICE:
            await reader.run('cluster.isolate("c")')
            cluster = reader["cluster"]
            assert reader.printed == "tea: confirmed\n" and cluster.clock.paused
            a, b, c = (peer.group.status() for peer in cluster)
            assert a.log_position.index == b.log_position.index == c.committed == c.log_position.index - 1
        for _ in TWICE:
            await reader.run('Append("bread", 1)')
            first_orders = [peer.node.log[0][1].key for peer in cluster]
            assert cluster.clock.paused and first_orders == ["bread", "bread", "tea"]
        for _ in TWICE:
            await reader.run("orders = await")
            assert cluster.clock.paused and reader.printed == "orders: bread\n"
    tea = cluster.timeline.entries().query("command.str.contains('tea')")
    assert tea["outcome"].tolist() == ["discarded"] and tea["discarded_by"].tolist() == ["c"]

    reader.names.update(my_shop=definitions(3)["safe_shop"], verdict="Right")
    await reader.run('cluster.isolate("c")')
    assert reader.printed == "tea: unknown\n"

    reader.reads("Not yet. The follower only applies an entry to its copy when a later message")
    for before, after in [(None, 1), (1, 2)]:
        await reader.run("async for status")
        index = int(reader["index"])
        assert reader.printed.splitlines()[-2:] == [
            f"log: {index}, committed: {index - 1}, milk: {before}",
            f"log: {index}, committed: {index}, milk: {after}",
        ]

    reader.reads("waits until that follower knows of a new leader", "it cannot commit anything without a majority")
    for _ in TWICE:
        await reader.run("leader_changed()")
        assert reader.printed == f"{reader['cluster'].leader()} took over; the index of {reader['old'].id} rose by 0\n"
        assert len(reader["cluster"].timeline.between(reader["now"], reader["now"] + 12).outages()) == 1
