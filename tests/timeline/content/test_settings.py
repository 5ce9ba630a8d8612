"""The line about the quorum, and about the rules that are off."""

from dataclasses import fields

from groupkit import Rules
from groupkit.timeline.content.settings import WITHOUT_RULE, settings_line


def test_every_rule_is_explained():
    assert list(WITHOUT_RULE) == [rule.name for rule in fields(Rules)]


def test_all_rules_are_named_and_up_to_two_are_explained():
    assert settings_line({"quorum": "members", "rules": {"pre_vote": True}}) == ""
    rules = {"stale_ignored": False, "of_a_later_version": False}
    assert settings_line({"rules": rules}).endswith("stale_ignored (messages of old terms count), of_a_later_version")
    assert settings_line({"quorum": "bonded", "rules": {**rules, "pre_vote": False}}) == (
        "bonded quorum (a majority of the connected peers is enough), "
        "rules off: stale_ignored, of_a_later_version, pre_vote"
    )
