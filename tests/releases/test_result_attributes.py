"""The attributes of public results change only on purpose.

Users build DataFrames from ``vars(result)`` and ``asdict(result)``, so even a private attribute becomes a column. The
expected names are in ``result_attributes.txt``, and were first recorded from version 0.17.0. After a deliberate change,
run ``python -m tests.releases.test_result_attributes``, and describe the change in docs/upgrading.md.
"""

import re
from dataclasses import fields, is_dataclass
from pathlib import Path
from pkgutil import resolve_name

import pytest

import groupkit
from groupkit import Cluster, Counter, Node, Rules, Situation, check, explore, storm
from tests.repository.tree import ROOT

pytestmark = pytest.mark.further

EXPECTED = Path(__file__).with_name("result_attributes.txt")


def declared_fields():
    """Yields the fields of each dataclass and named tuple in the reference, which has every class that is returned."""
    for page in ROOT.glob("docs/site/reference/*.rst"):
        for kind, name in re.findall(r"^\.\. auto(class|module):: (\S+)", page.read_text(encoding="utf-8"), re.M):
            entry = resolve_name(name)
            members = [entry] if kind == "class" else [getattr(entry, one) for one in getattr(entry, "__all__", ())]
            for cls in members:
                if isinstance(cls, type) and is_dataclass(cls):
                    yield f"fields of {cls.__name__}", [field.name for field in fields(cls)]
                elif isinstance(cls, type) and issubclass(cls, tuple) and hasattr(cls, "_fields"):
                    yield f"fields of {cls.__name__}", cls._fields


async def results_of_a_cluster():
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        leader = await cluster.when().leader_elected()
        group = cluster[leader].group
        results = {"Status": group.status(), "QueryResult": await group.query(Counter.Value())}
        cluster.kill(leader)
        await cluster.clock.advance(10)
        timeline = cluster.timeline
        results |= {"ClusterStatus": cluster.status(), "PostMortem": timeline.explain()}
        return results | {"Difference": timeline.diff(timeline.until(1))}


def never(nodes):
    return False


def sample_results():
    """Returns results as users receive them, because a call can add attributes that the class does not declare."""
    write = check.Operation("a", 0, 1, ("write", 1))
    stale_read = check.Operation("b", 2, 3, ("read",))
    failed_storm = storm(0, node=Node, invariants=[never], seconds=1)
    broken_search = explore(timers=2, rules=Rules().without("one_vote_a_term", "pre_vote"), progress=False)
    return groupkit.run(results_of_a_cluster) | {
        "a passed check": check.linearizable([write], check.RegisterModel),
        "a failed check": check.linearizable([write, stale_read], check.RegisterModel),
        "a passed storm": storm(0, peers=1, seconds=1),
        "a failed storm": failed_storm,
        "a shrunk storm": failed_storm.shrunk(),
        "a search that holds": explore(peers=1, timers=1, progress=False),
        "a broken search": broken_search,
        "Violation": failed_storm.cluster.violations[0],
        "Answer": Situation(["1 2", "1", "1"], leader="a").overwrite(index=2, term=2),
    }


def attribute_lines():
    names = dict(declared_fields())
    for label, result in sample_results().items():
        names[f"vars of {label}"] = sorted(getattr(result, "__dict__", ()))
    return sorted(f"{label}: {' '.join(attributes)}".rstrip() for label, attributes in names.items())


def test_public_results_have_the_recorded_attributes():
    assert attribute_lines() == EXPECTED.read_text(encoding="utf-8").splitlines()


if __name__ == "__main__":
    EXPECTED.write_text("\n".join(attribute_lines()) + "\n", encoding="utf-8")
