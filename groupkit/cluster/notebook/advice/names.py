"""Rules for failed imports and undefined names."""

from __future__ import annotations

import ast
import sys
from importlib import import_module
from types import ModuleType

from groupkit.cluster.notebook.advice.failure import Failure, peer_names
from groupkit.cluster.notebook.advice.inference import Inferred
from groupkit.cluster.notebook.advice.wording import (
    as_code,
    did_you_mean,
    full_use,
    is_typing_slip,
    lines,
    misspellings,
    similar,
)
from groupkit.internal.given_advice import Advice
from groupkit.machines import Counter, KeyValue, Register
from groupkit.plain.user_code import OWN_PACKAGES, module_of, package_of


def failed_import(failure: Failure) -> str:
    """Covers a name or a module that is misspelt, or is looked for in the wrong package."""
    match failure.error, failure.node:
        case ImportError(), ast.ImportFrom(str(module), aliases) if _resembles_own(module):
            names = [alias.name for alias in aliases]
            if repr(module) in failure.message and failure.message.startswith("cannot import name"):
                return lines(
                    *(_import_advice(name, module) for name in names if not hasattr(sys.modules[module], name))
                )
            if _is_missing_own_module(failure.error):
                return _module_advice(module) if names == ["*"] else lines(*map(_import_advice, names))
        case ModuleNotFoundError(name=str(module)), ast.Import() if _resembles_own(module):
            return _module_advice(module)
        case AttributeError(), ast.Attribute(owner, name) if _is_own_module(failure.infer(owner)):
            # The exact name in another module, as for ``groupkit.Linearizable``, is better than a similar name.
            has_enough = failure.already_gives(Advice.SIMILAR_NAMES) and name not in _homes()
            if not (has_enough or failure.already_gives(Advice.CORRECT_CALL)):
                return _import_advice(name, failure.infer(owner).value.__name__)
    return ""


def _resembles_own(module: str) -> bool:
    """True for ``groupkit.widgets`` and ``gropkit``. The import of any other module is not ours to explain."""
    return module.startswith("groupkit") or bool(misspellings(module.partition(".")[0], OWN_PACKAGES))


def _is_missing_own_module(error: BaseException) -> bool:
    """False if, for example, a dependency of groupkit is not installed."""
    return isinstance(error, ModuleNotFoundError) and _resembles_own(error.name or "")


def _is_own_module(subject: Inferred) -> bool:
    return subject.kind is ModuleType and package_of(subject.value) in OWN_PACKAGES


def _module_advice(module: str) -> str:
    modules = sorted(set(_homes().values()))
    return did_you_mean(misspellings(module, modules)[:1]) or f"groupkit's public modules are {as_code(modules)}."


def _import_advice(name: str, module: str = "groupkit") -> str:
    homes = _homes()
    if name in homes:
        return f"Write `from {homes[name]} import {name}`."
    for machine in (Counter, KeyValue, Register):
        if name in Inferred.of(machine).nested_classes():
            return f"Write `from groupkit import {machine.__name__}`, and use `{machine.__name__}.{name}`."
    # Case is ignored when names are compared, so keep constants apart: someone who types a class wants no constant.
    candidates = [one for one in homes if one.isupper() == name.isupper()]
    suggestion = did_you_mean(f"from {homes[right]} import {right}" for right in similar(name, candidates))
    if misspellings(name, candidates):
        return suggestion
    offered = [one for one in _exports(module) if not _is_exception(getattr(sys.modules[module], one))]
    return lines(suggestion, f"`{module}` has {as_code(offered)}." if offered else "")


def _is_exception(value: object) -> bool:
    return isinstance(value, type) and issubclass(value, BaseException)


def _homes(load: bool = True) -> dict[str, str]:
    """Returns the module of each public name. Unless ``load`` is true, submodules count only if they are loaded."""
    package = sys.modules["groupkit"]
    homes = dict.fromkeys(package.__all__, "groupkit") | dict.fromkeys(package._WIDGETS, "groupkit_widgets")
    for module in (f"groupkit.{name}" for name in package._MODULES):
        if load or module in sys.modules:
            homes = dict.fromkeys(_exports(module), module) | homes
    return homes


def _exports(module: str) -> list[str]:
    """Returns the names in the module's ``__all__`` or, if it has none, the public names that it defines."""
    variables = vars(import_module(module))
    defined = [name for name, value in variables.items() if name[0] != "_" and module_of(value) == module]
    return list(variables.get("__all__", defined))


def undefined_name(failure: Failure) -> str:
    """Covers a missing import, missing quotes or a missing qualifier, and a misspelt name of one of our objects."""
    if type(failure.error) is not NameError or not isinstance(failure.node, ast.Name):
        return ""
    name, homes = failure.node.id, _homes(load=False)
    if name in OWN_PACKAGES:
        return f"Run `import {name}` first."
    if hasattr(failure.error, "__notes__"):  # A node's handler has already been told about a missing ``self.``.
        return ""
    # Every example in the manual uses the variable ``cluster``, so a pasted cell often fails on this name.
    if name == "cluster" and not failure.networks():
        return "Create a cluster first, as in `cluster = Cluster(5)`, or run the cell that does."
    if name == "cluster":
        return did_you_mean(failure.networks())
    if options := _qualified(failure, name):
        return did_you_mean(options)

    own = [one for one, value in failure.variables.items() if one[0] != "_" and Inferred.of(value).is_own]
    # Many ordinary variables resemble a public name, as ``plt`` resembles ``plot`` and ``nodes`` resembles ``Node``.
    candidates = [one for one in [*homes, *own] if one.lower() == name.lower() or (one[0] + name[0]).isupper()]
    candidates += [one for one in own if one.islower() and not name[0].isupper()]
    # A name that merely resembles a public one, as ``Store`` resembles ``Storm``, is probably the user's own.
    candidates = [one for one in candidates if one not in homes or is_typing_slip(name, one)]
    closest = [name] if name in homes else misspellings(name, candidates)[:1]
    return did_you_mean(right if right in own else f"from {homes[right]} import {right}" for right in closest)


def _qualified(failure: Failure, name: str) -> list[str]:
    """Returns the code for ``name`` as an attribute of ``self``, a command, a peer, or an attribute of a cluster."""
    instance = Inferred.of(failure.variables.get("self"))
    if instance.is_own and name in instance.public_names():
        return [f"self.{name}"]
    for machine in failure.machines():
        if name in machine.nested_classes():
            return [f"{machine.value.__name__}.{name}"]
    for variable, network in failure.networks().items():
        if name in peer_names(network):
            return [repr(name)]
        if name == "group":
            return [f"{variable}[{peer!r}].group" for peer in peer_names(network)[:1]]
        if name in Inferred.of(network).public_names():
            return [full_use(f"{variable}.{name}", Inferred.of(network).attribute(name))]
    return []


def called_module(failure: Failure) -> str:
    """Covers ``groupkit.cluster(5)`` and ``groupkit.plot(timeline)``."""
    if not (isinstance(failure.node, ast.Call) and _is_own_module(called := failure.infer(failure.node.func))):
        return ""
    module = called.value.__name__
    if module in _homes().values():
        return f"`{module}` is a module. It has {as_code(_exports(module))}."
    return f"`{module}` is a module. {_import_advice(module.rpartition('.')[2])}"
