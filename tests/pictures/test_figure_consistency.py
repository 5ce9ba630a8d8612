"""Tests that a figure's header, headline and labels agree with its lines and bars, and with the run's DataFrames."""

import pytest

from groupkit import Cluster, Counter, Rules, run
from groupkit.timeline.content.bands import bands_of, sentence_of
from groupkit.timeline.content.chart import content_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.one_line import headline
from groupkit.timeline.content.times import moment_text
from groupkit.timeline.sentences import feed_summary
from tests.plot.drawn import figure_shapes, labels
from tests.timeline.split_brain_runs import CASES, played


def recorded(scenario, peers=3, seed=1, **options):
    async def main():
        async with Cluster(peers, machine=Counter, seed=seed, strict=False, **options) as cluster:
            await scenario(cluster)
            return cluster.timeline.until(cluster.clock.now)

    return run(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("kind", "seed"), CASES)
def test_figure_header_counts_each_term_once_and_excludes_lost_entries(kind, seed):
    timeline = played(kind, seed).timeline
    entries, terms = timeline.entries(), {int(term) for term in timeline.leadership().term}
    assert f" {entries[entries.outcome == 'committed']['index'].max()} committed" in headline(timeline)
    assert f" {len(terms)} terms led" in headline(timeline)


@pytest.mark.parametrize(("kind", "seed"), CASES)
def test_headline_gives_the_time_at_which_a_bar_of_lost_writes_ends(kind, seed):
    timeline = played(kind, seed).timeline
    content = content_of(timeline, 0, timeline.end)
    endings = [f" at {moment_text(bar.end)}" for bar in content.writes]
    endings += [f" by {bar.end:.1f} s" for bar in content.drawn_writes()]
    assert sorted(bar.end for bar in content.drawn_writes()) == sorted(fall.time for fall in content.commits.falls)
    without_quoted_write, _, _ = headline_of(timeline).texts[0].partition(" (“")
    assert without_quoted_write.endswith(tuple(endings))


@pytest.mark.parametrize(("seconds", "bars"), [(0.02, 0), (0.5, 1)])
def test_plot_omits_the_period_in_which_a_leader_was_isolated_if_it_is_too_short_to_see(seconds, bars):
    async def scenario(cluster):
        await cluster.clock.advance(5)
        cluster.isolate(leader := cluster.leader())
        await cluster.clock.advance(seconds)
        cluster.kill(leader)
        await cluster.clock.advance(5)

    assert sum(getattr(shape, "opacity", 1) == 0.35 for shape in figure_shapes(recorded(scenario, 3, 1))) == bars


def test_plot_marks_the_loss_of_writes_that_no_peer_discards_at_the_end_of_their_leadership():
    async def scenario(cluster):
        old = await cluster.when().leader_elected()
        added = [cluster.add_peer().id for _ in range(2)]
        cluster.client(every=0.3, peer=old)
        await cluster.clock.advance(2)
        cluster.partition({old, *added})
        await cluster[old].group.change_voters(add=added)
        cluster.client(every=0.6, peer=next(name for name in "abc" if name != old))
        await cluster.clock.advance(8)
        cluster.kill(old, *added)
        await cluster.clock.advance(3)

    timeline = recorded(scenario, 3, 1, rules=Rules().without("joint_consensus"))
    (fall,) = content_of(timeline, 0, timeline.end).commits.falls
    assert fall.time == timeline.leadership().end[0]


def test_figure_counts_disk_wipes_and_starts_the_lost_writes_bar_at_the_first_acknowledgement():
    answered = []

    async def scenario(cluster):
        await cluster["a"].group.execute(Counter.Increment(1))  # it waits for the first election
        answered.append(cluster.clock.now)
        await cluster.clock.advance(10)
        cluster.kill(*cluster)
        cluster.restart(list("abc"), wipe=True)
        await cluster.clock.advance(10)

    timeline = recorded(scenario)
    assert [bar.start for bar in content_of(timeline, 0, timeline.end).writes] == pytest.approx(answered)
    assert "3 restarts with an empty disk" in labels(figure_shapes(timeline))
    assert " 0 committed" in headline(timeline)


def test_summary_reports_the_whole_wait_of_a_client_that_stays_stuck_after_an_outage():
    async def scenario(cluster):
        leader = await cluster.when().leader_elected()
        cluster.client(every=1, peer=leader)
        await cluster.clock.advance(10)
        cluster.isolate(leader)
        await cluster.clock.advance(25)

    timeline = recorded(scenario)
    seconds = timeline.outages(clients=True).duration.iloc[-1]
    first, _ = sentence_of(timeline, bands_of(timeline))
    assert first.text.startswith(f"A client is stuck for {seconds:.1f} s, since 12 s: ")


@pytest.mark.further
def test_split_brain_plot_labels_each_commit_history_once_although_one_side_overtakes_the_other():
    async def scenario(cluster):
        await cluster.clock.advance(4)
        cluster.client(every=0.2, peer="d")
        cluster.client(every=0.5, peer="b")
        await cluster.clock.advance(11)
        cluster.partition({"a", "d"})
        await cluster.clock.advance(30)
        cluster.heal()
        await cluster.clock.advance(15)

    timeline = recorded(scenario, 5, 42, quorum="bonded")
    texts = labels(figure_shapes(timeline))
    assert [text for text in texts if "history" in text] == ["lost history of b, c, e", "history of a, d"]
    assert any(text.startswith("stuck ") for text in texts)


@pytest.mark.parametrize(("reason", "ending"), [("'d'", " with the reply 'd'"), ("None", "")])
def test_dashboard_event_list_describes_a_refused_request_without_repeating_that_it_was_refused(reason, ending):
    assert feed_summary((1.0, "call", "b", 1, "refused", ("refused", reason))) == f"b refuses a client{ending}"
