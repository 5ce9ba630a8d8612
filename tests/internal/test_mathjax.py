"""Tests that every ``_repr_html_`` method tells MathJax to ignore its output.

``tests/browser/test_formulas.py`` checks the effect in JupyterLab.
"""

from pathlib import Path

import pytest

import groupkit
from tests.helpers import virtual


@pytest.mark.further
@virtual
async def test_every_repr_html_output_has_the_css_class_that_mathjax_ignores():
    assert groupkit.Cluster(1)._repr_html_().startswith('<div class="mathjax_ignore tex2jax_ignore">')
    for path in Path(groupkit.__file__).parent.rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        assert source.count("def _repr_html_") == source.count("@without_formulas\n    def _repr_html_"), path
