"""Tests that the rows, bands, labels and static images of random runs agree with each other and with the DataFrames.

The test compares a page that was updated throughout the run, a page that was opened at its end, and a saved page.
"""

import math
import re
from itertools import pairwise
from xml.etree import ElementTree

import pytest

from groupkit import run
from groupkit.pictures.page.json_data import whole_run
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import LEADS
from groupkit.timeline.content.chart import content_of
from groupkit.timeline.content.role_rows import rows_of
from groupkit.timeline.content.roles import roles_of
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.page import Page
from tests.pictures.halves import half_image
from tests.pictures.random_runs import RandomRun
from tests.seeds import seeds

ROUNDING = 1e-5  # Seconds. Pages get rounded times.
STEPS = 20


def overlap(one, other):
    return min(one[1], other[1]) - max(one[0], other[0])


def seconds_in(text):
    number, unit = text.split()
    return float(number) / (1000 if unit == "ms" else 1)


def texts_of(shapes):
    return [shape["text"] for shape in shapes if "text" in shape]


def new_writer(cluster):
    return FrameWriter(cluster, says=False, messages=False, roles=True, overview=True)


class Pictures:
    """The plots and the DataFrames of one run. Each ``check_...`` method compares one aspect of them."""

    def __init__(self, timeline, page):
        self.timeline, self.page, self.now = timeline, page, timeline.end
        self.timeout = election_time(timeline.meta)
        self.outages, self.waits = timeline.outages(), timeline.outages(clients=True)
        self.roles, self.faults, self.voters = timeline.roles(), timeline.faults(), timeline.voters()
        self.leaders = self.roles[self.roles.role == "leader"]
        self.spells = {row["names"][0]: row["spells"] for row in page.rows}
        self.outage_bands = [band for band in page.bands if band["look"] == "outage"]
        self.wait_bands = [band for band in page.bands if band["look"] == "stuck"]
        self.wait_bands += [band for _, _, band in page.lingering]

        calls = timeline.commands()
        self.failed = calls[~calls.outcome.isin(["committed", "answered", "pending"])]

    def period_of(self, band):
        return band["start"], self.now if band["end"] is None else band["end"]

    def leaders_at(self, time):
        return self.leaders[(self.leaders.start <= time) & (time < self.leaders.end)]

    def removals(self):
        """Map each removed voter to the time at which a leader first stopped counting it as a voter."""
        found, earlier = {}, set()
        for row in self.voters[self.voters.before == ""].sort_values("start").itertuples():
            if row.start == 0 or row.peer in set(self.leaders_at(row.start).peer):
                for name in earlier - set(row.voters.split()):
                    found.setdefault(name, row.start)
                earlier |= set(row.voters.split())
        return found

    def check_bands_are_the_outages_but_for_planned_transfers(self):
        shown = [self.period_of(band) for band in self.outage_bands]
        expected = []
        for outage in self.outages.itertuples():
            is_planned = outage.reason in ("transfer", "removed") and outage.duration < self.timeout / 2
            ended = self.failed.submitted + self.failed.waited
            is_hit = (self.failed.submitted <= outage.end) & ended.between(outage.start, outage.end + self.timeout)
            if not is_planned or is_hit.any():
                expected.append(pytest.approx((outage.start, outage.end), abs=ROUNDING))
        assert shown == expected

    def check_nobody_leads_in_an_outage(self):
        in_rows = [spell for spells in self.spells.values() for spell in spells if spell["role"]["kind"] == "leads"]
        in_figure = [bar for bar in content_of(self.timeline, 0, self.now).leaders if bar.style == LEADS]
        solid = [(spell["start"], spell["end"]) for spell in in_rows] + [(bar.start, bar.end) for bar in in_figure]
        for band in self.outage_bands:
            assert all(overlap(bar, self.period_of(band)) < ROUNDING for bar in solid), band

    def check_somebody_leads_outside_the_outages(self):
        edges = [self.leaders.start.min(), *self.outages[["start", "end"]].to_numpy().flat, self.now]
        leading = [spell for spells in self.spells.values() for spell in spells if spell["role"]["kind"] == "leads"]
        for start, end in zip(edges[::2], edges[1::2]):
            covered = sum(max(0, overlap((spell["start"], spell["end"]), (start, end))) for spell in leading)
            assert covered >= end - start - 10 * ROUNDING

    def check_how_outages_ended(self):
        for band in self.outage_bands:
            if band["open"]:
                assert (band["ending"], band["next_leader"], band["terms_without_winner"]) == ("", "", None)
                continue

            after = self.leaders_at(band["end"] + ROUNDING)
            [after] = after[after.peer == band["next_leader"]].itertuples()
            assert (band["ending"] == "elected") == (abs(after.start - band["end"]) < ROUNDING)
            spells = self.spells[after.peer]
            led_before = [spell["role"]["term"] for spell in spells if abs(spell["end"] - band["start"]) < ROUNDING]
            if band["ending"] == "regained":
                assert after.start <= band["start"] + ROUNDING
            else:
                assert after.term not in led_before

    def check_terms_without_a_winner(self):
        began = self.roles.groupby("term").start.min()
        for band in self.outage_bands:
            if band["ending"] != "elected" or band["reason"] == "start":
                continue
            won = self.leaders_at(band["end"] + ROUNDING).term.max()
            expected = []
            for term in range(won - 1, 0, -1):
                if term in set(self.leaders.term) or began.get(term, 0) < band["start"] - ROUNDING:
                    break
                expected.append(term)
            assert band["terms_without_winner"] == ([expected[-1], expected[0]] if expected else None)

    def check_each_crash_is_in_its_row(self):
        removals = self.removals()
        for kill in self.faults[self.faults.verb == "kill"].itertuples():
            removed = removals.get(kill.peer, math.inf)
            if removed < kill.start:
                continue
            down = [spell for spell in self.spells[kill.peer] if spell["role"]["kind"] == "down"]
            [spell] = [one for one in down if one["start"] - ROUNDING < kill.start < one["end"] + ROUNDING]
            if removed < kill.end:  # The change of the voters is committed a moment later.
                assert removed - ROUNDING < spell["end"] < removed + self.timeout
            else:
                assert spell["end"] >= kill.end - ROUNDING

    def check_why_roles_began(self):
        for peer, spells in self.spells.items():
            own = self.leaders[self.leaders.peer == peer]
            victories = [spell["start"] for spell in spells if spell["cause"] == "elected"]
            assert victories == pytest.approx(list(own.start[own.duration > 0]), abs=ROUNDING)

            elections = self.timeline.elections().query("peer == @peer")
            told = elections[elections.reason.isin(["handed_over", "timeout_now"])].start
            for before, spell in pairwise(spells):
                is_told = any(abs(told - spell["start"]) < ROUNDING)
                stands = spell["role"]["kind"] == "candidate" and before["role"]["kind"] in ("follows", "waits")
                assert (spell["cause"] == "timed_out") == (stands and not is_told and "quorum" in self.timeline.meta)
                if spell["cause"] == "stepped_down":
                    assert before["role"]["leader"] == peer and any(abs(own.end - spell["start"]) < ROUNDING)

    def check_a_removed_peer_is_not_behind(self):
        for peer, removed in self.removals().items():
            for text in texts_of(self.page.commit_plot):
                assert not re.search(rf"\b{peer}\b[a-z, ]* (is|are) .*behind", text), (text, removed)
            [since] = [start for name, start, end in self.page.absent if name == peer and end is None]
            assert removed - ROUNDING < since < removed + self.timeout

    def check_each_wait_band_is_in_the_dataframe(self):
        for band in self.wait_bands:
            assert any(abs(self.waits.start - band["start"]) < ROUNDING)

    def check_long_waits_have_a_band(self):
        for wait in self.waits.itertuples():
            shares = [overlap((wait.start, wait.end), period) for period in zip(self.outages.start, self.outages.end)]
            shares.append(self.leaders.start.min() - wait.start)
            if wait.duration > max(0, *shares) + self.timeout:
                marked = [self.period_of(band) for band in self.wait_bands if band["grade"] == "marked"]
                assert any(overlap((wait.start, wait.end), band) > wait.duration - ROUNDING for band in marked), wait

    def check_the_headline_has_the_longest_wait(self):
        headline = self.page.headline
        said = re.search(r"(?:was|were) (?:stuck|failing).* for (?:up to )?([\d.]+ m?s)", headline["texts"][0])
        if said and headline["kind"] == "outage":
            ended = self.waits[~self.waits.open & (self.waits.reason != "start")]
            assert seconds_in(said[1]) > ended.duration.max() - 0.51

    def check_the_stills(self):
        rows = rows_of(roles_of(self.timeline.recorder).since(0), 0, self.now, self.timeout)
        for live, saved in zip(self.page.rows, rows, strict=True):
            spells = [(spell["start"], spell["role"]["kind"], spell["cause"]) for spell in live["spells"]]
            assert spells == [(spell.start, spell.role.kind, spell.cause) for spell in saved.spells]

        longest = self.outages.loc[self.outages.duration.idxmax()]
        for since, half in (0, "leadership"), (longest.end + 0.1, "leadership"), (0, "commits"):
            for text in ElementTree.fromstring(half_image(self.timeline, half, since)).itertext():
                if said := re.match(r"longest outage ([\d.]+ m?s)", text):
                    assert seconds_in(said[1]) == pytest.approx(longest.duration, abs=0.06)
                if said := re.fullmatch(r"(\w) down ([\d.]+ m?s)", text):
                    kills = self.faults[(self.faults.verb == "kill") & (self.faults.peer == said[1])]
                    assert any(abs(kills.duration - seconds_in(said[2])) <= 0.5)


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("seed", seeds(6))  # Each of the three protocols twice, and once in CI.
def test_plots_of_a_random_run_agree_with_each_other_and_with_the_dataframes(seed):
    async def main():
        story = RandomRun(seed)
        cluster, writer = story.cluster, new_writer(story.cluster)
        live = Page(writer.full(cluster))
        await cluster.clock.advance(4)
        for _ in range(STEPS):
            seconds = await story.step()
            for part in (0, 0.1, 0.5, 0.4):
                await cluster.clock.advance(part * seconds)
                live.take(writer.delta(cluster))

        question = {"plots": [0, cluster.clock.now, 1400]}
        live.take({**writer.delta(cluster), **question})
        # An excerpt has a recorder of its own, so nothing that was remembered during the run can reach it.
        timeline = cluster.timeline.until(cluster.clock.now)
        return timeline, live, Page({**new_writer(cluster).full(cluster), **question}), Page(whole_run(timeline))

    timeline, live, late, saved = run(main, seed=seed)
    assert live.rows == late.rows and live.headline == late.headline
    assert live.headline["kind"] == saved.headline["kind"]
    for name in ("bands", "lingering", "sentence", "falls"):
        assert getattr(live, name) == getattr(late, name) == getattr(saved, name)

    pictures = Pictures(timeline, live)
    for name in dir(pictures):
        if name.startswith("check_"):
            getattr(pictures, name)()
