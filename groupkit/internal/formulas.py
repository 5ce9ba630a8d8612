"""Keeps MathJax out of HTML. In a notebook, it would turn the middle of "owes $50, and may owe $0" into a formula."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import TypeVar, cast

Method = TypeVar("Method", bound=Callable[..., object])


def without_formulas(to_html: Method) -> Method:
    """Decorates a ``_repr_html_``, so that the versions 2 and 3 of MathJax leave its text as it is."""

    @wraps(to_html)
    def wrapped(value: object) -> str:
        return f'<div class="mathjax_ignore tex2jax_ignore">{to_html(value)}</div>'

    return cast(Method, wrapped)
