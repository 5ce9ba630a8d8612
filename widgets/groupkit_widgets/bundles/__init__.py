"""The JavaScript and CSS of each widget as one file. ``dev.py bundle`` writes them."""

from pathlib import Path


def bundle(name: str) -> str:
    """The text of a file in this folder."""
    return Path(__file__).with_name(name).read_text(encoding="utf-8")
