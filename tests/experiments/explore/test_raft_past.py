"""Tests that ``explore`` and ``Stepping`` compare Raft's peers with earlier leaders and commits.

The expected verdicts come from ``violated``, which compares the last state of a run with every state of that run.
"""

import re
from itertools import product
from random import Random
from typing import NamedTuple

import pytest

from groupkit import Node, Rules, Stepping, explore
from groupkit.invariants import RAFT_SAFETY, committed_entries_equal, leader_has_committed_entries, one_leader_a_term
from groupkit.textbook import Raft
from tests.experiments.explore.raft_mistakes import AnyLog, ForgetsVote, VotesTwice
from tests.seeds import seeds


class OwnVoteNotSaved(Raft):
    """A candidate refuses rivals because of its role, and never stores its vote for itself."""

    def start_election(self):
        super().start_election()
        self.vote = None

    def grants_vote(self, candidate, term, last_index, last_term):
        return self.role == "follower" and super().grants_vote(candidate, term, last_index, last_term)


class ForgetsLog(Raft):
    durable = ("term", "vote")


class ForgetsEverything(Raft):
    durable = ()


class LeadsAlone(ForgetsEverything):
    def count_votes(self):
        self.votes = set(self.peers)
        super().count_votes()


class CommitsAlone(Raft):
    def can_commit(self, index):
        return True


class Seen(NamedTuple):
    peer: str
    leads: bool
    term: int
    log: list
    committed: list


def state_of(play):
    return [Seen(one.id, one.role == "leader", one.term, one.log[:], one.log[: one.committed]) for one in play.nodes]


def violated(check, states):
    pairs = list(product(states[-1], [seen for state in states for seen in state]))
    if check is one_leader_a_term:
        return any(now.leads and then.leads and now.term == then.term and now.peer != then.peer for now, then in pairs)
    if check is committed_entries_equal:
        return any(ours != theirs for now, then in pairs for ours, theirs in zip(now.committed, then.committed))
    later_leaders = [(now, then) for now, then in pairs if now.leads and then.term <= now.term]
    return any(now.log[: len(then.committed)] != then.committed for now, then in later_leaders)


def overwrote_own_commit(before, after):
    return any(now.log[: len(then.committed)] != then.committed for then, now in zip(before, after))


def random_choice(play, random):
    """Prefers deliveries and requests to a leader, so that entries get committed between the crashes."""
    leaders = tuple(f"a client asks {node.id}" for node in play.nodes if node.role == "leader")

    def weight(choice):
        if choice.startswith("a client"):
            return 4 if choice.startswith(leaders) else 0.001
        return 4 if "->" in choice else 2 if leaders and "restarts" in choice else 1

    return random.choices(play.choices, list(map(weight, play.choices)))[0]


@pytest.mark.further
@pytest.mark.parametrize("check", RAFT_SAFETY)
@pytest.mark.parametrize("seed", seeds(1))
def test_stepping_agrees_with_a_check_of_all_earlier_states_on_random_paths(check, seed):
    random, needed_the_past = Random(seed), 0
    others = [Raft, *random.sample([OwnVoteNotSaved, CommitsAlone, AnyLog, ForgetsVote, VotesTwice], 2)]
    forgetful = product([ForgetsLog, ForgetsEverything, LeadsAlone], ["a", "ab"] * 3)
    for node, peers in [*forgetful, *product(others, ["abc"])]:
        requests = [(peer, f"{peer}{number}") for peer in peers for number in range(6 // len(peers) - 1)]
        play = Stepping(node, len(peers), invariants=[check], requests=requests, crashes=50, timers=50)
        states = [state_of(play)]
        while len(states) < 10 * len(peers) and not play.violation:
            choice = random_choice(play, random)
            play.take(choice)
            states.append(state_of(play))
            expected = violated(check, states)
            needed_the_past += expected and not violated(check, states[-1:])
            if check is committed_entries_equal and "restarts" not in choice:
                expected |= overwrote_own_commit(*states[-2:])
            assert play.violation.startswith(check.__name__) == expected, (node, play.steps, play.violation)
        assert node is not Raft or not play.violation
    assert needed_the_past or seed, "the first seed must include a violation that no single state shows"


@pytest.mark.slow
def test_explore_finds_successive_leaders_of_one_term():
    result = explore(OwnVoteNotSaved, timers=2, crashes=1, losses=1, progress=False)
    assert result.verdict == "broken"
    assert re.fullmatch("one_leader_a_term does not hold: . leads in term 1, as . did", result.why)
    assert [node.node.role for node in result.cluster].count("leader") == 1


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("check", "why"),
    [
        (leader_has_committed_entries, "a leads in term 2 without (1, 'x'), which had been committed at index 1"),
        (committed_entries_equal, "a has committed (2, 'y') at index 1, where (1, 'x') had been committed"),
    ],
)
def test_explore_finds_a_commit_that_a_crash_has_erased(check, why):
    limits = {"requests": [("a", "x"), ("a", "y")], "timers": 2, "crashes": 1, "progress": False}
    result = explore(ForgetsLog, 1, invariants=[check], **limits)
    assert (result.verdict, result.why) == ("broken", f"{check.__name__} does not hold: {why}")
    assert explore(Raft, 1, invariants=[check], **limits)


def test_continued_search_remembers_the_commits_in_the_steps_of_start():
    def nothing_committed(nodes):
        return not nodes["a"].committed

    first = explore(ForgetsLog, 1, invariants=[nothing_committed], requests={"a": "x"}, timers=1, progress=False)
    assert "without (1, 'x')" in explore(start=first, timers=1, crashes=1, progress=False).why


class HandsOver(Node):
    def __init__(self):
        self.role, self.term = "leader" if self.id == "a" else "follower", 1

    def on_client_request(self, request, value):
        self.role = "follower"
        self.send("b", "lead")

    def on_lead(self, sender):
        self.role = "leader"


def test_leader_of_the_initial_state_is_remembered_even_without_a_log():
    result = explore(HandsOver, 2, invariants=[one_leader_a_term], requests={"a": 1}, progress=False)
    assert (result.verdict, result.why) == ("broken", "one_leader_a_term does not hold: b leads in term 1, as a did")


@pytest.mark.parametrize(("term", "verdict"), [(1, "holds"), (3, "broken"), (5, "broken")])
def test_commit_binds_leaders_from_the_lowest_term_in_which_it_was_known(term, verdict):
    class LateLeader(Node):
        """The peer a knows of a commit in term 2, and still in term 4. Then b leads in ``term`` with an empty log."""

        def __init__(self):
            self.role, self.term, self.log, self.committed = "follower", 0, [], 0

        def on_client_request(self, request, value):
            self.term, self.log, self.committed = 2, [(2, value)], 1
            self.after(1, self.enter_later_term)

        def enter_later_term(self):
            self.term = 4
            self.send("b", "lead")

        def on_lead(self, sender):
            self.role, self.term = "leader", term

    checks = [leader_has_committed_entries]
    assert explore(LateLeader, 2, invariants=checks, requests={"a": "x"}, timers=1, progress=False).verdict == verdict


@pytest.mark.further
def test_named_groups_have_separate_pasts():
    peers = {"left": {"a": Raft}, "right": {"b": Raft}}
    requests = {"a": "x", "b": "y"}
    assert explore(peers=peers, invariants=RAFT_SAFETY, requests=requests, timers=3, crashes=1, progress=False)


@pytest.mark.parametrize("raft", "ac")
def test_log_of_a_node_that_does_not_run_raft_is_not_remembered(raft):
    class Diary(Node):
        def __init__(self):
            self.log, self.committed = [], 0

        def on_client_request(self, request, value):
            self.log, self.committed = [value], 1

    requests = [("b", "x"), ("b", "y")]
    assert explore(peers={raft: Raft, "b": Diary}, invariants=RAFT_SAFETY, requests=requests, timers=0, progress=False)


@pytest.mark.further
def test_search_of_the_built_in_raft_names_the_properties_that_it_does_not_check():
    result = explore(peers=2, rules=Rules().without("votes_persisted"), timers=1, crashes=1, progress=False)
    assert result and "Term and Vote Kept" in " ".join(str(result).split())


@pytest.mark.slow
def test_explore_finds_successive_leaders_of_one_term_in_the_built_in_raft():
    def two_candidates_and_one_has_won(nodes):
        return [(node.role, node.term) for node in nodes] != [("leader", 1), ("follower", 1), ("candidate", 1)]

    def has_a_leader(nodes):
        return nodes["a"].role == "leader"

    rules = Rules().without("pre_vote", "check_quorum", "votes_persisted")
    elected = explore(rules=rules, invariants=[two_candidates_and_one_has_won], timers=2, progress=False)
    crashed = explore(start=elected, invariants=[has_a_leader], crashes=1, timers=0, progress=False)
    result = explore(start=crashed, losses=1, timers=0, progress=False)
    assert (result.verdict, result.why) == ("broken", "one_leader_a_term does not hold: c leads in term 1, as a did")


def terms_are_not_negative(nodes):
    return all(node.term >= 0 for node in nodes)


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(4))
def test_remembering_leaders_and_commits_does_not_use_up_the_limit_of_states(seed):
    random = Random(seed)
    limits = {"timers": random.randint(2, 3), "crashes": random.randint(1, 2), "progress": False}
    limits["requests"] = random.choice([{}, {"a": "x"}])
    without_past = explore(Raft, 2, invariants=[terms_are_not_negative], **limits)
    result = explore(Raft, 2, invariants=RAFT_SAFETY, most_states=without_past.states + 1, **limits)
    assert (result.verdict, result.states) == ("holds", without_past.states)


@pytest.mark.further
def test_report_on_the_builtin_raft_names_the_properties_that_were_not_checked():
    result = explore(peers=2, timers=1, progress=False)
    assert "Append-Only" in str(result) and "Append-Only" in result._repr_html_()
    assert "Append-Only" not in " ".join(result.assumptions), "programs compare this attribute"
    assert "assumed" not in str(explore(peers=2, timers=1, most_states=1, progress=False)), "it has no verdict"
    assert "Append-Only" not in str(explore(Raft, 2, timers=1, progress=False))


# -- short histories, in which the violation is never visible in a single state


class Puppet(Node):
    """Sets the attributes that a request names. A restart resets them."""

    def __init__(self):
        self.role, self.term, self.log, self.committed = "follower", 0, [], 0

    def on_client_request(self, request, attributes):
        for name, value in attributes.items():
            setattr(self, name, value)


class OnlyElects(Puppet):
    def __init__(self):
        self.role, self.term = "follower", 0


class OnlyCommits(Puppet):
    def __init__(self):
        self.log, self.committed = [], 0


def leads(term, log=""):
    return {"role": "leader", "term": term, "log": list(log)}


def commits(log, **attributes):
    return {"log": list(log), "committed": len(log), **attributes}


def violation_after(first, second, checks=RAFT_SAFETY, peers=None, order="ab"):
    """One peer takes the attributes ``first`` and forgets them in a restart. Then the other one takes ``second``."""
    peers = peers or {"a": Puppet, "b": Puppet}
    play = Stepping(peers=peers, invariants=checks, requests=list(zip(order, [first, second])), crashes=1)
    for step in (f"a client asks {order[0]}", f"{order[0]} .*restarts", f"a client asks {order[1]}"):
        play.take(next(choice for choice in play.choices if re.match(step, choice)))
    return play.violation.partition(" ")[0]


@pytest.mark.further(main=4)
@pytest.mark.parametrize(
    ("first", "second", "broken"),
    [
        (leads(2), leads(1), None),
        (leads(2), leads(2), one_leader_a_term),
        (leads(2), leads(3), None),
        (commits("xy"), commits("x"), None),
        (commits("xy"), commits("xyz"), None),
        (commits("xy"), commits("xz"), committed_entries_equal),
        (commits("xy"), commits("zy"), committed_entries_equal),
        (commits("xy", term=2), leads(1), None),
        (commits("xy", term=2), leads(2, "x"), leader_has_committed_entries),
        (commits("xy", term=2), leads(3, "xy"), None),
        (commits("xy", term=0), leads(1, "zy"), leader_has_committed_entries),
        (commits("xy", committed=1), leads(1, "x"), None),
    ],
)
def test_each_invariant_reports_only_its_own_conflict_with_a_forgotten_state(first, second, broken):
    for check in RAFT_SAFETY:
        assert violation_after(first, second, [check]) == (check.__name__ if check is broken else "")


@pytest.mark.parametrize("order", ["ab", "ba"])
def test_leaders_and_commits_of_one_named_group_do_not_bind_another(order):
    peers = {"left": {"a": Puppet}, "right": {"b": Puppet}}
    assert not violation_after(leads(1) | commits("x"), leads(1) | commits("y"), peers=peers, order=order)


def test_commits_are_remembered_in_a_protocol_without_terms():
    checks, peers = [committed_entries_equal], {"a": OnlyCommits, "b": OnlyCommits}
    assert violation_after(commits("x"), commits("y"), checks, peers) == "committed_entries_equal"


@pytest.mark.parametrize("other", [OnlyElects, OnlyCommits])
def test_commits_do_not_bind_a_node_that_lacks_some_of_rafts_attributes(other):
    second = {"role": "leader", "term": 1} if other is OnlyElects else commits("y")
    assert not violation_after(commits("x"), second, peers={"a": Puppet, "b": other})


def test_negative_commit_index_is_not_remembered_as_a_commit():
    assert not violation_after(commits("xy", committed=-1), leads(1), [leader_has_committed_entries])
