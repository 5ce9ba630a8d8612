"""Tests the fates of entries, commit indexes, votes and traps in hand-written and generated situations.

The expected answers for generated situations come from the brute-force model in ``plain_search.py``.
"""

from collections import Counter
from hashlib import sha256
from random import Random

import pytest

from groupkit import Cluster, Situation, Stepping, replay
from groupkit.situation.future import later_leaders
from groupkit.situation.situation import _fates
from tests.helpers import virtual
from tests.situation import plain_search

pytestmark = pytest.mark.further

NAMES = "abcdef"


def fates(logs, gone=(), leader=None, terms=None):
    """Returns only the fates. ``entries()`` also checks whether the logs can arise, which takes far longer."""
    named, peers = dict(zip(NAMES, logs)), [NAMES[p] for p in range(len(logs)) if p not in gone]
    terms = dict(zip(NAMES, terms or [6] * len(logs)))
    return _fates(named, later_leaders(named, terms, None if leader is None else NAMES[leader], peers, 100))


def branching_logs(random, peers):
    """Returns logs that match each other. Most are leaves of one tree, where copying entries can change a vote."""
    logs = [()]
    for term in range(1, 6):
        logs.append((*random.choice([log for log in logs if len(log) < 3]), term))
    return tuple(random.choices(logs, [1, 1, 1, 4, 6, 6], k=peers))


def parse_logs(text):
    return tuple(tuple(map(int, log.split())) for log in text.split("/"))


@pytest.mark.parametrize(
    "text, entry, terms",
    [
        ("1 2 4 / 1 2 4 / 1 2 4 / 1 5 / 3", (1, 1), 3),  # d overwrites a log, which the next leader then lowers
        ("1 2 4 / 1 2 4 / 1 5 / 3", (1, 1), 4),  # with four peers, that leader must first append an entry
    ],
)
def test_5_4_1_log_analysis_finds_a_way_to_overwrite_an_entry_that_needs_several_successive_leaders(text, entry, terms):
    answer = Situation(text, term=6).overwrite(*entry)
    assert len(answer.story) == terms and all(log[:1] != (1,) for log in answer.logs[-1].values())
    assert fates(parse_logs(text)) == plain_search.fates(parse_logs(text))


def test_5_4_1_entry_may_survive_if_its_peer_can_be_elected_only_after_other_logs_are_overwritten():
    logs = parse_logs("3 3 / 1 1 1 / 1 2 4 / 1 5 5 / 1 5 5")
    assert fates(logs) == plain_search.fates(logs, appends=0) and fates(logs)[3, 1] == "open"


def test_log_entry_is_not_classified_as_lost_if_its_peer_can_win_a_later_election():
    table = Situation("1 2 / 3 / 1 2 / 1 2 / 1 1").entries()
    assert table.query("index == 2 and term == 1")["fate"].item() == "open"


@pytest.mark.parametrize("peers, count, appends", [(2, 10, 1), (3, 20, 1), (4, 25, 1), (5, 60, 0), (6, 15, 0)])
def test_predicted_survival_of_entries_in_random_logs_agrees_with_a_brute_force_search(peers, count, appends):
    random = Random(peers)
    for _ in range(count):
        logs = branching_logs(random, peers)
        assert fates(logs) == plain_search.fates(logs, appends=appends), logs


@pytest.mark.slow
@pytest.mark.parametrize("peers, terms, longest, appends", [(3, 4, 2, 2), (4, 4, 2, 1), (5, 4, 2, 0)])
def test_predicted_survival_of_entries_in_all_small_sets_of_logs_agrees_with_a_brute_force_search(
    peers, terms, longest, appends
):
    for logs in plain_search.small_sets(peers, terms, longest):
        assert fates(logs) == plain_search.fates(logs, appends=appends), logs


@pytest.mark.slow
@pytest.mark.parametrize("count, played", [(30, 3), pytest.param(400, 200, marks=pytest.mark.long)])
def test_predicted_survival_of_entries_agrees_with_brute_force_given_dead_peers_and_a_stale_leader(count, played):
    random, changed = Random(0), 0
    for number in range(count):
        size = random.choice((3, 4, 5, 5))
        logs, gone = branching_logs(random, size), random.sample(range(size), random.randint(0, (size - 1) // 2))
        terms = [random.choice((6, 6, 7)) for _ in logs]
        leader = random.choice([None, *[p for p in range(size) if p not in gone]])
        expected = plain_search.fates(logs, gone, leader, terms)
        assert fates(logs, gone, leader, terms) == expected, (logs, gone, leader, terms)
        changed += expected != fates(logs)
        lead = None if leader is None else NAMES[leader]
        given = Situation(logs, term=dict(zip(NAMES, terms)), leader=lead, gone=[NAMES[p] for p in gone])
        if number < played and not given._contradiction(100):
            for (index, term), fate in expected.items():
                answer = given.overwrite(index, term, seconds=100)
                assert bool(answer) == (fate != "safe")
                for p, log in enumerate(answer.logs[-1].values() if answer else ()):
                    assert log == logs[p] if p in gone else log[index - 1 : index] != (term,)
    assert changed > count / 5


@pytest.mark.parametrize("term_of_c, fate", [(7, "open"), (8, "lost")])
def test_5_1_log_analysis_lets_a_stale_leader_overwrite_only_peers_that_are_not_in_a_later_term(term_of_c, fate):
    logs, terms = parse_logs("2 / 3 4 / 1 5 / 1 5"), [7, 8, term_of_c, 8]
    assert fates(logs, [3], 0, terms) == plain_search.fates(logs, [3], 0, terms)
    assert fates(logs, [3], 0, terms)[1, 3] == fate


def test_5_4_2_entry_in_figure_8_is_safe_only_if_the_rival_peer_is_down_permanently():
    logs = ["1 2 4", "1 2", "1 2", "1", "1 3"]
    assert list(Situation(logs, down="e").entries()["fate"]) == ["safe", "open", "open", "open"]
    assert list(Situation(logs, gone="e").entries()["fate"]) == ["safe", "safe", "lost", "open"]
    assert "gone stay away: e" in str(Situation(logs, gone="e").overwrite(2, 2))


# -- commits


def test_5_4_2_reachability_check_rejects_a_commit_index_that_no_leader_could_have_sent_to_the_peer():
    logs = "1 3 / 1 4 / 1 4 / 2 / -"
    answer = Situation(logs, committed={"a": 1}).past()
    assert Situation(logs).past() and not answer and "commit index 1 at a" in answer.why and "5.4.2" in answer.why
    logs = "1 3 / 1 3 / 1 3 / 1 / 2"  # index 1 is committed in term 3, so only a peer of that term can know it
    assert [bool(Situation(logs, term={"d": term}, committed={"d": 1}).past()) for term in (2, 3)] == [False, True]
    story = Situation("1 2 / 1 2 / 1", committed={"b": 2}).past().story
    assert story[-1].endswith("and commits up to index 2")


@pytest.mark.parametrize(
    "terms, count",
    [
        ((3, 3, 3), 30),
        ((2, 3, 3), 20),
        pytest.param((4, 3, 4), 600, marks=pytest.mark.long),
        pytest.param((3, 3, 3, 3), 600, marks=pytest.mark.long),
    ],
)
def test_5_4_2_reachability_of_logs_with_a_given_commit_index_agrees_with_a_brute_force_search(terms, count):
    possible, random, verdicts = plain_search.commits(terms, 2), Random(0), Counter()
    for logs in random.choices([logs for logs in sorted(possible) if all(logs)], k=count):
        given = {p: random.randint(1, len(logs[p])) for p in random.sample(range(len(logs)), 1)}
        committed_log = max(logs, key=plain_search.end)
        expected = all(
            index <= possible[logs][terms[p] - 1] and logs[p][:index] == committed_log[:index]
            for p, index in given.items()
        )
        question = Situation(logs, term=dict(zip(NAMES, terms)), committed={NAMES[p]: i for p, i in given.items()})
        assert bool(question.past()) == expected, repr(question)
        verdicts[expected] += 1
    assert len(verdicts) == 2


# -- situations that cannot arise


@pytest.mark.parametrize(
    "logs, options, why",
    [
        (["1 _ 3", "1", "1"], {}, "The log of a has a gap at index 2"),
        ([[1, None, 3], [1], [1]], {"first": 7}, "The log of a has a gap at index 8"),
        ("index,1,2,3\nS1,1,,3\nS2,1,,", {}, "The log of S1 has a gap at index 2"),
        (["1 2", "1"], {"term": 1}, "a has an entry of term 2, so it cannot be in term 1"),
        (["1 2", "1", "1"], {"term": {"b": 1, "c": 1}}, "a majority is in that term"),
        (["1", "1 2", "1"], {"leader": "a", "term": 2}, "b has an entry of that term which a lacks"),
        (["", "", ""], {"leader": "a", "term": 0}, "a cannot lead term 0"),
        (["1", "1"], {"committed": {"a": 2}}, "its log ends at index 1"),
        (["1", "1 1"], {"committed": 3}, "its log ends at index 2"),
    ],
)
def test_impossible_raft_state_fails_the_reachability_check_and_makes_other_analyses_raise(logs, options, why):
    given = Situation(logs, **options)
    answer = given.past()
    assert not answer and why in answer.why and "(5." in answer.why
    assert eval(repr(given)) == given == Situation(str(given))
    for ask in (given.elections, given.entries, lambda: given.overwrite(1), lambda: Stepping(given)):
        with pytest.raises(ValueError, match=why):
            ask()


# -- logs that start after index 1


@pytest.mark.parametrize("seed", range(2))
def test_logs_given_from_a_later_first_index_are_analysed_like_full_logs_with_a_common_prefix(seed):
    logs = [[term + seed % 2 for term in log] for log in Situation.random(seed, 3).logs.values()]
    later, whole = Situation(logs, first=3, committed=2), Situation([[1, 1, *log] for log in logs], committed=2)
    assert later.elections().equals(whole.elections())
    assert later.entries().equals(whole.entries().query("index > 2").reset_index(drop=True))
    index, term, *_ = later.entries().query("fate == 'open'").iloc[0]
    assert later.overwrite(index, term).story == whole.overwrite(index, term).story
    answer = later.past()
    play = Stepping(answer)
    play.redo(len(answer.steps))
    assert [tuple(term for term, _ in node.log) for node in play.nodes] == list(whole.logs.values())


def test_explanation_of_why_logs_are_impossible_counts_indexes_from_the_given_first_index():
    assert "at index 11 of a" in Situation(["3 2", "3", "3"], first=10).past().why
    assert "with no entry at index 10" in Situation(["2", "3", "4"], first=10).past().why


# -- votes


@virtual
async def test_5_4_1_vote_inferred_from_given_logs_is_not_for_the_leader_if_the_peer_must_have_refused():
    given = Situation(["1 2 4", "1 2", "1 2", "1", "1 3"], leader="a")
    nodes = Stepping(given).nodes
    assert nodes["a"].votes == set("abcd") and [node.vote for node in nodes] == [*"aaaa", None]
    assert Stepping(Situation(["1 2", "1", "1"], term={"c": 1}, leader="a")).nodes["a"].votes == set("ab")
    cluster = Cluster(given, seed=1)
    assert replay(cluster.timeline)["e"].node.vote is None


def test_5_1_elections_table_shows_that_a_candidate_in_an_older_term_fails_its_first_try():
    table = Situation(["1", "1", "1"], term={"a": 1, "b": 3, "c": 3}).elections()
    assert list(table["can win"]) == [True] * 3 and list(table["at first try"]) == [False, True, True]
    assert "at first try" not in Situation(["1", "1", "1"], term=3).elections()


# -- random questions


def test_random_log_exercises_stay_the_same_for_each_seed():
    questions = [Situation.random(seed, peers).logs for seed in range(25) for peers in (3, 4, 5, 7)]
    assert sha256(repr(questions).encode()).hexdigest()[:12] == "0fe5a46184ba"


def traps(given):
    logs = tuple(given.logs.values())
    winners = plain_search.winners(logs, range(len(logs)))
    by_length = plain_search.winners([(1,) * len(log) for log in logs], range(len(logs)))
    longest = {p for p, log in enumerate(logs) if len(log) == max(map(len, logs))}
    unsafe = [entry for entry, fate in fates(logs).items() if fate != "safe"]
    copies = [sum(log[index - 1 : index] == (term,) for log in logs) for index, term in unsafe]
    found = {
        "longest": longest - {*winners},
        "shorter": {*winners} - {*by_length},
        "majority": 2 * max(copies) > len(logs),
    }
    return {name for name in found if found[name]}


@pytest.mark.parametrize("peers", [3, 4, 5])
def test_random_log_exercise_contains_the_requested_kind_of_pitfall(peers):
    for trap in ("longest", "shorter", "majority"):
        assert all(trap in traps(Situation.random(seed, peers, trap=trap)) for seed in range(3))
    found = [traps(Situation.random(seed, peers, trap=True)) for seed in range(8)]
    assert all(found) and len(set().union(*found)) == 3
