"""Reads the signatures and annotations of users' code. A lint rule bans ``inspect.signature`` everywhere else.

Python evaluates an annotation only when something reads it. So a correct program can annotate with a name that is
imported under ``TYPE_CHECKING``, defined in a later cell, or imported lazily. The functions here return a
``ForwardRef`` for such a name. They never raise ``NameError``, and never run a lazy import.
"""

from __future__ import annotations

import inspect
from annotationlib import Format, call_annotate_function, call_evaluate_function, get_annotations
from functools import partial
from operator import is_
from types import FunctionType, MethodType, UnionType
from typing import Any, TypeAliasType, get_origin

from groupkit.internal.lazy_imports import LAZY_IMPORT, resolved_variables, variable
from groupkit.internal.new_builtins import DICTS


def signature_of(function: Any, *, follow_wrapped: bool = True) -> inspect.Signature:
    """Returns the signature of any callable, like ``inspect.signature``."""
    substitute = _without_lazy_imports(function, follow_wrapped)
    return inspect.signature(substitute, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF)


def annotations_of(owner: Any) -> dict[str, Any]:
    """Returns the annotations of a function, or those that a class declares in its own body."""
    annotate = getattr(owner, "__annotate__", None)
    if _uses_lazy_import(annotate):
        return call_annotate_function(_with_resolved_globals(annotate), Format.FORWARDREF, owner=owner)
    return get_annotations(owner, format=Format.FORWARDREF)


def value_of_alias(alias: TypeAliasType) -> Any:
    """Returns the right-hand side of a ``type`` statement."""
    return evaluated(alias.evaluate_value, alias)


def evaluated(evaluate: Any, owner: Any) -> Any:
    """Calls a function such as ``evaluate_bound``, which Python generates for a type parameter. It may be None."""
    if evaluate is None:
        return None
    if _uses_lazy_import(evaluate):
        evaluate = _with_resolved_globals(evaluate)
    return call_evaluate_function(evaluate, Format.FORWARDREF, owner=owner)


def without_type_arguments(value: Any) -> Any:
    """Returns ``Bank`` for ``Bank[int]``, also inside a ``partial`` or a dict. Any other value is unchanged."""
    if type(value) is partial:
        function = without_type_arguments(value.func)
        return value if function is value.func else partial(function, *value.args, **value.keywords)
    if isinstance(value, DICTS):
        items = {key: without_type_arguments(item) for key, item in value.items()}
        return value if all(map(is_, items.values(), value.values())) else items
    origin = get_origin(value)
    return origin if isinstance(origin, type) and origin is not UnionType else value


def with_plain_annotations(function: FunctionType) -> FunctionType:
    """Returns a copy of ``function`` whose ``__annotations__`` any library can read safely."""
    duplicate = _copy_of(function, function.__globals__)
    vars(duplicate).update(vars(function))
    duplicate.__annotations__ = annotations_of(function)
    return duplicate


def _without_lazy_imports(value: Any, follow_wrapped: bool) -> Any:
    """Returns a callable with the parameters of ``value``, whose annotations can be read without running an import.

    This is needed because each of Python's formats evaluates the annotations with the real global variables first.
    """
    if type(value) is MethodType:
        function = _without_lazy_imports(value.__func__, follow_wrapped)
        return value if function is value.__func__ else MethodType(function, value.__self__)
    if type(value) is partial:
        function = _without_lazy_imports(value.func, follow_wrapped)
        return value if function is value.func else partial(function, *value.args, **value.keywords)

    wrapped = inspect.unwrap(value) if follow_wrapped and not isinstance(value, type) else value
    if wrapped is not value:
        function = _without_lazy_imports(wrapped, follow_wrapped)
        return value if function is wrapped else function
    if type(value) is FunctionType:
        return with_plain_annotations(value) if _uses_lazy_import(value.__annotate__) else value

    owner, name = (value, "__init__") if isinstance(value, type) else (type(value), "__call__")
    method = getattr(owner, name)
    if type(method) is not FunctionType:
        return value
    function = _without_lazy_imports(method, follow_wrapped)
    return value if function is method else MethodType(function, value)


def _uses_lazy_import(evaluate: Any) -> bool:
    """Whether a function that Python has generated to evaluate annotations would run a lazy import."""
    if type(evaluate) is not FunctionType:
        return False
    return any(type(variable(evaluate.__globals__, name)) is LAZY_IMPORT for name in evaluate.__code__.co_names)


def _with_resolved_globals(evaluate: Any) -> FunctionType:
    """Returns a copy of ``evaluate`` for which the lazy imports that have not run yet are undefined names."""
    return _copy_of(evaluate, resolved_variables(evaluate.__globals__))


def _copy_of(function: FunctionType, variables: dict[str, Any]) -> FunctionType:
    duplicate = FunctionType(
        function.__code__,
        variables,
        name=function.__name__,
        argdefs=function.__defaults__,
        closure=function.__closure__,
        kwdefaults=function.__kwdefaults__,
    )
    for name in ("__module__", "__qualname__", "__doc__", "__type_params__"):
        setattr(duplicate, name, getattr(function, name))
    return duplicate
