"""Tests which changes between two cells a later wait still receives, using simulated cells and wall time.

The expected results follow from the docstrings of ``leader_changed``, ``voters_changed`` and ``reverted``.
``tests/cluster/waits/test_between_cells.py`` repeats the main cases in a real kernel.
"""

import pytest

from tests.simulated_notebook import simulated_notebook

CREATE = """
cluster = Cluster(3, machine=Counter, seed=7, autopause=True)
a, b, c = (peer.group for peer in cluster)

async def awaiting(future):
    return await future
"""
NEW_LEADER = "cluster.when().leader_changed"
NEW_VOTERS = "b.when().voters_changed"


@pytest.fixture
def notebook():
    """A notebook whose cluster has elected ``a``."""
    with simulated_notebook() as notebook:
        notebook.run(CREATE)
        notebook.read_at_high_pace()
        yield notebook


def play(notebook, *cells):
    for cell in cells:
        notebook.run(cell)
        notebook.read(10)


def received(notebook, condition):
    """Returns what a new cell immediately receives from ``condition``, or None if it would have to wait."""
    try:
        notebook.run(f"result = await {condition}(timeout=0.001)")
    except TimeoutError:
        return None
    return notebook.peek("result")


# -- leaders


@pytest.mark.further(main=1)
@pytest.mark.parametrize("autopause", [True, False])
def test_each_peer_and_the_cluster_receive_a_new_leader_once(notebook, autopause):
    notebook.run(f"cluster.clock.autopause = {autopause}")
    for old, new in ("ac", "cb"):
        play(notebook, f"{old}.transfer_leadership('{new}')", "await b.execute(ADD)")
        for condition in (NEW_LEADER, "a.when().leader_changed"):
            assert [received(notebook, condition), received(notebook, condition)] == [new, None]


def test_cell_prints_when_the_peer_learned_of_the_leader(notebook, capsys):
    notebook.run("cluster.kill('a')")
    clock, times = notebook.peek("cluster.clock"), []
    notebook.peek("b.when().leader_changed()").add_done_callback(lambda _: times.append(clock.now))
    notebook.read()
    leader, when = notebook.peek("b.leader()"), f"{times[0]:.3f} s, {clock.now - times[0]:.1f} s before this call"
    assert received(notebook, "b.when().leader_changed") == leader
    change = "b became the leader" if leader == "b" else f"b learned that {leader} is the leader"
    assert capsys.readouterr().out == f"leader_changed() on b: {change} at {when}\n"


@pytest.mark.further(main=4)
@pytest.mark.parametrize(
    ("cells", "is_kept"),
    [
        (["cluster.at(1, 'kill', 'a')"], True),
        (["cluster.kill('a'); cluster.at(6, 'restart', 'a')"], True),
        (["cluster.kill('a')", "cluster.restart('a')"], False),
        (["cluster.kill('a'); cluster.clock.pause(until='await')", "await cluster.clock.sleep(6)"], False),
        ([f"a.transfer_leadership('b'); cluster.at(2, 'kill', 'b'); await {NEW_LEADER}()"], False),
        ([f"cluster.at(2, 'kill', 'a'); a.add_voter(cluster.add_peer().id); await {NEW_VOTERS}()"], True),
        (["cluster.random_faults(); a.transfer_leadership('b'); cluster.at(0.5, 'recover')"], False),
    ],
    ids=["scheduled", "scheduled repair", "repair", "during a cell", "received", "voters received", "random faults"],
)
def test_new_leader_is_kept_only_if_no_cell_has_seen_the_result_of_the_last_fault(notebook, cells, is_kept):
    play(notebook, *cells)
    leader = notebook.peek("cluster.leader()")
    assert leader is not None
    assert received(notebook, NEW_LEADER) == (leader if is_kept else None)


def test_repair_by_a_click_discards_the_new_leader(notebook):
    play(notebook, "cluster.kill('a')")
    notebook.click("cluster.restart('a')")
    assert received(notebook, NEW_LEADER) is None


@pytest.mark.parametrize(("fault", "expected"), [("isolate", None), ("kill", "a")])
def test_same_leader_is_new_only_to_a_peer_that_was_down(notebook, fault, expected):
    play(notebook, f"cluster.{fault}('b'); cluster.at(4, 'recover')")
    assert received(notebook, "b.when().leader_changed") == expected


def test_cell_that_causes_a_change_after_creating_its_wait_receives_that_change(notebook):
    play(notebook, "a.transfer_leadership('b')")
    notebook.run(f"changes = asyncio.gather({NEW_LEADER}()); b.transfer_leadership('c'); result = await changes")
    assert notebook.peek("result") == ["c"]


@pytest.mark.parametrize(("later_cell", "expected"), [("pass", None), ("b.transfer_leadership('c')", "c")])
def test_awaiting_an_earlier_cells_wait_uses_up_its_own_change_but_not_a_later_one(notebook, later_cell, expected):
    play(notebook, f"change = {NEW_LEADER}(); a.transfer_leadership('b')", later_cell, "first = await change")
    assert (notebook.peek("first"), received(notebook, NEW_LEADER)) == ("b", expected)


def test_background_tasks_neither_receive_nor_use_up_a_kept_leader(notebook):
    start_task = f"asyncio.create_task(awaiting({NEW_LEADER}()))"
    play(notebook, f"early = {start_task}; await asyncio.sleep(0)", "a.transfer_leadership('b')")
    notebook.click(f"late = {start_task}")
    assert received(notebook, NEW_LEADER) == "b"
    assert notebook.peek("early.result(), late.done()") == ("b", False)


def test_cancelled_wait_neither_prints_nor_uses_up_a_kept_leader(notebook, capsys):
    play(notebook, "a.transfer_leadership('b')", f"wait = {NEW_LEADER}(); wait.add_done_callback(id); wait.cancel()")
    assert capsys.readouterr().out == ""
    assert received(notebook, NEW_LEADER) == "b"


def test_leader_is_kept_if_the_clock_was_paused_at_the_very_time_of_its_election(notebook):
    play(notebook, "cluster.clock.pause(); a.transfer_leadership('b')")
    notebook.click(f"{NEW_LEADER}().add_done_callback(lambda _: cluster.clock.pause(until='await'))")
    notebook.click("cluster.clock.resume()")
    notebook.read()
    assert received(notebook, NEW_LEADER) == "b"


def test_leader_is_kept_in_a_network_that_was_built_peer_by_peer(notebook):
    create = """
network, key = Network(seed=7, autopause=True), GroupKey.from_secret("key")
groups = {name: network.peer(name).groups().with_key(key).join() for name in "xyz"}"""
    play(notebook, create, "old = groups['x'].leader(); del groups[old]; network.kill(old)")
    assert received(notebook, "groups[min(groups)].when().leader_changed") in notebook.peek("groups")


# -- voters and reverted entries


@pytest.mark.further(main=3)
@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        (["a.remove_voter('c')"], ("a", "b")),
        (["a.add_voter(cluster.add_peer().id)", "await cluster.clock.sleep(1)"], ("a", "b", "c", "d")),
        (["a.remove_voter('c')", "await a.execute(ADD)"], None),
        (["cluster.clock.autopause = False; a.remove_voter('c')"], None),
        (["a.remove_voter('c')", "cluster.clock.autopause = False"], None),
        (["cluster.kill('b'); cluster.at(1, 'restart', 'b')"], None),
    ],
)
def test_new_voters_are_kept_with_autopause_until_a_cell_receives_them_or_writes(notebook, cells, expected):
    play(notebook, *cells)
    assert [received(notebook, NEW_VOTERS), received(notebook, NEW_VOTERS)] == [expected, None]


def test_writes_of_a_background_task_neither_discard_new_voters_nor_count_as_a_reverted_log(notebook):
    write_later = """
async def write():
    await cluster.clock.sleep(2)
    await a.execute(ADD)

task = asyncio.create_task(write())"""
    play(notebook, f"{write_later}; a.remove_voter('c')")
    assert notebook.peek("task.done()")
    assert received(notebook, NEW_VOTERS) == ("a", "b")
    assert received(notebook, "b.when().log().reverted") is None


def test_cell_can_cause_a_fault_and_close_its_cluster(notebook, caplog):
    play(notebook, "cluster.kill('a'); cluster.close()")
    assert (notebook.notes, caplog.text) == ([], "")
