"""Tests the page that ``Timeline.to_html`` writes, opened from a file in Chromium.

The state is read from the DOM. The expected times, leaders and indexes come from the timeline.
"""

import pytest

from groupkit import Cluster, ConsensusConfig, Rules, Timeline, run
from tests.browser.saved_pages import ROOT, a_run
from tests.browser.saved_pages import show as show
from tests.timeline.content.primary_backup import Pair

pytestmark = pytest.mark.browser


def test_saved_page_plays_pauses_and_restarts_from_the_end(show):
    shown = show(a_run())
    assert (shown.fact("state"), shown.now) == ("paused", 0.0)
    shown.page.locator("[data-do=speed]").select_option(label="1/20")  # its end is minutes away
    shown.page.locator(".gk-timeline").focus()
    shown.page.keyboard.press("Space")
    shown.until("r.state === 'playing' && r.now > 0.05")
    shown.page.locator("[data-do=play]").click()
    shown.until("r.state === 'paused'")
    assert 0 < shown.now < float(shown.fact("end"))
    shown.page.keyboard.press("End")
    shown.until("r.state === 'ended' && r.now === r.end")
    shown.page.locator(".gk-timeline").focus()
    shown.page.keyboard.press("Space")  # from the end it begins again
    shown.until("r.state === 'playing' && +r.now < 2")
    shown.page.locator("[data-do=speed]").select_option(label="50×")
    shown.until("r.state === 'ended'")


def test_saved_page_shows_the_recorded_roles_terms_and_commits_at_the_selected_time(show):
    timeline = a_run()
    shown = show(timeline)
    (first, second) = timeline.leadership().itertuples()
    shown.at((first.start + first.end) / 2 / timeline.end)
    assert shown.peers("role")[first.leader] == "leader"
    assert shown.fact("leader") == first.leader and shown.fact("term") == "1"
    assert set(shown.peers("term").values()) == {"1"}
    shown.press("PageDown")
    shown.until(f"r.leader === '{second.leader}' || Math.abs(r.now - {second.start}) < 1e-4")
    assert abs(shown.now - second.start) < 1e-4
    assert shown.peers("role")[first.leader] == "down"
    assert shown.page.locator(".gk-sentences li").first.inner_text().endswith(f"{second.leader} leads term 2")
    shown.press("End")
    shown.until("r.state === 'ended'")
    last = timeline.committed().iloc[-1]
    assert shown.peers("committed") == {peer: str(int(last[peer])) for peer in timeline.peers}
    assert shown.fact("committed", ".gk-timeline") == " ".join(f"{peer}:{int(last[peer])}" for peer in timeline.peers)


def test_arrow_keys_step_between_events_and_change_the_speed_in_a_saved_page(show):
    timeline = a_run(3)
    shown = show(timeline)
    seen = [shown.now]
    for _ in range(6):
        before = shown.press("ArrowRight")
        shown.until(f"r.now !== '{before}'")
        seen.append(shown.now)
    assert seen == sorted(set(seen))
    times = {round(row[0], 6) for row in timeline.recorder.rows} | {
        round(arrival, 6) for _, _, arrival, *_ in timeline.recorder.messages if arrival is not None
    }
    assert all(any(abs(now - time) < 2e-6 for time in times) for now in seen[1:])
    before = shown.press("ArrowLeft")
    shown.until(f"r.now !== '{before}'")
    assert shown.now == seen[-2]
    before = shown.fact("speed")
    shown.page.keyboard.press("ArrowUp")
    shown.until(f"r.speed !== '{before}'")
    assert float(shown.fact("speed")) > float(before)


def test_clicking_an_event_list_entry_in_a_saved_page_jumps_to_its_time(show):
    timeline = a_run()
    shown = show(timeline)
    shown.page.keyboard.press("End")
    shown.until("r.state === 'ended'")
    (killed,) = [row for row in timeline.recorder.rows if row[1] == "fault" and row[3] == "kill"]
    shown.page.locator(".gk-sentences li", has_text="was killed").click()
    shown.until(f"Math.abs(r.now - {killed[0]}) < 1e-5")


def test_saved_page_shows_tooltips_for_peers_the_chart_and_the_logs(show):
    timeline = a_run()
    shown = show(timeline)
    (first, _) = timeline.leadership().itertuples()
    shown.at((first.start + first.end) / 2 / timeline.end)
    shown.page.locator(f"{ROOT} [data-peer={first.leader}]").hover()
    shown.page.locator(".gk-hint", has_text=f"{first.leader}: leader, term 1").wait_for()
    shown.page.locator(f"{ROOT} [data-peer={first.leader}]").click()  # a click cannot kill a peer in a recording
    assert shown.peers("role")[first.leader] == "leader"
    shown.page.locator(".gk-timeline").hover(position={"x": 600, "y": 5})
    shown.page.locator(".gk-timeline .gk-tip", has_text="committed at").wait_for()
    shown.page.locator(".gk-logs").hover(position={"x": 45, "y": 30})
    shown.page.locator(".gk-logs .gk-tip", has_text="index 1, term 1").wait_for()
    shown.page.locator("[data-do=zoom]").first.click()
    shown.page.locator(".gk-close-up", has_text="Close-up: ").wait_for()
    assert abs(shown.now / timeline.end - (first.start + first.end) / 2 / timeline.end) < 0.02


def test_page_down_key_in_a_saved_replay_jumps_to_the_next_time_a_peer_becomes_primary(show):
    async def main():
        async with Cluster(2, node=Pair) as cluster:
            await cluster.clock.advance(3)
            cluster.kill("a")
            await cluster.clock.advance(3)
            return cluster.timeline

    shown = show(run(main, seed=1))
    for name, low, high in ("a", 0.09, 0.11), ("b", 3, 4.1):
        shown.press("PageDown")
        shown.until(f"{low} < r.now && r.now < {high}")
        assert shown.peers("role")[name] == "primary"


def test_saved_page_follows_the_colour_scheme_and_fits_a_phone(show):
    for scheme in ("light", "dark"):
        shown = show(a_run(), color_scheme=scheme, viewport={"width": 390, "height": 800}, reduced_motion="reduce")
        assert shown.fact("theme") == scheme
        assert shown.page.evaluate("document.documentElement.scrollWidth <= innerWidth")
        deck = shown.page.locator(".gk-player").bounding_box()
        assert deck["y"] + deck["height"] <= 800  # always within reach of a thumb
        shown.page.keyboard.press("Space")
        shown.until("+r.now > 0.02")


def test_saved_page_shows_a_static_plot_without_javascript(show):
    shown = show(a_run(), java_script_enabled=False)
    assert shown.page.locator("svg.gk-still").is_visible()
    assert "With JavaScript" in shown.page.locator("noscript").inner_text()
    assert shown.page.locator(ROOT).count() == 0


def test_saved_page_shows_unusual_peer_names_disabled_rules_and_a_single_peer(show):
    rules = Rules(one_vote_a_term=False)
    shown = show(a_run(["<b>x</b>", "</script>", "é"], rules=rules))
    assert set(shown.peers("role")) == {"<b>x</b>", "</script>", "é"}
    assert shown.page.locator(".gk-off").inner_text() == "rules off: one_vote_a_term (a peer may vote twice in a term)"
    assert shown.page.locator("b", has_text="x").count() == 0
    show(a_run(1, config=ConsensusConfig()))


def test_saved_page_names_both_leaders_of_a_partitioned_bonded_group(show):
    async def main():
        async with Cluster(4, quorum="bonded") as cluster:
            await cluster.when().converged()
            cluster.partition(["a", "b"])
            await cluster.clock.advance(10.0)
            return cluster.timeline

    timeline = run(main, seed=7)
    shown = show(timeline)
    shown.page.keyboard.press("End")
    shown.until("r.state === 'ended'")
    leaders = {name: term for name, term in shown.peers("term").items() if shown.peers("role")[name] == "leader"}
    assert len(leaders) == 2
    serving = [name for name in sorted(leaders) if name in shown.page.locator(".gk-leader").inner_text().split()]
    assert serving == sorted(leaders) and shown.fact("level", ".gk-health") == "hurt"


def test_saved_page_plays_a_loaded_bonded_run_of_25_peers(show, tmp_path):
    a_run(25, quorum="bonded").save(tmp_path / "run.gz")
    shown = show(Timeline.load(tmp_path / "run.gz"))
    assert len(shown.peers("role")) == 25
    shown.page.keyboard.press("Space")
    shown.until("r.state === 'playing' && +r.now > 0.05")


def test_saved_page_marks_a_safety_violation_on_the_chart_and_its_event_list_entry_jumps_to_it(show):
    async def main():
        async with Cluster(3, rules=Rules().without("one_vote_a_term"), seed=2) as cluster:
            cluster.timeout_now("a")
            cluster.timeout_now("b")
            await cluster.clock.advance(2.0)
            return cluster.timeline

    timeline = run(main)
    violation = timeline.violations[0]
    shown = show(timeline)
    shown.press("End")
    shown.until("r.state === 'ended'")
    marked = shown.page.locator(f"{ROOT} .gk-timeline").get_attribute("aria-description")
    assert f"{violation.property} violated" in marked
    assert shown.page.locator(".gk-heading em").inner_text().startswith(f"{violation.property} was violated")
    assert f"{violation.property} was violated" in shown.page.locator(".gk-health").inner_text()
    row = shown.page.locator(".gk-sentences li[data-kind=violation]").last
    assert f"violation of {violation.property}" in row.inner_text()
    assert row.locator(".gk-reason").is_visible(), "the reason needs no click"
    row.click()
    shown.until(f"Math.abs(r.now - {violation.time}) < 1e-4")


def test_markup_in_peer_names_and_commands_runs_no_script_in_a_saved_page(show):
    image = "<img src=x onerror=alert(1)>"
    names = [image, "</script><script>alert(2)</script>", "<!--<script>\"'"]

    async def main():
        async with Cluster(names) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster[leader].group.execute(f"{image}\u2028</script><svg onload=alert(3)>")
            cluster.kill(leader)
            await cluster.when().leader_changed()
            return cluster.timeline

    shown = show(run(main, seed=7))
    shown.page.on("dialog", lambda dialog: pytest.fail(f"a script ran: {dialog.message}"))
    shown.page.keyboard.press("End")
    shown.until("r.now === r.end")
    assert set(shown.peers("role")) == set(names)
    assert shown.page.locator("img, iframe, object, embed, [onerror], [onload]").count() == 0
    assert shown.page.locator("script").count() == 2  # the page's own: its data and its code
