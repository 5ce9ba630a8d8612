"""Tests that ``reload`` names the first command whose result or shown value has changed, and masks secrets.

The expected command comes from applying the committed entries to both machines outside the cluster.
"""

import random
import re
from dataclasses import dataclass, field

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, KeyValue, Node, StateMachine, fork
from tests.helpers import virtual
from tests.locks import LOAD, Acquire, Locks, label_of, lock_service, unawaited
from tests.seeds import seeds

pytestmark = pytest.mark.further


class WithAttribute(Locks):
    def __init__(self):
        super().__init__()
        self.waiting = {}


class Queues(WithAttribute):
    def refuse(self, command):
        return "queued"


class SkipsTokens(WithAttribute):
    def grant(self, command):
        self.token += 10 * (command.lock == "db")
        return super().grant(command)


class CountsRefusals(WithAttribute):
    """Its shown value changes before any result does."""

    def refuse(self, command):
        self.token += 100


def first_change(commands, machine):
    """Returns the position of the first command that the two machines treat differently, and the words for that."""
    old, new = Locks(), machine()
    for position, command in enumerate(commands):
        old_result, new_result = old.apply(command, None), new.apply(command, None)
        label = f"“{label_of(repr(command))}”"
        if new_result != old_result:
            return position, f"{label} now returns {new_result!r} instead of {old_result!r}."
        if new.token != old.token:
            return position, f"after {label}, the value of token is now {new.token} instead of {old.token}."
    raise AssertionError("the machines agree")


@pytest.mark.further(main=3)
@pytest.mark.parametrize("machine", [Queues, SkipsTokens, CountsRefusals])
@pytest.mark.parametrize("seed", seeds(4))
@virtual
async def test_reload_names_the_first_command_whose_result_or_shown_value_has_changed(seed, machine, caplog):
    rng = random.Random(seed)
    cluster, _, _ = await lock_service(seed, has_client=seed % 2)
    own = [Acquire(lock, f"owner{number}") for number, lock in enumerate(rng.sample(["tape", "db"] * 3, 6))]
    for command in own:
        await cluster[rng.choice("abcde")].group.execute(command)
        await cluster.clock.advance(rng.uniform(0.1, 1))
    entries = cluster.timeline.entries().query("outcome == 'committed' and command != 'BLANK'")
    by_text = {repr(command): command for command in [*own, *LOAD]}
    position, expected = first_change([by_text[text] for text in entries["command"]], machine)

    cluster.reload(machine=machine)
    (message,) = caplog.messages
    time, change = re.fullmatch(r"The past has changed\. At ([\d.]+) s, (.*)", message).groups()
    assert change == expected and float(time) == pytest.approx(entries["committed"].iloc[position], abs=0.05)
    assert cluster.timeline.origin == ""


@virtual
async def test_first_command_is_the_first_in_the_log_even_if_its_response_came_later(caplog):
    cluster, leader, others = await lock_service(1, has_client=False)
    await cluster[leader].group.execute(Acquire("db", "al"))
    cluster.link(leader, others[0]).latency = 0.5
    unawaited(cluster[others[0]].group.execute(Acquire("db", "bo")))
    await cluster.clock.advance(0.1)
    await cluster[leader].group.execute(Acquire("db", "cy"))
    await cluster.clock.advance(2)
    _, first, second = cluster.timeline.commands().itertuples()
    assert first.index < second.index and first.committed > second.committed

    cluster.reload(machine=Queues)
    assert "“Acquire db bo” now returns 'queued' instead of None." in caplog.text


@pytest.mark.parametrize(
    ("machine", "change"),
    [
        (Queues, "“Acquire db bo” now returns 'queued' instead of None."),
        (CountsRefusals, "after “Acquire db bo”, the value of token is now 101 instead of 1."),
    ],
)
@virtual
async def test_last_command_of_a_request_that_has_just_returned_is_named(machine, change, caplog):
    cluster, leader, _ = await lock_service(1, has_client=False)
    await cluster[leader].group.execute_many([Acquire("db", "al"), Acquire("db", "bo")])
    now = cluster.clock.now
    cluster.reload(machine=machine)
    assert caplog.messages == [f"The past has changed. At {now:.4g} s, {change}"]


@virtual
async def test_command_is_named_if_it_is_committed_together_with_the_blank_entry_of_a_new_leader(caplog):
    cluster, leader, _ = await lock_service(1, has_client=False)
    await cluster[leader].group.execute(Acquire("db", "al"))
    unawaited(cluster[leader].group.execute(Acquire("db", "bo")))
    await cluster.clock.advance(0.018)
    cluster.kill(leader)
    await cluster.clock.advance(5)
    *_, command, blank = cluster.timeline.entries().itertuples()
    assert blank.command == "BLANK" and blank.committed == command.committed

    cluster.reload(machine=CountsRefusals)
    assert "after “Acquire db bo”, the value of token is now 101 instead of 1." in caplog.text


class StartsHigher(Locks):
    def __init__(self):
        super().__init__()
        self.token = 7


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("machine", "message"),
    [
        (WithAttribute, r"No result has changed\. The machine now also has `waiting`\."),
        (StartsHigher, r"The past has changed\. At 0 s, the value of token is now 7 instead of 0\."),
    ],
)
@virtual
async def test_change_that_no_command_has_caused_names_no_command(machine, message, caplog):
    cluster, _, _ = await lock_service(1)
    cluster.reload(machine=machine)
    (said,) = caplog.messages
    assert re.fullmatch(message, said)


class RestoresWrongly(Locks):
    def restore(self, data):
        super().restore(data)
        self.token += 50


@virtual
async def test_value_that_a_snapshot_has_changed_is_not_blamed_on_an_earlier_command(caplog):
    cluster, _, (behind, *_) = await lock_service(1, config=ConsensusConfig(snapshot_every=5))
    cluster.isolate(behind)
    await cluster.clock.advance(8)
    cluster.heal()
    await cluster.clock.advance(2)
    cluster.reload(machine=RestoresWrongly)
    said = re.search(r"At ([\d.]+) s, the value of token is now (\d+) instead of (\d+)\.", caplog.text)
    assert float(said[1]) > 14 and int(said[2]) == int(said[3]) + 50


class HidesOwners(WithAttribute):
    def query(self, lock):
        return None


@virtual
async def test_changed_read_is_not_passed_off_as_hidden_state(caplog):
    cluster, leader, _ = await lock_service(1)
    await cluster[leader].group.execute(Acquire("db", "al"))
    await cluster[leader].group.query("db")
    now = cluster.clock.now
    cluster.reload(machine=HidesOwners)
    assert caplog.messages == [f"The past has changed. A message or a response first differs at {now:.4g} s."]


@virtual
async def test_results_of_different_commands_are_not_compared(caplog):
    cluster = Cluster(3, machine=Counter, seed=1)
    cluster.client()  # It sends the example commands of whichever machine runs.
    await cluster.clock.advance(5)
    cluster.reload(machine=KeyValue)
    assert re.fullmatch(r"The past has changed\. A message or a response first differs at .* s\.", *caplog.messages)


@virtual
async def test_origin_of_a_fork_still_names_no_value(caplog):
    cluster, leader, _ = await lock_service(1)
    await cluster[leader].group.execute_many([Acquire("db", "al"), Acquire("db", "bo")])
    await cluster.clock.advance(1)
    origin = fork(cluster.timeline, machine=Queues).timeline.origin
    assert "differs from the recording at" in origin and "queued" not in origin + caplog.text


async def message_of_reload(caplog, commands, old, new, name=None):
    """Reloads a machine whose last command returns ``old`` and then ``new``, or shows that value as ``name``."""

    def machine_with(value):
        class Machine(StateMachine):
            shows = (name,) if name else ()

            def __init__(self):
                self.shown = self.api_key = None

            def apply(self, command, ctx):
                if command == commands[-1] and name:
                    return setattr(self, name, value)
                return value if command == commands[-1] else None

        return Machine

    cluster = Cluster(1, machine=machine_with(old))
    await cluster.clock.advance(5)
    for command in commands:
        await cluster["a"].group.execute(command)
    cluster.reload(machine=machine_with(new))
    (message,) = caplog.messages
    return message.removeprefix("The past has changed. At 5 s, ")


@dataclass(frozen=True)
class Login:
    user: str
    password: str


@dataclass(frozen=True)
class Unlock:
    password: str = field(repr=False)

    def __str__(self):
        return f"unlock with password={self.password!r}"


LOGIN = Login("ann", "hunter2")
SECRET, MASKED = {"password": "hunter2"}, "{'password': ***}"
LONG = {"x" * 500: 1}
MASKED_LOGIN = "“Login(user='ann', password=***)”"


@pytest.mark.further(main=2)
@pytest.mark.parametrize(
    ("commands", "old", "new", "name", "expected"),
    [
        ([LOGIN], 1, 2, None, f"{MASKED_LOGIN} now returns 2 instead of 1."),
        ([LOGIN], 1, 2, "shown", f"after {MASKED_LOGIN}, the value of shown is now 2 instead of 1."),
        ([Unlock("hunter2")], 1, 2, None, "“Unlock()” now returns 2 instead of 1."),
        ([LOGIN, "echo"], None, "hunter2", None, "“echo” now returns '***' instead of None."),
        ([LOGIN, "echo"], "hunter2", 1, "shown", "after “echo”, the value of shown is now 1 instead of '***'."),
        ([LOGIN, ("echo", "hunter2")], 1, 2, None, "“('echo', '***')” now returns 2 instead of 1."),
        ([("get", "password")], 1234, 5678, None, "“get password” now returns a different value."),
        (["go"], 1234, 5678, "api_key", "after “go”, the value of api_key is now different."),
        (["go"], {**LONG, "password": 1}, {**LONG, "password": 2}, None, "“go” now returns a different value."),
        (["go"], SECRET, "hunter2", None, f"“go” now returns '***' instead of {MASKED}."),
        (["go"], "hunter2", SECRET, "shown", f"after “go”, the value of shown is now {MASKED} instead of '***'."),
    ],
)
@virtual
async def test_secrets_are_masked_by_name_and_by_value(commands, old, new, name, expected, caplog):
    assert await message_of_reload(caplog, commands, old, new, name) == expected


@virtual
async def test_long_values_are_shortened_to_where_they_differ(caplog):
    message = await message_of_reload(caplog, ["go"], "x" * 500 + "old", "x" * 500 + "new")
    assert re.fullmatch(r"“go” now returns …x+new' instead of …x+old'\.", message) and len(message) < 160


@virtual
async def test_backticks_in_values_cannot_become_code_in_the_note(caplog):
    assert await message_of_reload(caplog, ["go"], "`a", "b`") == r"“go” now returns 'b\x60' instead of '\x60a'."


class Till(Node):
    limit = 1000

    def on_client_request(self, request, amount):
        self.answer(request, {"paid": min(amount, self.limit), "password": f"hunter{amount}"})


class CappedTill(Till):
    limit = 50


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_reload_names_the_first_request_that_a_node_answers_differently(seed, caplog):
    amounts = random.Random(seed).sample(range(1, 100), 12)
    cluster = Cluster(1, node=Till)
    for amount in amounts:
        await cluster["a"].request(amount)
        await cluster.clock.advance(1)
    cluster.reload()
    assert caplog.messages == []

    cluster.reload(node=CappedTill)
    time, amount = next((time, amount) for time, amount in enumerate(amounts) if amount > 50)
    (message,) = caplog.messages
    assert message.startswith(f"The past has changed. At {time} s, “{amount}” now returns {{'paid': 50")
    assert f"instead of {{'paid': {amount}" in message and "hunter" not in message
