"""Tests of the notebook cell and the script that a failed storm generates.

A cell must run without any predefined names, build the same cluster, perform the same actions and end with the same
failure. The tests run the generated code, and compare the outcome with the storm or its plan.
"""

import ast
import random
import re
from dataclasses import dataclass, replace
from functools import partial
from random import Random

import pytest

from groupkit import (
    AppFailed,
    ApplyFailed,
    ConsensusConfig,
    KeyValue,
    Node,
    Rules,
    StateMachine,
    VirtualTime,
    run,
    storm,
)
from groupkit.cluster.errors import QueryError
from groupkit.experiments.storm.hash_seeds import HashSeed
from groupkit.experiments.storm.plan import TIMINGS, draw_plan
from groupkit.experiments.storm.play import play
from groupkit.experiments.storm.script import (
    APP_SECONDS_AFTER_FAULTS,
    MISSING_SETUP_COMMENT,
    Code,
    node_code,
    raft_code,
)
from groupkit.sim.links import DEFAULT_LATENCY
from tests.repository.cells import run_cell

pytestmark = pytest.mark.further


def with_an_app(cluster):
    @cluster.on_each_peer
    async def app(group):
        pass


def plan_of(actions, **changes):
    """A plan with three peers, the default timings, and two seconds of faults."""
    drawn = draw_plan(0, peers=3, seconds=2, quorum="members", rules=None)
    return replace(
        drawn, **{"config": ConsensusConfig(), "latency": DEFAULT_LATENCY, "kinds": (), "actions": actions, **changes}
    )


def shown_by(cell):
    """Runs a cell in an empty namespace, and returns its output and its cluster."""
    names = {}
    return run(run_cell, cell, "cell", names), names["c"]


def faults_of(cluster):
    rows = cluster.recorder.rows
    return [(round(time, 3), *rest) for time, kind, *rest in rows if kind == "fault"]


@pytest.mark.parametrize("seed", range(8))
def test_storm_cell_builds_a_cluster_with_the_settings_of_its_plan(seed):
    draw, usual = Random(seed), ConsensusConfig()
    factor = [1, 1, 0.75, 1.25][seed // 2]
    config = ConsensusConfig(**{name: getattr(usual, name) * factor for name in TIMINGS})
    latency = tuple(factor * seconds for seconds in DEFAULT_LATENCY)
    quorum, rules = draw.choice(["members", "bonded"]), draw.choice([Rules(), Rules().without("pre_vote")])
    plan = plan_of([], config=config, latency=latency, quorum=quorum, rules=rules, setup=[None, with_an_app][seed % 2])
    code = raft_code(plan)
    making = [line for line in code.lines if line.startswith(("c = ", "config = "))]
    _, cluster = shown_by(code._replace(lines=making, result="").cell)
    assert all(getattr(cluster["a"].group.config(), name) == getattr(config, name) for name in TIMINGS)
    assert cluster.link("a", "b").latency == pytest.approx(latency) and cluster.quorum.value == quorum
    assert ("Rules" in code.cell) == (rules != Rules()) and ("config" in code.cell) == ("config=" in code.cell)
    # Default values are omitted only from the cell of a storm with apps.
    for text, is_default in {"config=": factor == 1, "latency=": factor == 1, "quorum=": quorum == "members"}.items():
        assert (text not in code.cell) == (is_default and plan.setup is not None)


class Sums(StateMachine):
    """Raises ``TypeError`` if a command or a query is a string."""

    def __init__(self):
        self.total = 0

    def apply(self, command, ctx):
        self.total += command

    def query(self, question):
        return self.total < question


class SlottedSums(StateMachine):
    __slots__ = ("total",)
    __init__, apply = Sums.__init__, Sums.apply

    def snapshot(self):
        return {"total": self.total}

    def install(self, state):
        self.total = state["total"]


class PackedSums(Sums):
    """Its snapshot is harder to read than its attributes."""

    def snapshot(self):
        return hex(self.total)

    def install(self, state):
        self.total = int(state, 16)


def make_sums():
    return Sums()


@pytest.mark.parametrize(
    ("machine", "last", "state"),
    [
        (KeyValue, KeyValue.Put("x", 7), "QueryResult({'x': 7}"),
        (Sums, 7, "'total': 7"),
        (SlottedSums, 7, "'total': 7"),
        (PackedSums, 7, "'total': 7"),
        (make_sums, 7, "'total': 7"),
        (partial(SlottedSums), 7, "'total': 7"),
    ],
)
def test_storm_cell_performs_each_action_on_time_and_shows_the_state_of_each_peer(machine, last, state):
    actions = [(0.5, "kill", "a"), (0.5, "freeze", "b"), (1.25, "restart", "a")]
    cell = raft_code(plan_of(actions, machine=machine, last=last)).cell
    shown, cluster = shown_by(cell)
    assert [fault[:3] for fault in faults_of(cluster)][:4] == [
        (time, peer, verb) for time, verb, peer in [*actions, (2, "thaw", "b")]
    ]
    assert shown.count(state) == 3 and "advance(0.0)" not in cell and "suppress" not in cell


@pytest.mark.parametrize("wrong", range(3))
def test_cell_generated_by_a_storm_ends_with_the_query_that_failed(wrong):
    queries = [(1 + place / 10, "query", "a", "text" if place == wrong else place, "weak") for place in range(3)]
    found = play(plan_of(queries, machine=Sums, last=1))
    assert found.cell.count("answer = ") == 1
    with pytest.raises(QueryError, match="TypeError"):
        shown_by(found.cell)


@pytest.mark.parametrize("setup", [None, with_an_app])
@pytest.mark.parametrize("shrunk", [False, True])
def test_storm_cell_raises_the_error_of_the_state_machine(setup, shrunk):
    def wrong(random):
        return "text"

    found = storm(0, machine=Sums, commands=wrong, peers=1, seconds=6, faults=["freeze"], setup=setup, shrink=shrunk)
    names = {}
    with pytest.raises(ApplyFailed, match="unsupported operand"):
        run(run_cell, found.cell, "cell", names)
    if shrunk:
        assert names["c"].clock.now == pytest.approx(found.shown.time, abs=0.001)


@pytest.mark.parametrize(("kinds", "own"), [((), {"machine": Sums, "last": 1}), (("members",), {})])
def test_cell_generated_by_a_storm_isolates_the_same_peers_as_the_storm(kinds, own):
    plan = plan_of([], kinds=kinds, **own)
    _, cluster = shown_by(cell := raft_code(plan, isolate=True).cell)
    assert ("KeyValue.Get" in cell) == (not own)  # the storm has read each key before
    in_cell, in_storm = [
        [fault[1:] for fault in faults_of(one) if "isolate" in fault or "kill" in fault]
        for one in (cluster, play(plan).cluster)
    ]
    assert in_cell == in_storm and len(in_cell) == 2 + len(kinds)


def with_a_failing_check(cluster):
    with_an_app(cluster)

    def check_end():
        assert cluster.clock.now < APP_SECONDS_AFTER_FAULTS, "too late"

    return check_end


def with_a_failing_app(cluster):
    @cluster.on_each_peer
    async def app(group):
        await cluster.clock.sleep(APP_SECONDS_AFTER_FAULTS)
        raise ValueError("too late")


@pytest.mark.parametrize("protocol", [{}, {"node": Node}], ids=["raft", "nodes"])
@pytest.mark.parametrize(("setup", "error"), [(with_a_failing_check, AssertionError), (with_a_failing_app, AppFailed)])
def test_cell_generated_by_a_storm_raises_the_error_of_the_users_application_or_final_check(protocol, setup, error):
    found = storm(0, **protocol, peers=1, seconds=1, faults=[], setup=setup, shrink=False)
    with pytest.raises(error, match="too late"):
        shown_by(found.cell)
    assert not re.search(r"execute|violations|stop\(\)$", found.cell.splitlines()[-1])


class Late(Node):
    done = False

    def on_start(self):
        self.after(4, self.finish)

    def finish(self):
        self.done = True


def is_early(nodes):
    return not any(node.done for node in nodes)


def never(nodes):
    return False


def test_cell_generated_by_a_storm_runs_until_a_violation_that_occurs_after_the_last_fault():
    found = storm(0, node=Late, peers=1, seconds=1, faults=[], invariants=[is_early], shrink=False)
    shown, _ = shown_by(found.cell)
    assert "is_early" in shown


def test_cell_generated_by_a_storm_times_out_if_the_nodes_never_reach_the_liveness_goal():
    found = storm(0, node=Late, peers=1, seconds=1, faults=[], settled=never, shrink=False)
    with pytest.raises(TimeoutError, match="never"):
        shown_by(found.cell)


@pytest.mark.parametrize("seed", [None, 0, 7])
def test_storm_script_mentions_the_hash_seed_if_it_is_known(seed):
    script = Code(["Cluster"], [Late], ["c = Late"]).script(HashSeed(seed=seed))
    assert MISSING_SETUP_COMMENT in script and "subprocess" not in script
    assert re.findall(r"PYTHONHASHSEED=(\w+)", script) == ([] if seed is None else [str(seed)])
    assert MISSING_SETUP_COMMENT not in Code(["Cluster"], [], ["pass"]).script(HashSeed(seed=seed))


def test_storm_script_restarts_itself_with_the_hash_seed_that_the_failure_needs():
    script = Code(["Cluster"], [Late], ["c = Late"]).script(HashSeed(seed=7, decides=True))
    assert "os.environ['PYTHONHASHSEED'] = '7'" in script and "subprocess.call" in script


def main():
    return "the user's"


@pytest.mark.parametrize(("values", "result", "printed"), [([], "", ""), ([main], "main()", "the user's\n")])
def test_storm_script_prints_only_its_result_and_does_not_shadow_the_users_main(values, result, printed, capsys):
    code = Code(["Cluster"], values, ["pass"], result)
    script = code.script(HashSeed())
    exec(script, {})
    assert capsys.readouterr().out == printed and script.endswith("\nrun(main)") == (not values)
    assert code.cell.endswith(result or "pass")


@dataclass(frozen=True)
class Add:
    number: int


def codes():
    """Yields the code for each way in which a storm can end, with and without apps and a custom state machine."""
    for machine, last in [(KeyValue, KeyValue.Put("x", 7)), (Sums, Add(7))]:
        for apps in [{}, {"setup": with_an_app}, {"setup": with_an_app, "only_apps": True}]:
            for ending in [{}, {"isolate": True}, {"stopped": "a"}]:
                yield raft_code(plan_of([], machine=machine, last=last, **apps), **ending)
    nodes = storm(0, node=Late, peers=1, seconds=1, faults=[], invariants=[]).plan
    for unsettled in [False, True]:
        yield node_code(replace(nodes, settled=never), unsettled)


def test_storm_cell_imports_exactly_the_names_it_uses_and_has_no_empty_arguments():
    for code in codes():
        parts = list(ast.walk(ast.parse(code.cell)))
        imported = {part.name for part in parts if isinstance(part, ast.alias)}
        names = [part for part in parts if isinstance(part, ast.Name)]
        assigned = {name.id for name in names if isinstance(name.ctx, ast.Store)}
        assert imported == {name.id for name in names} - assigned - {"float", "next", "print", "vars"}, code.cell
        assert "=[]" not in code.cell and "in ()" not in code.cell and "(with_an_app)" not in code.cell


@pytest.mark.parametrize("until", [0.5 - 1e-9, 0.5, 0.75, 1.23456])
def test_cell_generated_by_a_storm_stops_just_after_a_state_machine_error_and_skips_later_faults(until):
    actions = [(0.5, "freeze", "b"), (1.0, "kill", "c"), (1.5, "thaw", "b")]
    code = raft_code(plan_of(actions), stopped="a", until=until)
    _, cluster = shown_by(code._replace(lines=code.lines[:-1]).cell)
    assert 1e-6 < cluster.clock.now - until < 1.01e-4
    assert [verb for _, _, verb, *_ in faults_of(cluster)] == ["freeze", "kill"][: 1 + (until > 1)]


def test_cell_generated_by_a_storm_injects_the_same_faults_if_one_comes_after_the_fault_period():
    plan = plan_of([(0.5, "freeze", "b"), (2.5, "kill", "c")], peers=3, setup=with_an_app, only_apps=True)
    _, cluster = shown_by(raft_code(plan).cell)
    assert faults_of(cluster) == faults_of(play(plan).cluster)


def with_an_app_that_writes_a_text(cluster):
    @cluster.on_each_peer
    async def app(group):
        group.feed("text")


def test_cell_generated_by_a_storm_ends_with_the_failing_command_even_if_application_code_sent_it():
    found = play(plan_of([], peers=1, machine=Sums, setup=with_an_app_that_writes_a_text, only_apps=True))
    assert found.stopped and "execute('text'" in found.cell.splitlines()[-1]


def test_cell_generated_by_a_storm_with_application_code_ends_with_the_query_that_failed():
    found = play(plan_of([(1, "query", "a", "text", "weak")], peers=1, machine=Sums, last=1, setup=with_an_app))
    assert "check_end" not in found.cell and "one.stop()" in found.cell
    with pytest.raises(QueryError, match="TypeError"):
        shown_by(found.cell)


def with_draws(cluster):
    """Its check fails with a random number of ``setup``, one of an app, and one of its own."""
    drawn = [random.random()]

    @cluster.on_each_peer
    async def app(group):
        drawn.append(random.random())

    def check():
        raise ValueError(*drawn, random.random())

    return check


@pytest.mark.parametrize(
    ("app_time", "seeded"),
    [(None, [False, True, False]), (VirtualTime(), [False, True, True]), (VirtualTime(time=0), [True, True, True])],
)
def test_application_code_draws_the_same_seeded_random_numbers_in_a_storm_and_its_generated_cell(app_time, seeded):
    found = play(plan_of([], peers=1, setup=with_draws, only_apps=True, app_time=app_time))
    with pytest.raises(ValueError) as raised:
        shown_by(found.cell)
    assert [repr(number) in found.trace.error for number in raised.value.args] == seeded
    assert ("clock.call(with_draws" in found.cell) == seeded[0]
