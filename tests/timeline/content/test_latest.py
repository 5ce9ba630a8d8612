"""Tests which action and which results the live headline of the latest experiment names."""

import re
from types import SimpleNamespace

import pytest

from groupkit import ApplyFailed, Cluster, Counter, KeyValue, Node, Rules, StateMachine, textbook
from groupkit.pictures.page.outage_data import outages_as_json
from groupkit.timeline.content.headline import headline_of
from tests.helpers import virtual
from tests.timeline.content.heading_scenarios import Highest, patiently
from tests.timeline.headline_ledger import ignore

pytestmark = pytest.mark.further
ADD = Counter.Increment(1)
STEPS = SimpleNamespace(
    write=lambda cluster, peer, timeout=None: ignore(cluster[peer].group.execute(ADD, timeout=timeout)),
    batch=lambda cluster, peer: ignore(cluster[peer].group.execute_many([ADD] * 3)),
    read=lambda cluster, peer, how="weak": ignore(cluster[peer].group.query(Counter.Value(), consistency=how)),
    put=lambda cluster, key: ignore(cluster["d"].group.execute(KeyValue.Put(key, 1))),
    get=lambda cluster, peer, key: ignore(cluster[peer].group.query(KeyValue.Get(key), consistency="weak")),
    ask=lambda cluster, peer: ignore(cluster[peer].request("ping")),
    bid=lambda cluster, peer, bid: ignore(cluster[peer].request(bid)),
    wipe=lambda cluster, peer: cluster.restart(peer, wipe=True),
    client=lambda cluster, peer=None: cluster.client(every=0.4, peer=peer),
    split=lambda cluster, side: cluster.partition(set(side)),
    hand_over=lambda cluster, peer: ignore(cluster["d"].group.transfer_leadership(peer)),
    replace=lambda cluster, new, old: ignore(cluster["d"].group.change_voters([new], [old])),
)


class Echo(Node):
    def on_client_request(self, request, value):
        self.answer(request, "pong")


class Faulty(StateMachine):
    def apply(self, command, ctx):
        raise KeyError("typo")


async def cluster_after(script, **options):
    """Runs a script such as "kill d; 1; restart d | write a". A number is a pause, and "|" settles. Peer d leads."""
    cluster = Cluster(5, seed=11, **(options or {"machine": Counter}))
    await cluster.clock.settle()
    for experiment in script.split(" | "):
        for verb, *words in map(str.split, experiment.split("; ")):
            if verb[0].isdigit():
                await cluster.clock.advance(float(verb))
            else:
                arguments = [float(word) if word[0].isdigit() else word for word in words]
                (getattr(STEPS, verb, None) or getattr(Cluster, verb))(cluster, *arguments)
        await patiently(cluster.clock.settle)
    return cluster


def latest_headline(cluster):
    return outages_as_json(cluster.timeline, 100)["incidents"][-1]["headline"]


async def last_headline(script, **options):
    return latest_headline(await cluster_after(script, **options))


async def headline_of_faulty_machine(script):
    """Also checks that the machine's exception has stopped a peer. A script may have killed d instead."""
    cluster = await cluster_after(script, machine=Faulty)
    headline = latest_headline(cluster)
    stopped = next(peer for peer in cluster if not peer.alive and peer.id != "d")
    with pytest.raises(ApplyFailed, match="typo"):
        await stopped.group.execute(ADD)
    return headline


def assert_reads(headline, expected):
    """In ``expected``, "#" stands for a number, "?" for a peer, and "*" for any text."""
    pattern = re.escape(expected).replace(r"\#", r"[\d.]+").replace(r"\?", "(?:peer )?[a-e]").replace(r"\*", ".*")
    text = " / ".join(filter(None, [headline["texts"][0], headline["cause"], headline["safe"]]))
    assert re.fullmatch(pattern, text), text


ROLLING_RESTART = "; ".join(f"kill {peer}; 1; restart {peer}; 1" for peer in "abced")
CUTS, OTHER_CUTS = "cut a b; cut a c; cut a e", "cut b c; cut b e; cut c e"
HEADLINES = {
    CUTS: "3 links cut: no outage; d still leads",
    f"{CUTS} | {OTHER_CUTS}": "3 more links cut: no outage; d still leads / Still in effect: 3 links cut.",
    f"{CUTS}; 1; {OTHER_CUTS}": "3 links cut, then 3 more links cut: *",
    f"{CUTS} | cut b c; cut b e; 1; heal": "2 more links cut for *",
    f"{CUTS} | heal; {OTHER_CUTS}": "3 links healed and 3 links cut: *",
    f"{CUTS} | cut b c": "Link b–c cut: *",
    f"{CUTS} | slow_disk a 0.1; slow_disk b 0.1": "Slow disks on followers a and b: *",
    f"kill a | {OTHER_CUTS}": "3 links cut: *",
    "kill d | 1; restart d | kill d": "Follower d killed: no new outage; ? still leads",
    "kill d; 3; restart d; 130 | kill d": "Follower d killed: no outage; ? still leads",
    "hand_over e | kill a": "Follower a killed: no outage; e still leads",
    "write a | kill d": "Leader d killed: ? elected after an outage of # s / No acknowledged write was lost",
    "kill a | kill b": "Follower b killed: no outage; d still leads / Still in effect: peer a down.",
    "isolate a | kill a": "Peer a killed: *",
    "client d | kill a": "Follower a killed: no request failed; d still leads",
    "client a | isolate a": "Follower a isolated: client * so far / *",
    "client a | isolate a | kill b": "Follower b killed: * / *lient * so far.*",
    "client": "Client started: no request failed; d still leads",
    "kill a b c": "Followers a, b and c killed: no majority, outage for about # s so far",
    "kill a b c | restart a": "Peer a restarted: * / The outage began when a, b and c were killed.",
    "kill a; freeze b; isolate c; drift e 1.1": "Peer a down, peer b frozen, follower c isolated: * / Also: *",
    "kill a; freeze b | recover": "Peer a restarted and peer b thawed: no outage; d still leads",
    "kill a; drift b 1.1; cut b c | write d": "* / The write took # ms. Still in effect: 3 earlier faults.",
    ROLLING_RESTART: "All 5 peers restarted in turn: an outage of # s when leader d was killed",
    "kill a; 1; restart a; kill b; 1; restart b; kill c": "Follower c killed: no outage* / Also: follower a down *",
    "client | slow_disk e 0.3": "Slow disk on follower e: mean wait stayed near # ms",
    "client | drift e 1.1; kill d | restart d | recover": "End of drifting clock on peer e: no new outage; mean wait *",
    "client | slow_disk d 0.3": "Slow disk on leader d: mean wait rose from # ms to 3# ms",
    "client | slow_disk d 0.3 | recover": "End of slow disk on peer d: mean wait fell from 3# ms to # ms*",
    "client d | cut d e": "Link d–e cut: e fell behind; d still leads",
    "client d | cut d e | kill a": "Follower a killed: no request failed; d still leads / *Peer e fell behind.",
    "client | fail_disk d": "Failing disk on leader d: d crashed; ? elected after * / Peer d stopped by itself: *",
    "hand_over e": "Leadership handed from d to e: no outage",
    "kill e | hand_over e": "Handover to e has not taken effect / Still in effect: peer e down.",
    "isolate e; 0.1; hand_over e": "Follower e isolated: handover to e failed / Reason: e did not *",
    "add_peer f | kill f | replace f e": "Change of the voters * / *",
    "add_peer f | replace f e": "Peer f replaced e as a voter: no outage; d still leads",
    "kill a | write d | kill d; restart a; 0.3; timeout_now a": "* / *Peer a was refused a vote: its log was behind.*",
    "write a | write a": "Write “+1” at a returned 2 / The write took # ms.",
    "write a; write d": "Write “+1” at d returned 1; write “+1” at a returned 2",
    "write a; write a; read b": "2 writes committed and 1 read answered / The last: read “Value” at b returned 0.",
    "isolate e | write a | read e; heal": "Peer e reconnected: e caught up on 1 entry",
    "isolate e | write a | read e; recover": "Peer e reconnected: *caught up*",
    "read a; read b; write c": "Write “+1” at c returned 1 / *",
    "isolate e | write a | read e; read d": "Stale read “Value” at e returned 0; read “Value” at d returned 1 / *",
    "write a; 1; kill b": "Follower b killed: no * / Earlier write “+1” at a returned 1.",
    "kill a b c | freeze e": "Peer e frozen: still no majority with peers a, b and c down, outage for # s so far",
    "write a 0.001 | read a | write b": "Write “+1” was retried and committed twice / *",
    "slow_disk a 0.1 | recover": "End of slow disk on peer a: no outage; d still leads",
    ROLLING_RESTART.replace("kill", "freeze").replace("restart", "thaw"): "All 5 peers frozen in turn: *",
    "kill a b c | read d; read d; read e": "3 reads answered; outage for # s so far / The last: *",
    "isolate d | hand_over a": "Handover to a has not taken effect / *",
    "fail_disk a | write d": "Write “+1” at d returned 1 / Peer a stopped by itself: *",
    "client d | set_latency 0.02": "20 ms latency: mean wait went from # ms to 40 ms",
    "kill a; 9; kill b": "Follower b killed: *",
    "client d | fail_disk a; 2; recover": "Failing disk on follower a for 2 s, then peer a restarted: *",
    "batch a": "Write of 3 commands at a committed / *",
    "kill a; write b": "Follower a killed: write “+1” at b returned 1 / The write took # ms.",
    "kill d; 3; write b": "Leader d killed: ? elected after * / Write “+1” at b returned 1.",
    "kill a | read a": "Read “Value” at a failed / Reason: a is down.",
    "write a | read b strong": "Read “Value” at b returned 1",
    "write a | isolate e | read e": "Read “Value” at e returned 1 / *",
    "isolate e | write a | read e": "Stale read “Value” at e returned 0 / Peer e had not applied “+1”.",
    "isolate e | batch a | read e": "Stale read * “+1”, among other writes.",
    "write a 0.001 | write b": "Write “+1” was retried and committed twice / The attempt at a * retry at b returned 2.",
    "write a | isolate d; write d 0.1 | write b": "Write “+1” at b returned 2 / *",
    "hand_over c; 1; kill c": "Planned transfer to c, then leader c killed: ? elected after an outage of # s",
    "kill d; 0.5; kill a": "Leader d killed, then peer a killed: an outage of # s when leader d was killed",
    "kill b | split ae": "Peer b down, followers a and e split off: no majority, outage for about # s so far",
    "kill a b | kill c; 3; restart c": "Peers a and b down, follower c down for 3 s: * outage of # s",
    "kill a b c; 1; drift e 1.1": "* killed, then drifting clock on peer e: no majority with peers a, b and c down, *",
    "kill d; wipe d": "Leader d restarted with an empty disk: ? elected after an outage of # s",
    "kill a; 1; restart a; kill b; 1; restart b; kill c; 1; restart c": "Peers a, b and c restarted in turn: no *",
    "kill a b c e | restart a": "Peer a restarted: still no majority with peers b, c and e down, *",
    "kill a; 1; kill b; 1; kill c": "Peers a and b down, follower c killed: no majority, outage for about # s so far",
    "drift a 1.1; kill d; 3; drift b 1.1": "Leader d killed: ? elected after * / Also: drifting clock on follower a, *",
    "drift c 1.1; cut a b | recover": "Link a–b healed and drifting clock on peer c repaired: no outage; d still leads",
    "set_loss 0.01; kill a | recover": "Peer a restarted and 1 % packet loss ended: no outage; d still leads",
    "client d | kill a; read a": "Follower a killed: read “Value” at a failed / Reason: a is down.",
    "client d | kill a | freeze b; read a": "Follower b frozen: b fell behind* / Read “Value” at a failed. *",
    "kill a | freeze b; write a": "Follower b frozen: write “+1” at a failed because a was down / *",
    "kill a b d | restart a b d; 4; kill a b d; 1; restart a b d": "* / An earlier outage ended after # s.*",
    "split ab; isolate e; isolate c | heal; 5; isolate e": (
        "Faults repaired, then leader e isolated: ? elected after an outage of # s / An earlier outage ended after # s."
    ),
    f"client a | {ROLLING_RESTART}": "All 5 peers restarted in turn: * / Client failing for * because a was down.*",
    "kill e | write d | restart e; 1; freeze a": "Peer e restarted, then follower a frozen: no * / Peer e caught*",
}
WITHOUT_SAFEGUARDS = {
    "split de": "Leader d and peer e split off: * / Peer d still believes that it leads.",
    "split de | write d | write a": "Write “+1” at a returned 1 / Peer d still believes that it leads.",
    "split de | heal": "Network healed: d stepped down*",
    "split de | write d | write a | heal": (
        "Network healed: d and e discarded the uncommitted write “+1” / Write “+1” at a was committed instead. *"
    ),
    "client a | split de | write d | 3; write a | heal": "Network healed: d and e discarded * “+1” / Peer d stepped *",
    "split de | write d; write d | write a | heal": "* discarded 2 * / Earlier write “+1” at d failed.*",
    "client a | split de | write d | heal": "Network healed: d and e discarded the * “+1” / Peer d stepped down.*",
    "set_loss 0.4 | 70": "With 40 % packet loss: # outages, # s in all / * In term #, ? was elected.",
    "isolate b | heal": "Peer b reconnected: a higher term deposed d; ? elected after *",
}


@pytest.mark.parametrize("script", HEADLINES)
@virtual
async def test_headline_names_the_latest_action_and_its_main_result(script):
    assert_reads(await last_headline(script), HEADLINES[script])


@pytest.mark.parametrize("script", WITHOUT_SAFEGUARDS)
@virtual
async def test_headline_explains_two_leaders_and_a_disruptive_follower(script):
    rules = Rules().without("check_quorum", "pre_vote")
    assert_reads(await last_headline(script, machine=Counter, rules=rules), WITHOUT_SAFEGUARDS[script])


@pytest.mark.parametrize(("key", "expected"), [("x", "Stale read * returned None / *"), ("y", "Read * returned 1 / *")])
@virtual
async def test_read_of_a_key_is_stale_only_if_a_write_to_that_key_is_missing(key, expected):
    assert_reads(await last_headline(f"put y | isolate e | put x | get e {key}", machine=KeyValue), expected)


@virtual
async def test_headline_of_a_users_protocol_claims_only_what_that_protocol_records():
    assert_reads(await last_headline("kill a", node=Echo), "Peer a killed")
    assert_reads(await last_headline("ask a", node=Echo), "Request “ping” at a returned 'pong'")
    assert_reads(await last_headline("kill a b c", node=textbook.Raft), "* killed: no majority, outage for *")


@virtual
async def test_lost_write_is_quoted_after_what_the_user_did():
    headline = await last_headline("split de | write d | batch a | heal", machine=Counter, quorum="bonded")
    assert headline["red"] == "1 acknowledged write was lost"
    assert_reads(headline, "Network healed. 1 acknowledged write was lost at # s (“+1”) / Cause: *")
    assert headline["texts"][-1] == headline["red"]


@virtual
async def test_several_lost_writes_are_counted_instead_of_quoted():
    headline = await last_headline("split de | batch d | batch a | heal", machine=Counter, quorum="bonded")
    assert "3 acknowledged writes" in headline["texts"][0] and "“" not in " ".join(headline["texts"])


@pytest.mark.parametrize(
    ("script", "opening"),
    [
        ("write a", "Write “+1” at a: * crashed; no majority"),
        ("write a | recover", "Peers * restarted: a write stopped *; no majority"),
        ("kill d; 3; write b", "Leader d killed: write “+1” at peer b stopped ? and ?; no majority with peer d down"),
        ("write d; 9; isolate d", "Peer d isolated: write “+1” at peer d had stopped ?, ? and ?; no majority"),
        (
            "write d; 9; restart d",
            "Peer d restarted: write “+1” at peer d stopped ?; no majority with peers ? and ? down",
        ),
    ],
)
@virtual
async def test_command_that_stops_each_leader_is_reported_with_its_lasting_outage(script, opening):
    headline = await headline_of_faulty_machine(script)
    reason = "The same log entry stops each new leader: its machine raised KeyError('typo')."
    assert_reads(headline, f"{opening}, outage for * so far / {reason}")
    assert all("write" in text.lower() for text in headline["texts"])
    assert headline["red"].startswith("outage for") and all(headline["red"] in text for text in headline["texts"])


@pytest.mark.parametrize(
    ("script", "start", "opening"),
    [
        ("write a", 0, "Write “+1” at peer a stopped ?, ? and ?"),
        ("split ab | write d", 0, "Write “+1” at peer d stopped d with peers a and b split off"),
        ("kill a b | write d | isolate e", 0, "Write “+1” at peer d stopped d with peers a and b down"),
        ("write a | recover", 0, "Write “+1” at peer a stopped *"),
        ("write a; write b", 0, "A write stopped ?, ? and ?"),
        ("write a; 12; recover; 0.3; write e", 17.4, "A write stopped ?, ? and ?"),
    ],
)
@virtual
async def test_headline_of_a_figure_begins_with_the_write_that_stopped_peers(script, start, opening):
    cluster = await cluster_after(script, machine=Faulty)
    for headline in headline_of(cluster.timeline, start), headline_of(cluster.timeline.between(start, None)):
        assert_reads(headline.as_json(), f"{opening}: outage for # s so far / * raised KeyError('typo').*")
    with pytest.raises(ApplyFailed, match="typo"):
        await [peer for peer in cluster if not peer.alive][-1].group.execute(ADD)


@virtual
async def test_headline_of_a_figure_names_no_action_even_if_the_write_behind_a_crash_is_unknown():
    cluster = await cluster_after("split ab", machine=Faulty)
    cluster.client(every=1, peer="d", command=ADD)
    await patiently(lambda: cluster.clock.advance(2))
    assert_reads(headline_of(cluster.timeline).as_json(), "Peer d crashed with peers a and b split off: outage for *")
    with pytest.raises(ApplyFailed, match="typo"):
        await cluster["d"].group.execute(ADD)


@pytest.mark.parametrize("script", ["kill d; 3; write b; write a", "write a | recover; write e"])
@virtual
async def test_write_that_stopped_peers_is_not_quoted_if_it_may_have_been_another(script):
    assert_reads(await headline_of_faulty_machine(script), "*: a write stopped * / * raised KeyError('typo').")


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("split ab | bid a 1; bid e 2 | heal", "Network healed: the running peers show equal values after # *s"),
        ("bid a 1", "Request “1.0” at a returned 1.0 / The running peers show equal values after # *s."),
        ("split ab | bid a 1", "Request “1.0” at a returned 1.0 / Still in effect: *"),
        ("split ab | heal", "Network healed"),
        ("isolate a | bid a 1 | kill a", "Peer a killed / Still in effect: *"),
    ],
)
@virtual
async def test_leaderless_headline_says_when_the_values_have_come_to_agree(script, expected):
    assert_reads(await last_headline(script, node=Highest), expected)


@pytest.mark.parametrize(
    ("script", "last"),
    [
        ("kill a; 1; freeze b; 1; isolate c", "b frozen"),
        ("kill d; align_timers", "timers aligned"),
        ("client d | kill a; 1; drift b 1.1; cut b c; 1; restart a", "a down for 2 s"),
    ],
)
@virtual
async def test_every_wording_names_the_action_and_is_shorter_than_the_previous_one(script, last):
    texts = (await last_headline(script))["texts"]
    assert len(texts) > 1 and texts == sorted(texts, key=len, reverse=True)
    assert all(last in text for text in texts), texts


@virtual
async def test_shortest_wording_of_two_writes_keeps_both_results():
    assert (await last_headline("write a; write d"))["texts"][-1] == "Write at d returned 1; write at a returned 2"


class Seats(KeyValue):
    """Unlike ``KeyValue`` itself, it is not known to have independent keys."""


@virtual
async def test_stale_read_is_explained_by_the_users_latest_write_rather_than_by_a_clients():
    cluster = await cluster_after("isolate e", machine=Seats)
    cluster.client(every=0.4, peer="d", commands=[KeyValue.Put("other", 1)])
    await cluster.clock.settle()
    for key in ("earlier", "wanted"):
        STEPS.put(cluster, key)
        await cluster.clock.settle()
    STEPS.get(cluster, "e", "wanted")
    await cluster.clock.settle()
    assert re.match(r"Peer e had not applied “[^”]*wanted[^”]*”, among other", latest_headline(cluster)["cause"])


@pytest.mark.parametrize(("verb", "repaired"), [("kill", "restarted"), ("freeze", "thawed")])
@pytest.mark.parametrize("older", [1, 2])
@virtual
async def test_repair_names_all_its_peers_even_if_some_of_their_faults_began_before_the_window(verb, repaired, older):
    cluster = await cluster_after(f"{verb} e | {verb} d | {verb} b | recover")
    start = cluster.timeline.faults()["time"].iloc[older] - 0.5
    texts = headline_of(cluster.timeline, start, is_live=True).texts
    repairs = {found for text in texts for found in re.findall(f"peers? [a-e, nd]+ {repaired}", text.lower())}
    assert repairs == {f"peers b, d and e {repaired}"}


@virtual
async def test_short_headline_names_a_shared_restart_once():
    cluster = await cluster_after("client d | kill a | kill b | recover")
    start = cluster.timeline.faults()["time"].iloc[1] - 0.5
    openings = [text.partition(": ")[0] for text in headline_of(cluster.timeline, start).texts if ": " in text]
    assert openings[-1] == "Peers a and b restarted"
