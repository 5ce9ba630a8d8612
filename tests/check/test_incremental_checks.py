"""Tests the incremental checks of the ``Linearizable`` invariant, which continues from its previous check.

Its verdicts are compared with those of checking the whole history. Its work is measured in calls of ``step``.
"""

import asyncio
from random import Random

import pytest

from groupkit import Cluster, Counter, KeyValue, Node, check, run, storm
from groupkit.check.checker import ContinuedCheck


class Calls:
    """A growing history of a store with two keys, which sometimes returns a wrong result or drops an executed call."""

    def __init__(self, seed):
        self.random, self.now = Random(seed), 0
        self.store, self.operations, self.outputs, self.before = {}, [], {}, []

    def step(self):
        random, self.now = self.random, self.now + 1
        waiting = [one for one in self.operations if one.ret is None]
        if len(waiting) < random.randrange(1, 6):
            key, value = random.choice("xy"), random.choice("abc")
            call = random.choice([("get", key), ("put", key, value), ("append", key, value)])
            self.operations.append(check.Operation(self.now, self.now, None, call))
        elif (one := random.choice(waiting)).client not in self.outputs:
            verb, key, *value = one.input
            self.outputs[one.client] = self.store.get(key, "") if verb == "get" else None
            self.store[key] = self.store.get(key, "") * (verb != "put") + "".join(value)
        else:
            self.operations.remove(one)
            output = "a" if random.random() < 0.03 else self.outputs[one.client]
            if random.random() > 0.03:
                self.operations.append(check.Operation(one.client, one.call, self.now, one.input, output))

    def changes(self):
        before, self.before = self.before, list(self.operations)
        return [one for one in before if one not in self.before], [one for one in self.before if one not in before]

    def history(self):
        return self.before


@pytest.mark.further(main=1)
@pytest.mark.parametrize("count", [6, 60])
def test_incremental_linearizability_check_has_the_same_verdict_as_a_full_check(count):
    broken = 0
    for seed in range(count):
        calls = Calls(seed)
        continued = ContinuedCheck(check.Linearizable(check.KeyValueModel), calls)
        for _ in range(40):
            for _ in range(calls.random.randrange(1, 5)):
                calls.step()
            if not check.linearizable(calls.operations, check.KeyValueModel).linearizable:
                with pytest.raises(AssertionError, match="fits no order"):
                    continued(None)
                broken += 1
                break
            continued(None)
    assert count / 6 < broken < count * 5 / 6


class Counting(check.CounterModel):
    looks = 0

    def step(self, state, input, output):
        Counting.looks += 1
        return super().step(state, input, output)


class Adder(Node):
    value = 0

    def on_client_request(self, request, call):
        self.value += 1
        self.answer(request, self.value)


@pytest.mark.further
@pytest.mark.parametrize("protocol", ["raft", "node"])
def test_work_of_the_linearizable_invariant_grows_about_linearly_with_the_number_of_commands(protocol):
    """Five times as many commands must cause less than eight times as many calls of the model's ``step``."""

    async def main(count):
        given = {"machine": Counter} if protocol == "raft" else {"node": Adder}
        async with Cluster(3, seed=1, invariants=[check.Linearizable(Counting)], **given) as cluster:

            async def client(peer):
                for _ in range(count):
                    await (
                        peer.group.execute(Counter.Increment())
                        if protocol == "raft"
                        else cluster["a"].request(("inc", 1))
                    )

            Counting.looks = 0
            await asyncio.gather(*map(client, cluster))
            assert not cluster.violations
            return Counting.looks

    assert run(lambda: main(100)) < 8 * run(lambda: main(20))


class Whole(check.Linearizable):
    def __call__(self, nodes, history):
        super().__call__(nodes, history)


class Forgets(KeyValue):
    def apply(self, command, ctx):
        if ctx.index % 7:
            super().apply(command, ctx)


@pytest.mark.slow
@pytest.mark.parametrize("machine", [KeyValue, Forgets])
def test_incremental_and_full_linearizability_checks_report_violations_at_the_same_times_in_storms(machine):
    def commands(random):
        return KeyValue.Put(random.choice("xy"), str(random.random()))

    failed = 0
    for seed in range(6):
        invariants = [check.Linearizable(check.KeyValueModel), Whole(check.KeyValueModel)]
        more = {"commands": commands, "queries": lambda random: KeyValue.Get(random.choice("xy"))}
        result = storm(seed, machine=machine, invariants=invariants, quorum="members", shrink=False, **more)
        times = [
            [one.time for one in result.cluster.violations if one.property == name]
            for name in ("Linearizable", "Whole")
        ]
        assert times[0] == times[1]
        failed += bool(times[0])
    assert bool(failed) == (machine is Forgets)
