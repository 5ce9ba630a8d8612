"""Tests the columns, dtypes and values of the timeline's DataFrames.

Most runs are written row by row with ``Story``, so the expected values follow directly from each scenario.
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from matplotlib import pyplot as plt

from groupkit import Cluster, Node
from groupkit import run as run_main
from groupkit.pictures.page.json_data import whole_run
from groupkit.raft.messages import Append, AppendReply, Forward, Vote, VoteReply
from groupkit.sim.recorder import SavedMessage
from groupkit.timeline.timeline import Timeline

Make = Callable[..., Any]
SPAN = {"start": "float64", "end": "float64", "duration": "float64"}
COLUMNS = {
    "events": {"time": "float64", "kind": "category", "peer": "category", "text": "str"},
    "leadership": {"leader": "category", "term": "int64", **SPAN, "open": "bool", "followers_max": "int64"},
    "roles": {"peer": "category", "role": "category", "term": "int64", **SPAN, "open": "bool"},
    "elections": {
        "peer": "category", "term": "int64", "pre": "bool", **SPAN, "votes_for": "int64", "votes_against": "int64",
        "outcome": "category", "why": "str", "reason": "str",
    },
    "votes": {
        "time": "float64", "term": "int64", "pre": "bool", "candidate": "category", "voter": "category",
        "granted": "bool", "reason": "str", "why": "str",
    },
    "messages": {
        "number": "int64", "sent": "float64", "arrived": "float64", "src": "category", "dst": "category",
        "kind": "category", "term": "int64", "entries": "int64", "fate": "category",
    },
    "bonds": {"a": "category", "b": "category", **SPAN, "open": "bool", "reason": "str", "code": "str"},
    "faults": {"time": "float64", "verb": "str", "peer": "category", "args": "str", **SPAN, "open": "bool"},
    "entries": {
        "index": "int64", "term": "int64", "leader": "category", "command": "str", "appended": "float64",
        "committed": "float64", "discarded": "float64", "copies": "int64", "discarded_by": "str", "outcome": "category",
    },
    "commands": {
        "ident": "int64", "origin": "category", "command": "str", "count": "int64", "submitted": "float64",
        "indexed": "float64", "committed": "float64", "term": "int64", "index": "int64", "latency": "float64",
        "outcome": "category", "why": "str", "reason": "str", "waited": "float64", "client": "category",
    },
    "downtime": {
        "outage": "int64", "phase": "category", "start": "float64", "end": "float64", "duration": "float64",
        "reason": "str", "why": "str", "faults": "str",
    },
    "queries": {
        "ident": "int64", "origin": "category", "query": "str", "consistency": "category", "submitted": "float64",
        "answered": "float64", "latency": "float64", "outcome": "category", "why": "str", "reason": "str",
        "waited": "float64", "client": "category",
    },
}  # fmt: skip


def dtypes_of(frame: pd.DataFrame) -> dict[str, str]:
    text = {"object": "str"}  # A column of tuples or lists has this type too.
    return {name: text.get(str(kind), str(kind)) for name, kind in frame.dtypes.items()}


@pytest.mark.parametrize("name", COLUMNS)
def test_columns_and_dtypes_are_the_same_for_an_empty_run_and_a_full_one(story: Make, run: Make, name: str) -> None:
    empty, full = getattr(story("abc").timeline, name)(), getattr(run(list("abc"), 10.0).timeline, name)()
    assert dtypes_of(empty) == dtypes_of(full) == COLUMNS[name]
    assert len(empty) == 0
    assert dtypes_of(pd.concat([full, empty])) == COLUMNS[name]  # categories agree between runs


def test_peer_columns_sort_in_the_order_of_the_peers_and_not_alphabetically(story: Make) -> None:
    s = story(["n2", "n10", "b"]).at(1.0)
    for peer in ("b", "n10", "n2"):
        s.state(peer, "follower", 1)
    assert list(s.timeline.roles().sort_values("peer")["peer"]) == ["n2", "n10", "b"]
    assert list(s.timeline.committed().columns) == ["n2", "n10", "b"]


def test_committed_has_one_column_per_peer_and_is_forward_filled(story: Make) -> None:
    s = story("ab").everybody(1, "a").at(1.0).committed(2, "a").at(2.0).committed(2, "b").committed(3, "a").at(5.0)
    frame = s.timeline.committed(corners=False)
    assert frame.index.name == "time"
    assert frame.index.tolist() == [0.0, 1.0, 2.0, 5.0]
    assert frame["a"].tolist() == [0, 2, 3, 3]
    assert frame["b"].tolist() == [0, 0, 2, 2]
    assert set(map(str, frame.dtypes)) == {"int64"}


@pytest.mark.further
def test_plotting_the_committed_dataframe_draws_vertical_steps(run: Make) -> None:
    timeline = run(list("abc"), 10.0).timeline
    frame = timeline.committed()
    assert frame.index.is_unique
    assert frame.index.is_monotonic_increasing
    ax = frame.plot()
    for line in ax.get_lines():
        x, y = np.asarray(line.get_xdata(), float), np.asarray(line.get_ydata(), float)
        rises = np.flatnonzero(np.diff(y))
        assert len(rises)
        assert (np.diff(x)[rises] < 3e-9).all()  # as steep as distinct timedeltas allow
    plt.close(ax.figure)
    sparse = timeline.committed(corners=False)
    pd.testing.assert_frame_equal(frame.loc[sparse.index], sparse)


def test_committed_of_an_empty_run_has_rows_for_the_start_and_the_end(story: Make) -> None:
    s = story("ab").at(3.0)
    frame = s.timeline.committed()
    assert frame.to_numpy().tolist() == [[0, 0]] * len(frame)
    assert (frame.index[0], frame.index[-1]) == (0.0, 3.0)
    assert story("ab").timeline.committed().index.tolist() == [0.0]
    assert story("").timeline.committed().shape == (1, 0)


def test_log_dataframe_contains_last_indexes_or_optionally_last_terms(story: Make) -> None:
    s = story("a").at(1.0).put("a", 1, (1, "x"), (3, "y")).at(2.0).put("a", 2)
    assert s.timeline.log(corners=False)["a"].tolist() == [0, 2, 1]
    assert s.timeline.log(terms=True, corners=False)["a"].tolist() == [0, 3, 0]


def test_messages_lists_the_kind_and_the_fate_of_each_message(story: Make) -> None:
    s = story("ab").at(1.0)
    s.send("a", "b", Append(1, 0, 0, [(1, "x", None), (1, "y", None)], 0, 1), 0.5)
    s.send("a", "b", Append(1, 0, 0, (), 0, 1), None, "cut")
    s.send("b", "a", AppendReply(1, True, 2, 1), 0.5, "duplicate")
    s.send("b", "a", Vote(1, 0, 0), 0.5, "down")
    s.send("b", "a", Vote(1, 0, 0), 5.0)
    s.send("b", "a", Vote(1, 0, 0), 0.1, "eaten by a bird")
    frame = s.at(3.0).timeline.messages()
    assert frame["kind"].tolist() == ["append", "heartbeat", "append_reply", "vote", "vote", "vote"]
    assert frame["entries"].tolist() == [2, 0, 0, 0, 0, 0]
    assert frame["fate"].tolist() == ["delivered", "cut", "duplicate", "down", "on its way", "eaten by a bird"]
    assert frame["arrived"].isna().tolist() == [False, True, False, True, True, True]
    assert frame["number"].tolist() == [1, 2, 3, 4, 5, 6]


def test_messages_counts_the_entries_in_each_message_before_and_after_saving(story: Make, tmp_path: Path) -> None:
    two = ((1, "x", None), (1, "y", None))
    s = story("ab").at(1.0)
    fetched = SavedMessage("fetched", 1, {"entries": two}, "of an earlier version")
    for message in (Append(1, 0, 0, two, 0, 1), fetched, Forward(1, two), Vote(1, 0, 0)):
        s.send("a", "b", message)
    s.at(2.0).timeline.save(tmp_path / "run")
    for timeline in (s.timeline, Timeline.load(tmp_path / "run")):
        frame = timeline.messages()
        assert frame["kind"].tolist() == ["append", "fetched", "forward", "vote"]
        assert frame["entries"].tolist() == [2, 2, 2, 0]
        assert [message[8] for message in whole_run(timeline)["msgs"]] == [2, 2, 2, 0]


def test_votes_agrees_with_elections_and_gives_the_reason_for_a_refusal() -> None:
    async def main() -> Timeline:
        async with Cluster(3, latency=0.01) as cluster:
            leader = await cluster.when().leader_elected()
            behind = next(peer.id for peer in cluster if peer.id != leader)
            cluster.isolate(behind)
            await cluster[leader].group.execute("x")
            cluster.kill(leader)
            cluster.heal()
            cluster.timeout_now(behind)
            await cluster.when().leader_changed()
            return cluster.timeline

    timeline = run_main(main, seed=3)
    votes, elections = timeline.votes(), timeline.elections()
    real = votes[~votes["pre"]]
    for election in elections[~elections["pre"]].itertuples():
        answers = real[(real["term"] == election.term) & (real["candidate"] == election.peer)]
        assert (answers["granted"].sum(), (~answers["granted"]).sum()) == (election.votes_for, election.votes_against)
    assert not real[real["granted"]].duplicated(["term", "voter"]).any()  # one vote in a term
    assert "timeout_now" in set(elections["reason"])
    refused = real[real["reason"] == "log_behind"].iloc[0]
    assert refused["candidate"] != refused["voter"] and not refused["granted"]
    assert re.fullmatch(r"its log \(term 0, index 0\) is behind mine \(term 1, index \d\)", refused["why"])


@pytest.mark.further
def test_messages_with_details_adds_a_column_for_each_raft_message_field(story: Make, tmp_path: Path) -> None:
    s = story("ab").at(1.0)
    s.send("a", "b", Append(1, 7, 1, ((1, "x", None),), 6, 1))
    s.send("b", "a", VoteReply(2, False, False, ("voted", "c", 2)))
    s.at(2.0).timeline.save(tmp_path / "run")
    for timeline in (s.timeline, Timeline.load(tmp_path / "run")):
        frame = timeline.messages(details=True)
        plain = timeline.messages()
        pd.testing.assert_frame_equal(frame[list(plain.columns)], plain)
        append, reply = (frame.loc[place].dropna().drop(list(plain.columns)).to_dict() for place in (0, 1))
        assert append == {"prev_index": 7, "prev_term": 1, "commit": 6, "round": 1}
        assert reply == {
            "abstains": False, "granted": False, "pre": False, "reason": "voted", "why": "it voted for c in term 2",
        }  # fmt: skip
        assert (str(frame["prev_index"].dtype), str(frame["granted"].dtype)) == ("Int64", "boolean")
    assert story("ab").timeline.messages(details=True).empty


class Asks(Node):
    def on_start(self) -> None:
        self.broadcast("ask", kind="tea", size=2)

    def on_ask(self, sender: str, kind: str, size: int) -> None: ...


def test_messages_with_details_renames_a_custom_field_that_clashes_with_a_column() -> None:
    async def main() -> Timeline:
        async with Cluster(2, node=Asks) as cluster:
            await cluster.clock.advance(1.0)
            return cluster.timeline

    frame = run_main(main).messages(details=True)
    assert frame[["kind", "kind_", "size"]].drop_duplicates().to_numpy().tolist() == [["ask", "tea", 2]]


@pytest.mark.parametrize("name", COLUMNS)
def test_every_dataframe_column_is_documented_in_the_docstring_and_the_manual(name: str) -> None:
    docstring = getattr(Timeline, name).__doc__
    page = (Path(__file__).parents[2] / "docs" / "recording.md").read_text(encoding="utf-8")
    row = next(line for line in page.splitlines() if line.startswith(f"| `{name}()`"))
    for column in COLUMNS[name]:
        assert f"``{column}``" in docstring
        assert f"`{column}`" in row


def test_messages_ignores_the_fates_of_messages_that_are_not_in_the_recording(story: Make) -> None:
    s = story("ab")
    s.send("a", "b", Vote(1, 0, 0))
    s.recorder.fates[0] = s.recorder.fates[7] = ("lost", 0.0)
    assert s.at(1.0).timeline.messages()["fate"].tolist() == ["delivered"]


def test_leadership_faults_elections_and_roles_describe_a_hand_written_run(run: Make) -> None:
    timeline = run(list("abc"), 10.0).timeline
    led = timeline.leadership()
    assert led["term"].tolist() == [1, 2, 3, 4]
    assert led["open"].tolist() == [False, False, False, True]
    assert led["duration"].sum() <= 10.0
    faults = timeline.faults()
    assert faults["verb"].tolist() == ["kill", "partition", "heal", "restart"]
    assert faults.loc[1, "args"] == "a b | c"
    held = timeline.elections()
    assert held.groupby("outcome", observed=True).size().to_dict() == {"won": 4, "lost": 4}
    assert "b refused c" in " ".join(timeline.events()["text"])
    roles = timeline.roles()
    assert roles.groupby("peer", observed=True)["duration"].sum().round(6).tolist() == [10.0, 10.0, 10.0]


def test_dataframe_attrs_contain_the_seed_the_quorum_and_the_disabled_rules(story: Make) -> None:
    s = story("a", rules={"pre_vote": False, "read_index": True})
    assert s.timeline.roles().attrs == {"seed": 7, "quorum": "members", "rules_off": ("pre_vote",)}


def test_dataframes_are_refused_if_the_recorder_has_dropped_rows_or_messages(story: Make) -> None:
    s = story("ab").at(4.0).everybody(1, "a")
    s.send("a", "b", Vote(1, 0, 0))
    s.recorder.dropped_rows, s.recorder.dropped_messages = 1000, 500
    timeline = s.at(6.0).timeline
    assert (timeline.start, timeline.dropped.rows, timeline.dropped.messages) == (4.0, 1000, 500)
    with pytest.raises(ValueError, match=r"dropped the messages before 4 s, .* timeline.between\(4.01\).messages\(\)"):
        timeline.messages()
    with pytest.raises(ValueError, match=r"dropped the run before 4 s, .* timeline.between\(4.01\).committed\(\)"):
        timeline.committed()
    assert "1,000 rows, so frames begin at 4 s." in timeline._repr_html_()
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert "Timeline(" in repr(timeline)


def test_timeline_includes_rows_that_are_recorded_after_it_was_created(story: Make) -> None:
    s = story("a")
    timeline = s.timeline
    assert len(timeline.events()) == 0
    s.at(1.0).state("a", "leader", 1, "a")
    assert len(timeline.events()) == 1
