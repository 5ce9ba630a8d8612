"""Tests the dashboard's controls for messages in flight, election timers, latency and random faults.

The tests run in JupyterLab, and read the effects from the page and from the kernel.
"""

import pytest

from tests.browser.dashboards import (
    LEADER,
    PLOTS,
    WAIT,
    copied,
    led_dashboard,
    open_drawer,
    paused_dashboard,
    value,
    wait_attribute,
    wait_in_feed,
)

pytestmark = pytest.mark.browser

# Pauses just after at least three messages were sent, with no older ones in flight. They are all still in flight
# 5 ms later, and do not overlap on the ring. Votes are excluded because their menus have different text.
FLYING = """
KINDS = {"heartbeat", "append", "append_reply"}
cluster.clock.pause()
while True:
    kinds, sent = {m.kind for m in cluster.in_flight()}, [m.sent for m in cluster.in_flight()]
    if len(sent) >= 3 and min(sent) > cluster.clock.now - 0.0025 and kinds <= KINDS: break
    await cluster.clock.advance(0.002)
await cluster.clock.advance(0.005)
print(*(m.number for m in cluster.in_flight()))
"""
FATES = "print(*(f'{number}:{fate}' for number, (fate, _) in sorted(cluster.recorder.fates.items())))"
FAULTS = "[r[3] for r in cluster.recorder.rows if r[1] == 'fault']"


def paused_with_messages(notebook, *cells):
    """Return a notebook with a paused dashboard, and the numbers of the messages in flight."""
    nb = led_dashboard(notebook, FLYING, *cells)
    nb.run_cell(1)
    numbers = nb.outputs()[1].split()
    for number in numbers:
        nb.locator(f"[data-message='{number}']").wait_for(state="attached")
    return nb, numbers


def no_error(nb):
    nb.page.wait_for_function("() => document.querySelector('.gk-error')?.textContent === ''")


def test_message_menu_describes_drops_delays_and_duplicates_a_message(notebook):
    nb, (one, two, three, *_) = paused_with_messages(
        notebook, FATES, "print({m.number: round(m.arrival - m.sent, 4) for m in cluster.in_flight()})"
    )
    nb.click_on(f"[data-message='{one}']")
    nb.wait_text(".gk-menu-title", f".message {one}.\n.*\n(heartbeat after|has everything|entries after)")
    assert "term 1" in nb.text(".gk-menu-title") and "arrives" in nb.text(".gk-menu-title")
    nb.click("Drop it")
    nb.locator(f"[data-message='{one}']").wait_for(state="detached")
    nb.click_on(f"[data-message='{two}']")
    nb.click("the longest election timeout")
    nb.wait_text(".gk-sentences li", f"comes 2.5 s later .message {two}")
    nb.click_on(f"[data-message='{three}']")
    nb.click("Send it twice")
    nb.wait_text(".gk-sentences li", f"comes twice .message {three}, copy ")
    no_error(nb)
    nb.run_cell(2)
    assert f"{one}:dropped" in nb.outputs()[2].split() and nb.outputs()[2].count("duplicate") == 1
    nb.run_cell(3)
    took = eval(nb.outputs()[3])
    assert int(one) not in took and took[int(two)] > 2.5 and len(took) >= 3
    script = copied(nb)
    assert f"again.drop_message({one})  # The message has this number only in this exact run." in script
    assert f"again.delay_message({two}, 2.5)  # " in script and f"again.duplicate_message({three}, 0.0)  # " in script


def test_message_in_flight_can_be_focused_and_dropped_by_keyboard(notebook):
    nb, _ = paused_with_messages(notebook, FATES)
    nb.locator("[data-bond='d-e']").focus()
    nb.page.keyboard.press("Tab")
    focused = nb.page.evaluate("() => document.activeElement.dataset.message")
    assert focused, "the messages come behind the bonds"
    assert "Enter opens its menu" in nb.page.evaluate("() => document.activeElement.getAttribute('aria-label')")
    nb.page.keyboard.press("Enter")
    assert nb.page.evaluate("() => document.activeElement.textContent") == "Drop it"
    nb.page.keyboard.press("Escape")
    assert nb.page.evaluate("() => document.activeElement.dataset.message") == focused
    nb.page.keyboard.press("m")
    nb.page.keyboard.press("Enter")
    nb.locator(f"[data-message='{focused}']").wait_for(state="detached")
    assert nb.page.evaluate("() => document.activeElement.closest('.gk-ring') !== null"), "the focus stays here"
    nb.run_cell(2)
    assert f"{focused}:dropped" in nb.outputs()[2].split()


def test_clock_is_paused_while_the_menu_of_a_message_in_flight_is_open(notebook):
    nb, (*_, number) = paused_with_messages(  # the last to arrive: minutes later, at that pace
        notebook, "cluster.clock.paused", FATES, "cluster.clock.pace = 0.00002; cluster.clock.resume()"
    )
    nb.run_cell(4)
    wait_attribute(nb, ".gk", "data-state", "live")
    nb.locator(f"[data-message='{number}']").dispatch_event("click")
    wait_attribute(nb, ".gk", "data-state", "paused")
    nb.wait_text(".gk-menu-title", "the clock is paused while this menu is open")
    nb.run_cell(2)
    assert nb.outputs()[2] == "True"
    nb.click("Drop it")
    wait_attribute(nb, ".gk", "data-state", "live")
    no_error(nb)
    nb.run_cell(3)
    assert f"{number}:dropped" in nb.outputs()[3].split()
    nb.run_cell(2)
    assert nb.outputs()[2] == "False"


def test_dropping_a_message_that_has_arrived_shows_an_error_and_the_dashboard_keeps_working(notebook):
    nb, (one, *_) = paused_with_messages(notebook, "cluster.clock.resume(); await cluster.clock.advance(0.5)")
    nb.click_on(f"[data-message='{one}']")
    nb.run_cell(2)
    nb.click("Drop it")
    nb.wait_text(".gk-error", f"NotInFlight: message {one} from . to . has arrived")
    nb.click_on("[data-bond='a-b']")
    wait_attribute(nb, "[data-bond='a-b']", "data-state", "cut")
    assert nb.text(".gk-error") == ""


def test_message_menu_offers_no_actions_in_the_past(notebook):
    """A latency of 0.4 s ensures that a message is in flight."""
    nb = led_dashboard(notebook, "cluster.set_latency(0.4); await cluster.clock.advance(3)", build=PLOTS)
    nb.run_cell(1)
    nb.click("Pause")
    nb.locator(".gk-timeline").press("ArrowLeft")
    wait_attribute(nb, ".gk", "data-state", "past")
    nb.locator("[data-message]").first.dispatch_event("click")
    nb.wait_text(".gk-menu-title", "this is the past: it cannot be changed")
    assert nb.locator(".gk-menu button").all_inner_texts() == ["Close"]


def test_align_and_spread_buttons_reset_election_timers_and_aligning_causes_a_split_vote(notebook):
    nb = paused_dashboard(
        notebook,
        FAULTS,
        "dues = sorted({p['timer'][1] for p in cluster.view()['peers'].values() if p['timer']}); dues",
        "await cluster.clock.advance(dues[0] - cluster.clock.now - 0.001)",
    )  # It is paused at a moment when no heartbeat is on its way.
    open_drawer(nb)
    leader = value(nb, ".gk", "data-leader")
    wait_attribute(nb, ".gk", "data-state", "paused")
    nb.click_on(f"[data-peer={leader}]")
    wait_attribute(nb, f"[data-peer={leader}]", "data-role", "down")
    nb.click("Align")
    wait_in_feed(nb, "were aligned: they run out at")
    nb.run_cell(2)
    assert nb.outputs()[2].count(",") == 0, "one instant for all"
    nb.click("Spread")
    wait_in_feed(nb, "the election timers were spread: ")
    nb.run_cell(2)
    assert nb.outputs()[2].count(",") == 3, "four timers at four instants"
    nb.click("Align")
    # Clicks and cells reach the kernel by different routes, so a cell can overtake the click.
    wait_in_feed(nb, "were aligned: they run out at", nth=1)
    nb.run_cell(2)
    assert nb.outputs()[2].count(",") == 0
    nb.run_cell(3)  # to 1 ms before the timers expire
    nb.locator("[data-do=pace]").select_option(label="1/1000")  # before one of them can win, half a minute goes by
    nb.click("Play")
    nb.page.wait_for_function("() => document.querySelectorAll('.gk-peer[data-role=candidate]').length === 4")
    nb.run_cell(1)
    assert nb.outputs()[1].count("align_timers") == 2 and nb.outputs()[1].count("spread_timers") == 1
    script = copied(nb)
    assert "again.align_timers()" in script and "again.spread_timers()" in script


def test_latency_controls_change_all_links_and_update_the_stability_note(notebook):
    nb = paused_dashboard(
        notebook, "cluster.link('a', 'c').latency, cluster.link('e', 'b').latency", "cluster.link('a', 'b').loss"
    )
    open_drawer(nb)
    nb.wait_text(".gk-stable", "slowest round trip 30 ms, .*: stable")
    nb.wait_text(".gk-fixed", "heartbeat 500 ms, election timeout 2 s to 2.5 s")
    assert nb.locator("[data-do=latency-low]").input_value() == "10"
    for name, typed in (("high", "900"), ("low", "600")):
        nb.locator(f"[data-do=latency-{name}]").fill(typed)
        nb.locator(f"[data-do=latency-{name}]").press("Enter")
    nb.wait_text(".gk-stable", "slowest round trip 1.8 s, .*: a heartbeat can come too late")
    wait_in_feed(nb, "latency on all links became 600–900 ms")
    nb.run_cell(1)
    assert nb.outputs()[1].count("(0.6, 0.9)") == 2
    assert nb.locator("[data-odd=true]").count() == 0, "all alike: none is dashed"
    nb.locator("[data-bond='a-b']").click(button="right")
    nb.click("Packet loss")
    wait_attribute(nb, "[data-bond='a-b']", "data-odd", "true")
    nb.locator("[data-bond='a-b']").click(button="right")
    nb.click("Same settings as the other links")
    wait_attribute(nb, "[data-bond='a-b']", "data-odd", "false")
    nb.run_cell(2)
    assert nb.outputs()[2] == "0.0"
    nb.locator("[data-do=latency]").fill("25")
    nb.wait_text(".gk-stable", "slowest round trip 3 ms, .*: stable")
    nb.run_cell(1)
    assert nb.outputs()[1].count("(0.001, 0.0015)") == 2
    nb.click("as built")
    nb.wait_text(".gk-stable", "slowest round trip 30 ms")


def test_dashboard_generates_setup_code_that_builds_a_cluster_with_edited_timings(notebook):
    nb = paused_dashboard(notebook, "", "cluster.seed, len(cluster), cluster['a'].group.config().heartbeat_interval")
    open_drawer(nb)
    nb.click("Cell with other timings")
    nb.locator(".gk-script").wait_for()
    text = nb.locator(".gk-script").input_value()
    assert "heartbeat_interval=0.5,\n" in text and "cluster = Cluster(5, machine=Counter, config=config, seed=7" in text
    nb.set_source(1, text.replace("heartbeat_interval=0.5", "heartbeat_interval=0.25"))
    nb.run_cell(1)
    nb.run_cell(2)
    assert nb.outputs()[2] == "(7, 5, 0.25)"


def test_random_faults_switch_injects_faults_until_it_is_turned_off(notebook):
    nb = paused_dashboard(
        notebook,
        "cluster.view()['random_faults'], all(p.alive and not p.frozen for p in cluster), cluster.view()['wires']",
        "await cluster.clock.advance(20)",
        FAULTS,
    )
    switch = "[data-do=random-faults]"
    open_drawer(nb)
    nb.locator("[data-do=seed]").fill("5")
    nb.click_on(switch)
    wait_attribute(nb, switch, "aria-checked", "true")
    wait_in_feed(nb, "random faults begin, drawn from seed 5")
    nb.run_cell(2)
    assert nb.locator("[data-do=seed]").is_disabled() and nb.locator("[data-do=seed]").input_value() == "5"
    nb.click_on(switch)
    wait_attribute(nb, switch, "aria-checked", "false")
    wait_in_feed(nb, "random faults end; ")
    nb.run_cell(1)
    assert nb.outputs()[1] == "(None, True, {})"
    nb.run_cell(3)
    assert nb.outputs()[3].count("'") > 20
    script = copied(nb)
    assert "again.random_faults(5)" in script and "again.end_random_faults()" in script


@pytest.mark.parametrize("cuts", [2, 6])
def test_no_click_is_lost_or_merged_while_a_cell_awaits(notebook, cuts):
    """Changes to synced traits are lost while a cell awaits, so the page sends each action as a message."""
    nb = led_dashboard(
        notebook,
        WAIT,
        "cluster.clock.pace = 1.0",
        "len([r for r in cluster.recorder.rows if r[1] == 'command' and r[4] == 'submitted'])",
        FAULTS,
    )
    nb.run_cell(1, wait=False)
    nb.wait_output(1, "waiting")
    nb.locator("button").filter(has_text="Write").first.click(click_count=25)
    open_drawer(nb)
    for percent in ("20", "40", "30"):
        nb.locator("[data-do=latency]").fill(percent)
    for _ in range(cuts):
        nb.click_on("[data-bond='a-b']")
        wait_attribute(nb, "[data-bond='a-b']", "data-state", "cut")
        nb.click_on("[data-bond='a-b']")
        wait_attribute(nb, "[data-bond='a-b']", "data-state", "up")
    for pace in ("1/5", "1/20", "1×"):
        nb.locator("[data-do=pace]").select_option(label=pace)
    nb.click_on("[data-role=leader]")
    nb.wait_done()
    nb.run_cell(3)
    assert nb.outputs()[3] == "25"
    nb.run_cell(4)
    done = nb.outputs()[4]
    assert done.count("'cut'") == cuts and done.count("'heal'") == cuts and done.count("'set_latency'") == 3
    nb.wait_text(LEADER, "term [2-9]")


@pytest.mark.parametrize("peers", [25, 3])
def test_dashboard_can_write_and_kill_the_leader_of_a_large_or_small_cluster(notebook, peers):
    build = "from groupkit import Cluster, Counter\nfrom groupkit_widgets import Dashboard\n"
    build += "cluster = Cluster({0}, machine=Counter, seed=3)\nawait cluster.clock.advance(5)\n"
    build += "Dashboard(cluster, show='commits')"
    nb = notebook([build.format(peers)], shared=True)
    nb.run_cell(0)
    nb.page.wait_for_function("count => document.querySelectorAll('.gk-peer').length === count", arg=peers)
    nb.wait_text(LEADER, "term 1")
    nb.click("Write")
    nb.page.wait_for_function("() => document.querySelector('.gk-timeline')?.dataset.committed?.includes(':1')")
    first = value(nb, ".gk", "data-leader")
    nb.click_on(f"[data-peer={first}]")
    wait_attribute(nb, f"[data-peer={first}]", "data-role", "down")


def test_clicking_crossing_links_offers_a_choice_and_the_health_line_reports_a_waiting_write(notebook):
    nb = paused_dashboard(notebook, "cluster.clock.resume()\ncluster.heal()\nfor peer in 'abc': cluster.kill(peer)")
    nb.page.mouse.move(*on_link(nb, "a", "c", CROSSING))
    nb.wait_text(".gk-hint", "links cross here")
    nb.page.mouse.click(*on_link(nb, "a", "c", CROSSING))
    nb.click("Cut b – e")
    wait_attribute(nb, "[data-bond='b-e']", "data-state", "cut")
    nb.page.mouse.click(*on_link(nb, "a", "c", 0.75))
    wait_attribute(nb, "[data-bond='a-c']", "data-state", "cut")

    nb.run_cell(1)
    nb.click("Write")
    nb.wait_text(".gk-health[data-level=stopped]", "No majority a, b and c are down")
    nb.locator(".gk-health p[title$='until one of them restarts; 1 write waits']").wait_for()
    nb.locator(".gk-client[aria-label*=': waits ']").wait_for(state="attached")
    nb.click_on("[data-peer=a]")
    wait_attribute(nb, ".gk-health", "data-level", "hurt")


CROSSING = 0.382  # where links cross, as a fraction of a diagonal of the ring of five peers


def on_link(nb, a, b, part):
    """Return the point at the fraction ``part`` of the line from peer ``a`` to peer ``b``."""
    boxes = [nb.locator(f"[data-peer={name}]").bounding_box() for name in (a, b)]
    (ax, ay), (bx, by) = [(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2) for box in boxes]
    return ax + part * (bx - ax), ay + part * (by - ay)
