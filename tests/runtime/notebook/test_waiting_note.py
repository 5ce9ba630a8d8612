"""Tests the note below a waiting cell, in a real kernel. Expected texts follow from the faults of each test."""

import pytest

from tests.front_end import front_end

pytestmark = pytest.mark.further

SETUP = """
import asyncio, ipywidgets, logging
from groupkit import Cluster
from groupkit.runtime.diagnostics import stuck_waits
stuck_waits.CHECKS_BEFORE_HINT = 2
cluster = Cluster(3, seed=7, pace=20)
await cluster.when().leader_elected()  # a
recover, play = ipywidgets.Button(), ipywidgets.Button()
recover.on_click(lambda _: cluster.recover())
play.on_click(lambda _: cluster.clock.resume())
"""


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("kernel")) as front:
        yield front


@pytest.fixture
def front(kernel):
    kernel.run(SETUP, cellId="setup")
    return kernel


def versions(front, request):
    """Returns the successive texts of the cell's only note, and checks that nothing was written to a stream."""
    assert front.answers(request, "stream") == []
    assert len(front.answers(request, "display_data")) == 1
    outputs = front.answers(request, "display_data", "update_display_data")
    assert len({output["transient"]["display_id"] for output in outputs}) == 1
    return [output["data"]["text/plain"] for output in outputs]


def test_still_waiting_notice_shows_the_current_cause_and_disappears_on_success(front):
    play, recover = front.id_of("play"), front.id_of("recover")
    request = front.start("cluster.kill('a', 'b'); cluster.clock.pause(); await cluster.when().leader_elected()")
    front.wait_text(request, "The clock is paused; press Play")
    front.click(play)
    front.wait_update(request, "2 of 3 peers are down")
    front.click(recover)
    front.finish(request)
    assert versions(front, request)[-1] == ""


def test_still_waiting_notice_about_a_dead_peer_gives_working_advice_and_survives_an_interrupt(front):
    # The wait has also missed a change of leader, but the note reports only the more important cause.
    front.run("await cluster['a'].group.transfer_leadership('b'); await cluster.clock.advance(1)")
    request = front.start("cluster.kill('b'); await cluster['b'].group.when().leader_changed()")
    front.wait_text(request, "Waiting for")
    front.interrupt()
    front.finish(request)
    first, *_, last = versions(front, request)
    assert first.startswith("Waiting for leader_changed() on b. b is down; press Recover")
    assert last == "Stopped waiting for leader_changed() on b: b is down."
    advised_call = first.split("`")[1]
    assert front.run(f"print(await {advised_call})") in ("a", "c")


def test_still_waiting_notice_ends_when_the_cell_stops_awaiting_although_the_cell_keeps_running(front):
    recover = front.id_of("recover")
    request = front.start("""
clicked, task = asyncio.Event(), asyncio.current_task()
recover.on_click(lambda _: task.get_loop().call_soon_threadsafe(clicked.set))
wait = cluster["b"].group.when().voters_changed()
await asyncio.wait([wait, asyncio.create_task(clicked.wait())], return_when="FIRST_COMPLETED")
await asyncio.Event().wait()""")
    front.wait_text(request, "Waiting for")
    front.click(recover)
    front.wait_update(request, "Stopped waiting for voters_changed() on b")
    front.interrupt()
    front.finish(request)


@pytest.mark.parametrize(
    ("before", "wait", "beginning"),
    [
        ("", "cluster.when().leader_changed()", "Waiting for a new leader. a still leads; click it to kill it.\n"),
        ("cluster.client(); cluster.kill('a')", "group.when().leader_changed()", "Waiting for a new leader. {} still"),
        ("group.execute('x')", "group.when().log().advanced()", "Waiting for log().advanced() on b. Interrupt this"),
        ("cluster.kill('a', 'c')", "group.when().leader_changed()", "Waiting for leader_changed() on b. Use a dash"),
    ],
)
def test_waiting_note_is_short_and_begins_with_what_to_do(front, before, wait, beginning):
    front.run(f"group = cluster['b'].group\n{before}\nawait cluster.clock.advance(10)")
    request = front.start(f"await {wait}")
    front.wait_text(request, "Waiting for")
    front.interrupt()
    front.finish(request)
    note = versions(front, request)[0]
    assert note.startswith(beginning.format(front.run("print(cluster.leader())")))
    assert len(note.splitlines()) == 2 and len(note) < 200


def test_leaders_own_wait_for_a_new_leader_ends_if_the_user_follows_the_note(front):
    front.run("kill = ipywidgets.Button()\nkill.on_click(lambda _: (cluster.kill('a'), cluster.at(8, 'restart', 'a')))")
    kill = front.id_of("kill")
    request = front.start("await cluster['a'].group.when().leader_changed()")
    front.wait_text(request, "a still leads; click it to kill it, and again once another peer leads.")
    front.click(kill)
    assert not front.answers(front.finish(request), "error")


def test_custom_logging_handler_receives_the_still_waiting_hint_instead_of_the_notebook_notice(front):
    text = front.run("""
class Repair(logging.Handler):
    def emit(self, record):
        logging.getLogger("groupkit").removeHandler(self)
        print(record.getMessage())
        cluster.post("recover")
logging.getLogger("groupkit").addHandler(Repair())
cluster.kill("b")
await cluster["b"].group.when().online();""")
    assert text == "still waiting for online() on b: b is down: nothing happens on it until cluster.restart('b')"
