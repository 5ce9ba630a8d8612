"""Tests the data about outages, client waits and roles that the kernel sends to a chart.

The expected values follow from the times in short scripted runs.
"""

import pytest

from groupkit import Cluster, Counter
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.static import health_of
from groupkit.timeline.content.bands import bands_of, newest_bands
from groupkit.timeline.content.chart import content_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.role_rows import rows_of
from groupkit.timeline.content.roles import RoleNews, roles_of
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import Page
from tests.pictures.scripted_clients import answer, call, led


def isolate_leader(story, start, end):
    """Isolates the leader a from ``start`` to ``end``."""
    return story.at(start).fault("isolate", "a").at(end).fault("heal")


def waited(story, start, end, number=1, client=1):
    return answer(call(story.at(start), number, client=client).at(end), number)


def follower_of(cluster):
    return next(peer.id for peer in cluster if peer.id != cluster.leader())


def test_outage_that_ends_with_the_same_leader_reports_no_election():
    [band] = bands_of(isolate_leader(led(), 10, 12).at(20).timeline)
    assert (band.ending, band.next_leader, band.terms_without_winner) == ("regained", "a", None)


@pytest.mark.parametrize(("rest", "grade"), [(0, None), (1.9, "lingering"), (2, "marked")])
def test_client_wait_is_classified_by_how_long_it_continues_after_a_group_outage(rest, grade):
    story = isolate_leader(call(led().at(10), 1, client=1), 10, 13)
    bands = newest_bands(answer(story.at(13 + rest), 1).at(30).timeline, None)
    assert [band.grade for band in bands.marked + bands.lingering] == ([grade] if grade else [])


def test_brief_client_wait_is_drawn_in_the_matplotlib_figure_but_not_shaded_in_the_widget_chart():
    timeline = waited(led(), 10, 10.9).at(20).timeline
    assert not bands_of(timeline) and len(content_of(timeline, 0, 20).stuck) == 1


def test_client_wait_that_spans_several_outages_is_marked_and_named_in_the_headline():
    story = isolate_leader(isolate_leader(call(led().at(10), 1, client=1), 10, 14), 14.5, 18)
    timeline = waited(answer(story.at(18.5), 1), 30, 36, number=2).at(50).timeline
    assert [(band.start, band.end) for band in bands_of(timeline) if band.noun] == [(10, 18.5), (30, 36)]
    assert "stuck for 8.5 s" in headline_of(timeline).cause


def test_headline_omits_a_stuck_client_if_a_wait_that_only_just_outlasted_an_outage_was_longer():
    story = answer(isolate_leader(call(led().at(10), 1, client=1), 10, 18).at(19.9), 1)
    timeline = waited(isolate_leader(story, 25, 28), 30, 39.2, number=2).at(50).timeline
    assert headline_of(timeline).kind == "outage" and "9.2 s" not in headline_of(timeline).texts[0]


def test_chart_omits_a_wait_that_only_just_outlasts_an_outage_if_another_client_is_stuck_longer():
    story = isolate_leader(call(call(led().at(10), 1, client=1), 2, client=2), 10, 13)
    bands = newest_bands(answer(answer(story.at(14), 1).at(17), 2).at(30).timeline, None)
    assert [band.end for band in bands.marked] == [17] and not bands.lingering


def test_chart_lists_a_client_wait_that_is_detected_late_before_an_outage_that_began_after_it():
    story = call(led(latency=(1, 1)).at(10), 1, client=1)  # With this latency, a request may take 8 s.
    assert len(bands_of(isolate_leader(story, 11, 12).at(17).timeline)) == 1
    assert [band.start for band in bands_of(story.at(30).timeline)] == [10, 11]


def test_chart_corrects_outages_roles_and_leaders_if_a_new_outage_proves_to_continue_an_earlier_one():
    story = led().at(10).fault("isolate", "a").at(11).state("b", "follower", 1).state("c", "follower", 1)
    story.at(12).fault("heal").at(15).state("a", "leader", 2, "a").at(20)
    news = RoleNews()
    news.take(story.recorder)
    assert [(band.start, band.end) for band in bands_of(story.timeline)] == [(10, 12)]

    timeline = story.state("a", "follower", 2).at(21).timeline  # This reveals that no peer heard from a.
    assert [(band.start, band.end) for band in bands_of(timeline)] == [(10, 21)]
    assert [change[:2] for change in news.take(story.recorder)["a"]] == [
        [12, "believes"],
        [15, "believes"],
        [20, "waits"],
    ]
    assert [bar.end for bar in content_of(timeline, 0, 21).leaders if bar.style == "leads"] == [10]


@virtual
async def test_live_headline_does_not_mention_requests_with_normal_latency_after_a_follower_crash():
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        cluster.client(peer=await cluster.when().leader_elected())
        await cluster.clock.advance(3)
        cluster.kill(follower_of(cluster))
        await cluster.clock.advance(3)
        assert (
            headline_of(cluster.timeline, is_live=True).texts[0]
            == "Peer b killed: writes being committed and no outage"
        )


def test_figure_content_is_marked_as_an_excerpt_unless_it_covers_the_whole_run():
    timeline = isolate_leader(led(), 10, 12).at(20).timeline
    assert [content_of(timeline, *window).is_excerpt for window in [(0, 20), (5, 20), (0, 15)]] == [False, True, True]


@pytest.mark.further
@virtual
async def test_page_receives_shortened_peer_names_and_fault_values_as_separate_fields():
    async with Cluster([f"production-server-{number}" for number in range(3)], seed=1) as cluster:
        leader = await cluster.when().leader_elected()
        cluster.set_loss(0.01)
        await cluster.clock.advance(0.1)
        health, bars = health_of(cluster.timeline), Page(whole_run(cluster.timeline)).bars

    assert health.leader_name == f"produc…ver-{leader[-1]}" and health.present.startswith(health.leader_name)
    assert [bar["nameLabel"] for bar in bars if bar["look"] == "leads"] == [health.leader_name]
    assert [bar["valueLabel"] for bar in bars if bar["subject"] == "loss"] == ["1 %"]


@pytest.mark.further
@virtual
async def test_instant_restart_of_several_peers_is_shown_in_their_shared_role_row():
    async with Cluster(10, seed=1) as cluster:
        leader = await cluster.when().leader_elected()
        await cluster.clock.advance(0.5)
        crashed, moment = [peer.id for peer in cluster if peer.id != leader][:2], round(cluster.clock.now, 6)
        for name in crashed:
            cluster.kill(name)
            cluster.restart(name)
        await cluster.clock.advance(1)
        frame = FrameWriter(cluster, says=False, messages=False, roles=True).full(cluster)
        rows = rows_of(roles_of(cluster.recorder).since(0), 0, frame["t"], 2.0)

    for live, saved in zip(Page({**frame, "plots": [0, frame["t"], 800]}).rows, rows, strict=True):
        assert [(one["start"], one["cause"]) for one in live["spells"]] == [
            (one.start, one.cause) for one in saved.spells
        ]
        down = [(spell.start, spell.end) for spell in saved.spells if spell.role.kind == "down"]
        assert down == ([(moment, moment)] if saved.names == crashed else [])
    assert crashed in [row.names for row in rows]
