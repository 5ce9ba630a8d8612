"""Tests the calls that new users tend to try first. Each one works, or raises an error that shows the right call."""

from __future__ import annotations

import re
from typing import Any

import pytest

from groupkit import Cluster, Counter, Register, UnknownPeer, replay, run, textbook
from tests.helpers import INC, led, others, virtual

SAME = {  # maps a shorthand call to its long form
    "c.kill('a', 'b')": "c.kill('a'); c.kill('b')",
    "c.kill(['b', c['a']])": "c.kill('b'); c.kill('a')",
    "c.kill({'c', 'b', 'a'})": "c.kill('a'); c.kill('b'); c.kill('c')",
    "c.kill(peer for peer in 'ab'); c.restart(c.status().down)": "[f(x) for f in (c.kill, c.restart) for x in 'ab']",
    "c.kill('a', 'b'); c.restart('a', 'b')": "[f(x) for f in (c.kill, c.restart) for x in 'ab']",
    "c.kill('a', 'b'); c.restart(['a', 'b'], wipe=True)": "c.kill('a', 'b'); [c.restart(x, True) for x in 'ab']",
    "c.freeze('a', 'b'); c.thaw('a', 'b')": "[f(x) for f in (c.freeze, c.thaw) for x in 'ab']",
    "c.restart(c.status().down)": "pass",
    "c.at(1, c.kill, 'a', 'b')": "c.at(1, 'kill', 'a'); c.at(1, 'kill', 'b')",
    "c.post('kill', 'a', 'b')": "c.post('kill', 'a'); c.post('kill', 'b')",
    "c['a'].group.bonds()['b'].cut()": "c.cut('a', 'b')",
    "c['a'].group.bonds()[-1].cut()": "c.cut('a', 'e')",
    "c.bond('a', 'b').cut()": "c.cut('a', 'b')",
    "c.at(1, c.add_peer)": "c.at(1, lambda c: c.add_peer())",
    "c.at(1, 'add_peer', 'z')": "c.at(1, lambda c: c.add_peer('z'))",
    "c.at(1, c['a'].group.execute, INC())": "c.at(1, lambda c: c['a'].group.execute(INC()))",
    "c.at(1, c.bond('a', 'b').cut)": "c.at(1, lambda c: c.cut('a', 'b'))",
}


@pytest.mark.further(main=5)
@pytest.mark.parametrize("tried", SAME)
@virtual
async def test_a_shorthand_call_gives_the_same_run_as_its_long_form(tried: str) -> None:
    digests = []
    for code in (tried, SAME[tried]):
        cluster, _ = await led(5)
        exec(code, {"c": cluster, "INC": INC})
        await cluster.clock.advance(3)
        digests.append(cluster.timeline.digest())
    assert digests[0] == digests[1]


@pytest.mark.parametrize(
    ("tried", "error", "named"),
    [
        ("c.link('a', 'b').cut()", AttributeError, "cluster.cut('a', 'b') for both directions"),
        ("c.link('a', 'b').cut = True", AttributeError, "cluster.cut('a', 'b', one_way=True)"),
        ("c.link('a', 'b').heal()", AttributeError, "cluster.heal('a', 'b')"),
        ("c['a'].group.when().committed(1)", TypeError, "group.when().committed().reaches(1)"),
        ("c['a'].group.when().log(2)", TypeError, "group.when().log().reaches(2)"),
        ("c.when().committed(1)", AttributeError, "cluster[peer].group.when().committed"),
        ("c.committed()", AttributeError, "cluster[peer].group.committed(), or cluster.timeline.committed()"),
        ("c.restart()", TypeError, "cluster.restart(cluster.status().down)"),
        ("c.thaw()", TypeError, "cluster.recover()"),
        ("c.kill()", TypeError, "cluster.kill('a')"),
        ("c.partition('a')", TypeError, "partition({'a'})"),
        ("c.partition('a', c['b'])", TypeError, "partition({'a', 'b'})"),
        ("c.crash('a')", AttributeError, "cluster.kill(peer)"),
        ("c.isolate('a', 'b')", TypeError, "partition(['a', 'b'])"),
        ("c.kill('a', 'zoe')", UnknownPeer, "no peer 'zoe'"),
        ("c.at(1, 'kill', 'a', 'zoe')", UnknownPeer, "no peer 'zoe'"),
        ("c.at(1, c.heal())", TypeError, "With parentheses, the function is called immediately"),
        ("c['a'].group.bonds()['a']", KeyError, "there is no bond with a"),
        ("c['a'].group.bonds()[2]", IndexError, "no bond at position 2"),
    ],
)
@virtual
async def test_wrong_call_suggests_the_right_one_and_injects_no_fault(tried: str, error: Any, named: str) -> None:
    cluster, _ = await led()
    with pytest.raises(error, match=re.escape(named)):
        exec(tried, {"c": cluster})
    await cluster.clock.advance(2)
    assert cluster.timeline.faults().empty


@virtual
async def test_cluster_status_is_displayed_as_a_table() -> None:
    cluster, _ = await led(["<a>", "b", "c"], seed=7)
    await cluster["b"].group.execute(INC())
    await cluster.when().converged()
    cluster.kill("c")
    assert repr(cluster.status()).splitlines() == [
        "ClusterStatus: 3 peers; led by <a>; down: c",
        "peer  role      term  leader  online  committed  log_position     bonds",
        "<a>   leader    1     <a>     yes     1          index 1, term 1  b c",
        "b     follower  1     <a>     yes     1          index 1, term 1  <a> c",
        "c     down      1     –       no      0          index 1, term 1  –",
    ]
    html = cluster.status()._repr_html_()
    assert html.count("<tr>") == 4 and "<a>" not in html
    assert "role" in repr(Cluster(3, node=textbook.Raft).status()).splitlines()[1]


@virtual
async def test_displays_and_errors_name_an_elected_leader_that_no_majority_follows_yet() -> None:
    met = 0
    for seed in range(20):
        cluster = Cluster(5, machine=Counter, seed=seed)
        leader = await cluster["a"].group.when().leader_elected()
        if cluster.leader() is None:
            met += 1
            words = f"{leader} is elected, but not yet followed by a majority"
            assert words in cluster._repr_html_() and "no leader" not in cluster._repr_html_()
            assert f"{leader} is elected, but not followed" in repr(cluster.status())
            for call in (cluster.kill, cluster.__getitem__, lambda peer, c=cluster: c.at(1, "freeze", peer)):
                with pytest.raises(TypeError, match=f"{words}. Use await cluster.when..\\.leader_elected"):
                    call(cluster.leader())
    assert met


@virtual
async def test_cluster_table_and_error_explain_a_missing_leader_if_the_majority_is_down() -> None:
    cluster, leader = await led()
    cluster.kill(leader, others(cluster, leader)[0])
    why = "2 of 3 peers are down: no leader can be elected until one of them restarts"
    assert why in cluster._repr_html_()
    with pytest.raises(TypeError, match=why):
        cluster.kill(cluster.leader())
    cluster.recover()
    assert "are down" not in cluster._repr_html_()


def test_peer_equals_its_name_but_not_the_peer_of_another_cluster():
    async def main():
        cluster, other = Cluster(3), Cluster(3)
        leader = await cluster.when().leader_elected()
        assert [peer.id for peer in cluster if peer != leader] == [name for name in "abc" if name != leader]
        assert leader == cluster[leader] and cluster["a"] in {"a"} and cluster["a"] != other["a"]

    run(main)


def test_plain_with_statement_on_a_cluster_suggests_async_with():
    async def main():
        cluster = Cluster(3)
        with pytest.raises(TypeError, match=r"use 'async with Cluster\("), cluster:
            pass

    run(main)


@virtual
async def test_scheduled_function_receives_the_cluster_unless_it_has_no_parameters():
    cluster, _ = await led()
    start, leader, seen = cluster.clock.now, cluster.leader(), []
    cluster.at(1, lambda: seen.append(cluster.clock.now))
    cluster.at(2, lambda given=None: seen.append(given))
    cluster.at(2, lambda *given: seen.extend(given))
    cluster.at(3, lambda: cluster.kill(cluster.leader()))
    with pytest.raises(TypeError, match="does not fit"):
        cluster.at(1, lambda: None, "a")

    await cluster.clock.advance(4)
    assert seen == [start + 1, cluster, cluster] and not cluster[leader].alive
    assert replay(cluster.timeline)


@virtual
async def test_cluster_table_shows_the_machine_state_of_each_peer_as_short_text():
    async with Cluster(3, machine=Register, seed=7) as cluster:
        await cluster["a"].group.execute(Register.Write(4711))
        await cluster.when().converged()
        cluster.isolate("b")
        await cluster["a"].group.execute(Register.Write("<b>" + "x" * 500))
        cluster.kill("c")
        new, old, down = re.findall(r">([^<>]*)</td></tr>", cluster._repr_html_())
    assert new == "&lt;b&gt;" + "x" * 36 + "…"
    assert (old, down) == ("4711", "–")
