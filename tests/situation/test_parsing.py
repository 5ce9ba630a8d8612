"""Tests that ``Situation`` parses logs as people type and paste them, and refuses ambiguous or invalid input.

The expected logs and error messages are written by hand.
"""

import pickle
import re

import numpy as np
import pytest
from matplotlib.figure import Figure

from groupkit import Counter, Situation

LOGS = {"S1": (1, 1, 12), "S2": (), "S3": (1, 2)}
LINES = ["S1: 1 1 12", "S2:", "S3: 1 2"]


@pytest.mark.parametrize(
    "given",
    [
        LINES,
        {"S1": "1, 1, 12", "S2": "", "S3": np.array([1, 2])},
        {"S1": [(1, "x"), (1, "y"), (12, "z")], "S2": [], "S3": "[1,2]"},
        *[between.join(LINES) for between in ("\n", "\r\n", "\n\n    ", "; ", " / ", ", ", "\n- ")],
        "\ufeffS1\uff1a1\u00a01\u200b 12\nS2: (empty)\nS3: 1 2 _  # slow",
        "Logs:\n```\nS1 = [1, 1, 12]\nS2 = []\nS3 = [1][2]\n```",
        "index: 1 2 3\n------------\nS1:    1 1 12\nS2:    -\nS3:    1 2",
        "   1 2 3\nS1 1 1 12\nS2\nS3 1 2",
        "\t1\t2\t3\nS1\t1\t1\t12\nS2\t\t\t\nS3\t1\t2\t\n",
        "peer;1;2;3\nS1;1;1;12\nS2;;;\nS3;1;2;",
        "| log index | 1 | 2 | 3 |\n|:--|---|---|---|\n| S1 | 1 | 1 | 12 |\n| S2 | | | |\n| S3 | 1 | 2 | |",
        '"peer","1","2","3"\n"S1","1","1","12"\n"S2","","",""\n"S3","1","2",""',
        ",1,2,3\nS1,1.0,1.0,12.0\n,,,\nS2,,,\nS3,1.0,2.0,",
        "S1 1,1,12\nS2\nS3 1, 2",
        "S1:\t\t1 1\t\t12\nS2:\nS3:\t1 2",
        "**S1**: 1 1 12\n**S2:**\n**S3**: 1 2",
        "| Server | Log |\n|-|-|\n| S1 | 1 1 12 |\n| S2 | |\n| S3 | 1, 2 |",
        {"S1": np.array([1.0, 1.0, 12.0]), "S2": [np.nan] * 3, "S3": [1.0, 2.0, np.nan]},
        "(S1) 1 1 12\n(S2)\n(S3) 1 2",
        '"S1": "1 1 12",\n"S2": "",\n"S3": "1 2",',
    ],
)
def test_log_parser_reads_lists_dicts_csv_markdown_and_plain_text_as_the_same_logs(given):
    assert Situation(given).logs == LOGS


def test_log_parser_names_unnamed_logs_alphabetically_and_keeps_given_names_in_order():
    for given in ("1 2 3\n-\n?", "1 2 3 / (empty) / ?", ["1 2 3", "", "?"], "(a) 1 2 3\n(b)\n(c) ?"):
        assert Situation(given).logs == {"a": (1, 2, 3), "b": (), "c": None}
    assert list(Situation("Server 2: 1\nleader: 1\nServer 1: 1").logs) == ["Server 2", "leader", "Server 1"]


@pytest.mark.parametrize(
    "logs, options, text",
    [
        ("1 1 3", {}, "is only one log: pass one for each peer"),
        ("", {}, "there are no logs"),
        ([1, 1, 3], {}, "the log of a is 1: pass a string or a list"),
        ({"1", "1 2"}, {}, "logs must be a list or dict with one log for each peer"),
        (["113", "11", "1"], {}, "'113' could mean one entry per number or one entry per digit"),
        ("S1,1,,3\nS2,1,,", {}, "entry 2 of S1 is an empty cell"),
        ("S1\t\t1\t3\nS2\t1", {}, "entry 1 of S1 is an empty cell"),
        ("| S1 | | 1 |\n| S2 | 1 | |", {}, "entry 1 of S1 is an empty cell"),
        ("peer,,1,2\nS1,,1,1\nS2,,1,", {}, "entry 1 of S1 is an empty cell"),
        ("peer,,2\nS1,1,1\nS2,1,", {}, "start at 1 or higher, with none missing"),
        ("S1,1,#N/A,3\nS2,1", {}, "the spreadsheet error #N/A"),
        (["0 1", "1"], {}, "entry 1 of a is 0"),
        (["1 ? 3", "1"], {}, "entry 2 of a is '?'"),
        ([[1.5], [True]], {}, "entry 1 of a is 1.5"),
        ("1 1\n\n1 2", {}, "an empty line could be an empty log or just spacing"),
        ("S1: 1\nS2: 1\n1 2", {}, "has no colon"),
        ("ann 1, 1\nbob 1, 2", {}, "has no colon after the name"),
        ("Q1\nS1: 1\nS2: 1", {}, "has no colon"),
        ("Figure 7\nS1 1\nS2 1", {}, "'Figure 7' could be a title or a log"),
        ("| Server | Log | Term |\n|--|--|--|\n| S1 | 1 | 3 |", {}, "has columns other than a name and a log"),
        ("| # | S1 | S2 |\n|-|-|-|\n|1|1|1|\n|2|1| |", {}, "has columns other than a name and a log"),
        ("index\tS1\tS2\n1\t1\t1\n2\t1\t", {}, "has columns other than a name and a log"),
        ("S1 | 1 2 | 3\nS2 | 1 | 3", {}, "an extra column besides the one with its terms"),
        ("| Server | 1 | 2 |\n|-|-|-|\n|1|1|1|\n|2|1||", {}, "could be a name or a term"),
        ("| | 1 | 2 |\n|-|-|-|\n|1|1|1|\n|2|1||", {}, "could be a name or a term"),
        ("S1: 1\nS1: 1 2", {}, "'S1' appears more than once"),
        ("    0 1 2\nS1: 3\nS2: 3 3 4", {}, "must be consecutive and start at 1 or higher"),
        ("    10 11 12\nS1: 3\nS2: 3 3 4", {"first": 9}, "first=9, but the indexes above the logs begin with 10"),
        (["1", "1"], {"first": 0}, "first must be an index from 1"),
        ("S1 (leader): 1\nS2: 1", {}, "pass the rest as term=, leader="),
        ("S1: 1\nS2: 1\ncommitIndex: 1", {}, "pass the rest as term=, leader="),
        ("S1: 1\nS2: 1\ncurrentTerm: 1", {}, "pass the rest as term=, leader="),
        ("S1: 1\nS2: 1\nindex: 1", {}, "only the first line can contain the indexes"),
        (["1", "1 2", "1"], {"leader": "a"}, "If a was just elected, pass term=3"),
        (["1", "1"], {"leader": "c"}, "leader refers to 'c', but the peers are a, b"),
        (["1", "1"], {"leader": "a", "down": "a"}, "a is down, so it cannot be the leader"),
        (["1", "1"], {"down": ["a", "b"]}, "leave at least one"),
        (["1", "2"], {"committed": 1}, "specify whose entries are committed"),
        (["1", "1"], {"node": Counter}, "textbook.Raft or a subclass"),
    ],
)
def test_log_parser_refuses_invalid_logs_and_options_with_an_explanation(logs, options, text):
    with pytest.raises((TypeError, ValueError), match=re.escape(text)):
        Situation(logs, **options)


@pytest.mark.parametrize(
    "ask, text",
    [
        (lambda: Situation(["1", "?"]).elections(), "only past() accepts"),
        (lambda: Situation(["2 1", "2"]).entries(), "Raft cannot arrive at these logs. The term falls"),
        (lambda: Situation(["1", "2", ""]).overwrite(1), "pass term=1 or term=2"),
        (lambda: Situation(["1", "1"]).overwrite(0), "indexes start at 1"),
        (lambda: Situation(["1", "1"], first=5).overwrite(4), "indexes start at 5"),
        (lambda: Situation(["1", "1", "1", "1"], gone=["a", "b"]).entries(), "no leader can ever be elected again"),
        (lambda: Situation.random(0, trap="long"), "'longest', 'shorter', 'majority', not 'long'"),
        (lambda: Situation.random(0, peers=2), "from 3 to 15"),
    ],
)
def test_log_analysis_methods_refuse_invalid_arguments_with_an_explanation(ask, text):
    with pytest.raises(ValueError, match=re.escape(text)):
        ask()


@pytest.mark.further
def test_hand_written_raft_state_keeps_its_details_in_repr_pickle_and_plot_and_escapes_peer_names():
    given = Situation({"$x$": [12], "<b>": [12], "c": ""}, term={"c": 3}, leader="$x$", down="c", committed=1)
    assert eval(repr(given)) == pickle.loads(pickle.dumps(given)) == given != Situation(given.logs)
    assert Situation(str(Situation(LOGS, leader="S1"))).logs == LOGS
    assert "<b>" not in given._repr_html_() + given.past()._repr_html_()
    texts = [text.get_text() for text in given.plot(ax=Figure().subplots()).texts]
    assert {r"\$x\$ leads", "c is down", "12", "term 12, committed 1", "term 3"} <= set(texts)


def test_log_parser_refuses_a_line_whose_only_number_could_be_a_peer_name_or_a_term():
    with pytest.raises(ValueError, match="could be a name or a term"):
        assert list(Situation("11 11\n12\n13 13").logs.values()) == [(11, 11), (12,), (13, 13)]
