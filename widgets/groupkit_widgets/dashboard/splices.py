"""Encodes a new version of a list in terms of the old one, so that an update need not resend what the browser has.

A *splice* is a list of pieces that are concatenated to form the new list. ``{"keep": [first, end]}`` represents
``old[first:end]``, and ``{"add": item}`` represents one new item. ``History.splice`` in ``js/run/past.js`` applies it.
"""

from __future__ import annotations

from groupkit_widgets.dashboard.update_schema import JsonList


def splice(old: JsonList, new: JsonList) -> JsonList:
    """Returns the splice that turns ``old`` into ``new``. It is compact if the items that remain keep their order."""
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
