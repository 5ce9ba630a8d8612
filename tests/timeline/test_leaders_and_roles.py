"""Tests DataFrames and plots of leaders, roles and elections.

For generated runs, the expected values come from a ledger that is polled from the live cluster after each event.
"""

from functools import cache
from itertools import groupby, pairwise
from random import Random
from typing import NamedTuple

import pytest
from matplotlib.figure import Figure

from groupkit import Cluster, Node, plot, run
from groupkit.plot.scene import roles_of
from tests.helpers import virtual
from tests.timeline.eventful_runs import cluster_of, disturb, quietly

KINDS = ("changes", "bonded", "nodes", "no terms")
FRAMES = ("leadership", "roles", "elections", "voters", "bonds", "faults")
RUNS = pytest.mark.parametrize(
    ("kind", "seed"),
    [
        pytest.param(kind, seed, marks=[pytest.mark.slow] * (seed > 1 or kind == "nodes"))
        for seed in range(1, 13)
        for kind in KINDS
    ],
)


class Lowest(Node):
    """Follows the lowest name that it has heard of lately. It has no terms, and one peer leads many times."""

    def __init__(self):
        self.leader, self.heard = None, set()

    def on_start(self):
        self.broadcast("alive")
        self.after(0.3, self.choose)

    def on_alive(self, sender):
        self.heard.add(sender)

    def choose(self):
        self.leader, self.heard = min({self.id, *self.heard}), set()
        self.on_start()


class Seen(NamedTuple):
    role: str
    term: int
    leader: str | None


def look(cluster, kind):
    """Returns the current role, term and leader of each member of the group."""
    seen = {}
    for name, status in cluster.status().peers.items():
        if not cluster[name].alive:
            seen[name] = Seen("down", 0, None)
        elif kind == "no terms":
            seen[name] = Seen("leader" if status.leader == name else "peer", 0, status.leader)
        else:
            seen[name] = Seen(status.role, int(status.term), status.leader)
    return seen


def ended_rows(timeline):
    rows = set()
    for name in FRAMES:
        frame = getattr(timeline, name)()
        if name == "elections":  # a voter may answer after the end
            frame = frame.assign(open=frame.outcome == "open", votes_for=0, votes_against=0)
        rows |= {(name, repr(row)) for row in frame.itertuples(index=False) if not row.open}
    return rows


@cache
def played(kind, seed):
    """Returns a run, its ledger of (time, peers), and the rows that had ended half-way."""

    async def main():
        cluster = Cluster(4, node=Lowest, seed=seed) if kind == "no terms" else cluster_of(kind, seed)
        random, is_raft = Random(seed), kind in ("changes", "bonded")
        cluster.clock.pause()
        ledger = [(0.0, look(cluster, kind))]
        for turn in range(16):
            for _ in range(random.randrange(5, 70)):
                await cluster.clock.step()
                ledger.append((cluster.clock.now, look(cluster, kind)))
            by_role = {seen.role: name for name, seen in ledger[-1][1].items()}
            if is_raft and "candidate" in by_role and random.random() < 0.5:
                cluster.timeout_now(by_role["candidate"])
            elif is_raft and turn > 9 and len(ledger[-1][1]) > 2 and "leader" in by_role:
                quietly(cluster[by_role["leader"]].group.leave())
            elif kind != "no terms":
                disturb(cluster, kind, random)
            elif turn % 3 == 2:
                cluster.recover()
            else:
                random.choice((cluster.kill, cluster.isolate))(random.choice("abcd"))
            ledger.append((cluster.clock.now, look(cluster, kind)))
            if turn == 8:
                ended = ended_rows(cluster.timeline)
        return cluster.timeline.until(cluster.clock.now), ledger, ended

    return run(main)


def periods(ledger, peer):
    """Yields (role, term, start, end, highest number of followers) for each role that a peer had."""
    states = [peers[peer][:2] if peer in peers else None for _, peers in ledger]
    for state, group in groupby(range(len(ledger)), states.__getitem__):
        places = list(group)
        if state is not None:
            role, term = state
            followers = [
                sum(name != peer and (seen.term, seen.leader) == (term, peer) for name, seen in ledger[at][1].items())
                for at in places
            ]
            yield role, term, ledger[places[0]][0], ledger[min(places[-1] + 1, len(ledger) - 1)][0], max(followers)


@pytest.mark.further
@RUNS
def test_leadership_intervals_and_follower_counts_match_the_live_cluster(kind, seed):
    timeline, ledger, _ = played(kind, seed)
    expected = [(peer, *rest) for peer in timeline.peers for role, *rest in periods(ledger, peer) if role == "leader"]
    rows = timeline.leadership().itertuples()
    found = [(row.leader, getattr(row, "term", 0), row.start, row.end, row.followers_max) for row in rows]
    assert sorted(found) == sorted(expected)


@pytest.mark.further
@RUNS
def test_dataframe_row_of_a_finished_interval_does_not_change_as_the_run_continues(kind, seed):
    timeline, _, ended = played(kind, seed)
    assert ended and ended <= ended_rows(timeline)


@pytest.mark.further
@RUNS
def test_plots_show_the_live_role_of_each_member_and_no_role_for_other_peers(kind, seed):
    timeline, ledger, _ = played(kind, seed)
    spans = roles_of(timeline)
    for (time, peers), (later, _) in pairwise(ledger):
        if time < later:
            drawn = {span.peer: span.role for span in spans if span.start <= time < span.end}
            assert drawn == {name: seen.role for name, seen in peers.items()}
    if kind != "no terms":
        words = {"leader": "leads", "candidate": "(candidate)", "down": "down"}
        labels = [label.get_text() for label in plot.logs(timeline, ax=Figure().subplots()).get_yticklabels()]
        expected = {f"{name} {words[seen.role]}" for name, seen in ledger[-1][1].items() if seen.role in words}
        assert {label for label in labels if " " in label} == expected


@pytest.mark.further(main=1)
@RUNS
def test_election_counts_as_won_only_if_its_candidate_leads_and_a_pre_vote_only_with_votes(kind, seed):
    timeline, ledger, _ = played(kind, seed)
    forced = {(row.peer, row.time) for row in timeline.faults().itertuples() if row.verb == "timeout_now"}
    for row in timeline.elections().itertuples():
        if not row.pre:
            leads = any(peers.get(row.peer) == ("leader", row.term, row.peer) for _, peers in ledger)
            assert (row.outcome == "won") == leads
        elif kind == "changes" and row.votes_for == 1 and (row.peer, row.end) in forced:
            assert row.outcome != "won"


def marks(ax, marker):
    return [tuple(point) for line in ax.lines if line.get_marker() == marker for point in line.get_xydata()]


@virtual
async def test_spacetime_of_an_excerpt_marks_only_the_crashes_and_restarts_inside_it():
    cluster = Cluster(5, seed=1)
    await cluster.clock.advance(1)
    cluster.kill("a")
    await cluster.clock.advance(0.5)
    cluster.kill("b", "c")
    await cluster.clock.advance(0.25)
    quietly(cluster["b"].group.leave())
    await cluster.clock.advance(0.25)
    cluster.restart("c")
    ax = plot.spacetime(cluster.timeline.last(0.75), ax=Figure().subplots(), start=1.25, end=2)
    assert marks(ax, "X") == [(1.5, 1), (1.5, 2)] and marks(ax, "o") == [(2, 2)]


@virtual
async def test_forced_election_at_the_end_of_a_run_ends_the_pre_vote_and_is_plotted_with_down_peers():
    cluster = Cluster(3, seed=1)
    cluster.kill("b", "c")
    await cluster.clock.advance(3)
    cluster.timeout_now("a")
    assert cluster.timeline.elections()["outcome"].tolist() == ["timed out", "open"]
    crosses = plot.elections(cluster.timeline, ax=Figure().subplots()).collections[-1]
    assert crosses.get_offsets().tolist() == [[0, 1], [0, 2], [1, 1], [1, 2]]


@virtual
async def test_spacetime_does_not_draw_a_duplicate_that_is_in_flight_as_delivered():
    cluster = Cluster(2, node=Lowest, latency=0.1)
    cluster.link("a", "b").duplicate = 1
    await cluster.clock.advance(0.35)
    assert "duplicate" in [fate for fate, _ in cluster.recorder.fates.values()]
    assert set(cluster.timeline.messages()["fate"]) == {"delivered", "on its way"}
    ax = plot.spacetime(cluster.timeline, ax=Figure().subplots(), start=0.29, end=0.5)
    assert [text.get_text() for text in ax.get_legend().get_texts()] == ["still in flight"]


@virtual
async def test_single_voter_wins_its_pre_vote_and_election_instantly():
    cluster = Cluster(1)
    await cluster.clock.advance(5)
    assert cluster.timeline.elections()[["outcome", "duration"]].values.tolist() == [["won", 0], ["won", 0]]


@virtual
async def test_elections_dataframe_says_only_that_a_repeated_candidates_own_last_attempt_timed_out():
    cluster = Cluster(3, seed=1)
    cluster.isolate("b")
    await cluster.clock.advance(6)
    assert cluster.leader() and cluster.timeline.elections()["why"].iloc[-1] == "its own last attempt timed out"
