"""Builds archives of submissions, and reads the grader's CSV files."""

from __future__ import annotations

import csv
import io
import zipfile

from groupkit.exercises.classroom.submissions import find

DISK = "from groupkit import exercises\nclass Mine(exercises.disk.Start):\n    durable = ('term', 'vote', 'log')\n"


def packed(files: dict[str, str | bytes]) -> bytes:
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as opened:
        for name, text in files.items():
            opened.writestr(name, text)
    return archive.getvalue()


def table(path):
    with open(path, encoding="utf-8-sig", newline="") as file:
        return list(csv.reader(file))


def found(folder, names, **stated):
    texts = {name: "Name: Cy Fox (c_fox)" if name.endswith("00.txt") else "" for name in names}
    (folder / "all.zip").write_bytes(packed(texts))
    return find(folder / "all.zip", folder / "unpacked", "vote", **stated)


DAY = "attempt_2026-12-01-10-00-00"
