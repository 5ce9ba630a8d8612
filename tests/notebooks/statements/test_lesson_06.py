"""Tests what lesson 6 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit import Cluster, Node, explore
from groupkit.check import Linearizable
from groupkit_lessons import what_can_fail
from tests.helpers import virtual
from tests.notebooks.statements.common import READ, variant
from tests.notebooks.student import Student, lesson, says


@pytest.mark.further
@pytest.mark.parametrize("server", ["Once", "Durable"])
@virtual
async def test_lesson_06_counter_matches_the_clients_counts_only_if_the_server_deduplicates_retries(server):
    says(6, "the sum of the two clients' `done` counts, plus at most one unconfirmed request per client")
    student = Student(6)
    for _ in range(2):
        await student.run('"server": Once', f'"server": {server}')
        live, surplus = student["live"], set()
        await live.clock.advance(30)
        for step in range(40):
            if step % 10 == 0:
                live.kill("server")
                await live.clock.advance(step)
                live.restart("server")
            await live.clock.advance(0.3)
            surplus.add(live["server"].node.value - live["ann"].node.done - live["bob"].node.done)
        assert live["bob"].node.done > 10
        assert surplus <= {0, 1, 2} if server == "Once" else min(surplus) > 2


@pytest.mark.further
@virtual
async def test_lesson_06_goal_is_a_silence_above_the_longest_gap_and_fails_with_another_seed():
    says(6, "Find the shortest `silence` that raises no false alarm", "No: try it with `seed=2`")
    student = Student(6)
    _, timeline = await what_can_fail.watch_detector(student["Detector"], 1, seed=1)
    gaps = timeline.messages().query("dst == 'a' and fate == 'delivered'")["arrived"].diff()
    for silence in (4.75, 1.75, 2.25):
        student["lesson"].slider.value = silence + 1e-12
        printed = await student.run("Detector, seed=1)")
        assert f"→ {silence} s, false alarms: {(gaps > silence).sum()}\n" in printed
        assert ("✓" in printed) == (silence == 2.25)
    assert "suspects a healthy server" in await student.run("Detector, seed=1)", "Detector, seed=2)")


@pytest.mark.further
@pytest.mark.parametrize("silence, is_fooled", [(1.5, True), (5, False)])
@virtual
async def test_lesson_06_longer_timeout_avoids_a_false_alarm_but_detects_a_crash_later(silence, is_fooled):
    says(6, "A longer timeout raises fewer false alarms, but it takes longer to detect a real crash")
    cluster = Cluster(2, node=variant(lesson(6)["Detector"], silence=silence))
    cluster.freeze("b")
    await cluster.clock.advance(3)
    assert bool(cluster["a"].node.suspects) == is_fooled
    cluster.thaw("b")
    await cluster.clock.advance(7)
    cluster.kill("b")
    await cluster.when().holds(lambda nodes: nodes["a"].suspects)
    assert cluster.clock.now == pytest.approx(10 + silence, abs=0.5)


@pytest.mark.further
@virtual
async def test_lesson_06_server_loses_its_value_if_its_disk_is_wiped():
    says(6, "if the disk is wiped, even `Once` forgets the number")
    cluster = Cluster(1, node=lesson(6)["Once"])
    await cluster["a"].request(("write", 7))
    cluster.kill("a")
    cluster.restart("a", wipe=True)
    assert await cluster["a"].request(READ) == 0


@pytest.mark.further
@pytest.mark.parametrize("two_clients, ordered", [(False, True), (False, False), (True, True)])
def test_lesson_06_retried_write_is_harmless_only_with_one_client_and_ordered_links(two_clients, ordered):
    says(6, "it is harmless as long as the link keeps the order", "With two clients it is not harmless")

    class Client(Node):
        calls, done = (("write", 7), ("write", 8), READ), 0

        def on_start(self):
            if self.done < len(self.calls):
                self.send_request("server", self.calls[self.done], key=self.done + 1)
                self.after(1, self.on_start)

        def on_answer(self, sender, key, result):
            if key > self.done:
                self.done = key
                self.on_start()

    peers = {"server": lesson(6)["Durable"], "ann": Client}
    if two_clients:
        peers["ann"] = variant(Client, calls=(("write", 7),))
        peers["bob"] = variant(Client, calls=(READ, ("write", 8), READ))
    result = explore(peers=peers, invariants=[Linearizable(lesson(8)["OneServer"])], timers=1, ordered=ordered)
    assert result.verdict == ("holds" if ordered and not two_clients else "broken")
