"""Tests storms with ``down=``. The expected verdicts follow from which peers each small protocol needs."""

import pickle
from collections import Counter
from itertools import pairwise

import pytest

from benchmarks.known_mistakes.__main__ import storm_over
from benchmarks.known_mistakes.lasting_failures import NEED_A_DEAD_PEER
from groupkit import Node, storm
from groupkit.experiments.storm import node_storm
from tests.experiments.storm.generated_cells import in_a_cell
from tests.seeds import seeds

pytestmark = pytest.mark.further


class Alone(Node):
    def on_client_request(self, request, value):
        self.answer(request)


class NeedsAll(Node):
    """Answers when all of its voters have agreed."""

    def __init__(self):
        self.waiting = {}

    def voters(self):
        return self.others

    def on_client_request(self, request, value):
        self.waiting[request.key] = request, []
        self.send(self.voters(), "prepare", key=request.key)

    def on_prepare(self, sender, key):
        self.send(sender, "vote", key=key)

    def on_vote(self, sender, key):
        request, votes = self.waiting.get(key, (None, []))
        votes.append(sender)
        if request and all(voter in votes for voter in self.voters()):
            self.answer(request)


class NeedsC(NeedsAll):
    def voters(self):
        return ["c"]


class LedByD(Alone):
    """The leader sends no messages, so only its role identifies it."""

    def __init__(self):
        self.role = "leader" if self.id == "d" else "follower"


class Silent(Node):
    def on_client_request(self, request, value):
        pass


class Caller(Node):
    def on_start(self):
        self.send_request("a", 1, key=1)

    def on_answer(self, sender, key, result):
        pass


def numbers(random):
    return random.randrange(100)


def always(nodes):
    return True


def down_storm(seed, node=None, **more):
    return storm(seed, **{"node": node, "requests": numbers, "invariants": [], "down": 1, **more})


@pytest.fixture
def lasting_runs(monkeypatch):
    """Collects the result of each run with victims."""
    runs, play = [], node_storm.play

    def watched_play(plan):
        result = play(plan)
        if plan.victims:
            runs.append(result)
        return result

    monkeypatch.setattr(node_storm, "play", watched_play)
    return runs


@pytest.mark.parametrize("seed", seeds(6))
def test_victims_die_early_and_each_live_peer_is_cut_off_after_the_repairs(seed, lasting_runs):
    passed = down_storm(seed, Alone, peers=5, down=2)
    assert passed.plan.actions == down_storm(seed, Alone, peers=5, down=0).plan.actions
    (run,) = lasting_runs
    dead = sorted(peer.id for peer in run.cluster if not peer.alive)
    assert dead == sorted(run.plan.victims) and len(dead) == 2

    faults = [(time, *rest) for time, kind, *rest in run.cluster.recorder.rows if kind == "fault"]
    lives = [time for time, peer, verb, _ in faults if peer in dead and verb in ("kill", "restart")]
    assert max(lives) <= passed.plan.length / 2
    last = run.plan.actions[-6:]
    assert [action.verb for action in last] == ["partition", "heal"] * 3 and last[0].time > passed.plan.length
    assert sorted([*dead, *(name for action in last[::2] for name in action.peer)]) == list("abcde")
    assert all(later.time - earlier.time >= 1 for earlier, later in pairwise(last))
    assert len(run.plan.final_requests) == 1  # A live peer is asked first.


def test_no_partition_is_added_if_faults_excludes_it(lasting_runs):
    assert down_storm(0, Alone, faults=[])
    assert [action.verb for action in lasting_runs[0].plan.actions if not action.is_client_call] == ["kill"]


@pytest.mark.parametrize(("node", "leader", "successor"), [(LedByD, "d", "e"), (NeedsC, "c", "d")])
def test_most_victims_are_the_leader_or_the_next_in_line(node, leader, successor, lasting_runs):
    for seed in range(30):
        bool(down_storm(seed, node, peers=5, seconds=1, faults=[], shrink=False))
    counts = Counter(victim for run in lasting_runs for victim in run.plan.victims)
    assert [name for name, _ in counts.most_common(2)] == [leader, successor]
    assert counts[leader] >= 15 and len(counts) > 2


def test_client_is_never_a_victim_and_does_not_count(lasting_runs):
    class Proxy(Alone, Caller):
        """A server that also sends requests."""

    peers = {"a": Alone, "b": Proxy, "x": Caller}
    assert all(down_storm(seed, peers=peers, seconds=1) for seed in range(20))
    assert {run.plan.victims for run in lasting_runs} == {("a",), ("b",)}
    with pytest.raises(ValueError, match="down=2 would leave none of the 2 peers running, not counting clients"):
        down_storm(0, peers=peers, down=2)


@pytest.mark.parametrize("options", [{}, {"deep": True}, {"retries": True, "settled": always}])
def test_protocol_that_needs_every_peer_is_told_to_omit_down(options):
    result = down_storm(0, NeedsAll, **options)
    (kill,) = result.smallest.actions
    assert result.shrunk().harm == (
        f"no new request was answered within 60 virtual seconds, while {kill.peer} stayed down\n"
        "If your protocol needs every peer, omit down=."
    )
    assert result.smallest.peers == 3 and "def always" not in str(result).partition("as a script")[0]
    assert pickle.loads(pickle.dumps(result)).shrunk().harm == result.shrunk().harm
    assert eval(result.replay_line.removeprefix("groupkit.")).harm == result.harm
    with pytest.raises(TimeoutError, match="no new request was answered"):
        in_a_cell(result, globals())


def test_cell_of_a_stalled_run_ends_normally_once_the_protocol_is_fixed():
    result = down_storm(0, NeedsAll, retries=True)
    fixed = type("Cell", (), {"cell": result.cell.replace("node=NeedsAll", "node=Alone")})
    violations, _ = in_a_cell(fixed, globals())
    assert not violations


class FailsLate(Alone):
    def on_client_request(self, request, value):
        assert self.now < 12
        self.answer(request)


def test_cell_repeats_an_error_that_only_a_final_request_causes():
    result = down_storm(0, FailsLate, seconds=10, faults=["partition"], settled=always)
    assert "AssertionError" in result.harm and not result.unsettled
    with pytest.raises(Exception, match="on_client_request raised AssertionError"):
        in_a_cell(result, globals())


@pytest.mark.parametrize(("peers", "down", "has_majority"), [(2, 1, False), (3, 1, True), (4, 2, False), (5, 2, True)])
def test_report_says_if_no_majority_was_left(peers, down, has_majority):
    harm = down_storm(0, NeedsAll, peers=peers, down=down, shrink=False).harm
    assert "omit down=" in harm and ("No majority" not in harm) == has_majority


def test_settled_receives_only_the_live_nodes():
    result = down_storm(0, Alone, requests=None, settled=lambda nodes: len(nodes) == 3)
    assert result.unsettled and not result.unknown
    assert "did not become true within 60 virtual seconds after the last fault, while" in result.harm
    assert "no new request" not in result.cell and "when().holds(" in result.cell


@pytest.mark.parametrize(
    "settled",
    [
        lambda nodes: all(nodes[name] for name in "abc"),
        lambda nodes: nodes[2],
        lambda nodes: all({node.id: node for node in nodes}[name] for name in "abc"),
    ],
)
def test_settled_that_looks_up_a_dead_node_has_no_verdict(settled):
    result = down_storm(0, Alone, settled=settled)
    assert not result and result.unknown and "it receives only the live nodes" in result.harm


def test_victims_are_not_blamed_if_the_protocol_never_answers():
    assert down_storm(0, Silent, settled=always)
    result = down_storm(0, Silent)
    assert result.shrunk().harm == "no new request was answered within 60 virtual seconds"


@pytest.mark.parametrize("node", NEED_A_DEAD_PEER)
def test_each_bug_that_needs_a_dead_peer_is_found(node):
    assert any("stayed down" in storm_over(node, seed, down=1, seconds=5).harm for seed in range(3))


@pytest.mark.parametrize(
    ("options", "error", "text"),
    [
        ({"requests": None}, TypeError, "down=1 checks progress, so it requires settled= or requests="),
        ({"races": True}, TypeError, "down=1 cannot be combined with races=True"),
        ({"setup": always}, TypeError, "down=1 cannot be combined with setup="),
        ({"node": None, "requests": None}, TypeError, "down=1 applies only to your own protocols"),
        ({"down": True}, TypeError, "down is a whole number"),
        ({"down": -1}, ValueError, "down is a whole number"),
    ],
)
def test_impossible_down_is_refused(options, error, text):
    with pytest.raises(error, match=text):
        down_storm(0, **{"node": Alone, **options})
