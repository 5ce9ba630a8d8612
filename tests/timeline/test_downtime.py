"""Checks ``downtime()`` and ``explain()`` on random runs against the live simulator, other DataFrames and forks."""

import re
from itertools import pairwise

import pytest

from groupkit import Cluster, Timeline, fork, run
from groupkit.timeline.analysis.downtime import evidence
from groupkit.timeline.analysis.downtime.phases import analyse
from groupkit.timeline.analysis.outages import outages_of
from groupkit.timeline.postmortem import card_at, card_of
from tests.seeds import seeds
from tests.timeline.watched_outages import KINDS, watched_run

EPSILON = 1e-6
ROUNDING = 0.00501
ELECTION_SECONDS = 0.061  # two round trips at the default latency
RARE_CASES = (43, 94)  # seeds in which a pre-vote waits for a slow disk, or outlasts a time without a majority
NAMES = r"\b([a-e](?:(?:, | and )[a-e]\b)*)"


def on_random_runs(test):
    """Runs a test on two runs of each kind. CI omits the second."""
    cases = [
        seed if seed < len(KINDS) or seed in RARE_CASES else pytest.param(seed, marks=pytest.mark.slow)
        for seed in sorted({*seeds(2 * len(KINDS)), *RARE_CASES})
    ]
    return pytest.mark.further(main=1)(pytest.mark.parametrize("seed", cases)(test))


def peers_in(text):
    return re.findall(r"\b[a-e]\b", text)


@on_random_runs
def test_downtime_phases_and_the_steps_of_an_outage_explanation_cover_the_outage_exactly(seed):
    timeline = watched_run(seed).timeline
    rows = timeline.downtime()
    assert set(rows.outage) == set(timeline.outages().index)
    assert all(f'"{code}"' in Timeline.downtime.__doc__ for code in {*rows.phase, *rows.reason})
    for label, outage in enumerate(outages_of(timeline)):
        steps = card_of(timeline, outage).steps
        for parts in steps, list(rows[rows.outage == label].itertuples()):
            assert (parts[0].start, parts[-1].end) == (outage.start, outage.end)
            assert all(one.start < one.end == following.start for one, following in pairwise(parts))
        displayed = sum(float(step.duration.removesuffix(" s")) for step in steps)
        assert displayed == pytest.approx(outage.end - outage.start, abs=ROUNDING * len(steps))
        assert all(any(step.text) and step.start <= step.instant for step in steps)
        assert all(step.instant < step.end for step in steps[:-1])
        assert all(one.title != following.title for one, following in pairwise(steps))


@on_random_runs
def test_each_downtime_phase_agrees_with_the_live_state_of_the_simulator(seed):
    watched = watched_run(seed)
    outages = watched.timeline.outages()
    for row in watched.timeline.downtime().itertuples():
        for sample in (one for one in watched.samples if row.start < one.time < row.end):
            assert (row.phase == "no_majority") == (not sample.linked), (row, sample)
            match row.phase:
                case "no_majority":
                    continue
                case "reconnecting":
                    assert not sample.connected or "leader" in sample.roles.values(), (row, sample)
                    continue
                case "old_leader":
                    assert sample.hearing, (row, sample)
                case "timeout":
                    assert not sample.connected & sample.overdue, (row, sample)
                case "election" if row.reason != "transfer":
                    assert {"candidate", "leader"} & {sample.roles[peer] for peer in sample.connected}, (row, sample)
                case _:
                    assert row.phase == "failed_election"
                    since = outages.start[row.outage] - 5  # A slow disk can delay an election by this much.
                    assert any(since <= time <= sample.time for time, _, _ in watched.attempts), (row, sample)
            assert sample.connected, (row, sample)


@on_random_runs
def test_timeout_phase_ends_when_the_named_timer_fires_and_hides_no_election_attempt(seed):
    watched = watched_run(seed)
    for row in watched.timeline.downtime().query("phase == 'timeout'").itertuples():
        for named in re.findall(r"waited for (\w)'s election timer", row.why):
            assert any(peer == named and abs(time - row.end) < EPSILON for time, peer, _ in watched.attempts), row
        for time, peer, was_connected in watched.attempts:
            if was_connected and row.start + EPSILON < time < row.end - ELECTION_SECONDS:
                assert re.search("Meanwhile|disk|frozen", row.why), (row, time, peer)


@on_random_runs
def test_downtime_reports_the_granted_votes_that_the_candidate_counted(seed):
    watched = watched_run(seed)
    timeline, faults = watched.timeline, watched.timeline.faults()
    for outage in outages_of(timeline):
        for one in analyse(evidence.Evidence(timeline, outage.start), outage).rounds:
            peer, term, pre, start, end, *_ = one.election
            counts = [voters for time, voters in watched.counts[peer, term, pre] if start < time < end]
            counted, granted = {peer}.union(*counts), one.tally.voters("granted")
            assert counted <= granted, one
            # A candidate also misses votes that arrive after it has given up, or while it is blocked.
            own = faults[(faults.peer == peer) & (faults.start <= end) & (faults.end >= start)]
            if one.election.outcome == "timed out" and not own.verb.isin(["freeze", "slow_disk"]).any():
                assert counted == granted, one


@on_random_runs
def test_why_column_of_downtime_agrees_with_the_other_dataframes(seed):
    timeline = watched_run(seed).timeline
    faults, elections = list(timeline.faults().itertuples()), list(timeline.elections().itertuples())
    refusals = {(vote.voter, vote.candidate, vote.reason) for vote in timeline.votes().itertuples()}
    verbs = {"down": "kill", "killed": "kill", "frozen": "freeze", "isolated": "isolate"}
    for row in timeline.downtime().itertuples():
        # A round can begin before its phase.
        since = row.start - (3 if row.phase in ("election", "failed_election") else EPSILON)
        nearby = {(one.peer, one.verb) for one in faults if one.start <= row.end + 3 and one.end >= since}
        for names, state in re.findall(rf"{NAMES} (?:was|were) (down|killed|frozen|isolated)", row.why):
            assert all((peer, verbs[state]) in nearby for peer in peers_in(names)), row
        for time, names, verb in re.findall(rf"At ([\d.]+) s, {NAMES} (restart|thaw)ed", row.why):
            repaired = {one.peer for one in faults if one.verb == verb and abs(one.time - float(time)) < ROUNDING}
            assert repaired.issuperset(peers_in(names)), row
        for peer, term, votes in re.findall(r"(\w) won term (\d+)(?: with (\d+) of)?", row.why):
            (election,) = [one for one in elections if (one.peer, one.term, one.pre) == (peer, int(term), False)]
            assert election.outcome == "won" and int(votes or 0) <= election.votes_for, row
        for names, candidate in re.findall(rf"{NAMES} refused because (\w)'s log was behind", row.why):
            assert all((voter, candidate, "log_behind") in refusals for voter in peers_in(names)), row
        for one in faults:
            if one.verb in verbs.values():
                assert (one.Index in row.faults) == (one.start < row.end and one.end > row.start), (row, one)


@on_random_runs
def test_downtime_gives_a_reason_for_an_unusually_long_election_or_timeout(seed):
    for row in watched_run(seed).timeline.downtime().itertuples():
        if row.phase == "election" and row.duration > 0.2:
            assert re.search("disk|round trip|queued|frozen|packet loss|steady contact", row.why), row
        if row.phase == "timeout" and row.duration > 2.6:
            assert re.search("running since|disk|clock|frozen|Meanwhile|stepped down", row.why), row


@pytest.mark.parametrize("seed", seeds(3))
def test_card_says_when_the_timer_began_if_the_wait_was_below_the_election_timeout(seed):
    async def main():
        async with Cluster(5, seed=seed) as cluster:
            for _ in range(3):
                await cluster.clock.advance(5)
                cluster.recover()
                await cluster.clock.advance(1)
                cluster.kill(cluster.leader())
            await cluster.clock.advance(5)
            return cluster.timeline

    timeline = run(main)
    waits = timeline.downtime().query("phase == 'timeout'")
    assert (waits.duration < 2).any()
    for row in waits.itertuples():
        card = " ".join(str(timeline.explain(at=row.start + EPSILON)).split())
        since = re.search(r"election timer \(2–2.5 s\), which had been running since ([\d.]+) s", card)
        assert bool(since) == (row.duration < 2), card
        assert not since or 2 - ROUNDING <= row.end - float(since[1]) <= 2.5 + ROUNDING, card


@on_random_runs
def test_explain_counts_the_same_writes_with_an_unknown_outcome_as_commands(seed):
    timeline = watched_run(seed).timeline
    unknown = timeline.commands(details=True).query("outcome == 'unknown' and reason != 'closed'")
    for outage in timeline.outages().itertuples():
        overlap = (unknown.submitted <= outage.end) & (unknown.submitted + unknown.waited >= outage.start - EPSILON)
        card, is_committed = timeline.explain(outage).to_markdown(), unknown.applied.fillna(0) > 0
        for words, writes in ("may have been applied", ~is_committed), ("but (?:was|were) committed", is_committed):
            stated = re.findall(rf"(\d+) writes? [^.;]*{words}", card)
            assert sum(map(int, stated)) == (overlap & writes).sum()


@on_random_runs
def test_downtime_does_not_depend_on_the_checkpoint_interval(seed, monkeypatch):
    timeline, results = watched_run(seed).timeline, []
    for rows in 3, 10**9:
        monkeypatch.setattr(evidence, "ROWS_PER_CHECKPOINT", rows)
        results.append(timeline.until(timeline.end).downtime())
    assert results[0].equals(results[1])


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(2))
def test_explain_gives_the_same_text_for_a_running_cluster_as_for_a_copy_of_its_recording(seed):
    async def main():
        async with Cluster(5, seed=seed) as cluster:
            cluster.client(every=0.7)
            cluster.random_faults(seed)
            for _ in range(25):
                await cluster.clock.advance(1.3)
                live, now = cluster.timeline, cluster.clock.now
                assert str(live.explain(at=now)) == str(live.until(now).explain(at=now))

    run(main)


# The seeds with such a fault. In 147, a cut defeats one of several pre-votes that fail for the same reason.
DECISIVE_SEEDS = [5, 11, 21, 28, 29, 32, 147]


@pytest.mark.slow
@pytest.mark.parametrize("cases", [DECISIVE_SEEDS, sorted({*seeds(40), *DECISIVE_SEEDS})], ids=["selected", "all"])
def test_outage_explanations_name_nearly_all_faults_without_which_a_rerun_recovers_much_sooner(cases):
    words = {"freeze": "frozen|thaw", "kill": "down|killed|restart", "isolate": "isolat", "cut": "cut"}

    async def decisive_faults(seed):
        async with Cluster(5, seed=seed) as cluster:
            cluster.random_faults(seed)
            await cluster.clock.advance(40)
        timeline, found = cluster.timeline, []
        faults = timeline.faults()
        for outage in timeline.outages().query("not open and start > 0").itertuples():
            is_inside = faults.time.between(outage.start, outage.end, inclusive="neither")
            for _, fault in faults[is_inside & faults.verb.isin([*words, "partition"])].iterrows():
                async with fork(timeline, without=fault) as other:
                    await other.clock.advance(outage.end - other.clock.now)
                (end,) = [one.end for one in other.timeline.outages().itertuples() if one.start == outage.start]
                if end < outage.end - 0.5:  # A smaller difference can come from the jitter of the timers.
                    assert any(f"{fault.time:.2f}" in bar.when for bar in card_at(timeline, fault.time).faults)
                    old_leader = timeline.leadership().query("start <= @outage.start").leader.iloc[-1]
                    found.append((fault, old_leader, " ".join(timeline.explain(outage).phases.why)))
        return found

    found = [one for seed in cases for one in run(lambda seed=seed: decisive_faults(seed))]
    assert len(found) >= 5
    unnamed = []
    for fault, old_leader, text in found:
        patterns = [words[fault.verb], rf"\b{fault.peer}\b"] if fault.verb in words else ["partition"]
        if not any(all(re.search(one, clause) for one in patterns) for clause in re.split(r"[.;] ", text)):
            assert fault.peer == old_leader, (fault, text)
            unnamed.append((fault.verb, fault.peer, fault.time, text))
    # Only a further fault of the old leader may be missing from the steps, because its effect need not be recorded.
    # For example, nothing shows that a frozen leader would otherwise have regained its majority.
    assert len(unnamed) <= 0.1 * len(found), f"{len(unnamed)} of {len(found)}: {unnamed}"
