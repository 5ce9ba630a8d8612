"""Tests the answers of ``Situation``: whether given logs can arise, and whether an entry can be overwritten.

The expected answers come from Figures 7 and 8 of the Raft paper, from the brute-force model in ``plain_search.py``,
from live runs, and from searches of ``textbook.Raft``.
"""

from functools import cache
from itertools import combinations_with_replacement
from random import Random

import pytest

from groupkit import Cluster, ExploreWarning, Situation, Stepping, explore
from groupkit.situation.terms import contradiction
from groupkit.textbook import Raft
from tests.helpers import virtual
from tests.seeds import seeds
from tests.situation.plain_search import ends_of_term, winners

FIGURE_7 = """
    top: 1 1 1 4 4 5 5 6 6 6
    a:   1 1 1 4 4 5 5 6 6
    b:   1 1 1 4
    c:   1 1 1 4 4 5 5 6 6 6 6
    d:   1 1 1 4 4 5 5 6 6 6 7 7
    e:   1 1 1 4 4 4 4
    f:   1 1 1 2 2 2 3 3 3 3 3
"""
FIGURE_8C = Situation(["1 2 4", "1 2", "1 2", "1", "1 3"], leader="a")


def fates(given):
    return {(index, term): fate for index, term, _, fate in given.entries().itertuples(index=False)}


def logs_of(nodes):
    return {node.id: tuple(term for term, _ in node.log) for node in nodes}


def stepped(answer):
    """Plays the story of an answer in a ``Stepping``, and returns the resulting nodes."""
    play = Stepping(answer, seconds=100)
    play.redo(len(answer.steps))
    assert play.steps == answer.steps and not play.violation
    return play.nodes


# -- published answers


def test_5_3_logs_of_figure_7_can_arise_and_only_a_c_and_d_can_win_the_next_election():
    answer = Situation(FIGURE_7, term=8, leader="top").past()
    assert answer and answer.story[-1].startswith("term 8: top is elected")
    assert answer.story[1] == "term 2: f is elected (votes: top, a, b, f) and appends 2 2 2"  # as its caption says
    table = Situation(FIGURE_7, term=8, down="top").elections()
    assert dict(table["votes"][table["can win"]]) == {"a": "a b e f", "c": "a b c e f", "d": "a b c d e f"}
    assert table.loc["a", "refusals"] == "c d" and table.loc["top", "down"]


@pytest.mark.further
def test_5_4_2_entry_of_term_2_can_be_overwritten_in_figure_8c_but_not_in_figure_8e():
    answer = FIGURE_8C.overwrite(index=2, term=2)
    assert answer.story == ["term 5: e is elected (votes: b, c, e) and copies its log to a, b, c"]
    assert logs_of(stepped(answer)) == answer.logs[-1] == {**dict.fromkeys("abce", (1, 3)), "d": (1,)}
    nodes = stepped(FIGURE_8C.past())
    assert logs_of(nodes) == FIGURE_8C.logs and (nodes["a"].role, nodes["a"].term) == ("leader", 4)

    e = Situation(["1 2 4", "1 2 4", "1 2 4", "1", "1 3"], leader="a")
    assert fates(e) == {(1, 1): "safe", (2, 2): "safe", (2, 3): "lost", (3, 4): "safe"}
    answer = e.overwrite(index=2, term=2)
    assert not answer and "5.4.1" in answer.why and "assumed: only a leads" in str(answer)
    with pytest.raises(ValueError, match="only a 'yes' has a story"):
        Stepping(answer)


@pytest.mark.parametrize(
    "logs, options, why",
    [
        (["1 1 3 2 2", "?", "?"], {}, "The term falls from 3 to 2 at index 4 of a"),
        (["1 2", "2", ""], {}, "a and b both have entries of term 2, but differ before them"),
        (["1 1", "1 1", "2"], {"term": 2}, "term 2 was elected with an empty log, but by then a and b must have had"),
        (["1", "1 2", "1 2"], {"leader": "a", "term": 3}, "a cannot have been elected in term 3"),
        (FIGURE_8C.logs, {"leader": "a", "committed": 2}, "a peer without the entry can still lead (5.4.2)"),
        (["1", ""], {"committed": 1}, "no majority has the entry"),
    ],
)
def test_reachability_check_explains_which_raft_rule_makes_the_given_logs_impossible(logs, options, why):
    answer = Situation(logs, **options).past()
    assert not answer and why in answer.why and answer.assumptions


@pytest.mark.further
def test_analysis_of_given_logs_considers_terms_and_elections_that_left_no_entries():
    assert Situation(["1 1", "1 1", "2"]).past().why.endswith("here by term 3.")
    assert len(Situation("1 2 8 / 1 4 7 / 1 2 8 / 5 / (empty)").overwrite(1, 1).story) == 2
    logs = ["1 2", "1 2", "1 2", "1", "1"]
    assert "no peer leads" in Situation(logs, term=3).overwrite(2).assumptions[0]
    assert not Situation(logs, term=3).overwrite(2) and Situation(["1 2", "1 2", "1", "1", "1"], term=3).overwrite(2)
    assert Situation(logs, term={"a": 4, "b": 4, "c": 4, "e": 3}, leader="e").overwrite(2)


def test_overwrite_analysis_points_out_that_the_given_logs_cannot_arise_in_raft():
    given = Situation("1 / 2 / 3")
    assert "cannot arrive" in given.overwrite(1, 2).assumptions[0]
    with pytest.warns(ExploreWarning, match="Raft cannot arrive at them"):
        given.entries()


def test_log_analysis_that_timed_out_raises_when_its_answer_is_used_as_a_bool():
    for answer in (FIGURE_8C.past(seconds=1e-12), Situation(FIGURE_7).overwrite(1, seconds=1e-12)):
        assert answer.verdict == "gave up"
        with pytest.raises(ValueError, match=r"neither yes nor no.*seconds="):
            bool(answer)


@pytest.mark.slow
def test_random_log_exercises_are_distinct_reachable_and_have_an_entry_that_may_survive_or_be_lost():
    questions = [Situation.random(seed, peers) for seed in range(6) for peers in (3, 5)]
    assert len(set(questions)) == 12 and Situation.random(0) == questions[1]
    for given in questions:
        assert Situation(given.logs, term=given.term).past()
        for entry, fate in fates(given).items():
            assert bool(given.overwrite(*entry)) == (fate != "safe")
        assert "open" in fates(given).values()


# -- brute force: every end of every term


@cache
def reachable(terms, leader, longest):
    states = {((),) * len(terms)}
    for term in range(1, max(terms) + 1):
        present = [p for p, last in enumerate(terms) if term <= last]
        led = leader is not None and terms[leader] == term
        states = (set() if led else states) | {
            after
            for logs in states
            for p in winners(logs, present)
            if p == leader or not led
            for after in ends_of_term(logs, p, term, present, max(0, longest - len(logs[p])))
        }
    return states


def situation(logs, terms, leader):
    names = "abcde"[: len(logs)]
    return Situation(logs, term=dict(zip(names, terms)), leader=None if leader is None else names[leader])


SMALL = [((3, 3, 3), None, 2, 60), ((4, 4, 4), 0, 2, 60), ((3, 4, 4), 0, 2, 60)]
LARGE = [((5, 5, 5), None, 3, 1000), ((3, 5, 5), 0, 3, 500), ((4, 4, 2, 4), 1, 2, 300), ((3,) * 5, None, 2, 200)]
SIZES = pytest.mark.parametrize(
    "terms, leader, longest, count",
    [*[pytest.param(*size, marks=pytest.mark.slow) for size in SMALL]]
    + [pytest.param(*size, marks=pytest.mark.long) for size in LARGE],
)


@SIZES
def test_reachability_check_of_given_logs_agrees_with_a_brute_force_search(terms, leader, longest, count):
    possible, random, verdicts = reachable(terms, leader, longest + 1), Random(0), []
    logs = [log for n in range(longest + 1) for log in combinations_with_replacement(range(1, max(terms) + 1), n)]
    while len(verdicts) < count:
        case = tuple(random.choices(logs, k=len(terms)))
        if case not in possible and contradiction(dict(zip("abcde", case))):
            continue
        try:
            given = situation(case, terms, leader)
        except ValueError:
            assert case not in possible
            continue
        verdicts.append(bool(given.past()))
        assert verdicts[-1] == (case in possible), repr(given)
    assert set(verdicts) == {True, False}


@SIZES
def test_predictions_of_which_log_entries_can_be_overwritten_agree_with_a_brute_force_search(
    terms, leader, longest, count
):
    everybody, last = range(len(terms)), max(terms)
    for logs in Random(0).choices(sorted(reachable(terms, leader, longest)), k=count // 5):
        states = {logs}
        if leader is not None:
            states |= set(
                ends_of_term(logs, leader, terms[leader], [p for p in everybody if terms[p] <= terms[leader]], 1)
            )
        for term in (last + 1, last + 2):
            states = {tuple(sorted(one)) for one in states}
            states |= {
                x for one in states for p in winners(one, everybody) for x in ends_of_term(one, p, term, everybody, 1)
            }
        leading = {one[p] for one in states for p in winners(one, everybody)}
        given = situation(logs, terms, leader)
        for (index, term), fate in fates(given).items():
            kept = {log[index - 1 : index] == (term,) for log in leading}
            assert kept == {"safe": {True}, "lost": {False}, "open": {True, False}}[fate], repr(given)
            answer = given.overwrite(index, term)
            assert bool(answer) == (fate != "safe")
            assert not answer or all(log[index - 1 : index] != (term,) for log in answer.logs[-1].values())


# -- the real handlers


@pytest.mark.parametrize(
    "seeds", [pytest.param([0], marks=pytest.mark.slow), pytest.param(seeds(4, first=1), marks=pytest.mark.long)]
)
@virtual
async def test_reachability_check_accepts_all_logs_that_occur_in_simulated_raft_runs(seeds):
    seen = {}
    for seed in seeds:
        random = Random(seed)
        async with Cluster(5, node=Raft, seed=seed, record=False) as cluster:
            for _ in range(18):
                side = set(random.sample("abcde", random.choice((1, 2))))
                cluster.heal()
                cluster.partition(side, set("abcde") - side)
                for peer in cluster:
                    if peer.node.role == "leader":
                        peer.request("x").cancel()
                await cluster.clock.advance(random.choice((0.02, 0.3)))
                nodes = [peer.node for peer in cluster]
                seen.setdefault(tuple(logs_of(nodes).values()), {str(node.id): node.term for node in nodes})
    assert len(seen) > 5 * len(seeds)
    for logs, terms in seen.items():
        assert Situation(logs, term=terms).past(), (logs, terms)


def reached(protocol, **limits):
    """Returns the logs, terms and leaders of every state in a complete search."""
    seen = set()

    def note(nodes):
        leaders = tuple(str(node.id) for node in nodes if node.role == "leader")
        seen.add((tuple(logs_of(nodes).values()), tuple(node.term for node in nodes), leaders))

    assert explore(protocol, invariants=[note], most_states=10**7, seconds=3000, progress=False, **limits)
    return sorted(seen)


@pytest.mark.parametrize(
    "start, limits, sample",
    [
        pytest.param(Situation(["", "", ""]), {"timers": 1, "requests": {"a": 0}}, 0, marks=pytest.mark.slow),
        pytest.param(Situation(["1", "", ""]), {"timers": 1, "requests": {"b": 0}}, 3, marks=pytest.mark.slow),
        pytest.param(Raft, {"timers": 2, "requests": {"a": 0, "b": 0}}, 20, marks=pytest.mark.long),
        pytest.param(Situation(["1", "", ""]), {"timers": 2, "requests": {"b": 0}}, 20, marks=pytest.mark.long),
    ],
)
def test_logs_found_by_explore_pass_the_reachability_check_and_match_the_predicted_entry_survival(
    start, limits, sample
):
    situations = set()
    for logs, terms, leaders in reached(start, **limits):
        for leader in leaders or [None]:
            given = Situation(logs, term=dict(zip("abc", terms)), leader=leader)
            assert given.past(), repr(given)
            if len(set(logs)) > 1:
                situations.add(given)
    for given in Random(0).sample(sorted(situations, key=repr), sample):
        fate = fates(given)
        for logs, terms, leaders in reached(given, timers=1, requests={"c": 0}):
            for (index, term), said in fate.items():
                holders = {name for name, log in zip("abc", logs) if log[index - 1 : index] == (term,)}
                elected = {name for name, own in zip("abc", terms) if name in leaders and own > given.term}
                assert said != "safe" or (holders and elected <= holders), repr(given)
                assert said != "lost" or not elected & holders, repr(given)
