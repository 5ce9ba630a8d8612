"""Tests the columns and rows of the logs panel. For generated logs, plain lists of entries give the expected values."""

from itertools import combinations, pairwise
from random import Random

import pytest

from groupkit.pictures.page import json_data
from groupkit.plain import Stamp
from tests.page import Page
from tests.timeline.analysis.played_runs import played
from tests.timeline.conftest import Story

CELL, FOLDED = 27, 70  # pixels


class Logs:
    """Leaders append and send parts of their logs. ``terms`` has the term of each entry of each peer."""

    def __init__(self, seed):
        rng = Random(seed)
        names = [f"p{number:02}" for number in range(rng.choice([2, 3, 5, 5, 25]))]
        self.story = story = Story(names).everybody(1, names[0])
        self.terms = {name: [] for name in names}
        self.snapshots = dict.fromkeys(names, 0)  # how many entries each has in one
        longest = rng.choice([3, 30, 300, 1500])
        for round_ in range(rng.randint(1, 6)):
            leader = names[round_ % len(names)]
            term = Stamp(1 + round_ // 2, f"{leader} {round_}") if seed % 3 == 0 else 1 + round_
            log = self.terms[leader] + [term] * rng.randint(1, longest)
            for name in sorted({leader, *rng.sample(names, rng.randint(0, len(names)))}):
                length = len(log) if name == leader or rng.random() < 0.6 else rng.randint(1, len(log))
                self._send(name, log[:length], as_snapshot=name != leader and rng.random() < 0.1)
        self.committed = {name: rng.choice([len(log), rng.randint(0, len(log))]) for name, log in self.terms.items()}
        self.down = rng.sample(names, rng.randint(0, 1))
        for name in names:
            story.committed(self.committed[name], [name])
        for name in self.down:
            story.state(name, "down", 1)
        story.at(1).state(names[0], "down" if names[0] in self.down else "follower", 1)

    def _send(self, name, log, as_snapshot):
        same = next((place for place, (a, b) in enumerate(zip(self.terms[name], log)) if a != b), None)
        same = min(len(log), len(self.terms[name])) if same is None else same
        if as_snapshot or same < self.snapshots[name]:
            self.story.row("log", name, len(log) + 1, (), int(log[-1]), len(log)).row("applied", name, len(log))
            self.snapshots[name] = len(log)
        else:
            self.story.put(name, same + 1, *[(term, "write") for term in log[same:]])
        self.terms[name] = log

    def first_difference(self):
        indexes = []
        for a, b in combinations(self.terms, 2):
            for index, (one, other) in enumerate(zip(self.terms[a], self.terms[b]), 1):
                if one != other and index > max(self.snapshots[a], self.snapshots[b]):
                    indexes.append(index)
                    break
        return min(indexes, default=None)

    def looks(self, name, end):
        """The look and the term of each index up to ``end``."""
        looks = [("unknown", None)] * self.snapshots[name]
        for term in self.terms[name][len(looks) :]:
            look = "committed" if len(looks) < self.committed[name] else "uncommitted"
            looks.append(("down" if name in self.down else look, int(term)))
        return looks + [("missing", None)] * (end - len(looks))


def page_of(story, *questions):
    """Return the panel's layout for each question: (discarded ranges, width in pixels, focused index)."""
    asked = [[struck, {"room": room, "cell": CELL, "folded": FOLDED}, focus] for struck, room, focus in questions]
    return Page({**json_data.whole_run(story.timeline), "logs": asked}).logs


def ranges(shown):
    return [(column["first"], column["last"]) for column in shown["columns"]]


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", range(60))
def test_logs_panel_fits_whole_logs_and_starts_columns_where_they_differ_or_end(seed, monkeypatch):
    logs, rng = Logs(seed), Random(seed)
    if seed % 2:  # a page that is opened late receives the logs, but not the rows that built them
        monkeypatch.setattr(json_data, "ROWS", 1)
    ends = {len(log) for log in logs.terms.values()}
    last, difference = max(ends), logs.first_difference()
    first_struck = rng.randint(1, last)
    struck = {"first": first_struck, "last": rng.randint(first_struck, last + 5)}
    questions = [([], 260, None), ([], 480, None), ([struck], 1100, None), ([], 480, rng.randint(1, last))]
    for (shown_struck, room, focus), shown in zip(questions, page_of(logs.story, *questions)):
        columns = shown["columns"]
        firsts, lasts = zip(*ranges(shown))
        assert firsts[0] == columns[0]["left"] + 1 == 1 and columns[-1]["left"] + columns[-1]["width"] <= room
        for one, other in pairwise(columns):
            assert (other["first"], other["left"]) == (one["last"] + 1, one["left"] + one["width"])
        for name, pieces in shown["pieces"].items():
            drawn = [(one["look"], one["term"]) for one in pieces for _ in range(one["first"], one["last"] + 1)]
            assert drawn == logs.looks(name, lasts[-1])
        assert shown["difference"] == difference and difference in (None, *firsts)
        end = max(last, *[one["last"] for one in shown_struck], 0)
        if end <= room // CELL:
            assert firsts == lasts == tuple(range(1, room // CELL + 1)), "a short run has a column for each index"
            continue
        assert lasts[-1] == end
        if focus is not None:
            assert (focus, focus) in ranges(shown)
        elif (len(ends) + 1 + 2 * len(shown_struck)) * FOLDED <= room:
            assert ends - {0} <= set(lasts)
            assert all(one["first"] in firsts and one["last"] in lasts for one in shown_struck)
        assert room - columns[-1]["left"] - columns[-1]["width"] < FOLDED, "the room is used"


def split(entries):
    """Return a run in which all peers share 107 entries. Then a has 6 of term 1, and b and c have ``entries`` of term
    2.
    """
    story = Story("abc").everybody(1, "a").put("a", 1, *[(1, "write")] * 113).committed(107, "a")
    for name in "bc":
        story.put(name, 1, *[(1, "write")] * 107, *[(2, "write")] * entries).committed(107 + entries, name)
    return story.at(1)


def test_columns_of_diverged_logs_stay_in_place_as_new_entries_arrive():
    for entries in range(54, 60):
        last = 107 + entries
        story = split(entries).put("b", last + 1, *[(2, "write")] * (entries % 3))  # c has not got these yet
        last += entries % 3
        [shown] = page_of(story, ([], 400, None))
        newest = [(index, index) for index in range(last - 2, last + 1)]
        conflicting = [(index, index) for index in range(108, 114)]
        assert ranges(shown) == [(1, 107), *conflicting, (114, last - 3), *newest]


def test_logs_panel_starts_a_new_column_after_the_commit_index_and_at_a_new_term():
    story = split(100).put("b", 208, *[(3, "write")] * 100).put("c", 208, *[(3, "write")] * 100).committed(250, "bc")
    [shown] = page_of(story, ([], 530, None))
    assert ranges(shown)[7:10] == [(114, 207), (208, 250), (251, 304)]


@pytest.mark.parametrize("count", range(1, 7))
def test_discarded_entries_get_their_own_columns_before_the_newest_entries(count):
    story = Story("ab").put("a", 1, *[(1, "write")] * 90).put("b", 1, *[(1, "write")] * 90).at(1)
    [shown] = page_of(story, ([{"first": 40, "last": 39 + count}], 2 * FOLDED + count * CELL, None))
    assert ranges(shown) == [(1, 39), *[(index, index) for index in range(40, 40 + count)], (40 + count, 90)]


@pytest.mark.parametrize("seed", range(5))
def test_terms_are_labelled_if_another_term_in_any_log_has_the_same_one_of_the_five_colours(seed):
    terms, story = Random(seed).sample(range(1, 13), 4), Story("ab")
    for name, own in ("a", terms[:2]), ("b", terms[2:]):
        story.put(name, 1, *[(term, "write") for term in sorted(own)])
    [shown] = page_of(story.at(1), ([], 400, None))
    alike = [(one, other) for one, other in combinations(terms, 2) if one % 5 == other % 5]
    assert set(shown["labelledTerms"]) == {term for pair in alike for term in pair}


@pytest.mark.parametrize("count", [3, 500])
def test_logs_panel_shows_bonded_quorum_logs_as_diverged_if_equal_entries_have_different_leaders(count):
    story = Story("ab")
    for name in "ab":
        story.put(name, 1, *[(Stamp(1, "a"), "x")] * 4, *[(Stamp(2, name), "x")] * count)
    assert page_of(story.at(1), ([], 400, None))[0]["difference"] == 5


def test_logs_differ_where_entries_of_one_term_have_different_commands():
    story = Story("ab").put("a", 1, (1, "x"), (1, "y")).put("b", 1, (1, "x"), (1, "z")).at(1)
    assert page_of(story, ([], 400, None))[0]["difference"] == 2


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("kind", "seed"), [("snapshots", 0), ("bonded", 2), ("given", 0)])
def test_terms_in_the_page_data_match_the_live_logs(kind, seed, monkeypatch):
    timeline, live = played(kind, seed)
    monkeypatch.setattr(json_data, "ROWS", 200)
    for name, peer in Page(json_data.whole_run(timeline)).peers.items():
        for index, term, leader in live.logs[name]:
            begun = [(known, *more) for first, known, *more in peer["terms"] if first <= index]
            known, *more = begun[-1] if begun else (None,)
            if known is None:
                assert index <= peer["base"], "only a snapshot hides terms"
            else:
                assert (known, "".join(filter(None, more))) == (term, leader)


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", range(12))
def test_equal_logs_share_a_row_in_groups_of_more_than_nine_peers(seed):
    rng = Random(seed)
    leader, *followers = names = [f"p{number:02}" for number in range([9, 10, 25, 40][seed % 4])]
    story, truth = Story(names).everybody(1, leader), {}
    logs = [((1, "x"), (1, "y")), ((1, "x"), (1, "z")), ((1, "x"), (2, "y")), ((1, "x"),), ((1, "w"),)]
    for name in names:
        log, committed, is_down = rng.choice(logs), rng.randint(0, 1), name in followers and rng.random() < 0.2
        story.put(name, 1, *log).committed(committed, [name])
        if is_down:
            story.state(name, "down", 1)
        truth[name] = name if name == leader or len(names) <= 9 else (log, "down" if is_down else committed)
    (shown,) = page_of(story.at(1), ([], 480, None))
    expected = {tuple(name for name in names if truth[name] == one) for one in truth.values()}
    assert [tuple(row["names"]) for row in shown["rows"]] == sorted(expected)


def test_followers_that_keep_up_with_a_busy_client_share_a_row_showing_their_shortest_log():
    story = Story("abcdefghijkl").everybody(1, "a")
    for name in "abcdefghijkl":
        story.put(name, 1, *[(1, "write")] * (2 if name in "ef" else 3))
    (shown,) = page_of(story.committed(1, "abcdefghij").at(1), ([], 480, None))
    assert [(row["name"], row["last"]) for row in shown["busyRows"]] == [("a", 3), ("9 peers", 2), ("k, l", 3)]


@pytest.mark.parametrize("count", [2, 3])
def test_a_short_log_of_long_commands_is_not_folded(count):
    story = Story("ab").put("a", 1, *[(1, "x")] * count).at(1)
    asked = [[[], {"room": room, "cell": 120, "folded": FOLDED}, None] for room in (100, 150, 230)]
    for shown in Page({**json_data.whole_run(story.timeline), "logs": asked}).logs:
        assert ranges(shown) == [(index, index) for index in range(1, count + 1)]


def answers_of_page(key, questions):
    return getattr(Page({**json_data.whole_run(Story("a").at(1).timeline), key: questions}), key)


def test_shortened_commands_keep_the_character_in_which_they_differ():
    rng, questions = Random(0), []
    for _ in range(200):
        start, end = ("".join(rng.choices("abc", k=rng.randrange(20))) for _ in range(2))
        one, other, most = f"{start}1{end}", f"{start}2{end}", rng.randint(3, 25)
        questions += [(one, [one, other, None], most), (other, [one, other], most)]
    for (text, _, most), shown in zip(questions, answers_of_page("unlike", questions)):
        assert len(shown) <= most and shown.strip("…") in text and set(shown) & set("12") == set(text) & set("12")


def test_logs_panel_reports_a_duplicated_write_only_if_it_has_the_commands_of_both_entries():
    known, other = ({"base": 0, "entries": [[term, "+3"]], "last": 1} for term in (1, 2))
    too_old, empty = {"base": 1, "entries": [[2, "+3"]], "last": 2}, {"base": 0, "entries": [], "last": 0}
    questions = [([known, other, empty], 1), ([known, too_old], 1), ([too_old, known], 1)]
    assert answers_of_page("twice", questions) == ["+3", "", ""]
