"""Tests that the correct examples in the manual also pass with seeds other than those on their pages.

To try more seeds, run this file with ``pytest -m long --groupkit-seed 0-999``.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path
from types import ModuleType

import pytest

DOCS = Path(__file__).parents[2] / "docs"
pytestmark = pytest.mark.long


def example(page: str, word: str, patch: pytest.MonkeyPatch, name: str = "example") -> ModuleType:
    """Run the page's first example that contains ``word``, and return it as a module."""
    blocks = re.findall(r"^```python\n(.*?)^```$", (DOCS / page).read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE)
    patch.setitem(sys.modules, name, module := ModuleType(name))
    exec(next(code for code in blocks if word in code), vars(module))
    return module


@pytest.mark.seeds(20)
def test_bank_example_of_the_machines_page_passes_with_other_seeds(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    example("machines.md", "# bank.py", monkeypatch, "bank")
    # With seed 204, a snapshot replaces entries in a follower's log.
    example("machines.md", "# test_bank.py", monkeypatch).test_the_bank_is_sound(204 + seed)


@pytest.mark.seeds(100)
async def test_failover_example_of_the_tasks_page_passes_with_other_seeds(monkeypatch: pytest.MonkeyPatch) -> None:
    await example("tasks.md", "# test_failover.py", monkeypatch).test_no_command_is_lost()
