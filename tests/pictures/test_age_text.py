"""Tests how a live chart says how long ago an event was. The expected texts are worked out by hand."""

from pathlib import Path

import pytest

from tests.page import ask_node

SCRIPT = Path(__file__).parents[1] / "js" / "age_text.js"
AGES = {1.9: "1 s", 59.9: "59 s", 60: "1 min", 61: "1 min", 119.9: "1 min", 120: "2 min", 5999: "99 min"}


@pytest.mark.parametrize(("has_ended", "suffix"), [(False, "ago"), (True, "before the end")])
def test_live_chart_rounds_the_age_of_an_event_down_to_whole_seconds_or_minutes(has_ended, suffix):
    texts = ask_node({"ages": list(AGES), "hasEnded": has_ended}, SCRIPT)
    assert texts == [f"{age} {suffix}" for age in AGES.values()]
