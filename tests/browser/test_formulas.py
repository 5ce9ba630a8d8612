"""Tests in JupyterLab that MathJax does not typeset a user's text between two dollar signs in HTML outputs."""

import pytest
from playwright.sync_api import expect

DEBT = "a owes $50 but may owe at most $0"
CELL = f"""
from groupkit import Cluster, Node, explore
from IPython.display import HTML

class Shop(Node):
    note = ""
    shows = ("note",)

    def on_client_request(self, request, value):
        self.note = {DEBT!r}
        self.answer(request, "ok")

def covered(nodes):
    assert not nodes["a"].note, nodes["a"].note

cluster = Cluster(2, node=Shop, invariants=[covered])
await cluster["a"].request(150)
found = explore(Shop, peers=2, invariants=[covered], requests={{"a": 150}})
display(cluster, cluster.violations[0], cluster.timeline, found, HTML("<p class=formula>$x$</p>"))
await cluster.close()
"""


@pytest.mark.browser
def test_dollar_signs_in_html_outputs_are_not_typeset_as_a_formula(notebook):
    nb = notebook([CELL], shared=True)
    nb.run_cell(0)
    nb.locator(".formula mjx-container").wait_for(state="attached")
    expect(nb.locator(".mathjax_ignore").filter(has_text=DEBT)).to_have_count(4)
    assert nb.locator("mjx-container").count() == 1
