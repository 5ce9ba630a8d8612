"""The strict check for the pickles in a ``SqliteLog`` (``trusted=False``), which accepts only data.

Loading a pickle can call any function or class that it refers to. So ``storage.py`` first calls ``check_pickle``, which
loads the pickle with a *stand-in* for each class and function. A stand-in is a dummy class that runs none of the real
code, and raises ``NotData`` if it is used in a forbidden way. For each name in the pickle,
``_DataUnpickler.find_class`` decides two things:

- Whether the pickle may *refer to* it. This is allowed for the names in ``DATA_CLASSES`` and ``STORABLE_FUNCTIONS``,
  for other classes that represent data (``_is_data_class``), and for the user's own code.
- Whether the pickle may *call* it. This is allowed only for the names in ``DATA_CLASSES``, groupkit's ``REBUILDERS``,
  and classes that pickle rebuilds by calling them. The functions in ``ARGUMENT_CHECKS`` may also be called, but only
  with harmless arguments.
"""

from __future__ import annotations

import enum
import io
import operator
import pickle
import sys
from dataclasses import is_dataclass
from functools import lru_cache, partial
from importlib import import_module
from types import FunctionType
from typing import Any, Final

from groupkit.internal.bases import GroupkitError
from groupkit.internal.new_builtins import DICTS, SENTINEL
from groupkit.plain import BLANK, Packed, of_groupkit
from groupkit.plain.states import REBUILDERS, definition, local_function, the_owner
from groupkit.plain.user_code import file_of, is_library, package_of
from groupkit.raft.machine import StateMachine

DATA_CLASSES: Final = {  # package -> its classes that represent data, and the functions that rebuild them
    "builtins": "bool bytearray bytes complex dict Ellipsis float frozenset int list object range set slice str tuple "
    "enumerate frozendict reversed zip",
    "_io": "BytesIO StringIO",
    "argparse": "Namespace",
    "array": "array _array_reconstructor",
    "collections": "ChainMap Counter OrderedDict UserDict UserList UserString defaultdict deque",
    "datetime": "date datetime time timedelta timezone",
    "decimal": "Context Decimal",
    "fractions": "Fraction",
    "graphlib": "TopologicalSorter _NodeInfo",
    "ipaddress": "IPv4Address IPv4Interface IPv4Network IPv6Address IPv6Interface IPv6Network",
    "itertools": "chain count cycle islice repeat",
    "logging": "getLogger",
    "operator": "itemgetter",
    "pathlib": "PosixPath PurePosixPath PureWindowsPath WindowsPath",
    "random": "Random",
    "re": "_compile",
    "statistics": "NormalDist",
    "string": "Template",
    "types": "GenericAlias SimpleNamespace",
    "uuid": "UUID",
    "zoneinfo": "ZoneInfo",
    "dateutil": "tzfile tzlocal tzoffset tzutc _ttinfo",
    "pytz": "FixedOffset _UTC _p",
    "numpy": "dtype ndarray scalar _frombuffer _reconstruct MT19937 PCG64 SeedSequence __bit_generator_ctor "
    "__generator_ctor __randomstate_ctor __pyx_unpickle_SeedSequence "
    "bool float32 float64 int8 int16 int32 int64 uint8 uint16 uint32 uint64 full ones zeros",
    "pandas": "BlockManager Categorical CategoricalDtype DataFrame DatetimeArray DatetimeIndex Index MultiIndex "
    "RangeIndex Series SingleBlockManager StringArray StringDtype ArrowStringArray _new_DatetimeIndex _new_Index "
    "_timedelta_unpickle _unpickle_block _unpickle_timestamp __pyx_unpickle_NDArrayBacked "
    "NA _nat_unpickle __nat_unpickle Interval Period Day Hour Minute Second Week MonthBegin MonthEnd YearEnd "
    "BooleanArray BooleanDtype FloatingArray Float64Dtype IntegerArray Int64Dtype",
    "pyarrow": "_restore_array py_buffer type_for_alias",
    "groupkit": "Context Cursor GroupKey IndexRange Shown Stamp",
}
STORABLE_FUNCTIONS: Final = {  # module -> functions that a state may refer to, but a pickle must not call
    "builtins": "abs all any len max min round sorted sum",
    "_operator": "add and_ eq floordiv ge gt le lt mod mul ne neg or_ pow sub truediv xor",
    "math": "ceil exp floor log sqrt",
    "time": "monotonic perf_counter time time_ns",
    "uuid": "uuid4",
}
# The methods of data objects that a state may hold references to.
METHODS: Final = ("__next__", "casefold", "choice", "copy", "lower", "now", "randint", "random", "strip", "upper")
LOADED_BY: Final = {"numpy": "numpy.random", "dateutil": "dateutil.tz"}  # package -> the module that loads its classes
DATA_BASE_CLASSES: Final = (
    int,
    float,
    str,
    bytes,
    tuple,
    list,
    *DICTS,
    set,
    frozenset,
    StateMachine,
)  # subclasses of these count as data


class NotData(pickle.UnpicklingError, GroupkitError):
    """A pickle refers to or calls something that is not known to be data."""


def check_pickle(data: bytes) -> None:
    """Raise ``NotData`` if the pickle contains anything but data, or another exception if it cannot be loaded."""
    unpickler = _DataUnpickler(data)
    unpickler.load()
    # ``Packed`` wraps the pickle of an entire command, so in a genuine file it never appears with another class.
    if Packed in unpickler.named and len(unpickler.named) > 1:
        raise NotData("a packed command inside another value")


def is_data(module: str, name: str) -> bool:
    """Whether ``check_pickle`` allows a pickle to refer to this name."""
    try:
        _DataUnpickler(b"").find_class(module, name)
    except NotData:
        return False
    return True


class _DataUnpickler(pickle.Unpickler):
    """Loads a pickle with stand-ins. ``named`` collects the real classes and functions that the pickle refers to."""

    def __init__(self, data: bytes) -> None:
        super().__init__(io.BytesIO(data))
        self.named: set[Any] = set()

    def find_class(self, module: str, name: str) -> Any:
        label = f"{module}.{name}"
        listed = _is_listed(module, name)
        storable = name in STORABLE_FUNCTIONS.get(module, "").split()
        real = label if listed or storable else find(module, name)
        if real is getattr:
            self.named.add(real)
            return _attribute
        if real is definition:  # the placeholder for a user's local class or sentinel, see ``plain/states.py``
            return lambda name: _stand_in(name, None, False)
        if type(real) is SENTINEL:
            return _stand_in(label, None, False)
        if any(real is function for function in (*ARGUMENT_CHECKS, *REBUILDERS)):
            self.named.add(real)
            return _stand_in(label, real, True)
        if not (listed or storable or real is BLANK or real is Packed or _is_users_code(real) or _is_data_class(real)):
            raise NotData(label)
        self.named.add(real)
        return _stand_in(label, real, listed or _is_rebuilt_by_call(real))


class _DataStandInType(type):
    """The metaclass of stand-ins. Each class that it creates represents the class or function ``real``."""

    real: Any  # for the names in ``DATA_CLASSES`` and ``STORABLE_FUNCTIONS``, just the dotted name as a string
    may_be_called: bool

    def __call__(cls, *arguments: Any) -> Any:
        fits = ARGUMENT_CHECKS.get(cls.real)
        if not cls.may_be_called or (fits is not None and not fits(*arguments)):
            raise NotData(f"a call of {cls.__name__}")
        return _DataStandIn.__new__(cls)  # type: ignore[arg-type]


class _DataStandIn(metaclass=_DataStandInType):
    """The stand-in for an instance. It accepts any content and discards it."""

    def __new__(cls, /, *arguments: Any, **named: Any) -> _DataStandIn:
        # A pickle can call ``__new__`` directly, which would bypass the metaclass's check of the arguments.
        if cls.real in ARGUMENT_CHECKS and (arguments or named):
            raise NotData(f"a call of {cls.__name__}")
        return object.__new__(cls)

    def __setstate__(self, state: Any) -> None:
        if type(self).real is Packed:
            check_pickle(state[1]["data"])  # the state of a class with slots is (None, slots)
        if type(self).real is partial and not _is_factory(state[0]):
            raise NotData("a call of functools.partial")

    def __call__(self, *arguments: Any) -> None:
        raise NotData(f"a call of a {type(self).__name__}")

    def __setitem__(self, key: Any, value: Any) -> None:
        pass

    def extend(self, values: Any) -> None:
        pass


def _is_factory(function: Any, *arguments: Any) -> bool:
    """Whether a ``partial`` may wrap ``function``, because it either creates data or is the user's own code.

    ``function`` is a stand-in. For a named function or class, the stand-in is a class. For a lambda or a local function
    it is an instance, because those are pickled as a call of the placeholder ``local_function``.
    """
    if getattr(type(function), "real", None) is local_function:
        return True
    if not isinstance(function, _DataStandInType) or function.real in ARGUMENT_CHECKS:
        return False
    return function.may_be_called or _is_users_code(function.real)


ARGUMENT_CHECKS: Final[dict[Any, Any]] = {  # function -> a test of whether its arguments are harmless
    partial: _is_factory,
    iter: lambda *given: len(given) == 1,  # ``iter(function, sentinel)`` would call the function
    type: lambda *given: given == (None,),
    operator.getitem: lambda owner, key: isinstance(owner, _DataStandInType),  # such as Stack[int]
    operator.attrgetter: lambda *names: all(type(name) is str and "__" not in name for name in names),
}


@lru_cache(256)
def _stand_in(label: str, real: Any, may_be_called: bool) -> _DataStandInType:
    return _DataStandInType(label, (_DataStandIn,), {"real": real, "may_be_called": may_be_called})


def _attribute(owner: Any, name: str) -> _DataStandInType:
    """The stand-in for ``getattr``, which pickles use for time zones, methods and, in some Pythons, enum members.

    ``owner`` is a stand-in for a class or an instance, or a plain value such as a dict. Four kinds of attribute are
    allowed: ``ZoneInfo._unpickle``, one of the ``METHODS`` of a data object (such as ``Random().choice``), an enum
    member, and a user's own method. The pickle may call only the first of these, which rebuilds a time zone.
    """
    real = getattr(owner if isinstance(owner, _DataStandInType) else type(owner), "real", None)
    is_zone = real == "zoneinfo.ZoneInfo" and name == "_unpickle"
    attribute = getattr(real, name, None) if isinstance(real, type) else None
    if real is the_owner:  # a bound method of the state machine; the pickle does not say which class it has
        methods = (getattr(machine, name, None) for machine in _machines())
        attribute = next(filter(_is_users_code, methods), None)
    # ``real`` is a string, such as "random.Random", for the names in ``DATA_CLASSES`` and ``STORABLE_FUNCTIONS``.
    of_data = name in METHODS and (isinstance(real, str) or type(owner) in (dict, list, set))
    function = getattr(attribute, "__func__", attribute)  # unwrap a class method
    if not (is_zone or of_data or isinstance(attribute, enum.Enum) or _is_users_code(function)):
        raise NotData(f"the attribute {name!r} of an object")
    return _stand_in(name, None, is_zone)


def _is_listed(module: str, name: str) -> bool:
    """Whether ``DATA_CLASSES`` lists this name.

    Libraries move classes between their internal modules, so any submodule that has already been loaded is accepted.
    """
    package = module.partition(".")[0]
    if name not in DATA_CLASSES.get(package, "").split():
        return False
    import_module(LOADED_BY.get(package, package))
    # Pickles from NumPy 1 refer to ``numpy.core.multiarray``, which NumPy 2 has moved to ``numpy._core``.
    return module in sys.modules or package == "groupkit" or module.replace(".core.", "._core.") in sys.modules


def find(module: str, name: str) -> Any:
    """Return the object that a pickle refers to. Importing runs code, so only groupkit's own modules are imported."""
    ours = module.partition(".")[0] == "groupkit"
    if not ours and module not in sys.modules:
        raise NotData(f"{module}.{name} (if {module} is your module, import it first)")
    try:
        target: Any = import_module(module)
        for part in name.split("."):
            target = getattr(target, part)
    except ImportError, AttributeError:
        if not ours:
            raise
        return of_groupkit(name)
    return target


def _is_users_code(real: Any) -> bool:
    """Whether ``real`` is a class or function from the user's program.

    That is code outside the installed libraries, or in an installed package that defines a state machine.
    """
    lru_cache_wrapper = type(_stand_in)
    if not isinstance(real, type | FunctionType) and type(real) is not lru_cache_wrapper:
        return False
    package = package_of(real)
    if package == "__main__" or (file_of(str(real.__module__)) and not is_library(str(real.__module__))):
        return True
    return package != "groupkit" and package not in sys.stdlib_module_names and package in map(package_of, _machines())


def _machines() -> list[type[StateMachine]]:
    """Returns ``StateMachine`` and all its subclasses."""
    machines = [StateMachine]
    for machine in machines:  # the list grows during the iteration
        machines += machine.__subclasses__()
    return machines


def _is_data_class(real: Any) -> bool:
    if not isinstance(real, type):
        return False
    if is_dataclass(real) and real.__dataclass_params__.frozen:  # type: ignore[attr-defined]
        return True
    return issubclass(real, (*DATA_BASE_CLASSES, enum.Enum)) or (
        issubclass(real, Exception) and package_of(real) in ("builtins", "decimal")
    )


def _is_rebuilt_by_call(real: Any) -> bool:
    """Whether unpickling calls this class. Instances of most classes are rebuilt without calling ``__init__``."""
    methods = ("__reduce__", "__reduce_ex__")
    return isinstance(real, type) and any(getattr(real, method) is not getattr(object, method) for method in methods)
