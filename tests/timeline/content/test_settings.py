"""Tests the line that describes the quorum rule and the disabled Raft rules of a run."""

from dataclasses import fields

from groupkit import Rules
from groupkit.timeline.content.settings import WITHOUT_RULE, settings_line


def test_settings_line_has_an_explanation_for_every_raft_rule():
    assert list(WITHOUT_RULE) == [rule.name for rule in fields(Rules)]


def test_description_of_a_runs_settings_names_all_disabled_raft_rules_and_explains_at_most_two():
    assert settings_line({"quorum": "members", "rules": {"pre_vote": True}}) == ""
    rules = {"stale_ignored": False, "of_a_later_version": False}
    assert settings_line({"rules": rules}).endswith("stale_ignored (messages of old terms count), of_a_later_version")
    assert settings_line({"quorum": "bonded", "rules": {**rules, "pre_vote": False}}) == (
        "bonded quorum (a majority of the connected peers is enough), "
        "rules off: stale_ignored, of_a_later_version, pre_vote"
    )
