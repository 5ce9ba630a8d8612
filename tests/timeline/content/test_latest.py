"""Tests which action and which results the live headline of the latest experiment names."""

import re
from types import SimpleNamespace

import pytest

from groupkit import Cluster, Counter, KeyValue, Node, Rules, textbook
from groupkit.pictures.page.outage_data import outages_as_json
from tests.helpers import virtual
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
    client=lambda cluster, peer=None: cluster.client(every=0.4, peer=peer),
    split=lambda cluster, side: cluster.partition(set(side)),
    hand_over=lambda cluster, peer: ignore(cluster["d"].group.transfer_leadership(peer)),
    replace=lambda cluster, new, old: ignore(cluster["d"].group.change_voters([new], [old])),
)


class Echo(Node):
    def on_client_request(self, request, value):
        self.answer(request, "pong")


async def last_headline(script, **options):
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
        await cluster.clock.settle()
    return outages_as_json(cluster.timeline, 100)["incidents"][-1]["headline"]


def assert_reads(headline, expected):
    """In ``expected``, "#" stands for a number, "?" for a peer, and "*" for any text."""
    pattern = re.escape(expected).replace(r"\#", r"[\d.]+").replace(r"\?", "(?:peer )?[a-e]").replace(r"\*", ".*")
    text = " / ".join(filter(None, [headline["texts"][0], headline["cause"], headline["safe"]]))
    assert re.fullmatch(pattern, text), text


ROLLING_RESTART = "; ".join(f"kill {peer}; 1; restart {peer}; 1" for peer in "abced")
HEADLINES = {
    "write a | kill d": "Leader d killed: ? elected after an outage of # s / No acknowledged write was lost",
    "kill a | kill b": "Follower b killed: no outage; d still leads / Still in effect: peer a down.",
    "isolate a | kill a": "Peer a killed: *",
    "client d | kill a": "Follower a killed: no request failed; d still leads",
    "client a | isolate a": "Follower a isolated: client * so far / *",
    "client a | isolate a | kill b": "Follower b killed: * / *lient * so far.*",
    "client": "Client started: no request failed; d still leads",
    "kill a b c": "Followers a, b and c killed: no majority, outage for about # s so far",
    "kill a b c | restart a": "Peer a restarted: * / The outage began when a, b and c were killed.",
    "kill a; freeze b; isolate c; drift e 1.1": "Follower a killed and * frozen and * isolated and drifting *: *",
    "kill a; freeze b | recover": "Peer a restarted and peer b thawed: no outage; d still leads",
    "kill a; drift b 1.1; cut b c | write d": "* / The write took # ms. Still in effect: 3 earlier faults.",
    ROLLING_RESTART: "All 5 peers restarted in turn: * / The outage began when the leader d was killed.",
    "kill a; 1; restart a; kill b; 1; restart b; kill c": "Follower a down for 1 s, *, then follower c killed: *",
    "client | slow_disk e 0.3": "Slow disk on follower e: mean wait stayed near # ms",
    "client | slow_disk d 0.3": "Slow disk on leader d: mean wait rose from # ms to 3# ms",
    "client | slow_disk d 0.3 | recover": "End of slow disk on peer d: mean wait fell from 3# ms to # ms*",
    "client d | cut d e": "Link d–e cut: e fell behind; d still leads",
    "client d | cut d e | kill a": "Follower a killed: no request failed; d still leads / *Peer e fell behind.",
    "client | fail_disk d": "Failing disk stopped leader d: ? elected after an outage of # s / *",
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
    "kill a b c | freeze e": "Peer e frozen: still no majority, * / The outage began when *",
    "write a 0.001 | read a | write b": "Write “+1” was retried and committed twice / *",
    "slow_disk a 0.1 | recover": "End of slow disk on peer a: no outage; d still leads",
    ROLLING_RESTART.replace("kill", "freeze").replace("restart", "thaw"): "4 actions, then leader d frozen for 1 s: *",
    "kill a b c | read d; read d; read e": "3 reads answered / The last: *. The outage has lasted *",
    "isolate d | hand_over a": "Handover to a has not taken effect / *",
    "fail_disk a | write d": "Follower a crashed: write “+1” at d returned 1 / Peer a stopped by itself: *",
    "client d | set_latency 0.02": "20 ms latency: mean wait went from # ms to 40 ms",
    "kill a; 9; kill b": "Follower b killed: *",
    "client d | fail_disk a; 2; recover": "Failing disk on follower a for 2 s, then follower a down for *",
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
}
WITHOUT_SAFEGUARDS = {
    "split de": "Leader d and peer e split off: * / Peer d still believes that it leads.",
    "split de | write d | write a": "Write “+1” at a returned 1 / Earlier write “+1” at d still waiting. *",
    "split de | heal": "Network healed: d stepped down*",
    "split de | write d | write a | heal": "Network healed: d and e discarded 1 * / Earlier write “+1” at d failed. *",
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
async def test_lost_write_comes_before_the_action_that_caused_it():
    headline = await last_headline("split de | write d | batch a | heal", machine=Counter, quorum="bonded")
    assert headline["red"] == "1 acknowledged write was lost"


@pytest.mark.parametrize(
    ("script", "last"),
    [
        ("kill a; 1; freeze b; 1; isolate c", "c isolated"),
        ("kill d; align_timers", "timers aligned"),
        ("client d | kill a; 1; drift b 1.1; cut b c; 1; restart a", "a down for 2 s"),
    ],
)
@virtual
async def test_every_wording_names_the_last_action_and_is_shorter_than_the_previous_one(script, last):
    texts = (await last_headline(script))["texts"]
    assert len(texts) > 2 and texts == sorted(texts, key=len, reverse=True)
    assert all(last in text for text in texts), texts


@virtual
async def test_shortest_wording_of_two_writes_keeps_both_results():
    assert (await last_headline("write a; write d"))["texts"][-1] == "Write at d returned 1; write at a returned 2"
