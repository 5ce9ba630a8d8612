"""Tests what lesson 2 and its answers say about its runs. The expected values come from the quoted sentences."""

from itertools import combinations

import pytest

from groupkit import Counter, fork
from tests.helpers import virtual
from tests.notebooks.reading import captured_output
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.statements.common import counters, leaders

pytestmark = [pytest.mark.slow]
ONE = Counter.Increment(1)


async def start_section(fragment):
    """Runs the set-up, and the cell that starts a section's cluster. Returns the reader and the cluster."""
    reader = SlowReader(2)
    await reader.run("# Set-up")
    await reader.run(fragment)
    if "split" in reader.names:  # The reader's clicks go to ``cluster``.
        reader.names["cluster"] = reader["split"]
    return reader, reader["cluster"]


async def commits_with(reader, kept):
    """Cuts all links except those in ``kept``. Returns whether a command can still be committed.

    The lesson's report, which does not write, must agree with the result.
    """
    cluster = reader["mesh"]
    for one, other in combinations("abcde", 2):
        if one + other not in kept:
            cluster.cut(one, other)
    await reader.run("check_cuts(")
    before = max(counters(cluster))
    for name in leaders(cluster):
        await cluster[name].group.execute(ONE, timeout=5)
    commits = max(counters(cluster)) > before
    assert ("still works" in reader.printed) == commits
    assert ("✓" in reader.printed) == (not commits and len(kept) >= 2)
    assert f"→ {10 - len(kept)} of 10" in reader.printed
    return commits


@pytest.mark.further
@virtual
async def test_lesson_02_pre_votes_are_refused_and_the_leader_stays_after_one_link_is_cut():
    reader, cluster = await start_section("checkpoint(1")
    await reader.run("reveal_cut")
    reader.reads("The others refuse the pre-vote", "There is no election", "keeping the term unchanged")
    votes = cluster.timeline.votes().query("time > 3 and voter != candidate")
    assert len(votes) and votes["pre"].all() and not votes["granted"].any()
    assert {peer.group.term() for peer in cluster} == {1}


def progress(reader):
    with captured_output() as printed:
        reader["lesson"].check_discarded(reader["split"])
    return printed.getvalue()


@pytest.mark.further
@pytest.mark.parametrize("neighbour", "ad")
@virtual
async def test_lesson_02_write_on_the_minority_side_is_discarded_and_the_check_names_each_next_step(neighbour):
    reader, cluster = await start_section("slow_motion=True")
    reader.reads("It was never committed", "gets a `CommandLost` error", "A leader steps down if it stops")
    assert "draw a line" in progress(reader)
    cluster.partition({"e", neighbour})
    assert "now write a command" in progress(reader)
    reader.press_write("e")
    await cluster.clock.settle()
    assert "press Recover" in progress(reader) and leaders(cluster) == [cluster.leader()] != ["e"]
    cluster.recover()
    await cluster.clock.settle()
    assert progress(reader) == "Right: your entry was discarded. ✓\nSafety violations: 0\n"
    assert reader.last_command()["outcome"] == "lost"


@pytest.mark.parametrize("side, hint", [("ea", "e no longer leads"), ("ead", "reached a majority")])
@virtual
async def test_lesson_02_check_explains_a_write_that_is_too_late_or_on_the_majority_side(side, hint):
    reader, cluster = await start_section("slow_motion=True")
    cluster.partition(set(side))
    await cluster.clock.settle()
    reader.press_write("e")
    await cluster.clock.settle()
    assert hint in progress(reader)


@pytest.mark.further
@virtual
async def test_lesson_02_freezing_the_leader_gives_two_leaders_in_different_terms_and_a_stale_read():
    reader, cluster = await start_section("cluster.freeze(")
    reader.reads("the two leaders are in different terms", "It becomes a follower")
    assert len({cluster[name].group.term() for name in leaders(cluster)}) == 2
    reader.reads("forwards the command to the frozen leader, and later sends it again to the new leader")
    receivers = cluster.timeline.messages().query("src == 'b' and kind == 'forward'")["dst"].tolist()
    assert (receivers[0], receivers[-1]) == ("e", cluster.leader()) and cluster.leader() != "e"
    await reader.run("reveal_reads")
    assert (reader["weak"].result, reader["strong"].result, cluster["e"].group.role()) == (0, 10, "follower")


@pytest.mark.further
@virtual
async def test_lesson_02_aligned_timers_cause_a_split_vote_that_the_next_term_resolves():
    reader, cluster = await start_section("align_timers()")
    reader.reads("No candidate got a majority", "Look at the dashed candidates")
    await reader.run("reveal_winner")
    assert [peer.group.term() for peer in cluster if peer.alive] == [2] * 4
    assert [peer.group.role() for peer in cluster if peer.alive] == ["candidate"] * 4 and cluster.in_flight()
    await cluster.clock.settle()
    elections = cluster.timeline.elections().query("term > 1 and not pre")
    assert elections.query("term == 2")["votes_for"].tolist() == [1] * 4
    assert elections.query("outcome == 'won'")["term"].tolist() == [3]


@pytest.mark.further
@virtual
async def test_lesson_02_timed_out_write_is_committed_and_random_faults_cause_no_violation():
    reader, cluster = await start_section("Increment(1000)")
    reader.reads("cannot win the votes of those that have it", "Can you cause a violation?")
    assert cluster.timeline.entries()["copies"].tolist() == [2]
    reader.reads("`e` has stepped down")
    assert not leaders(cluster)
    await reader.run("reveal_counter")
    assert cluster.leader() in "de" and counters(cluster) == [1000] * 3
    cluster.random_faults(seed=1)
    cluster.client(every=1)
    await cluster.clock.settle()
    assert not cluster.violations


@virtual
async def test_lesson_02_timed_out_write_is_discarded_if_a_peer_without_it_wins_the_election():
    reader, cluster = await start_section("Increment(1000)")
    reader.reads("If all three come back at once, they may also elect a leader that discards it")
    cluster.recover()
    cluster.timeout_now("a")
    await cluster.when().converged()
    await cluster[cluster.leader()].group.execute(ONE)
    await cluster.clock.advance(2)
    assert cluster.leader() == "a" and counters(cluster) == [1] * 5


@pytest.mark.parametrize("stride", [12, 1])
@virtual
async def test_lesson_02_stopping_commits_takes_eight_cut_links_or_seven_with_an_outdated_log(stride):
    reader = SlowReader(2)
    reader.reads("Eight, if all logs are equal", "a–b and c–d", "Then the other four elect a new leader")

    await reader.run("# Set-up")

    async def start_over():
        reader.names["mesh"] = await reader["lesson"].start_over("timeline")
        assert reader["mesh"].leader() == "e"
        return reader

    links = [one + other for one, other in combinations("abcde", 2)]
    for three in [*combinations(links, 3)][::stride]:
        assert await commits_with(await start_over(), three), three
    assert await commits_with(await start_over(), [link for link in links if "e" not in link])
    assert not await commits_with(await start_over(), ["ab", "cd"])
    assert not await commits_with(await start_over(), ["ab"])

    reader.reads("Cut a–d and a–e, and write. Then keep only a–b, a–c and d–e")
    cluster = (await start_over())["mesh"]
    cluster.cut("a", "d")
    cluster.cut("a", "e")
    await cluster["e"].group.execute(ONE)
    assert not await commits_with(reader, ["ab", "ac", "de"])

    cluster.kill("a")
    await reader.run("check_cuts(")
    assert reader.printed.startswith("Not yet: only cuts count")


@virtual
async def test_lesson_02_check_quorum_without_pre_vote_protects_the_leader_only_until_the_repair():
    reader, cluster = await start_section("without=off")
    reader.reads("has started one term after another", "The repair causes the outage")
    repaired = cluster.timeline.faults().query("verb == 'heal'")["time"].item()
    cluster = fork(cluster.timeline, repaired - 0.1)
    assert cluster["a"].group.term() > 3 and cluster["e"].group.term() == 1 and cluster.timeline.outages().empty
    await cluster.clock.advance(0.8)
    assert not cluster["e"].group.is_leader()

    reader.reads("they take turns to lead")
    cluster = await reader["lesson"].start_over("timeline", without=["pre_vote", "check_quorum"])
    cluster.cut("e", "a")
    await cluster.clock.advance(8)
    assert "".join(cluster.timeline.leadership()["leader"]).startswith("eaea")
