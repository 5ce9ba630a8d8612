"""Pickles statuses, and results of the checker, a deep storm and searches:  python -P tests/data/write_results.py

Run it with groupkit 0.16.0. These pickles name many private modules, classes and attributes, so
``tests/releases/test_stored_results.py`` uses them to detect a rename that would break users' pickles.
"""

import copyreg
import json
import lzma
import pickle
from pathlib import Path
from types import CodeType

import groupkit
from groupkit import Cluster, Counter, Rules, explore, storm, textbook
from groupkit.check import Operation, RegisterModel, linearizable

FOLDER = Path(__file__).parent / "results-0.16.0"

# Searches of the built-in Raft, which store every attribute of ``Raft``, ``Log`` and ``Progress``.
SEARCHES = {
    "search_holds": {"peers": 2, "timers": 1, "requests": {"a": 1}},
    "search_broken": {"timers": 2, "rules": Rules().without("one_vote_a_term", "pre_vote")},
    "search_of_commands": {"peers": 2, "timers": 1, "requests": {"b": 1}, "crashes": 1, "most_states": 150},
    "search_of_voters": {"peers": 2, "timers": 1, "voters": {"a": ["a"]}, "most_states": 30},
}


async def statuses():
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        group = cluster[await cluster.when().leader_elected()].group
        await group.execute(Counter.Increment(1))
        results = {"status": group.status(), "cluster_status": cluster.status()}
    async with Cluster(3, node=textbook.Raft, seed=7) as cluster:
        await cluster.when().leader_elected()
        return results | {"node_statuses": cluster.status()}


def check_read(value):
    history = [Operation("a", 0, 1, ("write", 1)), Operation("b", 2, 3, ("read",), value)]
    return linearizable(history, RegisterModel())


def facts_of(name, result):
    """Returns the content of a result as JSON data. Text that is only displayed is omitted, because it may change."""
    if name == "status":
        facts = [result.role, result.term, result.leader, result.online, result.committed, result.log_position]
    elif name in ("cluster_status", "node_statuses"):
        facts = [result.leader, {peer: [one.role, one.term, one.committed] for peer, one in result.peers.items()}]
    elif name.startswith("check"):
        facts = [result.linearizable, result.steps, result.history, result.order, result.failed, result.states]
    elif name == "deep_storm":
        counts = [[run.answered, run.asked, run.faults, run.leader_changes, run.messages] for run in result.further]
        facts = [bool(result), result.plan.seed, result.plan.deep, counts]
    else:
        facts = [result.verdict, result.states, len(result.steps)]
    return json.loads(json.dumps(facts, default=repr))


def write():
    # Code objects can be loaded by only one version of Python, so store their names instead.
    copyreg.pickle(CodeType, lambda code: (str, (code.co_name,)))
    results = groupkit.run(statuses)
    results |= {"check_passed": check_read(1), "check_failed": check_read(2)}
    results["deep_storm"] = storm(2, node=textbook.Raft, peers=3, requests=lambda random: 1, deep=True)
    assert results["deep_storm"].further  # only a storm with extra runs stores their counts
    results |= {name: explore(**options, progress=False) for name, options in SEARCHES.items()}

    FOLDER.mkdir(exist_ok=True)
    facts = {"stored": {}, "continued": {}}
    for name, result in results.items():
        (FOLDER / f"{name}.pickle.xz").write_bytes(lzma.compress(pickle.dumps(result)))
        facts["stored"][name] = facts_of(name, result)
        if name in SEARCHES and result.verdict == "gave up":
            facts["continued"][name] = facts_of(name, explore(start=result, progress=False))
    facts["counterexample"] = results["search_broken"].timeline.digest()
    (FOLDER / "facts.json").write_text(json.dumps(facts) + "\n", encoding="utf-8")


if __name__ == "__main__":
    write()
