"""Tests that a cell's tables, figures and reports do not give away the answer to a question that was skipped."""

import re

import pytest

from groupkit_lessons import base
from groupkit_lessons.base import FOLDED_OUTPUT, Predict, folded
from groupkit_widgets import predict
from groupkit_widgets.predict import FOLDED
from tests.front_end import front_end
from tests.notebooks.definitions import cells_of
from tests.notebooks.hurry import hurry
from tests.notebooks.lesson_cells import REVEAL, is_a

WIDGET = "application/vnd.jupyter.widget-view+json"
SUMMARY = re.compile(r"<details><summary[^>]*>(.*?)</summary>")
LIVE = re.compile("data-gk-still|groupkit-note")  # a widget's image for saved notebooks, and a note during a wait
# For each lesson, how many of its questions are answered by a table, a figure or a report.
OUTPUTS = {4: 1, 5: 2, 6: 1, 7: 1, 8: 1, 9: 2, 13: 1, 17: 1}


def static_outputs(page, code):
    """Runs a cell, and returns what it displays, apart from what follows a live cluster."""
    request = page.finish(page.start(code, allow_stdin=True))
    assert not page.answers(request, "error"), page.text(request)
    outputs = [output["data"] for output in page.answers(request, "display_data", "execute_result")]
    return [output for output in outputs if WIDGET not in output and not LIVE.search(output.get("text/html", ""))]


def summary_of(output):
    """Returns the line that a folded output shows, or None if the output is not folded."""
    found = SUMMARY.match(output.get("text/html", ""))
    return found and found[1]


@pytest.mark.slow
@pytest.mark.parametrize("number", OUTPUTS)
def test_run_all_folds_each_static_output_of_an_experiment_with_a_question(number, tmp_path):
    hurry(tmp_path)
    summaries = []
    with front_end(tmp_path) as page:
        for cell in cells_of(number):
            if cell.cell_type == "code":
                code = cell.source.rpartition("\n\n\n")[0] if is_a("check", cell) else cell.source
                outputs = static_outputs(page, code)
                summaries += map(summary_of, outputs) if REVEAL.search(code) else []
    assert [summary for summary in summaries if summary != FOLDED] == [FOLDED_OUTPUT] * OUTPUTS[number]


@pytest.mark.further
def test_table_and_figure_are_folded_until_the_student_has_chosen(tmp_path):
    experiment = "guess.display(pd.DataFrame({'wins': [30]}))\nplt.plot([1, 2])\nguess.reveal('all')"
    with front_end(tmp_path) as page:
        page.run("import matplotlib.pyplot as plt, pandas as pd\nfrom groupkit_lessons.base import Predict")
        page.run("guess = Predict('How many?', ['all', 'none'], explain={'all': 'Always.'})")
        skipped = static_outputs(page, experiment)
        page.finish(page.click(page.id_of("guess.children[1].children[0]")))
        answered = static_outputs(page, experiment)

    assert [*map(summary_of, skipped)] == [FOLDED_OUTPUT, FOLDED_OUTPUT, FOLDED]
    assert [*map(summary_of, answered)] == [None] * 3
    (folded_table, folded_figure, _), (table, figure, _) = skipped, answered
    assert table["text/html"] in folded_table["text/html"]
    assert f'src="data:image/png;base64,{figure["image/png"].strip()}"' in folded_figure["text/html"]
    assert "image/png" in folded_figure, "an export to PDF needs the image"


@pytest.mark.parametrize("button", [None, 0, -1], ids=["no click", "a choice", "none of the choices"])
@pytest.mark.parametrize("is_batch_run", [False, True])
def test_question_is_skipped_only_if_a_student_could_answer_it_and_has_not(button, is_batch_run, monkeypatch):
    monkeypatch.setattr(predict, "_guesses", {})
    monkeypatch.setattr(base, "in_document_cell", lambda: is_batch_run)
    question = Predict("Who can win?", ["a", "b"], multiple=True)
    if button is not None:
        question.children[1].children[button].click()
    assert question.is_skipped == (button is None and not is_batch_run)


def test_next_reveal_displays_the_outputs_in_order(monkeypatch):
    shown = []
    monkeypatch.setattr(base, "display", shown.append)
    question = Predict("Who can win?", ["a", "b"])
    question.display("table", "report")
    question.reveal("a")
    question.reveal("a")
    assert shown == ["table", "report"]


def test_output_without_html_or_a_png_image_is_left_as_it_is():
    assert folded({"image/svg+xml": "<svg/>"}) == {"image/svg+xml": "<svg/>"}
