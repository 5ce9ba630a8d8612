"""Tests what lesson 14 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit import Counter, schedules
from tests.helpers import INC, led, others, virtual
from tests.notebooks.clicking_student import clicking_student
from tests.notebooks.student import Student, lesson, says


async def succeeds(cluster, call):
    """Advances the clock by a minute, and returns whether the future ``call`` has succeeded."""
    await cluster.clock.advance(60)
    return not call.cancel() and call.exception() is None


@pytest.mark.further
@virtual
async def test_lesson_14_new_peer_receives_the_log_as_an_observer_until_it_is_added_as_a_voter():
    says(14, "It receives the log, but it has no vote yet")
    student = Student(14)
    await student.run("cluster = Cluster(3")
    for _ in range(2):
        assert (await student.run("add_peer(")).endswith("the role of d: observer\n")
        assert student.shown["d"].group.committed() == student["group"].committed() >= 5
        for _ in range(2):
            assert (await student.run("add_voter(")).endswith("voters: a b c d\n")


@pytest.mark.further
@pytest.mark.parametrize("stopped, voters", [("c", "a b c"), ("d", "")])
@virtual
async def test_lesson_14_joint_entry_is_committed_after_stopping_the_new_voter_but_not_the_old_one(stopped, voters):
    says(14, "Then click on one of the peers to stop it, and press *Play*")
    student = Student(14)
    await student.run("at_leader = ")
    student.shown.kill(stopped)
    await student.shown.clock.advance(10)
    assert student.shown.timeline.voters().query("peer == 'a'")["before"].iloc[-1] == voters


@pytest.mark.further
@virtual
async def test_lesson_14_counting_only_connected_peers_loses_the_commits_of_one_side():
    says(14, "one side could lose committed commands after the repair")
    cluster, _ = await led(5, quorum="bonded")
    cluster.partition({"a", "d"})
    await cluster.clock.advance(20)
    for name in "ab":
        await cluster[name].group.execute(INC(1))
    reverted = [cluster[name].group.when().committed().reverted() for name in "ab"]
    cluster.heal()
    await cluster.clock.advance(20)
    assert sorted(wait.cancel() for wait in reverted) == [False, True]


@pytest.mark.further
@virtual
async def test_lesson_14_dashboard_shows_a_dead_voter_and_its_replacement_through_joint_consensus():
    says(14, "kills `b`", "`d`, has joined as an observer")
    student = Student(14)
    for _ in range(2):
        await student.run("damaged_cluster()\nDashboard")
        shown = student.shown
        assert [peer.id for peer in shown if not peer.alive] == ["b"] and shown.leader() == "a"
        assert shown["d"].group.role() == "observer" and [*shown["a"].group.voters()] == [*"abc"]

        await student.run("await replace(damaged")
        assert [*student.shown["a"].group.voters()] == [*"acd"]

        says(14, "as soon as the leader `a` has appended the entry with both lists", "a majority of only the new list")
        await student.run("at_leader = ")
        await student.run("reveal_joint")
        paused = student.shown
        assert paused.clock.paused and [len(paused[name].node.log) for name in "acd"] == [2, 1, 1]
        assert paused.timeline.voters().query("peer == 'a'")["before"].iloc[-1] == "a b c"
        paused.cut("a", "c")
        await paused.clock.advance(0.2)
        assert len(paused["d"].node.log) == 2 and paused["a"].node.committed == 1
        paused.heal()
        await student.run("resume(3)")
        voters = student.shown.timeline.voters().query("peer == 'a'")
        assert [*zip(voters["before"], voters["voters"])] == [("", "a b c"), ("a b c", "a c d"), ("", "a c d")]


@pytest.mark.further
@virtual
async def test_lesson_14_dashboard_shows_a_leadership_transfer_among_five_peers():
    says(14, "transfers the leadership from `d` to `a`", "the cluster was without a leader for less than 0.1 s")
    student = Student(14)
    for _ in range(2):
        await student.run("# d is elected")
        old, new = student.shown.timeline.leadership().itertuples()
        assert (old.leader, new.leader) == ("d", "a") and 0 < new.start - old.end < 0.1
        assert [peer.alive for peer in student.shown] == [True] * 5


@pytest.mark.further
@pytest.mark.parametrize("removes", [True, False])
@virtual
async def test_lesson_14_group_survives_a_second_failure_only_if_the_dead_voter_was_removed(removes):
    says(14, "A majority of four voters is three, and only three are running")
    cluster, leader = await led()
    group, (dead, second) = cluster[leader].group, others(cluster, leader)
    cluster.kill(dead)
    await group.add_voter(cluster.add_peer())
    if removes:
        await group.remove_voter(dead)
    cluster.kill(second)
    assert await succeeds(cluster, group.execute(INC(1))) == removes


@pytest.mark.further
@virtual
async def test_lesson_14_commits_can_stall_unless_a_new_voter_catches_up_first():
    says(14, "nothing could be committed until the new peer had received the whole log")
    assert "commit nothing" in (await schedules.newcomers_catch_up.play()).harm
    assert not (await schedules.newcomers_catch_up.play(rule=True)).harm


@pytest.mark.further
@virtual
async def test_lesson_14_rolling_update_needs_fewer_leadership_transfers_if_the_new_leader_is_already_updated():
    says(14, "fewer transfers are then needed")

    async def transfers(heirs):
        cluster, _ = await led(5)
        await cluster["a"].group.transfer_leadership("a")
        first_term = cluster["a"].group.term()
        for peer, heir in zip("abcde", heirs):
            if cluster.leader() == peer:
                await cluster[peer].group.transfer_leadership(heir)
            await lesson(14)["update"](cluster, peer)
        return cluster["a"].group.term() - first_term

    assert (await transfers("baaaa"), await transfers("bcdea")) == (2, 5)


@pytest.mark.further
@pytest.mark.parametrize("rule, of_b_and_c", [(False, ("bcd", 101)), (True, ("abcd", 1))])
@virtual
async def test_lesson_14_membership_bug_of_2015_commits_the_stated_voters_and_values_on_each_side(rule, of_b_and_c):
    says(14, "which removes `a`, and then `+100`", "`+e` and `+10` instead", "is not allowed to remove `a`")
    says(14, "Neither entry reached `d`, so `d` and `e` elected `a` again")
    cluster = (await schedules.own_term_before_change.play(rule=rule)).cluster
    assert cluster["a"].group.is_leader() and 2 not in [term for term, _ in cluster["d"].node.log]
    assert [cluster[name].group.leader() for name in "ade"] == ["a"] * 3
    for peer in cluster:
        value = (await peer.group.query(Counter.Value(), "weak")).result
        assert ("".join(peer.group.voters()), value) == (of_b_and_c if peer.id in "bc" else ("abcde", 11))


@pytest.mark.further
@pytest.mark.parametrize("d_has_it", [True, False])
@virtual
async def test_lesson_14_old_leader_can_win_again_only_if_the_deciding_voter_lacks_the_new_leaders_entry(d_has_it):
    says(14, "If `d` receives it, `d` refuses to vote for `a`", "If `d` does not receive it, `a` can still win")
    cluster = schedules.own_term_before_change.cluster(rule=True)

    async def wins(name):
        for _ in range(3):
            cluster.timeout_now(name)
            await cluster.clock.advance(1)
            if cluster[name].group.is_leader():
                return True
        return False

    assert await wins("a")
    await cluster["a"].group.execute(INC(1))
    await cluster.clock.advance(1)
    cluster.partition({"a", "e"}, {"b", "c", "d"})
    adding = cluster["a"].group.add_voter("e")
    assert await wins("b")
    if d_has_it:
        await cluster["b"].group.execute(INC(1))
    cluster.partition({"a", "d", "e"}, {"b", "c"})
    await cluster.clock.advance(1)
    assert await wins("a") != d_has_it
    adding.cancel()


@pytest.mark.further
@virtual
async def test_lesson_14_two_of_five_peers_cannot_change_the_voters_and_may_lack_a_committed_command():
    says(14, "`change_voters` never succeeds", "Each removal needs a majority", "by the three dead servers alone")
    cluster, leader = await led(5)
    left = others(cluster, leader)[:2]
    dead = others(cluster, *left)
    cluster.partition(left, dead)
    await cluster[leader].group.execute(INC(1))
    for name in dead:
        cluster.kill(name)
    await cluster.clock.advance(1)
    cluster.heal()
    group = cluster[left[0]].group
    assert not await succeeds(cluster, group.change_voters(add=[cluster.add_peer() for _ in dead], remove=dead))
    assert not await succeeds(cluster, group.remove_voter(dead[0]))
    assert (await group.query(Counter.Value(), "weak")).result == 0


@pytest.mark.further
@virtual
async def test_lesson_14_dashboard_shows_the_lists_of_voters_of_two_successive_leaders():
    says(14, "Only `a` and `e` have the new list of voters", "Its list of voters is `b`, `c`, `d`")
    student = Student(14)
    await student.run("show_two_changes()")
    assert ["".join(peer.group.voters()) for peer in student.shown] == ["abcde", "bcd", "abcd", "abcd", "abcde"]
    assert student.shown.clock.paused and not student.shown.violations


@pytest.mark.further
def test_lesson_14_committed_command_stays_in_the_logs_until_recover_and_play_discard_it():
    says(14, "Press *Recover* and then *Play*", "Their `+100` is crossed out, although it was committed")

    def holders():
        return [peer.id for peer in student.shown if INC(100) in [command for _, command in peer.node.log]]

    with clicking_student(14) as student:
        student.run(0)
        student.run(student.position_of("schedule.play()"))
        end = student.shown.clock.now
        student.read()
        assert holders() == ["b", "c"] and student.shown.clock.now == end

        student.notebook.click("student.send({'do': 'recover'}); student.send({'do': 'resume'})")
        student.notebook.read(3)
        assert holders() == [] and student.shown.clock.now == pytest.approx(end + 3, abs=0.1)


@pytest.mark.further
@pytest.mark.parametrize("cell", ["show_two_changes", "schedule.play()"])
def test_lesson_14_clock_of_a_scripted_run_stops_by_itself_five_seconds_after_each_press_of_play(cell):
    with clicking_student(14) as student:
        student.run(0)
        student.run(student.position_of(cell))
        start = student.shown.clock.now
        for presses in 1, 2:
            student.click({"do": "recover"}, {"do": "resume"})
            assert student.shown.clock.paused and student.shown.clock.now == pytest.approx(start + 5 * presses)
