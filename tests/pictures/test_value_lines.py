"""Tests the lines of the numbers in ``shows``: on a live page, on a saved page, in static images and in matplotlib."""

import random
from bisect import bisect_right
from decimal import Decimal
from pathlib import Path

import matplotlib.pyplot as plt
import numpy as np
import pytest

from groupkit import Cluster, Node, plot
from groupkit.pictures import static
from groupkit.pictures.figure.value_lane import number_text, value_range, value_shapes
from groupkit.pictures.page import value_data
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.shapes import Scale
from groupkit.timeline.content.role_rows import role_texts
from groupkit.timeline.content.value_lines import (
    ShownNumber,
    ValueLines,
    lines_between,
    numbers_of,
    peer_values,
    texts_of,
)
from groupkit_widgets.dashboard.queries import QUERIES, Query
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import ask_node
from tests.seeds import seeds
from tests.timeline.shown_machines import ShownBank, cause_random_fault, deposit, machine_that_shows, run_of

pytestmark = pytest.mark.further


def page(**request):
    return ask_node(request, Path(__file__).parents[1] / "js" / "value_page.js")


def open_page(cluster):
    writer = FrameWriter(cluster, says=False, messages=False, roles=True)
    page(open=True, message=writer.full(cluster))
    return writer


def assert_lines_equal(drawn, expected):
    """Compares lines with a DataFrame from ``Timeline.values``, at the times of its rows."""
    steps = [bisect_right(drawn["times"], time) - 1 for time in expected.index]
    found = np.array([[drawn["peers"][peer][step] for peer in expected] for step in steps], float)
    assert found == pytest.approx(expected.to_numpy(), nan_ok=True)


def static_shapes(lines):
    time, y = Scale(lines.times[0], lines.times[-1], 0, 600), Scale(*value_range(lines), 200, 0)
    shapes = value_shapes(lines, time, y, lambda text, size: 6 * len(text))
    return [{"kind": type(shape).__name__.lower(), **shape._asdict()} for shape in shapes]


class Ticker(Node):
    shows = ("is_late", "ticks", "parity", "phase")

    def on_start(self):
        self.ticks = -1
        self.tick()

    def tick(self):
        self.ticks += 1
        self.parity = "odd" if self.ticks % 2 else "even"
        self.is_late, self.phase = self.ticks >= 8, "done" if self.ticks >= 16 else None
        self.after(0.25, self.tick)


async def split_bank():
    """Returns a cluster at 20 s. Its total falls to -1.5 at 5 s. At 10 s it falls to -4, except at the isolated c."""
    cluster = Cluster(3, machine=ShownBank, seed=7)
    await cluster.clock.advance(5)
    await cluster["a"].group.execute(("ann", -150))
    await cluster.clock.advance(1)
    cluster.isolate("c")
    await cluster.clock.advance(10 - cluster.clock.now)
    await cluster["a"].group.execute(("bob", -250))
    await cluster.clock.advance(20 - cluster.clock.now)
    return cluster


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_all_lines_equal_the_dataframe_under_random_faults(seed):
    cluster, rng, down = Cluster(3, machine=ShownBank, seed=seed), random.Random(seed), set()
    cluster.client(every=0.3, commands=[deposit(number) for number in range(20)])
    writer = open_page(cluster)
    for _ in range(25):
        await cluster.clock.advance(1)
        page(message=writer.delta(cluster))
        cause_random_fault(cluster, down, rng)  # This changes values at the time of the last update.
        page(message=writer.delta(cluster))

    timeline = cluster.timeline
    expected = timeline.values("total", every=0.125)
    assert_lines_equal(page(period=[0, 25]), expected)
    assert_lines_equal(page(period=[0, 25], position=2), timeline.values(*numbers_of(cluster.recorder)[2], every=0.125))
    assert_lines_equal(page(open=True, message=whole_run(timeline), period=[0, 25]), expected)
    lines = lines_between(peer_values(timeline), ShownNumber("total"), 0, 25, most=1000)
    assert_lines_equal(lines._asdict(), expected)
    assert_lines_equal(lines.between(7, 19)._asdict(), expected.loc[7:19])


@virtual
async def test_long_run_is_sent_as_samples_and_a_close_up_gets_every_change(monkeypatch):
    cluster = Cluster(1, node=Ticker)
    await cluster.clock.advance(1100)
    writer, expected = open_page(cluster), cluster.timeline.values("ticks", every=0.25)

    whole = page(period=[0, 1100])
    assert 2000 < len(whole["times"]) < 2400 and not whole["sent"]
    assert_lines_equal(whole, expected.iloc[::2])
    assert_lines_equal(page(period=[1080, 1100]), expected.loc[1080:])

    (request,) = page(period=[100, 110])["sent"]
    response = {**QUERIES["values"](Query(request, cluster, None)), "id": request["id"]}
    close_up = page(message=response, period=[100, 110])
    assert_lines_equal(close_up, expected.loc[100:110])
    assert not close_up["sent"]

    monkeypatch.setattr(value_data, "MAX_STEPS", 7)  # After so many further steps, the page gets new samples.
    starts = []
    for _ in range(4):
        await cluster.clock.advance(1)
        starts.append(writer.delta(cluster)["values"]["start"])
    assert starts == [1100, 1101, 0, 1103]


@pytest.mark.parametrize("is_live", [True, False])
@virtual
async def test_equal_peers_share_a_named_line_and_disagreement_is_shaded(is_live):
    cluster = await split_bank()
    if is_live:
        open_page(cluster)
        drawn = page(period=[0, 20])
        assert drawn["labels"] == ["total", "balances[ann]", "balances[bob]"]
        assert drawn["words"] == "total is −1.5 at c; −4 at a, b"
        shapes = drawn["shapes"]
    else:
        shapes = static_shapes(lines_between(peer_values(cluster.timeline), ShownNumber("total"), 0, 20, most=100))

    (shade,) = [shape for shape in shapes if shape["colour"] == "amber"]
    (left, top), (right, bottom) = np.min(shade["points"], axis=0), np.max(shade["points"], axis=0)
    assert (left, right) == pytest.approx((300, 600), abs=3)

    labels = {shape["text"]: shape for shape in shapes if shape["kind"] == "label" and shape["colour"] == "ink"}
    assert labels.keys() == {"c", "a, b", "−1.5", "−4", *([] if is_live else ["all 3"])}
    if is_live:
        (note,) = [shape for shape in shapes if shape.get("text") == "peers disagree"]
        assert left < note["x"] < right and top < note["y"] < bottom
    else:
        assert labels["all 3"]["x"] < left
    assert labels["−4"]["x"] > right and labels["c"]["y"] < top
    for names, value, y in ("c", "−1.5", top), ("a, b", "−4", bottom):
        assert abs(labels[names]["y"] - y) == 9 and 420 < labels[names]["x"] < 480
        assert labels[value]["y"] == pytest.approx(y, abs=1)


@pytest.mark.parametrize("seed", seeds(8))
def test_names_stay_inside_the_plot_and_cover_neither_lines_nor_each_other(seed):
    rng = random.Random(seed)
    peers = {name: [rng.choice([None, -3.0, 0.0, 0.0, 1.0, 4.0]) for _ in range(13)] for name in ("ann", "bob", "cy")}
    shapes = static_shapes(ValueLines(list(range(13)), peers))
    names = [shape for shape in shapes if shape["kind"] == "label" and not shape["bold"]]
    paths = [shape["points"] for shape in shapes if shape["kind"] == "line" and shape["colour"] != "grid"]

    assert len(names) == 7
    taken = [np.sort(path[start : start + 2], axis=0) for path in paths for start in range(len(path) - 1)]
    for name in names:
        centre, half = np.array([name["x"], name["y"]]), np.array([3 * len(name["text"]), 5.5])
        low, high = centre - half, centre + half
        assert low[0] >= 0 and high[0] <= 600
        assert not any((low < other_high).all() and (other_low < high).all() for other_low, other_high in taken)
        taken.append((low, high))


def test_name_of_a_line_that_has_just_begun_does_not_extend_beyond_the_plot():
    shapes = static_shapes(ValueLines([0, 599, 600], {"ann": [0.0, 0.0, 0.0], "bob": [None, 1.0, 1.0]}))
    (name,) = [shape for shape in shapes if shape.get("text") == "bob"]
    assert 580 < name["x"] <= 591


def test_gap_interrupts_a_line_and_is_not_shaded():
    shapes = static_shapes(ValueLines([0, 1, 2, 3], {name: [5.0, None, 5.0, 5.0] for name in "abc"}))
    drawn = [shape["points"] for shape in shapes if "points" in shape and shape["colour"] != "grid"]
    assert drawn == [((0, 100), (200, 100)), ((400, 100), (600, 100))]
    assert [shape["text"] for shape in shapes if "text" in shape] == ["all 3", "5"]


@virtual
async def test_other_values_label_the_rows_unless_they_change_too_often():
    cluster = Cluster(1, node=Ticker)
    cluster.at(5, "kill", "a")
    await cluster.clock.advance(6)
    open_page(cluster)

    expected = [
        [0, ["is_late=False", "is_late=False", "False"]],
        [2, ["is_late=True", "is_late=True", "True"]],
        [4, ["is_late=True, phase=done", "phase=done", "done"]],
        [5, ["down"]],
    ]
    drawn = page(period=[0, 6])
    assert drawn["labels"] == ["ticks"] and drawn["rows"] == [expected]
    (row,) = static.peer_rows(cluster.timeline, 0, 6, ShownNumber("ticks"))
    assert [[spell.start, role_texts(spell.role)] for spell in row.spells] == expected

    (row,) = static.peer_rows(cluster.timeline, 1, 2, ShownNumber("ticks"))
    assert row.spells[0].role.title == page(period=[1, 2])["rows"][0][0][1][0] == "is_late=False, parity=even"
    (row,) = static.peer_rows(cluster.timeline, 1, 2, ShownNumber("parity"))
    assert row.spells[0].role.title == "is_late=False, ticks=4"


@pytest.mark.parametrize(
    ("values", "labels"),
    [
        ([None, Decimal(1)], ["last"]),
        ([0], ["last"]),
        ([True], []),
        ([1, "one", 2], []),
        ([{"c": 1, "b": "x"}, {"a": 2.5}], ["last[a]", "last[c]"]),
        ([{"won": 1, "lost": 2}], ["last[won]", "last[lost]"]),
        ([dict.fromkeys(range(8), 0)], [f"last[{key}]" for key in range(8)]),
        ([dict.fromkeys(range(8), 0), {8: 0}], []),
    ],
)
@virtual
async def test_numbers_and_small_dicts_are_offered_as_lines(values, labels):
    timeline = await run_of(machine_that_shows("last"), *values)
    assert [number.label for number in numbers_of(timeline.recorder)] == labels


@pytest.mark.parametrize(
    "value", [float("nan"), float("inf"), pytest.param(10**400, id="huge"), 1e300, 5e-324, Decimal("sNaN"), {"<b>": 1}]
)
@virtual
async def test_extreme_values_can_be_drawn(value):
    timeline = await run_of(machine_that_shows("last"), 0, value)
    assert "<b>" not in static.still(timeline) and "nan" not in static.still(timeline).replace("dominant", "")
    page(open=True, message=whole_run(timeline), period=(numbers_of(timeline.recorder) and [0, timeline.end]) or None)


@virtual
async def test_static_image_has_the_first_number_below_the_commits():
    image = static.still((await split_bank()).timeline)
    assert all(f">{text}<" in image for text in ("index", "total", "a, b", "−1.5", "−2"))


@virtual
async def test_plot_values_has_the_value_on_its_y_axis_and_explains_wrong_arguments():
    timeline = (await split_bank()).timeline
    ax = plot.values(timeline, "balances", key="bob", start=8)
    ax.figure.draw_without_rendering()
    assert (ax.get_ylabel(), ax.get_xlim(), ax.get_ylim()) == ("balances[bob]", (8, 20), (-3.5, -1.5))
    assert "−2.5" in [label.get_text() for label in ax.get_yticklabels()]
    plt.close(ax.figure)

    with pytest.raises(ValueError, match=r"balances is not a number: .* such as key='ann'"):
        plot.values(timeline, "balances")
    with pytest.raises(ValueError, match="The recorded attributes are 'total', 'balances'"):
        plot.values(timeline, "sum")
    with pytest.raises(ValueError, match=r"last is 'x', so use timeline.values\('last'\)"):
        plot.values(await run_of(machine_that_shows("last"), "x"), "last")


@virtual
async def test_plot_values_draws_dollar_signs_as_text_and_accepts_a_value_that_is_still_empty():
    timeline = await run_of(machine_that_shows("last", last={}), {r"$\frac{$": 1})
    for part in timeline, timeline.until(0):
        ax = plot.values(part, "last", key=r"$\frac{$")
        ax.figure.draw_without_rendering()
        assert ax.get_ylabel() == r"last[\$\frac{\$]"


@virtual
async def test_plot_values_draws_a_number_that_is_always_zero():
    assert plot.values(await run_of(machine_that_shows("last"), 0), "last").get_ylim() == (-1, 1)


def test_label_of_a_large_container_is_its_size():
    values = (("small", [0] * 8), ("large", [0] * 9), ("text", "two\nlines"))
    assert texts_of(values, ["small", "large", "text", "other"]) == [str([0] * 8), "9 items", "two lines", ""]


def test_numbers_are_formatted_without_rounding_noise():
    numbers = [-0.0, 0.1 + 0.2, -1234567.0, 12345.67, 1e15]
    assert list(map(number_text, numbers)) == ["0", "0.3", "−1,234,567", "12,345.67", "1e+15"]


@virtual
async def test_node_that_shows_a_numpy_duration_can_be_displayed():
    class Lease(Node):
        shows = ("left",)

        def __init__(self):
            self.left = np.timedelta64(3, "s")

    cluster = Cluster(2, node=Lease)
    await cluster.clock.advance(1)
    assert "left" in str(whole_run(cluster.timeline))
