"""Tests the guide to adding a fault, in docs/contributing/extending.md.

The test adds two link faults and a garbage collection pause to a copy of groupkit by following only the guide's steps.
It then runs ``new_verbs.py``, ``new_pause.py`` and ``test_every_verb.py`` against that copy.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
# For each step: the file, and the code to insert before the lines that start with the given text.
STEPS = {
    "sim/faults.py": {
        "# -- links ---": """
def deafen(world, peer): _cut_as_described(world, "deafen", peer, ())
def line_up(world): _cut_as_described(world, "line_up", None, tuple(sorted(world.processes)))
def gc_pause(world, peer): _pause(world, "gc_pause", peer)
def end_gc(world, peer):
    verbs = [row[3] for row in world.history if row[1:3] == ("fault", peer) and row[3] in ("freeze", "gc_pause")]
    if verbs[-1:] == ["gc_pause"]:  # It does not end a freeze.
        _resume(world, "end_gc", peer)
""",
        '    "drift": Verb(': """
    "deafen": Verb(deafen, check_peer, accepts_several_peers=True),
    "line_up": Verb(line_up, check_nothing),
    "gc_pause": Verb(gc_pause, check_peer, accepts_several_peers=True),
    "end_gc": Verb(end_gc, check_peer, accepts_several_peers=True),
""",
    },
    "sim/verbs.py": {
        '    "drift": Description(': """
    "deafen": Description(
        "", cuts=lambda peer, args: [(EACH_OTHER_PEER, peer)],
        menu=("Deafen",), word="deafened", lasted=("was deafened", "were deafened"),
        sentence="{who} no longer receives messages", file_version=99,
        words=Words(
            noun=("a deaf peer", "deaf peers"), lane="Deaf", one="{who} was deafened", several="{who} were deafened",
            named="{who} deafened", active="{who} {was} deaf", repaired="{who} could hear again",
        ),
    ),
    "line_up": Description(
        world_row="name*", acts_on="links", word="severed",
        cuts=lambda peer, line: [(a, b) for a in line for b in line if abs(line.index(a) - line.index(b)) > 1],
        sentence="the peers stand in a line", file_version=99,
        words=Words(
            noun=("a line of peers",), lane="Line", named="line of peers", active="the peers stood in a line",
            repaired="the line ended",
        ),
    ),
    "gc_pause": Description(
        "", halts=True, ended_by=("end_gc", "thaw", "kill"), menu=("Collect garbage",), undo_menu="End the collection",
        label="halted", word="halted", lasted=("was halted", "were halted"), sentence="{who} was halted",
        file_version=99,
        words=Words(
            noun=("a halted peer", "halted peers"), lane="Halted", event="a hiccup",
            of_leader=("Stalling the leader", "hiccups of the leader"), brief="halted", several="{who} were halted",
            named="{who} halted", active="{who} {was} halted", repaired="{who} roused",
        ),
    ),
    "end_gc": Description(
        "", sentence="{who} wakes up", file_version=99,
        words=Words(brief="roused", one="{who} was roused", several="{who} were roused"),
    ),
""",
    },
    "cluster/network.py": {
        "    def heal(": '''
    def deafen(self, peer=NO_PEER, *more):
        """Cut all links into one or more peers."""
        self._apply_to_each_peer("deafen", peer, *more)

    def line_up(self):
        """Cut all links except those between neighbours in the alphabet."""
        self._run.apply_fault("line_up")

    def gc_pause(self, peer=NO_PEER, *more):
        """Pause one or more peers for a garbage collection."""
        self._apply_to_each_peer("gc_pause", peer, *more)

    def end_gc(self, peer=NO_PEER, *more):
        """End the garbage collection of one or more peers."""
        self._apply_to_each_peer("end_gc", peer, *more)
''',
    },
}


def test_contributor_guide_to_adding_a_fault_lists_the_same_steps_as_the_test_that_follows_it():
    section = (ROOT / "docs/contributing/extending.md").read_text(encoding="utf-8").partition("## Add a fault")[2]
    assert re.findall(r"^\| \d\..*? \| `(\S+)` \|", section, re.MULTILINE) == list(STEPS)
    names = ["_cut_as_described", "EACH_OTHER_PEER", "_pause", "_resume"]
    names += ["accepts_several_peers=True", "_apply_to_each_peer"]
    assert [name for name in names if f"`{name}`" not in section] == []


@pytest.mark.further
def test_faults_added_by_following_the_guide_appear_in_dataframes_events_and_plots(tmp_path):
    # The bytecode saves compiling the copy. Its temporary files come and go while other tests import modules.
    shutil.copytree(ROOT / "groupkit", tmp_path / "groupkit", ignore=shutil.ignore_patterns("*.pyc.*"))
    for name, additions in STEPS.items():
        path = tmp_path / "groupkit" / name
        lines = path.read_text(encoding="utf-8").splitlines()
        for beginning, code in additions.items():
            (number,) = [number for number, line in enumerate(lines) if line.startswith(beginning)]
            lines.insert(number, code)
        path.write_text("\n".join(lines), encoding="utf-8")
    files = [str(ROOT / "tests" / "cluster" / name) for name in ("new_verbs.py", "new_pause.py", "test_every_verb.py")]
    selection = "(deafen or line_up or gc_pause or end_gc or each_verb) and not nodes"
    options = ["-q", "-n0", "-m", "", "-p", "no:cacheprovider", "-k", selection]
    options += ["-W", "ignore::DeprecationWarning"]  # raised by the old libraries in `.ci/versions lowest`
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    command = [sys.executable, "-m", "pytest", *files, *options, "-o", f"pythonpath={tmp_path.as_posix()!r}"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stdout + done.stderr
