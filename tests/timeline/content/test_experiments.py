"""Tests which action and which results the headline of an experiment names. ``test_headline.py`` checks its numbers."""

import random
import re
from types import SimpleNamespace

import pytest

from groupkit import Cluster, Counter, Timeline
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.content import incident_views
from groupkit.timeline.content.bands import bands_of
from groupkit.timeline.content.headline import SAFE, headline_of, summary_of
from tests.helpers import virtual
from tests.locks import heading_lines
from tests.seeds import seeds
from tests.timeline.content.heading_scenarios import Highest
from tests.timeline.headline_ledger import ignore

pytestmark = pytest.mark.further
ADD = Counter.Increment(1)
STEPS = SimpleNamespace(
    write=lambda cluster: ignore(cluster[cluster.leader()].group.execute(ADD)),
    batch=lambda cluster: ignore(cluster["d"].group.execute_many([ADD] * 3)),
    feed=lambda cluster: ignore(cluster["d"].group.feed(ADD)),
    write_at=lambda cluster, peer: ignore(cluster[peer].group.execute(ADD)),
    read=lambda cluster: ignore(cluster["a"].group.query(Counter.Value())),
    client=lambda cluster: cluster.client(every=0.5),
    kill_leader=lambda cluster: cluster.kill(cluster.leader()),
    wipe=lambda cluster, peer: cluster.restart(peer, wipe=True),
    slow_link=lambda cluster, *ends: setattr(cluster.link(*ends), "latency", 0.05),
    leave=lambda cluster, peer: cluster[peer].group.leave(),
    split=lambda cluster, *sides: cluster.partition(*map(set, sides)),
    administer=lambda cluster, method, peer: ignore(getattr(cluster["d"].group, method)(peer)),
)


async def played(script, seed=11):
    """Runs steps such as "kill d; 5; restart d" from 10 s on, where a number is a pause. With seed 11, d leads."""
    cluster = Cluster(5, machine=Counter, seed=seed)
    for step in f"10; {script}".split("; "):
        verb, *words = step.split()
        arguments = [float(word) if word[0].isdigit() else word for word in words]
        if verb.isdigit():
            await cluster.clock.advance(int(verb))
        else:
            (getattr(STEPS, verb, None) or getattr(Cluster, verb))(cluster, *arguments)
    return cluster


def assert_reads(headline, expected):
    """In ``expected``, "#" stands for a number, "?" for a peer, and "*" for any text."""
    pattern = re.escape(expected).replace(r"\#", r"[\d.]+").replace(r"\?", "(?:peer )?[a-e]").replace(r"\*", ".*")
    text = " / ".join(filter(None, [headline.texts[0], headline.cause]))
    assert re.fullmatch(pattern, text), text


ROLLING_RESTART = "; ".join(f"kill {peer}; 1; restart {peer}; 2" for peer in "abced")
WHOLE_RUNS = {
    "1": "d elected in term 1",
    "write; 1; write; 1": "2 writes committed / In term 1, peer d was elected.",
    "read; 1": "1 read answered / *",
    "kill d; 5": "Leader d killed: ? elected after an outage of # s",
    "kill d; restart d; 5": "Leader d killed and restarted: ? elected after an outage of # s",
    "kill d; align_timers; 8": "Leader d killed and timers aligned: ? elected after a split vote and an outage of # s",
    "kill d; 5; kill_leader; 5": "Leader killed twice: 2 outages, # s in all / *In term 4, peer b was elected.",
    "kill a b; 3; kill d; 9": "Peers a and b killed, then leader d killed: outage for 9 s so far",
    "kill d; 5; kill a b; 9": "*: outage for 9 s so far / Before it, there was an outage of # s.",
    "kill a b c d e; 4; recover; 6": "All 5 peers down for 4 s: ? elected after an outage of # s",
    "kill e; write; 2": "Peer e killed: 1 write committed and no outage",
    "kill e; write; 1; restart e; 3": "Peer e down for 1 s: e caught up on 1 entry / 1 write was committed.",
    "write; 1; kill e; 1; wipe e; 3": "Peer e restarted with an empty disk: e caught up on 1 entry / *",
    "kill d; wipe d; 5": "Leader d restarted with an empty disk: ? elected after *",
    "kill d; 5; wipe d; 3": "Leader d down for 5 s: ? elected after *",
    "kill a b; write; 1; recover; 3; kill d; 5": "Leader d killed: * / Earlier, peers a and b restarted: *",
    "split de; feed; 9; heal; 3": "* / Peers d and e discarded the uncommitted write “+1”. *",
    "add_peer f; 2; split abc def; 5": "Network split into 2 parts: *",
    "kill a; write; 1; set_latency 0.09; 3": "Peer a killed, then 90 ms latency: 1 write committed and no outage",
    "set_latency 0.05 a; 3": "50 ms latency at a: no outage",
    "slow_link a b; 3": "50 ms latency on link a→b: no outage",
    "leave a; write; 3; drift b 1.1; 4": "a leaves, then drifting clock on peer b: 1 write committed and no outage",
    "isolate b; 3; heal; kill b; wipe b; 3": "*eer b isolated for 3 s*",
    "cut d e; write; 5": "Link d–e cut: e fell behind by 1 entry / 1 write was committed.",
    "split de; 5": "Leader d and peer e split off: ? elected after an outage of # s",
    "split ab cd e; 5": "Network split into 3 parts: outage for 5 s so far",
    "isolate d; feed; 9; heal; 3": "Leader d isolated * / Peer d discarded * write “+1”. 1 request failed.",
    "isolate d; write; 9": "Leader d isolated: a request has been stuck for 9 s so far / Peer ? was elected after *",
    "isolate d; write; 5; heal; 2": "Leader d isolated for 5 s: ? elected after * A request was stuck for # s.",
    "client; 5; set_loss 0.3; 48": "30 % packet loss: mean wait rose from # ms to # ms / *",
    "client; 5; set_loss 0.6; 40": "60 % packet loss: outage for * / An election failed because votes were lost.*",
    "client; 5; slow_disk d 0.3; 9": "Slow disk on leader d: mean wait rose from # ms to # ms / *",
    "set_latency 0.2; write; 2": "200 ms latency: requests waited up to 400 ms / 1 write was committed.",
    "administer transfer_leadership e; 2": "Planned transfer to e: e elected in term 2",
    "administer remove_voter d; 3": "d removed from the voters, then planned transfer to ?: ? elected in term 2",
    "write; 1; add_peer f; 3; administer add_voter f; 2": "f joins: f caught up * / Later: f added to the *",
    "client; 5; kill d; 6; recover; 9; set_latency 0.05; 9": "Leader d down * / Later, 50 ms latency: mean wait rose *",
    "kill e; write; 3; recover; 5; kill d; 5": "Leader d killed: * / Earlier, peer e restarted: e caught up *",
    "fail_disk d; write; 5": "Failing disk on leader d: d crashed; ? elected after * / Peer d stopped by itself: *",
    "kill d; 1; drift a 1.1; 5": "Leader d killed: ? elected after * / Later: drifting clock on peer a.",
    "kill e; write; 1; restart e; set_latency 0.02; 3": "Peer e down for 1 s: e caught up on 1 entry / *",
    "kill a; read; 1": "Peer a killed: 1 request failed",
    "isolate e; write; 3; kill a b; 3": "Peer e isolated, then peers a and b killed: outage * / 1 write was committed.",
    "set_loss 1 e; write; 3; recover; 5": "100 % packet loss at e for 3 s: e caught up on 1 entry / *",
    "batch; 1": "3 writes committed / *",
    ROLLING_RESTART: "All 5 peers restarted in turn: an outage of # s when leader d was killed",
}
# The window begins at 20 s.
WINDOWS = {
    "kill a; 12; restart a; kill d; 5": "Leader d killed: * / Also: peer a restarted.",
    "10; kill d; 5": "Leader d killed: ? elected after an outage of # s",
    "kill a; 12; kill d; 5": "Leader d killed with peer a down: ? elected after an outage of # s",
    "isolate d; write; 5; heal; 7; write; 2": "1 write committed",
    "kill a b; 1; kill d; 30": "The leader d was killed while a and b were down: outage for 30 s so far",
    "kill a b; write; 12; recover; 3": "Peers a and b restarted: a and b caught up on 1 entry",
    "kill a b c; 12; recover; 6": "Peers a, b and c restarted: * / The outage began when a, b and c were killed.",
    "freeze d; write_at a; 12; thaw d; 3": "Peer d thawed: d discarded an outdated copy of “+1”*",
    "isolate d; write; 12; heal; 3": "Peer d reconnected: * / Peer d discarded the uncommitted write “+1”. *",
    "freeze a; 12; thaw a; 1; kill a; 3": "Peer a thawed*a killed: no outage",
    "freeze a b; 12; kill a; thaw b; 3": "Peer b thawed and peer a killed: no outage",
    "12; client; 3": "Client started: # writes committed",
    "kill a; 12; administer remove_voter a; 3": "a removed from the voters: no outage",
    "kill a b c; 12; freeze e; 3": "Peer e frozen *: outage for 15 s so far, since a, b and c were killed",
    "kill a; freeze b; 12; recover; 3": "Faults repaired: no outage",
    "set_loss 0.01 a; set_loss 0.02 b; 12; recover; 3": "Faults repaired: no outage",
    "kill a; 12; restart a; kill b; 3": "Peer a restarted and peer b killed: no outage",
    "set_loss 0.01; 12; set_loss 0.02; 3": "2 % packet loss: no outage",
    "client; set_latency 0.2; 20; recover; 9": "End of 200 ms latency: mean wait fell from # ms to # ms / *",
}


@pytest.mark.parametrize("script", WHOLE_RUNS)
@virtual
async def test_headline_of_a_short_run_names_the_action_and_its_result(script):
    assert_reads(headline_of((await played(script)).timeline), WHOLE_RUNS[script])


@pytest.mark.parametrize("script", WINDOWS)
@virtual
async def test_window_and_excerpt_have_the_same_headline_about_only_their_period(script):
    timeline = (await played(script)).timeline
    assert_reads(headline_of(timeline, 20), WINDOWS[script])
    assert_reads(headline_of(timeline.between(20, None)), WINDOWS[script])


@virtual
async def test_shorter_wordings_drop_details_before_they_drop_the_action():
    assert headline_of((await played("kill d; 5; restart d; 1")).timeline).texts[:4] == [
        "Leader d down for 5 s: c elected after an outage of 1.8 s",
        "Leader d killed: c elected after an outage of 1.8 s",
        "Leader d killed: c elected after 1.8 s",
        "Leader d killed: outage of 1.8 s",
    ]


@virtual
async def test_request_that_failed_in_an_earlier_outage_is_not_the_result_of_a_later_write():
    cluster = await played("kill d; feed; 15; write; 15")
    assert sent_headlines(cluster)[-1] == "Write “+1” at c returned 1"


@pytest.mark.parametrize("count", [3, 4])
@virtual
async def test_run_with_more_than_three_actions_gets_the_summary(count):
    timeline = (await played("; ".join(["kill_leader; 4; recover; 2"] * count))).timeline
    assert (headline_of(timeline) == summary_of(timeline)) == (count > 3)


@pytest.mark.parametrize(("fault", "safe"), [("1", ""), ("set_latency 0.05", ""), ("kill a", SAFE), ("freeze d", SAFE)])
@virtual
async def test_headline_says_that_no_write_was_lost_only_if_a_fault_raises_the_question(fault, safe):
    assert headline_of((await played(f"write; 1; {fault}; 5")).timeline).safe == safe


@pytest.mark.parametrize("seed", seeds(4))
@virtual
async def test_latency_is_not_reported_if_most_requests_failed(seed):
    timeline = (await played("client; 20; set_loss 0.6; 60", seed)).timeline
    outcomes = timeline.commands().query("submitted > 30").outcome
    if (outcomes == "committed").mean() < 0.5:
        assert "mean wait" not in f"{headline_of(timeline)} {summary_of(timeline)}"


@pytest.mark.parametrize("seed", seeds(4))
@virtual
async def test_fivefold_mean_wait_is_a_slowdown(seed):
    timeline = (await played("client; 20; set_loss 0.25; 60", seed)).timeline
    before, after = (timeline.commands().query(f"submitted {sign} 30").latency.mean() for sign in "<>")
    if after > 5 * before and timeline.outages().empty:
        assert "mean wait rose" in headline_of(timeline).texts[0]


@virtual
async def test_feed_that_has_returned_is_not_marked_as_a_wait_but_a_later_write_is():
    cluster = await played("isolate d; feed; 8")
    assert len(cluster.timeline.outages(clients=True)) == 1
    assert not [band for band in bands_of(cluster.timeline) if band.noun]

    cluster = await played("isolate d; feed; 1; write; 8")
    assert [(band.start, band.open) for band in bands_of(cluster.timeline) if band.noun] == [(11, True)]


@virtual
async def test_wait_ends_when_a_write_times_out_even_if_an_earlier_feed_is_still_uncommitted():
    cluster = await played("isolate d; feed; 1")
    ignore(cluster["d"].group.execute(ADD, timeout=3))
    await cluster.clock.advance(7)
    assert cluster.timeline.outages(clients=True).open.tolist() == [True]
    assert [(band.start, band.end, band.open) for band in bands_of(cluster.timeline) if band.noun] == [(11, 14, False)]


@virtual
async def test_feed_that_has_returned_is_not_the_longest_request():
    assert_reads(headline_of((await played("isolate d; feed; 15")).timeline, 20), "With peer d isolated: no outage")


@virtual
async def test_summary_dates_a_wait_that_is_not_part_of_the_longest_outage():
    cluster = await played("split ab cd e; 9; heal; 21; isolate a; 1; heal; 4")
    cluster.isolate(leader := cluster.leader())
    ignore(cluster[leader].group.execute(ADD))
    await cluster.clock.advance(11)
    assert f"From 45 s, the request is stuck because its peer {leader}" in summary_of(cluster.timeline).cause


def sent_headlines(cluster):
    incidents = incident_views.incidents_as_json(cluster.timeline, bands_of(cluster.timeline))
    return [incident["headline"] and incident["headline"]["texts"][0] for incident in incidents]


@virtual
async def test_headline_of_an_incident_is_about_it_even_if_its_period_shows_a_worse_one():
    cluster = await played("kill d; 15; write; 15; restart d; 15")
    crash, write, restart = sent_headlines(cluster)
    assert crash.startswith("Leader d killed: ") and write == "Write “+1” at c returned 1"
    assert restart == "Peer d restarted: d caught up on 1 entry"


@virtual
async def test_headline_of_an_earlier_incident_is_rewritten_when_its_outage_ends():
    cluster = await played("kill a b d; 80; kill c; 20")
    assert all("100 s so far" in text for text in sent_headlines(cluster))
    cluster.recover()
    await cluster.clock.advance(20)
    length = cluster.timeline.outages().duration[0]
    assert all(f"outage of {length:.0f} s" in text for text in sent_headlines(cluster))


@virtual
async def test_updates_write_a_few_headlines_each_and_none_once_all_periods_are_held(monkeypatch):
    cluster = await played("; ".join(["write; 15"] * 12))
    assert [bool(text) for text in sent_headlines(cluster)] == [False] * 2 + [True] * 10
    await cluster.clock.advance(1)
    complete = sent_headlines(cluster)

    monkeypatch.delattr(incident_views, "latest_headline")
    await cluster.clock.advance(1)
    assert all(complete) and sent_headlines(cluster) == complete


@virtual
async def test_ended_outage_is_not_called_the_longest_once_the_current_one_is_longer():
    cluster = await played(
        "isolate d; 5; heal; 3; kill_leader; 5; recover; 3; kill_leader; 5; recover; 3; kill a b c; 1"
    )
    assert headline_of(cluster.timeline).cause.startswith("The longest outage began when")
    assert_reads(headline_of(cluster.timeline), "Three outages, # s in all, and another in progress / *")
    await cluster.clock.advance(3)
    assert cluster.timeline.outages().duration.idxmax() == 3
    assert headline_of(cluster.timeline).cause.startswith("The longest of these began when")


@virtual
async def test_clients_stuck_by_a_split_do_not_include_one_that_had_recovered_before_it():
    cluster = await played("0")
    for peer in cluster:
        cluster.client(every=1, peer=peer, timeout=2)
    for time, *call in (12, "kill", "b"), (17, "restart", "b"), (22, "partition", {"a", "e"}), (32, "heal"):
        await cluster.clock.advance(time - cluster.clock.now)
        getattr(cluster, call[0])(*call[1:])
    await cluster.clock.advance(5)
    assert_reads(headline_of(cluster.timeline), "Peers a and e split off for 10 s: 2 of 5 clients were *")


@virtual
async def test_window_names_a_write_that_was_committed_twice_and_counts_both_entries():
    cluster = await played("0")
    ignore(cluster["a"].group.execute(ADD, timeout=0.001))
    await cluster.clock.advance(1)
    await cluster["b"].group.execute(ADD)
    await cluster.clock.advance(1)
    assert_reads(headline_of(cluster.timeline, 9), "*rite “+1” was retried and committed twice / The attempt at a *")
    assert present_of(cluster.recorder).writes_between(9, 12) == len(cluster.timeline.entries()) == 2


@pytest.mark.parametrize("is_loaded", [False, True])
@virtual
async def test_count_of_writes_leaves_out_the_entries_of_raft_itself(is_loaded, tmp_path):
    cluster = await played("write; 1; administer remove_voter a; 1; write; 1; kill d; restart d; 5; write; 1")
    timeline = cluster.timeline
    if is_loaded:
        timeline.save(tmp_path / "run.json")
        timeline = Timeline.load(tmp_path / "run.json")
    assert {"BLANK", "Voters"} < {command.partition("(")[0] for command in timeline.entries().command}
    assert present_of(timeline.recorder).writes_between(9, 19) == 3


@pytest.mark.parametrize("protocol", [{"node": Highest}, {"machine": Counter}])
@virtual
async def test_summary_says_when_the_values_agree_again_only_if_the_protocol_has_no_leader(protocol):
    cluster, is_leaderless = Cluster(5, seed=11, **protocol), "node" in protocol
    await cluster.clock.advance(5)
    cluster.isolate("a")
    await (cluster["b"].request(7) if is_leaderless else cluster["b"].group.execute(ADD))
    await cluster.clock.advance(3)
    cluster.heal()
    await cluster.clock.advance(9)
    assert ("the running peers show equal values" in summary_of(cluster.timeline).cause) == is_leaderless


@pytest.mark.further(main=4)
@pytest.mark.parametrize("seed", seeds(30))
@virtual
async def test_headings_report_an_agreement_only_if_the_values_have_differed_since_the_last_fault(seed):
    rng, cluster = random.Random(seed), Cluster(5, seed=seed, node=Highest)
    running, has_fault, have_differed = list("abcde"), False, False

    def values_differ():
        return len({cluster[peer].node.bid for peer in running}) > 1

    for bid in range(1, 7):
        step = rng.choice(["bid", "bid", "heal", "cut", "kill"])
        if step == "bid":
            await cluster[rng.choice(running)].request(bid)
        elif step == "heal":
            cluster.heal()
        elif step == "kill" and len(running) > 3:
            cluster.kill(running.pop(rng.randrange(3)))
            has_fault, have_differed = True, False
        else:
            cluster.heal()
            cluster.partition(set(rng.sample(running, 2)))
            has_fault, have_differed = True, False
        have_differed |= values_differ()
        await cluster.clock.advance(8)

        agree_again = have_differed and not values_differ()
        assert ("show equal values" in summary_of(cluster.timeline).cause) == (has_fault and agree_again)
        if has_fault and not agree_again:
            assert "show equal values" not in " ".join(heading_lines(cluster))


@virtual
async def test_agreement_is_not_reported_if_a_fault_follows_in_the_same_instant_but_an_earlier_window_keeps_it():
    cluster = Cluster(5, seed=11, node=Highest)
    cluster.cut("a", "b")
    await cluster["b"].request(7)
    await cluster.when().holds(lambda nodes: all(nodes[peer].bid == 7 for peer in "abcde"))
    cluster.isolate("a")
    await cluster.clock.advance(1)
    assert "show equal values" not in summary_of(cluster.timeline).cause

    await cluster["b"].request(8)
    cluster.heal()
    await cluster.clock.advance(20)
    cluster.kill("a")
    await cluster.clock.advance(2)
    assert "show equal values" in summary_of(cluster.timeline, 0, cluster.clock.now - 3).cause


@virtual
async def test_no_wording_attributes_a_catch_up_to_the_kill():
    cluster = await played("kill e; write; 1; restart e; 3")
    assert not [text for text in headline_of(cluster.timeline).texts if "killed" in text]


@virtual
async def test_lag_of_an_isolated_peer_is_not_blamed_on_the_handover_just_before():
    cluster = Cluster(3, machine=Counter, seed=7)
    await cluster.clock.advance(5)
    await cluster["b"].group.transfer_leadership("c")
    await cluster.when().converged()
    cluster.isolate("c")
    await cluster["b"].group.execute(Counter.Increment(1))
    await cluster.clock.advance(3)
    assert "Peer c fell behind by 1 entry" in headline_of(cluster.timeline).cause
