"""Tests the effect of each click in a dashboard, and the line of Python that *Copy as cell* writes for it.

The expected lines are written by hand. Some tests also run the lines on a second cluster, and compare the faults.
"""

import pytest

from groupkit import Cluster, Counter, KeyValue, NoOp, Register, StateMachine, run
from groupkit.codegen.source_writer import written
from groupkit.machines import example_command
from groupkit_widgets.dashboard.actions import Actions
from groupkit_widgets.dashboard.copied_cell.whole_run import cell_of
from groupkit_widgets.dashboard.group_actions import VERBS
from groupkit_widgets.dashboard.machines import MACHINES
from tests.widgets.dashboard.copies import calls_in, code_of_click, copy_from


def run_on_five_peers(what, **options):
    async def main():
        cluster = Cluster(5, **{"machine": Counter, **options})
        await cluster.when().leader_elected()
        return await what(cluster, Actions())

    return run(main, seed=5)


@pytest.mark.parametrize(
    ("verb", "args", "line"),
    [
        ("kill", ["a"], "again.kill('a')"),
        ("restart", ["a", True], "again.restart('a', True)"),
        ("cut", ["a", "b", True], "again.cut('a', 'b', True)"),
        ("heal", [], "again.heal()"),
        ("partition", [["c", "a"]], "again.partition(['a', 'c'])"),
    ],
)
def test_clicked_fault_follows_an_advance_only_if_time_has_passed(verb, args, line):
    async def what(cluster, actions):
        await cluster.clock.advance(0.001)
        for _ in range(2):
            actions.do(cluster, {"do": "verb", "verb": verb, "args": args})
        lines = cell_of(cluster).splitlines()
        first = lines.index(line)
        assert lines[first - 1].startswith("await again.clock.advance(") and lines[first + 1] == line

    run_on_five_peers(what)


def test_dashboard_click_cannot_call_a_cluster_method_outside_the_allowlist():
    async def what(cluster, actions):
        with pytest.raises(ValueError, match="not 'close'"):
            actions.do(cluster, {"do": "verb", "verb": "close", "args": []})

    run_on_five_peers(what)
    assert "drop" not in VERBS and "at" not in VERBS


def test_clicks_set_the_pace_and_pause_step_and_resume_the_clock():
    async def what(cluster, actions):
        actions.do(cluster, {"do": "pace", "pace": 0.1})
        assert cluster.clock.pace == 0.1
        actions.do(cluster, {"do": "pause"})
        before = cluster.clock.now
        actions.do(cluster, {"do": "step"})
        await cluster.clock.step()
        assert cluster.clock.now > before
        actions.do(cluster, {"do": "pace", "pace": -1})
        actions.do(cluster, {"do": "resume"})
        assert cluster.clock.pace == float("inf") and not cluster.clock.paused

    run_on_five_peers(what)


def test_clicks_set_and_reset_the_latency_and_loss_of_a_link():
    async def what(cluster, actions):
        actions.do(cluster, {"do": "tune", "a": "a", "b": "b", "name": "latency", "value": [0.1, 0.2]})
        actions.do(cluster, {"do": "tune", "a": "a", "b": "b", "name": "loss", "value": 0.5})
        assert cluster.link("b", "a").latency == pytest.approx((0.1, 0.2)) and cluster.link("a", "b").loss == 0.5
        actions.do(cluster, {"do": "tune", "a": "a", "b": "b", "name": "plain", "value": None})
        assert cluster.link("b", "a").latency == pytest.approx((0.010, 0.015)) and cluster.link("a", "b").loss == 0
        assert cluster.view()["wires"] == {}

    run_on_five_peers(what)


@pytest.mark.parametrize("machine", [Counter, KeyValue, NoOp, Register])
def test_write_click_commits_an_example_command_for_each_built_in_state_machine(machine):
    async def what(cluster, actions):
        actions.do(cluster, {"do": "write", "peer": None})
        actions.do(cluster, {"do": "write", "peer": "a"})
        await cluster["a"].group.when().committed().reaches(2)
        assert not cluster.violations

    run_on_five_peers(what, machine=machine)
    assert machine.__name__ in MACHINES
    command = example_command(MACHINES[machine.__name__], 4)
    assert eval(written(command), {"Counter": Counter, "KeyValue": KeyValue, "Register": Register}) == command


def test_write_click_raises_type_error_if_the_state_machine_has_no_example_command():
    class Mine(StateMachine):
        def apply(self, command, ctx):
            pass

    async def what(cluster, actions):
        with pytest.raises(TypeError, match=r"no example command for Mine: call group\.execute\(command\)"):
            actions.do(cluster, {"do": "write", "peer": "a"})

    run_on_five_peers(what, machine=Mine)
    assert "Mine" not in MACHINES


def test_write_click_raises_lookup_error_if_every_peer_is_down():
    async def what(cluster, actions):
        for peer in cluster:
            cluster.kill(peer)
        with pytest.raises(LookupError, match="every peer is down"):
            actions.do(cluster, {"do": "write", "peer": None})

    run_on_five_peers(what)


def test_clicks_start_random_faults_with_a_seed_and_end_them_with_a_full_recovery():
    async def what(cluster, actions):
        reported = code_of_click(actions, cluster, {"do": "verb", "verb": "random_faults", "args": [3]})
        assert reported == "again.random_faults(3)" and cluster.view()["random_faults"] == 3
        await cluster.clock.advance(20)
        reported = code_of_click(actions, cluster, {"do": "verb", "verb": "end_random_faults", "args": []})
        assert reported == "again.end_random_faults()"
        assert all(peer.alive and not peer.frozen for peer in cluster)
        assert not cluster.view()["wires"] and not cluster.violations
        await cluster.when().converged()

    run_on_five_peers(what)


def test_clicks_align_the_election_timers_and_set_the_latency_of_all_links():
    async def what(cluster, actions):
        reported = [
            code_of_click(actions, cluster, {"do": "verb", "verb": verb, "args": args})
            for verb, args in (("spread_timers", []), ("align_timers", []), ("set_latency", [[0.05, 0.08]]))
        ]
        assert reported == [
            "again.spread_timers()", "again.align_timers()", "again.set_latency((0.05, 0.08))",
        ]  # fmt: skip
        assert cluster.link("c", "d").latency == pytest.approx((0.05, 0.08))
        timers = [peer["timer"][1] for peer in cluster.view()["peers"].values() if peer["timer"]]
        assert len(timers) == 4 and len(set(timers)) == 1
        actions.do(cluster, {"do": "tune", "a": "a", "b": "b", "name": "latency", "value": [0.1, 0.2]})
        actions.do(cluster, {"do": "tune", "a": "a", "b": "b", "name": "plain", "value": None, "latency": [0.05, 0.08]})
        assert cluster.link("a", "b").latency == pytest.approx((0.05, 0.08)), "as the others are now"

    run_on_five_peers(what)


async def click_message_faults(cluster, actions):
    """Delays, duplicates and drops messages at irregular times while paused."""

    def do(what, **more):
        actions.do(cluster, {"do": what, **more})

    await cluster.clock.sleep(4.0)
    for verb, more in (("delay_message", [0.25]), ("duplicate_message", [0.125]), ("drop_message", [])):
        await cluster.clock.sleep(0.3123456789)
        do("write", peer="c")
        await cluster.clock.sleep(0.0051)
        cluster.clock.pause()  # as when the user opens the message's menu
        do("verb", verb=verb, args=[cluster.in_flight()[-1].number, *more])
        cluster.clock.resume()
        do("pause")
        do("step")
        await cluster.clock.step()  # A cell takes another step between the clicks.
        do("verb", verb="drop_message", args=[cluster.in_flight()[0].number])
        do("resume")


def faults_of(cluster):
    return [row[1:] for row in cluster.recorder.rows if row[1] == "fault"]


def test_code_generated_from_clicked_message_faults_affects_the_same_messages_when_rerun():
    async def main():
        cluster = Cluster(5, machine=Counter)
        await click_message_faults(cluster, Actions())
        cell = cell_of(cluster)
        assert sum("has this number only in this exact run" in line for line in calls_in(cell)) == 6
        assert faults_of(await copy_from(cell)) == faults_of(cluster) and len(faults_of(cluster)) == 6

    run(main, seed=5)


def test_click_to_drop_a_message_that_has_already_arrived_raises_lookup_error():
    async def what(cluster, actions):
        number = cluster.recorder.messages[-1][0]
        await cluster.clock.sleep(0.1)
        with pytest.raises(LookupError, match=f"message {number} from . to . has arrived"):
            actions.do(cluster, {"do": "verb", "verb": "drop_message", "args": [number]})

    run_on_five_peers(what)


def test_clicks_add_a_peer_make_it_a_voter_and_transfer_the_leadership_to_it():
    async def what(cluster, actions):
        leader = str(cluster.leader())
        reported = code_of_click(actions, cluster, {"do": "add_peer"})
        assert reported == "again.add_peer('f')"
        reported = code_of_click(actions, cluster, {"do": "members", "method": "add_voter", "peer": "f"})
        assert reported == f"again[{leader!r}].group.add_voter('f')"
        await cluster["f"].group.when().voters_changed()
        actions.do(cluster, {"do": "members", "method": "transfer_leadership", "peer": "f"})
        assert await cluster.when().leader_changed() == "f"
        with pytest.raises(ValueError, match="a widget cannot call 'leave'"):
            actions.do(cluster, {"do": "members", "method": "leave", "peer": "f"})

    run_on_five_peers(what)
