"""Tests how diverging histories are drawn, and how their lost writes are counted.

The expected values come from what the live peers have applied (see ``split_brain_runs``), or from strong reads.
"""

import json
import re
import subprocess
from itertools import pairwise
from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Rules, Timeline, run, textbook
from groupkit.pictures.figure.commit_lane import GroupLine
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.shapes import Line
from groupkit.pictures.static import still
from groupkit.timeline.content.chart import content_of
from tests.page import JS, node
from tests.plot.drawn import figure_shapes, labels
from tests.timeline.eventful_runs import QUICK
from tests.timeline.headlines import first_line
from tests.timeline.split_brain_runs import CASES, NeedsTwoCopies, played

ONE = Counter.Increment(1)


@pytest.mark.further
@pytest.mark.parametrize(("kind", "seed"), CASES)
def test_plot_draws_each_side_of_a_split_brain_as_one_line_with_its_peers_and_commit_index(kind, seed):
    split = played(kind, seed)
    whole, (second_poll, _) = split.timeline, split.ledger[1]
    for timeline in whole, split.during, whole.last(whole.end - second_poll + 0.001):
        commits = content_of(timeline, timeline.start, timeline.end).commits
        polls = [poll for poll in split.ledger if poll[0] > timeline.start]
        assert polls and commits.branches
        for time, peers in polls:
            histories = {
                frozenset(name for name in peers if peers[name] == state): state[0] for state in peers.values()
            }
            branches = [one for one in commits.branches if one.start <= time < one.end]
            lines = {frozenset(one.peers_at(time)): one.line.at(time) for one in branches}
            others = frozenset(peers).difference(*lines)
            assert {**lines, others: commits.group.at(time)} == histories
            if kind != "bonded":
                assert others.issuperset(split.winners)
            elif timeline is split.during:
                assert commits.group.at(time) == max(histories.values())
            else:
                _, at_last = split.ledger[-1]
                assert {at_last[name][0] for name in others} == {max(index for index, _ in at_last.values())}


@pytest.mark.further
@pytest.mark.parametrize(("kind", "seed"), CASES)
def test_split_brain_plot_has_one_arrow_per_losing_side_and_its_commit_line_drops_nowhere_else(kind, seed):
    split = played(kind, seed)
    timeline = split.timeline
    commits = content_of(timeline, 0, timeline.end).commits
    assert timeline.commands(details=True).applied.tolist() == split.applied
    assert len(commits.falls) == len(split.losers) and sum(fall.lost for fall in commits.falls) == sum(split.lost)
    for time, (before, after) in zip(commits.group.times[1:], pairwise(commits.group.values)):
        assert after > before or (kind == "bonded" and abs(time - commits.falls[0].time) < 0.1)
    counts = [text for text in labels(figure_shapes(timeline)) if re.match(r"\d+ .*lost", text)]
    assert sorted(int(text.split()[0]) for text in counts) == sorted(fall.lost for fall in commits.falls)
    assert 0 < len(re.findall(r">\d+ (?:writes )?lost<", still(timeline))) <= len(commits.falls)
    cause = {
        "two copies": f"{split.old} committed without a majority (2 of 5 peers)",
        "voters": "had majorities of different voters",
        "bonded": "each side commits",
    }.get(kind, "committed without a majority (1 of 5 peers)")
    assert cause in first_line(timeline)
    if kind == "new election":
        assert f"the log of {split.during.leadership().leader.iloc[-1]} won" in first_line(timeline)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("kind", "seed"), [case for case in CASES if "bonded" not in case.values])
def test_plot_labels_the_losing_side_of_a_split_brain_as_a_separate_history_and_not_as_lagging(kind, seed):
    split = played(kind, seed)
    timeline, (start, _) = split.during, split.ledger[-4]
    figure = labels(figure_shapes(timeline, start))
    losers = {name for side in split.losers for name in side}
    assert not [text for text in figure if text.endswith("behind") and losers.intersection(re.split(r"\W", text))]
    named = {text.partition("history of ")[2] for text in figure if re.match("(lost|old) history of ", text)}
    assert named and named <= {", ".join(sorted(side)) for side in split.losers}


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("kind", "seed"), CASES)
def test_surviving_history_is_drawn_solid_and_lost_histories_are_dashed(kind, seed):
    lines = [shape for shape in figure_shapes(played(kind, seed).timeline) if isinstance(shape, Line)]
    assert {line.dashed for line in lines if isinstance(line, GroupLine)} == {False}
    others = [line for line in lines if not isinstance(line, GroupLine) and line.colour.startswith("leader")]
    assert others and all(line.dashed for line in others)


TOOLTIPS = """
import { readFileSync } from "node:fs";
import { describeCommit } from "$JS/chart/panel.js";
import { Store } from "$JS/run/store.js";
const [frame, times] = JSON.parse(readFileSync(0));
const store = new Store({ on() {}, send() {} });
store.receive(frame);
console.log(JSON.stringify(times.map((time) => describeCommit(store, time))));
"""


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_commit_tooltip_names_only_peers_that_have_the_entry_during_a_split_brain(seed):
    split = played("two copies", seed)
    command = [node().args[0], "--input-type=module", "-e", TOOLTIPS.replace("$JS", JS.as_uri())]
    question = json.dumps([whole_run(split.during), [time for time, _ in split.ledger]])
    tips = json.loads(subprocess.check_output(command, input=question, encoding="utf-8"))
    for tip, (_, peers) in zip(tips, split.ledger, strict=True):
        index, entries = peers[split.winners[0]]
        _, newest = entries[-1]
        assert tip.startswith(f"Index {index}: ") and newest in tip
        assert set(tip.partition("had reached ")[2].split(", ")) <= set(split.winners)


async def agrees_with_a_read(cluster, peer):
    value = (await cluster[peer].group.query(Counter.Value())).result
    calls = cluster.timeline.commands(details=True)
    assert calls.applied.sum() == (calls.outcome == "committed").sum() == value
    return value


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("fault", ["kill", "isolate", "freeze"])
def test_write_that_a_strong_read_misses_counts_as_lost_even_if_a_copy_remains(fault, seed):
    async def main():
        async with Cluster(3, machine=Counter, seed=seed, strict=False, config=ConsensusConfig(**QUICK)) as cluster:
            old = await cluster.when().leader_elected()
            others = [peer.id for peer in cluster if peer.id != old]
            for _ in range(seed + 1):
                await cluster[old].group.execute(ONE)
            getattr(cluster, fault)(old)
            cluster.kill(*others)
            cluster.restart(others, wipe=True)
            await cluster.clock.advance(5)
            await cluster[others[0]].group.query(Counter.Value(), consistency="weak")
            assert set(cluster.timeline.commands().outcome) == {"committed"}
            assert await agrees_with_a_read(cluster, others[seed % 2]) == 0
            assert "restarted with empty disks" in first_line(cluster.timeline)
            cluster.kill(*(peer for peer in cluster if peer.alive))
            cluster.heal()
            cluster.restart([old, others[0]])  # only the peer with the copy can win
            await cluster.clock.advance(5)
            assert await agrees_with_a_read(cluster, old) == seed + 1

    run(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("small", "large"), [(3, 0), (2, 4), (4, 2)])
def test_read_under_bonded_quorum_marks_the_writes_of_a_crashed_side_as_lost(small, large):
    async def main():
        async with Cluster(5, machine=Counter, seed=1, quorum="bonded", config=ConsensusConfig(**QUICK)) as cluster:
            await cluster.clock.advance(3)
            cluster.partition({"a", "b"})
            await cluster.clock.advance(5)
            for name in "a" * small + "c" * large:
                await cluster[name].group.execute(ONE)
            await cluster["c"].group.query(Counter.Value())
            assert set(cluster.timeline.commands().outcome) == {"committed"}, "either side may still win"
            cluster.kill("a", "b")
            assert await agrees_with_a_read(cluster, "c") == large
            assert "the only copies are on a and b" in first_line(cluster.timeline)
            cluster.kill("c", "d", "e")
            cluster.restart(["a", "b"])
            await cluster.clock.advance(5)
            assert await agrees_with_a_read(cluster, "a") == small

    run(main)


def test_writes_of_an_old_leader_stay_unapplied_if_reads_at_a_newer_leader_miss_them():
    async def main():
        options = {"rules": Rules().without("joint_consensus"), "config": ConsensusConfig(**QUICK), "strict": False}
        async with Cluster(3, machine=Counter, seed=1, **options) as cluster:
            old = await cluster.when().leader_elected()
            reader = next(peer.id for peer in cluster if peer.id != old)
            added = [cluster.add_peer().id for _ in range(2)]
            await cluster[old].group.execute(ONE)
            await cluster.clock.advance(2)
            cluster.partition({old, *added})
            await cluster[old].group.change_voters(add=added)
            await cluster.clock.advance(3)
            for _ in range(3):
                assert await agrees_with_a_read(cluster, reader) == 1
                await cluster[old].group.execute(ONE)
                assert cluster.timeline.commands(details=True).applied.sum() == 1

    run(main)


def test_stale_read_at_a_former_leader_does_not_mark_a_write_as_lost():
    async def main():
        rules = Rules().without("read_index", "check_quorum")
        async with Cluster(3, machine=Counter, seed=1, rules=rules, strict=False) as cluster:
            old = await cluster.when().leader_elected()
            cluster.isolate(old)
            await cluster.clock.advance(8)
            await cluster[cluster.leader()].group.execute(ONE)
            cluster.kill(*(peer for peer in cluster if peer.id != old))
            assert await cluster[old].group.query(Counter.Value()) == 0
            assert cluster.timeline.commands(details=True).applied.tolist() == [1]

    run(main)


@pytest.mark.further
@pytest.mark.parametrize("seed", range(3))
def test_headline_explains_the_largest_of_several_losses_and_does_not_count_reads_as_lost(seed, tmp_path):
    class ForgetsItsLog(textbook.Raft):
        durable = ("term", "vote")

    async def main():
        losses = []
        async with Cluster(3, node=ForgetsItsLog, seed=seed) as cluster:
            for seconds, wipe in zip(Random(seed).sample([0.4, 0.8, 1.6], 3), [False, True, False]):
                await cluster.clock.advance(2)
                with cluster.client(every=0.1, peer=cluster.leader(), reads=0.5, query=("get", "x")):
                    await cluster.clock.advance(seconds)
                await cluster.clock.advance(0.2)
                log = cluster[cluster.leader()].node.log
                losses.append((sum(command != ("get", "x") for _, command in log), wipe))
                cluster.kill(*cluster)
                cluster.restart(list("abc"), wipe=wipe)
            cluster.timeline.save(tmp_path / "run.jsonl.gz")
            return losses, cluster.timeline

    losses, timeline = run(main)
    total, (largest, wipe) = sum(count for count, _ in losses), max(losses)
    for one in timeline, Timeline.load(tmp_path / "run.jsonl.gz"):
        assert first_line(one).startswith(f"{total} acknowledged writes were lost, {largest} of them at ")
        assert ("empty disks" in first_line(one)) == wipe
        assert (one.commands().outcome == "reverted").sum() == total


def test_figure_shows_no_lagging_peer_after_all_peers_lose_writes_in_a_power_cut():
    async def main():
        async with Cluster(3, machine=Counter, seed=1, strict=False) as cluster:
            for peer in cluster:
                cluster.unsynced_disk(peer, 2)
            with cluster.client():
                await cluster.clock.advance(8)
            cluster.kill(*cluster)
            await cluster.clock.advance(2)
            cluster.restart(list("abc"))
            await cluster.clock.advance(20)
            return cluster.timeline

    shapes = figure_shapes(run(main))
    assert not [text for text in labels(shapes) if text.endswith(("behind", "down"))]
    assert all(isinstance(shape, GroupLine) for shape in shapes if isinstance(shape, Line) and shape.colour == "idle")


def test_restart_from_a_snapshot_draws_no_spike_in_the_peers_commit_line(story):
    s = story("abc").everybody(1, "a").at(1).committed(50).at(2).state("c", "down", 1).at(3).committed(90, "ab")
    s.at(5).state("c", "follower", 1).committed(40, "c").at(5.02).committed(90, "c").at(10)
    (lag,) = (shape for shape in figure_shapes(s.timeline) if type(shape) is Line and shape.colour == "idle")
    assert len({y for _, y in lag.points}) == 2, "only the indexes 50 and 90"


@pytest.mark.parametrize(("kind", "seed"), [case for case in CASES if "two copies" in case.values])
def test_plot_draws_a_loss_of_writes_at_the_end_of_the_losing_branch_if_that_is_within_a_second(kind, seed):
    split = played(kind, seed)
    content = content_of(split.timeline, 0, split.timeline.end)
    (fall,), (branch,), (bar,) = content.commits.falls, content.commits.branches, content.drawn_writes()
    lost = content.writes[0].end
    (deposed,) = split.timeline.leadership().query(f"leader == '{split.old}' and start < {lost}").end
    assert fall.time == bar.end == next(time for time in (branch.end, deposed, lost) if time - lost <= 1)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 1)) for seed in range(12)])
def test_deposed_leader_that_commits_gets_its_own_line_even_if_the_other_side_writes_nothing(seed):
    async def main():
        async with Cluster(5, node=NeedsTwoCopies, seed=seed, strict=False) as cluster:
            await cluster.clock.advance(2)
            old, polls = cluster.leader(), []
            side = sorted([str(old), next(str(peer.id) for peer in cluster if peer.id != old)])
            with cluster.client(every=0.2, peer=old):
                await cluster.clock.advance(1)
                cluster.partition(set(side))
                for _ in range(4):
                    await cluster.clock.advance(1)
                    polls.append((cluster.clock.now, cluster[old].node.committed))
            shared = len(cluster[cluster.leader()].node.log)
            if seed % 2:
                cluster.heal()
            await cluster.clock.advance(0.5)
            with cluster.client(every=0.2, peer=cluster.leader()):
                await cluster.clock.advance(1)
            return f"lost history of {', '.join(side)}", shared, polls, cluster.timeline

    text, shared, polls, whole = run(main)
    for timeline in whole, whole.last(4.6):
        commits = content_of(timeline, timeline.start, timeline.end).commits
        (branch,), (fall,) = commits.branches, commits.falls
        assert commits.group.values == sorted(commits.group.values) and fall.after == shared
        for time, index in polls:
            assert (branch.line.at(time), commits.group.at(time)) == (index, shared)
    assert text in labels(figure_shapes(whole)) and f">{text}<" in still(whole)


async def bonded_split(seed, turns):
    """Lets the sides of a partition take turns to write until they are ahead.

    Returns the commit indexes of a and c after each turn, and the timeline.
    """
    async with Cluster(5, machine=Counter, seed=seed, quorum="bonded", config=ConsensusConfig(**QUICK)) as cluster:
        await cluster.clock.advance(3)
        await cluster["a"].group.execute(ONE)
        await cluster.clock.advance(1)
        cluster.partition({"a", "b"})
        await cluster.clock.advance(3)
        polls = []
        for turn, name in enumerate(turns):
            for _ in range(8 if turn else 4):
                await cluster[name].group.execute(ONE)
                await cluster.clock.advance(0.4)
            polls.append((cluster.clock.now - 0.01, {name: int(cluster[name].group.committed()) for name in "ac"}))
        cluster.heal()
        await cluster.clock.advance(5)
        return polls, cluster.timeline


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("turns", ["ac", "ca", "aca", "cacac"])
def test_sides_of_a_split_brain_keep_their_own_lines_when_they_overtake_each_other(turns, seed):
    polls, timeline = run(lambda: bonded_split(seed, turns))
    *_, thin, bold = turns
    commits = content_of(timeline, 0, timeline.end).commits
    branch = commits.branches[0]
    for time, indexes in polls:
        assert (branch.line.at(time), commits.group.at(time)) == (indexes[thin], indexes[bold])
        assert branch.peers_at(time) == set({"a": "ab", "c": "cde"}[thin])
    assert branch.line.values == sorted(branch.line.values)


def test_main_commit_line_is_labelled_with_its_peers_if_it_follows_the_losing_side_of_a_split_brain():
    async def main():
        async with Cluster(5, machine=Counter, seed=1, quorum="bonded", config=ConsensusConfig(**QUICK)) as cluster:
            await cluster.clock.advance(3)
            cluster.partition({"a", "b"})
            with cluster.client(every=0.2, peer="a"):
                await cluster.clock.advance(8)
            cluster.kill("a", "b")
            await cluster["c"].group.query(Counter.Value())
            await cluster.clock.advance(3)
            return cluster.timeline

    timeline = run(main)
    assert "history of a, b" in labels(figure_shapes(timeline)) and ">history of a, b<" in still(timeline)


@pytest.mark.further
@pytest.mark.parametrize(("seconds", "bars"), [(0.01, 1), (0.5, 2)])
def test_term_is_drawn_as_one_bar_unless_its_interruption_is_long_enough_to_see(seconds, bars):
    async def main():
        async with Cluster(3, machine=Counter, seed=1) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster.clock.advance(5)
            cluster.isolate(leader)
            await cluster.clock.advance(seconds)
            cluster.heal()
            await cluster.clock.advance(5)
            return f"{leader} leads term 1", cluster.timeline

    text, timeline = run(main)
    assert labels(figure_shapes(timeline)).count(text) == bars
    assert still(timeline).count(f'"middle">{text}<') == bars


CIRCLES = """
import { readFileSync } from "node:fs";
import { SpaceTimePanel } from "$JS/spacetime/spacetime.js";
import { Store } from "$JS/run/store.js";
const [store, circles] = [new Store({ on() {}, send() {} }), []];
store.receive(JSON.parse(readFileSync(0)));
const context = new Proxy({}, { get: (_, name) => (x) => name === "arc" && circles.push(x) });
const axis = { start: 0, now: 10, clip: () => null, x: (time) => time };
SpaceTimePanel.prototype.drawLanes.call({ axis, store, lanes: new Map([["b", 1], ["c", 2]]) }, context, {});
console.log(JSON.stringify(circles));
"""


@pytest.mark.further
def test_spacetime_panel_draws_no_restart_circle_for_a_peer_that_leaves_while_it_is_down(story):
    s = story("abc").everybody(1, "a").at(1).state("b", "down", 1).state("c", "down", 1)
    s.at(2).state("b", "follower", 1).at(3).row("leave", "c").at(10)
    command = [node().args[0], "--input-type=module", "-e", CIRCLES.replace("$JS", JS.as_uri())]
    circles = subprocess.check_output(command, input=json.dumps(whole_run(s.timeline)), encoding="utf-8")
    assert json.loads(circles) == [2]
