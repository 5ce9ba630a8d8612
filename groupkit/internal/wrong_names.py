"""Suggests the right name in the error for a misspelled one, and lists a package's public names for tab completion."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

MIN_SIMILARITY: Final = 0.75  # of difflib's ratio. Its default, 0.6, would answer "reset" with "restart" and "seed"


def advice(name: str, offered: Iterable[str], main: Sequence[str] = ()) -> str:
    """Returns a sentence for a wrong ``name``: the closest of the ``offered`` names, or else the ``main`` ones.

    Without ``main``, it lists all that are offered.
    """
    from difflib import get_close_matches  # only a mistake needs it

    by_lower_case = {right.lower(): right for right in sorted(offered) if not right.startswith("_")}
    word = name.lower()
    closest = get_close_matches(word, by_lower_case, cutoff=MIN_SIMILARITY)
    if not closest:
        # Such as "get_roles" for "roles", or "commit" for "committed".
        closest = [right for right in by_lower_case if _begins_alike(word, right)][:3]
    if closest:
        return f"Did you mean {' or '.join(by_lower_case[right] for right in closest)}?"
    if main:
        return f"The most useful are {', '.join(main)}"
    return f"It has {', '.join(by_lower_case.values())}"


def _begins_alike(wrong: str, right: str) -> bool:
    """Whether a word of the wrong name is the beginning of the right one. Words such as "to" and "get" do not count."""
    return any(len(word) > 3 and right.startswith(word) for word in wrong.split("_"))


def public_names(namespace: Mapping[str, Any]) -> list[str]:
    """Returns what ``dir`` of a package should list: its ``__all__``, without its imports and its private modules."""
    special = [name for name in namespace if name.startswith("__")]
    return sorted({*namespace["__all__"], *special})
