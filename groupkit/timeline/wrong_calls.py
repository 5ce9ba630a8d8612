"""Refuses to save a run under a name that promises another kind of file, and names the call that writes it."""

from __future__ import annotations

from typing import Final

# Files that other programs open by their suffix. Under any other name, such as "run.dat", a whole run is saved.
PICTURES: Final = (".png", ".svg", ".pdf", ".jpg", ".jpeg", ".webp", ".tif", ".tiff", ".eps", ".ps", ".bmp")
FILMS: Final = (".gif", ".apng", ".mp4", ".m4v", ".mov", ".avi", ".mkv", ".webm", ".mpg", ".mpeg")
TABLES: Final = {".csv": "to_csv", ".tsv": "to_csv", ".xlsx": "to_excel", ".xls": "to_excel", ".parquet": "to_parquet"}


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
