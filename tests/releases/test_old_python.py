"""Tests that the files which earlier releases wrote on other versions of Python still open and replay.

``tests/data/old_python.py`` has the users' classes, and has written the files.
"""

import inspect
import json
import pickle
import shutil
from collections import OrderedDict, defaultdict
from itertools import chain, islice
from pathlib import Path
from random import Random

import pytest

from groupkit import GroupkitError, Node, ReplayDiverged, StateMachine, Timeline, explore, replay
from groupkit.plain import from_bytes, to_bytes
from groupkit.plain.old_texts import with_current_ordered_dicts
from groupkit.plain.states import States
from tests.data import old_python
from tests.helpers import virtual
from tests.seeds import seeds

PYTHON_3_11 = Path(old_python.__file__).parent / "python-3.11"
VERSION_2_1 = PYTHON_3_11.with_name("frozendict-2.1.0")


async def continued(machine, folder, tmp_path, command):
    """Returns the result of one more command on a copy of the machine's old disk."""
    async with old_python.on_disk(machine, shutil.copy(folder / f"{machine.__name__}.db", tmp_path)) as cluster:
        return (await cluster["a"].group.execute(command, timeout=30)).result


def edited(machine, folder, old, new):
    """Returns the class from a file in which ``old`` has been replaced."""
    source = inspect.getsource(machine)
    assert old in source
    imports = "from collections import defaultdict\nfrom groupkit import StateMachine\n"
    (folder / "edited.py").write_text(imports + source.replace(old, new), encoding="utf-8")
    variables = {"__name__": old_python.__name__}
    exec(compile((folder / "edited.py").read_text(encoding="utf-8"), folder / "edited.py", "exec"), variables)
    return variables[machine.__name__]


# -- lambdas


@virtual
async def test_disk_with_a_lambda_from_a_comprehension_opens(tmp_path):
    assert await continued(old_python.Shards, PYTHON_3_11, tmp_path, 1) == 5


@pytest.mark.parametrize("folder", [PYTHON_3_11, VERSION_2_1], ids=["3.11", "3.15"])
@virtual
async def test_each_lambda_inside_and_outside_comprehensions_is_restored(folder, tmp_path):
    assert await continued(old_python.Defaults, folder, tmp_path, "new") == [1, 2, 3, 4, 5, 6]


@virtual
async def test_disk_of_2_1_is_never_ambiguous_because_that_version_required_python_3_15(tmp_path):
    assert await continued(old_python.Banks, VERSION_2_1, tmp_path, 2) == 100


@virtual
async def test_ambiguous_lambda_is_refused_and_the_advice_opens_the_disk(tmp_path):
    with pytest.raises(GroupkitError, match=r"if Python 3\.11 wrote it, .* as list\(.*\), else as for loops"):
        await continued(old_python.Banks, PYTHON_3_11, tmp_path, 2)

    comprehension = "[defaultdict(lambda: 0) for _ in range(2)]"
    rewritten = edited(old_python.Banks, tmp_path, comprehension, f"list({comprehension[1:-1]})")
    assert await continued(rewritten, PYTHON_3_11, tmp_path, 2) == 100


class Tables:
    def __init__(self):
        self.unused = len([defaultdict(lambda: 1) for _ in "a"])
        self.first, self.second = defaultdict(lambda: 2), defaultdict(lambda: 3)


def as_in_2_1(states, state):
    return states.dump(state, lambda _: False).replace(b"<lambda>@", b"<lambda>#")


def test_new_snapshot_is_never_ambiguous():
    states = States(Tables(), None)
    assert states.load(states.dump(Tables().first, lambda _: False), None)["key"] == 2


def test_old_snapshot_opens_if_only_a_later_python_can_have_used_one_of_its_numbers():
    states, tables = States(Tables(), None), Tables()
    first, second = states.load(as_in_2_1(states, [tables.first, tables.second]), None)
    assert (first["key"], second["key"]) == (2, 3)
    with pytest.raises(pickle.UnpicklingError, match=r"if Python 3\.11 wrote it"):
        states.load(as_in_2_1(states, tables.first), None)


def test_old_snapshot_without_source_opens_only_if_there_is_a_single_lambda():
    variables = {"defaultdict": defaultdict, "__name__": __name__}
    exec("class One:\n def make(self): return defaultdict(lambda: 1)", variables)
    exec("class Two:\n def make(self): return defaultdict(lambda: 1), lambda: 2", variables)
    one, two = variables["One"](), variables["Two"]()

    assert States(one, None).load(as_in_2_1(States(one, None), one.make()), None)["key"] == 1
    with pytest.raises(pickle.UnpicklingError, match="only their source can tell which"):
        States(two, None).load(as_in_2_1(States(two, None), two.make()), None)


# -- itertools


def test_stored_iterators_continue_with_the_items_that_they_gave_on_python_3_11():
    cases = json.loads((PYTHON_3_11 / "iterators.json").read_text(encoding="utf-8"))
    assert [repr(list(islice(from_bytes(bytes.fromhex(data)), 12))) for data, _ in cases] == [rest for _, rest in cases]


def test_stored_class_of_itertools_stays_that_class():
    assert from_bytes(to_bytes([chain])) == [chain]


@virtual
async def test_restore_can_convert_a_stored_cycle_as_the_changelog_says(tmp_path):
    class RoundRobin(StateMachine):
        def __init__(self):
            self.turn = 0

        def apply(self, job, ctx):
            self.turn += 1
            return "abc"[(self.turn - 1) % 3]

        def restore(self, data):
            vars(self).update(data)
            if "workers" in data:
                self.turn = "abc".index(next(vars(self).pop("workers")))

    assert await continued(RoundRobin, PYTHON_3_11, tmp_path, 1) == "b"


# -- runs


@pytest.mark.parametrize(
    ("folder", "code"),
    [
        (PYTHON_3_11, old_python.Lru),
        (PYTHON_3_11, old_python.Relay),
        (PYTHON_3_11, old_python.Echo),
        (VERSION_2_1, old_python.Frozen),
    ],
)
@virtual
async def test_run_replays_although_the_text_of_its_values_has_changed(folder, code):
    stored = Timeline.load(folder / f"{code.__name__}.jsonl")
    async with replay(stored, **{"node" if issubclass(code, Node) else "machine": code}) as again:
        assert again.timeline.end == stored.end and not again.timeline.diff(stored)


@virtual
async def test_run_with_another_ordered_dict_still_diverges():
    class Lru(old_python.Lru):
        def __init__(self):
            self.cache = OrderedDict(x=2)

    with pytest.raises(ReplayDiverged):
        replay(Timeline.load(PYTHON_3_11 / "Lru.jsonl"), node=Lru)


def test_ordered_dict_from_python_3_11_has_its_values():
    assert Timeline.load(PYTHON_3_11 / "Lru.jsonl").values("cache", key="x")["a"].iloc[-1] == 1


def random_texts(rng, depth=0):
    """Returns the ``repr`` of a random value on Python 3.11, and that on later versions."""
    kind = rng.choice(["text", *["ordered", "list", "tuple"] * (depth < 3)])
    if kind == "text":
        return (repr("".join(rng.choices("a,:'\"\\([{}]) ", k=rng.randrange(6)))),) * 2
    parts = [random_texts(rng, depth + 1) for _ in range(rng.choice([2, 4]))]
    old, new = zip(*parts)
    if kind != "ordered":
        brackets = "[]" if kind == "list" else "()"
        return tuple(brackets[0] + ", ".join(texts) + brackets[1] for texts in (old, new))
    old_items = ", ".join(f"({key}, {value})" for key, value in zip(old[::2], old[1::2]))
    new_items = ", ".join(f"{key}: {value}" for key, value in zip(new[::2], new[1::2]))
    return f"OrderedDict([{old_items}])", f"OrderedDict({{{new_items}}})"


@pytest.mark.parametrize("seed", seeds(2))
def test_text_of_any_ordered_dict_is_converted(seed):
    rng = Random(seed)
    for old, new in (random_texts(rng) for _ in range(30)):
        assert with_current_ordered_dicts(old) == with_current_ordered_dicts(new) == new


@virtual
async def test_run_that_sums_floats_names_the_cause_and_replays_with_a_loop():
    class Average(Node):
        shows = ("value",)

        def on_start(self):
            total = 0
            for number in (0.1, 0.2, 0.3):
                total += number
            self.value = total / 3

    stored = Timeline.load(PYTHON_3_11 / "Average.jsonl")
    with pytest.raises(ReplayDiverged, match=r"If Python 3\.11 recorded the run, .*sum\(\) of floats .* a for loop"):
        replay(stored, node=old_python.Average)
    async with replay(stored, node=Average) as again:
        assert again["a"].node.value == 0.20000000000000004


class Asked(Node):
    def __init__(self):
        self.asked = 0

    def on_client_request(self, request, value):
        self.asked += 1
        self.answer(request, self.asked)


def is_asked_once(nodes):
    return sum(node.asked for node in nodes) <= 1


def test_search_with_requests_can_be_pickled():
    result = explore(Asked, invariants=[is_asked_once], requests={"a": 1, "b": 2}, progress=False)
    assert pickle.loads(pickle.dumps(result)).verdict == "broken"


def test_damaged_pickle_that_mentions_itertools_still_raises():
    with pytest.raises(pickle.UnpicklingError):
        from_bytes(to_bytes(["itertools"])[:-2], {("module", "name"): None})
