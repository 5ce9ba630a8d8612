"""Each ``_repr_html_`` keeps MathJax out. ``tests/browser/test_formulas.py`` tries that in JupyterLab."""

from pathlib import Path

import groupkit
from tests.helpers import virtual


@virtual
async def test_each_html_output_has_the_class_that_mathjax_skips():
    assert groupkit.Cluster(1)._repr_html_().startswith('<div class="mathjax_ignore tex2jax_ignore">')
    for path in Path(groupkit.__file__).parent.rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        assert source.count("def _repr_html_") == source.count("@without_formulas\n    def _repr_html_"), path
