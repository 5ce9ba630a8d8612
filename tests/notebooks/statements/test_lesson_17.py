"""Tests what lesson 17 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit import Cluster, explore
from tests.helpers import virtual
from tests.notebooks.statements.common import answer, variant
from tests.notebooks.student import Student, lesson, says


def search_two_values(node, **limits):
    return explore(node, invariants=[lesson(17)["agreement"]], requests=lesson(17)["two_clients"], **limits).verdict


@pytest.mark.further
@pytest.mark.parametrize("name", ["Paxos", "MyPaxos"])
@virtual
async def test_lesson_17_both_clients_get_the_first_value_and_only_the_proposers_learn_it(name):
    says(17, "only the ballot in `accepted` changes", "`c` still shows no chosen value")
    student = Student(17)
    student["lesson"].check(student[name], student["agreement"], student["two_clients"])
    for _ in range(2):
        assert (await student.run("your_paxos(")).endswith("x\nx\n")
        assert f"<{name} a>" in repr(student.shown["a"].node)
        assert [peer.node.accepted for peer in student["cluster"]] == [(2, "x")] * 3
        assert [peer.node.chosen for peer in student["cluster"]] == ["x", "x", None]


@pytest.mark.further
def test_lesson_17_acceptors_that_keep_their_first_value_never_choose_two_values():
    says(17, "The peer that two majorities share accepts only one value")
    assert search_two_values(lesson(17)["FirstOnly"], ordered=False) == "holds"


@pytest.mark.slow
@pytest.mark.parametrize("saved", ["promised", "accepted"])
def test_lesson_17_acceptor_that_omits_promised_or_accepted_from_durable_fails_only_with_a_crash(saved):
    says(17, "Both `promised` and `accepted`", "is found only with `crashes=1`")
    node = variant(lesson(17)["Paxos"], durable=(saved,))
    assert (search_two_values(node), search_two_values(node, crashes=1)) == ("holds", "broken")


@pytest.mark.further
@pytest.mark.parametrize("reading", [0, 60])
@virtual
async def test_lesson_17_proposer_that_missed_a_ballot_succeeds_only_with_a_higher_one(reading):
    says(17, "The second client never gets a response", "`c` uses ballot 3", "uses ballot 1", "1 + 3 = 4")
    cluster = Cluster(3, node=lesson(17)["Paxos"], seed=1)
    cluster.isolate("a")
    await cluster["c"].request("x")
    await cluster.clock.advance(reading)
    cluster.heal()
    assert await answer(cluster["a"], "y", timeout=3600) is None
    assert (cluster["c"].node.ballot, cluster["a"].node.ballot) == (3, 1)
    assert await answer(cluster["a"], "y") == "x" and cluster["a"].node.ballot == 4


@pytest.mark.further
@pytest.mark.parametrize("pause, chooses", [(0.45, False), ((0.45, 0.9), True)])
@virtual
async def test_lesson_17_duelling_proposers_choose_no_value_unless_they_wait_for_a_random_time(pause, chooses):
    says(17, "again and again, and no value is chosen. Random waiting times help")

    class Retrying(lesson(17)["Paxos"]):
        def on_prepare(self, sender, ballot):
            super().on_prepare(sender, ballot)
            if self.requests and sender != self.id:  # it is outbid
                self.after(pause, self.retry)

        def retry(self):
            if self.chosen is None:
                self.on_client_request(self.requests.pop(), self.value)

    cluster = Cluster(3, node=Retrying, latency=0.5)
    cluster["a"].request("x")
    await cluster.clock.advance(0.6)
    cluster["b"].request("y")
    await cluster.clock.advance(60)
    assert any(peer.node.chosen for peer in cluster) == chooses
    assert chooses or cluster["a"].node.ballot > 50


@pytest.mark.slow
@pytest.mark.parametrize("name, verdict", [("Paxos", "holds"), ("Unfaithful", "broken")])
def test_lesson_17_ballots_above_a_chosen_one_carry_its_value_only_if_promises_are_kept(name, verdict):
    says(17, "Once a value is chosen, every higher ballot proposes that value")

    def higher_ballots_agree(nodes):
        chosen = [(node.ballot, node.chosen) for node in nodes if node.chosen]
        proposed = [(node.ballot, node.value) for node in nodes if len(node.promises) >= 2]
        return all(other == value for ballot, value in chosen for higher, other in proposed if higher > ballot)

    result = explore(lesson(17)[name], invariants=[higher_ballots_agree], requests=lesson(17)["two_clients"])
    assert result.verdict == verdict
