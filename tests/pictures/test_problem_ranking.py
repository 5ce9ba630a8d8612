"""Tests how the summary sentence and the close-ups rank problems, and how stuck clients are reported.

The recordings are written by hand, so the expected times and durations follow from each script.
"""

import random
from pathlib import Path

import pytest

from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.shapes import Scale
from groupkit.pictures.static import client_signs, health_of
from groupkit.plot.closeups import choose
from groupkit.timeline.content.bands import bands_of, sentence_of
from groupkit.timeline.content.chart import content_of
from tests.page import Page, ask_node
from tests.pictures.scripted_clients import answer, call, led

END = 1000.0

CLAUSE_TEXT = Path(__file__).parents[1] / "js" / "clause_text.js"


def fail(story, number, why=("refused", "no")):
    return story.row("call", "b", number, "refused", why)


def lines(timeline):
    return [clause.text for clause in sentence_of(timeline, bands_of(timeline))]


def violation(story):
    story.row("violation", "b", "Election Safety", "two lead", ("a", "b"), 0, 1)


def revert(story):
    call(story, 1).row("call", "b", 1, "answered", None).at(story.t + 200).row("call", "b", 1, "reverted", None)


def outage(seconds):
    def add(story):
        story.state("a", "follower", 1).at(story.t + seconds).state("a", "leader", 1, "a")

    return add


# Ordered from the worst problem down: (function that adds it, seconds until it is shown, text of its line).
HARMS = [
    (revert, 200, "1 acknowledged write was lost at"),
    (violation, 0, "Election Safety was violated at"),
    (None, 0, "A client is stuck for 3.0 s, since 997 s"),
    (outage(5), 0, "5.0 s at"),
    (outage(4), 0, "4.0 s at"),
]


@pytest.mark.further(main=5)
@pytest.mark.parametrize("chosen", range(1, 32))
def test_run_summary_and_close_up_plots_start_with_the_worst_problem_whenever_it_happened(chosen):
    harms = [harm for place, harm in enumerate(HARMS) if chosen >> place & 1]
    story, times = led(quorum="bonded"), {HARMS[2]: END - 3}
    for harm in random.Random(chosen).sample(harms, len(harms)):
        happen, later, _ = harm
        if happen:
            times[harm] = story.at(story.t + 100).t + later
            happen(story)
    if HARMS[2] in harms:
        call(story.at(END - 3), 2, client=1)
    timeline = story.at(END).timeline
    worst_first = [times[harm] for harm in harms]
    clauses = [clause for clause in sentence_of(timeline, bands_of(timeline)) if clause.band]
    sharing = [later for first, later in (HARMS[:2], HARMS[3:]) if first in harms and later in harms]  # one line
    assert [clause.band.start for clause in clauses] == [times[harm] for harm in harms if harm not in sharing][:2]
    assert harms[0][2] in clauses[0].text
    assert (HARMS[1][2] in clauses[0].text) == (HARMS[1] in harms)
    if harms == HARMS[3:]:
        assert clauses[0].text.startswith("2 outages, 9.0 s in all. The longest, 5.0 s at ")
    closeups = choose(content_of(timeline, 0, END).bars(), Scale(0, END, 0, 900), 2.0, 3, END)
    expected = worst_first[:3]
    latest_outage = max((times[harm] for harm in HARMS[3:] if harm in harms), default=None)
    if latest_outage is not None and latest_outage not in expected:
        expected[-1] = latest_outage
    assert [near.outage.start for near in closeups] == expected
    assert Page(whole_run(timeline)).sentence[0][1]["start"] == worst_first[0], "Zoom goes there"


def test_safety_violation_during_an_outage_shares_one_close_up_plot_with_the_outage():
    story = led().at(500).state("a", "follower", 1)
    violation(story.at(505))
    timeline = story.state("a", "leader", 1, "a").at(END).timeline
    (near,) = choose(content_of(timeline, 0, END).bars(), Scale(0, END, 0, 900), 2.0, 3, END)
    assert near.start < 500 and near.end > 505


def outage_then_stuck_client():
    """Return a recording with an outage from 10 s to 12 s, and a client that waits from 20 s to 50 s."""
    story = led().at(10)
    outage(2)(story)
    answer(call(story.at(20), 1, client=1).at(50), 1)
    return story


def test_run_summary_ranks_a_short_group_outage_before_a_longer_wait_of_one_client():
    story = outage_then_stuck_client()
    assert [line.split(":")[0] for line in lines(story.at(60).timeline)] == [
        "Outage of 2.0 s at 10 s",
        "A client was stuck for 30.0 s at 20 s",
    ]


def test_summary_ranks_an_ongoing_outage_before_a_longer_earlier_one():
    story = outage_then_stuck_client().at(60)
    assert [line.split(":")[0] for line in lines(story.state("a", "follower", 1).at(61).timeline)] == [
        "Outage for 1.0 s, since 60 s",
        "Earlier outage of 2.0 s at 10 s",
    ]


@pytest.mark.further
@pytest.mark.parametrize("now, expected", [(60, "Outage since 60 s: "), (60.5, "Outage for 500 ms, since 60 s: ")])
def test_summary_gives_no_duration_for_an_outage_that_has_only_just_begun(now, expected):
    story = outage_then_stuck_client().at(60).state("a", "follower", 1)
    lead, band = sentence_of(story.timeline, bands_of(story.timeline))[0]
    assert ask_node({"clause": [lead, band.json], "now": now}, CLAUSE_TEXT).startswith(expected)
    assert lines(story.at(now).timeline)[0].startswith(expected)


def test_summary_of_an_excerpt_ignores_problems_before_and_after_it():
    story = outage_then_stuck_client().at(60).state("a", "follower", 1).at(61)
    assert lines(story.at(59).timeline.until(19).last(3)) == ["No outage since 16 s"]


@pytest.mark.parametrize("answered", [1, 2])
def test_clients_with_overlapping_waits_each_have_their_own_band(answered):
    story = call(call(led().at(10), 1, client=1).at(12), 2, client=2)
    timeline = answer(story.at(15), answered).at(20).timeline
    expected = [(10, 15, False), (12, 20, True)] if answered == 1 else [(10, 20, True), (12, 15, False)]
    assert [(band.start, band.end, band.open) for band in bands_of(timeline)] == expected
    assert health_of(timeline).level == "hurt"


def test_health_line_for_a_past_time_reports_a_stuck_client_only_if_it_was_waiting_then():
    story = answer(call(led().at(10), 1, client=1).at(15), 1)
    timeline = call(story.at(20), 2, client=1).at(25).timeline
    healths = Page({**whole_run(timeline), "healths": [9.99, 10, 14.99, 15, 19.99, 20]}).healths
    assert [health["level"] for health in healths] == ["well", "hurt", "hurt", "well", "well", "hurt"]
    assert healths[1]["rests"] == ["all 3 up, a client is stuck", "a client is stuck"]


@pytest.mark.parametrize("takes, word", [(0.04, "failing"), (0.2, "stuck")])
def test_client_that_gets_immediate_errors_is_reported_as_failing_rather_than_stuck(takes, word):
    story = led(latency=(0.001, 0.005))
    for number in range(10):
        fail(call(story.at(10 + number / 2), number, client=1).at(story.t + takes), number)
    call(story.at(15), 10, client=1).at(15.01)
    assert lines(story.timeline)[0].startswith(f"A client is {word} for 5.0 s, since 10 s")
    assert [sign.text for sign in client_signs(story.timeline)] == ["client at b: failing"], (
        "the band has the one number"
    )
    assert lines(story.at(16).timeline)[0].startswith("A client is stuck"), "its newest call has no answer"


def test_health_line_reports_a_request_from_a_notebook_cell_as_stuck_only_until_it_fails():
    story = call(led().at(10), 1).at(13)
    assert health_of(story.timeline).rests[-1] == "a request is stuck"
    timeline = fail(story, 1).at(13.5).timeline
    assert health_of(timeline).level == "well" and lines(timeline)[0].startswith(
        "A request was stuck for 3.0 s at 10 s"
    )


def test_client_icon_and_chart_show_the_same_duration_for_a_wait_that_began_in_an_outage():
    story = call(led().at(10), 1, client=1)
    outage(2)(story)
    timeline = story.at(17).timeline
    [[live]], [sign] = Page({**whole_run(timeline), "signs": [17]}).signs, client_signs(timeline)
    assert live["waited"] == sign.waited == bands_of(timeline)[-1].duration == 7


def test_health_line_prefixes_the_current_state_with_now_after_a_violation():
    story = led()
    violation(story.at(5))
    health = health_of(story.at(9).timeline)
    assert (health.head, health.rests[-1]) == ("Election Safety was violated", "now: a leads term 1")


def test_closing_the_cluster_does_not_mark_a_waiting_client_as_failing():
    story = call(led().at(10), 1, client=1).row("command", "b", 1, "unknown", ("closed",))
    assert [sign.text for sign in client_signs(story.at(10).timeline)] == ["client at b"]


def test_summary_of_an_excerpt_gives_a_lower_bound_for_an_outage_that_began_before_it():
    story = led().at(10).fault("isolate", "a")
    assert lines(story.at(20).timeline.last(2))[0].startswith("Outage for at least 2.0 s: ")
    story.at(21).fault("heal")
    assert lines(story.at(22).timeline.last(4))[0].startswith("Outage of at least 3.0 s at 18 s: ")
