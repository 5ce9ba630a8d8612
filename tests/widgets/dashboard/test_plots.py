"""Tests what a page draws for ``Leadership`` and ``CommitPlot``. The JavaScript runs in Node.js.

The expected values come from the live cluster and the timeline's DataFrames. The expected labels are written by hand.
"""

import json
import math
import random
import re
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Rules, run
from groupkit.textbook import Raft
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.headline import summary_of
from groupkit.timeline.content.role_rows import role_texts, rows_of
from groupkit.timeline.content.roles import MAX_ROLE_CHANGES, roles_of
from groupkit.timeline.recording import Recording
from groupkit_widgets.dashboard import past, static_image, updates
from groupkit_widgets.dashboard.view_traits import WHOLE_RUN
from groupkit_widgets.dashboard.window_image import WindowStill
from tests.page import Page
from tests.widgets.dashboard.plot_shapes import (
    Restless,
    cause_something,
    check_labels,
    committed,
    cut_off,
    new_writer,
    page_of,
    texts_of,
)


def static_image_texts(cluster, half):
    _, image = WindowStill([half]).draw(cluster, WHOLE_RUN, math.inf, "", "whole")
    return list(ElementTree.fromstring(image).itertext())


def check_roles(roles, view, voters, frozen):
    """Compares the roles in a page with the peers and links themselves, without the recording."""
    peers = view["peers"]
    cut = {ends for ends, wire in view["wires"].items() if wire["cut"]}
    awake = {name for name in peers if peers[name]["role"] != "down"} - frozen
    for name, peer in peers.items():
        role = roles[name]
        if name not in awake:
            assert role["kind"] == ("down" if peer["role"] == "down" else "frozen")
            continue

        side = {name}
        for _ in peers:
            side |= {b for a in side for b in peers if (a, b) not in cut}
        assert role["isCutOff"] == (len(side & voters) <= len(voters) / 2)

        near = {other for other in awake if (name, other) not in cut}
        if peer["role"] == "leader":
            assert role["kind"] in ("leads", "believes") and role["term"] == peer["term"]
            if len(near & voters) <= len(voters) / 2:
                assert role["kind"] == "believes"
            if sum(peers[other]["leader"] == name for other in near & voters) > len(voters) / 2:
                assert role["kind"] == "leads"
        elif peer["role"] == "candidate":
            assert role["kind"] == "candidate"
        elif peer["leader"] in (None, name):
            assert role["kind"] in ("waits", "candidate") and role["leader"] is None
        else:
            assert (role["kind"], role["leader"]) == ("follows" if peer["leader"] in near else "waits", peer["leader"])


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 24))])
def test_leadership_rows_agree_with_the_live_cluster_and_the_static_image(seed):
    draw = random.Random(seed)
    size, options = [
        (3, {"rules": Rules(check_quorum=False)}),
        (6, {"config": ConsensusConfig(voters=["a", "b", "c"])}),
        (5, {"node": Raft}),
        (12, {}),
    ][seed % 4]

    async def main():
        async with Cluster(size, **options) as cluster:
            voters = set(options["config"].voters if "config" in options else [peer.id for peer in cluster])
            writer, frozen = new_writer(cluster), set()
            page = Page(writer.full(cluster))
            for _ in range(8 if size > 9 else 30):
                await cluster.clock.advance(draw.choice([0, 0.01, 1, 3, 5]))
                cause_something(cluster, draw, frozen)
                page.take(writer.delta(cluster))
                check_roles(page.roles, cluster.view(), voters, frozen)

            await cluster.clock.advance(1)
            now = cluster.clock.now
            page.take({**writer.delta(cluster), "plots": [0, now, draw.choice([400, 800])]})
            assert page.rows == page_of(cluster).rows, "a page that opens later has the same"
            check_labels(page.leadership)
            check_labels(page.commit_plot)

            rows = rows_of(roles_of(cluster.recorder).since(0), 0, now, election_time(cluster.recorder.meta))
            for live, saved in zip(page.rows, rows, strict=True):
                assert live["names"] == saved.names
                spells = [(spell["start"], spell["texts"]) for spell in live["spells"]]
                assert spells == [(spell.start, role_texts(spell.role)) for spell in saved.spells]

    run(main, seed=seed)


@pytest.mark.further
def test_peers_with_the_same_role_history_share_a_leadership_row():
    async def main():
        async with Cluster(14) as cluster:
            await cluster.clock.advance(5)
            leader = cluster.leader()
            dead, deaf, *others = (peer.id for peer in cluster if peer.id != leader)
            cut_off(cluster, others[:4])
            cluster.kill(dead)
            cluster.cut(leader, deaf)
            await cluster.clock.advance(10)

            page = page_of(cluster)
            assert [row["names"] for row in page.rows] == [others[:4], [leader], [dead], [deaf], others[4:]]
            assert "4 peers" in static_image_texts(cluster, "leadership")
            assert f"network split: {', '.join(others[:4])} cut off from the other 10" in texts_of(page.commit_plot)
            assert not any("split" in text for text in texts_of(page.leadership)), "the rows show the partition"
            assert {"4 were", "other 10", "cut off", "candidate"} <= set(texts_of(page.leadership))
            assert page_of(cluster, is_zoomed=True).leadership == page.leadership, "a zoom follows the same rules"

    run(main, seed=1)


@pytest.mark.further
@pytest.mark.parametrize("width", [400, 800])
def test_commit_plot_labels_a_lagging_peer_with_its_lag_before_and_after_it_catches_up(width):
    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            await cluster.clock.advance(5)
            leader = cluster.leader()
            slow = next(peer.id for peer in cluster if peer.id != leader)
            cluster.client(every=0.25, peer=leader)
            await cluster.clock.advance(5)
            cluster.isolate(slow)
            cluster.kill(slow)
            gone_at = committed(cluster, leader)
            cluster.restart(slow)  # It forgets its index, but keeps its entries.
            await cluster.clock.advance(10)
            size = committed(cluster, leader) - gone_at

            def lag(verb, start=0):
                text = "\n".join(texts_of(page_of(cluster, start, width).commit_plot))
                return int(re.search(rf"{slow} {verb} (\d+) (entries )?behind", text)[1])

            assert size <= lag("is") == lag("is", start=11) <= size + 1
            cluster.heal()
            await cluster.clock.advance(10)
            assert size <= lag("fell") <= size + 5
            assert len({lag("fell", start) for start in range(6)}) == 1, "the scale does not change it"

    run(main, seed=2)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(4))
def test_commit_plot_says_once_that_the_client_is_stuck_if_nothing_is_committed_after_an_outage_ends(seed):
    async def main():
        async with Cluster(5, machine=Counter, seed=seed) as cluster:
            cluster.client(every=0.2)
            await cluster.clock.advance(8)
            assert not [text for text in texts_of(page_of(cluster).commit_plot) if "client" in text.lower()]

            cut_off(cluster, {"a", cluster.leader()})  # The client begins at a.
            await cluster.clock.advance(8)
            served_again = cluster.timeline.outages()["end"].iloc[-1]
            answered = min(call.ret for call in cluster.history() if call.ret and call.ret > served_again)
            assert answered - served_again > 1
            texts = texts_of(page_of(cluster).commit_plot)
            assert [text for text in texts if "client" in text.lower()] == ["Client stuck"]
            outage, wait = cluster.timeline.outages().iloc[-1], cluster.timeline.outages(clients=True).iloc[-1]
            assert f"outage {outage['duration']:.1f} s" in texts
            assert any(re.match(rf"{wait['duration']:.1f} s at peers? a", text) for text in texts)

    run(main)


@pytest.mark.further
@pytest.mark.parametrize("seed", range(3))
def test_label_of_a_client_wait_lists_the_peers_that_the_client_tried(seed):
    async def main():
        async with Cluster(5, machine=Counter, seed=seed) as cluster:
            cluster.client(every=0.2)
            await cluster.clock.advance(6)
            cluster.freeze("a")
            cluster.freeze("b")
            await cluster.clock.advance(14)

            calls = cluster.timeline.commands()
            unanswered = calls[calls["outcome"] != "committed"]
            assert unanswered["origin"].tolist() == ["a", "b"]
            page = page_of(cluster, width=1000)
            for shapes in page.commit_plot, page.leadership:
                (wait,) = (text for text in texts_of(shapes) if "at peer" in text)
                assert wait.endswith(" s at peers a, b")
            assert "Old leader" not in texts_of(page.commit_plot), "the lane of the fault has a frozen leader"
            cause = summary_of(Recording(cluster.recorder), is_live=True).cause
            assert "tried several peers, and its first peer a was frozen" in cause

    run(main)


@pytest.mark.further
@pytest.mark.parametrize("overview", [None, 0])
def test_both_plots_label_a_discarded_entry_when_zoomed_in(overview):
    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            await cluster.clock.advance(6)
            old = cluster.leader()
            cluster.isolate(old)
            cluster[old].group.execute(Counter.Increment(1))
            await cluster.clock.advance(6)
            cluster.heal()
            await cluster.clock.advance(8)

            text = f"{old} discards 1 entry, never committed"
            whole, zoomed = page_of(cluster, overview=overview), page_of(cluster, overview=overview, is_zoomed=True)
            assert text in texts_of(zoomed.commit_plot) and text in texts_of(zoomed.leadership)
            assert (text in texts_of(whole.commit_plot)) == (overview is None)
            assert text not in texts_of(whole.leadership)

    run(main, seed=1)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_each_fault_is_labelled_and_keeps_its_lane_while_the_commit_plot_scrolls(seed):
    draw = random.Random(seed)

    async def main():
        async with Cluster(8, machine=Counter) as cluster:
            await cluster.clock.advance(20)
            starts = {}
            for peer in draw.sample("abcdefgh", 8):
                starts[peer] = cluster.clock.now
                cluster.kill(peer)
                cluster.at(draw.choice([0.2, 1, 4]), "restart", peer)
                await cluster.clock.advance(draw.uniform(0.8, 1.6))
            await cluster.clock.advance(20)

            heights = {peer: set() for peer in starts}
            for low in range(16, 32, 3):
                shapes = Page({**new_writer(cluster).full(cluster), "plots": [low, low + 20, 800]}).commit_plot
                check_labels(shapes)
                for peer in (peer for peer, start in starts.items() if low <= start < low + 16):
                    (y,) = (shape["y"] for shape in shapes if shape.get("text", "").endswith(f"{peer} down"))
                    # The lanes as a whole are higher up in a window that needs more of them.
                    (first_lane,) = (shape["y"] for shape in shapes if shape.get("text") == "Leader")
                    heights[peer].add(y - first_lane)
            assert all(len(ys) == 1 for ys in heights.values()), heights

    run(main, seed=seed)


@pytest.mark.further
def test_commit_plot_groups_faults_by_kind_if_more_than_five_overlap():
    async def main():
        async with Cluster(15, machine=Counter) as cluster:
            for count, peer in enumerate("abcdef", 1):
                await cluster.clock.advance(2)
                cluster.kill(peer)
                await cluster.clock.advance(1)
                assert {"Faults", "Down"} & set(texts_of(page_of(cluster).commit_plot)) == {
                    "Faults" if count <= 5 else "Down"
                }

    run(main, seed=1)


@pytest.mark.further
@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 12))])
def test_plot_summary_of_a_run_with_many_faults_agrees_with_the_dataframes(seed):
    async def main():
        async with Cluster(5, machine=Counter) as cluster:
            await cluster.clock.advance(5)
            cluster.random_faults(seed)
            await cluster.clock.advance(145)
            outages = cluster.timeline.outages()
            ended = outages[outages["end"] < cluster.clock.now]
            commits, leadership = page_of(cluster, overview=0).summaries

            for shapes in commits, leadership:
                check_labels(shapes)
                texts = texts_of(shapes)
                text = "\n".join(texts)
                assert f"majority, took {outages['duration'].sum() / 150 * 100:.0f} %." in text
                assert f"longest outage, {outages['duration'].max():.1f} s" in text
                assert sum(map(int, re.findall(r"(\d+) times", text))) + texts.count("once") == len(ended)

                crashes = ended["why"].str.match(r"(the leader )?\w (was|were) killed").sum()
                assert texts[texts.index("crash") + 1] == ("once" if crashes == 1 else f"{crashes} times")
                elections = cluster.timeline.leadership()["term"].nunique() - 1
                assert f"In {len(ended) - elections} of them, the same leader got its majority back" in texts

            assert str(max(committed(cluster, name) for name in "abcde")) in texts_of(commits)
            shares = [int(text.split()[1]) for text in texts_of(leadership) if text.startswith("led ")]
            assert len(shares) == cluster.timeline.leadership()["leader"].nunique()
            assert sum(shares) == pytest.approx(100 - (outages["duration"].sum() + 2) / 150 * 100, abs=3)

            for shapes in page_of(cluster, width=400, overview=0).summaries:
                check_labels(shapes)

    run(main, seed=seed)


def test_plot_summary_counts_the_time_of_overlapping_faults_once():
    async def main():
        async with Cluster(5, machine=Counter) as cluster:
            for delay, verb, peer in (10, "kill", "a"), (12, "kill", "b"), (14, "restart", "b"), (30, "restart", "a"):
                cluster.at(delay, verb, peer)
            await cluster.clock.advance(50)
            assert "Faults were present 40 % of the time." in texts_of(page_of(cluster, overview=0).summaries[0])[0]

    run(main, seed=1)


@pytest.mark.further
def test_leadership_plot_of_a_large_group_shows_who_follows_the_minority_leader():
    async def main():
        async with Cluster(12, quorum="bonded") as cluster:
            await cluster.clock.advance(8)
            few = [peer.id for peer in cluster if peer.id != cluster.leader()][:4]
            cut_off(cluster, few)
            await cluster.clock.advance(40)
            (rival,) = (name for name in few if cluster.view()["peers"][name]["role"] == "leader")
            assert any(text.endswith(f"follows {rival}") for text in texts_of(page_of(cluster).leadership))

    run(main, seed=3)


@pytest.mark.further
def test_plot_summary_marks_writes_lost_in_a_split_brain():
    async def main():
        async with Cluster(5, machine=Counter, quorum="bonded") as cluster:
            await cluster.clock.advance(8)
            old = cluster.leader()
            cut = [peer.id for peer in cluster if peer.id != old][:2]
            cluster.client(every=0.5, peer=old)
            cluster.client(every=0.5, peer=cut[0])
            assert "violation or lost writes" not in texts_of(page_of(cluster, overview=0).summaries[0])

            cut_off(cluster, cut)
            await cluster.clock.advance(40)
            cluster.heal()
            await cluster.clock.advance(20)
            for shapes in page_of(cluster, overview=0).summaries:
                assert "violation or lost writes" in texts_of(shapes)

    run(main, seed=3)


@pytest.mark.further
@pytest.mark.parametrize("seed", range(4))
def test_leadership_plot_labels_only_the_winner_as_timing_out(seed):
    async def main():
        async with Cluster(5) as cluster:
            await cluster.clock.advance(6)
            cluster.kill(cluster.leader())
            await cluster.clock.advance(4)
            if cluster.timeline.leadership()["term"].tolist() != [1, 2]:
                await cluster.clock.advance(4)  # A split vote, with several candidates.

            shapes = page_of(cluster, start=5).leadership
            names = {shape["y"]: shape["text"] for shape in shapes if shape.get("text") in set("abcde")}
            timed_out = {names[shape["y"]] for shape in shapes if "times out" in shape.get("text", "")}
            assert timed_out == {cluster.leader()}

    run(main, seed=seed)


@pytest.mark.further
@pytest.mark.parametrize("check_quorum", [False, True])
def test_commit_plot_has_an_old_leader_row_only_if_the_isolated_leader_does_not_step_down(check_quorum):
    async def main():
        async with Cluster(5, machine=Counter, rules=Rules(check_quorum=check_quorum)) as cluster:
            await cluster.clock.advance(6)
            cluster.isolate(cluster.leader())
            await cluster.clock.advance(10)
            page = page_of(cluster)
            assert ("Old leader" in texts_of(page.commit_plot)) != check_quorum
            assert ("stepped down" in " ".join(texts_of(page.leadership))) == check_quorum

    run(main, seed=7)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("is_split", [False, True])
def test_outage_label_reports_a_term_without_a_winner_only_after_a_split_vote(is_split):
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            await cluster.clock.advance(4)
            cluster.kill(cluster.leader())
            await cluster.clock.advance(0.1)
            if is_split:
                cluster.align_timers()
            await cluster.clock.advance(8)
            assert cluster.timeline.leadership()["term"].tolist() == [1, 3 if is_split else 2]
            assert ("term 2 had no winner" in " ".join(texts_of(page_of(cluster).commit_plot))) == is_split

    run(main)


@pytest.mark.further
def test_commit_curve_in_a_split_brain_has_the_colour_of_the_leader_that_commits():
    async def main():
        async with Cluster(5, machine=Counter, quorum="bonded") as cluster:
            await cluster.clock.advance(8)
            old = cluster.leader()
            cluster.client(every=0.5, peer=old)
            cut_off(cluster, [peer.id for peer in cluster if peer.id != old][:2])
            await cluster.clock.advance(40)

            page = page_of(cluster, chart=[0, 48, 600, 300])
            assert [role["kind"] for role in page.roles.values()].count("leads") == 2
            (first,) = (lane["pieces"][0] for lane in page.lanes if lane["name"] == "Leader")
            curve = [shape for shape in page.commit_plot if shape.get("width") == 2.5]
            highest = min(curve, key=lambda shape: shape["points"][-1][1])
            assert first["texts"][-1] == old and highest["colour"] == first["tone"][0]

    run(main, seed=3)


@pytest.mark.slow
def test_leadership_plot_shows_the_custom_roles_of_a_node_and_limits_the_size_of_updates():
    async def main():
        async with Cluster(1, node=Restless) as cluster:
            await cluster.clock.advance(0.35)
            assert {"<idle>", "busy"} <= {*texts_of(page_of(cluster).leadership)} & {
                *static_image_texts(cluster, "leadership")
            }

            await cluster.clock.advance(200)
            writer = new_writer(cluster)
            assert len(writer.full(cluster)["roles"]["a"]) == MAX_ROLE_CHANGES
            assert "earlier roles are not shown" in texts_of(page_of(cluster).leadership)
            assert writer.delta(cluster)["roles"] == {}
            await cluster.clock.advance(0.1)
            assert len(json.dumps(writer.delta(cluster)["roles"])) < 150
            assert len(next(past.past_rows(cluster, 0, 1, with_roles=True))["roles"]["a"]) > 2000

    run(main, seed=1)


@pytest.mark.slow
def test_each_plot_says_so_if_it_omits_the_start_of_the_run(monkeypatch):
    monkeypatch.setattr(updates, "ROWS_AT_START", 600)
    monkeypatch.setattr(updates, "MAX_OVERVIEW_CHANGES", 80)
    monkeypatch.setattr(static_image, "MAX_CHANGES", 80)

    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            cluster.random_faults(1)
            for seconds, is_cut in (55, False), (250, True):
                await cluster.clock.advance(seconds)
                now, first = cluster.clock.now, page_of(cluster).first
                page = page_of(cluster, first, chart=[first, now, 600, 200])
                summaries = page_of(cluster, first, overview=first).summaries
                for shapes in page.shapes, page.commit_plot, page.leadership, *summaries:
                    assert any("left out" in text for text in texts_of(shapes)) == is_cut
                if not is_cut:
                    longest = cluster.timeline.outages()["duration"].max()
                    assert f"longest outage, {longest:.1f} s" in texts_of(summaries[0])
                for part in "commits", "leadership":
                    assert any("leaves out" in text for text in static_image_texts(cluster, part)) == is_cut

    run(main, seed=1)


@pytest.mark.further
@pytest.mark.parametrize("seed", range(4))
def test_headline_lists_the_causes_of_two_outages_in_chronological_order(seed):
    async def main():
        async with Cluster(5, machine=Counter) as cluster:
            faults = {
                "a leader crash": cluster.kill,
                "isolating the leader": cluster.isolate,
                "freezing the leader": cluster.freeze,
                "a network split": lambda leader: cut_off(cluster, {leader, "a" if leader != "a" else "b"}),
            }
            first, second = random.Random(seed).sample(list(faults), 2)
            for name in first, second:
                await cluster.clock.advance(8)
                faults[name](cluster.leader())
                await cluster.clock.advance(8)
                cluster.recover()

            headline = summary_of(Recording(cluster.recorder), is_live=True)
            assert headline.texts[0].startswith(f"{first.capitalize()} and {second} stopped the cluster for ")

    run(main, seed=seed)


@pytest.mark.further
@pytest.mark.parametrize("seed", range(3))
def test_headline_and_plot_explain_a_client_stuck_on_the_minority_side_of_a_partition(seed):
    async def main():
        async with Cluster(7, machine=Counter, seed=seed) as cluster:
            cluster.client(every=0.2)
            await cluster.clock.advance(8)
            cut_off(cluster, {"a", "b", cluster.leader()} - {"c"})
            await cluster.clock.advance(12)

            calls = cluster.timeline.commands()
            assert calls[calls["outcome"] != "committed"]["origin"].tolist() == ["a", "b"]
            cause = summary_of(Recording(cluster.recorder), is_live=True).cause
            assert "tried the peers a and b, on the smaller side of a split" in cause
            assert "on the smaller side" in " ".join(texts_of(page_of(cluster, start=10).commit_plot))

    run(main)
