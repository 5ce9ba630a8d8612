"""Tests the functions of ``groupkit.plot`` that draw a run: their arguments, their errors and their labels.

Most runs are written row by row with ``Story``, so the expected labels follow directly from each scenario.
"""

from __future__ import annotations

import importlib.util
import re
from collections.abc import Callable
from typing import Any

import pytest
from matplotlib import pyplot as plt
from matplotlib.axes import Axes
from matplotlib.cbook import is_math_text
from matplotlib.collections import PolyCollection
from matplotlib.colors import same_color
from matplotlib.text import Text

from groupkit import Cluster, ConsensusConfig, Counter, Node, Timeline, plot
from groupkit import run as play
from groupkit.internal.colours import DARK, LIGHT
from groupkit.pictures import static
from groupkit.plot import election_chart, log_chart, spacetime
from groupkit.raft.messages import Append, Vote
from groupkit.timeline.content.names import short_names

Make = Callable[..., Any]
LETTERS = [chr(ord("a") + i) for i in range(25)]
# ``cdf`` and ``heatmap`` draw sweeps, and ``values`` needs a run with ``shows``. ``faults`` needs a chart.
TIMELINE_PLOTS = [name for name in plot.__all__ if name not in ("cdf", "heatmap", "values", "faults")]
SIZES = {"3": LETTERS[:3], "25": LETTERS}


def texts(ax: Axes) -> list[str]:
    ax.figure.canvas.draw()
    return [text.get_text() for text in ax.findobj(Text)]


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("style, peers", [("default", "25"), ("dark_background", "3")])
@pytest.mark.parametrize("name", TIMELINE_PLOTS)
def test_each_plot_renders_with_25_peers_and_on_a_dark_background(run: Make, name: str, style: str, peers: str) -> None:
    with plt.style.context(style):
        ax = getattr(plot, name)(run(SIZES[peers], 10.0).timeline)
        ax.figure.canvas.draw()
    assert isinstance(ax, Axes)
    assert len(set(texts(ax))) > 5
    if name != "committed":
        assert set(ax.get_yticklabels()[0].get_text().split()[0]) <= set("abcdefghijklmnopqrstuvwxyz")


@pytest.mark.further
def test_spacetime_puts_the_peers_of_one_datacentre_in_adjacent_lanes() -> None:
    async def main() -> None:
        cluster = Cluster(4, seed=1, places={"west": ["a", "d"], "east": ["b"]})
        await cluster.when().leader_elected()
        lanes = [tick.get_text() for tick in spacetime(cluster.timeline).get_yticklabels()]
        assert lanes == ["west · a", "west · d", "east · b", "c"]

    play(main)


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("name", TIMELINE_PLOTS)
def test_dollar_signs_in_names_and_commands_are_not_rendered_as_mathtext(run: Make, name: str) -> None:
    names = ["node_$1_$2", r"$\frac{$", "_$a$"]
    story = run(names, 10.0)
    story.put(names[0], 1, (5, r"$1_$ \$"), (5, "$x_$y"))
    ax = getattr(plot, name)(story.timeline)
    ax.figure.canvas.draw()
    drawn = [text for text in ax.findobj(Text) if "$" in text.get_text()]
    assert drawn and not any(is_math_text(text.get_text()) for text in drawn)


@pytest.mark.further
@pytest.mark.parametrize("name", TIMELINE_PLOTS)
def test_each_plot_draws_into_the_axes_that_are_passed_and_returns_them(run: Make, name: str) -> None:
    _, axes = plt.subplots(2)
    timeline = run(LETTERS[:3], 10.0).timeline
    assert getattr(plot, name)(timeline, ax=axes[1], start=1.0, end=5.0) is axes[1]
    assert plt.get_fignums() == [axes[0].figure.number]
    axes[0].figure.canvas.draw()


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("name", TIMELINE_PLOTS)
@pytest.mark.parametrize("peers", [[], ["a"]])
def test_each_plot_renders_a_run_without_events(story: Make, name: str, peers: list[str]) -> None:
    s = story(peers)
    titles = {"elections": "Elections: 0 held, 0 won", "logs": "Logs at", "spacetime": "Messages: 0 from"}
    title = titles.get(name, "No leader")
    assert title in "\n".join(texts(getattr(plot, name)(s.timeline)))
    assert title in "\n".join(texts(getattr(plot, name)(s.at(2.0).timeline)))


@pytest.mark.parametrize("name", [n for n in TIMELINE_PLOTS if n != "logs"])
def test_plots_reject_an_empty_time_window(run: Make, name: str) -> None:
    timeline = run(LETTERS[:3], 10.0).timeline
    with pytest.raises(ValueError, match=r"from 5 s to 4 s is empty: .* the run goes from 0 s to 10 s"):
        getattr(plot, name)(timeline, start=5.0, end=4.0)
    with pytest.raises(ValueError, match="finite"):
        getattr(plot, name)(timeline, start=float("nan"), end=4.0)
    assert plt.get_fignums() == []


@pytest.mark.parametrize("name", TIMELINE_PLOTS)
def test_plots_reject_a_time_that_is_not_a_finite_number(run: Make, name: str) -> None:
    timeline = run(LETTERS[:3], 10.0).timeline
    for which in ("start", "end", *(["at"] if name == "logs" else [])):
        for wrong in ("2", True, [1]):
            with pytest.raises(
                TypeError, match=rf"{which} must be a number of virtual seconds, not {re.escape(repr(wrong))}"
            ):
                getattr(plot, name)(timeline, **{which: wrong})
        with pytest.raises(ValueError, match=f"{which} must be a finite number of virtual seconds, not nan"):
            getattr(plot, name)(timeline, **{which: float("nan")})
    assert plt.get_fignums() == []


@pytest.mark.further
@pytest.mark.parametrize("name", ["committed", "leadership", "roles", "spacetime", "elections"])
def test_plot_around_a_crash_shows_the_next_election_even_in_a_long_run(name: str) -> None:
    async def main() -> None:
        cluster = Cluster(3)
        leader = await cluster.when().leader_elected()
        await cluster.clock.advance(100)
        kill = cluster.clock.now
        cluster.kill(leader)
        await cluster.when().leader_changed()
        elected = cluster.clock.now
        await cluster.clock.advance(100)
        ax = getattr(plot, name)(cluster.timeline, around=kill)
        if name == "elections":
            assert "1 held, 1 won" in ax.get_title(loc="left")
        else:
            start, end = ax.get_xlim()
            assert kill - 15 < start < kill < elected < end < kill + 15
        with pytest.raises(ValueError, match=r"around=500 is outside the run, which goes from 0 to 20\d"):
            getattr(plot, name)(cluster.timeline, around=500)
        with pytest.raises(ValueError, match="pass either around=100 or start and end, not both"):
            getattr(plot, name)(cluster.timeline, around=100, start=50)

    play(main, seed=1)


@pytest.mark.slow
def test_every_plot_mentions_disabled_rules(story: Make) -> None:
    s = story("abc", rules={"pre_vote": False, "log_matching": True}).at(2.0)
    for name in TIMELINE_PLOTS:
        assert re.search("(rules off:|without) pre_vote", " ".join(texts(getattr(plot, name)(s.timeline))))
    for options in {"headline": False}, {"figsize": (4, 2)}:
        assert "rules off: pre_vote" in texts(s.timeline.plot(**options))


@pytest.mark.further
def test_plot_uses_the_dark_theme_on_dark_axes_and_the_light_theme_otherwise(run: Make) -> None:
    timeline = run(LETTERS[:3], 10.0).timeline
    with plt.style.context("dark_background"):
        dark = plot.leadership(timeline)
    light = plot.leadership(timeline)
    for ax, theme in ((dark, DARK), (light, LIGHT)):
        ax.figure.draw_without_rendering()
        faces = [face for areas in ax.findobj(PolyCollection) for face in areas.get_facecolor()]
        assert any(same_color(face, theme.deep[0]) for face in faces)


# Custom protocols (see ``tests.timeline.conftest.Story`` for the rows that they record)


@pytest.mark.further
def test_only_spacetime_can_plot_a_protocol_without_terms_leaders_or_logs(story: Make) -> None:
    s = story("abc", quorum=None).state("a", "peer", None).state("b", "peer", None).state("c", "peer", None)
    s.at(1.0).send("a", "b", Vote(0, 0, 0))
    s.at(2.0).state("c", "down", None)
    timeline = s.at(3.0).timeline
    needs = {
        "committed": "the node attribute `committed`", "leadership": "the node attribute `leader`",
        "roles": "the node attribute `role`",
    }  # fmt: skip
    for name, what in needs.items():
        with pytest.raises(ValueError, match=rf"needs {what}, which this run does not have; plot.spacetime\("):
            getattr(plot, name)(timeline)
    with pytest.raises(ValueError, match=r"a `term` and a `log`, .* they have no integer `term`; plot.spacetime\("):
        plot.logs(timeline)
    assert plt.get_fignums() == []
    assert "vote" in texts(spacetime(timeline, start=0.0, end=3.0))


@pytest.mark.further
@pytest.mark.parametrize("name", ["committed", "leadership", "roles", "logs", "spacetime"])
def test_plots_of_a_protocol_without_terms_do_not_mention_terms_or_elections(story: Make, name: str) -> None:
    s = story("abc", quorum=None)
    for peer in "abc":
        s.state(peer, "worker", None)
    s.at(1.0).state("b", "leader", None, "b").state("c", "leader", None, "c").at(2.0).state("c", "worker", None, "b")
    s.put("a", 1, (0, "x"), (0, "y")).committed(2, "a")
    ax = getattr(plot, name)(s.at(8.0).timeline)
    words = texts(ax)
    assert not [text for text in words if "term" in text or "election" in text]
    assert {"committed": "b leads", "leadership": "b leads", "roles": "worker", "logs": "'x'"}.get(
        name, ax.get_title(loc="left")
    ) in words


def test_leadership_plot_treats_a_peer_that_names_itself_as_leader_as_the_leader(story: Make) -> None:
    s = story("ab", quorum=None).state("a", "peer", None).state("b", "peer", None)
    s.at(2.0).state("a", "peer", None, "b").state("b", "peer", None, "b")
    assert {"b leads", "no leader"} <= set(texts(plot.leadership(s.at(8.0).timeline)))


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("name", TIMELINE_PLOTS)
def test_each_plot_leaves_space_for_a_users_title_and_x_label(run: Make, name: str) -> None:
    _, ax = plt.subplots(figsize=(7, 4), layout="constrained")
    assert getattr(plot, name)(run(LETTERS[:3], 10.0).timeline, ax=ax) is ax
    ax.set_title("My title, which is nearly as long as the axes are wide")
    ax.set_xlabel("my label")
    ax.figure.canvas.draw()
    lanes = [text for artist in ax.artists for text in artist.findobj(Text)]
    others = [text for text in [*ax.texts, *lanes, ax._left_title, ax.get_legend()] if text is not None]
    for mine in (ax.title, ax.xaxis.label):
        place = mine.get_window_extent()
        assert not [text for text in others if text.get_window_extent().overlaps(place)]


def test_plot_spacetime_is_a_function_and_not_a_module() -> None:
    assert importlib.util.find_spec("groupkit.plot.spacetime") is None
    assert callable(plot.spacetime)


# plot.committed


@pytest.mark.further
def test_drop_of_the_commit_index_gets_a_red_label(story: Make) -> None:
    s = story("abcde").everybody(1, "a").at(1.0).committed(9).at(2.0).committed(4, "de").at(3.0).committed(9).at(4.0)
    ax = s.timeline.plot()
    assert "d, e fall back: 9 → 4" in texts(ax)
    assert [text.get_color() for text in ax.findobj(Text) if "→" in text.get_text()] == [LIGHT.red]
    assert static.still(s.timeline).count("d, e fall back: 9 → 4</text>") == 1


@pytest.mark.further
def test_restart_is_drawn_as_a_lag_and_not_as_a_drop_of_the_commit_index(story: Make) -> None:
    s = story("a").everybody(1, "a").at(1.0).committed(9).at(2.0).state("a", "down", 1)
    written = texts(s.at(4.0).committed(0).state("a", "follower", 1).at(8.0).timeline.plot())
    assert {"a down 2 s", "a behind", "9"} <= set(written) and "→" not in "".join(written)


@pytest.mark.further
def test_figure_labels_the_leader_a_crashed_peer_and_a_partition(story: Make) -> None:
    s = story("abc").at(1.0).everybody(1, "b").at(2.0).fault("partition", None, ("a", "b"), ("c",))
    s.at(5.0).fault("heal").fault("kill", "c").state("c", "down", 1)
    assert {"c down since 5 s", "b leads term 1", "network split a b | c for 3 s"} <= set(
        texts(s.at(8.0).timeline.plot())
    )


@pytest.mark.further
def test_simultaneous_faults_of_the_same_kind_share_a_bar(story: Make) -> None:
    s = story("abcd").at(1.0).everybody(1, "b").at(2.0).fault("isolate", "a").fault("isolate", "c").at(8.0)
    assert [text for text in texts(s.timeline.plot()) if "c isolated" in text] == [
        "a, c isolated since 2 s",
        "Peers a and c isolated: outage for 6 s so far",
    ]


@pytest.mark.further
def test_lagging_peers_are_labelled_including_one_that_was_down_earlier(story: Make) -> None:
    s = story("abcde").everybody(1, "a").at(1.0).committed(40).at(2.0).state("d", "down", 1).committed(0, "d")
    s.at(4.0).state("d", "follower", 1, "a").at(4.5).committed(40, "d").at(5.0).committed(80, "abe")
    assert "c, d behind" in texts(s.at(8.0).committed(80).at(10.0).timeline.plot())


@pytest.mark.further
def test_plot_labels_a_peer_that_stays_behind_but_not_one_that_lags_briefly(story: Make) -> None:
    s = story("abc").everybody(1, "a").at(2.0).committed(9, "a").at(2.1).committed(9, "b").at(8.0)
    assert [text for text in texts(s.timeline.plot()) if "behind" in text] == ["c behind"]


@pytest.mark.further
def test_brief_lag_of_the_followers_is_labelled_only_in_a_zoomed_in_window(story: Make) -> None:
    timeline = story("abc").everybody(1, "a").at(5.0).committed(1, "a").at(5.01).committed(1).at(10.0).timeline
    assert "b, c behind" in texts(timeline.plot(start=4.98, end=5.03))
    assert "behind" not in "".join(texts(timeline.plot()))


@pytest.mark.slow
def test_simultaneous_leaders_are_both_labelled_and_the_isolated_one_lacks_a_majority(story: Make) -> None:
    s = story("abc").everybody(1, "a").at(2.0).fault("isolate", "a").at(3.0).everybody(2, "b", but="a").at(9.0)
    wanted = {"a leads term 1", "a leads term 1 without a majority", "b leads term 2"}
    for draw in (plot.committed, plot.leadership, plot.roles):
        assert wanted <= set(texts(draw(s.timeline)))


@pytest.mark.further
def test_follower_label_in_a_term_without_a_leader_uses_the_text_colour_of_the_theme(story: Make) -> None:
    s = story("ab").at(0.0).everybody(0).at(5.0).everybody(1, "a").at(10.0)
    with plt.style.context("dark_background"):
        dark = plot.roles(s.timeline)
    for ax, theme in ((dark, DARK), (plot.roles(s.timeline), LIGHT)):
        assert "follower" in texts(ax)
        assert {text.get_color() for text in ax.findobj(Text) if text.get_text() == "follower"} == {theme.soft}


@pytest.mark.slow
def test_plots_accept_either_a_figsize_or_a_subfigure_but_not_both(run: Make) -> None:
    timeline = run(LETTERS[:3], 10.0).timeline
    for draw in (plot.committed, plot.leadership, plot.roles):
        assert draw(timeline, figsize=(5, 2)).figure.get_size_inches().tolist() == [5, 2]
    left, right = plt.figure(layout="constrained").subfigures(1, 2)
    assert timeline.plot(ax=right).figure is right and "leader" in texts(timeline.plot(ax=left))
    with pytest.raises(ValueError, match=r"pass either figsize=\(5, 2\) \(for a new figure\) or ax, not both"):
        timeline.plot(ax=left, figsize=(5, 2))
    with pytest.raises(TypeError, match=r"figsize must be \(width, height\) in inches, such as \(8, 3.5\), not 5"):
        timeline.plot(figsize=5)


def test_long_list_of_peer_names_is_abbreviated_in_plot_labels() -> None:
    assert short_names(["a", "b", "c", "e"]) == "a b c e"
    assert short_names(LETTERS) == "a–y"
    assert short_names(["n1", "n2"]) == "n1 n2"
    assert short_names([f"n{i}" for i in range(20)]) == "n0 n1 n2 n3 n4 … (20)"


# The other plots


@pytest.mark.further
def test_leadership_plot_states_how_long_the_group_was_out_of_service(story: Make) -> None:
    s = story("ab").at(2.0).everybody(1, "a").at(8.0)
    s.state("b", "follower", 9).state("a", "follower", 9).state("c", "follower", 9).at(10.0)
    assert {"out of service for 2.0 s of 10.0 s", "no leader"} <= set(texts(plot.leadership(s.timeline)))


@pytest.mark.slow
def test_elections_plot_shows_the_newest_36_columns_and_merges_identical_rounds(story: Make) -> None:
    s = story("ab")
    for i in range(100):
        s.at(i + 1.0).row("election", "a", i, False, "")
    assert "the newest 36 columns of 100" in election_chart.elections(s.at(200.0).timeline).get_title(loc="left")
    rounds = story("ab")
    for i in range(100):
        rounds.at(i + 1.0).row("election", "a", 1, True, "")
    assert "pre 1 ×99\n1 s\ntimed out" in texts(election_chart.elections(rounds.at(200.0).timeline))


@pytest.mark.slow
def test_logs_plot_shows_the_requested_time_and_indexes_and_rejects_invalid_ones(run: Make) -> None:
    timeline = run(LETTERS[:3], 10.0).timeline
    early = log_chart.logs(timeline, at=1.1)
    assert early.get_title(loc="left").startswith("Logs at 1.1 s")
    assert "b leads" in texts(early)
    assert "c down" in texts(log_chart.logs(timeline, at=4.5))
    assert "1" in texts(log_chart.logs(timeline, indexes=(2, 4)))
    assert "'x'" in texts(log_chart.logs(_one_entry(timeline), commands=True))
    with pytest.raises(ValueError, match="at=11 is outside the run"):
        log_chart.logs(timeline, at=11)
    assert "Logs at 10 s" in texts(log_chart.logs(timeline, end=11)), "one window suits all four plots"
    with pytest.raises(ValueError, match="the window from 5 s to 1 s is empty: start must be before end"):
        log_chart.logs(timeline, start=5, end=1)
    with pytest.raises(ValueError, match="is not a valid range of log indexes"):
        log_chart.logs(timeline, indexes=(0, 4))


def _one_entry(timeline: Any) -> Any:
    timeline.recorder.rows[:] = [(0.0, "log", "a", 1, ((1, "x", None),), 1, 1)]
    return timeline


@pytest.mark.slow
def test_spacetime_limits_the_number_of_messages_and_reports_the_omitted_ones(story: Make) -> None:
    s = story("abc").everybody(1, "a")
    for i in range(1000):
        s.at(i * 0.1)
        for dst in "bc":
            s.send("a", dst, Append(1, 0, 0, (), 0, i))
    s.send("b", "c", Vote(2, 0, 0))
    s.at(100.0)
    assert " from 92." in spacetime(s.timeline).get_title(loc="left")
    whole = spacetime(s.timeline, start=0.0, end=100.0).get_title(loc="left")
    assert whole == "Messages: 1 from 0 to 100 s; not drawn: 2,000 heartbeat"
    assert spacetime(s.timeline, start=10.0, messages=20).get_xlim()[1] < 11.1
    with pytest.raises(ValueError, match=r"messages must be an integer of at least 1 .*, not 0"):
        spacetime(s.timeline, messages=0)


@pytest.mark.further
def test_spacetime_marks_crash_restart_and_lost_messages(run: Make) -> None:
    ax = spacetime(run(LETTERS[:3], 10.0).timeline, start=0.0, end=10.0)
    legend = ax.get_legend()
    assert legend is not None
    assert {"crash", "restart", "vote", "entries", "never arrived"} <= {t.get_text() for t in legend.get_texts()}


@pytest.mark.slow
def test_spacetime_labels_snapshots_and_client_requests(tmp_path: Any) -> None:
    async def main() -> Any:
        cluster = Cluster(3, machine=Counter, config=ConsensusConfig(snapshot_every=2))
        leader = cluster[await cluster.when().leader_elected()]
        cluster.kill(behind := next(peer for peer in cluster if peer != leader))
        await leader.group.execute_many([Counter.Increment(3)] * 4)
        cluster.restart(behind)
        await cluster.when().converged()
        await leader.group.query(Counter.Value())
        cluster.timeline.save(tmp_path / "run.jsonl.gz")
        return cluster.timeline

    for timeline in (play(main, seed=1), Timeline.load(tmp_path / "run.jsonl.gz")):
        ax = spacetime(timeline, start=2.0, end=timeline.end)
        assert {"snapshot up to 4", "+3 and 3 more", "12"} <= {text.get_text() for text in ax.texts}
        assert {"vote request", "vote"} <= {text.get_text() for text in ax.get_legend().get_texts()}


@pytest.mark.further
def test_spacetime_draws_a_message_whose_kind_starts_with_lost_as_delivered() -> None:
    class Lock(Node):
        def on_start(self) -> None:
            self.broadcast("lost_lock")

        def on_lost_lock(self, sender: str) -> None:
            pass

    async def main() -> Any:
        async with Cluster(2, node=Lock) as cluster:
            await cluster.clock.advance(1.0)
            return spacetime(cluster.timeline)

    assert [text.get_text() for text in play(main, seed=1).get_legend().get_texts()] == ["message"]


@pytest.mark.further
def test_leadership_plot_has_the_usual_left_margin_in_a_window_without_a_won_election(story: Make) -> None:
    timeline = story().at(1.0).everybody(1, "a").at(9.0).timeline
    both = [plot.leadership(timeline, start=start) for start in (0.0, 2.0)]
    for ax in both:
        ax.figure.canvas.draw()
    assert both[1].get_position().x0 == pytest.approx(both[0].get_position().x0, abs=0.005)


def test_logs_plot_accepts_the_end_time_of_a_run_despite_rounding_errors() -> None:
    async def main() -> Timeline:
        cluster = Cluster(1)
        for _ in range(10):
            await cluster.clock.advance(0.1)
        return cluster.timeline

    assert plot.logs(play(main), at=1).get_title("left") == "Logs at 1 s"


@pytest.mark.further
def test_logs_plot_clips_indexes_that_are_beyond_the_end_of_the_logs() -> None:
    class Eight(Node):
        def __init__(self) -> None:
            self.term, self.log = 1, [(1, "x")] * 8

    async def main() -> Timeline:
        return Cluster(1, node=Eight).timeline

    for last in (9, 30):
        assert plot.logs(play(main), indexes=(5, last)).get_title("left").endswith("indexes 5 to 8 of 8")
        assert plot.logs(play(main), indexes=(9, last)).get_title("left") == "Logs at 0 s, which end at index 8"


def test_plot_around_a_time_has_a_non_empty_window_if_the_latency_is_zero() -> None:
    async def main() -> Timeline:
        cluster = Cluster(2, node=Node, latency=0)
        await cluster.clock.advance(2)
        return cluster.timeline

    start, end = play(main).plot(around=1).get_xlim()
    assert start < 1 < end


@pytest.mark.further
def test_logs_plot_accepts_an_index_taken_from_a_dataframe() -> None:
    async def main() -> Timeline:
        cluster = Cluster(1)
        await cluster["a"].group.execute_many(["x", "y", "z"])
        return cluster.timeline

    timeline = play(main)
    last = timeline.entries()["index"].max()
    assert plot.logs(timeline, indexes=(2, last)).get_title("left").endswith("indexes 2 to 3 of 3")


@pytest.mark.further
def test_logs_plot_has_no_row_for_a_peer_that_has_left(story: Make) -> None:
    timeline = story("abc").everybody(1, "a").at(2.0).row("leave", "c").at(4.0).timeline
    for at, rows in (1.0, ["a leads", "b", "c"]), (2.0, ["a leads", "b"]):
        assert [tick.get_text() for tick in plot.logs(timeline, at=at).get_yticklabels()] == rows
