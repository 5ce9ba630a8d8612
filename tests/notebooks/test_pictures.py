"""Tests that the pictures of lessons 9, 13, 14 and 16 are true, whatever the student chooses.

The expected answers come from trying all sets of servers, from real clusters, and from the recorded DataFrames. Where
possible, a test reads the drawn shapes rather than the picture's text.
"""

from itertools import combinations, pairwise, product
from math import dist
from random import Random

import pytest

from groupkit import Cluster, NodeFailed
from groupkit.exercises import Grade, Part
from groupkit.internal.colours import colour_of_term
from groupkit.pictures.shapes import Area, Label, Line
from groupkit.pictures.svg import text_width
from groupkit_lessons import changing_the_members, live_store, payment_checks, work_that_only_the_leader_does
from groupkit_lessons.base import FOLDED_OUTPUT
from groupkit_lessons.majorities import PANEL_HEIGHT, Change, majorities_picture
from groupkit_lessons.payment_diagram import MAX_STEPS, payment_picture
from groupkit_lessons.picture import WIDTH
from groupkit_lessons.quorum_chooser import QuorumChooser, quorums_picture
from groupkit_widgets import exports, predict
from tests.helpers import virtual
from tests.notebooks.statements.common import answer, variant
from tests.notebooks.student import lesson
from tests.seeds import seeds

pytestmark = pytest.mark.further

VIEW = "application/vnd.jupyter.widget-view+json"


@pytest.fixture
def displayed(monkeypatch):
    """Each output that has been displayed, with the options of that call."""
    outputs = []
    monkeypatch.setattr("IPython.display.display", lambda output, **options: outputs.append((output, options)))
    monkeypatch.setattr(predict, "_guesses", {})
    return outputs


def nonempty_subsets(names):
    return [set(subset) for size in range(1, len(names) + 1) for subset in combinations(names, size)]


def labels_of(shapes):
    return [shape for shape in shapes if isinstance(shape, Label)]


def drawn_sets(shapes):
    """Returns the servers in a row, and those to which a line leads from above and from below.

    Asserts that exactly the same servers are coloured on that side, and that only those in both sets are emphasised.
    """
    centres = {label.text: (label.x, label.y + 1) for label in labels_of(shapes) if len(label.text) == 1}
    ((_, row_y), *_) = centres.values()

    def nearest(point):
        return min(centres, key=lambda name: dist(centres[name], point))

    lines = [shape for shape in shapes if isinstance(shape, Line)]
    links = [line.points for line in lines if len(line.points) == 2]
    above, below = ({nearest(end) for start, end in links if side * (start[1] - row_y) > 0} for side in (-1, 1))
    halves = [shape.points for shape in shapes if isinstance(shape, Area) and shape.colour.startswith("term")]
    coloured = {(nearest(points[2]), points[2][1] < row_y) for points in halves}
    assert coloured == {(name, True) for name in above} | {(name, False) for name in below}
    assert {nearest(line.points[0]) for line in lines if line.colour == "ink"} == above & below
    return set(centres), above, below


def assert_text_fits(picture):
    for label in labels_of(picture.shapes):
        width = 0.9 * text_width(label.text, label.size)  # The estimate is generous.
        left = label.x - width * {"left": 0, "center": 0.5, "right": 1}[label.align]
        assert 0 <= left <= WIDTH - width and label.size / 2 <= label.y <= picture.height - label.size / 2, label


# -- lesson 9


@pytest.mark.parametrize("servers", ["abc", "abcd", "abcde"])
def test_quorums_are_drawn_and_described_truly_for_every_choice(servers):
    quorums = nonempty_subsets(servers)
    can_miss = {(len(write), len(read)) for write, read in product(quorums, quorums) if write.isdisjoint(read)}
    for write, read in product(quorums, quorums):
        picture = quorums_picture(servers, write, read)
        assert drawn_sets(picture.shapes) == (set(servers), write, read)
        text = " ".join(label.text for label in labels_of(picture.shapes))
        assert f"write: W = {len(write)}" in text and f"read: R = {len(read)}" in text
        assert ("misses the write" in text) == write.isdisjoint(read) == any(s.colour == "red" for s in picture.shapes)
        assert ("can miss each other" in text) == ((len(write), len(read)) in can_miss)
        assert_text_fits(picture)


@pytest.mark.parametrize("servers", ["abc", "abcd", "abcde"])
@virtual
async def test_real_servers_survive_as_many_crashes_as_the_picture_says(servers):
    for r, w in product(range(1, len(servers) + 1), repeat=2):
        async with Cluster(len(servers), node=variant(lesson(9)["Quorum"], R=r, W=w)) as cluster:
            survived = 0
            for name in servers[1:]:
                cluster.kill(name)
                survived += await answer(cluster["a"], ("write", 7)) == "ok"
        expected = f"survive {survived} crashed" if survived else "A single crash stops all writes"
        assert expected in quorums_picture(servers, set(servers[:w]), set(servers[:r])).text


@pytest.mark.parametrize("seed", seeds(3))
def test_buttons_and_picture_follow_any_series_of_clicks(seed, displayed):
    QuorumChooser().show()
    ((output, _),) = displayed
    chooser, random = QuorumChooser(), Random(seed)
    image, *rows = chooser._box.children
    assert VIEW in output and output["text/html"] == image.value
    buttons = [row.children[1:] for row in rows]
    servers, quorums = "abc", [{"a", "b"}, {"c"}]
    for _ in range(60):
        row = random.randrange(3)
        button = random.choice(buttons[row])
        button.click()
        name = button.description[2:]
        if row == 2:
            servers = "abcde"[: int(name)]
            quorums = [quorum & set(servers) or {servers[-1]} for quorum in quorums]
        elif name in servers:
            quorums[row] = quorums[row] ^ {name} or quorums[row]

        selected = [{one.description[2:] for one in row if one.description[0] in "☑●"} for row in buttons]
        assert selected == [*quorums, {str(len(servers))}]
        assert all((one.description[0] in "☑●") == bool(one.button_style) for row in buttons for one in row)
        assert "".join(one.description[2:] for one in buttons[0] if one.layout.display != "none") == servers
        assert image.value == quorums_picture(servers, *quorums).html


def test_export_gets_an_image_of_the_quorums_instead_of_the_buttons(displayed, monkeypatch):
    monkeypatch.setattr(exports, "in_document_cell", lambda: True)
    QuorumChooser().show()
    ((output, _),) = displayed
    assert set(output) == {"text/plain", "text/html", "image/png"}


# -- lesson 14


def majorities_of(voters):
    return [subset for subset in nonempty_subsets(voters) if len(subset) - 1 <= len(voters) / 2 < len(subset)]


def test_drawn_majorities_overlap_as_little_as_any_for_every_change_among_five_peers():
    for old, new in product(nonempty_subsets("abcde"), repeat=2):
        picture = majorities_picture({"change": Change.of(old, new)})
        peers, first, second = drawn_sets(picture.shapes)
        assert peers == old | new and first in majorities_of(old) and second in majorities_of(new)
        least = min(len(one & other) for one, other in product(majorities_of(old), majorities_of(new)))
        assert len(first & second) == least
        assert ("must overlap" if least else "no overlap") in [label.text for label in labels_of(picture.shapes)]


@pytest.mark.parametrize("before", ["ab", "abc", "abcx", "abcd", "abcxy", "abcuvwxyz"])
def test_each_change_has_its_own_panel_and_the_disjoint_majorities_are_returned(before, displayed):
    changes = {"add d": before + "d", "add d and e": before + "de", "replace c with d": before.replace("c", "d")}
    members = changing_the_members.Lesson()
    disjoint = members.find_disjoint(before, changes)
    for name, after in changes.items():
        pairs = [pair for pair in product(majorities_of(before), majorities_of({*after})) if not pair[0] & pair[1]]
        assert tuple(map(set, disjoint[name])) in pairs if pairs else name not in disjoint

    picture = majorities_picture(changing_the_members.changes_of(before, changes))
    assert_text_fits(picture)
    titles = [(label.x, label.y) for label in labels_of(picture.shapes) if label.text in changes]
    assert all(dist(*pair) >= PANEL_HEIGHT for pair in combinations(titles, 2)) and len(titles) == 3
    assert picture.text.count("share nobody") == len(disjoint)

    members.draw_majorities(before, changes)
    members.guess_changes.children[1].children[0].click()
    members.draw_majorities(before, changes)
    (skipped, _), (answered, _) = displayed
    assert FOLDED_OUTPUT in skipped["text/html"] and answered == picture._repr_mimebundle_()


def test_change_that_leaves_no_voter_is_refused():
    with pytest.raises(ValueError, match=r"at least one voter before and after a change, not 'c' and ''"):
        Change.of("c", "")


# -- lesson 13


@pytest.mark.parametrize("kind", ["Store", "MyStore"])
@pytest.mark.parametrize("seed", seeds(3))
def test_store_is_redrawn_truly_after_each_write(seed, kind, displayed, monkeypatch):
    pictures, draw = [], live_store.store_picture
    monkeypatch.setattr(live_store, "store_picture", lambda reports: pictures.append(draw(reports)) or pictures[-1])
    random, store = Random(seed), lesson(13)[kind]()
    shown = work_that_only_the_leader_does.Lesson().show_store(store)
    terms, tiles, late_fate = [], [], "stale" if kind == "Store" else "refused"
    for count in range(1, 15):
        term = max(1, count // 3 + random.randint(-1, 1))
        shown.write("abc"[term % 3], term)
        terms.append(term)
        tiles.append(["abc"[term % 3], f"term {term}", *[late_fate] * (term < max(terms))])

        picture, (peer, held) = pictures[-1], store.writes[-1]
        _, card, news, caption, *row = [label.text for label in labels_of(picture.shapes)]
        assert card == f"the report of {peer}, from term {held}" and shown.writes == store.writes
        assert row == [text for tile in tiles[-10:] for text in tile]
        late = sum(len(tile) == 3 for tile in tiles)
        assert f"Received: {count}." in caption and f"{late_fate.title()}: {late}." in caption
        assert ("The last 10" in caption) == (count > 10) and bool(news) == (term < max(terms))
        assert ("Stale!" in news) == (held < max(terms))
        red_borders = [shape for shape in picture.shapes if isinstance(shape, Line) and shape.colour == "red"]
        assert len(red_borders) == row.count("stale") + (held < max(terms)), "a stale report is red, also on the card"
        colours = [shape.colour for shape in picture.shapes if isinstance(shape, Area)]
        assert colours == [*map(colour_of_term, [held, *terms[-10:]])]
        assert_text_fits(picture)
    assert [output for output, _ in displayed] == [picture.output() for picture in pictures]
    assert [options["update"] for _, options in displayed] == [False] + [True] * 14
    assert len({options["display_id"] for _, options in displayed}) == 1


def test_stale_report_is_said_to_overwrite_only_the_report_that_the_store_held(displayed):
    store = live_store.LiveStore(lesson(13)["Store"]())
    for peer, term in ("c", 3), ("a", 1), ("b", 2):
        store.write(peer, term)
    overwritten = [output["text/plain"].partition("overwritten the report from ")[2][:6] for output, _ in displayed]
    assert overwritten == ["", "", "term 3", "term 1"]


@pytest.mark.parametrize("is_answered", [False, True])
def test_store_is_folded_only_if_it_answers_a_skipped_question(is_answered, displayed):
    job = work_that_only_the_leader_does.Lesson()
    if is_answered:
        job.guess_stale.children[1].children[0].click()
    job.show_store(lesson(13)["Store"](), answers=job.guess_stale).write("a", 1)
    assert [FOLDED_OUTPUT in output["text/html"] for output, _ in displayed] == [not is_answered] * 2


# -- lesson 16


async def payment(boss, seed):
    """Returns a payment with a random loss, and a crash and a restart of the coordinator."""
    random, worker = Random(seed), lesson(16)["Worker"]
    async with Cluster({"a": worker, "b": worker, "boss": boss}, latency=(0.05, 0.1), seed=seed) as cluster:
        lost = random.choice(["prepare", "vote", "decided"]), random.choice(["a", "b", "boss"])
        cluster.drop(lambda message: (message.kind, message.dst) == lost)
        cluster["boss"].request(random.choice([[], ["a"]]))
        await cluster.clock.advance(random.uniform(0, 0.3))
        cluster.kill("boss")
        await cluster.clock.advance(random.choice([0.001, 3]))
        cluster.restart("boss")
        await cluster.clock.advance(5)
        return cluster.timeline.until(cluster.clock.now), {peer.id: peer.node.decision for peer in cluster}


def arrows_in(text):
    """Yields the sender, the receiver and the label of each arrow that a diagram's text lists."""
    for line in text.splitlines()[1:]:
        ends, _, label = line.partition(". ")[2].split("; ")[0].partition(": ")
        sender, _, receivers = ends.partition(" to ")
        yield from ((sender, receiver, label) for receiver in receivers.split(" and ") if receivers)


@pytest.mark.parametrize("seed", seeds(25))
@virtual
async def test_diagram_has_each_message_decision_and_crash_of_a_payment_in_order(seed):
    run, decisions = await payment(lesson(16)["MyRestartedCoordinator"], seed)
    picture, messages = payment_picture(run), run.messages()
    arrows = [*arrows_in(picture.text)]
    delivered = messages.query("fate == 'delivered'").sort_values("arrived")
    for expected, is_lost in (delivered, False), (messages.drop(delivered.index), True):
        drawn = [(src, dst, label.partition("(")[0]) for src, dst, label in arrows if ("– lost" in label) == is_lost]
        assert drawn == [*zip(expected["src"], expected["dst"], expected["kind"])]

    crash, restart = run.faults().query("verb in ['kill', 'restart']")["time"]
    before, _, after = picture.text.partition("boss: crashes")
    assert sum("– lost" not in label for *_, label in arrows_in(before)) == sum(delivered["arrived"] < crash)
    outlived = delivered.query(f"src == 'boss' and sent < {crash} < arrived")
    assert sum("sent before the crash" in label for *_, label in arrows) == len(outlived)
    assert "boss: restarts" in after and ("boss: restarts (" in after) == (restart - crash > 1)
    for peer, decision in decisions.items():
        assert picture.text.count(f"{peer}: decision=") == (decision is not None)
        assert (f"{peer}: decision={decision!r}" in picture.text) == (decision is not None)
    assert [label.text for label in labels_of(picture.shapes)[:3]] == ["boss", "a", "b"]
    assert_text_fits(picture)


@virtual
async def test_diagram_leaves_out_the_middle_of_a_run_with_endless_retries():
    names = lesson(16)
    cluster = Cluster({"boss": names["Answering"], "a": names["Asking"]}, latency=0.1)
    cluster["boss"].request([])
    cluster.at(0.15, "kill", "boss")
    await cluster.clock.advance(60)
    lines = payment_picture(cluster.timeline).text.splitlines()[1:]
    numbers = [int(line.partition(".")[0]) for line in lines if line[0].isdigit()]
    ((last_shown, next_shown),) = [pair for pair in pairwise(numbers) if pair[1] > pair[0] + 1]
    assert len(numbers) == MAX_STEPS and f"steps {last_shown + 1} to {next_shown - 1} are left out" in lines[last_shown]
    assert "ask() – lost (2 s later)" in lines[-2]


@virtual
async def test_diagram_shows_the_crash_of_a_coordinator_that_has_raised_an_exception():
    boss = variant(lesson(16)["Coordinator"], on_vote=lambda self, sender, vote: 1 / 0)
    cluster = Cluster({"boss": boss, "a": lesson(16)["Worker"]})
    cluster["boss"].request([])
    with pytest.raises(NodeFailed):
        await cluster.clock.advance(1)
    assert payment_picture(cluster.timeline).text.endswith("a to boss: vote(vote='yes')\n4. boss: crashes")


@pytest.mark.parametrize(
    "on_start, hint",
    [
        (lambda self: None, "sent nothing"),
        (lambda self: self.asked and self.broadcast("decided", decision="abort"), "without storing"),
        (lambda self: self.asked and self.decide("abort"), "Send it again"),
    ],
)
@virtual
async def test_rejected_restart_gets_only_the_hints_that_apply_and_then_a_diagram(on_start, hint, displayed, capsys):
    names = lesson(16)
    await names["lesson"].check_restart(variant(names["Coordinator"], on_start=on_start), names["Worker"])
    printed, ((picture, _),) = capsys.readouterr().out, displayed
    assert hint in printed and "has gone down" not in printed and printed.endswith("\nNot yet (see above)\n")
    assert "2. boss to a and b: prepare" in picture.text, "a broadcast is a single arrow"


@virtual
async def test_diagram_is_that_of_the_first_part_that_the_grader_has_failed():
    names = lesson(16)
    cluster = Cluster({"boss": names["Coordinator"], "a": names["Worker"]})
    parts = (
        Part("one", True, ""),
        Part("two", False, "It is wrong.\nThe run: any.", cluster),
        Part("three", False, "No."),
    )
    failure = payment_checks.failure_in(Grade("two_phase_commit", parts))
    assert failure.verdict == "Not yet: It is wrong." and failure.run.recorder is cluster.recorder
    assert payment_checks.failure_in(Grade("two_phase_commit", parts[2:])) == ("Not yet: No.", None)
    assert payment_checks.failure_in(Grade("two_phase_commit", parts[:1])) is None
    assert "all peers share votes" in payment_checks.failure_in(Grade("any", parts[:1], shared="votes")).verdict
