"""The default check for the pickles in a ``SqliteLog``, which rejects obviously dangerous names such as ``eval``.

A ``SqliteLog`` stores commands and snapshots as pickles, and loading a pickle can call any function or class that it
refers to. So unless the user has set ``trusted``, ``storage.py`` calls ``check_imported`` before it loads one. Broadly,
the pickle may refer only to packages that the program has already imported, and to harmless parts of the standard
library.

This does not protect against a malicious file, because libraries contain functions that run arbitrary code. The strict
check is in ``disk_pickles.py``. Both checks load the pickle with dummy *stand-ins* for the classes and functions that
it refers to, so that none of them is actually called.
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

# The parts of the standard library that a pickle may refer to. Other modules may give access to files, processes, the
# network or the interpreter.
ALLOWED_STDLIB_NAMES: Final = (
    "abc array asyncio.locks asyncio.queues base64 binascii bisect blake2 builtins calendar cmath collections "
    "configparser copy copyreg csv dataclasses datetime decimal difflib elementtree email enum fnmatch fractions "
    "functools graphlib hashlib heapq hmac html http.cookies ipaddress itertools json math numbers operator pprint "
    "queue random re sched secrets statistics string struct textwrap threading.BoundedSemaphore threading.Condition "
    "threading.Event threading.Semaphore time typing unicodedata urllib.parse uuid xml zlib zoneinfo"
)
# Function names that are rejected in every package except ``json``.
RUNS_CODE: Final = re.compile(
    r"eval|exec|execfile|system|[pP]open|runstring|read_pickle|load|loads|compile|open|input|breakpoint|"
    r"globals|locals|vars|setattr|delattr|exit|quit|help|get_type_hints|__import__|__build_class__",
)
# Attributes that give access to the interpreter's internals from an arbitrary object.
FORBIDDEN_ATTRIBUTES: Final = re.compile(r"__(globals|builtins|subclasses|dict|code|self|getattribute|loader|spec)__")


def check_imported(data: bytes) -> None:
    """Raise ``NotData`` if the pickle refers to a forbidden name, or another exception if it cannot be loaded."""
    with suppress(NotData):  # a pickle that passes the strict check needs no further checking
        check_pickle(data)
        return
    _ImportsUnpickler(io.BytesIO(data)).load()


class _AnyValueType(type):
    """The metaclass of ``_AnyValue``. It lets the class itself accept any call, state or items."""

    def __call__(cls, /, *arguments: Any, **named: Any) -> Any:
        return cls

    __setstate__ = __setitem__ = extend = __call__


class _AnyValue(metaclass=_AnyValueType):
    """The stand-in for any class, function or object. It accepts any content and discards it."""

    def __new__(cls, /, *arguments: Any, **named: Any) -> Any:
        return cls


class _PackedStandIn:
    """The stand-in for a ``Packed`` command, which contains another pickle that must also be checked."""

    def __setstate__(self, state: Any) -> None:
        check_imported(state[1]["data"])  # the state of a class with slots is (None, slots)


class _ImportsUnpickler(pickle.Unpickler):
    """Loads a pickle with stand-ins. Raises ``NotData`` for a name that is not allowed."""

    def find_class(self, module: str, name: str) -> Any:
        package = module.partition(".")[0]
        # ``find`` rejects a module that has not been imported, but a package may import its submodules lazily. So
        # import the module here if its package is already imported, or is known to be harmless. Never import
        # ``package.__main__``, because that could run the package's command-line program.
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
        if FORBIDDEN_ATTRIBUTES.search(name) or not (is_data(module, name) or _is_usable(real, module, name)):
            raise NotData(f"{module}.{name}")
        return _AnyValue


def _attribute(*arguments: Any) -> Any:
    """The stand-in for ``getattr`` and similar functions. It rejects the attributes in ``FORBIDDEN_ATTRIBUTES``."""
    for name in arguments:
        if isinstance(name, str) and FORBIDDEN_ATTRIBUTES.search(name):
            raise NotData(f"the attribute {name!r} of an object")
    return _AnyValue


def _is_usable(real: Any, module: str, name: str) -> bool:
    """Whether a pickle may refer to ``real``, even though it is not known to be data.

    Exception classes are allowed. Modules, groupkit's own code and the names in ``RUNS_CODE`` are not. From the
    standard library, only the parts in ``ALLOWED_STDLIB_NAMES`` are allowed: for example ``heapq.heappush``, but not
    ``os.remove``. Everything else is allowed.
    """
    if isinstance(real, type) and issubclass(real, Exception):
        return True
    if isinstance(real, type(sys)) or (package_of(real) != "json" and RUNS_CODE.fullmatch(name.rpartition(".")[2])):
        return False
    home = getattr(real, "__module__", None) or module  # where it is defined; ``module`` may merely import it
    package = home.partition(".")[0]
    return _is_allowed_stdlib(f"{home}.{name}") if package in sys.stdlib_module_names else package != "groupkit"


def _is_allowed_stdlib(module: str) -> bool:
    """Whether ``ALLOWED_STDLIB_NAMES`` lists this dotted name or a parent of it.

    A C module such as ``_heapq`` counts as heapq.
    """
    return any(f"{module.lstrip('_')}.".startswith(f"{name}.") for name in ALLOWED_STDLIB_NAMES.split())
