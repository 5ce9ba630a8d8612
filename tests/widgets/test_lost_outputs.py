"""Tests which outputs ``revive.js`` renders again after a reload, by running it in Node.js."""

from pathlib import Path
from random import Random

import pytest

from tests.page import ask_node
from tests.seeds import seeds

SCRIPT = Path(__file__).parents[1] / "js" / "lost_outputs.js"


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(20))
def test_each_output_whose_widget_has_no_view_is_rendered_once_after_the_models_are_restored(seed):
    chance = Random(seed)
    views = {"lost": 0, "also lost": 0, "shown": 1, "shown twice": 2}
    ids = [*views, "of an earlier kernel", None]  # None is an output without a widget.
    cells = [chance.choices(ids, k=chance.randrange(4)) if chance.random() < 0.7 else None for _ in range(12)]
    is_restored = chance.random() < 0.5
    request = {"cells": cells, "views": views, "restoredStatus": is_restored, "callers": chance.randint(1, 4)}

    lost = [
        [cell, index]
        for cell, outputs in enumerate(cells)
        for index, id in enumerate(outputs or [])
        if id in ("lost", "also lost")
    ]
    assert ask_node(request, SCRIPT) == ([lost, []] if is_restored else [[], lost])
