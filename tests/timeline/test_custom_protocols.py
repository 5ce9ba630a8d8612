"""Tests that the DataFrames and plots of a custom protocol contain what its nodes provide, and omit the rest.

The expected values follow from a hand-written run, or from the attributes that a test gives its nodes.
"""

from __future__ import annotations

import io
import re
from collections.abc import Callable
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest
from matplotlib.figure import Figure
from matplotlib.text import Text

from groupkit import Cluster, Node, Timeline, plot, run
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.static import still
from groupkit.timeline.analysis.state import RunState, summarise
from groupkit.timeline.protocols import carried, kind_of

Make = Callable[..., Any]


class Letter:
    """A message with arbitrary fields, like those that custom protocols send."""

    def __init__(self, kind: str, **fields: Any) -> None:
        self.kind, self.payload, self.term = kind, fields, 0

    def brief(self) -> str:
        return ", ".join(f"{name}={value}" for name, value in self.payload.items())


@pytest.fixture
def beats(story: Make) -> Any:
    """Returns a run of three peers that exchange messages but have no terms, leaders or logs. Peer b crashes at 2 s."""
    s = story("abc")
    del s.recorder.meta["quorum"], s.recorder.meta["rules"]
    for peer in "abc":
        s.row("state", peer, "peer", None, None).row("values", peer, (("suspects", ()), ("beats", 0)))
    s.at(1.0).send("a", "b", Letter("alive", count=1))
    s.send("b", "a", Letter("append", value=3))
    s.row("print", "a", "hello <b>")
    s.at(2.0).fault("kill", "b").state("b", "down", None).fault("cut", "a", "c")
    s.at(3.0).row("values", "a", (("suspects", ("b",)), ("beats", 1)))
    return s.at(5.0)


def test_dataframes_work_for_a_protocol_without_terms_leaders_or_logs(beats: Any) -> None:
    t = beats.timeline
    for name in ("leadership", "elections", "bonds", "commands"):
        assert getattr(t, name)().empty, name
    assert not t.committed().to_numpy().any() and not t.log().to_numpy().any()
    assert [name for name in ("roles", "leadership", "messages") if "term" in getattr(t, name)()] == []
    assert t.roles()["role"].tolist() == ["peer", "peer", "peer", "down"]
    assert t.messages()["text"].tolist() == ["count=1", "value=3"]
    assert t.messages()["kind"].tolist() == ["alive", "append"], "an append of Raft without entries is a heartbeat"
    assert "hello <b>" in " ".join(t.events()["text"])
    assert t.faults()["verb"].tolist() == ["kill", "cut"]


def test_states_has_a_column_for_each_shown_attribute(beats: Any) -> None:
    states = beats.timeline.states()
    assert list(states) == ["time", "peer", "suspects", "beats"]
    assert states.iloc[-1].tolist() == [3.0, "a", ("b",), 1]
    assert beats.timeline.until(0.5).states()["beats"].tolist() == [0, 0, 0]


def test_html_of_a_protocol_without_terms_leaders_or_logs_does_not_mention_them(beats: Any, tmp_path: Path) -> None:
    t: Timeline = beats.timeline
    assert repr(t) == "Timeline(3 peers, 0 to 5 s, 2 messages, seed 7)"
    picture = t._repr_html_()
    assert ">Messages</text>" in picture and ">b down since 2 s<" in picture and ">a–c cut since 2 s<" in picture
    assert not [word for word in ("ommitted", "lead", "term ") if word in picture.split("</style>")[1]]
    t.to_html(tmp_path / "run.html")
    rows = whole_run(t)["rows"]
    assert [row[3:] for row in rows if row[1] == "state"] == [["peer", None, None]] * 3 + [["down", None, None]]


@pytest.mark.further
def test_the_plot_of_a_protocol_without_leaders_has_a_row_for_each_peer(beats: Any) -> None:
    figure, file = Figure(), io.StringIO()
    beats.timeline.plot(ax=figure).set_title("Beats")
    figure.savefig(file, format="svg")
    assert {"a", "b", "c", "suspects=(), beats=0", "down since 2 s"} <= {
        text.get_text() for text in figure.findobj(Text)
    }
    assert re.search(r"<title>Beats: [^<]*The run from 0 to 5 s\. From \S+ to 5 s: b down 3\.0 s\.", file.getvalue())


def test_leader_of_a_protocol_without_terms_appears_in_leadership_and_in_the_html(beats: Any) -> None:
    beats.state("c", "leader", None, "c").at(9.0)
    t = beats.timeline
    assert t.leadership()["leader"].tolist() == ["c"]
    assert ">c has no majority</text>" in t._repr_html_() and ">Messages</text>" in t._repr_html_()
    assert "c" in whole_run(t)["says"][-1][3]


def test_peer_that_names_itself_as_leader_counts_as_the_leader_in_a_protocol_without_roles(beats: Any) -> None:
    beats.state("a", "peer", 1, "c").state("c", "peer", 1, "c").at(9.0)
    assert beats.timeline.leadership()[["leader", "term"]].to_numpy().tolist() == [["c", 1]]
    picture = still(beats.timeline, ring=True, plot=False)
    assert picture.count('<path class="stroke-leader1"') == 1 and ">c has no majority<" in picture, "a hollow crown"


def test_digest_and_diff_work_for_messages_with_custom_fields(beats: Any) -> None:
    whole, half = beats.timeline, beats.timeline.until(1.5)
    assert whole.digest() != half.digest() == beats.timeline.until(1.5).digest()
    assert whole.diff(half).time == 2.0


def test_trimming_a_recording_preserves_the_displayed_attributes_of_custom_nodes(beats: Any) -> None:
    kept = summarise(beats.recorder.rows, "abc", 5.0)
    assert RunState.after(kept, "abc").peers["a"].values == (("suspects", ("b",)), ("beats", 1))
    assert RunState.after(kept, "abc").peers["a"].term is None


def test_custom_message_may_reuse_a_raft_field_name_for_any_value() -> None:
    found = [Letter("append", entries=[1, 2]), Letter("append", entries=[]), Letter("append", entries=5)]
    assert [kind_of(one) for one in found] == ["append", "heartbeat", "append"]
    assert [carried(one) for one in [*found, Letter("forward")]] == [2, 0, 0, 0]


def run_with_attributes(shows: tuple[str, ...] = (), **attributes: Any) -> Timeline:
    """Returns a run of three nodes that have only these attributes, and are all killed at 1 s."""

    def begin(node: Node) -> None:
        vars(node).update(deepcopy(attributes))

    async def main() -> Timeline:
        cluster = Cluster(3, node=type("Plain", (Node,), {"__init__": begin, "shows": shows}))
        await cluster.clock.advance(1)
        cluster.kill(*"abc")
        await cluster.clock.advance(5)
        return cluster.timeline

    return run(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("attributes", [{}, {"term": 1}, {"role": "backup"}])
def test_outages_and_downtime_are_refused_if_the_nodes_show_no_leader(attributes: dict[str, Any]) -> None:
    timeline = run_with_attributes(**attributes)
    for frame in (timeline.outages, timeline.downtime):
        with pytest.raises(ValueError, match=r"no leader in `role` or `leader`: use outages\(clients=True\)"):
            frame()
    assert timeline.outages(clients=True).empty and timeline._repr_html_()
    assert len(run_with_attributes(**attributes, leader="a").outages()) == 1


@pytest.mark.parametrize(
    ("attributes", "missing"),
    [
        ({"log": [(1, "x")]}, "they have no integer `term`"),
        (
            {"log": ["x"]},
            "they have no integer `term`, and their `log` is recorded as a plain value, because .* `shows`.",
        ),
        (
            {"log": ["x"], "term": 1, "shows": ("log",)},
            "their `log` is recorded as a plain value, because .* `shows`.",
        ),
        ({"term": 1}, "they have no `log`"),
    ],
)
def test_logs_plot_error_names_the_attributes_that_the_nodes_lack(attributes: dict[str, Any], missing: str) -> None:
    with pytest.raises(ValueError, match=f", but {missing}; plot.spacetime"):
        plot.logs(run_with_attributes(**attributes))


def test_run_whose_nodes_use_an_empty_string_for_no_leader_can_be_saved_and_loaded(tmp_path: Path) -> None:
    timeline = run_with_attributes(role="follower", term=0, leader="")
    timeline.save(tmp_path / "run.jsonl.gz")
    assert Timeline.load(tmp_path / "run.jsonl.gz").digest() == timeline.digest()
