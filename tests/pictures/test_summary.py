"""Tests the text and HTML representations of a ``Timeline``, using scripted runs."""

from __future__ import annotations

from collections.abc import Callable
from html.parser import HTMLParser
from typing import Any

import pytest

Make = Callable[..., Any]


class Tags(HTMLParser):
    """Records the tags of a page, and checks that they are closed in the right order."""

    def __init__(self) -> None:
        super().__init__()
        self.open: list[str] = []
        self.seen: list[str] = []

    def handle_starttag(self, tag: str, attrs: Any) -> None:
        self.open.append(tag)
        self.seen.append(tag)

    def handle_endtag(self, tag: str) -> None:
        assert self.open.pop() == tag


def test_timeline_repr_summarises_peers_duration_terms_and_seed(run: Make) -> None:
    text = repr(run(list("abc"), 10.0).timeline)
    assert text.startswith("Timeline(3 peers, 0 to 10 s, 4 terms led by 3 peers, ")
    assert text.endswith("seed 7)")


def test_timeline_repr_of_an_empty_run_shows_bonded_quorum_and_disabled_rules(story: Make) -> None:
    quiet = story("a", quorum="bonded", rules={"pre_vote": False}).timeline
    assert repr(quiet) == (
        "Timeline(1 peer, 0 to 0 s, no leader, 0 committed, 0 messages, seed 7, bonded quorum, rules off: pre_vote)"
    )


def test_timeline_html_repr_is_well_formed_and_shows_the_term_without_scripts(run: Make) -> None:
    page = run(list("abc"), 10.0).timeline._repr_html_()
    tags = Tags()
    tags.feed(page)
    assert tags.open == []
    assert "script" not in tags.seen
    assert "term 1" in page


def test_timeline_html_repr_escapes_peer_names(story: Make) -> None:
    evil = story(["<script>alert(1)</script>", '"><b>']).at(1.0)
    evil.everybody(1, "<script>alert(1)</script>").at(2.0)
    hurt = evil.timeline._repr_html_()
    assert "<script" not in hurt
    assert '"><b>' not in hurt


@pytest.mark.further
@pytest.mark.parametrize(("peers", "terms"), [(60, 15), (15, 300), pytest.param(60, 300, marks=pytest.mark.long)])
def test_timeline_html_repr_stays_under_120_kb_for_many_peers_and_terms(story: Make, peers: int, terms: int) -> None:
    names = [f"n{i:03}" for i in range(1, peers + 1)]
    s = story(names)
    for turn in range(terms):
        s.at(turn + 1.0).everybody(turn, names[turn % 7])
    assert len(s.timeline._repr_html_()) < 120_000
