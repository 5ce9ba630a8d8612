"""Plays a lecture of six experiments in JupyterLab, with minutes between them, and answers the audience's questions.

A dashboard and a ``TimelinePlot`` must show each experiment without anybody touching their views. The expected times
and counts come from the DataFrames.
"""

import pytest
from playwright.sync_api import expect

from tests.browser.dashboards import choose
from tests.browser.lecture import CELLS, PATIENCE, Lecture

pytestmark = [pytest.mark.browser, pytest.mark.slow]


def kill_by_mouse_and_see_it_again(lecture):
    lecture.talk(60)
    lecture.nb.locator(f"[data-peer={lecture.run('', 'str(cluster.leader())')}]").click(button="right")
    choose(lecture.nb, "Kill")
    lecture.shows(lecture.plot, "killed: outage for under 1 s so far")
    lecture.talk(130)
    lecture.both_show_failover("2 min ago Leader . killed")

    lecture.click_chart(lecture.plot, lecture.outage()[0] + 1)
    lecture.dashboard.locator("[data-do=watch-card]").click()
    expect(lecture.dashboard.locator(".gk-badge")).to_have_text("Replay", timeout=PATIENCE)
    lecture.dashboard.get_by_text("Back to now").click()
    lecture.both_show_failover("2 min ago Leader . killed")


def isolate_from_a_cell_and_compare_with_the_first(lecture):
    lecture.run("cluster.isolate(cluster.leader())")
    lecture.talk(70)
    lecture.both_show_failover("1 min ago .*isolated")

    start, end = lecture.outage(0)
    lecture.click_strip(lecture.plot, start)
    low, high = lecture.shows(lecture.plot, "4 min ago Leader . killed")
    assert low < start < end < high and lecture.run("", "plot.timeline.start") == 0

    lecture.nb.page.keyboard.press("End")  # The keys work without a click in the chart itself.
    lecture.shows(lecture.plot, "1 min ago .*isolated")
    lecture.plot.locator("[data-view=latest]").click()
    lecture.nb.page.keyboard.press("[")
    lecture.shows(lecture.plot, "caught up")
    lecture.click_strip(lecture.plot, start)
    lecture.shows(lecture.plot, "4 min ago Leader . killed")


def kill_in_slow_motion_and_select_the_numbers(lecture):
    lecture.dashboard.locator("[data-do=slow-motion]").click()
    lecture.run("killed_at = cluster.clock.now; cluster.kill(cluster.leader()); cluster.clock.resume()")
    lecture.shows(lecture.plot, "^Leader . killed: (an )?outage")
    lecture.dashboard.locator("[data-do=slow-motion]").click()
    lecture.run("cluster.clock.pause()")
    lecture.talk("killed_at + 70 - cluster.clock.now")  # The rest of the run must not depend on the computer's speed.
    lecture.both_show_failover("1 min ago Leader . killed")

    period = lecture.shows(lecture.plot, "killed")
    lecture.plot.get_by_text("Select this period").click()
    expect(lecture.plot.locator(".gk-plot-panel")).to_have_attribute("data-shows", "window", timeout=PATIENCE)
    assert lecture.run("", "plot.timeline.start, plot.timeline.end") == period


def lose_the_majority_and_ask_what_is_happening_now(lecture):
    lecture.run("for name in 'abc': cluster.kill(name)")
    lecture.talk(125)
    lecture.plot.locator("[data-do=later]").click()
    for widget in lecture.both:
        lecture.shows(widget, "killed.*: outage for 125 s so far")

    chart = lecture.dashboard.locator("div.gk-chart")
    earlier_window = chart.get_attribute("data-window")
    lecture.dashboard.locator("[data-view=now]").click()
    expect(chart).not_to_have_attribute("data-window", earlier_window, timeout=PATIENCE)  # The headline stays the same.
    now = lecture.run("", "cluster.clock.now")
    assert lecture.shows(lecture.dashboard, "outage for 125 s so far") == pytest.approx((now - 30, now), abs=0.001)
    lecture.dashboard.locator("[data-view=latest]").click()

    lecture.recover()
    _, end = lecture.outage()
    for widget in lecture.both:
        low, high = lecture.shows(widget, r"^1 min ago .*(after|outage of) 12\d s")
        assert 0.2 < (end - low) / (high - low) < 0.8


def partition_and_try_another_future(lecture):
    lecture.run("cluster.partition({cluster.leader()})")
    lecture.talk(70)
    lecture.both_show_failover("1 min ago .*split")

    start, _ = lecture.outage()
    lecture.click_chart(lecture.dashboard, start - 3)
    lecture.dashboard.get_by_text("Try another future").click()
    _, high = lecture.shows(lecture.dashboard, "^Without the later faults: nothing to compare yet")
    assert high == pytest.approx(start - 3, abs=0.2)
    expect(lecture.plot.locator(".gk-chart-note")).to_contain_text("original run", timeout=PATIENCE)
    lecture.dashboard.get_by_text("Back to the original").click()
    lecture.both_show_failover("1 min ago .*split")


def lose_packets_and_add_a_client(lecture):
    start = lecture.run("cluster.set_loss(0.3)", "cluster.clock.now")
    lecture.talk(80)
    for widget in lecture.both:
        low, high = lecture.shows(widget, "^1 min ago 30 % packet loss: ")
        assert low < start < high <= low + 65
    lecture.both_note("Still on: 30 % packet loss")

    now = lecture.run("cluster.client(every=0.5); await cluster.clock.advance(6)", "cluster.clock.now")
    for widget in lecture.both:
        _, high = lecture.shows(widget, "^(Client started|With 30 % packet loss)")
        assert now - 0.001 <= high < now + 0.1  # The client's last write may play out after ``now`` has been read.
    lecture.both_note("Still on: 30 % packet loss")


def test_each_experiment_of_a_lecture_is_readable_without_touching_the_view(notebook):
    lecture = Lecture(notebook(CELLS, shared=True))
    ring = lecture.dashboard.locator(".gk-ring")
    expect(lecture.dashboard.locator(".gk-leader")).to_contain_text("leads", timeout=PATIENCE)
    expect(lecture.dashboard.locator(".gk-view-bar")).to_be_hidden()
    ring_box = ring.bounding_box()

    kill_by_mouse_and_see_it_again(lecture)
    assert ring.bounding_box() == ring_box
    for experiment in (
        isolate_from_a_cell_and_compare_with_the_first,
        kill_in_slow_motion_and_select_the_numbers,
        lose_the_majority_and_ask_what_is_happening_now,
    ):
        lecture.recover()
        experiment(lecture)
    partition_and_try_another_future(lecture)
    lecture.recover()
    lose_packets_and_add_a_client(lecture)
