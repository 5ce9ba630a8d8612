"""Tests the words and colours of a live chart's heading and hint. The expected texts are worked out by hand."""

from pathlib import Path

import pytest

from tests.page import ask_node

SCRIPT = Path(__file__).parents[1] / "js" / "heading_words.js"
AGES = {1.9: "1 s", 59.9: "59 s", 60: "1 min", 61: "1 min", 119.9: "1 min", 120: "2 min", 5999: "99 min"}


@pytest.mark.parametrize(("has_ended", "suffix"), [(False, "ago"), (True, "before the end")])
def test_live_chart_rounds_the_age_of_an_event_down_to_whole_seconds_or_minutes(has_ended, suffix):
    texts = [ask_node(["ageText", seconds, has_ended], SCRIPT) for seconds in AGES]
    assert texts == [f"{age} {suffix}" for age in AGES.values()]


@pytest.mark.parametrize(
    ("red", "is_stopped", "parts"),
    [
        ("", False, ["a killed: no leader", "", ""]),
        ("", True, ["", "a killed: no leader", ""]),
        ("outage of 3 s", True, ["", "a killed: no leader", ""]),
        ("no leader", True, ["a killed: ", "no leader", ""]),
        ("killed", False, ["a ", "killed", ": no leader"]),
    ],
)
def test_headline_without_red_words_is_red_as_a_whole_during_an_outage(red, is_stopped, parts):
    assert ask_node(["redPartOf", "a killed: no leader", red, is_stopped], SCRIPT) == parts


@pytest.mark.parametrize("has_window", [False, True])
@pytest.mark.parametrize("has_outage", [False, True])
def test_hint_mentions_an_outage_only_if_there_is_one(has_outage, has_window):
    text = ask_node(["adviceText", has_outage, has_window], SCRIPT)
    assert ("Click an outage" in text, "reset" in text) == (has_outage, has_window)


@pytest.mark.parametrize(
    ("text", "quantities"),
    [
        ("30 % packet loss: mean wait rose from 51 ms to 1.8 s.", ["30 %", "51 ms", "1.8 s"]),
        ("2 min ago, all 5 servers stopped in term 3 so far", ["2 min"]),
    ],
)
def test_heading_keeps_each_number_together_with_its_unit(text, quantities):
    pieces = ask_node(["splitAtQuantities", text], SCRIPT)
    assert pieces[1::2] == quantities and "".join(pieces) == text


@pytest.mark.parametrize(
    ("machine", "values", "facts"),
    [
        ([["landed", "33"], ["gates", "2"]], [["landed", "33"]], "gates 2, landed 33"),
        ([["", "33"]], [["landed", "33"]], "landed 33"),
        ([["", "33"]], [["double", "66"]], "value 33, double 66"),
        ([["", "33"]], [["term", "33"]], "value 33"),
    ],
)
def test_menu_of_a_peer_names_an_attribute_once_even_if_it_is_in_shows(machine, values, facts):
    peer = {"name": "a", "role": "leader", "faults": {}, "machine": machine, "values": values}
    assert ask_node(["peerText", peer], SCRIPT) == f"a: leader, {facts}"
