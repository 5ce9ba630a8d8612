"""Tests what lesson 17 and its answers say about its runs. The expected values come from the quoted sentences."""

import re

import pytest

from groupkit import Cluster, exercises, explore
from groupkit_lessons import checks
from tests.helpers import virtual
from tests.notebooks.reading import captured_output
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
@pytest.mark.parametrize("name, verdict", [("Paxos", "holds"), ("Willing", "broken")])
def test_lesson_17_ballots_above_a_chosen_one_carry_its_value_only_if_promises_are_kept(name, verdict):
    says(17, "Once a value is chosen, every higher ballot proposes that value")

    def higher_ballots_agree(nodes):
        chosen = [(node.ballot, node.chosen) for node in nodes if node.chosen]
        proposed = [(node.ballot, node.value) for node in nodes if len(node.promises) >= 2]
        return all(other == value for ballot, value in chosen for higher, other in proposed if higher > ballot)

    result = explore(lesson(17)[name], invariants=[higher_ballots_agree], requests=lesson(17)["two_clients"])
    assert result.verdict == verdict


def first_values(steps, clients):
    """Returns the first value that each peer receives in a counterexample, which is the one that it accepts."""
    first = {}
    for step in steps:
        if request := re.fullmatch(r"a client asks (.) for .*", step):
            first.setdefault(request[1], clients[request[1]])
        elif message := re.fullmatch(r". -> (.): accept\(value='(.)'\)", step):
            first.setdefault(message[1], message[2])
    return [*first.values()]


def nothing_is_chosen(nodes):
    return all(node.chosen is None for node in nodes)


def reveal_first(node, clients, **limits):
    """Searches as section 1 does, and returns the search's result and the text that is revealed."""
    names = lesson(17)
    options = {"invariants": [names["agreement"]], "settled": names["one_is_chosen"], **limits}
    result = explore(node, requests=clients, **options)
    with captured_output() as printed:
        names["lesson"].reveal_first(result)
    return result, printed.getvalue()


@pytest.mark.further
@pytest.mark.parametrize("faults", [{}, {"losses": 1}, {"losses": 2}, {"down": 1}, {"duplicates": 1}], ids=str)
@pytest.mark.parametrize("values", ["x", "xy", "xx", "xyz", "xxy"])
def test_lesson_17_says_that_no_value_has_a_majority_only_if_that_is_true_of_the_run(values, faults):
    clients = dict(zip("abc", values))
    result, revealed = reveal_first(lesson(17)["FirstOnly"], clients, **faults)
    accepted = first_values(result.steps, clients)
    has_majority = len(set(accepted)) < len(accepted)  # Two of three peers have the same value.
    assert ("“nothing”" in revealed) == bool(result)
    assert ("No value has a majority" in revealed) == (not result and not has_majority)
    assert ("“a value is chosen, but no peer learns this”" in revealed) == has_majority


@pytest.mark.further
@pytest.mark.parametrize(
    "name, limits, why, outcome",
    [
        ("Simple", {}, "agreement", "two values are chosen"),
        ("FirstOnly", {"crashes": 1}, "raised AttributeError", "another failure"),
        ("FirstOnly", {"invariants": [nothing_is_chosen]}, "nothing_is_chosen", "another failure"),
        ("FirstOnly", {"peers": 4}, "can no longer be reached", "no value is ever chosen"),  # two votes each
        ("FirstOnly", {"most_states": 5}, "", "the search gave up"),
    ],
)
def test_lesson_17_says_that_two_values_are_chosen_only_if_agreement_is_violated(name, limits, why, outcome):
    result, revealed = reveal_first(lesson(17)[name], lesson(17)["two_clients"], **limits)
    assert why in result.why and revealed.startswith(f"The result was “{outcome}”")


@pytest.mark.further
def test_lesson_17_counts_the_votes_for_the_value_zero():
    _, revealed = reveal_first(lesson(17)["FirstOnly"], {"a": 0, "b": 0, "c": 1})
    assert "a value is chosen, but no peer learns this" in revealed


@pytest.mark.further
@pytest.mark.parametrize(
    "name, changes, limits, part, has_diagram",
    [
        ("MyPaxos", {"on_accept": lambda self, sender, ballot, value: self.id}, {}, "without crashes", False),
        ("Willing", {}, {}, "without crashes", True),
        ("MyPaxos", {"durable": ("accepted",)}, {"crashes": 1}, "with crashes", True),
    ],
)
def test_lesson_17_check_lays_out_the_wrong_case_of_its_section_just_above_the_verdict(
    name, changes, limits, part, has_diagram, monkeypatch, capsys
):
    names, shown = lesson(17), []
    monkeypatch.setattr(checks, "display", lambda output, raw: shown.append(output["text/html"]))
    report = names["lesson"].check(variant(names[name], **changes), names["agreement"], names["two_clients"], **limits)
    assert (report is not None) == has_diagram
    if has_diagram:
        report._ipython_display_()
    *diagrams, table = shown
    assert diagrams == ([report._repr_html_()] if has_diagram else [])
    assert re.findall(r"with\w* crashes", table) == [part]
    assert re.search(r"(?s)<pre.*state .*\ncall .*\nreplied .*\nexpected .*</pre>", table)
    assert capsys.readouterr().out == "Not yet: the table above shows what went wrong\n"


@pytest.mark.further
@pytest.mark.parametrize("durable, lost", [((), "self.promised"), (("promised",), "self.accepted")])
def test_lesson_17_crash_check_names_what_the_restart_has_lost(durable, lost):
    grade = exercises.acceptor.check(variant(lesson(17)["MyPaxos"], durable=durable))
    assert f"The restart lost {lost}: check durable." in " ".join(str(grade.parts[1]).split())
