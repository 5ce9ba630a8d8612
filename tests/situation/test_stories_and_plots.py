"""Tests the details around a ``Situation``'s verdict: stories, assumptions, plots, and the generation of logs.

Stories are checked by applying their text to empty logs. Most other expected values are written by hand.
"""

import re
from itertools import product
from random import Random

import pytest
from matplotlib.figure import Figure

from groupkit import Cluster, Situation, Stepping, replay, textbook
from groupkit.situation.questions import random_logs
from tests.helpers import virtual

pytestmark = pytest.mark.further


@pytest.mark.parametrize("names", ["abc", "abcd"])
def test_randomly_generated_logs_can_arise_in_raft(names):
    for seed in range(8):
        logs = random_logs(Random(seed), names)
        assert Situation(logs, term=max(sum(logs.values(), ()))).past(), seed


def test_overwrite_analysis_states_its_assumption_that_peers_that_are_down_come_back():
    for down in ["", "a", "c", "ac"]:
        notes = Situation(["1 2", "1", "1"], down=list(down)).overwrite(2).assumptions
        expected = [f"the peers that are down come back: {', '.join(down)}"] if down else []
        assert [note for note in notes if "down" in note] == expected


def test_explanation_of_how_logs_arose_mentions_the_final_term_exactly_if_no_log_contains_it():
    for logs in product(["1", "1 1", "2"], repeat=3):
        answer = Situation(logs).past()
        assert answer, logs
        last = int(answer.story[-1].split(":")[0].removeprefix("term "))
        assert ("by term" in answer.why) == (last > int(max("".join(logs)))), logs


@pytest.mark.parametrize("entry", [(), (1,), (1, "x", "y")])
def test_log_parser_refuses_a_tuple_entry_that_is_not_a_term_and_a_command(entry):
    with pytest.raises(ValueError, match="entry 1 of a is"):
        Situation({"a": [entry], "b": [(1, "x")]})


@pytest.mark.parametrize("logs", [["1"], ["1 1 2 3", "1", ""], ["1 " * 12] * 5])
def test_plot_of_given_logs_keeps_all_text_inside_the_axes_and_lists_peers_from_the_top(logs):
    ax = Situation(logs).plot(ax=Figure().subplots())
    places = {text.get_text(): ax.transLimits.transform(text.get_position()) for text in ax.texts}
    assert all(0 <= x <= 1 and 0 <= y <= 1 for x, y in places.values())
    heights = [places[name][1] for name in "abcde"[: len(logs)]]
    assert heights == sorted(heights, reverse=True)


def test_following_the_explanation_of_how_given_logs_arose_reproduces_those_logs():
    for seed in range(12):
        wanted = random_logs(Random(seed), "abcde")
        logs = dict.fromkeys(wanted, ())
        for line in Situation(wanted).past().story:
            leader = line.split()[2]
            logs[leader] += tuple(map(int, " ".join(re.findall(r"appends ([\d ]+)", line)).split()))
            copies = re.findall(r"copies its log(?: up to index (\d+))? to (\w(?:, \w\b)*)", line)
            copied = [(name, logs[leader][: int(end or 99)]) for end, names in copies for name in names.split(", ")]
            assert len(dict(copied)) == len(copied), line
            logs.update(copied)
        assert logs == wanted, seed


@pytest.mark.parametrize("first", [1, 10, 998])
def test_plot_of_given_logs_numbers_its_columns_from_the_first_index(first):
    ax = Situation(["7 7 7", "7", "7 8"], first=first).plot(ax=Figure().subplots())
    numbers = sorted((text.get_position()[0], text.get_text()) for text in ax.texts if text.get_text().isdigit())
    assert [int(text) for _, text in numbers if text not in "78"] == [first, first + 1, first + 2]


def test_vote_inferred_from_given_logs_is_for_the_leader_of_the_peers_own_term():
    nodes = Stepping(Situation(["1 3", "1 3", "1 3", "1 2 2", "1 2"], term={"d": 2, "e": 2}, leader="a")).nodes
    assert [node.vote for node in nodes] == [*"aaadd"]


@virtual
async def test_replay_of_a_run_that_started_from_given_logs_uses_the_class_passed_as_node():
    cluster = Cluster(Situation(["1 2", "1", "1"]), seed=1)
    await cluster.clock.advance(0.1)

    class Mine(textbook.Raft):
        mark = "mine"

    for node in (Mine, Situation(["1 2", "1", "1"], node=Mine)):
        assert {peer.node.mark for peer in replay(cluster.timeline, node=node)} == {"mine"}


def test_plotting_the_history_of_impossible_logs_raises_an_error_that_says_why_they_are_impossible():
    answer = Situation(["1 2", "2 1", "1"]).past()
    with pytest.raises(ValueError, match=re.escape(f"this answer is 'no': {answer.why}")):
        answer.plot()


def test_election_analysis_of_given_logs_refuses_a_node_class_without_an_election_timer():
    class Timeless(textbook.Raft):
        def on_start(self):
            pass

    with pytest.raises(TypeError, match="has no election timer: Timeless must set a timer"):
        Situation(["1 2", "1", "1"], node=Timeless).elections()
