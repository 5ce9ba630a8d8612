"""The runs that each release has saved in ``tests/data``."""

import gzip
import pickle
from pathlib import Path
from typing import Any

from groupkit import Timeline

DATA = Path(__file__).parents[1] / "data"
RELEASES = (
    "2d80049",
    "30165a8",
    "0.2.0",
    "0.2.1",
    "0.3.0",
    "0.4.0",
    "0.5.0",
    "0.6.0",
    "0.7.0",
    "0.8.0",
    "0.9.0",
    "0.10.0",
    "0.11.0",
    "0.12.0",
    "0.13.0",
    "0.14.0",
    "0.14.1",
    "0.15.0",
    "0.16.0",
    "0.17.0",
    "0.18.0",
    "0.19.0",
    "0.20.0",
    "1.0.0",
    "1.1.0",
    "1.2.0",
    "1.3.0",
    "1.4.0",
    "1.4.1",
    "2.0.0",
    "2.1.0",
    "2.2.0",
    "2.3.0",
    "2.4.0",
)


def opened(release: str, name: str) -> Any:
    path = DATA / release / name
    return Timeline.load(path) if path.suffixes[0] == ".jsonl" else pickle.loads(gzip.decompress(path.read_bytes()))


RUNS = [
    (release, name)
    for release in RELEASES
    for name in sorted(path.name for path in (DATA / release).glob("*.gz"))
    if name.partition(".")[0] in ("faults", "bonded", "own", "forked", "clients", "given", "loaded")
]
