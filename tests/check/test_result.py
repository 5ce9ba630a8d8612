"""Tests the text, the HTML and the plot of a ``LinearizabilityResult``. The expected output is written by hand."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from html.parser import HTMLParser
from typing import Any

import pytest

from groupkit.check import KeyValueModel, LinearizabilityResult, Operation, RegisterModel, linearizable
from tests.check.drawn import drawn_spans
from tests.check.histories import busy, with_stale_read

STALE = [
    Operation("a", 0.0, 1.0, ("write", 1)),
    Operation("c", 0.5, None, ("write", 5)),
    Operation("b", 2.0, 3.5, ("read",)),
    Operation("a", 3.0, 9.0, ("write", 2)),
    Operation("b", 10.0, 11.0, ("read",), 2),
]


def test_explanation_is_the_printed_report() -> None:
    result = linearizable(STALE, RegisterModel)
    assert result.explanation == str(result)
    assert result.explanation.startswith(
        "Not linearizable: 5 operations, RegisterModel.\nRequest 3 (read) returned None"
    )


def test_explanation_of_a_key_value_failure_names_the_key() -> None:
    history = [Operation("a", 0, 1, ("put", "x", "1")), Operation("b", 2, 3, ("get", "x"), "")]
    text = linearizable(history, KeyValueModel).explanation
    assert text.startswith("Not linearizable at key 'x': 2 operations in 1 part, KeyValueModel.\n")
    assert "returned ''; expected '1'." in text


def test_text_of_a_passing_result_shows_the_number_of_operations_and_the_model() -> None:
    assert str(linearizable(STALE[:2], RegisterModel)).startswith("Linearizable: 2 operations, RegisterModel.\n")
    assert str(linearizable([], KeyValueModel)) == "Linearizable: 0 operations in 0 parts, KeyValueModel."
    assert repr(linearizable([], KeyValueModel)).startswith("<LinearizabilityResult: Linearizable")


@pytest.mark.slow
def test_text_and_html_of_a_long_failing_history_are_abbreviated() -> None:
    history = with_stale_read(busy("register", 1_200, 10), 0.9)
    result = linearizable(history, RegisterModel)
    text = result.explanation
    assert len(result.prefix) > 1_000
    assert "requests omitted" in text and "\n  > " in text
    assert len(text) < 3_000 and len(str(result).splitlines()) < 30  # 12 requests, and the gaps between them
    assert len(result._repr_html_()) < 30_000


def test_long_values_are_abbreviated_in_the_text_and_html_of_a_result() -> None:
    history = [Operation("a" * 10_000, 0, 1, ("write", "v" * 10**6)), Operation("b", 2, 3, ("read",), "w" * 10**6)]
    result = linearizable(history, RegisterModel)
    assert len(str(result)) < 1_500
    assert len(result._repr_html_()) < 6_000


class StrictParser(HTMLParser):
    """Collects tags, attributes and text, and asserts that every opened tag is closed."""

    def __init__(self) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.attributes: list[tuple[str, str | None]] = []
        self.text = ""
        self._open: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append(tag)
        self.attributes += attrs
        self._open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append(tag)
        self.attributes += attrs

    def handle_endtag(self, tag: str) -> None:
        assert self._open.pop() == tag

    def handle_data(self, data: str) -> None:
        self.text += data

    def end(self) -> StrictParser:
        assert self._open == []
        return self


def parsed(result: LinearizabilityResult) -> StrictParser:
    parser = StrictParser()
    parser.feed(result._repr_html_())
    return parser.end()


def test_html_of_a_failed_result_shows_the_verdict_a_plot_and_a_table() -> None:
    page = parsed(linearizable(STALE, RegisterModel))
    assert "✗ Not linearizable" in page.text
    assert "Request 3 (read) returned None; expected 1, 5 or 2." in page.text
    assert page.tags.count("rect") == 4
    assert page.tags.count("tr") == 5
    assert ("aria-label", "Not linearizable: 5 operations, RegisterModel.") in page.attributes


@pytest.mark.parametrize("evil", ["<script>alert(1)</script>", "\"'><img src=x onerror=alert(1)>", "</svg></div>&amp;"])
def test_html_of_a_result_escapes_values_clients_keys_and_model_names(evil: str) -> None:
    model = type(evil, (RegisterModel,), {})
    history = [Operation(evil, 0, 1, ("write", evil)), Operation(f"{evil}2", 2, 3, ("read",), f"{evil}!")]
    for result in (linearizable(history, model), linearizable(history[:1], model)):
        page = parsed(result)
        assert set(page.tags) <= {
            *("div", "p", "b", "small", "svg", "g", "title", "rect", "text", "path"),
            *("details", "summary", "table", "tr", "th", "td"),
        }
        assert not any(name.startswith("on") or name in ("src", "href") for name, _ in page.attributes)
    keyed = [Operation("a", 0, 1, ("put", evil, evil)), Operation("a", 2, 3, ("get", evil), "")]
    assert "script" not in parsed(linearizable(keyed, KeyValueModel)).tags


def test_html_shows_the_verdict_of_passing_and_unknown_results() -> None:
    assert "✓ Linearizable: 2 operations" in parsed(linearizable(STALE[:2], RegisterModel)).text
    assert "✓ Linearizable: 0 operations" in parsed(linearizable([], RegisterModel)).text
    unknown = linearizable(busy("register", 300, 10), RegisterModel, budget=5)
    assert "? Not known whether linearizable (300 operations, RegisterModel): the budget" in parsed(unknown).text


@pytest.fixture
def figures() -> Iterator[Any]:
    from matplotlib import pyplot

    yield pyplot
    pyplot.close("all")


@pytest.mark.further
def test_result_plot_marks_the_failed_call_and_dashes_pending_calls(figures: Any) -> None:
    axes = linearizable(STALE, RegisterModel).plot()
    axes.figure.canvas.draw()
    bars: list[Any] = list(axes.patches)
    assert [bar.get_x() for bar in bars] == [0.0, 0.5, 2.0, 3.0]
    assert [bar.get_hatch() for bar in bars] == [None, None, "//", None]
    assert [bar.get_linestyle() for bar in bars] == ["-", "--", "-", "--"]
    assert [label.get_text() for label in axes.get_yticklabels()] == ["a", "c", "b"]
    assert "✗ b: read -> None" in axes.get_title()
    assert " ✗ read -> None" in [text.get_text() for text in axes.texts]


def test_result_plot_draws_into_the_axes_that_are_passed(figures: Any) -> None:
    _, axes = figures.subplots()
    assert linearizable(STALE[:2], RegisterModel).plot(ax=axes) is axes
    assert len(drawn_spans(axes)) == 2
    assert linearizable([], RegisterModel).plot() is not axes


def test_result_plot_renders_labels_that_are_invalid_mathtext(figures: Any) -> None:
    history = [Operation("$a$", 0, 1, ("write", r"$\frac{$")), Operation("b_{", 1, 1, ("read",), "$")]
    ax = linearizable(history, RegisterModel).plot()
    ax.figure.canvas.draw()
    assert {label.get_text().replace("\\$", "$") for label in ax.get_yticklabels()} == {"$a$", "b_{"}


@pytest.mark.slow
def test_result_plot_obeys_its_limit_and_reports_how_many_requests_it_omits(figures: Any) -> None:
    history = with_stale_read(busy("register", 500, 10), 0.9)
    result = linearizable(history, RegisterModel)
    axes = result.plot(limit=20)
    assert len(axes.patches) == 20
    assert f"{len(result.prefix) - 20:,} more requests are not drawn" in axes.get_title()
    with pytest.raises(ValueError, match="limit must be an integer of at least 1, not 0"):
        result.plot(limit=0)


def test_drawn_linearization_points_lie_within_their_calls_and_follow_the_order(figures: Any) -> None:
    from groupkit.check.result import drawing

    history = busy("register", 200, 6)
    result = linearizable(history, RegisterModel)
    effects = {bar.text: bar for bar in drawing(result, 1_000).bars}
    assert result and len(result.order) == len(history)
    last = 0.0
    for operation in result.order:
        bar = effects[str(operation)]
        assert bar.effect is not None
        assert bar.start <= bar.effect <= bar.end
        assert last <= bar.effect
        last = bar.effect


def test_overlapping_calls_of_one_client_are_drawn_in_separate_rows() -> None:
    from groupkit.check.result import drawing

    history = [
        Operation("a", 0, 9, ("write", 1)),
        Operation("a", 1, 3, ("write", 2)),
        Operation("a", 4, 5, ("read",), 1),
    ]
    drawn = drawing(linearizable(history, RegisterModel), 60)
    assert drawn.rows == ("a", "")
    assert [bar.row for bar in drawn.bars] == [0, 1, 1]


def test_checking_a_history_does_not_import_matplotlib_numpy_pandas_or_asyncio() -> None:
    program = (
        "import sys\n"
        "from groupkit.check import *\n"
        "r = linearizable([Operation('a', 0, 1, ('read',), 1)], RegisterModel)\n"
        "r._repr_html_(); str(r)\n"
        "big = [name for name in ('matplotlib', 'numpy', 'pandas', 'asyncio') if name in sys.modules]\n"
        "print(big)\n"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stdout == "[]\n"
