"""What a ``Stepper`` sends to its page."""

import re
from random import Random
from xml.etree import ElementTree

import pytest

from groupkit_widgets import Stepper
from tests.experiments.test_stepping import BLOCKS, BROKEN, TWICE


def page_of(stepper):
    sent = []
    stepper.send = sent.append

    def ask(do, **more):
        stepper._handle_custom_msg({"do": do, **more}, [])
        return sent[-1]

    return ask


def titles(view):
    return "\n".join(one.text for one in ElementTree.fromstring(f"<svg>{view['diagram']['svg']}</svg>").iter("title"))


@pytest.mark.parametrize("given", BROKEN)
def test_each_choice_has_a_button_and_each_message_a_row_and_an_arrow(given):
    stepper, random = Stepper(**{"losses": 1, "duplicates": 1, "crashes": 1, **given}), Random(1)
    ask = page_of(stepper)
    view = ask("open")
    while stepper.choices and view["place"] < 15:
        faults = [fault for one in view["events"] + view["peers"] for fault in one["faults"]]
        assert sorted(one["step"] for one in faults + view["events"] if not one.get("waits")) == sorted(stepper.choices)
        rows = [one["step"].partition(":")[0] for one in view["events"] if " -> " in one["step"]]
        arrows = re.findall(r"^(\w+ -> \w+):.*? \(on its way\)$", titles(view), re.MULTILINE)
        assert sorted(rows) == sorted(arrows)
        assert view["effects"] or not view["place"]
        view = ask("take", step=random.choice(stepper.choices))
    assert stepper.steps[-1] in ask("save")["data"]["text/plain"]


def test_a_hint_says_how_far_and_then_which():
    ask = page_of(Stepper(**TWICE))
    first, second = ask("hint"), ask("hint")
    assert "6 steps away" in first["hint"] and "marked" not in first
    view = ask("take", step=second["marked"])
    assert {"name": "vote", "value": "a", "before": "–"} in view["peers"][0]["values"]
    assert "marked" not in ask("hint")


def test_the_goal_is_shown_and_wrong_messages_change_nothing():
    stepper = Stepper(**BLOCKS)
    ask = page_of(stepper)
    stepper.take("a client", "a -> b")
    assert ask("take", step="a -> b: prepare()")["checks"][0]["text"] == "nobody_blocked can still be reached"
    assert ask("go", steps="x")["k"] == "error" and len(stepper.steps) == 2
    assert "b waits" in ask("take", step="a crashes and stays down")["violation"]
    with pytest.raises(ValueError, match="losses"):
        Stepper(losses=-1)
