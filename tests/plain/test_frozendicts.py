"""Tests that a ``frozendict`` is treated like a dict. The expected results are those for the same value with dicts."""

import json
from collections import OrderedDict
from dataclasses import dataclass
from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Node, StateMachine, Timeline, check, sweep
from groupkit.codegen.source_writer import written
from groupkit.experiments.explore.models.copies import Copier, content
from groupkit.history import values as history_values
from groupkit.plain import Packed, checked, decode, encode, opened, packed, plain_copy, stable_repr
from groupkit.plain.equality import same_value
from groupkit.plain.rebuild_commands import revived
from groupkit.raft.fingerprints import fingerprint
from groupkit.timeline.command_labels import command_label
from groupkit.timeline.nested_values import leaves
from groupkit.timeline.short_texts import value_text
from groupkit.timeline.shown_values import numbers_in
from tests.helpers import virtual
from tests.seeds import seeds


@dataclass(frozen=True)
class Order:
    items: object


def random_mapping(rng, mapping, depth=0):
    """Returns a value whose mappings all have the class ``mapping``."""
    keys = rng.sample("ab", rng.randrange(1, 3))
    return mapping({key: random_part(rng, mapping, depth + 1) for key in keys})


def random_part(rng, mapping, depth):
    kind = rng.choice(["atom", "atom", *["mapping", "tuple", "list"] * (depth < 3)])
    if kind == "atom":
        return rng.choice([1, True, 2.5, "a", frozenset({"x", "y"})])
    if kind == "mapping":
        return random_mapping(rng, mapping, depth)
    return {"tuple": tuple, "list": list}[kind]([random_part(rng, mapping, depth + 1)])


def both(seed):
    return [random_mapping(Random(seed), mapping) for mapping in (dict, frozendict)]


@pytest.mark.parametrize("seed", seeds(2))
def test_frozendict_survives_copies_files_and_generated_source(seed):
    for number in range(25):
        _, value = both(seed * 100 + number)
        from_file = decode(json.loads(json.dumps(encode(Order(value)))))
        copies = [opened(checked(value, str)), plain_copy(value), Copier({}).copy(value, {}), eval(written(value))]
        for copy in (*copies, revived(from_file, Order).items, eval(stable_repr(value))):
            assert copy == value and stable_repr(copy) == stable_repr(value) and type(copy) is frozendict

        has_list = "[" in repr(value)
        assert isinstance(checked(value, str), Packed) == isinstance(packed(decode(encode(value))), Packed) == has_list


@pytest.mark.parametrize("seed", seeds(2))
def test_frozendicts_are_compared_and_described_like_dicts(seed):
    comparisons = [
        same_value,
        history_values.same,
        lambda first, second: history_values.frozen(first) == history_values.frozen(second),
        lambda first, second: history_values.token(first) == history_values.token(second),
        lambda first, second: fingerprint(first)[0] == fingerprint(second)[0],
        lambda first, second: content(first) == content(second),
        lambda first, second: content(first, ordered=False) == content(second, ordered=False),
    ]
    descriptions = [
        value_text,
        command_label,
        lambda value: numbers_in([("x", value)]),
        lambda value: dict(leaves(value)),
    ]
    pairs = [both(seed * 100 + number // 2) for number in range(16)]
    for usual, frozen in pairs:
        if "frozendict" not in repr(list(frozen.values())):
            assert [describe(frozen) for describe in descriptions] == [describe(usual) for describe in descriptions]
        for other_usual, other_frozen in pairs:
            expected = [compare(usual, other_usual) for compare in comparisons]
            assert [compare(frozen, other_frozen) for compare in comparisons] == expected


def test_text_of_a_frozendict_has_its_sets_sorted():
    assert (
        stable_repr([frozendict(), frozendict(a=set("dcba"))])
        == "[frozendict(), frozendict({'a': {'a', 'b', 'c', 'd'}})]"
    )


@pytest.mark.parametrize(("written", "read", "verdict"), [(1, True, False), (float("nan"), float("nan"), True)])
def test_history_compares_the_values_inside_a_frozendict_strictly(written, read, verdict):
    calls = [
        check.Operation("a", 0, 1, ("write", frozendict(x=written))),
        check.Operation("a", 2, 3, ("read",), frozendict(x=read)),
    ]
    assert bool(check.linearizable(calls, check.RegisterModel)) is verdict


@virtual
async def test_service_in_a_frozendict_is_not_copied_at_a_restart():
    audit = []

    class Audited(StateMachine):
        def __init__(self):
            self.services = frozendict(audit=audit)

        def apply(self, command, ctx):
            self.services["audit"].append(command)

    config = ConsensusConfig(snapshot_every=2)
    async with Cluster(3, machine=lambda: Audited(), seed=1, config=config) as cluster:
        await cluster["a"].group.execute_many(range(4))
        cluster.kill("a")
        cluster.restart("a")
        await cluster["a"].group.execute("last")
        await cluster.clock.advance(2)
        list(cluster.violations)  # The shared list grows between the comparisons of the peers.
    assert audit.count("last") == 3


@virtual
async def test_node_records_a_shown_frozendict_as_a_value_and_keeps_a_durable_one(tmp_path):
    class Till(Node):
        shows = durable = ("sales",)

        def __init__(self):
            self.sales = [frozendict(tea=[])]

        def on_client_request(self, request, value):
            self.sales[0]["tea"].append(value)
            self.answer(request, None)

    async with Cluster(1, node=Till) as cluster:
        for price in (1, 2):
            await cluster["a"].request(price)
        cluster.kill("a")
        cluster.restart("a")
        assert cluster["a"].node.sales == [frozendict(tea=[1, 2])]
    cluster.timeline.save(tmp_path / "run.jsonl")
    *_, (_, _, _, last_values) = (
        row for row in Timeline.load(tmp_path / "run.jsonl").recorder.rows if row[1] == "values"
    )
    assert repr(dict(last_values)["sales"][0]["tea"]) == "[1, 2]"


def test_each_run_of_a_sweep_gets_its_own_frozendict_and_may_return_one():
    async def scenario(seed, tables):
        tables["seen"].append(seed)
        return frozendict(count=len(tables["seen"]))

    assert sweep(scenario, {"tables": [frozendict(seen=[])]}, 2, progress=False)["count"].tolist() == [1, 1]


@virtual
async def test_sentinel_in_a_command_is_refused_with_an_enum_as_the_fix():
    async with Cluster(1) as cluster:
        with pytest.raises(TypeError, match="use None, or a member of an enum"):
            cluster["a"].group.execute(Order(sentinel("AUTO")))


def test_order_matters_for_the_key_of_an_ordered_dict_but_not_of_a_frozendict():
    for mapping, is_same in ((frozendict, True), (OrderedDict, False)):
        assert (history_values.frozen(mapping(a=1, b=2)) == history_values.frozen(mapping(b=2, a=1))) is is_same


def test_only_a_small_frozendict_is_drawn_as_lines():
    assert numbers_in([("sold", frozendict(tea=2))]) == {"sold[tea]": 2}
    assert numbers_in([("sold", frozendict.fromkeys(range(9), 1))]) == {}
