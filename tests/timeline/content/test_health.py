"""Tests the health line, which summarises the current state of a group.

The expected values come from ``outages()``, from the injected faults, and from whether the live group can commit.
"""

import random
from itertools import permutations

import pytest

from groupkit import Cluster, Counter, Node, run
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.static import health_of, still
from groupkit.timeline.content.chart import content_of
from groupkit.timeline.content.health import HealthReader
from groupkit_widgets.dashboard import updates
from tests.page import Page
from tests.timeline.conftest import Story
from tests.timeline.content.primary_backup import Pair

LIMIT = "one more failure can stop the group"


def health_line(cluster):
    """Returns the level and the two texts of the health line, and asserts that a newly opened page agrees."""
    health = health_of(cluster.timeline)
    assert Page(updates.FrameWriter(cluster, says=False, messages=False).full(cluster)).health == health.as_json()
    return health.level, health.head, "".join(health.rests[:1])


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_health_line_is_red_during_outages_and_green_only_without_faults(seed, monkeypatch):
    monkeypatch.setattr(updates, "ROWS_AT_START", 30)  # so that a new page lacks the rows of the faults

    async def main():
        cluster = Cluster(3 + seed % 4, machine=Counter, quorum="bonded" if seed % 4 == 1 else "members")
        await cluster.clock.advance(5)
        writer, luck = updates.FrameWriter(cluster, says=False, messages=False), random.Random(seed)
        live, seen = Page(writer.full(cluster)), {}
        cluster.random_faults(seed)
        for turn in range(30):
            if turn == 22:
                await cluster.clock.advance(0.001)  # A replay would apply the repair to the previous sample.
                cluster.recover()
            await cluster.clock.advance(0.2 + 2 * luck.random())
            live.take(writer.delta(cluster))
            seen[cluster.clock.now] = health_line(cluster)
            assert seen[cluster.clock.now] == (live.health["level"], live.health["head"], live.health["rests"][0])
        return cluster.timeline, seen

    timeline, seen = run(main, seed=seed)
    outages, faults = timeline.outages(), timeline.faults()
    replayed = Page({**whole_run(timeline), "healths": list(seen)}).healths
    for (time, (level, head, _)), later in zip(seen.items(), replayed, strict=True):
        assert (level == "stopped") == ((outages.start <= time) & (time <= outages.end)).any()
        lasting = faults[(faults.start <= time) & (time < faults.end) & faults.verb.isin(["kill", "freeze"])]
        assert level != "well" or lasting.empty
        assert (later["level"], later["head"]) == (level, head)
    assert level == "well" and any(level == "hurt" for level, _, _ in seen.values())


@pytest.mark.further(main=1)
@pytest.mark.parametrize("size", [2, 3, 4, 5])
def test_health_line_warns_exactly_when_one_more_failure_would_stop_the_group(size):
    async def main():
        cluster = Cluster(size, machine=Counter)
        leader = await cluster.when().leader_elected()
        await cluster.clock.advance(1)
        for peer in sorted(set(cluster.timeline.peers) - {leader}):
            at_limit = LIMIT in health_line(cluster)[2]
            cluster.kill(peer)
            write = cluster[leader].group.execute(Counter.Increment(1))
            await cluster.clock.advance(0.5)
            assert write.done() != at_limit
            if at_limit:
                write.cancel()
                return health_line(cluster)

    assert run(main, seed=size)[:2] == ("stopped", "No majority")


@pytest.mark.further(main=3)
@pytest.mark.parametrize(
    "fault, words",
    [
        (lambda cluster: None, "all 5 up"),
        (lambda cluster: cluster.kill("a"), "a is down"),
        (lambda cluster: (cluster.kill("a"), cluster.freeze("b")), f"a is down, b is frozen, {LIMIT}"),
        (lambda cluster: cluster.partition({"a", "b"}), f"a and b are cut off, {LIMIT}"),
        (lambda cluster: cluster.cut("a", "b"), "link a–b is cut"),
        (lambda cluster: cluster.cut("b", "a", one_way=True), "link b→a is cut"),
        (lambda cluster: cluster.cut("a", "b", one_way=True), "link a→b is cut"),
        (lambda cluster: setattr(cluster.link("b", "a"), "loss", 0.1), "link b→a is lossy"),
        (lambda cluster: [cluster.cut("a", peer, one_way=True) for peer in "bcd"], "3 links are cut one way"),
        (lambda cluster: cluster.slow_disk("a", 0.01), "a has a slow disk"),
        (lambda cluster: cluster.set_latency(0.05), "10 links are slow"),
        (lambda cluster: cluster.set_latency(0.001), "all 5 up"),
        (lambda cluster: cluster.add_peer(), "all 6 up, 5 voters"),
    ],
)
def test_health_line_names_the_faulty_peers_and_links(fault, words):
    async def main():
        cluster = Cluster(5, machine=Counter, seed=7)
        assert health_line(cluster) == ("starting", "No leader yet", "all 5 up")
        await cluster.clock.advance(4)
        fault(cluster)
        await cluster.clock.advance(0.2)
        assert health_line(cluster) == ("well" if "all" in words else "hurt", f"{cluster.leader()} leads term 1", words)

    run(main)


def test_stuck_client_turns_the_health_line_amber_but_is_not_an_outage():
    async def main():
        cluster = Cluster(5, machine=Counter, seed=7)
        await cluster.clock.advance(4)
        cluster.isolate("a")
        cluster.client(peer="a")
        await cluster.clock.advance(10)
        level, _, rest = health_line(cluster)
        page = Page(whole_run(cluster.timeline))
        assert level == "hurt" and rest.endswith("a client is stuck")
        assert [band["look"] for band in page.bands] == ["stuck"] and page.sentence[1][0] == "No outage so far"

    run(main)


def test_health_line_does_not_count_the_loser_of_an_election_as_a_failure():
    story = Story("abcde", voters=list("abcde")).everybody(2, "a").state("d", "down", 1).state("e", "candidate", 2)
    assert health_of(story.timeline).rests == ["d is down"]


def test_shortened_health_line_keeps_the_facts_that_the_cluster_diagram_does_not_show():
    story = Story("abcde", voters=list("abcde")).everybody(1, "a").state("d", "down", 1).fault("freeze", "e")
    assert health_of(story.timeline).rests == [f"d is down, e is frozen, {LIMIT}", f"d is down, {LIMIT}", LIMIT]


def test_partition_has_the_same_sides_in_all_texts_and_no_line_break_within_a_side():
    story = Story("abcdef", voters=list("abcdef")).everybody(1, "a").at(1).fault("kill", "b").state("b", "down", 1)
    timeline = story.at(2).fault("partition", None, ("b", "e", "f"), ("a", "c", "d")).at(9).timeline
    assert health_of(timeline).rests[0] == "a still believes it leads, b is down, split b e f | a c d"
    assert "split b e f | a c d" in content_of(timeline, 0, 9).faults[-1].labels
    [(_, band)] = Page(whole_run(timeline)).sentence
    assert band["why"].replace("\N{NO-BREAK SPACE}", "_").endswith(" split into b_e_f_| a_c_d while b was down")


@pytest.mark.further(main=2)
@pytest.mark.parametrize(
    "fault",
    [
        lambda story: story.state("d", "down", 1),
        lambda story: story.fault("freeze", "d"),
        lambda story: story.fault("isolate", "d"),
        lambda story: story.fault("partition", None, ("d",), ("a", "b", "c")),
    ],
)
def test_health_line_ignores_faults_of_a_peer_while_it_is_removed_from_the_voters(fault):
    story = fault(Story("abcd", voters=list("abcd")).everybody(1, "a").at(1))
    for time, voters, level in (2, "abc", "well"), (4, "abcd", "hurt"):
        story.at(time).row("voters", "a", tuple(voters), ()).row("changed", "a", tuple(voters), ()).at(time + 1)
        page = Page(whole_run(story.timeline))
        assert page.health["level"] == level
        assert ([one["text"] for one in page.words["d"]] == ["non-voter"]) == (level == "well")
    assert [(bar.start, bar.end) for bar in content_of(story.timeline, 0, 5).faults] == [(1, 2), (4, 5)]


@pytest.mark.parametrize("seed", range(3))
def test_health_line_ignores_all_former_voters_after_several_membership_changes(seed):
    names, luck = "abcdef", random.Random(seed)
    story = Story(names, voters=list(names)).everybody(1, "a").at(1).state("e", "down", 1).state("f", "down", 1)
    for time, down_voters in enumerate([luck.choice("ef"), "", *luck.choices(["", "e", "f", "ef"], k=4)], 2):
        voters = tuple(f"abcd{down_voters}")
        story.at(time).row("voters", "a", voters, ()).row("changed", "a", voters, ())
        health = health_of(story.timeline)
        assert set(health.removed) == set(names) - set(voters)
        assert (health.level, set(health.signs)) == ("hurt" if down_voters else "well", set(down_voters))


def test_health_line_names_the_first_violation_even_if_others_follow():
    properties = ["Election Safety", "Log Matching", "State Machine Safety"]
    for order in permutations(properties):
        story = Story("abc", voters=list("abc")).everybody(1, "a")
        for time, name in enumerate(order, 1):
            story.at(time).row("violation", "b", name, ("two_leaders", "b", 1, "a"), ("a", "b"), 0, 1).at(time + 0.5)
            assert health_of(story.timeline).head == f"{order[0]} was violated"
        assert health_of(story.timeline.last(0.1)).head == f"{order[0]} was violated"


def test_health_line_reports_both_leaders_of_a_partitioned_group_under_bonded_quorum():
    async def main():
        cluster = Cluster(5, machine=Counter, quorum="bonded", seed=7)
        await cluster.clock.advance(5)
        cluster.partition({"a", "b"})
        await cluster.clock.advance(30)
        level, head, rest = health_line(cluster)
        assert level == "hurt" and "both lead" in head and rest == "split a b | c d e"

    run(main)


class Usurper(Node):
    def __init__(self):
        self.role, self.term = "follower", 1

    def on_client_request(self, request, term):
        self.role, self.term = "leader", term
        self.answer(request, "ok")


@pytest.mark.parametrize(
    "term, level, head", [(1, "stopped", "a and b both lead term 1"), (2, "hurt", "b leads term 2")]
)
def test_health_line_is_red_for_two_leaders_of_one_term_even_if_one_has_no_majority(term, level, head):
    async def main():
        cluster = Cluster(3, node=Usurper)
        cluster.isolate("a")
        await cluster["a"].request(1)
        await cluster["b"].request(term)
        assert health_line(cluster)[:2] == (level, head)

    run(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", range(3))
def test_dashboard_that_lacks_the_oldest_events_knows_the_cluster_health_at_its_earliest_time(seed, monkeypatch):
    monkeypatch.setattr(updates, "ROWS_AT_START", 30)

    async def main():
        cluster = Cluster(3, machine=Counter)
        cluster.client()
        await cluster.clock.advance(8)
        frame = updates.FrameWriter(cluster, says=False, messages=False).full(cluster)
        assert frame["since"] > 4 and Page({**frame, "healths": [frame["since"]]}).healths[0]["level"] == "well"

    run(main, seed=seed)


@pytest.mark.parametrize(
    "fault, whole, partly, sides",
    [
        (lambda cluster: cluster.partition({"a"}, {"b"}), "split a | b | c d e", "partly split", ["acde", "b"]),
        (lambda cluster: cluster.isolate("a"), "a isolated", "a partly isolated", ["abcde"]),
    ],
)
def test_healing_one_link_relabels_a_partition_as_partial_and_merges_its_sides(fault, whole, partly, sides):
    async def main():
        cluster = Cluster(5, machine=Counter, seed=7)
        fault(cluster)
        await cluster.clock.advance(5)
        cluster.heal("a", "d")
        await cluster.clock.advance(5)
        first, second = content_of(cluster.timeline, 0, 10).faults
        assert whole in first.labels and partly in second.labels and first.end == second.start == 5
        assert ["".join(side) for side in Page(whole_run(cluster.timeline)).sides] == sides

    run(main)


def test_health_line_and_page_use_the_role_names_of_a_custom_protocol():
    async def main():
        cluster = Cluster(2, node=Pair)
        await cluster.clock.advance(3)
        assert health_line(cluster) == ("well", "a is primary", "2 peers up")
        words = Page(whole_run(cluster.timeline)).words
        assert [[one["text"] for one in lines] for lines in words.values()] == [["primary"], ["backup"]]
        cluster.cut("a", "b")
        await cluster.clock.advance(3)
        assert health_line(cluster) == ("stopped", "a and b are both primary", "split a | b")
        bars = Page(whole_run(cluster.timeline)).titled
        assert [(peer, end) for peer, _, end, *_ in bars] == [("a", None), ("b", None)] and 3 < bars[1][1] < 4.1
        assert len({colour for *_, colour in bars}) == 2
        assert ">a is primary<" in still(cluster.timeline) and ">b is primary<" in still(cluster.timeline)

    run(main, seed=1)


def test_health_line_of_a_protocol_without_roles_reports_only_which_peers_are_up():
    async def main():
        plain = Cluster(3, node=Node)
        assert health_line(plain) == ("well", "All 3 up", "")
        plain.kill("a"), plain.kill("b")
        assert health_line(plain) == ("hurt", "a and b are down", "")
        assert Page(whole_run(plain.timeline)).sentence == []

    run(main, seed=1)


@pytest.mark.parametrize(("latency", "level"), [((0, 0.5), "hurt"), (0.2, "hurt"), (0.001, "well")])
def test_health_line_treats_a_link_as_slow_if_either_latency_bound_has_increased(latency, level):
    async def main():
        cluster = Cluster(3)
        await cluster.clock.advance(5)
        cluster.set_latency(latency, peer="c")
        assert health_of(cluster.timeline).level == level

    run(main, seed=7)


def test_health_line_ignores_slow_links_of_former_voters_and_of_peers_added_later():
    async def main():
        cluster = Cluster(3)
        await cluster.clock.advance(5)
        cluster.set_latency(0.2)
        await cluster.clock.advance(1)
        cluster.set_latency(None)
        cluster.set_latency(0.2, peer="c")
        await cluster["a"].group.remove_voter("c")
        await cluster.clock.advance(1)
        cluster.add_peer("d")
        return {row[0]: row[3] for row in whole_run(cluster.timeline)["rows"] if row[1] == "health"}

    healths = run(main, seed=7)
    assert (healths[5]["rests"], healths[max(healths)]["level"]) == (["3 links are slow"], "well")


@pytest.mark.parametrize("size", range(2, 7))
def test_health_line_states_how_many_voters_are_needed_if_there_is_no_majority(size):
    async def main():
        cluster = Cluster(size, machine=Counter)
        await cluster.when().leader_elected()
        cluster.kill(*cluster.timeline.peers)
        reader = HealthReader(cluster.recorder)
        for row in cluster.recorder.rows:
            reader.take(row)
        text, _ = reader.health().phrases[-1]

        needed = 0
        while not cluster.leader():
            cluster.restart(cluster.timeline.peers[needed])
            needed += 1
            await cluster.clock.advance(20)
        assert text == f"it takes {needed} of the {size} voters to elect or commit"

    run(main, seed=size)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("method", ["transfer_leadership", "remove_voter"])
@pytest.mark.parametrize("goes_wrong", [False, True])
def test_health_line_turns_red_during_a_leadership_transfer_only_if_it_fails(method, goes_wrong):
    async def main():
        cluster = Cluster(5, seed=7)
        await cluster.clock.advance(5)
        change = getattr(cluster["d"].group, method)("a" if method == "transfer_leadership" else "d")
        change.add_done_callback(lambda done: done.cancelled() or done.exception())

        seen = {}
        for _ in range(100):
            await cluster.clock.advance(0.001)
            candidates = [peer.id for peer in cluster if peer.alive and peer.group.status().role == "candidate"]
            if goes_wrong and candidates:
                cluster.kill(candidates[0])
            health = health_of(cluster.timeline)
            seen[health.head] = health.level
        return seen

    seen = run(main)
    assert ("stopped" in seen.values()) == goes_wrong
    assert goes_wrong or (seen["d hands over"], list(seen.values())[-1]) == ("starting", "well")


@pytest.mark.parametrize(
    "trouble", [("transfer", "a", "b", ("not_elected", "b")), ("state", "c", "candidate", 2, None)], ids=str
)
def test_health_line_stops_reporting_a_transfer_once_it_fails_or_another_candidate_appears(trouble):
    story = Story("abc", voters=list("abc")).everybody(1, "a").at(1).row("transfer", "a", "b", ())
    story.state("b", "candidate", 2).state("a", "follower", 2)
    assert health_of(story.timeline).head == "a hands over"
    assert health_of(story.row(*trouble).timeline).head == "No leader"
