"""``groupkit storm``: many storms over a class in a file, on all cores, for continuous integration."""

from __future__ import annotations

import argparse
import json
import os
import re
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from types import ModuleType
from typing import Any, Final, NamedTuple
from warnings import catch_warnings
from xml.etree import ElementTree

from groupkit.arguments import check_function
from groupkit.cluster.invariants import name_of
from groupkit.codegen.import_paths import load_file, short_path
from groupkit.experiments.processes import own_processes
from groupkit.experiments.storm import storm
from groupkit.experiments.storm.apps import NO_APP
from groupkit.experiments.storm.recovery import answers, checked_text
from groupkit.experiments.storm.unchecked import cannot_fail, needs_history
from groupkit.experiments.sweep.runs import error_text
from groupkit.machines import KeyValue
from groupkit.nodes.node import Node
from groupkit.raft.machine import StateMachine
from groupkit.warning_types import StormWarning
from groupkit.whole_files import write_whole

FUNCTIONS: Final = ("requests", "settled", "commands", "queries", "setup", "invariants")
SHOWN: Final = 20  # failed storms in the table
FAILED, WRONG_USE = 1, 2


class Task(NamedTuple):
    """What to run. ``names``: what the user named for each of ``FUNCTIONS``; without a name, the file may define it."""

    path: str
    subject: str
    names: dict[str, str]
    options: dict[str, Any]


class Result(NamedTuple):
    """The outcome of one storm; ``harm`` is empty if everything held."""

    seed: int
    harm: str
    seconds: float
    answered: int
    asked: int
    note: str
    doubt: str
    check: str


class Checked(NamedTuple):
    """What all storms have checked. With ``errors`` they do not count as held."""

    invariants: list[str]
    answered: int
    asked: int
    errors: list[str]
    warnings: list[str]


def main(arguments: Sequence[str]) -> int:
    """Run the command. Returns the exit status: 0 if every storm held, 1 if one failed, 2 for a wrong call
    or if nothing was checked."""
    parser = _parser()
    given = parser.parse_args(arguments)
    path, _, subject = given.file.rpartition(".py:")
    path = f"{path}.py" if path else given.file
    if not os.path.isfile(path):
        parser.error(f"there is no file {path!r}")
    for file in (given.json, given.junit):
        if file and not os.path.isdir(os.path.dirname(os.path.abspath(file))):
            parser.error(f"there is no folder for {file!r}")
    names = {name: getattr(given, name) for name in FUNCTIONS if getattr(given, name)}
    options = {"peers": given.peers, "seconds": given.seconds, "faults": given.faults and given.faults.split(",")}
    task = Task(os.path.abspath(path), subject if path != given.file else "", names, options)
    begun = time.monotonic()
    try:
        task = task._replace(subject=_subject(task).__name__)
        results = list(_run_all(task, given.seeds))
        checked = _checked(task, results)
        first = next((one.seed for one in results if one.harm), None)
        script = "" if first is None else _storm(task, first, shrink=True).script
    except (Exception, SystemExit) as error:  # of an argument, or of the user's functions
        print(f"groupkit storm: {error_text(error)}", file=sys.stderr)
        return WRONG_USE
    print(_table(task, results, checked, script, time.monotonic() - begun), flush=True)
    for kind, texts in (("warning", checked.warnings), ("error", checked.errors)):
        for text in texts:
            print(f"{kind}: {text}", file=sys.stderr)
    try:
        if given.json:
            write_whole(given.json, _as_json(task, results, checked, script))
        if given.junit:
            write_whole(given.junit, _as_junit(task, results, checked, script))
    except OSError as error:
        print(f"groupkit storm: {error_text(error)}", file=sys.stderr)
        return WRONG_USE
    return FAILED if first is not None else WRONG_USE if checked.errors else 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="groupkit storm",
        description="Run a protocol, a state machine or apps with random faults, once for each seed, on all cores.",
        epilog="requests, settled, commands, queries, setup and invariants are those of groupkit.storm. What is not "
        "named is taken from the file, if it defines that name. Exit status: 0 if every storm held, 1 if one failed, "
        "2 for a wrong call or if nothing was checked.",
    )
    parser.add_argument("file", metavar="FILE[:CLASS]", help="such as locks.py:Locks; default: the last class in it")
    parser.add_argument("--seeds", type=_seeds, default=range(100), help="a count, or such as 100-299 (default: 100)")
    parser.add_argument("--invariants", metavar="A,B", help="functions or classes in the file")
    for name in ("requests", "settled", "commands", "queries", "setup"):
        parser.add_argument(f"--{name}", metavar="NAME", help="a function in the file")
    parser.add_argument("--peers", type=int, help="how many")
    parser.add_argument("--seconds", type=float, help="how long the faults last, in virtual time")
    parser.add_argument("--faults", metavar="A,B", help="the kinds of faults, such as crash,partition")
    parser.add_argument("--json", metavar="FILE", help="write the results to this file, too")
    parser.add_argument("--junit", metavar="FILE", help="the same as JUnit's XML")
    return parser


def _seeds(text: str) -> range:
    first, dash, last = text.partition("-")
    seeds = range(int(first), int(last) + 1) if dash else range(int(first))
    if not seeds:
        raise ValueError(text)
    return seeds


# -- Running -------------------------------------------------------------------------------------------------------


def _run_all(task: Task, seeds: range) -> Iterator[Result]:
    with own_processes(len(seeds)) as pool:
        yield from pool.map(partial(_run_one, task), seeds, chunksize=max(1, min(10, len(seeds) // 20)))


def _run_one(task: Task, seed: int) -> Result:
    begun = time.monotonic()
    found = _storm(task, seed, shrink=False)
    return Result(
        seed, found.harm, time.monotonic() - begun, *answers(found.cluster), found.note, found.doubt, found.check
    )


def _storm(task: Task, seed: int, *, shrink: bool) -> Any:
    with catch_warnings(action="ignore", category=StormWarning):  # ``_checked`` reports them once for all seeds
        return storm(seed, shrink=shrink, **_arguments(task))


def _arguments(task: Task) -> dict[str, Any]:
    module, subject = load_file(task.path), _subject(task)
    of_nodes = issubclass(subject, Node)
    given: dict[str, Any] = {"node" if of_nodes else "machine": subject, **task.options}
    for name in ("requests", "settled") if of_nodes else ("commands",):
        given[name] = getattr(module, name, None)
    for name in ("setup",) if of_nodes else ("queries", "setup"):
        if _defines(module, name):
            given[name] = getattr(module, name)
    for name, wanted in task.names.items():
        found = [_named(module, one) for one in wanted.split(",")]
        given[name] = found if name == "invariants" else found[0]
    checks = given.pop("invariants", None) or getattr(module, "invariants", ())
    checks = [checks] if callable(checks) else checks
    return {**given, "invariants": [check() if isinstance(check, type) else check for check in checks]}


def _defines(module: ModuleType, name: str) -> bool:
    """Whether the file has such a function of one argument. It may use the name for something else."""
    with suppress(TypeError):
        check_function(getattr(module, name, None), name, None)
        return True
    return False


def _subject(task: Task) -> type:
    """The class to run: the named one, or the last protocol or state machine that the file defines. Apps also run
    on the one that it imports, or else on ``KeyValue``."""
    module, file = load_file(task.path), os.path.basename(task.path)
    classes = [one for one in vars(module).values() if isinstance(one, type) and issubclass(one, Node | StateMachine)]
    own = [one.__name__ for one in classes if one.__module__ == module.__name__]
    named = [one for one in classes if one.__name__ == (task.subject or (own or [""])[-1])]
    if not named and task.subject in ("", "KeyValue") and ("setup" in task.names or _defines(module, "setup")):
        imported = [one for one in classes if one not in (Node, StateMachine)]
        if len(imported) > 1:
            raise LookupError(
                f"{file} imports several classes: name the one for its apps, as in {file}:{imported[0].__name__}"
            )
        return imported[0] if imported else KeyValue
    if not named:
        what = f"{file} has no class {task.subject}" if task.subject else f"{file} defines no class"
        known = f"; it has {', '.join(own)}" if own else ""
        raise LookupError(f"{what} that inherits from Node or StateMachine{known}")
    return named[0]


def _named(module: ModuleType, name: str) -> Any:
    if not hasattr(module, name):
        raise LookupError(f"{os.path.basename(str(module.__file__))} has no {name!r}")
    return getattr(module, name)


# -- The results ---------------------------------------------------------------------------------------------------


def _checked(task: Task, results: Sequence[Result]) -> Checked:
    given, defined = _arguments(task), vars(load_file(task.path))
    checks, of_nodes = given["invariants"], "node" in given
    answered, asked = sum(one.answered for one in results), sum(one.asked for one in results)
    errors, warnings = [], sorted({one.note for one in results if one.note})
    for wanted in [name for name in FUNCTIONS if name in given and not given[name] and name not in defined]:
        for name, value in defined.items():
            usable = (callable(value) and not isinstance(value, type)) or wanted == "invariants"
            if usable and name.lower().strip("_") in (wanted, wanted[:-1]):
                errors.append(f"{name} is not used: rename it to {wanted}")
    warnings += cannot_fail(checks, _subject(task))  # a guess, so no error
    if not checks and "setup" not in given:
        meant = not of_nodes or given["settled"] or "invariants" in defined
        text = "no invariant was checked: write invariants = [...] in the file, or name them with --invariants"
        (warnings if meant else errors).append(text)
    needed = needs_history(checks)
    takes_requests = of_nodes and "setup" not in given and hasattr(given["node"], "on_client_request")
    if of_nodes and not answered and (needed or takes_requests):
        way_out = "call self.answer(request, value) in the node" if asked else "define requests(random) in the file"
        (errors if needed else warnings).append(f"no request was answered: {way_out}")
    else:
        for doubt in sorted({line for one in results for line in one.doubt.splitlines()}):
            is_error = doubt == NO_APP or (of_nodes and "setup" not in given)
            (errors if is_error else warnings).append(doubt)
    return Checked(
        [*map(name_of, checks), *sorted({one.check for one in results} - {""})], answered, asked, errors, warnings
    )


def _table(task: Task, results: Sequence[Result], checked: Checked, script: str, seconds: float) -> str:
    what = f"{task.subject} ({os.path.basename(task.path)})"
    failed = [one for one in results if one.harm]
    counts = checked_text(checked.invariants, checked.answered, checked.asked)
    if not failed and checked.errors:
        return f"{len(results)} storms over {what} ran, but checked too little to pass.\n{counts}"
    if not failed:
        return f"All {len(results)} storms over {what} held, in {seconds:.1f} s.\n{counts}"
    lines = [" seed  what broke", *[f"{one.seed:5}  {one.harm.splitlines()[0]}" for one in failed[:SHOWN]]]
    if len(failed) > SHOWN:
        lines.append(f"       and {len(failed) - SHOWN} more; --json FILE has all of them")
    lines.append(f"\n{counts}\n{len(failed)} of {len(results)} storms over {what} failed, in {seconds:.1f} s.")
    return "\n".join([*lines, f"The failure of seed {failed[0].seed}, as short as was found:\n", script])


def _as_json(task: Task, results: Sequence[Result], checked: Checked, script: str) -> str:
    storms = [
        {"seed": one.seed, "held": not one.harm, "harm": one.harm, "seconds": round(one.seconds, 3)} for one in results
    ]
    failed = sum(bool(one.harm) for one in results)
    data = {
        "file": short_path(task.path),
        "class": task.subject,
        "failed": failed,
        **checked._asdict(),
        "storms": storms,
        "script": script,
    }
    return json.dumps(data, indent=1, ensure_ascii=False) + "\n"


def _as_junit(task: Task, results: Sequence[Result], checked: Checked, script: str) -> bytes:
    failed = [one for one in results if one.harm]
    spent = f"{sum(one.seconds for one in results):.3f}"
    errors = len(checked.errors)
    counts = {"tests": str(len(results) + errors), "failures": str(len(failed)), "errors": str(errors), "time": spent}
    suite = ElementTree.Element("testsuite", {"name": f"storms over {task.subject}", **counts})
    for one in results:
        facts = {"classname": task.subject, "name": f"seed {one.seed}", "time": f"{one.seconds:.3f}"}
        case = ElementTree.SubElement(suite, "testcase", facts)
        if one.harm:
            failure = ElementTree.SubElement(case, "failure", {"message": _for_xml(one.harm)})
            failure.text = _for_xml(script if one is failed[0] else one.harm)
    for text in checked.errors:
        case = ElementTree.SubElement(suite, "testcase", {"classname": task.subject, "name": text.partition(":")[0]})
        ElementTree.SubElement(case, "error", {"message": text})
    return bytes(ElementTree.tostring(suite, encoding="utf-8", xml_declaration=True))


def _for_xml(text: str) -> str:
    """Text without the characters that XML cannot hold."""
    return re.sub(r"[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]", "�", text)
