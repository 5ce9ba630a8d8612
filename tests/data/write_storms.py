"""Writes pickles of storms that fail in each possible way:  python -m tests.data.write_storms

Run it with groupkit 0.13.0. ``tests/releases/test_stored_storms.py`` opens them, and runs their cells. The pickles name
the classes and functions of this file, and some hold the numbers of its lines.
"""

import gzip
import json
import pickle
from importlib import import_module
from pathlib import Path

from groupkit import GroupkitError, Node, Rules, StateMachine, run, storm
from groupkit.check import Undecided
from tests.repository.cells import run_cell

FOLDER = Path(__file__).parent / "storms-0.13.0"


def nonzero(number):
    if number == 0:
        raise ValueError("the number is 0")
    return number


class Sum(StateMachine):
    def __init__(self):
        self.total = 0

    def apply(self, command, ctx):
        self.total += nonzero(command)
        return self.total

    def query(self, query):
        return self.total * nonzero(query)


class Forgets(Sum):
    def snapshot(self):
        return 0

    def restore(self, data):
        self.total = data


class Adder(Node):
    def __init__(self):
        self.total = 0

    def on_client_request(self, request, value):
        self.total += nonzero(value)
        self.answer(request, self.total)


def zero(random):
    return 0


def one(random):
    return 1


def stays_zero(nodes):
    assert not any(node.total for node in nodes), "a total has grown"


def is_negative(nodes):
    return all(node.total < 0 for node in nodes)


def gives_up(nodes):
    if any(node.total for node in nodes):
        raise Undecided("too hard to check")


def failing_app(cluster):
    @cluster.on_leader
    async def job(group):
        raise KeyError("no job")


def failing_check(cluster):
    cluster.client(1, command=1)
    return lambda: cluster.leader() is None


def stopping_app(cluster):
    @cluster.on_leader
    async def job(group):
        await group.execute(0)


SMALL = {"seed": 1, "peers": 3, "seconds": 3, "faults": ["crash"]}
STORMS = {
    "violation": {"seed": 1, "rules": Rules().without("one_vote_a_term"), "shrink": False},
    "isolation": SMALL | {"rules": Rules().without("pre_vote")},
    "machine": SMALL | {"machine": Sum, "commands": zero},
    "query": SMALL | {"machine": Sum, "commands": one, "queries": zero},
    "replicas": SMALL | {"machine": Forgets, "commands": one, "peers": 1, "faults": []},
    "app": SMALL | {"setup": failing_app},
    "check": SMALL | {"machine": Sum, "setup": failing_check},
    "machine_of_app": SMALL | {"machine": Sum, "setup": stopping_app},
    "handler": SMALL | {"node": Adder, "requests": zero},
    "invariant": SMALL | {"node": Adder, "requests": one, "invariants": [stays_zero]},
    "deep": SMALL | {"node": Adder, "requests": one, "invariants": [stays_zero], "deep": True},
    "unsettled": SMALL | {"node": Adder, "requests": one, "settled": is_negative},
    "unknown": SMALL | {"node": Adder, "requests": one, "invariants": [gives_up]},
}


def facts_of(result):
    """Returns what a user can read of a storm, as JSON data."""
    names = "harm events isolated unsettled stopped compared unknown time states check replay_line cell"
    return json.loads(json.dumps({name: getattr(result, name) for name in names.split()}))


def output_of(cell):
    """Returns what a notebook shows below ``cell``; of an error, only its class."""
    try:
        return run(run_cell, cell, "cell", {})
    except (GroupkitError, AssertionError, TimeoutError) as error:
        return type(error).__name__


def importable_names():
    """Returns the classes and functions that a printed cell would import from the package of storms."""
    package = import_module("groupkit.experiments.storm")
    modules = {name: getattr(value, "__module__", "") for name, value in vars(package).items()}
    return sorted(name for name, module in modules.items() if module.startswith(f"{package.__name__}."))


def write():
    FOLDER.mkdir(exist_ok=True)
    known = {"names": importable_names()}
    for name, arguments in STORMS.items():
        result = storm(**arguments)
        (FOLDER / f"{name}.pickle.gz").write_bytes(gzip.compress(pickle.dumps(result), mtime=0))
        known[name] = {"facts": facts_of(result), "output": output_of(result.cell)}
    (FOLDER / "facts.json").write_text(json.dumps(known, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    import_module("tests.data.write_storms").write()  # The pickles must not name ``__main__``.
