"""Tests that lesson 15 says why each wrong setting fails, and that the check's own run bears out the sentence."""

import pytest

from groupkit import Counter
from groupkit_lessons import real_outages
from groupkit_lessons.real_outages import Lesson
from tests.helpers import virtual
from tests.notebooks.reading import captured_output

pytestmark = pytest.mark.further


@pytest.fixture
def check(monkeypatch):
    """A function that checks one changed setting, and returns the verdict and the run that was judged, if any."""

    async def check(case, **cure):
        runs, is_harmless = [], real_outages.is_harmless
        monkeypatch.setattr(real_outages, "is_harmless", lambda case, run: runs.append(run) or is_harmless(case, run))
        with captured_output() as printed:
            await Lesson().check_cure(case, cure)
        return printed.getvalue(), runs[0] if runs else None

    return check


def rejects(verdict, *quotations):
    return verdict.startswith("Not yet") and all(quotation in verdict for quotation in quotations)


def period_of(run, verb):
    faults = run.faults().query("verb == @verb")
    return faults["start"].min(), faults["end"].max()


def end_of_first_term(run):
    """Returns when ``a`` stopped leading, and the highest term of the messages that had reached it by then."""
    leader, end = run.leadership().iloc[0][["leader", "end"]]
    assert leader == "a"
    return end, run.messages().query("dst == 'a' and fate == 'delivered' and arrived <= @end")["term"].max()


def assert_follower_times_out_while_the_leader_waits_for_its_disk(run):
    slow_since, _ = period_of(run, "slow_disk")
    expiries = run.timers().query("peer != 'a' and ran_out")["due"]
    expired = expiries[expiries > slow_since].min()
    sent = run.messages().query("src == 'a'")["sent"]
    assert sent[sent > expired].min() - sent[sent < expired].max() == pytest.approx(4, abs=0.11)
    assert expired <= run.elections().query("term == 2")["start"].min() < end_of_first_term(run)[0] + 4


@pytest.mark.parametrize("cure", [*({"election_timeout": value} for value in (0.5, 2, 5, 10)), {"sync_delay": 3}])
@virtual
async def test_cloudflare_b_still_times_out_and_deposes_a(check, cure):
    verdict, run = await check("cloudflare", **cure)
    assert rejects(verdict, "b still times out", "its higher term forces a to step down")
    cut, repair = period_of(run, "cut")
    first = run.elections().query("term == 2").iloc[0]
    end, term_heard = end_of_first_term(run)
    assert (first["peer"], first["reason"]) == ("b", "leader_silent")
    assert cut < first["start"] < end < repair and term_heard == 2


@virtual
async def test_cloudflare_with_check_quorum_b_deposes_a_after_the_repair(check):
    verdict, run = await check("cloudflare", check_quorum=True)
    assert rejects(verdict, "c now ignores the vote requests of b", "raises its term", "Once the link is repaired")
    _, repair = period_of(run, "cut")
    end, term_heard = end_of_first_term(run)
    assert set(run.votes().query("candidate == 'b' and voter == 'c' and time < @repair")["reason"]) == {"leader_alive"}
    terms = run.elections().query("peer == 'b' and start < @repair")["term"].tolist()
    assert terms == list(range(2, term_heard + 1)) and len(terms) > 10
    assert repair < end < repair + 0.2


@pytest.mark.parametrize(
    "cure, words",
    [
        *[({"election_timeout": value}, "timer still expires while a is silent") for value in (0.5, 2, 3, 3.8)],
        ({"sync_delay": 0.1}, "a disk write takes 4 s with any sync_delay, so the followers still time out"),
        ({"sync_delay": 10}, "a disk write takes 4 s with any sync_delay, so the followers still time out"),
    ],
)
@virtual
async def test_etcd_follower_still_times_out(check, cure, words):
    verdict, run = await check("etcd", **cure)
    assert rejects(verdict, words)
    assert_follower_times_out_while_the_leader_waits_for_its_disk(run)


@virtual
async def test_etcd_pre_vote_succeeds(check):
    verdict, run = await check("etcd", pre_vote=True)
    assert rejects(verdict, "The leader really is silent", "a pre-vote succeeds")
    assert_follower_times_out_while_the_leader_waits_for_its_disk(run)
    assert run.elections().query("term == 2 and not pre")["reason"].iloc[0] == "pre_vote_won"


@virtual
async def test_etcd_with_check_quorum_a_also_steps_down_by_itself(check):
    verdict, run = await check("etcd", check_quorum=True)
    assert rejects(verdict, "The followers still time out", "a also steps down by itself")
    assert_follower_times_out_while_the_leader_waits_for_its_disk(run)
    end, term_heard = end_of_first_term(run)
    step_down = run.events().query("kind == 'unseated'").iloc[0]
    assert (step_down["time"], term_heard) == (end, 1) and "heard from no quorum" in step_down["text"]


@pytest.mark.parametrize("timeout, is_lucky", [(3.9, True), (4, True), (4.1, False)])
@virtual
async def test_etcd_run_without_outages_is_lucky_if_the_silence_exceeds_the_timeout(check, timeout, is_lucky):
    verdict, run = await check("etcd", election_timeout=timeout)
    assert rejects(verdict, "this run was lucky") if is_lucky else verdict.startswith("Right")
    silence = run.messages().query("src == 'a' and dst == 'b'")["arrived"].diff().max()
    assert run.outages().empty and (silence > timeout) == is_lucky


@pytest.mark.parametrize("cure", [{"election_timeout": 5}, {"pre_vote": True}, {"check_quorum": True}])
@virtual
async def test_nats_all_peers_lose_the_writes_whoever_leads(check, cure):
    verdict, run = await check("nats", **cure)
    assert rejects(verdict, "only affects who leads", "all three peers have lost", "478 lost writes")
    assert set(run.faults().query("verb == 'lose_writes'")["peer"]) == set("abc")
    assert run.leadership()["open"].iloc[-1], "a new leader was elected, and the writes are still lost"


@pytest.mark.parametrize("delay", [0.5, 7, 500])
@virtual
async def test_nats_loses_exactly_the_writes_within_the_delay(check, delay):
    verdict, run = await check("nats", sync_delay=delay)
    assert rejects(verdict, f"The writes of the last {delay} s before the power cut")
    power_cut, _ = period_of(run, "kill")
    acknowledged = run.commands().query("committed < @power_cut")
    ages, is_lost = power_cut - acknowledged["committed"], acknowledged["outcome"] == "reverted"
    assert ages[is_lost].max() < delay and (ages[~is_lost] > delay - 0.05).all()


@virtual
async def test_nats_short_delay_loses_a_write_just_before_the_power_cut(check):
    verdict, _ = await check("nats", sync_delay=0.1)
    assert rejects(verdict, "a power cut just after an acknowledgement loses that write")
    async with await Lesson().start(sync_delay=0.1) as cluster:
        await cluster["a"].group.execute(Counter.Increment(1))
        cluster.kill(*"abc")
        cluster.recover()
        await cluster.when().converged()
        assert (await cluster["a"].group.query(Counter.Value())).result == 0


@pytest.mark.parametrize(
    "case, cure",
    [
        ("cloudflare", {"pre_vote": False}),
        ("cloudflare", {"sync_delay": 0}),
        ("etcd", {"election_timeout": 1.0}),
        ("etcd", {"check_quorum": False}),
        ("nats", {"sync_delay": 120}),
    ],
)
@virtual
async def test_setting_that_the_cluster_already_had_changes_nothing(check, case, cure):
    verdict, _ = await check(case, **cure)
    assert rejects(verdict, f"{next(iter(cure))} was already", "this changes nothing")
    original, repeated = await Lesson().record(case), await Lesson().record(case, **cure)
    assert repeated.events().equals(original.events())
