"""Recognises how a learning platform has named the files of a class, and so which student each file belongs to."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path, PurePosixPath
from typing import Final, NamedTuple

from groupkit.exercises.grading.file_formats import decoded

Name = tuple[str, ...]  # the folders and the name of a file. That of an empty folder ends with ""
LAYOUTS: Final = {
    "moodle": "Moodle",
    "blackboard": "Blackboard",
    "ilias": "ILIAS",
    "canvas": "Canvas",
    "nbgrader": "nbgrader",
    "folders": "a folder for each student",
    "files": "a file for each student",
}
PATTERNS: Final = {
    "moodle": r"(?P<student>.+?)(_(?P<id>\d+))?_assignsubmission_[a-z]+_?(?P<file>.*)",
    "blackboard": r"(?P<id>.+?_.+?)_[^\W\d_]+_(?P<time>\d{4}(-\d\d){5})(_(?P<file>.+)|\.txt)",
    "ilias": r"(?P<student>[^_]+_.+)_[^_]+_(?P<id>\d+)",
    "canvas": r"((LATE_)?(?P<anonymous>anon_[A-Za-z\d]{5})|(?P<student>[^_]+(_[^_\d]+)*?)(_LATE|_late)?_(?P<id>\d+))"
    r"_(\d+_|(?=(text|link)\.html$))(?P<file>.+)",
}
LISTS: Final = re.compile(r".*\.(xlsx?|ods|csv|tsv)|index\.html?|readme(\.\w+)?", re.IGNORECASE)
WORK: Final = re.compile(r".*\.(py|ipynb|zip)", re.IGNORECASE)
TASK: Final = re.compile(r"(ps|hw|homework|assignment|lab|week|sheet|exercise)[ _-]*\d{1,2}", re.IGNORECASE)


class UnclearLayout(ValueError):
    """It is not clear which files belong to which student. The text names the option that states it."""


class Owner(NamedTuple):
    """``id``: the platform's. ``file``: as the student has named it. ``aside``: why it is not graded."""

    student: str
    id: str
    file: Name
    aside: str = ""


def owners(
    files: Mapping[Name, Path], exercise: str, layout: str = "", assignment: str = ""
) -> tuple[str, dict[Name, Owner]]:
    """The layout, and the owner of each file that has one."""
    stated = bool(layout)
    layout = layout or _platform(files)
    if layout in PATTERNS:
        found = _of_platform(files, layout, stated, assignment)
    elif layout == "nbgrader" or (not stated and (assignment or _has_assignments(files))):
        layout, found = "nbgrader", _of_nbgrader(files, assignment)
    else:
        layout, found = _plain(files, layout, exercise)
    if not found:
        raise _unclear(f"no file is named as in the layout {layout!r}")
    return layout, found


def _unclear(why: str) -> UnclearLayout:
    return UnclearLayout(f"it is not clear who handed in what: {why}. State it with --layout {'|'.join(LAYOUTS)}")


def _some(names: Iterable[str]) -> str:
    listed = sorted(set(names))
    return ", ".join(map(repr, listed[:5])) + (", ..." if len(listed) > 5 else "")


def _one_assignment(names: set[str], stated: str) -> str:
    if stated in names or (len(names) == 1 and not stated):
        return stated or min(names)
    raise UnclearLayout(
        f"the files seem to belong to the assignments {_some(names)}: name one of them with --assignment, or state "
        "another layout with --layout"
    )


# -- platforms that put a student's id into names


def _match(layout: str, name: Name) -> tuple[int, re.Match[str]] | None:
    """The part of a name that the platform has made, and its depth."""
    for depth, part in enumerate(name):
        is_file = depth == len(name) - 1
        if (layout == "moodle" or is_file != (layout == "ilias")) and (found := re.fullmatch(PATTERNS[layout], part)):
            if layout == "ilias" and name[depth + 1] in ("Abgaben", "Submissions"):
                continue  # the title of the assignment
            return depth, found
    return None


def _platform(files: Mapping[Name, Path]) -> str:
    """Names like those of ILIAS and Canvas also occur by chance, so they count only in their usual places."""
    top = _wrappers(files)
    usual: dict[str, Callable[[Name, int], bool]] = {
        "ilias": lambda name, depth: depth == top or bool({"Abgaben", "Submissions"} & set(name[:depth])),
        "canvas": lambda name, depth: depth == top,
    }
    for layout in PATTERNS:
        for name in files:
            if (found := _match(layout, name)) and (layout not in usual or usual[layout](name, found[0])):
                return layout
    return ""


def _of_platform(files: Mapping[Name, Path], layout: str, stated: bool, assignment: str) -> dict[Name, Owner]:
    matches = {name: part for name in files if (part := _match(layout, name))}
    strays = ["/".join(name) for name in files if name not in matches and WORK.fullmatch(name[-1])]
    if strays and not stated:
        raise _unclear(f"some files are named as by {LAYOUTS[layout]}, but not {_some(strays)}")
    if layout == "blackboard":
        return _of_blackboard({name: match for name, (_, match) in matches.items()}, files, assignment)
    places = {name: re.sub(r"/?Team[ _]\d+$", "", "/".join(name[:depth])) for name, (depth, _) in matches.items()}
    place = _one_assignment(set(places.values()), assignment) if len(set(places.values())) > 1 else None
    found = {}
    for name, (depth, match) in matches.items():
        file = tuple(filter(None, [match.groupdict().get("file"), *name[depth + 1 :]]))
        aside = "" if place in (None, places[name]) else "another assignment"
        student = match["student"].replace("_", " ") if layout == "ilias" else match["student"]
        found[name] = Owner(student or match["anonymous"], match["id"] or "", file, aside)
    students = {(one.student, one.id) for one in found.values() if one.id}
    if layout != "moodle" and not stated:
        shared_id = len({id for _, id in students}) < len(students)
        one_name = len({student for student, _ in students}) == 1 and len(found) > 1
        if shared_id or (one_name and (len(students) > 1 or len(min(students)[1]) < 3)):
            who = _some(map(" ".join, students))
            raise _unclear(f"the names look like those of {LAYOUTS[layout]}, but the students would be {who}")
    return found


def _of_blackboard(matches: dict[Name, re.Match[str]], files: Mapping[Name, Path], stated: str) -> dict[Name, Owner]:
    """A name begins with ``ASSIGNMENT_USER``, and both may have underscores. The latest attempt counts."""
    users, students = {}, {}
    for name, match in matches.items():
        receipt = None if match["file"] else re.match(r".*?: *(.+) \((.+)\)", decoded(files[name].read_bytes()))
        if receipt and match["id"].endswith(f"_{receipt[2]}"):  # "Name: Ann Lee (a_lee)"
            users[match["id"]], students[receipt[2]] = receipt[2], receipt[1]
    heads = {match["id"] for match in matches.values()}
    titles = {head: head[: -len(users.get(head, head.rpartition("_")[2])) - 1] for head in heads}
    for head in heads - set(users):
        if stated and head.startswith(f"{stated}_"):
            titles[head] = stated
    title = _one_assignment(set(titles.values()), stated) if heads else ""
    latest = {match["id"]: match["time"] for match in sorted(matches.values(), key=lambda match: match["time"])}
    found = {}
    for name, match in matches.items():
        head = match["id"]
        user = head[len(titles[head]) + 1 :]
        aside = "" if match["file"] else "Blackboard's receipt"
        if titles[head] != title or match["time"] < latest[head]:
            aside = "an earlier attempt" if titles[head] == title else "another assignment"
        found[name] = Owner(students.get(user, user), user, (match["file"] or "",), aside)
    return found


# -- folders and files with the names of students


def _work(files: Iterable[Name]) -> list[Name]:
    return [name for name in files if not LISTS.fullmatch(name[-1])]


def _wrappers(files: Iterable[Name], keep: int = 1) -> int:
    """How many folders hold everything, apart from lists of the students. ``keep`` parts remain of each name."""
    names, depth = _work(files), 0
    while len({name[depth] for name in names}) == 1 and all(len(name) > depth + keep for name in names):
        depth += 1
    return depth


def _has_assignments(files: Mapping[Name, Path]) -> bool:
    """Whether the names are ``STUDENT/ASSIGNMENT/FILE``."""
    top = _wrappers(files)
    inside = [name[top:] for name in _work(files) if name[-1] and len(name) > top + 1]
    folders = {name[:2] for name in inside if len(name) > 2}
    if any(name[-1] == "timestamp.txt" or "submitted" in name[: min(top + 1, max(0, len(name) - 3))] for name in files):
        return True
    if len({task for _, task in folders if TASK.fullmatch(task)}) > 1:
        return True
    several = len({student for student, _ in folders}) < len(folders)
    return several and all(len(name) > 2 for name in inside)


def _of_nbgrader(files: Mapping[Name, Path], stated: str) -> dict[Name, Owner]:
    top = _wrappers(files, keep=3)
    names = {name: name[top:] for name in files}
    if any(name[:1] == ("submitted",) for name in names.values()):  # the folder of the whole course
        names = {name: rest[1:] for name, rest in names.items() if rest[:1] == ("submitted",)}
    tasks = {rest[1] for rest in names.values() if len(rest) > 2}
    if not tasks:
        return {}
    task = _one_assignment(tasks, stated)
    return {
        name: Owner(rest[0], rest[0], rest[2:], "" if rest[1] == task else f"not in the assignment {task}")
        for name, rest in names.items()
        if len(rest) > 1
    }


def _plain(files: Mapping[Name, Path], layout: str, exercise: str) -> tuple[str, dict[Name, Owner]]:
    top = _wrappers(files, keep=2 if layout == "folders" else 1)
    single = {name: PurePosixPath(name[-1]).stem for name in _work(files) if len(name) == top + 1 and name[-1]}
    folders = {name: name[top] for name in files if len(name) > top + 1}
    if layout:
        single, folders = (single, {}) if layout == "files" else ({}, folders)
    elif single and len(set(folders.values())) == 1 < len(folders):
        raise _unclear(
            f"the folder {_some(folders.values())} may belong to one student or to all. If to all, name that folder"
        )
    elif odd := [one for one in (*single.values(), *folders.values()) if one == exercise or TASK.fullmatch(one)]:
        raise _unclear(f"{_some(odd)} would be the name of a student")
    found = {name: Owner(student, "", name[top:]) for name, student in single.items()}
    found |= {name: Owner(student, "", name[top + 1 :]) for name, student in folders.items()}
    return layout or ("folders" if folders else "files"), found
