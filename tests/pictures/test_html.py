"""Tests that the page from ``Timeline.to_html`` is self-contained and small, and escapes users' text.

The page is parsed without a browser, and its embedded data is compared with the recorder.
"""

from __future__ import annotations

import base64
import gzip
import hashlib
import json
import re
import subprocess
import sys
import xml.etree.ElementTree as ET
from collections.abc import Callable
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import pytest

from groupkit import Cluster, Timeline, run
from groupkit.check import Operation, RegisterModel, linearizable
from groupkit.pictures import static
from groupkit.pictures.page import html_page, json_data
from groupkit.plain import Stamp
from groupkit.raft.messages import VoteReply
from groupkit.timeline.analysis.state import RunState

Make = Callable[..., Any]
EVIL = ["</script><script>alert(1)</script>", '"><img src=x onerror=alert(2)>', "<!--"]


class Page(HTMLParser):
    """Collects the tags, attributes, scripts and text of an HTML page."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.scripts: list[tuple[dict[str, Any], str]] = []
        self.attributes: list[tuple[str, str, str]] = []
        self.text = ""
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: Any) -> None:
        self.tags.append(tag)
        self.attributes += [(tag, name, value or "") for name, value in attrs]
        if tag == "script":
            self.scripts.append((dict(attrs), ""))

    def handle_data(self, data: str) -> None:
        if self.tags[-1:] == ["script"] and not self.scripts[-1][1]:
            self.scripts[-1] = (self.scripts[-1][0], data)
        else:
            self.text += data

    def unpacked(self, name: str) -> str:
        packed = next(text for attrs, text in self.scripts if attrs.get("id") == name)
        return gzip.decompress(base64.b64decode(packed)).decode()

    @property
    def run(self) -> Any:
        return json.loads(self.unpacked("run"))

    @property
    def policy(self) -> str:
        return next(value for tag, name, value in self.attributes if tag == "meta" and "default-src" in value)


def a_minute(**settings: Any) -> Timeline:
    async def main() -> Timeline:
        async with Cluster(5, **settings) as cluster:
            leader = await cluster.when().leader_elected()
            for second in range(58):
                for _ in range(10):
                    cluster[leader].group.feed(("set", "x", second))
                await cluster.clock.advance(1.0)
                if second == 20:
                    cluster.kill(leader)
                    leader = await cluster.when().leader_changed()
                if second == 30:
                    cluster.partition(list("ab"))
                if second == 40:
                    cluster.heal()
                    leader = await cluster.when().leader_elected()
            return cluster.timeline

    return run(main, seed=7)


@pytest.fixture(scope="module")
def minute() -> Timeline:
    return a_minute()


@pytest.fixture(scope="module")
def text(minute: Timeline) -> str:
    return html_page.page(minute)


@pytest.fixture(scope="module")
def reported(minute: Timeline) -> Any:
    return json.loads(html_page.data(minute))


@pytest.mark.further
def test_to_html_writes_one_file_under_300_kb_for_a_minute_of_five_peers(minute: Timeline, tmp_path: Path) -> None:
    minute.to_html(tmp_path / "run.html")
    assert [path.name for path in tmp_path.iterdir()] == ["run.html"]
    assert minute.end > 55
    assert (tmp_path / "run.html").stat().st_size < 300_000


def test_html_page_loads_no_resources_and_allows_only_its_own_scripts(text: str) -> None:
    found = Page(text)
    addresses = set(re.findall(r"https?://[^\s\"'<)]*", text)) - {"http://www.w3.org/2000/svg"}
    assert not addresses
    assert not [one for one in found.attributes if one[1] in ("src", "href", "srcset", "action", "data")]
    (attrs, loader), program = found.scripts[-1], found.unpacked("program")
    calls = r"@import|url\((?!#gk-cut)|\bfetch\(|XMLHttpRequest|WebSocket|\beval\(|innerHTML"
    assert not re.search(calls, text + program)
    assert not attrs and len(found.scripts) == 3
    digests = [base64.b64encode(hashlib.sha256(one.encode()).digest()).decode() for one in (loader, program)]
    assert f"script-src 'sha256-{digests[0]}' 'sha256-{digests[1]}';" in found.policy
    assert found.policy.startswith("default-src 'none';")


def test_html_page_contains_a_static_commit_plot_before_its_scripts(minute: Timeline, text: str) -> None:
    before_scripts = text[: text.index("<script")]
    assert static.still(minute) in before_scripts
    drawn = ET.fromstring(static.still(minute))
    words = " ".join(drawn.itertext())
    assert "commit index" in words and re.search("[a-e] leads term 2", words) and "split a b | c d e" in words
    assert {"stroke-leader1", "stroke-leader2"} <= {e.get("class") for e in drawn.iter()}, "the line of the commits"
    assert "d down" in words and [e for e in drawn.iter() if e.get("class") == "fill-band"]


def test_html_page_escapes_peer_and_rule_names(story: Make) -> None:
    peers = [*EVIL, "\ud800 \u2028 é"]
    s = story(peers, rules={"</title>": False}, machine="</script>").at(1.0)
    s.everybody(1, peers[0]).put(peers[0], 1, (1, EVIL[0])).committed(1)
    s.at(2.0).fault("kill", peers[1], EVIL[0]).state(peers[1], "down", 1)
    text = html_page.page(s.timeline)
    found = Page(text)
    assert len(found.scripts) == 3 and "img" not in found.tags
    assert found.run["meta"]["peers"] == peers
    assert text.lower().count("</script") == 3
    assert "rules off: </title>" in found.text  # as text, that is
    ET.fromstring(static.still(s.timeline).encode("utf-8", "replace"))


def story_with_text_everywhere(story: Make, *words: str) -> Any:
    """Return a run that uses ``words`` for names, commands, results and reasons, and inside terms."""
    first, second, third = words
    s = story([first, second], rules={third: False}, machine=first, seed=second, quorum=third).at(1.0)
    s.everybody(1, first).state(second, "leader", Stamp(2, second)).row("join", first, second)
    s.put(first, 1, (1, first), (Stamp(1, second), {second: [third]})).committed(2)
    s.row("command", first, 1, "submitted", (1, (third,))).row("command", first, 1, "lost", second)
    s.row("query", first, 2, "weak", second).row("answer", first, 2, third).row("bond", first, second, False, third)
    s.row("election", first, 3, False, third).row("vote", second, first, 3, False, False, third)
    s.row("violation", first, third, second, (first, second), 1, 1).send(
        first, second, VoteReply(1, False, False, third)
    )
    s.at(2.0).fault("kill", second, third).state(second, "down", Stamp(2, first)).fault("partition", None, words[:1])
    s.at(3.0).committed(1, first).row("committed", first, 0)
    return s.at(4.0)


def test_markup_in_user_text_adds_no_elements_or_attributes_to_html_outputs(story: Make) -> None:
    def made(*words: str) -> list[str]:
        timeline = story_with_text_everywhere(story, *words).timeline
        (violation,) = timeline.violations
        history = [Operation(words[0], 0, 1, ("write", words[1])), Operation(words[1], 2, 3, ("read",), words[2])]
        judged = linearizable(history, RegisterModel)
        return [
            html_page.page(timeline),
            static.still(timeline),
            *(x._repr_html_() for x in (timeline, violation, judged)),
        ]

    for hostile, harmless in zip(made(*EVIL), made(*("x" * len(word) for word in EVIL))):
        found, plain = Page(hostile), Page(harmless)
        assert set(found.tags) == set(plain.tags)
        assert {one[:2] for one in found.attributes} == {one[:2] for one in plain.attributes}
        assert [one for one in found.scripts if one[0].get("id") != "run"] == [
            one for one in plain.scripts if one[0].get("id") != "run"
        ]


def test_to_html_accepts_a_peer_name_with_a_lone_surrogate(story: Make, tmp_path: Path) -> None:
    story(["\ud800"]).at(1.0).everybody(1, "\ud800").timeline.to_html(tmp_path / "p.html")
    assert (tmp_path / "p.html").read_text(encoding="utf-8").endswith("</html>\n")


@pytest.mark.further
@pytest.mark.parametrize("settings", [{}, {"quorum": "bonded"}])
def test_saved_and_loaded_run_produces_the_same_html_page(settings: dict[str, Any], tmp_path: Path) -> None:
    async def main() -> Timeline:
        async with Cluster(3, **settings) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster[leader].group.execute("x")
            cluster.isolate(leader)
            await cluster.clock.advance(6)
            return cluster.timeline

    timeline = run(main, seed=3)
    timeline.save(tmp_path / "run.gz")
    assert html_page.page(Timeline.load(tmp_path / "run.gz")) == html_page.page(timeline)
    assert (", bonded quorum" in html_page.page(timeline)) == bool(settings)


def test_html_page_data_has_the_recorded_rows_rounded_to_microseconds(minute: Timeline, reported: Any) -> None:
    for kind in ("state", "committed"):
        there = [[round(row[0], 6), *row[1:]] for row in minute.recorder.rows if row[1] == kind]
        assert [row for row in reported["rows"] if row[1] == kind] == there
    assert len(reported["msgs"]) == len(minute.recorder.messages)
    assert reported["line"] in repr(minute)


def test_html_page_data_shows_a_majority_of_votes_for_each_elected_leader(minute: Timeline, reported: Any) -> None:
    heard: dict[int, list[Any]] = {}
    wins = 0
    for _, kind, peer, *details in reported["rows"]:
        if kind == "ballot":
            heard[peer] = details[0]
        elif kind == "state" and details[0] == "leader":
            pre, granted, _ = heard[peer]
            assert not pre and len(granted) >= 3
            wins += 1
    assert wins >= 2


def test_html_page_notes_that_the_recorder_dropped_old_rows(story: Make) -> None:
    s = story().everybody(1, "a")
    s.recorder.keep_rows = 10
    for turn in range(20):
        s.at(turn + 1.0).committed(turn + 1)
    s.recorder.trim()
    text = html_page.page(s.timeline)
    assert s.timeline.note.startswith("The recorder dropped")
    assert text.count(s.timeline.note) == 1 and Page(text).run["note"] == s.timeline.note


def test_page_data_of_a_very_long_run_is_truncated_with_a_note(
    minute: Timeline, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(json_data, "ROWS", 500)
    monkeypatch.setattr(json_data, "MESSAGES", 100)
    reported = json_data.whole_run(minute)
    assert "this replay begins at" in reported["note"] and "heartbeats" in reported["note"]
    assert len(reported["msgs"]) <= 100
    assert 0 < reported["since"] <= reported["rows"][0][0] and reported["rows"][-1][0] <= reported["t"]
    state = RunState.after(minute.recorder.rows[:-500], minute.peers)
    for name, peer in state.peers.items():
        assert (reported["base"][name]["role"], reported["base"][name]["last"]) == (peer.role, peer.log.last)


def test_html_page_can_be_built_for_a_run_without_events_or_peers(story: Make) -> None:
    assert [kind for _, kind, *_ in Page(html_page.page(story().timeline)).run["rows"]] == ["health"]
    assert Page(html_page.page(story([]).timeline)).run["meta"]["peers"] == []


@pytest.mark.further
def test_building_an_html_page_imports_no_widgets_pandas_or_matplotlib() -> None:
    code = (
        "import sys; from groupkit.pictures.page import html_page; from groupkit.sim.recorder import Recorder; "
        "from groupkit.timeline.timeline import Timeline; html_page.page(Timeline(Recorder(float, {'peers': ['a']}))); "
        "print([name for name in ('groupkit_widgets', 'anywidget', 'pandas', 'matplotlib') if name in sys.modules])"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == "[]"
