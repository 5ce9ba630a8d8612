"""The bundled JavaScript and CSS files of the widgets. ``dev.py bundle`` generates them."""

from pathlib import Path


def bundle(name: str) -> str:
    """Returns the text of the bundle with this file name."""
    return Path(__file__).with_name(name).read_text(encoding="utf-8")
