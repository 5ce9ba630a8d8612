"""Tests the terminal demo, ``python -m groupkit.demo``.

Its text must be true for every seed, deterministic, and readable in 80 columns and in a pipe. The claims in the text
are compared with the timeline of the run.
"""

import io
import os
import re
import subprocess
import sys

import pytest
from rich.cells import cell_len
from rich.console import Console

from groupkit import demo, run
from tests.repository import tree

PNG = b"\x89PNG\r\n\x1a\n"
CHAPTERS = ["elect", "commit", "kill", "restart", "split", "heal"]


def play_demo(seed, **look):
    """Returns the text of the demo for this seed, its timeline, and the end of each chapter."""
    page = io.StringIO()
    console = Console(file=page, width=80, highlight=False, **look)
    timeline, moments = run(lambda: demo.play(console, seed))
    return page.getvalue(), timeline, moments


def single_line(text):
    return " ".join(text.split())


def run_as_command(folder, *words, hash_seed="0", encoding="utf-8", **more):
    """Runs the demo in a new process, as a user would, with its output in a pipe."""
    settings = {"PYTHONHASHSEED": hash_seed, "PYTHONIOENCODING": encoding, "PYTHONPATH": str(tree.ROOT), **more}
    plain = {name: value for name, value in os.environ.items() if name not in ("COLUMNS", "FORCE_COLOR", "NO_COLOR")}
    command = [sys.executable, "-m", "groupkit.demo", *words]
    return subprocess.run(command, capture_output=True, cwd=folder, env={**plain, **settings}, timeout=600)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", range(12))
def test_command_line_demo_has_three_successive_leaders_and_the_same_final_counter_for_every_seed(seed):
    text, timeline, moments = play_demo(seed)
    assert [chapter for chapter, _, _ in moments] == CHAPTERS
    first, second, third = timeline.leadership()["leader"]
    assert first != second != third
    assert "CommandLost: Counter.Increment(n=100) is lost" in single_line(text)
    assert "committed at index 15. The counter is 114 at every peer." in single_line(text)
    assert set(timeline.committed().iloc[-1]) == {15}
    assert not timeline.events()["kind"].isin(["violation", "stall"]).any()


@pytest.mark.further
def test_demo_mentions_a_split_vote_exactly_if_a_term_had_no_leader():
    for seed in range(200):
        text, timeline, _ = play_demo(seed)
        missing = {1, 2, 3} - set(timeline.leadership()["term"])
        assert ("had no winner" in single_line(text)) == bool(missing)
        if missing:
            assert f"(Term {min(missing)} had no winner, as the votes were split.)" in single_line(text)
            return
    raise AssertionError("200 stories, and no vote was split")


@pytest.mark.further
def test_minority_commits_nothing_during_the_partition_in_the_demo():
    _, timeline, moments = play_demo(7)
    ends = {chapter: time for chapter, time, _ in moments}
    committed = timeline.committed()
    before, after = (committed.loc[: ends[name]].iloc[-1] for name in ("restart", "split"))
    assert sorted(after - before) == [0, 0, 4, 4, 4]


@pytest.mark.parametrize("look", [{}, {"force_terminal": True, "color_system": "truecolor"}], ids=["plain", "coloured"])
def test_demo_output_fits_in_80_columns_with_and_without_colour(look):
    text, _, _ = play_demo(7, **look)
    assert ("\x1b[" in text) == bool(look)
    lines = re.sub(r"\x1b\[[0-9;]*m", "", text).splitlines()
    assert max(map(cell_len, lines)) == 80
    assert all(f"{number}  " in text for number in range(1, 7))


@pytest.mark.slow
def test_piped_demo_prints_plain_text_and_saves_a_plot_that_are_the_same_for_any_hash_seed(tmp_path):
    first = run_as_command(tmp_path)
    assert first.returncode == 0, first.stderr.decode()
    text = first.stdout.decode()
    assert "\x1b" not in text and not first.stderr
    assert "timeline.leadership()" in text and "timeline.committed()" in text
    assert text.endswith("Saved the commit plot to groupkit-demo.png\n")
    assert (tmp_path / "groupkit-demo.png").read_bytes().startswith(PNG)
    again = run_as_command(tmp_path, "--png", "other.png", hash_seed="1")
    assert again.stdout.decode() == text.replace("groupkit-demo.png", "other.png")
    assert (tmp_path / "other.png").read_bytes() == (tmp_path / "groupkit-demo.png").read_bytes()


@pytest.mark.slow
def test_demo_runs_in_a_terminal_that_supports_only_ascii(tmp_path):
    answer = run_as_command(tmp_path, "--seed", "3", encoding="ascii")
    assert answer.returncode == 0, answer.stderr.decode()
    assert "leader" in answer.stdout.decode("ascii") and "♛" not in answer.stdout.decode("ascii")


@pytest.mark.parametrize(
    ("words", "says"),
    [
        (["--seed", "x"], "invalid int value: 'x'"),
        (["--png", "no/such/folder/a.png"], "must be a file in an existing folder"),
        (["--png", "."], "must be a file in an existing folder"),
    ],
)
def test_demo_exits_with_a_usage_error_for_invalid_arguments(words, says, capsys):
    with pytest.raises(SystemExit) as left:
        demo.main(words)
    assert left.value.code == 2
    assert says in capsys.readouterr().err
