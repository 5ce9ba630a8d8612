"""Suggests corrections for misspelled names in error messages, and lists public names for tab completion."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Final

from groupkit.internal.given_advice import Advice

# The cutoff for difflib's similarity ratio. The default, 0.6, would suggest "restart" for "reset".
MIN_SIMILARITY: Final = 0.75


class MissingNames:
    """Provides a ``__getattr__`` that calls ``refuse(instance, name)``, which raises a helpful error.

    This descriptor returns None when it is accessed on the class. Without Jedi, IPython does not complete calls on an
    object whose class has a visible ``__getattr__``.
    """

    def __init__(self, refuse: Callable[[Any, str], object]) -> None:
        self._refuse = refuse

    def __get__(self, instance: object, owner: type | None = None) -> Callable[[str], object] | None:
        return None if instance is None else partial(self._refuse, instance)


def suggestion(name: str, offered: Iterable[str], main: Sequence[str] = ()) -> tuple[str, Advice]:
    """Returns a hint for an unknown ``name``, and its kind. The hint suggests the closest of the ``offered`` names.

    If none is close, the hint lists the ``main`` names or, if ``main`` is empty, all public offered names.
    """
    from difflib import get_close_matches  # imported lazily, since it is needed only for errors

    by_lower_case = {right.lower(): right for right in sorted(offered) if not right.startswith("_")}
    word = name.lower()
    closest = get_close_matches(word, by_lower_case, cutoff=MIN_SIMILARITY)
    if not closest:
        # Such as "get_roles" for "roles", or "commit" for "committed".
        closest = [right for right in by_lower_case if _begins_alike(word, right)][:3]
    if closest:
        return f"Did you mean {' or '.join(by_lower_case[right] for right in closest)}?", Advice.SIMILAR_NAMES
    if main:
        return f"The most useful are {', '.join(main)}", Advice.NONE
    return f"It has {', '.join(by_lower_case.values())}", Advice.ALL_NAMES


def _begins_alike(wrong: str, right: str) -> bool:
    """Whether ``right`` starts with one of the words in ``wrong``. Short words such as "to" and "get" are ignored."""
    return any(len(word) > 3 and right.startswith(word) for word in wrong.split("_"))


def public_names(namespace: Mapping[str, Any]) -> list[str]:
    """Returns the names for a package's ``__dir__``: those in ``__all__``, and the double-underscore names."""
    special = [name for name in namespace if name.startswith("__")]
    return sorted({*namespace["__all__"], *special})
