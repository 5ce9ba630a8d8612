"""Folds all the output of a lesson's cell that answers a question, because its plots and widgets give the answer away.

``replays.py`` marks each answer with the class ``gk-answer``. The snapshots of a cell's widgets are the output of the
hidden cell that ``conf.py`` adds after it.
"""

from docutils import nodes

ANSWER = 'class="gk-answer"'
SNAPSHOTS_TAG = "site-snapshots"


def outputs_of(cell: nodes.container) -> list[nodes.container]:
    return [part for part in cell.findall(nodes.container) if part.get("nb_element") == "cell_code_output"]


def html(text: str) -> nodes.raw:
    return nodes.raw("", text, format="html")


def fold_answers(app, doctree, page):
    cells = [part for part in doctree.findall(nodes.container) if part.get("nb_element") == "cell_code"]
    for cell, next_cell in zip(cells, [*cells[1:], None], strict=False):
        if not any(ANSWER in raw.astext() for raw in cell.findall(nodes.raw)):
            continue
        outputs = outputs_of(cell)
        if next_cell is not None and f"tag_{SNAPSHOTS_TAG}" in next_cell["classes"]:
            outputs += outputs_of(next_cell)
        for output in outputs:
            output.parent.remove(output)
        cell += [html('<details class="gk-folded"><summary>Answer</summary>'), *outputs, html("</details>")]


def setup(app):
    app.connect("doctree-resolved", fold_answers)
