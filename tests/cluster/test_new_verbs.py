"""Tests the guide to adding a fault, in docs/contributing/extending.md.

The test adds two link faults to a copy of groupkit by following only the guide's steps, and then runs ``new_verbs.py``
and ``test_every_verb.py`` against that copy.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
# For each step: the file, and the code to insert after the lines that start with the given text.
STEPS = {
    "sim/faults.py": {
        "# -- links ---": """
def deafen(world, peer): _cut_as_described(world, "deafen", peer, ())
def line_up(world): _cut_as_described(world, "line_up", None, tuple(sorted(world.processes)))
""",
        "VERBS: Final": '"deafen": Verb(deafen, check_peer), "line_up": Verb(line_up, check_nothing),',
    },
    "sim/verbs.py": {
        "WORLD_VERBS: Final": """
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
""",
    },
    "cluster/network.py": {
        '        self._run.apply_fault("partition"': '''
    def deafen(self, peer):
        """Cut all links into one peer."""
        self._run.apply_fault("deafen", peer)

    def line_up(self):
        """Cut all links except those between neighbours in the alphabet."""
        self._run.apply_fault("line_up")
''',
    },
}


def test_contributor_guide_to_adding_a_fault_lists_the_same_steps_as_the_test_that_follows_it():
    section = (ROOT / "docs/contributing/extending.md").read_text(encoding="utf-8").partition("## Add a fault")[2]
    assert re.findall(r"^\| \d\..*? \| `(\S+)` \|", section, re.MULTILINE) == list(STEPS)
    assert "_cut_as_described" in section and "EACH_OTHER_PEER" in section


@pytest.mark.further
def test_link_fault_added_by_following_the_guide_appears_in_dataframes_events_and_plots(tmp_path):
    # Files come and go in __pycache__ while other tests import modules.
    shutil.copytree(ROOT / "groupkit", tmp_path / "groupkit", ignore=shutil.ignore_patterns("__pycache__"))
    for name, additions in STEPS.items():
        path = tmp_path / "groupkit" / name
        lines = path.read_text(encoding="utf-8").splitlines()
        for beginning, code in additions.items():
            (number,) = [number for number, line in enumerate(lines) if line.startswith(beginning)]
            lines.insert(number + 1, code)
        path.write_text("\n".join(lines), encoding="utf-8")
    files = [str(ROOT / "tests" / "cluster" / name) for name in ("new_verbs.py", "test_every_verb.py")]
    options = ["-q", "-n0", "-m", "", "-p", "no:cacheprovider", "-k", "(deafen or line_up or each_verb) and not nodes"]
    options += ["-W", "ignore::DeprecationWarning"]  # raised by the old libraries in `.ci/versions lowest`
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    command = [sys.executable, "-m", "pytest", *files, *options, "-o", f"pythonpath={tmp_path.as_posix()!r}"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stdout + done.stderr
