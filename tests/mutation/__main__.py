"""Check whether the tests notice bugs in a change: python -m tests.mutation [--since COMMIT] TESTS ...

This command copies the repository and plants small bugs ("mutants") in the changed lines of the Python source. It runs
each mutant against the quick main tests in TESTS that reach it. Review the mutants that survive or are not reached.
"""

from __future__ import annotations

import argparse
import ast
import json
import os
import runpy
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from random import Random

from tests.mutation.switches import changes, with_switches

MAIN_TESTS = runpy.run_path(str(Path(__file__).parents[2] / "dev.py"))["MAIN_TESTS"]
QUICK = f"{MAIN_TESTS} and not lesson"
ALSO_OF_CI = "not (browser or exhaustive or registry or release or habit)"


def git(*arguments: str) -> list[str]:
    """Return the lines that git prints. If git fails, show its error and exit."""
    done = subprocess.run(["git", *arguments], stdout=subprocess.PIPE, encoding="utf-8")
    if done.returncode:
        sys.exit(done.returncode)
    return done.stdout.split("\n")[:-1]


def changed_lines(since: str, paths: list[str]) -> dict[str, set[int]]:
    """Return the numbers of the lines in each Python file that have changed since a commit.

    Uncommitted changes are included, but lines that were only moved are not.
    """
    found = {}
    for file in git("diff", "--name-only", "--diff-filter=d", since, "--", *paths):
        if file.endswith(".py"):
            lines = git("blame", "-s", "-w", "-M", "-C", "--root", f"^{since}", "--", file)
            found[file] = {number for number, line in enumerate(lines, 1) if not line.startswith("^")}
    for file in git("ls-files", "--others", "--exclude-standard", "--", *paths):
        if file.endswith(".py"):
            found[file] = set(range(1, Path(file).read_bytes().count(b"\n") + 2))
    return found


def main(arguments: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser("python -m tests.mutation", description=__doc__)
    parser.add_argument("tests", nargs="+", help="the files and folders of the tests near the change")
    parser.add_argument("--since", default="HEAD", help="the commit before the change (default: HEAD)")
    parser.add_argument("--only", nargs="+", default=["groupkit", "widgets"], help="the source that is mutated")
    parser.add_argument("--sample", type=int, default=100, help="the most mutants that are tried (default: 100)")
    parser.add_argument("--seed", type=int, default=1, help="chooses the sample")
    parser.add_argument("--seconds", type=float, default=10, help="processor time of tests for a mutant (default: 10)")
    parser.add_argument("--ci", action="store_true", help="also use the further and slow tests that CI runs")
    options = parser.parse_args(arguments)
    if options.sample < 1 or options.seconds <= 0:
        parser.error("--sample and --seconds must be more than 0")

    lines = changed_lines(options.since, options.only)
    trees = {file: ast.parse(Path(file).read_bytes(), file) for file in lines}
    possible = [(file, change) for file, tree in trees.items() for change in changes(tree, lines[file])]
    if not possible:
        sys.exit(f"no mutant in {' '.join(options.only)} since {options.since}: name an earlier commit with --since")
    sample = Random(options.seed).sample(possible, min(options.sample, len(possible)))
    print(f"{len(possible)} mutants are possible, {len(sample)} are tried", flush=True)

    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder)
        for file in filter(os.path.isfile, git("ls-files", "--cached", "--others", "--exclude-standard")):
            (copy / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy / file)
        job = {"seconds": options.seconds, "mutants": [f"{file}:{one.old.lineno}: {one}" for file, one in sample]}
        (copy / "mutants.json").write_text(json.dumps(job), encoding="utf-8")
        for file, tree in trees.items():
            if numbered := {number: change for number, (its_file, change) in enumerate(sample) if its_file == file}:
                (copy / file).write_text(with_switches(tree, numbered), encoding="utf-8")
        markers = ALSO_OF_CI if options.ci else QUICK
        command = [sys.executable, "-m", "pytest", "-qq", "--tb=line", "-p", "tests.mutation.trial", "-m", markers]
        environment = {
            **os.environ,
            "PYTHONPATH": os.pathsep.join([folder, str(copy / "widgets"), str(copy / "notebooks")]),
        }
        return subprocess.call([*command, *map(os.path.relpath, options.tests)], cwd=copy, env=environment)


if __name__ == "__main__":
    sys.exit(main())
