"""Tests of the sequence diagram that ``explore`` and ``Stepping`` draw.

Its rows and arrows are compared with the nodes and messages of a run with the same steps. Other tests check that the
labels fit and do not overlap.
"""

import re
from base64 import b64decode
from collections import Counter, deque
from copy import deepcopy
from dataclasses import dataclass, field
from html import unescape
from io import StringIO
from itertools import combinations
from random import Random
from xml.etree import ElementTree

import matplotlib.pyplot as plt
import pytest

from groupkit import Node, Rules, Stepping, explore
from groupkit.experiments.explore.sequence.layout import WIDTH, Layout
from groupkit.experiments.explore.sequence.rows import Arrow, Words
from groupkit.internal.colours import DARK
from groupkit.pictures.shapes import BOLD, Label, Line
from groupkit.pictures.svg import text_width

pytestmark = pytest.mark.further

HOSTILE = "$x^$ <b>&amp;</b> \x00\n"


@pytest.fixture(autouse=True)
def _figures_are_closed():
    yield
    plt.close("all")


class Gossip(Node):
    """No two of its messages are equal, so a test can tell them apart."""

    durable = ("sent",)

    def __init__(self):
        self.sent, self.heard, self.coin = 0, [], None

    def on_start(self):
        self.tell(self.others[:1])
        self.after(1, self.toss)

    def tell(self, peers):
        self.sent += 1
        self.send(peers, "news", number=f"{self.id}{self.sent}")

    def toss(self):
        self.coin = self.random.choice((0, 1))
        self.tell(self.others)

    def on_client_request(self, request, value):
        self.answer(request, self.sent)
        self.tell(self.others[-2:])

    def on_news(self, sender, number):
        self.heard.append(number)
        if len(self.heard) % 2:
            self.tell([sender])


class Election(Node):
    shows = ("leads",)

    def __init__(self):
        self.vote, self.votes, self.leads, self.asked = None, set(), False, False

    def on_client_request(self, request, value):
        self.asked = True
        self.send(self.peers, "candidate")

    def on_candidate(self, sender):
        if self.vote is None:
            self.vote = sender
            self.send(sender, "vote")

    def on_vote(self, sender):
        self.votes.add(sender)
        self.leads = 2 * len(self.votes) > len(self.peers)


def one_leader(nodes):
    return sum(node.leads for node in nodes) <= 1


def two_leaders():
    return explore(Election, invariants=[one_leader], requests={"a": 1, "b": 2}, crashes=1, progress=False)


def walk(seed, peers=3, steps=14):
    """Returns a ``Stepping`` after random steps, and its nodes at the start and after each step."""
    random = Random(seed)
    first = peers[0] if isinstance(peers, list) else "a"
    limits = {"losses": 2, "duplicates": 2, "crashes": 2, "timers": 2, "ordered": bool(seed % 2)}
    play = Stepping(Gossip, peers, requests={first: HOSTILE * random.choice((1, 30))}, **limits)
    seen = [play.nodes]
    while len(play.steps) < steps and play.choices:
        play.take(random.choice(play.choices))
        seen.append(play.nodes)
    return play, seen


def image_of(shown):
    """Returns the alt text of the image in a cell's output, and the texts in that image."""
    alt, data = re.search(r'<img alt="(.*?)".* src=".*?base64,(.*?)"', shown._repr_html_(), re.DOTALL).groups()
    image = ElementTree.fromstring(b64decode(data))
    return unescape(alt), [text.text for text in image.iter("{http://www.w3.org/2000/svg}text")]


@pytest.mark.parametrize("seed", range(12))
def test_sequence_diagram_rows_show_changed_attributes_and_what_a_crash_erased(seed):
    play, seen = walk(seed)
    diagram, _ = play._diagram()
    assert [row.number for row in diagram.rows[1:]] == list(range(1, len(play.steps) + 1))
    for row, step, before, after in zip(diagram.rows[1:], play.steps, seen, seen[1:]):
        expected = set()
        for old, new in zip(before, after):
            for name in ("sent", "heard", "coin"):
                if getattr(old, name) != getattr(new, name):
                    was = f" (was {getattr(old, name)!r})" if "crashes" in step else ""
                    expected.add((new.id, f"{name}={getattr(new, name)!r}{was}"))
        values = [part for part in row.parts if isinstance(part, Words) and part.style == "values"]
        assert {(part.peer, text) for part in values for text in part.texts} == expected
        if drawn := re.search(r"; (.) (draws \d)", step):
            assert Words(drawn[1], [drawn[2]], "event") in row.parts
    assert {peer: values["heard"] for peer, values in diagram.last.items()} == {n.id: repr(n.heard) for n in seen[-1]}


@pytest.mark.parametrize("seed", range(12))
def test_sequence_diagram_has_an_arrow_with_the_fate_and_age_of_each_message(seed):
    play, _ = walk(seed)
    sent_in = {}
    for _, time, _, src, dst, message in play.timeline.recorder.messages:
        sent_in.setdefault((src, dst, message.fields["number"]), round(time / 0.0125))
    expected = Counter()
    for number, step in enumerate(play.steps, 1):
        if taken := re.match(r"(.) -> (.): news\(number='(.*)'\)", step):
            expected[number, *taken.groups(), "lost" if "lost" in step else "arrives"] += 1
    taken = {key[1:4] for key in expected}
    expected.update((step, *message, "on its way") for message, step in sent_in.items() if message not in taken)
    first_taken = {key[1:4]: key[0] for key in reversed(expected) if key[4] != "on its way"}
    for message, step in first_taken.items():
        earlier = [other for other, at in first_taken.items() if at < step and other[:2] == message[:2]]
        if step - sent_in[message] >= 4 or any(sent_in[other] > sent_in[message] for other in earlier):
            expected[sent_in[message], *message, "on its way"] += 1

    drawn, copied = Counter(), {}
    for row in play._diagram()[0].rows:
        for arrow in [part for part in row.parts if isinstance(part, Arrow)]:
            for receiver in arrow.receivers:
                message = arrow.sender, receiver, re.match(r"news\(number='(\w+)'\)", arrow.text)[1]
                drawn[row.number, *message, arrow.fate] += 1
            if arrow.fate != "on its way":
                is_late = row.number > sent_in[message] + 1
                age = f"sent in step {sent_in[message]}" if sent_in[message] else "sent at the start"
                age = [f"a copy of step {copied[message]}"] if message in copied else [age] * is_late
                assert re.findall(r"sent [^,]*|a copy[^,]*", arrow.text) == age
                copied[message] = row.number
            elif message in first_taken:
                fate = "be lost" if "lost" in play.steps[first_taken[message] - 1] else "arrive"
                assert arrow.text.endswith(f"will {fate} in step {first_taken[message]}")
    assert drawn == expected


@pytest.mark.parametrize("peers", [2, 5, 6, 25, [f"server-in-frankfurt-{number}" for number in range(9)]], ids=str)
def test_sequence_diagram_labels_stay_inside_the_figure_and_do_not_overlap(peers):
    play, _ = walk(3, peers, steps=12)
    layout = Layout(play._diagram()[0], text_width)
    boxes = []
    for text, x, y, _, align, size, bold in [shape for shape in layout.shapes if isinstance(shape, Label)]:
        width = text_width(text, size) * (BOLD if bold else 1)
        left = x - width if align == "right" else x - width / 2
        assert 0 <= left <= left + width <= WIDTH and size / 2 <= y <= layout.height - size / 2
        boxes.append((left, left + width, y, text))
    for (x, top), (other_x, bottom) in [
        line.points for line in layout.shapes if type(line) is Line and line.colour == "faint"
    ]:
        assert x != other_x or not any(left < x < right and top < y < bottom for left, right, y, _ in boxes)
    for (left, right, y, text), (other_left, other_right, other_y, other) in combinations(boxes, 2):
        assert abs(y - other_y) >= 14 or right <= other_left or other_right <= left, (text, other)


def test_long_sequence_diagram_repeats_the_peer_names():
    layout = Layout(walk(1, steps=30)[0]._diagram()[0], text_width)
    heights = [shape.y for shape in layout.shapes if isinstance(shape, Label) and shape.text == "b"]
    assert layout.height > 1000 and max(b - a for a, b in zip([0, *heights], [*heights, layout.height])) < 600


def test_cell_output_shows_the_sequence_diagram_with_the_steps_as_alt_text():
    result = two_leaders()
    alt, texts = image_of(result)
    assert all(f"{number}. {step}" in alt for number, step in enumerate(result.steps, 1))
    assert "<li>" not in result._repr_html_()
    assert {"one_leader does not hold", "crashes and restarts", "vote=None (was 'a')"} <= set(texts)
    assert "candidate() – still on its way to c" in texts
    assert not any("asked" in text for text in texts)  # it is not in ``shows``, and explains nothing

    play = Stepping(result)
    play.redo(99)
    assert image_of(play) == (alt, texts)
    play.undo()
    assert "one_leader does not hold" not in image_of(play)[1]


def test_sequence_diagram_says_after_which_step_an_earlier_violation_occurred():
    play = Stepping(Election, requests={"a": 1}, invariants=[lambda nodes: not nodes["a"].asked])
    play.take("a client", "a -> b")
    assert f"after step 1: {play.violation}" in image_of(play)[1]


def test_sequence_diagram_shows_that_messages_never_reach_a_peer_that_stays_down():
    def a_leader(nodes):
        return any(node.leads for node in nodes)

    play = Stepping(Election, 2, requests={"a": 1}, settled=a_leader, down=1)
    play.take("a client", "b crashes")
    texts = image_of(play)[1]
    assert {"candidate() – never arrives at b", "crashes and stays down", "down"} <= set(texts)
    assert any(text.startswith("a_leader can no longer be reached") for text in texts)


def test_sequence_diagram_shows_responses_prints_and_exceptions_at_their_peer():
    class Desk(Node):
        def on_client_request(self, request, value):
            if value == "now":
                self.refuse(request, "busy")
            else:
                self.later = request
                self.after(1, self.serve)

        def serve(self):
            print("serving")
            self.answer(self.later, 7)
            self.send("b", "done")

        def on_done(self, sender):
            raise KeyError("x")

    play = Stepping(Desk, 2, requests=[("a", "now"), ("a", "later")], timers=1)
    play.take("a client asks a for 'now'", "a client", "the timer", "a -> b")
    words = [(part.peer, *part.texts) for row in play._diagram()[0].rows for part in row.parts if type(part) is Words]
    assert [said for said in words if "=" not in said[1]] == [
        ("a", "request 'now'"),
        ("a", "refuses the client: 'busy'"),
        ("a", "request 'later'"),
        ("a", 'the timer "serve" expires'),
        ("a", "prints: serving"),
        ("a", "answers the client of step 2: 7"),
        ("b", "raises KeyError: 'x'"),
    ]


def test_sequence_diagram_shows_random_draws_and_exceptions_in_on_start():
    class Lucky(Node):
        def on_start(self):
            self.coin = self.random.choice((0, 1))
            self.share = 1 / (1 - self.coin)

    assert "a" in image_of(Stepping(Lucky, 2))[1]
    texts = image_of(explore(Lucky, 2, invariants=[lambda nodes: len(nodes) > 0], progress=False))[1]
    assert {"starts", "draws 1"} <= set(texts) and any(text.startswith("raises ZeroDivision") for text in texts)


def test_sequence_diagram_omits_ignored_attributes_and_keeps_the_change_in_a_long_value():
    class Diary(Node):
        def __init__(self):
            self.pages, self.journal = [0] * 200, []

        def on_client_request(self, request, value):
            self.pages[100] = value
            self.journal.append(value)

    play = Stepping(Diary, 1, requests={"a": 4711}, ignore="journal")
    play.take("a client")
    _, (changed,), _ = play._diagram()[0].rows[1].parts[1]
    assert changed.startswith("pages=[…") and "4711" in changed and len(changed) < 140


def test_sequence_diagram_of_raft_shows_message_kinds_votes_and_responses():
    play = Stepping(rules=Rules().without("pre_vote", "check_quorum"), timers=1, requests=[("a", "x"), ("c", "y")])
    play.take("the election timeout runs out at a", "a -> b", "b -> a", "a client asks a", "a client asks c")
    play.take("a -> b", "a -> b", "b -> a", "b -> a")
    text = " ".join(image_of(play)[1])
    assert "term=1, vote='a'" in text and "append: 1 entry" in text and "the request is lost: c knows no leader" in text
    assert "answers the client of step 4: committed at index 1" in text


@pytest.mark.slow
def test_counterexample_plot_returns_axes_that_can_be_changed_and_saved():
    ax = two_leaders().plot()
    figure = ax.figure
    assert ax is plt.gca() and figure.get_figwidth() * figure.dpi == 750
    ax.set(title="Two leaders", xlabel="peers", xlim=(0, 0.1))
    ax.get_legend().remove()
    figure.set_size_inches(5, 3)
    figure.canvas.draw()
    boxes = [text.get_window_extent() for text in [*ax.texts, ax.title, ax.xaxis.label]]
    assert all(figure.bbox.padded(1).contains(*corner) for box in boxes for corner in box.corners())
    assert not any(one.overlaps(other) for one, other in combinations(boxes, 2))
    figure.savefig(file := StringIO(), format="svg")
    assert "4. b crashes and restarts" in file.getvalue()


@pytest.mark.slow
def test_sequence_diagram_shows_user_text_literally_and_supports_a_dark_style():
    def never(nodes):
        assert not nodes["a"].asked, "$x^$ <b>"

    result = explore(Election, requests={"a": HOSTILE}, invariants=[never], progress=False)
    with plt.style.context("dark_background"):
        ax = result.plot()
        ax.figure.canvas.draw()
    texts = {text.get_text(): text.get_color() for text in ax.texts}
    assert result.why in image_of(result)[1] and "<b>" not in result._repr_html_()
    assert f"request {HOSTILE!r}" in " ".join(texts) and result.why in texts and texts["a"] == DARK.ink


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"ax": None}, {"start": 0.0, "end": 0.05}, {"around": 0.02}, {"messages": 9}])
def test_counterexample_plot_with_options_draws_the_space_time_diagram(options):
    assert two_leaders().plot(**options).get_xlabel() == "step"


def test_plot_raises_if_the_search_found_no_counterexample():
    with pytest.raises(LookupError, match="there is no counter-example: the verdict is 'holds'"):
        explore(Election, invariants=[one_leader], requests={"a": 1}, progress=False).plot()


class Plain:
    def __init__(self, inner):
        self.inner = inner


class Silent(Plain):
    def __repr__(self):
        return "<Silent>"


@dataclass
class Hiding:
    inner: object = field(repr=False)


def nested(random, leaves, depth=3):
    """Returns a value of random containers and objects. Its ``leaves`` are lists of one item."""
    if not depth:
        leaves.append([0])
        return leaves[-1]
    kind = random.choice((dict, list, tuple, deque, Plain, Silent, Hiding))
    if kind in (Plain, Silent, Hiding):
        return kind(nested(random, leaves, depth - 1))
    parts = [nested(random, leaves, depth - 1) for _ in range(random.choice((1, 3, 7)))]
    return {f"key{number}": part for number, part in enumerate(parts)} if kind is dict else kind(parts)


@pytest.mark.parametrize("seed", [*range(25), *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(25, 150))])
def test_sequence_diagram_shows_each_nested_change_in_its_step_and_in_the_final_state(seed):
    random, leaves = Random(seed), []
    before = deepcopy(after := nested(random, leaves))
    planted = [7001, "page at 0x20", 7002][: min(len(leaves), random.randint(1, 3))]
    for leaf, value in zip(random.sample(leaves, len(planted)), planted):
        leaf[0] = value

    class Holder(Node):
        def __init__(self):
            self.store = deepcopy(before)

        def on_client_request(self, request, value):
            self.store = deepcopy(after)

    play = Stepping(Holder, 2, requests={"a": 1})
    play.take("a client")
    _, head, foot = "".join(image_of(play)[1]).replace(" ", "").split("ab")
    head, step = head.split("request1")
    assert head.startswith("eachpeerhasstore=") and "eachpeer" not in foot
    for value in planted:
        assert step.count(repr(value).replace(" ", "")) == foot.count(repr(value).replace(" ", "")) == 1


def test_sequence_diagram_handles_class_defaults_cycles_and_many_changed_keys():
    class Bank(Node):
        decided = None

        def __init__(self):
            self.accounts, self.ring = dict.fromkeys(range(40), 100), Plain(None)
            self.ring.inner = self.ring

        def on_client_request(self, request, value):
            self.decided = 1
            self.accounts |= dict.fromkeys(range(9), 5) | {20: value}

    play = Stepping(Bank, 7, requests={"a": 1, "b": 2})
    play.take("a client asks a", "a client asks b")
    text = " ".join(image_of(play)[1])
    assert "accounts[7]=5, … more in accounts" in text and "ring=Plain(inner=…)" in text
    assert re.search(r" a: .* b: .* c, d, e, f, g: .*decided=None", text)  # a and b differ in a key that is not listed


def test_last_step_of_a_sequence_diagram_shows_a_changed_attribute_not_selected_for_display():
    play = Stepping(Election, requests={"a": 1})
    play.take("a client")
    assert "asked=True" in " ".join(image_of(play)[1])


@pytest.mark.parametrize("counts", [(1, 1), (2, 0)])
def test_sequence_diagram_distinguishes_an_equal_message_from_a_duplicate(counts):
    class Twice(Node):
        def on_client_request(self, request, value):
            for _ in range(counts[value]):
                self.send("b", "add")

        def on_add(self, sender):
            self.sum = getattr(self, "sum", 0) + 1

    play, add = Stepping(Twice, 2, requests=[("a", 0), ("a", 1)], duplicates=1), "a -> b: add()"
    play.take("a client asks a for 0", "a client", f"{add}, which will arrive again")
    assert "add() – still on its way to b" in image_of(play)[1]
    play.take(add, add)
    labels = [text for text in image_of(play)[1] if "add" in text]
    assert labels[-2:] == ["add() – a copy of step 3", f"add() – sent in step {1 + counts[1]}"]


def test_sequence_diagram_shows_a_property_that_raises_and_uses_light_fills():
    class Last(Election):
        shows = ("lowest",)
        lowest = property(lambda self: min(self.votes))

    result = explore(Last, requests={"a": 1}, invariants=[lambda nodes: not nodes["a"].asked], progress=False)
    assert result.verdict == "gave up" and "The property lowest of a raises ValueError" in result.why
    play = Stepping(Last, requests={"a": 1})
    play.take("a client")
    ax = play.plot()
    assert "lowest=(raises ValueError)" in [text.get_text().rpartition(" has ")[2].split(",")[0] for text in ax.texts]
    assert all(min(patch.get_facecolor()) > 0.7 for patch in ax.patches if patch.get_path().get_extents().width > 20)


def test_sequence_diagram_also_shows_an_overtaken_message_in_the_step_that_sends_it():
    class Relay(Node):
        def on_client_request(self, request, value):
            self.send("b", "put", value=value)

        def on_put(self, sender, value):
            self.value = value

    play = Stepping(Relay, 2, requests=[("a", 1), ("a", "page at 0x20")], ordered=False)
    play.take("a client asks a for 1", "a client", "a -> b: put(value='page", "a -> b")
    assert {"put(value=1) – will arrive in step 4", "request 'page at 0x20'"} <= set(image_of(play)[1])
