"""The default check of a pickle on a disk: it names only what the program has imported, and nothing like ``eval``.

A disk in a file holds commands and snapshots as pickles, and loading a pickle calls whatever it names. So
``storage.py`` calls ``check_imported`` before it loads one, unless the user has set ``trusted``.

This is no protection from a stranger's file, since libraries have functions that run code. ``disk_pickles.py`` has the
strict check. Both load the pickle with stand-ins for all that it names, so that none of its code runs.
"""

from __future__ import annotations

import io
import operator
import pickle
import re
import sys
from contextlib import suppress
from importlib import import_module
from typing import Any, Final

from groupkit.plain import Packed
from groupkit.plain.user_code import package_of
from groupkit.raft.disk_pickles import DATA_CLASSES, NotData, check_pickle, find, is_data

# What a pickle may name of the standard library. Other modules reach files, processes, the network or the interpreter.
OF_VALUES: Final = (
    "abc array asyncio.locks asyncio.queues base64 binascii bisect blake2 builtins calendar cmath collections "
    "configparser copy copyreg csv dataclasses datetime decimal difflib elementtree email enum fnmatch fractions "
    "functools graphlib hashlib heapq hmac html http.cookies ipaddress itertools json math numbers operator pprint "
    "queue random re sched secrets statistics string struct textwrap threading.BoundedSemaphore threading.Condition "
    "threading.Event threading.Semaphore time typing unicodedata urllib.parse uuid xml zlib zoneinfo"
)
# Names of functions that are refused in every package but ``json``.
RUNS_CODE: Final = re.compile(
    r"eval|exec|execfile|system|[pP]open|runstring|read_pickle|load|loads|compile|open|input|breakpoint|"
    r"globals|locals|vars|setattr|delattr|exit|quit|help|get_type_hints|__import__|__build_class__",
)
# Attributes that lead from any object into the interpreter.
OF_INTERPRETER: Final = re.compile(r"__(globals|builtins|subclasses|dict|code|self|getattribute|loader|spec)__")


def check_imported(data: bytes) -> None:
    """Raises ``NotData`` if the pickle has a forbidden name, and another exception if it cannot be loaded."""
    with suppress(NotData):  # a pickle that passes the strict check needs no other
        check_pickle(data)
        return
    _ImportsUnpickler(io.BytesIO(data)).load()


class _AnyValueType(type):
    """The metaclass of ``_AnyValue``, which lets the class itself take any call and any content."""

    def __call__(cls, /, *arguments: Any, **named: Any) -> Any:
        return cls

    __setstate__ = __setitem__ = extend = __call__


class _AnyValue(metaclass=_AnyValueType):
    """Stands for every class, function and object. It takes any content, and keeps none."""

    def __new__(cls, /, *arguments: Any, **named: Any) -> Any:
        return cls


class _PackedStandIn:
    """Stands for a ``Packed`` command, which holds another pickle."""

    def __setstate__(self, state: Any) -> None:
        check_imported(state[1]["data"])  # the state of a class with slots is (None, slots)


class _ImportsUnpickler(pickle.Unpickler):
    """Loads a pickle with stand-ins. Raises ``NotData`` for a name that is not allowed."""

    def find_class(self, module: str, name: str) -> Any:
        package = module.partition(".")[0]
        # ``find`` refuses a module that is not imported, but a package may import its submodules lazily. So import
        # the module here if its package is imported already, or is known to be harmless.
        # Never import a ``package.__main__``: that could start the program of the package.
        if module not in sys.modules and "__main__" not in module:
            installed = package not in sys.stdlib_module_names and (package in sys.modules or package in DATA_CLASSES)
            if installed or _is_allowed_stdlib(module):
                with suppress(ImportError):
                    import_module(module)
        real = find(module, name)
        if real is Packed:
            return _PackedStandIn
        if any(real is accessor for accessor in (getattr, operator.attrgetter, operator.methodcaller)):
            return _attribute
        if OF_INTERPRETER.search(name) or not (is_data(module, name) or _is_usable(real, module, name)):
            raise NotData(f"{module}.{name}")
        return _AnyValue


def _attribute(*arguments: Any) -> Any:
    """Stands for ``getattr`` and the like. Refuses the attributes that lead into the interpreter."""
    for name in arguments:
        if isinstance(name, str) and OF_INTERPRETER.search(name):
            raise NotData(f"the attribute {name!r} of an object")
    return _AnyValue


def _is_usable(real: Any, module: str, name: str) -> bool:
    """Whether a pickle may name ``real``, though it is not known to be data.

    Classes of exceptions are allowed. Modules, groupkit's own code and the names in ``RUNS_CODE`` are not. Of the
    standard library, only ``OF_VALUES`` is allowed: ``heapq.heappush``, but not ``os.remove``. All else is allowed."""
    if isinstance(real, type) and issubclass(real, Exception):
        return True
    if isinstance(real, type(sys)) or (package_of(real) != "json" and RUNS_CODE.fullmatch(name.rpartition(".")[2])):
        return False
    home = getattr(real, "__module__", None) or module  # where it is defined: ``module`` may only have imported it
    package = home.partition(".")[0]
    return _is_allowed_stdlib(f"{home}.{name}") if package in sys.stdlib_module_names else package != "groupkit"


def _is_allowed_stdlib(module: str) -> bool:
    """Whether ``OF_VALUES`` lists this dotted name or a parent of it. A C module such as ``_heapq`` counts as heapq."""
    return any(f"{module.lstrip('_')}.".startswith(f"{name}.") for name in OF_VALUES.split())
