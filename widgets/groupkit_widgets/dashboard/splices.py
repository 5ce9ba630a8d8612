"""Describes a new version of a list by the old one, so that a frame need not repeat what a page has.

A *splice* is a list of pieces, which together are the new list. ``{"keep": [first, end]}`` stands for
``old[first:end]``, and ``{"add": item}`` for one new item. ``History.splice`` in ``js/run/past.js`` applies it.
"""

from __future__ import annotations

from groupkit_widgets.dashboard.frames import JsonList


def splice(old: JsonList, new: JsonList) -> JsonList:
    """Returns the pieces that make ``new`` from ``old``. It is short if items were only added, dropped or replaced."""
    pieces: JsonList = []
    searched = 0
    for item in new:
        try:
            position = old.index(item, searched)
        except ValueError:
            pieces.append({"add": item})
            continue

        continues_last = position == searched and pieces and "keep" in pieces[-1]
        searched = position + 1
        if continues_last:
            pieces[-1]["keep"][1] = searched
        else:
            pieces.append({"keep": [position, searched]})
    return pieces
