"""Tests of races, ``storm(..., races=True)``.

The order of events in a race is compared with an ordinary run of its plan, in which the simulation's own links deliver
the messages. Verdicts are checked on protocols that are known to be correct, or to have a bug.
"""

import pickle
import time
from collections import Counter
from dataclasses import replace
from itertools import permutations
from random import Random

import pytest

import groupkit
from benchmarks.known_mistakes.__main__ import requests
from benchmarks.known_mistakes.invalidation import CountsAcksTwice, Invalidation
from benchmarks.known_mistakes.quorums import LastArrivalWins, NoWriteBack, Quorums
from groupkit import Adapter, KeyValue, Node, check, storm
from groupkit.experiments.storm import command
from groupkit.experiments.storm.actions import action_as_python
from groupkit.experiments.storm.plan import NodePlan
from groupkit.experiments.storm.play import play
from groupkit.experiments.storm.races.race import Race
from groupkit.experiments.storm.races.series import RACES_PER_SEED, empty_plan
from groupkit.experiments.storm.races.workload import RaceWorkload
from tests.seeds import seeds
from tests.verdicts import assert_no_verdict

ALL_FAULTS = ("restarts", "loss", "duplicate", "reorder", "slow")
STORE = {"requests": requests, "invariants": [check.Linearizable(check.KeyValueModel)]}


class Chatty(Node):
    """Logs every event. It sends similar messages together, and has timers that coincide with the steps of a race."""

    durable = ("events",)

    def __init__(self):
        self.events = []

    def log(self, *event):
        self.events.append((round(self.now, 7), *event))

    def on_start(self):
        self.log("start", self.latency)
        self.broadcast("ping", hops=1, text="hello")
        self.after(0.004, self.tick, 2)

    def tick(self, left):
        self.log("tick")
        self.send(self.random.choice(self.others), "ping", hops=0, text="tick")
        if left:
            self.after((0.0, 0.02), self.tick, left - 1)

    def on_client_request(self, request, value):
        self.log("request", value)
        self.broadcast("ping", hops=2, text=f"{value} first")
        self.broadcast("ping", hops=0, text=f"{value} second")
        self.after(0.003, self.answer_later, request)

    def answer_later(self, request):
        self.answer(request)

    def on_ping(self, sender, hops, text):
        self.log(sender, hops, text)
        if hops:
            self.send(sender, "ping", hops=hops - 1, text=text)


class Echo(Node):
    """Responds immediately, and tells the other peers."""

    def on_client_request(self, request, value):
        self.last = value
        self.broadcast("copy")
        self.answer(request, value)

    def on_copy(self, sender):
        pass


class Parts(Node):
    """Sends each request to the other peers in three messages of one kind."""

    durable = ("events",)

    def __init__(self):
        self.events = []

    def on_client_request(self, request, value):
        for number in range(3):
            self.broadcast("part", job=value, number=number)

    def on_part(self, sender, job, number):
        self.events.append((job, number))


def digit(random):
    return random.randint(1, 9)


def run_race(node, seed, faults=ALL_FAULTS, number=1):
    """Returns the plan of one race, the time at which the race ended, and each peer's log of events."""
    usual = NodePlan(seed, 3, node, (0.01, 0.01), (), (), 0.0, (), None)

    async def main():
        race = Race(replace(empty_plan(usual, faults), race=number), lambda time: round(time, 4))
        race.run()
        return race.plan(), race.cluster.clock.now, [getattr(peer.node, "events", []) for peer in race.cluster]

    return groupkit.run(main)


def first_failure(node, **options):
    results = (storm(seed, node=node, races=True, **STORE, **options) for seed in range(100))
    return next(result for result in results if not result)


def unwrapped(text):
    return " ".join(str(text).split())


@pytest.mark.further(main=3)
@pytest.mark.parametrize("faults", [ALL_FAULTS, ("crash", "reorder", "slow")])
@pytest.mark.parametrize("seed", seeds(4))
def test_replaying_a_message_race_run_gives_the_same_events_in_the_same_order(seed, faults, monkeypatch):
    monkeypatch.setattr("groupkit.experiments.storm.races.race.DUPLICATE_CHANCES", [0.3])
    plan, end, in_race = run_race(Chatty, seed, faults)

    replayed = [[event for event in peer.node.events if event[0] <= end + 1e-7] for peer in play(plan).cluster]

    assert replayed == in_race
    assert sum(map(len, in_race)) > 30


@pytest.mark.further
def test_races_lose_duplicate_and_reorder_messages_of_one_kind_that_are_sent_together():
    arrivals = {}
    for seed in range(20):
        for peer, events in enumerate(run_race(Parts, seed)[2]):
            for job, number in events:
                arrivals.setdefault((seed, peer, job), []).append(number)

    orders = {tuple(numbers) for numbers in arrivals.values()}
    assert {*permutations(range(3)), (1,), (2,)} <= orders
    assert all(any(order.count(number) == 2 for order in orders) for number in range(3))


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(3))
def test_exported_code_of_a_race_addresses_each_of_several_messages_of_one_kind(seed, monkeypatch):
    monkeypatch.setattr("groupkit.experiments.storm.races.race.DUPLICATE_CHANCES", [0.5])
    plan, end, in_race = run_race(Parts, seed)

    async def main():
        cluster = groupkit.Cluster(3, node=Parts, seed=seed, latency=plan.latency)
        for action in pickle.loads(pickle.dumps(plan)).actions:
            if action.time > cluster.clock.now + 1e-7:
                await cluster.clock.advance(action.time - cluster.clock.now)
            exec(action_as_python(action), {"c": cluster})
        await cluster.clock.advance(end)
        return [peer.node.events for peer in cluster]

    assert groupkit.run(main) == in_race


def test_node_in_a_message_race_run_sees_a_latency_of_one_millisecond_from_its_start():
    _, _, events = run_race(Chatty, seed=1)

    assert [peer_events[0] for peer_events in events] == [(0, "start", (0.001, 0.001))] * 3


@pytest.mark.further
@pytest.mark.parametrize(
    "faults, verbs",
    [
        (("reorder", "slow"), set()),
        (("crash", "reorder", "slow"), {"kill", "restart"}),
        (("loss", "duplicate", "reorder", "slow"), {"drop_message", "duplicate_message"}),
    ],
)
def test_message_race_runs_inject_only_the_requested_kinds_of_fault(faults, verbs):
    plans = [run_race(Echo, 1, faults, number)[0] for number in range(1, 13)]

    assert {action.verb for plan in plans for action in plan.actions} == {"request", "delay_message", *verbs}
    assert {kind for plan in plans for kind in plan.kinds} == set(faults)


@pytest.mark.further
def test_some_message_race_runs_duplicate_no_message_and_some_duplicate_many():
    counts = [Counter(action.verb for action in run_race(Chatty, seed)[0].actions) for seed in range(30)]
    shares = [count["duplicate_message"] / count["delay_message"] for count in counts]

    assert min(shares) == 0 and max(shares) > 0.3


@pytest.fixture(scope="module")
def passed():
    return storm(1, node=Quorums, races=True, settled=lambda nodes: False, **STORE)


@pytest.mark.further
def test_passed_message_race_storm_reports_its_number_of_runs_and_that_liveness_was_not_checked(passed):
    report = unwrapped(passed)
    assert passed and passed.plan.seed == 1
    assert f"the invariants held in {RACES_PER_SEED} races of storm 1" in report
    assert "Races check only safety" in report and "not settled" in report
    assert f"in {RACES_PER_SEED} races" in str(pickle.loads(pickle.dumps(passed)))


@pytest.mark.further
@pytest.mark.parametrize("node", [Quorums, Invalidation])
@pytest.mark.parametrize("seed", seeds(2))
def test_correct_protocol_passes_a_message_race_storm(node, seed):
    assert storm(seed, node=node, races=True, **STORE)


@pytest.mark.further
@pytest.mark.parametrize("node", [NoWriteBack, LastArrivalWins, CountsAcksTwice])
@pytest.mark.usefixtures("brief_shrinking")
def test_message_race_failure_is_shrunk_and_reproduced_by_the_generated_call_and_cell(node):
    result = first_failure(node)
    assert result.repeats and len(result.smallest.actions) < len(result.plan.actions)

    names = {"groupkit": groupkit, node.__name__: node, "requests": requests, **vars(check)}
    again = eval(result.replay_line.replace("races=True", "races=True, shrink=False"), names)
    assert not again and again.harm == result.harm and again.plan.actions == result.plan.actions

    *lines, last = result.cell.splitlines()
    exec("\n    ".join(["async def main():", *lines, f"return {last}"]), names)
    violations, _ = groupkit.run(names["main"])
    assert violations[0].time == pytest.approx(result.shown.time)


@pytest.mark.further
def test_wrapped_library_sees_the_simulated_clock_in_a_message_race_storm():
    class Wrapper(Adapter):
        def on_client_request(self, request, value):
            self.broadcast("stamp", sent=time.monotonic())
            self.answer(request)

        def on_stamp(self, sender, sent):
            assert time.monotonic() - sent < 0.005, "late"

    result = storm(1, node=Wrapper, requests=digit, invariants=[], races=True, shrink=False)

    assert not result and result.repeats and "late" in result.harm


def test_exception_in_a_handler_fails_a_message_race_storm():
    class Divides(Echo):
        def on_copy(self, sender):
            return 1 / 0

    result = storm(1, node=Divides, requests=digit, invariants=[], races=True, shrink=False)

    assert not result and "Divides.on_copy raised ZeroDivisionError" in result.harm and result.repeats


def test_message_race_storm_reports_a_failure_even_if_it_is_not_reproducible():
    calls = []

    class FailsOnce(Echo):
        def on_copy(self, sender):
            calls.append(sender)
            assert len(calls) > 1

    result = storm(1, node=FailsOnce, requests=digit, invariants=[], races=True)

    assert not result and not result.repeats
    assert "AssertionError" in str(result) and "did not recur" in unwrapped(result)


@pytest.mark.further
def test_message_race_storm_is_inconclusive_if_the_linearizability_check_exceeds_its_budget():
    # The checker needs its budget only for a history without an obvious order, so the protocol must have a bug.
    options = {**STORE, "invariants": [check.Linearizable(check.KeyValueModel, budget=1)]}

    results = (storm(seed, node=LastArrivalWins, races=True, shrink=False, **options) for seed in range(20))

    assert next(result for result in results if not result).unknown


@pytest.mark.further
def test_requests_and_invariants_in_a_message_race_storm_see_the_same_simulated_time():
    class Stamps(Node):
        def on_client_request(self, request, value):
            self.sent_at, self.received = value, self.now
            self.answer(request)

    def is_fresh(nodes):
        stamped = [node for node in nodes if hasattr(node, "sent_at")]
        return all(abs(time.time() - node.sent_at - (node.now - node.received)) < 0.01 for node in stamped)

    assert storm(1, node=Stamps, peers=1, requests=lambda random: time.time(), invariants=[is_fresh], races=True)


@pytest.mark.further
def test_most_message_race_runs_send_all_requests_to_one_key_of_a_key_value_store():
    keys_of_races = []

    def note_cluster():
        keys_of_races.append(set())
        return Reader()

    class Reader(Node):
        def on_client_request(self, request, value):
            keys_of_races[-1].add(value[1])
            self.answer(request)

    def reads(random):
        return ("get", random.randrange(5))

    options = {**STORE, "requests": reads, "faults": ("slow", "reorder")}
    for seed in range(4):
        assert storm(seed, peers={"a": note_cluster, "b": Node}, races=True, **options)

    sizes = [len(keys) for keys in keys_of_races if keys]
    assert sizes.count(1) > len(sizes) / 2 and max(sizes) > 1


@pytest.mark.parametrize(
    "options, error, text",
    [
        ({"deep": True}, TypeError, "deep=True and races=True are different kinds of storm"),
        ({"setup": lambda cluster: None}, TypeError, "races do not run apps"),
        ({"seconds": 5}, TypeError, "omit seconds=5"),
        ({"faults": "tcp"}, ValueError, r"faults=\['tcp'\] does not allow: add 'reorder', or"),
        ({"faults": ("reorder", "loss")}, ValueError, "add 'slow', or"),
        ({"faults": ()}, ValueError, "add 'slow' and 'reorder'"),
        ({"node": None, "requests": None}, TypeError, "races=True requires your own protocol"),
        ({"node": None, "requests": None, "machine": KeyValue}, TypeError, "races=True requires your own protocol"),
        ({"machine": KeyValue}, TypeError, "machine=.* applies only to the built-in Raft"),
        ({"races": "yes"}, TypeError, "races"),
    ],
)
def test_message_race_storm_rejects_unsupported_arguments(options, error, text):
    with pytest.raises(error, match=text):
        storm(1, **{"node": Echo, "requests": digit, "races": True, **options})


@pytest.mark.parametrize("verdict", [True, False])
def test_message_race_storm_rejects_an_invariant_that_keeps_state_between_runs(verdict):
    seen = []

    def remembers(nodes):
        seen.append(len(nodes))
        return verdict

    with pytest.raises(TypeError, match="an invariant must not keep state in seen"):
        storm(1, node=Echo, requests=digit, invariants=[remembers], races=True)


@pytest.mark.further
def test_message_race_storm_has_no_verdict_if_it_has_a_liveness_goal_but_no_invariant():
    assert_no_verdict(
        storm(1, node=Echo, requests=digit, settled=lambda nodes: True, races=True), "no invariant was checked"
    )


@pytest.mark.further
def test_passed_message_race_storm_names_the_requested_faults_that_it_cannot_inject():
    result = storm(1, node=Echo, requests=digit, invariants=[], faults=("slow", "reorder", "partition"), races=True)

    assert "'partition' cannot be used in races" in result.note


@pytest.mark.further
@pytest.mark.parametrize("deep", [False, True])
def test_reports_of_ordinary_and_deep_storms_suggest_also_testing_message_races(deep):
    assert "races=True" in str(storm(1, node=Echo, requests=digit, invariants=[], seconds=1, deep=deep))


STORE_FILE = """
from benchmarks.known_mistakes.__main__ import requests
from benchmarks.known_mistakes.quorums import LastArrivalWins, Quorums
from groupkit import check

invariants = [check.Linearizable(check.KeyValueModel)]
"""


@pytest.mark.slow
@pytest.mark.usefixtures("no_worker_processes", "brief_shrinking")
def test_storm_cli_counts_message_race_runs_and_keeps_the_races_flag_in_the_rerun_command(tmp_path, capsys):
    file = tmp_path / "racing_store.py"
    file.write_text(STORE_FILE, encoding="utf-8")

    assert command.main([f"{file}:Quorums", "--races", "--seeds", "2", "--requests", "requests"]) == 0
    assert f"They ran {2 * RACES_PER_SEED} races. Races check only safety" in capsys.readouterr().out

    assert command.main([f"{file}:LastArrivalWins", "--races", "--seeds", "3"]) == 1
    again = next(line for line in capsys.readouterr().out.splitlines() if line.startswith("again:"))
    assert again.endswith("--races")

    assert command.main([f"{file}:Quorums", "--races", "--deep", "--seeds", "1"]) == 2
    assert "different kinds of storm" in capsys.readouterr().err


class ClockNeverGoesBack:
    """An invariant with memory, which fails if one object sees two runs."""

    latest = 0.0

    def __call__(self, nodes):
        now = max((event[0] for node in nodes for event in node.events[-1:]), default=0.0)
        assert now > 0 or self.latest == 0
        self.latest = max(self.latest, now)


@pytest.mark.further
def test_each_race_gets_its_own_copy_of_an_invariant():
    invariant = ClockNeverGoesBack()
    assert storm(
        1, node=Chatty, requests=requests, invariants=[invariant], faults=ALL_FAULTS[1:], races=True, shrink=False
    )
    assert invariant.latest == 0


def test_request_with_a_timestamp_is_generated_at_the_time_when_it_is_sent():
    workload = RaceWorkload(
        lambda random, now: ("put", random.choice("xyz"), now), STORE["invariants"], Random(1), timestamps=True
    )
    for race in range(RACES_PER_SEED):
        next_request, times = workload.for_next_race(), [race + 0.25, race + 0.5]
        assert [next_request(now)[-1] for now in times] == times


@pytest.mark.further
def test_passing_races_return_the_race_with_the_most_responses(passed):
    others = [race.answered for race in passed.further]
    answered = sum(operation.ret is not None for operation in passed.cluster.history())
    assert answered >= max(others) > min(others)
