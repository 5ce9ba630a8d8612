"""The examples of docs/protocols.md run as they stand there."""

from __future__ import annotations

import re
from pathlib import Path

PAGE = Path(__file__).parents[2] / "docs" / "protocols.md"


def test_the_examples_run_one_after_another() -> None:
    text = PAGE.read_text(encoding="utf-8")
    names: dict[str, object] = {"__name__": "protocols"}  # later examples use the classes of earlier ones
    found = list(re.finditer(r"```python\n(.*?)```", text, re.DOTALL))
    assert len(found) > 8
    for example in found:
        lines = "\n" * text.count("\n", 0, example.start(1))  # so that a traceback names the line of the page
        exec(compile(lines + example[1], str(PAGE), "exec", dont_inherit=True), names)
