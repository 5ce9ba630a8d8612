"""Works out what an expression such as ``cluster["a"].group.when()`` refers to, without evaluating it.

Variables and stored attributes are looked up. For the result of a call, a property or an ``await``, only the class is
known, and only if one of groupkit's annotations names it.
"""

from __future__ import annotations

import ast
import inspect
import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from types import FunctionType, MemberDescriptorType, MethodType, ModuleType, NoneType
from typing import Any, Final

from groupkit.internal.annotations import annotations_of, signature_of
from groupkit.plain.user_code import OWN_PACKAGES, is_library, module_of, package_of
from groupkit.runtime.futures import Wait

UNKNOWN: Final[Any] = object()
LIBRARY_CLASSES: Final = {"DataFrame": "pandas", "Axes": "matplotlib.axes"}  # what groupkit returns, with its module


@dataclass(frozen=True, eq=False)
class Inferred:
    """What is known about the value of an expression. ``Inferred()`` means that nothing is known."""

    kind: type = object
    value: Any = UNKNOWN  # for a method, its function
    is_own: bool = False  # whether groupkit defines the value or its class, or has returned the value
    awaited: Inferred | None = None  # the result, if this is a future

    @classmethod
    def of(cls, value: Any) -> Inferred:
        """Describes a value that is at hand."""
        kind = type(value)
        if kind is MethodType:
            return replace(cls.of(value.__func__), kind=MethodType)
        if kind is FunctionType:
            return cls(kind, value, package_of(value) in OWN_PACKAGES)
        return cls(kind, value, is_own_class(value if issubclass(kind, type) else kind))

    @property
    def is_class(self) -> bool:
        """Whether the value is a known class."""
        return issubclass(type(self.value), type)

    @property
    def is_function(self) -> bool:
        """Whether the value is a function or a method of groupkit."""
        return self.is_own and type(self.value) is FunctionType

    def attribute(self, name: str) -> Inferred:
        """Describes the attribute ``name``."""
        found = inspect.getattr_static(self.kind if self.value is UNKNOWN else self.value, name, UNKNOWN)
        if self.kind is ModuleType and self.value.__name__ in OWN_PACKAGES and name in self.value.__all__:
            found = getattr(self.value, name)  # It is imported on first use.
        if type(found) is classmethod:
            return replace(Inferred.of(found.__func__), kind=MethodType)
        if type(found) is staticmethod:
            return Inferred.of(found.__func__)
        if self.is_class:
            return Inferred() if found is UNKNOWN else Inferred.of(found)
        if type(found) is property:
            return Inferred.of(found.fget).result()
        if type(found) is FunctionType and found is inspect.getattr_static(self.kind, name, None):
            return replace(Inferred.of(found), kind=MethodType)
        if type(found) is MemberDescriptorType and self.value is not UNKNOWN:
            with suppress(AttributeError):  # The slot is empty.
                return Inferred.of(found.__get__(self.value))
        if found is UNKNOWN or type(found) is MemberDescriptorType:  # a field or a slot
            annotation = _fields(self.kind).get(name)
            return _instance_of(annotation, self.kind) if is_own_class(self.kind) else Inferred()
        return Inferred.of(found)

    def result(self) -> Inferred:
        """Describes the result of calling the value."""
        if self.is_class:
            return Inferred(self.value, is_own=self.is_own)
        if self.is_function and not inspect.iscoroutinefunction(self.value):
            return _instance_of(annotations_of(self.value).get("return"), self.value)
        return Inferred()

    def signature(self) -> inspect.Signature:
        """Returns the signature of a class or a function, without ``self`` and parameters that only catch mistakes."""
        parameters = list(signature_of(self.value).parameters.values())
        if self.kind is MethodType:
            del parameters[0]
        return inspect.Signature([one for one in parameters if one.annotation != "Never"])

    def is_settable(self, name: str) -> bool:
        """Whether the attribute ``name`` is a property with a setter, or a widget's trait."""
        found = inspect.getattr_static(self.kind, name, None)
        if type(found) is property:
            return found.fset is not None
        return any(package_of(base) == "traitlets" for base in type(found).__mro__)

    def nested_classes(self) -> list[str]:
        """Returns the attributes that are classes, such as the commands and queries of a state machine."""
        return [name for name in self.public_names() if self.attribute(name).is_class and name != "commands"]

    def public_names(self) -> list[str]:
        """Returns the public attributes, except those that are inherited from another library."""
        kind = self.value if self.is_class else self.kind
        names: set[str] = set()
        for base in kind.__mro__:
            if package_of(base) in OWN_PACKAGES or not is_library(module_of(base)):
                names.update(vars(base), () if self.is_class else annotations_of(base))
        if self.value is not UNKNOWN and not self.is_class and kind.__dictoffset__:
            names.update(object.__getattribute__(self.value, "__dict__"))
        return sorted(name for name in names if not name.startswith("_"))


def infer(node: ast.AST, variables: Mapping[str, Any]) -> Inferred:
    """Returns what is known about the value of ``node``."""
    match node:
        case ast.Name(name) if name in variables:
            return Inferred.of(variables[name])
        case ast.Attribute(owner, name):
            return infer(owner, variables).attribute(name)
        case ast.Call(function):
            return infer(function, variables).result()
        case ast.Subscript(container):
            return infer(container, variables).attribute("__getitem__").result()
        case ast.Await(future):
            return infer(future, variables).awaited or Inferred()
    return Inferred()


def is_own_class(kind: type) -> bool:
    """Whether groupkit defines ``kind`` or one of its base classes."""
    return any(package_of(base) in OWN_PACKAGES for base in kind.__mro__)


def _fields(kind: type) -> dict[str, Any]:
    return {name: text for base in reversed(kind.__mro__) for name, text in annotations_of(base).items()}


def _instance_of(annotation: object, definition: object) -> Inferred:
    """Describes a value with an annotation from ``definition``, such as "Wait[Index]" or "PeerId | None"."""
    if annotation == "None":
        return Inferred(NoneType, is_own=True)
    if not isinstance(annotation, str) or annotation == "Any":
        return Inferred(is_own=True)
    outer, _, inner = annotation.removesuffix(" | None").removesuffix("]").partition("[")
    if outer == "Wait":
        return Inferred(Wait, is_own=True, awaited=_instance_of(inner, definition))
    name = outer.rpartition(".")[2]
    # A class that is imported only for the type checker is missing from the module of the definition.
    for module in (module_of(definition), "builtins", LIBRARY_CLASSES.get(name, "groupkit")):
        kind = getattr(sys.modules.get(module), name, None)
        if isinstance(kind, type):
            return Inferred(kind, is_own=True)
    return Inferred(is_own=True)
