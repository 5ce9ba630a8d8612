"""Tests that an invariant is refused if it discards the result of its test, and only then."""

from functools import partial
from itertools import product

import pytest

from groupkit import Cluster

TESTS = [
    "len(nodes) <= 1",
    "0 <= len(nodes) <= 1",
    "'z' in nodes",
    "nodes is None",
    "not any(node.term for node in nodes)",
    "all(node.term < 0 for node in nodes)",
    "all([node.term < 0 for node in nodes])",
]
BODIES = ["{}", "for _ in nodes:\n        {}", "if not nodes:\n        return True\n    {}", "assert nodes\n    {}"]


def invariant(body):
    names = {}
    exec(f"def safe(nodes):\n    {body}", names)
    return names["safe"]


@pytest.mark.parametrize("body", BODIES)
def test_cluster_refuses_an_invariant_that_discards_its_test_and_names_the_line(body):
    line = 2 + body.count("\n")
    for test in TESTS:
        with pytest.raises(TypeError, match=f"safe does not use the result of its test in line {line}: add return or"):
            Cluster(3, invariants=[invariant(body.format(test))])


@pytest.mark.further
@pytest.mark.parametrize("body", BODIES)
def test_cluster_accepts_an_invariant_that_uses_its_test(body):
    uses = ["return {}", "assert {}", "[].append({})", "({}) or str()", "result = {}"]
    for test, use in product(TESTS, uses):
        cluster = Cluster(3, invariants=[invariant(body.format(use.format(test)))])
        assert cluster.violations == [] or use.startswith(("return", "assert"))


@pytest.mark.parametrize(
    "body", ["try: nodes[0].term < 1\n    except TypeError: return False", "all(map(id, nodes))", "pass"]
)
def test_cluster_accepts_a_statement_that_may_serve_to_raise_an_exception(body):
    assert Cluster(3, invariants=[invariant(body)]).violations == []


def test_missing_return_is_found_in_an_object_a_method_and_a_partial():
    class AtMost:
        def __call__(self, nodes, limit=1):
            len(nodes) <= limit  # noqa: B015

    for check in (AtMost(), AtMost().__call__, partial(AtMost(), limit=2)):
        with pytest.raises(TypeError, match="does not use the result of its test"):
            Cluster(3, invariants=[check])
