"""Looks for holes in the graders: python -m tests.exercises.mutation [exercise ...]

The command grades each mutant of the correct solutions. A mutant that keeps full marks without a warning must either be
equivalent to its solution, or be listed with a reason in survivors/. Unless it is equivalent, it is also tested with
storms and searches. If they find a bug, the grader has a hole.

The exit status is 1 if there is a hole, a mutant without a reason, or a search that does not finish. Each result is
saved immediately, so a second call continues where the first one stopped.
"""

from __future__ import annotations

import argparse
import hashlib
import inspect
import json
import signal
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from random import Random

from groupkit import exercises
from groupkit.exercises.small_cases import SmallCases
from tests.exercises.mutation import judges
from tests.exercises.mutation.changes import Mutant
from tests.exercises.mutation.grading import RIGHT, advice_of, first_failure, mutants_of, runs_of
from tests.exercises.mutation.reasons import is_equivalent, reasons

LIMIT = 60  # processor seconds for one mutant, as for a student's file
ENDLESS = f"no end within {LIMIT} s"
FAILURES = ("holes", "lack a reason", "not judged")


class Results:
    """A cache of results, stored in a file with one JSON line per result."""

    def __init__(self, path: Path) -> None:
        self.path = path
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
        rows = map(json.loads, path.read_text(encoding="utf-8").splitlines())
        self.known = {key: (version, text) for key, version, text in rows}

    def get(self, key: str, version: str, find: Callable[[str], str]) -> str:
        """Returns the result for this version of the code. If it is not cached, calls ``find(previous result)``."""
        saved, text = self.known.get(key, ("", ""))
        if saved != version:
            text = limited(find, text)
            self.known[key] = version, text
            with self.path.open("a", encoding="utf-8") as file:
                print(json.dumps([key, version, text]), file=file)
        return text


def limited(find: Callable[[str], str], earlier: str) -> str:
    """Returns ``find(earlier)``, or ``ENDLESS`` if it exceeds the CPU time limit. There is no limit on Windows."""
    stopped = False

    def stop(*_):
        nonlocal stopped
        stopped = True
        raise RuntimeError(ENDLESS)

    if not hasattr(signal, "setitimer"):
        return find(earlier)
    signal.signal(signal.SIGVTALRM, stop)
    signal.setitimer(signal.ITIMER_VIRTUAL, LIMIT, 1)
    try:
        found = find(earlier)
    except Exception:
        if not stopped:
            raise
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
    return ENDLESS if stopped else found


def digest(*texts: str) -> str:
    return hashlib.sha256("".join(texts).encode()).hexdigest()[:16]


class Survey:
    """Grades and classifies the mutants of one exercise."""

    def __init__(self, exercise: str, results: Results, effort: int) -> None:
        self.exercise, self.results, self.effort = exercise, results, effort
        folder = Path(exercises.__file__).with_name("builtin")
        protocol = {"acceptor": "paxos", "paxos": "paxos", "two_phase_commit": exercise}.get(exercise, "raft")
        files = [*sorted(folder.glob(f"{protocol}/*.py")), folder / "turns.py", folder / "directed.py"]
        self.grader = digest(*[file.read_text(encoding="utf-8") for file in files])
        self.judge = digest(Path(judges.__file__).read_text(encoding="utf-8"), self.grader, str(effort))
        self.reasons = reasons(exercise)
        self.found_by: Counter[str] = Counter()

    def verdict(self, right: tuple[type, ...], mutant: Mutant) -> tuple[str, str]:
        solution, key = mutant.applied(right), digest(right[0].__name__, mutant.source)

        def grade(earlier: str) -> str:
            def chance(run):
                return isinstance(run, SmallCases), earlier.startswith(f"{run.__name__}:"), self.found_by[run.__name__]

            return first_failure(self.exercise, solution, sorted(runs_of(self.exercise), key=chance, reverse=True))

        if failure := self.results.get(f"grade {key}", self.grader, grade):
            self.found_by[failure.partition(":")[0]] += 1
            return "lose marks", failure
        if advice := advice_of(self.exercise):
            warning = self.results.get(
                f"advice {key}", self.grader, lambda _: first_failure(self.exercise, solution, advice)
            )
            if warning:
                return "get a warning", warning
        if mutant.change and is_equivalent(self.exercise, right[0], solution[0]):
            return "equivalent", ""
        kept = "have a reason" if not mutant.change or mutant.name in self.reasons else "lack a reason"
        if not self.effort:
            return kept, ""
        why = self.results.get(
            f"judge {key}", self.judge, lambda _: judges.broken(self.exercise, solution, self.effort)
        )
        return {"": kept, ENDLESS: "not judged"}.get(why, "holes"), why


def shuffled(exercise: str, right: tuple[type, ...], seed: int) -> list[Mutant]:
    changed = mutants_of(exercise, right)
    Random(seed).shuffle(changed)
    return changed


def main(arguments: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser("python -m tests.exercises.mutation", description=__doc__.partition("\n")[2])
    parser.add_argument("exercises", nargs="*", default=[*RIGHT], help=f"default: {' '.join(RIGHT)}")
    parser.add_argument("--sample", type=int, help="so many mutants of each solution (default: all)")
    parser.add_argument("--seed", type=int, default=1, help="of the sample")
    parser.add_argument("--effort", type=int, default=4, help="how long storms and searches are; 0: only grade")
    parser.add_argument("--results", type=Path, default=Path("build/mutation.jsonl"), help="default: %(default)s")
    parser.add_argument("--verbose", action="store_true", help="print every mutant, not only the failures")
    options = parser.parse_args(arguments)
    if unknown := set(options.exercises) - set(RIGHT):
        parser.error(f"no mutants of {', '.join(sorted(unknown))}: choose from {', '.join(RIGHT)}")
    results, holes = Results(options.results), 0
    for exercise in options.exercises:
        survey = Survey(exercise, results, options.effort)
        for right in RIGHT[exercise]:
            if why := survey.verdict(right, Mutant("", right[0], inspect.getsource(right[0])))[1]:
                raise SystemExit(f"{right[0].__name__} fails without any change: {why}")
            changed = shuffled(exercise, right, options.seed)
            counts = Counter()
            for mutant in changed[: options.sample]:
                verdict, why = survey.verdict(right, mutant)
                counts[verdict] += 1
                if options.verbose or verdict in FAILURES or why == ENDLESS:
                    print(f"  {verdict} | {mutant.name} | {why}", flush=True)
            found = ", ".join(f"{count} {verdict}" for verdict, count in counts.most_common())
            print(f"{exercise}, {right[0].__name__}: {counts.total()} of {len(changed)} mutants: {found}", flush=True)
            holes += sum(counts[verdict] for verdict in FAILURES)
    return int(holes > 0)


if __name__ == "__main__":
    raise SystemExit(main())
