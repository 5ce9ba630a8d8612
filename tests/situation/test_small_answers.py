"""Quick checks of what stands around a verdict: random questions, assumptions, and the frame of a picture."""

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
def test_random_logs_can_arise(names):
    for seed in range(8):
        logs = random_logs(Random(seed), names)
        assert Situation(logs, term=max(sum(logs.values(), ()))).past(), seed


def test_a_story_says_that_it_needs_the_peers_that_are_down():
    for down in ["", "a", "c", "ac"]:
        notes = Situation(["1 2", "1", "1"], down=list(down)).overwrite(2).assumptions
        expected = [f"the peers that are down come back: {', '.join(down)}"] if down else []
        assert [note for note in notes if "down" in note] == expected


def test_a_past_names_its_last_term_exactly_if_no_log_shows_it():
    for logs in product(["1", "1 1", "2"], repeat=3):
        if answer := Situation(logs).past():
            last = int(answer.story[-1].split(":")[0].removeprefix("term "))
            assert ("by term" in answer.why) == (last > int(max("".join(logs)))), logs


@pytest.mark.parametrize("entry", [(), (1,), (1, "x", "y")])
def test_a_tuple_is_an_entry_only_as_term_and_command(entry):
    with pytest.raises(ValueError, match="entry 1 of a is"):
        Situation({"a": [entry], "b": [(1, "x")]})


@pytest.mark.parametrize("logs", [["1"], ["1 1 2 3", "1", ""], ["1 " * 12] * 5])
def test_each_text_is_inside_the_picture_and_the_first_peer_is_at_the_top(logs):
    ax = Situation(logs).plot(ax=Figure().subplots())
    places = {text.get_text(): ax.transLimits.transform(text.get_position()) for text in ax.texts}
    assert all(0 <= x <= 1 and 0 <= y <= 1 for x, y in places.values())
    heights = [places[name][1] for name in "abcde"[: len(logs)]]
    assert heights == sorted(heights, reverse=True)


def test_a_story_names_each_peer_with_the_part_of_the_log_that_it_gets():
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
def test_a_picture_numbers_its_columns_from_the_first_index(first):
    ax = Situation(["7 7 7", "7", "7 8"], first=first).plot(ax=Figure().subplots())
    numbers = sorted((text.get_position()[0], text.get_text()) for text in ax.texts if text.get_text().isdigit())
    assert [int(text) for _, text in numbers if text not in "78"] == [first, first + 1, first + 2]


def test_a_given_peer_has_voted_for_the_winner_of_its_own_term():
    nodes = Stepping(Situation(["1 3", "1 3", "1 3", "1 2 2", "1 2"], term={"d": 2, "e": 2}, leader="a")).nodes
    assert [node.vote for node in nodes] == [*"aaadd"]


@virtual
async def test_a_replay_of_given_logs_has_the_class_that_it_is_given():
    cluster = Cluster(Situation(["1 2", "1", "1"]), seed=1)
    await cluster.clock.advance(0.1)

    class Mine(textbook.Raft):
        mark = "mine"

    for node in (Mine, Situation(["1 2", "1", "1"], node=Mine)):
        assert {peer.node.mark for peer in replay(cluster.timeline, node=node)} == {"mine"}


def test_a_no_has_no_picture_and_says_why():
    answer = Situation(["1 2", "2 1", "1"]).past()
    with pytest.raises(ValueError, match=re.escape(f"this answer is 'no': {answer.why}")):
        answer.plot()


def test_a_story_needs_the_election_timer_of_the_class():
    class Timeless(textbook.Raft):
        def on_start(self):
            pass

    with pytest.raises(TypeError, match="has no election timer: Timeless must set a timer"):
        Situation(["1 2", "1", "1"], node=Timeless).elections()
