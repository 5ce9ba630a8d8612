"""Tests that the choosers of lessons 9 and 14 are true for every setting of their buttons.

The expected answers come from trying all sets of servers, and from real clusters. The tests read the drawn shapes as
well as the picture's text.
"""

import re
from itertools import combinations, product
from math import ceil, dist
from random import Random

import pytest

from groupkit import Cluster
from groupkit.pictures.shapes import Area, Line
from groupkit_lessons import changing_the_members
from groupkit_lessons.majorities import MajorityChooser, disjoint_majorities
from groupkit_lessons.quorum_chooser import CELL, GRID_LEFT, GRID_TOP, QuorumChooser
from groupkit_widgets import exports
from tests.helpers import virtual
from tests.notebooks.drawn import VIEW, assert_text_fits, displayed_outputs, labels_of  # noqa: F401
from tests.notebooks.statements.common import READ, answer, variant
from tests.notebooks.student import lesson, says
from tests.seeds import seeds

pytestmark = pytest.mark.further

SERVERS = "abcde"


def subsets_of(names):
    return [set(subset) for size in range(len(names) + 1) for subset in combinations(sorted(names), size)]


QUORUMS = subsets_of(SERVERS)[1:]
CAN_MISS = {(len(read), len(write)) for read, write in product(QUORUMS, repeat=2) if read.isdisjoint(write)}


def buttons_of(chooser):
    """Returns each row's buttons by their option, as the page has them."""
    rows = [row.children[1].children for row in chooser._box.children[1 : 1 + len(chooser._rows)]]
    return [{button.description[2:]: button for button in row} for row in rows]


def ticked(buttons):
    assert all((button.description[0] in "☑●") == bool(button.button_style) for button in buttons.values())
    return {option for option, button in buttons.items() if button.button_style}


def click_until(chooser, *selections):
    """Clicks until the first rows have these selections, and returns the text of the picture."""
    for buttons, wanted in zip(buttons_of(chooser), selections):
        for option in sorted(ticked(buttons) ^ set(wanted)):
            buttons[option].click()
    assert chooser._box.children[0].value == chooser.picture().html
    return chooser.picture().text


def picture_with(chooser, *selections):
    """Like ``click_until``, but quicker, because it does not redraw the widgets. Returns the picture."""
    for row, wanted in zip(chooser._rows, selections):
        row.selected = wanted
    return chooser.picture()


def drawn_sets(shapes):
    """Returns the text on each server, the servers to which a line leads from above and from below, and crossed ones.

    Asserts that exactly the same servers are coloured on that side, and that only those in both sets are emphasised.
    """
    labels = {label.text[0]: label for label in labels_of(shapes) if re.fullmatch(r"[a-e](: \d)?", label.text)}
    row_y = labels["a"].y + 1

    def nearest(point):
        return min(labels, key=lambda name: dist((labels[name].x, row_y), point))

    lines = [shape for shape in shapes if isinstance(shape, Line)]
    links = [line.points for line in lines if line.colour.startswith("leader")]
    above, below = ({nearest(end) for start, *_, end in links if side * (start[1] - row_y) > 0} for side in (-1, 1))
    halves = [shape.points for shape in shapes if isinstance(shape, Area) and shape.colour.startswith("term")]
    coloured = {(nearest(points[2]), points[2][1] < row_y) for points in halves}
    assert coloured == {(name, True) for name in above} | {(name, False) for name in below}
    assert {nearest(line.points[0]) for line in lines if line.colour == "ink"} == above & below
    crossed = {nearest(line.points[0]) for line in lines if line.colour == "amber"}
    return [label.text for label in labels.values()], above, below, crossed


@pytest.mark.parametrize("chooser", [QuorumChooser, lambda: MajorityChooser("joint")])
@pytest.mark.parametrize("is_batch", [False, True])
def test_chooser_is_saved_with_an_image_and_exported_without_its_buttons(chooser, is_batch, displayed, monkeypatch):
    monkeypatch.setattr(exports, "in_document_cell", lambda: is_batch)
    chooser().show()
    ((output, _),) = displayed
    assert set(output) == {"text/plain", "text/html", "image/png" if is_batch else VIEW}


# -- lesson 9


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("crashed", subsets_of(SERVERS), ids=lambda crashed: "".join(sorted(crashed)))
def test_quorums_are_drawn_and_described_truly_for_every_choice(crashed):
    chooser, running, missed = QuorumChooser(), set(SERVERS) - crashed, set()
    for write, read in product(subsets_of(SERVERS), repeat=2):
        picture_with(chooser, write, read, crashed)
        chooser.on_change(chooser._read)
        picture = chooser.picture()
        copies = {name: 7 * (name in write) for name in SERVERS}
        assert drawn_sets(picture.shapes) == ([f"{name}: {copies[name]}" for name in SERVERS], write, read, crashed)
        assert_text_fits(picture)
        text = " ".join(label.text for label in labels_of(picture.shapes))
        assert f"write: W = {len(write)}" in text and f"read: R = {len(read)}" in text and "R + W" not in text
        assert ("Choose at least one" in text) == (not (read and write))
        if read and write:
            result = max(copies[name] for name in read) if read <= running else None
            assert [words in text for words in ("returns 0", "finds the 7", "cannot finish")] == [
                result == expected for expected in (0, 7, None)
            ]
            missed |= {(len(read), len(write))} if result == 0 else set()
            can_miss = (len(read), len(write)) in missed
            assert ("can miss each other" in text) == can_miss
            assert ("✓ Quorums" in text) == ((len(read), len(write)) not in CAN_MISS)
            assert ("only by luck" in text) == (can_miss and result == 7)
            assert ("may be wrong" in text) == (can_miss and "can still finish" in text)


@virtual
async def test_real_servers_stop_reading_and_writing_after_as_many_crashes_as_the_picture_says():
    chooser = QuorumChooser()
    for r, w in product(range(1, 6), repeat=2):
        async with Cluster(5, node=variant(lesson(9)["Quorum"], R=r, W=w)) as cluster:
            for count, name in enumerate("bcde", start=1):
                cluster.kill(name)
                reads, writes = [await answer(cluster["a"], call) is not None for call in (READ, ("write", 7))]
                text = picture_with(chooser, {*SERVERS[:w]}, {*SERVERS[:r]}, {*"bcde"[:count]}).text
                assert ("Reads stop. So do writes, because a write first collects" in text) == (not reads)
                assert ("New writes stop" in text) == (reads and not writes)
                assert ("can still finish" in text) == writes


@pytest.mark.parametrize("seed", seeds(3))
def test_buttons_and_grid_follow_any_series_of_clicks(seed):
    chooser, random = QuorumChooser(), Random(seed)
    rows, selections, tried = buttons_of(chooser), [{"a", "b"}, {"b", "c"}, set()], {(2, 2)}
    missed = set()
    for _ in range(60):
        row, name = random.randrange(3), random.choice(SERVERS)
        rows[row][name].click()
        selections[row] ^= {name}
        write, read, crashed = selections
        missed |= {(len(read), len(write))} if read and write and not read & (write | crashed) else set()
        tried |= {(len(read), len(write))} if read and write else set()

        shapes = chooser.picture().shapes
        assert [*map(ticked, rows)] == selections == [*drawn_sets(shapes)[1:]]
        marks = [label for label in labels_of(shapes) if label.text in ("✓", "✗", "?")]
        grid = {((mark.x - GRID_LEFT) / CELL + 0.5, (mark.y - GRID_TOP) / CELL + 0.5): mark.text for mark in marks}
        assert grid == {sizes: "✗" if sizes in missed else "?" if sizes in CAN_MISS else "✓" for sizes in tried}
        cells = [shape.points[0] for shape in shapes if isinstance(shape, Area) and shape.colour == "accent"]
        current = [(ceil((x - GRID_LEFT) / CELL), ceil((y - GRID_TOP) / CELL)) for x, y in cells]
        assert current == ([(len(read), len(write))] if read and write else [])


def test_tasks_are_solved_in_order_and_only_by_what_they_ask_for():
    chooser = QuorumChooser()
    assert "Task 1" in click_until(chooser, "abcd", "bc"), "safe sizes do not solve the first task"
    assert "Task 1" in click_until(chooser, "abcd", "bc", "c")
    assert "Task 1" in click_until(chooser, "ab", "c"), "a read that cannot finish has missed nothing"
    assert "Task 2" in click_until(chooser, "ab", "c", "")
    assert "Task 2" in click_until(chooser, "ab", "abc")
    assert "Task 3" in click_until(chooser, "ab", "abcd", "de")
    assert "Task 3" in click_until(chooser, "ab", "abc"), "these sizes survive, but can miss each other"
    assert "Task 3" in click_until(chooser, "ab", "abc", "e")
    assert "Task 3" in click_until(chooser, "abc")
    assert "solved all three" in click_until(chooser, "abc", "abc", "de")
    assert "Task 3" in click_until(chooser, "abc", "abd", "de"), "this read cannot finish"
    assert "miss each other" not in QuorumChooser().picture().text


def test_only_two_majorities_solve_the_third_task():
    says(9, "Only R = W = 3 solves the third task")
    chooser, solutions = QuorumChooser(), set()
    for r, w, crashes in product(range(6), repeat=3):
        chooser._solved = 2
        picture_with(chooser, {*SERVERS[:w]}, {*SERVERS[:r]}, {*SERVERS[::-1][:crashes]})
        chooser.on_change(chooser._crashed)
        solutions |= {(r, w, crashes)} if "solved all three" in chooser.picture().text else set()
    assert solutions == {(3, 3, 2)}


# -- lesson 14


def is_majority(peers, voters):
    return len(peers & {*voters}) > len({*voters} - peers)


@pytest.mark.parametrize(
    "game, change, old, new, can_miss",
    [
        ("direct", "add d", "abc", "abcd", False),
        ("direct", "add d and e", "abc", "abcde", True),
        ("direct", "replace c with d", "abc", "abd", True),
        ("joint", "1: old list to both", "abc", "abc abcde", False),
        ("joint", "2: both to new list", "abc abcde", "abcde", False),
        ("two leaders", None, "abcde", "bcd", True),
    ],
)
def test_majorities_are_drawn_and_judged_truly_for_every_choice(game, change, old, new, can_miss):
    chooser, voters = MajorityChooser(game), [{*old} - {" "}, {*new} - {" "}]
    if change:
        buttons_of(chooser)[2][change].click()
        assert ticked(buttons_of(chooser)[2]) == {change}
    assert len(buttons_of(chooser)) == (3 if change else 2)
    assert "These majorities share" in chooser.picture().text
    assert [{name for name, one in row.items() if not one.disabled} for row in buttons_of(chooser)[:2]] == voters

    has_missed = False
    for first, second in product(*map(subsets_of, voters)):
        picture = picture_with(chooser, first, second)
        chooser.on_change(chooser._rows[0])
        assert drawn_sets(picture.shapes) == (sorted(voters[0] | voters[1]), first, second, set())
        assert_text_fits(picture)
        needed = [*product([first], old.split()), *product([second], new.split())]
        are_majorities = all(is_majority(peers, one) for peers, one in needed)
        assert ("needs" in picture.text) != are_majorities
        assert ("majorities share" in picture.text) == (are_majorities and bool(first & second))
        misses = are_majorities and first.isdisjoint(second)
        has_missed |= misses
        assert ("Each can elect a leader" in picture.text) == misses
        assert ("✓ Two leaders" in picture.text) == misses
        assert ("Found earlier" in chooser.picture().text) == (has_missed and not misses)
    assert has_missed == can_miss

    chooser._box.children[-1].click()
    assert_text_fits(chooser.picture())
    assert ("✗ It is possible" in chooser.picture().text) == can_miss
    if not can_miss:
        count = re.search(r"✓ It is impossible: (\d) \+ (\d) > (\d)", chooser.picture().text).groups()
        assert count == {"add d": ("2", "3", "4"), "1: old list to both": ("2", "2", "3")}.get(change, ("3", "3", "5"))


def test_found_changes_stay_listed_and_a_click_on_a_peer_without_a_vote_is_ignored():
    chooser = MajorityChooser("direct")
    old, _, changes = buttons_of(chooser)
    old["d"].click()
    assert ticked(old) == {"a", "b"}
    changes["replace c with d"].click()
    assert "The new majority needs 2 of a b d, but has 1." in click_until(chooser, "ac", "b")
    click_until(chooser, "ac", "bd")
    changes["add d and e"].click()
    assert click_until(chooser, "ab", "cde").endswith("✓ Two leaders.")
    assert click_until(chooser, "abc", "cde").endswith("Found earlier: add d and e; replace c with d.")
    assert_text_fits(chooser.picture())
    changes["add d"].click()
    assert chooser.picture().text.endswith("Can you make the majorities miss each other?")


def test_disjoint_majorities_are_found_for_every_change_among_five_peers_that_has_them():
    majorities = {
        frozenset(voters): [one for one in subsets_of(voters) if is_majority(one, voters)] for voters in QUORUMS
    }
    for old, new in product(majorities, repeat=2):
        pairs = [(one, other) for one, other in product(majorities[old], majorities[new]) if one.isdisjoint(other)]
        found = disjoint_majorities({*old}, {*new})
        assert tuple(map(set, found)) in pairs if pairs else found is None


def test_change_that_leaves_no_voter_and_an_unknown_game_are_refused():
    members = changing_the_members.Lesson()
    with pytest.raises(ValueError, match=r"must be a voter before and after a change, not \['a'\] and \[\]"):
        members.reveal_changes("a", {"remove a": ""})
    with pytest.raises(ValueError, match=r"not \[\] and \['f'\]"):
        members.reveal_changes("", {"add f": "f"})
    with pytest.raises(ValueError, match=r"game must be one of \['direct', 'joint', 'two leaders'\], not 'both'"):
        members.choose_majorities("both")
