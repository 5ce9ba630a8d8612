"""A storm has the same checks and faults however its nodes are given, or it says what it has left out."""

from enum import Enum
from functools import partial
from itertools import product

import pytest

from groupkit import CommandError, InvariantWarning, Node, QueryError, StateMachine, StormWarning, storm, textbook
from groupkit.invariants import RAFT_SAFETY
from tests.nodes.spelled_rafts import ROLES, spelled

pytestmark = pytest.mark.further

quick = partial(storm, seconds=2, shrink=False)


class Idle(Node):
    pass


class VotesForAll(textbook.Raft):
    def grants_vote(self, candidate, term, last_index, last_term):
        return True


def layouts(make):
    servers = dict.fromkeys("abc", make)
    return [{"node": make}, {"peers": {"servers": servers, "clients": {"x": Idle}}}]


def test_the_textbook_has_its_default_invariants_however_it_is_made():
    for make in (VotesForAll, partial(VotesForAll), lambda: VotesForAll()):
        for nodes in layouts(make):
            assert quick(0, **nodes, faults=[], seconds=0.1).plan.invariants == RAFT_SAFETY
        assert quick(0, node=make, invariants=[], faults=[], seconds=0.1).plan.invariants == ()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("roles", "layout"), list(product(ROLES, [1, 0])))
def test_the_leader_is_isolated_in_each_spelling(roles, layout):
    result = quick(1, **layouts(spelled(roles))[layout], invariants=RAFT_SAFETY, faults=["isolated leader"])
    assert result and "isolate" in set(result.cluster.timeline.faults()["verb"])


def test_a_client_node_adds_only_the_faults_of_the_leader():
    plans = []
    for seed, faults in product(range(3), [["crash", "slow"], ["crash", "slow", "isolated leader"]]):
        plans.append(quick(seed, **layouts(textbook.Raft)[1], faults=faults, seconds=0.1).plan)
    for without, added in zip(plans[::2], plans[1::2], strict=True):
        assert without.actions == tuple(action for action in added.actions if action.verb not in ("isolate", "heal"))
    assert any("isolated leader" in plan.kinds for plan in plans)


@pytest.mark.parametrize("nodes", [{"node": textbook.Raft}, {"peers": 3}])
def test_a_fault_that_needs_more_peers_is_named(nodes):
    with pytest.warns(StormWarning, match="had no faults: 'ring' cannot be used with fewer than 4 peers"):
        assert quick(0, **nodes, faults=["ring"])
    assert "left out: 'ring' cannot be used with fewer than 4" in str(quick(0, **nodes, faults=["ring", "crash"]))
    assert not quick(0, **{**nodes, "peers": 4}, faults=["ring"]).note


class Boss(Node):
    def __init__(self):
        self.role, self.term, self.leader = "boss" if self.id == "a" else "worker", 1, "a"
        self.log, self.committed = [], 0


def test_a_role_that_is_not_known_as_a_leaders_gives_a_warning():
    with pytest.warns(StormWarning, match="had no faults: 'isolated leader' found no peer with the role 'leader'"):
        assert quick(0, node=Boss, invariants=[], faults=["isolated leader"])
    with pytest.warns(StormWarning, match="saw no leader, though a is its own leader: .* LEADER = 'boss'"):
        assert quick(0, node=Boss, invariants=RAFT_SAFETY)
    assert quick(0, node=type("Named", (Boss,), {"LEADER": "boss"}), invariants=RAFT_SAFETY, faults=["isolated leader"])


def test_peers_that_all_lead_in_an_unknown_role_give_a_warning():
    role = Enum("Role", "LEADING").LEADING

    class Leading(Boss):
        def on_start(self):
            self.role, self.leader = role, self.id

    with pytest.warns(InvariantWarning, match="cannot tell which role of Leading leads"):
        assert quick(0, node=Leading, invariants=RAFT_SAFETY)


class Jobs(StateMachine):
    def __init__(self):
        self.jobs = []

    def apply(self, command, ctx):
        self.jobs.append(command)

    def query(self, takes):
        return self.jobs.pop() if takes else None


@pytest.mark.parametrize(("quorum", "takes"), list(product(["members", "bonded"], [False, True])))
def test_a_storm_with_only_apps_compares_the_machines_at_its_end(quorum, takes):
    async def work(group):
        try:
            await group.execute("job")
            await group.query(takes)
        except (CommandError, QueryError):
            pass

    result = quick(0, machine=Jobs, setup=lambda cluster: cluster.on_leader(work), peers=3, faults=[], quorum=quorum)
    assert bool(result) == (len({len(peer.node.machine.jobs) for peer in result.cluster}) == 1) == (not takes)


def test_machines_that_answer_differently_are_unequal_although_the_next_command_overwrites_them():
    class Replaced(Jobs):
        def apply(self, command, ctx):
            self.jobs = list(command)

    async def work(group):
        await group.execute(("x", "y"))
        await group.query(True)

    result = quick(0, machine=Replaced, setup=lambda cluster: cluster.on_leader(work), peers=3, faults=[])
    assert result.harm.startswith("the machines are not equal")


class Memo(Jobs):
    total = None

    def apply(self, command, ctx):
        self.jobs.append(command)
        self.total = None

    def query(self, query):
        self.total = self.total or len(self.jobs)
        return self.total


def test_a_memo_that_a_query_fills_and_a_command_clears_is_no_difference():
    async def work(group):
        await group.execute("job")
        await group.query("total")

    assert quick(0, machine=Memo, setup=lambda cluster: cluster.on_leader(work), peers=3, faults=[])
    assert quick(0, machine=Memo, commands=lambda random: "job", queries=lambda random: "total", peers=3, faults=[])
