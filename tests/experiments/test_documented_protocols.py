"""Tests that the protocols which the lessons and the manual present as correct pass ``storm`` and ``explore``.

The classes are loaded from the lessons and pages themselves, and are checked against the properties that each protocol
should have. Most searches send several requests to the same peer.
"""

import ast
import re
from functools import cache

import pytest

from groupkit import Cluster, exercises, explore, storm
from tests.exercises.mutation.judges import OneLog, OneOutcome
from tests.helpers import virtual
from tests.notebooks.lesson_protocols import DEFINITIONS, Lesson
from tests.repository import tree
from tests.verdicts import assert_no_verdict

IN_ORDER = ("slow", "freeze", "drift")  # faults with which each message arrives once and in order


@cache
def definitions_in(place):
    """Returns the names that a lesson, or a page of the manual, defines."""
    if not place.endswith(".md"):
        return Lesson(place).names
    names = {"__name__": "page"}
    for block in re.findall(r"```python\n(.*?)```", (tree.ROOT / "docs" / place).read_text(encoding="utf-8"), re.S):
        definitions = [one for one in ast.parse(block).body if isinstance(one, DEFINITIONS)]
        exec(compile(ast.Module(definitions, []), place, "exec"), names)
    return names


def storms(seeds, **options):
    for seed in range(seeds):
        result = storm(seed, shrink=False, **options)
        assert result, str(result)


def holds(**options):
    result = explore(progress=False, seconds=3600, most_states=10**6, **{"timers": 0, **options})
    assert result, str(result)


def number(random):
    return random.randrange(1000)


@pytest.mark.further
@pytest.mark.parametrize("place", ["17_paxos", "protocols.md"])
@virtual
async def test_concurrent_requests_to_one_paxos_peer_return_the_same_value(place):
    for delay in range(0, 60, 5):
        cluster = Cluster(3, node=definitions_in(place)["Paxos"], latency=0.01)
        first = cluster["a"].request("x", timeout=1)
        await cluster.clock.advance(delay / 1000)
        assert await cluster["a"].request("y", timeout=1) == await first
        cluster["b"].request("z")  # its first ballot may be too low
        await cluster.clock.advance(1)
        assert await cluster["b"].request("z", timeout=1) == await first


@pytest.mark.slow
@pytest.mark.parametrize("place", ["17_paxos", "protocols.md"])
def test_documented_paxos_chooses_a_single_value_in_storms_and_searches(place):
    task = {"node": definitions_in(place)["Paxos"], "invariants": [OneOutcome("chosen", range(3))]}
    for peers in (3, 5):
        storms(5, **task, peers=peers, requests=lambda random: random.randrange(3))
    holds(**task, requests=[("a", 0), ("a", 1)], crashes=1, ordered=False)
    holds(node=task["node"], invariants=[definitions_in(place)["agreement"]], requests=[("a", 0), ("a", 1), ("b", 2)])


@pytest.mark.further
@pytest.mark.parametrize("place", ["17_paxos", "protocols.md"])
def test_only_the_agreement_that_remembers_notices_a_decision_that_a_crash_has_erased(place):
    names = definitions_in(place)
    task = {"node": type("Forgetful", (names["Paxos"],), {"durable": ()}), "peers": 1, "crashes": 1}
    task["requests"] = [("a", "x"), ("a", "y")]
    holds(**task, invariants=[names["agreement"]])
    assert explore(**task, invariants=[names["Agreement"]()], progress=False).verdict == "broken"


@pytest.mark.slow
def test_paxos_lesson_acceptor_passes_four_exercise_checks_and_must_persist_promised_and_accepted():
    names = definitions_in("17_paxos")
    assert [part.passed for part in exercises.paxos.check(names["Paxos"]).parts] == [False, *[True] * 4]
    acceptor = {name: getattr(names["Paxos"], name) for name in ("on_prepare", "on_accept")}
    for kept in ("promised", "accepted"):
        mine = type("Mine", (names["Proposer"],), {"durable": (kept,), **acceptor})
        assert names["lesson"].check(mine, names["agreement"], {"a": "x", "b": "y"}, crashes=1).verdict == "broken"


@pytest.mark.slow
def test_two_phase_commit_of_lesson_16_reaches_a_single_decision_in_storms_and_searches():
    lesson = Lesson("16_two_phase_commit")
    for boss in (lesson.names["Coordinator"], lesson.solved("Coordinator", lesson.solutions[-1])):
        peers = {"boss": boss, **dict.fromkeys("ab", lesson.names["Worker"])}
        task = {"peers": peers, "invariants": [OneOutcome("decision", ["commit", "abort"])]}
        storms(5, **task, requests=lambda random: random.choice([[], ["a"]]))
        holds(**task, requests=[("boss", []), ("boss", ["a"])], timers=1, crashes=1, ordered=False)


@pytest.mark.slow
def test_workers_in_the_manuals_two_phase_commit_follow_the_decision_of_the_coordinator():
    def follow(nodes):
        workers = [node for node in nodes if node.id != "boss"]
        return "boss" not in nodes or all(
            one.state in ("working", "prepared", nodes["boss"].decision) for one in workers
        )

    def decided(nodes):
        return nodes["a"].state == nodes["b"].state == nodes["boss"].decision

    names = definitions_in("protocols.md")
    task = {"peers": {"boss": names["Coordinator"], **dict.fromkeys("ab", names["Worker"])}, "invariants": [follow]}
    storms(5, **task, requests=number)
    limits = {"requests": [("boss", 1), ("boss", 2)], "timers": 1, "duplicates": 1, "ordered": False}
    holds(**task, **limits, crashes=1)
    holds(**task, **limits, settled=decided)


@pytest.mark.slow
def test_documented_primary_responds_to_each_client_only_after_the_backup_has_the_value():
    class Copied:
        seen = frozenset()

        def __call__(self, nodes, history):
            self.seen |= {*nodes["b"].data.items()}
            return all(one.input in self.seen for one in history if one.ret is not None)

    def answered(nodes, history):
        return all(one.ret is not None for one in history)

    task = {"node": definitions_in("protocols.md")["Replica"], "peers": 2, "invariants": [Copied()]}
    storms(3, **task, requests=lambda random: ("x", number(random)), faults=IN_ORDER)
    requests = [("a", ("x", 1)), ("a", ("x", 2))]
    holds(**task, requests=requests, crashes=1, losses=1)
    holds(**task, requests=requests, settled=answered)


@pytest.mark.slow
def test_documented_ordered_broadcast_delivers_in_the_same_order_on_all_peers():
    def one_order(nodes):
        return all(len(set(texts)) == 1 for texts in zip(*[node.delivered for node in nodes]))

    def delivered(nodes):
        return not any(node.queue for node in nodes)

    task = {"node": definitions_in("protocols.md")["Ordered"], "invariants": [one_order], "settled": delivered}
    storms(5, **task, requests=number, faults=IN_ORDER)
    holds(**task, peers=2, requests=[("a", 1), ("a", 2), ("b", 3)])


@pytest.mark.slow
def test_documented_distributed_snapshot_accounts_for_all_the_money():
    def complete(nodes):
        return all(node.saved is not None and node.closed == node.others for node in nodes)

    def all_money(nodes):
        return not complete(nodes) or sum(one.saved + sum(one.on_the_way.values()) for one in nodes) == 100 * len(nodes)

    task = {"node": definitions_in("protocols.md")["Bank"], "invariants": [all_money]}
    storms(3, **task, requests=number, faults=IN_ORDER, settled=complete)
    result = explore(**task, peers=2, requests=[("a", 1), ("a", 2), ("b", 3)], timers=2, seconds=3600)
    assert_no_verdict(result, r"only samples of randint\(\)")  # the amounts; the storms draw others


@pytest.mark.slow
def test_documented_counter_applies_a_retried_request_only_once():
    def once(nodes):
        return "server" not in nodes or nodes["server"].value == len(nodes["server"].answers)

    def counted(nodes):
        return nodes["server"].value == sum(node.done for node in nodes if node.id != "server") == 20 * (len(nodes) - 1)

    names = definitions_in("protocols.md")
    peers = {"server": names["Counter"], "x": names["Client"]}
    storms(5, peers={**peers, "y": names["Client"]}, invariants=[once], settled=counted)
    holds(peers=peers, invariants=[once], settled=counted, timers=1, losses=1)


@pytest.mark.slow
@pytest.mark.parametrize("place, name", [("06_what_can_fail", "Detector"), ("protocols.md", "Heartbeat")])
def test_documented_failure_detectors_suspect_no_peer_after_the_faults_end(place, name):
    task = {"node": definitions_in(place)[name], "settled": lambda nodes: not any(node.suspects for node in nodes)}
    storms(3, **task)
    holds(**task, peers=2, timers=2, crashes=1)


@pytest.mark.further
def test_careful_election_from_the_explore_guide_elects_at_most_one_leader():
    names = definitions_in("explore.md")
    task = {"node": names["Careful"], "invariants": [names["one_leader"]]}
    storms(3, **task, requests=number)
    holds(**task, requests=[("a", 1), ("a", 2), ("b", 3)], crashes=1)


@pytest.mark.slow
def test_solution_of_lesson_11_keeps_a_single_raft_log_in_storms_and_searches():
    lesson = Lesson("11_write_raft")
    exec("\n".join(lesson.solutions), lesson.names)
    parts = tuple(lesson.names[base.__name__] for base in lesson.names["MyRaft"].__bases__)
    task = {"node": type("MyRaft", parts, {}), "invariants": [OneLog()]}
    storms(3, **task, requests=number)
    holds(**task, requests=[("a", 1), ("a", 2)], timers=1, crashes=1)
