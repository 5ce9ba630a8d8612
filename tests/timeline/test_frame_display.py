"""Tests how a notebook displays a timeline's DataFrames. The expected cells are the DataFrames' own values."""

import gc
import pickle
import re
import weakref
from html import unescape

import pandas as pd
import pytest

from groupkit import Cluster, Counter, fork, run
from groupkit.cluster.network import run_of


@pytest.fixture(scope="module")
def timeline():
    async def main():
        cluster = Cluster(3, machine=Counter, seed=7)
        cluster.client(every=0.5)
        for _ in range(3):
            await cluster.clock.advance(4)
            run_of(cluster).world.record("stall", None, 0.3)
            cluster.isolate(cluster.leader())
            await cluster.clock.advance(6)
            cluster.heal()
        return cluster.timeline

    return run(main)


def cells_of(html, column):
    return [unescape(text) for text in re.findall(f'<td class="groupkit-{column}">(.*?)</td>', html)]


@pytest.mark.parametrize("method", ["outages", "downtime", "elections"])
def test_why_column_is_displayed_in_full_and_escaped_without_changing_a_pandas_option(timeline, method):
    frame = getattr(timeline, method)()
    frame.loc[0, "why"] = "<td>a_b</tr> & " * 9 + "end"
    html = frame._repr_html_()
    assert cells_of(html, "why") == list(frame["why"])
    assert cells_of(html, "reason") == list(frame["reason"])
    assert pd.get_option("display.max_colwidth") == 50


def test_wide_table_omits_columns_as_the_options_of_pandas_say(timeline):
    frame = timeline.elections()
    frame["outcome"] = "won"  # Otherwise, the table has a footer.
    with pd.option_context("display.max_columns", 4):
        assert frame._repr_html_() == frame.copy()._repr_html_()


def test_long_table_is_shortened_as_the_options_of_pandas_say(timeline):
    frame = timeline.elections()
    with pd.option_context("display.max_rows", 5, "display.min_rows", 4):
        assert cells_of(frame._repr_html_(), "why") == [*frame["why"][:2], "...", *frame["why"][-2:]]
    with pd.option_context("display.notebook_repr_html", False):
        assert frame._repr_html_() is None
        assert timeline.faults()._repr_html_() is None


@pytest.mark.parametrize(("outcome", "has_footer"), [("won", False), ("lost", True), ("timed out", True)])
def test_elections_point_to_votes_below_the_table_if_one_has_failed(timeline, outcome, has_footer):
    frame = timeline.elections()
    frame["outcome"] = ["won"] * (len(frame) - 1) + [outcome]
    assert ("votes()" in frame._repr_html_().partition("</table>")[2]) == has_footer
    assert "votes()" not in repr(frame) + frame.to_csv()

    del frame["why"]
    assert "votes()" not in frame._repr_html_()


def test_faults_dataframe_has_and_displays_stalls_only_on_request(timeline):
    assert timeline.faults().verb.tolist() == ["isolate", "heal"] * 3
    assert timeline.faults(stalls=True)._repr_html_().count("<td>stall</td>") == 3


@pytest.mark.further(main=1)
@pytest.mark.parametrize("method", ["outages", "downtime", "elections", "faults"])
def test_timeline_methods_return_plain_dataframes_that_can_be_changed_in_place(timeline, method):
    frame = getattr(timeline, method)()
    assert type(frame) is pd.DataFrame
    assert b"groupkit" not in pickle.dumps(frame)
    frame.index = pd.MultiIndex.from_frame(frame[["start", "end"]])
    assert "<table" in frame._repr_html_()
    del frame["verb" if method == "faults" else "why"]
    assert frame._repr_html_() == frame.copy()._repr_html_()


@pytest.mark.further(main=2)
@pytest.mark.parametrize("method", ["committed", "outages", "downtime", "elections"])
def test_dataframe_is_freed_without_the_garbage_collector_and_its_display_outlives_it(timeline, method):
    gc.disable()
    try:
        frame = getattr(timeline, method)()
        display, reference = frame._repr_html_, weakref.ref(frame)
        expected = display()
        del frame
        assert reference() is None
    finally:
        gc.enable()
    assert display() == expected and "groupkit-" in expected


def test_sampled_dataframe_without_a_reset_has_no_footer(timeline):
    assert "groupkit-note" not in timeline.committed(every=1)._repr_html_()


@pytest.mark.further
def test_faults_without_stalls_keep_their_labels_and_can_be_omitted_from_a_fork(timeline):
    faults = timeline.faults()
    pd.testing.assert_frame_equal(faults, timeline.faults(stalls=True).query("verb != 'stall'"))
    assert len(faults) == 6 and "stall" not in faults._repr_html_()

    async def main():
        async with fork(timeline, without=faults.iloc[2]) as other:
            return other.clock.now

    assert run(main) == faults.time.iloc[2]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("method", ["outages", "downtime", "elections"])
@pytest.mark.parametrize("width", [20, 50, None])
def test_all_columns_except_why_are_shortened_as_pandas_would(timeline, method, width):
    frame = getattr(timeline, method)()
    frame.insert(1, "log", "<td>x" * 100)
    with pd.option_context("display.max_colwidth", width):
        html, plain = frame._repr_html_(), frame.drop(columns=["why", "reason"], errors="ignore")._repr_html_()
    assert re.findall("<td>.*?</td>", html) == re.findall("<td>.*?</td>", plain)
    assert cells_of(html, "why") == list(frame["why"])


def test_only_a_long_dataframe_is_summarised_if_large_repr_is_info(timeline):
    frame = timeline.downtime()
    with pd.option_context("display.large_repr", "info", "display.max_rows", len(frame)):
        assert cells_of(frame._repr_html_(), "why") == list(frame["why"])
    with pd.option_context("display.large_repr", "info", "display.max_rows", len(frame) - 1):
        assert "Data columns" in frame._repr_html_()
