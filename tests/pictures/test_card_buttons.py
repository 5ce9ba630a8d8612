"""Tests a card's *Earlier*, *Later* and *Copy as Markdown* buttons by running their JavaScript in Node.js."""

import random
from pathlib import Path

import pytest

from tests.page import ask_node
from tests.seeds import seeds

SCRIPT = Path(__file__).parents[1] / "js" / "card_buttons.js"


@pytest.mark.parametrize("seed", seeds(2))
def test_earlier_and_later_buttons_of_an_outage_card_go_to_adjacent_outages_and_skip_stuck_clients(seed):
    starts = sorted(random.Random(seed).sample(range(100), 5))
    bands = [band for start in starts for band in ({"look": "outage", "start": start}, stuck_after(start))]
    for position, expected in enumerate(zip([None, *starts], [*starts[1:], None])):
        assert ask_node({"bands": bands, "open": 2 * position}, SCRIPT) == list(expected)


def stuck_after(start):
    return {"look": "stuck", "start": start + 0.5}


def test_outage_card_is_copied_from_a_selected_text_field_if_the_browser_has_no_clipboard_api():
    assert ask_node({"text": "**Outage**"}, SCRIPT) == [True, "**Outage**"]
