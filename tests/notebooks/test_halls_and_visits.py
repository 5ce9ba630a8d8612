"""Tests the pictures of lessons 3, 5 and 12 against the runs that they show."""

from random import Random

import pytest

from groupkit import Cluster, KeyValue, fork
from groupkit.pictures.shapes import Area
from groupkit_lessons import a_service_of_your_own, shop_checks, what_if
from groupkit_lessons.a_service_of_your_own import Office, Once, Order, judge_orders, mixed_orders
from groupkit_lessons.checks import async_verdict_of, picture_of
from groupkit_lessons.fork_picture import fork_picture
from groupkit_lessons.halls import halls_picture
from groupkit_lessons.wait_for_a_change import solved_safe_shop, solved_shop
from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.drawn import VIEW, assert_text_fits, displayed_outputs, labels_of  # noqa: F401
from tests.notebooks.slow_reader import no_wall_time_and_no_pictures  # noqa: F401
from tests.seeds import seeds

pytestmark = pytest.mark.further


def seats_in(picture):
    """Returns the texts on the 30 seats of each of the three halls."""
    texts = [label.text for label in labels_of(picture.shapes)]
    return [texts[31 * hall + 1 : 31 * hall + 31] for hall in range(3)]


class Careless(Office):
    """Sells the seat that the order's number names."""

    def apply(self, order, ctx):
        self.sold = max(self.sold, order.order_number)
        return order.order_number


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_each_seat_shows_its_buyers_and_a_stopped_peer_stays_behind(seed):
    random, cluster = Random(seed), Cluster(3, machine=Careless, seed=seed)
    orders = {Order(random.choice(["ann", "bob", "eve"]), random.randint(1, 20)) for _ in range(15)}
    await cluster.when().converged()
    cluster.kill("c")
    for order in sorted(orders):
        await cluster["a"].group.execute(order)
    await cluster.when().converged()
    picture, highest = halls_picture(cluster), max(number for _, number in orders)
    a, b, c = seats_in(picture)
    for seat, text in enumerate(a, start=1):
        names = [name for name, number in orders if number == seat]
        unsold = "?" if seat <= highest else str(seat)
        assert text == (f"{len(names)}×" if len(names) > 1 else names[0] if names else unsold)
    red = [shape for shape in picture.shapes if isinstance(shape, Area) and shape.colour == "red"]
    assert len(red) == 3 * sum("×" in text for text in a)
    assert a == b and not {"ann", "bob", "eve", "?"} & set(c) and "c: 0 sold, down" in picture.text
    assert_text_fits(picture)


@virtual
async def test_hall_of_the_follower_with_an_incomplete_snapshot_differs_and_the_violation_names_the_attribute():
    names = definitions(12)
    cluster, late = await names["fall_behind"](names["Thrifty"])
    await cluster[cluster.leader()].group.execute(Order("ann", 1))
    await cluster.clock.advance(1)
    picture, (violation,) = halls_picture(cluster), cluster.violations
    assert [hall[25] for hall in seats_in(picture)] == ["?" if peer.id == late else "26" for peer in cluster]
    assert f"{late}: 26 sold, differs" in picture.text and "differ in self.sold and self.answers" in picture.text
    assert f"Thrifty.sold is 26 on {late}" in violation.text and "defaultdict" not in violation.text
    assert_text_fits(picture)


@virtual
async def test_halls_follow_the_cluster_unless_they_are_folded(displayed, monkeypatch):
    images, lesson = [], a_service_of_your_own.Lesson()
    monkeypatch.setattr("groupkit_lessons.halls.display", lambda output, raw: images.append(output))
    await lesson.show(Cluster(3, machine=Office), answers=lesson.guess_sold)
    await lesson.show(Cluster(3, machine=Office))
    folded, live = images
    assert folded["text/html"].startswith("<details>") and VIEW not in folded and VIEW in live


@virtual
async def test_violation_overrules_an_office_whose_responses_are_right():
    tickets = iter(range(1000))

    class Numbering(Office):
        def apply(self, order, ctx):
            self.ticket = next(tickets)
            return super().apply(order, ctx)

    verdict = await async_verdict_of(judge_orders, Numbering, Office(), mixed_orders(retries=0))
    assert verdict.startswith("Not yet: the peers have applied the same commands, but their states differ")
    assert "differ in self.ticket" in picture_of(verdict).text


@virtual
async def test_order_that_gets_two_seats_is_named_below_the_halls():
    verdict = await judge_orders(Office, Once(), a_service_of_your_own.orders_with_retries())
    assert "The one order ('ann', 1) has got the seats 1 and 2." in picture_of(verdict).text


@pytest.mark.parametrize("case", [*shop_checks.CASES, *shop_checks.CAREFUL_CASES], ids=lambda case: case.text)
@virtual
async def test_visit_shows_the_response_and_commits_the_order_on_all_peers_or_on_none(case):
    visit = await shop_checks.visit_shop(solved_safe_shop, case)
    entries = visit.run.entries()
    is_committed = "committed" in set(entries[entries["command"] == repr(case.order)]["outcome"])
    story, *peers = visit.picture.text.splitlines()
    assert story.endswith(f"{case.order.value} {case.order.key} at {case.peer}, and gets {visit.response!r}.")
    assert [line.endswith("in the end: committed") for line in peers] == [is_committed] * 3
    assert peers[0].startswith("a (leader") and visit.was_online == ("offline" not in visit.picture.text)
    assert_text_fits(visit.picture)


@virtual
async def test_failed_visits_show_a_replaced_order_and_one_that_is_not_committed_yet():
    verdict = await shop_checks.judge_shop(solved_shop, careful=True)
    assert "a (leader, cut off) at the response: in the log; in the end: replaced" in picture_of(verdict).text

    async def read_after(group, index):
        await group.when().log().reaches(index)
        return (await group.query(KeyValue.Items(), "weak")).result

    picture = picture_of(await shop_checks.judge_read(read_after))
    assert picture.text.splitlines()[2].endswith("at the response: in the log")
    assert_text_fits(picture)


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("time", [5.9, 5.92, 5.7, 5.915, 5.995])
@virtual
async def test_lesson_05_slider_has_one_winner_only_after_the_leaders_last_message(time):
    run, wins = (await definitions(5)["story"](7)).timeline.until(11), dict.fromkeys("abce", 0)
    for seed in range(30):
        async with fork(run, time, seed=seed) as future:
            await future.clock.advance(5)
            wins[future.leader()] += 1
    verdict, svg = await what_if.try_fork_time(run, time)
    picture = fork_picture(run, time, {peer: count for peer, count in wins.items() if count})
    assert svg == picture.svg and "last message, sent at 5.905 s" in picture.text
    assert ("c wins all 30" in verdict) == (wins["c"] == 30) == (time > 5.918) != ("has yet to reset" in verdict)
    assert_text_fits(picture)
