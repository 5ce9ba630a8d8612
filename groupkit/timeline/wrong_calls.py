"""Errors for wrong calls of a ``Timeline``: a name that it lacks, and a file of another kind than a saved run."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from groupkit.internal.wrong_names import advice

FRAMES: Final = (
    "committed", "log", "status", "outages", "leadership", "roles", "elections", "votes", "timers", "messages", "bonds",
    "faults", "commands", "queries", "entries", "voters", "states", "events",
)  # fmt: skip

# Files that other programs open by their suffix. Under any other name, such as "run.dat", a whole run is saved.
PICTURES: Final = (".png", ".svg", ".pdf", ".jpg", ".jpeg", ".webp", ".tif", ".tiff", ".eps", ".ps", ".bmp")
FILMS: Final = (".gif", ".apng", ".mp4", ".m4v", ".mov", ".avi", ".mkv", ".webm", ".mpg", ".mpeg")
TABLES: Final = {".csv": "to_csv", ".tsv": "to_csv", ".xlsx": "to_excel", ".xls": "to_excel", ".parquet": "to_parquet"}


class MissingNames:
    """The ``__getattr__`` of ``Timeline``, whose error has the closest names and lists the frames.

    Only an instance has it. Without Jedi, IPython completes no call of an object whose class shows a ``__getattr__``.
    """

    def __set_name__(self, owner: type, name: str) -> None:
        self._owner = owner

    def __get__(self, timeline: object, owner: type | None = None) -> Callable[[str], object] | None:
        if timeline is None:
            return None
        of_later_base = getattr(super(self._owner, timeline), "__getattr__", None)  # in a user's subclass
        return of_later_base or partial(_refuse, timeline)


def _refuse(timeline: object, name: str) -> object:
    # Python's own error is right for a property that has failed, and for the names that pickle and IPython try.
    if hasattr(type(timeline), name) or name.startswith("_"):
        return object.__getattribute__(timeline, name)

    names = object.__dir__(timeline)  # A subclass's own ``__dir__`` may look up a missing name, and so come here again.
    closest = advice(name, sorted(names), main=("plot()", "between(start, end)", "save(path)"))
    frames = ", ".join(f"{frame}()" for frame in FRAMES)
    text = f"{type(timeline).__name__!r} object has no attribute {name!r}. {closest}"
    raise AttributeError(f"{text}\nThese methods return a DataFrame: {frames}", name=name)


def check_suffix(suffix: str, path: str) -> None:
    """Raises ``ValueError`` if the name of the file promises a picture, a film or a table, and not a saved run."""
    if suffix in PICTURES:
        way = f"timeline.plot().figure.savefig({path!r})"
    elif suffix in FILMS:
        way = 'timeline.to_html("run.html") for a page that plays the run'
    elif suffix in TABLES:
        way = f"timeline.commands().{TABLES[suffix]}({path!r})"
    else:
        return
    raise ValueError(f'save() writes no {suffix} file: use {way}, or a name such as "run.jsonl.gz" for the whole run')
