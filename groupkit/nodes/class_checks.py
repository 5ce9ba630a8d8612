"""Detects common bugs in a user's protocol class, if possible before it runs, and suggests how to fix them.

A definite bug raises an error, usually ``TypeError``. A bug that is only suspected from the names that a method uses
causes a warning.
"""

from __future__ import annotations

import builtins
import inspect
import re
import warnings
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache
from types import FunctionType, MethodType, ModuleType
from typing import Any, Final

from groupkit.internal.annotations import signature_of
from groupkit.internal.bytecode import attributes_set, global_paths, imports, reads_without_calling
from groupkit.internal.lazy_imports import LAZY_IMPORT, LazyName, variable
from groupkit.internal.new_builtins import FROZENDICT
from groupkit.internal.warning_types import NodeWarning, RepeatabilityWarning
from groupkit.nodes.adapter import Adapter, owner_of
from groupkit.nodes.node import Node
from groupkit.nodes.recording import STANDARD_ATTRIBUTES
from groupkit.plain import short_repr
from groupkit.plain.aliasing import parts_of

# The names that subclasses inherit from ``Node``. "part" is reserved for nodes that are composed of other nodes.
INHERITED_NAMES: Final = {name for name in vars(Node) if not name.startswith(("_", "on_"))} - {"durable", "shows"} | {
    "part"
}
REPLACEABLE_METHODS: Final = frozenset({"send", "receive"})  # inherited methods that users may replace
# These are not checked, because libraries generate them, and the generated code uses id().
GENERATED_METHODS: Final = frozenset({"__repr__", "__eq__", "__hash__"})
HANDLERS: Final = {  # the arguments that groupkit passes to each predefined handler, apart from self
    "on_start": (),
    "on_client_request": ("request", "value"),
    "on_answer": ("sender", "key", "result"),
    "on_refusal": ("sender", "key", "reason"),
}
NONDETERMINISTIC_MODULES: Final = {  # modules that make runs unrepeatable -> what to use instead
    "time": "self.now for the time, and self.after(seconds, self.method) to wait",
    "random": "self.random, which is the same in each run with the same seed",
    "secrets": "self.random, which is the same in each run with the same seed",
    "asyncio": "self.after(seconds, self.method) to wait; handlers are plain functions",
    "threading": "self.after(seconds, self.method); handlers run one at a time",
}


def attribute_names(value: object, setting: str, cls: type) -> tuple[str, ...]:
    """Returns the attribute names in ``value``, which may be one name or a collection of names.

    ``value`` is the class's "durable" or "shows" setting. ``setting`` and ``cls`` are used in the error message.
    """
    names = (value,) if isinstance(value, str) else value
    if not isinstance(names, tuple | list | set | frozenset) or not all(isinstance(name, str) for name in names):
        raise TypeError(
            f"{cls.__name__}.{setting} takes names of attributes in quotes, such as ('term', 'vote'), "
            f"not {short_repr(value)}"
        )
    return tuple(sorted(names) if isinstance(names, set | frozenset) else names)


def names_set_in_init(node: Node, setting: str) -> tuple[str, ...]:
    """Returns the names in a new node's "durable" or "shows" ``setting``, from the instance or else from its class.

    If the instance's value does not refer to any attribute of the node, as in ``self.shows = ["Hamlet"]``, it is
    treated as the node's own data rather than as a setting. An empty tuple does count as a setting.
    """
    cls, value = type(node), getattr(node, setting)
    of_class = attribute_names(getattr(cls, setting), setting, cls)
    if setting not in vars(node):
        return of_class
    try:
        own = attribute_names(value, setting, cls)
    except TypeError:
        return of_class
    starts = [name.partition(".")[0] for name in own] if isinstance(node, Adapter) else own
    is_setting = setting not in of_class and (value == () or any(name in dir(node) for name in starts))
    return own if is_setting else of_class


# -- the class


def check_class(cls: type[Node]) -> None:
    """Raises ``TypeError`` for a bug that is visible in the class itself, and warns about likely bugs."""
    for warning, function in _check_class_once(cls):  # type: ignore[arg-type]
        code = function.__code__  # the warning points to the user's method
        registry = function.__globals__.setdefault("__warningregistry__", {})
        warnings.warn_explicit(str(warning), type(warning), code.co_filename, code.co_firstlineno, registry=registry)


def likely_mistakes(cls: type[Node]) -> list[str]:
    """Returns the messages of the warnings from ``check_class``, or an empty list if the class has a definite bug."""
    try:
        return [str(warning) for warning, _ in _check_class_once(cls)]  # type: ignore[arg-type]
    except TypeError:
        return []


@lru_cache(maxsize=64)  # called for every cluster; a class that raises is not cached, so it is checked again
def _check_class_once(cls: type[Node]) -> list[tuple[Warning, FunctionType]]:
    """Raises ``TypeError`` for a definite bug. Returns a (warning, method) pair for each likely bug."""
    likely: list[tuple[Warning, FunctionType]] = []
    owners = [owner for owner in cls.__mro__[: cls.__mro__.index(Node)] if owner is not Adapter]
    functions = [value for owner in owners for value in vars(owner).values() if isinstance(value, FunctionType)]
    attributes = {name for function in functions for name in attributes_set(function.__code__)}
    for owner in owners:
        for name, value in vars(owner).items():
            where = f"{owner.__name__}.{name}"
            _check_class_attribute(where, name, value)
            if isinstance(value, FunctionType) and name not in GENERATED_METHODS:
                _check_function(where, value)
                likely += [(warning, value) for warning in _likely_mistakes(cls, where, value, attributes)]
    return likely


def _is_mutable_container(value: Any) -> bool:
    if type(value) is FROZENDICT:
        return any(map(_is_mutable_container, value.values()))
    return isinstance(value, list | dict | set | deque | bytearray)


def _check_class_attribute(where: str, name: str, value: object) -> None:
    """Raises ``TypeError`` if a value in a class body is a mutable container, or shadows an attribute of ``Node``."""
    if _is_mutable_container(value) and not name.startswith("__"):  # not __annotations__
        if name not in ("durable", "shows"):  # these settings of the class may be lists of names
            raise TypeError(
                f"{where} is a {type(value).__name__} in the class body, which all peers would share: set it "
                f"in __init__, self.{name} = ..."
            )
    elif name in INHERITED_NAMES:
        overrides_method = isinstance(value, FunctionType) and callable(getattr(Node, name, None))
        if not overrides_method:  # an override may be intended, so ``_likely_mistakes`` at most warns about it
            raise TypeError(f"groupkit gives self.{name} to every node: choose another name for {where}")


def _check_function(where: str, function: FunctionType) -> None:
    """Raises ``TypeError`` if a method cannot be called as groupkit calls it. ``where`` is "Class.method"."""
    name = function.__name__
    if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError(f"{where} is async: write a plain def; to wait, use self.after(seconds, self.method)")
    if name.startswith("on_") and inspect.isgeneratorfunction(function):
        raise TypeError(f"{where} has a yield in it, so it would not run: write a plain function")
    signature = signature_of(function)
    parameters = list(signature.parameters)
    if not parameters or (name.startswith("on_") and parameters[0] in ("sender", "request")):
        raise TypeError(f"{where} has no self: write def {name}({', '.join(['self', *parameters])})")
    expected = HANDLERS.get(name)
    if expected is not None:
        try:
            signature.bind(None, *expected)
        except TypeError:
            right = f"def {name}({', '.join(['self', *expected])})"
            raise TypeError(f"{where}{signature} does not fit: write {right}") from None


def _likely_mistakes(cls: type[Node], where: str, function: FunctionType, attributes: set[str]) -> Iterator[Warning]:
    """Yields a warning for each bug that is suggested by the names that a method uses.

    These are only warnings, because the line in question may never run. ``attributes`` holds the names of the
    attributes that the methods of the class assign to.
    """
    code = function.__code__
    _, _, name = where.rpartition(".")
    # Overriding a method such as ``after`` is probably intended if the override calls ``super().after`` or
    # ``Node.after``. If the override is decorated, such a call is not visible in ``code``.
    may_call_original = not {"super", name}.isdisjoint(code.co_names) or hasattr(function, "__wrapped__")
    if name in INHERITED_NAMES - REPLACEABLE_METHODS and not may_call_original:
        yield NodeWarning(f"groupkit gives self.{name} to every node: choose another name for {where}")
    for used, *_ in global_paths(code):
        # A builtin such as ``max`` causes no warning, even if there is a ``self.max``. The exception is ``id``, which
        # is assumed to mean ``self.id`` unless it is called.
        is_attribute = not hasattr(builtins, used) and (hasattr(cls, used) or used in attributes)
        means_own_id = used == "id" and reads_without_calling(code, used)
        if used not in function.__globals__ and (means_own_id or is_attribute):
            yield NodeWarning(f"{where} uses {used} without self: write self.{used}")
    for used, module in modules_used(function).items():
        if module in NONDETERMINISTIC_MODULES and not (issubclass(cls, Adapter) and module in ("time", "random")):
            yield RepeatabilityWarning(
                f"{where} uses {used}, so a run could not be repeated: use {NONDETERMINISTIC_MODULES[module]}"
            )


def modules_used(function: FunctionType) -> dict[str, str]:
    """Maps the global names and imports in ``function`` to their modules. ``datetime``'s clocks count as "time"."""
    modules = {module: module for module in imports(function.__code__)}
    for used, *path in global_paths(function.__code__):
        if used in function.__globals__:
            module = _module_of(variable(function.__globals__, used))
            if module == "datetime" and not {"now", "today", "utcnow"}.isdisjoint(path):
                modules[used] = "time"
            else:
                modules.setdefault(used, module)
    return modules


def _module_of(value: object) -> str:
    """Returns the name of the top-level module that ``value`` is, or comes from."""
    if isinstance(value, ModuleType):
        name: object = value.__name__
    elif type(value) is LAZY_IMPORT:
        name = LazyName.of(value).module
    else:
        name = getattr(value, "__module__", None) or type(getattr(value, "__self__", None)).__module__
    return str(name).partition(".")[0]


# -- the node


def check_node(node: Node, durable: tuple[str, ...]) -> None:
    """Raises ``TypeError`` if there is a problem with the attributes that ``__init__`` has set."""
    owner = type(node).__name__
    for name in durable:
        if not hasattr(node, name):
            way_out = "check its spelling" if "." in name else f"add self.{name} = ... there"
            raise TypeError(f"{owner}.durable names {name!r}, which __init__ does not set: {way_out}")
    check_attributes(node)
    if isinstance(node, Adapter):
        _check_adapter(node, durable)


def _check_adapter(node: Adapter, durable: tuple[str, ...]) -> None:
    """Checks that a restart can restore exactly the paths in ``durable``, and that the standard properties work."""
    for path in durable:
        owner, name = owner_of(node, path)
        where, found = f"{type(node).__name__}.durable names {path!r}", getattr(type(owner), name, None)
        if isinstance(found, property) and found.fset is None:
            raise TypeError(f"{where}, a property that a restart cannot set: name the path of the attribute it reads")
        if id(owner) in parts_of({path: getattr(node, path)}, node, copied=True):
            raise TypeError(
                f"{where}, which refers back to its {type(owner).__name__}, so all of that would survive a crash: "
                "name the attributes inside it that hold the data"
            )
    # Check these properties here, because other code treats an AttributeError as a missing attribute.
    for name in STANDARD_ATTRIBUTES:
        if isinstance(getattr(type(node), name, None), property):
            try:
                getattr(node, name)
            except Exception as error:
                why = "It is first read right after __init__, before on_start"
                raise TypeError(f"the property {type(node).__name__}.{name} raised {error!r}. {why}") from error
    if isinstance(committed := getattr(node, "committed", 0), int) and committed < 0:
        raise ValueError(f"{type(node).__name__}.committed is {committed}, but it counts entries: add 1 to your index")


def check_attributes(node: Node) -> None:
    """Raises ``TypeError`` if an instance attribute shadows an attribute of ``Node``."""
    hidden = INHERITED_NAMES.intersection(node.__dict__)
    if hidden:
        name = min(hidden)
        raise TypeError(f"groupkit gives self.{name} to every node: choose another name for your attribute")


def explained(node: Node | None, error: Exception) -> Exception:
    """Returns the exception to report for a failed handler.

    If a common bug caused ``error``, this adds a hint to it or replaces it with a clearer exception.
    """
    if node is None:
        return error
    try:
        check_attributes(node)
    except TypeError as hidden:  # such as self.answer = 5, and then self.answer(request)
        return hidden.with_traceback(error.__traceback__)
    if isinstance(error, NameError):
        quoted = re.search(r"'(?P<name>\w+)'", str(error))
        if quoted and hasattr(node, quoted["name"]):
            error.add_note(f"Did you mean self.{quoted['name']}?")
    return error


# -- messages and timers


def no_handler(cls: type[Node], kind: str, fields: Mapping[str, Any]) -> TypeError:
    """Returns the error for a message that ``cls`` has no handler for."""
    if kind == "client_request":
        return TypeError(f"{cls.__name__} takes no requests: define on_client_request(self, request, value)")
    return TypeError(f"{cls.__name__} has no handler for {kind!r}: define {_definition(kind, fields)}")


def _definition(kind: str, fields: Mapping[str, Any]) -> str:
    return f"on_{kind}({', '.join(['self', 'sender', *fields])})"


def check_message(cls: type[Node], kind: str, fields: Mapping[str, Any]) -> None:
    """Raises ``TypeError`` if ``cls`` has no handler for the message, or if the handler does not accept its fields."""
    handler = getattr(cls, f"on_{kind}", None)
    if kind in ("answer", "refusal"):  # the replies to a node's own requests need no handler
        return
    if cls.receive is not Node.receive and kind != "client_request":  # its own ``receive`` may not use ``on_<kind>``
        if issubclass(cls, Adapter):
            _check_receive(cls, kind, fields)
        return
    if handler is None:
        raise no_handler(cls, kind, fields)
    signature = signature_of(handler)
    try:
        if kind != "client_request":  # that handler has fixed parameters, which ``_check_function`` has checked
            signature.bind(None, "sender", **fields)
    except TypeError as error:
        sent = f"the fields {', '.join(fields)}" if fields else "no fields"
        raise TypeError(
            f"the message {kind!r} has {sent}, but {cls.__name__} defines on_{kind}{signature}: {error}. "
            f"Define {_definition(kind, fields)}, or send other fields"
        ) from None


def _check_receive(cls: type[Node], kind: str, fields: Mapping[str, Any]) -> None:
    signature = signature_of(cls.receive)
    try:
        signature.bind(None, "sender", kind, **fields)
    except TypeError:
        right = f"def receive({', '.join(['self, sender, kind, /', '**fields' if len(fields) != 1 else min(fields)])})"
        raise TypeError(f"{cls.__name__}.receive{signature} does not fit the message {kind!r}: write {right}") from None


def check_timer(node: Node, method: Any, call: str) -> tuple[str, Callable[..., Any]]:
    """Returns the name and function of a timer's ``method``. Raises ``TypeError`` unless it is bound to ``node``."""
    if type(method) is MethodType and method.__self__ is node:
        return _name_in(type(node), method.__func__), method.__func__
    name = getattr(method, "__name__", "")
    if name == "<lambda>":
        raise TypeError(
            f"{call} takes a method, not a lambda, which could not be replaced or cancelled: give the arguments behind "
            "the method"
        )
    if isinstance(method, str) and hasattr(node, method):
        raise TypeError(f"{call} takes the method itself, not its name: write self.{method}")
    if callable(method):
        raise TypeError(f"{call} takes a method of this node, not {short_repr(method)}")
    raise TypeError(
        f"{call} takes the method itself, without brackets; it was given {short_repr(method)}, which is what a call "
        "returned"
    )


def _name_in(cls: type, function: Any) -> str:
    """Returns the name of a method in ``cls``. An overridden method, such as ``super().tick``, is named "Base.tick"."""
    name: str = function.__name__
    if getattr(cls, name, None) is function:
        return name
    for owner in cls.__mro__:
        for attribute, value in vars(owner).items():
            if value is function:
                return attribute if getattr(cls, attribute) is function else f"{owner.__name__}.{attribute}"
    return name


def check_arguments(node: Node, name: str, method: Any, arguments: tuple[Any, ...], named: Mapping[str, Any]) -> None:
    """Raises ``TypeError`` if a timer could not call its method with these arguments."""
    try:
        signature_of(method).bind(*arguments, **named)
    except TypeError as error:
        raise TypeError(
            f"{type(node).__name__}.{name}{signature_of(method)} does not fit its timer: {error}. Give the "
            f"arguments behind the method, after(seconds, self.{name}, ...)"
        ) from None
