"""Reads the text that the ring shows next to its peers and below them."""

from groupkit_widgets.dashboard.updates import FrameWriter
from tests.page import Page


def words_of(frame):
    """Return the labels of each peer that has any, and the text below the ring. Bold labels are in upper case."""
    page = Page(frame)
    found = {"below": page.shared}
    for name, lines in page.words.items():
        found[name] = [one["text"].upper() if one["look"] == "bold" else one["text"] for one in lines]
    return {name: lines for name, lines in found.items() if lines}


def words(cluster):
    return words_of(FrameWriter(cluster, says=False, messages=False).full(cluster))
