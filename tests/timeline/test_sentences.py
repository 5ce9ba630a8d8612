"""Tests the texts that describe recorded rows, reasons and commands. Most expected texts are literal."""

from __future__ import annotations

import re
from dataclasses import make_dataclass
from pathlib import Path
from typing import Any

import pytest

from groupkit import Cluster, Counter, KeyValue, Register, Timeline, run
from groupkit.pictures.page.json_data import message_as_json
from groupkit.plain import Names, Voters
from groupkit.plain.encoding import decode, encode
from groupkit.timeline.protocols import recorded
from groupkit.timeline.schema import NODE_ROWS, ROWS
from groupkit.timeline.sentences import REASONS, first_few, reason_text, sentence
from groupkit.timeline.short_texts import command_text, voter_sets_of
from groupkit_widgets.dashboard import answers
from tests.seeds import seeds

REASON = "its log (term 1, index 3) is behind mine (term 1, index 5)"
CODE = ("log_behind", 1, 3, 1, 5)
REASON_INDEX = {"election": 5, "vote": 7, "unseated": 4, "rivals": 5, "bond": 5, "command": 5}


@pytest.mark.parametrize(
    ("row", "text"),
    [
        (("state", "a", "leader", 3, "a"), "a leads term 3"),
        (("state", "a", "candidate", 3, None), "a is a candidate, its term is 3"),
        (("state", "a", "follower", 3, "b"), "a follows b in term 3"),
        (("state", "a", "follower", 3, None), "a knows no leader in term 3"),
        (("state", "a", "observer", 3, "b"), "a, an observer, follows b in term 3"),
        (("state", "a", "down", 3, None), "a is down"),
        (("state", "a", "leader", None, None), "a leads"),
        (("state", "a", "candidate", None, None), "a is a candidate"),
        (("state", "a", "follower", None, "b"), "a follows b"),
        (("state", "a", "peer", None, None), "a runs"),
        (("state", "a", "peer", 3, "b"), "a runs in term 3, its leader is b"),
        (("state", "a", "primary", None, None), "a is primary"),
        (("values", "a", (("state", "prepared"), ("votes", {"b"}))), "a has state='prepared', votes={'b'}"),
        (("print", "a", "I vote for c"), "a prints: I vote for c"),
        (
            ("fault", "a", "kill", (("handler_failed", "on_vote", "KeyError: 'b'"),)),
            "a was killed: on_vote raised KeyError: 'b'",
        ),
        (("log", "a", 3, ((1, "x", None),), 1, 3), "a logged 1 entry at index 3, the last of term 1"),
        (
            ("log", "a", 3, ((1, "x", None), (2, "y", None)), 2, 4),
            "a logged 2 entries at indexes 3–4, the last of term 2",
        ),
        (("log", "a", 3, (), 1, 2), "a's log ends at index 2 (term 1) now"),
        (("log", "a", 1, (), 0, 0), "a's log is empty now"),
        (("committed", "a", 4), "a knows indexes up to 4 as committed"),
        (("committed", "a", 0), "a begins at 0"),
        (("online", "a", False), "a is offline"),
        (("vote", "c", "b", 2, False, False, CODE), f"c refused b: {REASON}"),
        (("vote", "c", "b", 2, False, True, ""), "c voted for b in term 2"),
        (("vote", "c", "c", 2, False, True, ""), "c voted for itself in term 2"),
        (("vote", "c", "b", 2, True, True, ""), "c would vote for b in term 2"),
        (("vote", "c", "b", 2, True, False, "no"), "c would not vote for b: no"),
        (("election", "b", 2, False, "knows no leader"), "b stands for election in term 2: knows no leader"),
        (
            ("bond", "a", "b", False, ("other_key", "b")),
            "a does not bond with b: b is in another group: they know different keys",
        ),
        (("election", "b", 2, True, ""), "b asks who would vote for it in term 2"),
        (("defeated", "b", 2, False, ["a", "c"]), "b cannot win term 2 any more: a, c refused"),
        (("unseated", "b", 2, "it heard from no quorum"), "b no longer leads term 2: it heard from no quorum"),
        (("bond", "a", "b", False, "a went down"), "a lost its bond with b: a went down"),
        (("bond", "a", "b", True, ""), "a is bonded with b"),
        (("command", "a", 1, "submitted", (1, (5,))), "a was given 1 command: 5"),
        (("command", "a", 1, "indexed", (2, 3, 2)), "a has its 2 commands at indexes 3–4 of term 2"),
        (("command", "a", 1, "committed", (2, 3, 1)), "a knows as committed its 1 command at index 3 of term 2"),
        (("command", "a", 1, "lost", "overwritten"), "a write at a is lost: overwritten"),
        (("fault", "a", "kill", ()), "a was killed"),
        (("fault", "a", "restart", ("wipe",)), "a was restarted with an empty disk"),
        (("fault", "a", "cut", ("b", "one way")), "the link from a to b was cut"),
        (("fault", "a", "cut", ("b",)), "the link between a and b was cut"),
        (("fault", "a", "heal", ("b",)), "the link between a and b was healed"),
        (("fault", None, "heal", ()), "all links were healed"),
        (("fault", None, "partition", (("a", "b"), ("c",))), "the network was split: a b | c"),
        (("fault", "a", "isolate", ()), "a was cut from everybody"),
        (("fault", "a", "drift", (1.5,)), "a's clock runs at rate 1.5 now"),
        (("fault", "a", "link", ("b", "loss", 0.1)), "the loss from a to b is 0.1 now"),
        (("fault", None, "undrop", ("rule",)), "messages are no longer dropped by the rule rule"),
        (
            ("fault", "a", "drop_message", ("b", "vote", 17)),
            "the vote from a to b was dropped on its way (message 17)",
        ),
        (
            ("fault", "a", "delay_message", ("b", "append", 17, 0.5, 1.01, 1.51)),
            "the append from a to b comes 0.5 s later (message 17)",
        ),
        (
            ("fault", "a", "duplicate_message", ("b", "vote", 17, 20, 0.0)),
            "the vote from a to b comes twice (message 17, copy 20)",
        ),
        (
            ("fault", None, "align_timers", (("a", 2.25), ("c", 2.25))),
            "the election timers of a, c were aligned: they run out at 2.25 s",
        ),
        (
            ("fault", None, "spread_timers", (("c", 2.0), ("a", 2.5))),
            "the election timers were spread: c at 2 s, a at 2.5 s",
        ),
        (("fault", None, "set_latency", (0.01, 0.2)), "the latency of all links is (0.01, 0.2) now"),
        (("fault", None, "quake", (7,)), "quake 7"),
        (("stall", None, 0.512), "the notebook was busy for 0.512 s and the group's clock stood still"),
        (("violation", None, "log matching", "a and b differ"), "violation of log matching: a and b differ"),
        (("join", "a"), "a joined"),
        (("novelty", "a", 1, "x"), "a: novelty 1, 'x'"),
    ],
)
def test_sentence_describes_each_kind_of_recorded_row(row: tuple[Any, ...], text: str) -> None:
    assert sentence((1.0, *row)) == text


@pytest.mark.further
def test_every_recorded_reason_has_a_template_with_one_placeholder_per_value() -> None:
    async def main(quorum: str, seed: int) -> Any:
        async with Cluster(5, machine=Counter, quorum=quorum, seed=seed) as cluster:
            cluster.random_faults(seed)
            for _ in range(20):
                await cluster.clock.advance(2.0)
                for peer in cluster:
                    if peer.alive:
                        peer.group.execute(Counter.Increment(), timeout=3.0).add_done_callback(
                            lambda wait: wait.exception()
                        )
            return cluster.timeline.recorder

    codes = set()
    for quorum, seed in (("members", 1), ("bonded", 2), ("bonded", 3)):
        recorder = run(lambda quorum=quorum, seed=seed: main(quorum, seed))
        replies = [message.reason for *_, message in recorder.messages if message.kind == "vote_reply"]
        reasons = [row[REASON_INDEX[row[1]]] for row in recorder.rows if row[1] in REASON_INDEX]
        for reason in replies + [one for one in reasons if one and type(one[0]) is str]:
            code, *values = reason
            assert REASONS[code].count("{") == len(values), reason
            codes.add(code)
    assert len(codes) > 12


def test_event_explanation_in_the_format_of_another_release_is_displayed_as_plain_text() -> None:
    assert reason_text("text of an early file") == "text of an early file"
    assert reason_text(("novelty", 3, "x")) == "novelty 3, 'x'"
    assert reason_text(("voted",)) == "voted"


def test_long_list_of_commands_is_abbreviated_to_the_first_three_and_a_count_of_the_rest() -> None:
    assert first_few([1, 2, 3]) == "1, 2, 3"
    assert first_few(list(range(1000))) == "0, 1, 2, … 997 more"
    assert first_few([]) == ""


@pytest.mark.parametrize(
    ("command", "text"),
    [
        (Counter.Increment(3), "+3"),
        (Counter.Increment(-3), "−3"),
        (Counter.Decrement(2), "−2"),
        (Counter.Reset(), "reset"),
        (Register.Write(5), "=5"),
        (Register.CompareAndSet(1, 2), "1→2"),
        (KeyValue.Put("x", 5), "x=5"),
        (KeyValue.Append("x", "y"), "x+=y"),
        (KeyValue.Delete("x"), "del x"),
        (Voters(Names("ab"), Names("abc")), "voters abc"),
        (Voters(Names("abc"), Names("abd"), Names("abc")), "voters abc→abd"),
        (Voters(Names("a"), Names(["a", "n1"])), "voters a n1"),
        ("x", "'x'"),
        (("put", 3), "('put', 3)"),
    ],
)
def test_command_text_abbreviates_built_in_commands(command: Any, text: str) -> None:
    assert command_text(command) == text


def test_file_format_documentation_lists_every_kind_of_row() -> None:
    text = (Path(__file__).parents[2] / "docs" / "contributing" / "file-format.md").read_text(encoding="utf-8")
    table = text[text.index("| Kind of row |") : text.index("## Inputs")]
    documented = {name for line in table.splitlines() for name in re.findall(r"`(\w+)`", line.partition(" | ")[0])}
    assert set(ROWS) | set(NODE_ROWS) <= documented


def test_event_text_for_the_end_of_a_random_link_cut_says_that_other_cuts_remain() -> None:
    for peers, fault in [(("a",), "isolation of a"), (("a", "b"), "cut of a and b")]:
        row = (5.0, "fault", "a", "end_cut", (4.0, peers, (("a", "b"), ("b", "a"))))
        assert sentence(row) == f"the random {fault} ended; other cuts stay"


def test_command_text_does_not_alter_plus_and_minus_signs_inside_a_value() -> None:
    assert command_text(KeyValue.Put("k", "5+-1")) == "k=5+-1"


@pytest.mark.parametrize("stored", [lambda command: command, lambda command: decode(encode(command))])
def test_users_command_class_named_voters_is_not_labelled_as_a_membership_change(stored):
    users_command = make_dataclass("Voters", ["count"], frozen=True)(3)
    assert (command_text(stored(users_command)), voter_sets_of(stored(users_command))) == ("Voters(count=3)", None)
    change = stored(Voters(Names("a"), Names("ab")))
    assert (command_text(change), voter_sets_of(change)) == ("voters ab", [["a", "b"]])


def test_leader_that_refuses_a_vote_gives_being_the_leader_as_its_reason():
    async def main():
        cluster = Cluster(3, seed=7)
        assert await cluster.when().leader_elected() == "a"
        cluster.cut("a", "c", one_way=True)
        await cluster.clock.advance(4)
        return cluster.timeline

    timeline = run(main)
    refusals = timeline.votes().query("reason == 'leader_alive'")
    assert dict(zip(refusals.voter, refusals.why)) == {"a": "it is the leader", "b": "it hears from leader a"}
    assert "a would not vote for c: it is the leader" in timeline.events().text.tolist()
    replies = timeline.messages(details=True).query("src == 'a' and reason == 'leader_alive'")
    assert set(replies.why) == {"it is the leader"}


@pytest.mark.parametrize("seed", seeds(2))
def test_label_of_a_refused_vote_says_whether_the_refusing_peer_is_the_leader(seed, tmp_path):
    async def main():
        cluster = Cluster(3, seed=seed, latency=0.05)
        leader = await cluster.when().leader_elected()
        await cluster.clock.advance(1)
        follower, candidate = (peer.id for peer in cluster if peer.id != leader)
        cluster.drop(lambda message: message.dst == candidate and message.kind != "vote_reply")
        for _ in range(100):
            await cluster.clock.advance(0.04)
            if replies := [message for message in cluster.in_flight() if message.kind == "vote_reply"]:
                break
        reasons = {reply.src: reply.brief.partition(": ")[2] for reply in replies}
        assert reasons == {leader: "it is the leader", follower: f"it hears from leader {leader}"}

        cluster.timeline.save(tmp_path / "run.jsonl")
        stored = Timeline.load(tmp_path / "run.jsonl").recorder
        for reply in replies:
            assert answers.message(cluster, reply.number)["lines"][0] == reply.brief
            (record,) = [record for record in stored.messages if record[0] == reply.number]
            assert reply.brief in message_as_json(record, recorded(stored), brief=True)

    run(main)
