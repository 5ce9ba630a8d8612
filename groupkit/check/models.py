"""The ``Model`` protocol, and the built-in models of a register, a key-value store and a counter."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from numbers import Integral, Real
from types import EllipsisType
from typing import Any, Final, Protocol

from groupkit.check.result_words import FAILURE_WORDS, SUCCESS_WORDS, plain_word
from groupkit.history.operation import FailedOperation as FailedOperation  # pickles from 0.6.0 look for it here
from groupkit.history.operation import Operation as Operation
from groupkit.history.operation import RegisterSwap as RegisterSwap
from groupkit.history.short_text import brief_repr
from groupkit.history.values import Token, alike, hashable_key, native, same, token

READS: Final = ("read", "get", "value")  # the operations of the built-in models that return the state


class _Answer(Enum):
    IMPOSSIBLE = "IMPOSSIBLE"

    def __repr__(self) -> str:
        return "check.IMPOSSIBLE"


#: Return this from a model's ``step`` method if the operation cannot take effect in the given state. Unlike
#: ``ok=False``, it also applies to operations that never returned.
IMPOSSIBLE: Final = _Answer.IMPOSSIBLE


class Model(Protocol):
    """A sequential specification, which describes how the object under test handles one operation at a time.

    A model must have these two members:

    - ``init`` is the initial state, or a method without arguments that returns it. A state can be any plain value,
      including a list or a dict.
    - ``step(state, input, output)`` returns a pair ``(ok, state)``: whether ``output`` is a correct response to
      ``input`` in the given state, and the state after the operation. It must depend only on its arguments, and must
      return a new state rather than modify the one that it receives.

    For an operation that never returned, ``output`` is None and ``ok`` is ignored. If an operation cannot take effect
    in the given state at all, return ``IMPOSSIBLE`` instead of the pair. This works whether or not the operation
    returned.

    A model may also have these methods:

    - ``key(input)`` returns the key of an operation. Operations with different keys must be independent, because each
      key is checked separately, starting from ``init``.
    - ``is_read(input, output)`` returns True to promise that the operation never changes the state. This makes the
      search much faster.
    - ``check(operation)`` raises ``ValueError`` if the model does not support the operation.

    Two dicts that have the same items in a different order count as different states. If the order does not matter to
    your model, keep the keys sorted to make the search faster.
    """

    @property
    def init(self) -> Any: ...

    def step(self, state: Any, input: Any, output: Any, /) -> Any: ...


def start_of(model: Model) -> Any:
    """Returns the model's initial state."""
    init = model.init
    return init() if callable(init) else init


def key_in(model: Model, operation: Operation) -> Hashable:
    """Returns the operation's key in a hashable form, or None if the model has no keys."""
    key_of = getattr(model, "key", None)
    return hashable_key(None if key_of is None else key_of(operation.input))


@dataclass(frozen=True, slots=True)
class OperationHint:
    """Facts about an operation that hold in every state. They are used only to speed up the search (``Lookahead``)."""

    # The only state in which the output is correct (or, if the operation never returned, in which it has an effect).
    needs: Token | None = None
    gives: Token | None = None  # the only state that the operation leads to, if it changes anything
    blind: bool = False  # whether it leads to ``gives`` regardless of the previous state, as a write does
    appends: str | None = None  # the text that it adds to the end of the state
    avoids: Token | None = None  # the only state in which the output is wrong, as for a failed compare-and-set


NO_HINT = OperationHint()


def hints_of(model: Model) -> Callable[[Any, Any], OperationHint] | None:
    """Returns the model's ``_hint`` method, or None if it has none.

    Also returns None if a subclass overrides ``step`` but not ``_hint``, because the inherited hints may then be wrong.
    """
    for cls in type(model).__mro__:
        if "_hint" in vars(cls):
            hint: Callable[[Any, Any], OperationHint] = vars(cls)["_hint"].__get__(model)
            return hint
        if "step" in vars(cls):
            return None
    return None


def _repr_of(model: Model, is_usual_start: bool) -> str:
    """Returns the constructor call for a built-in model, or for a subclass, which may define its own ``init``."""
    is_given = "init" in vars(model) and (not is_usual_start or hasattr(type(model), "init"))
    return f"{type(model).__name__}({repr(model.init) if is_given else ''})"


class RegisterModel:
    """A model of a register, which holds a single value.

    It supports these inputs:

    - ``("read",)`` returns the value.
    - ``("write", v)`` sets the value to ``v``. Its output is ignored, because it cannot depend on other operations.
    - ``("cas", old, new)`` is a compare-and-set. It writes ``new`` if the value is ``old``, and returns whether it did
      so.

    Some systems treat a list as equal to a tuple with the same items, and others do not. A ``cas`` that compares a list
    with such a tuple is therefore allowed to succeed or to fail. In the history of a ``groupkit.Register``, the same
    applies to ``True`` and ``1``.

    Parameters
    ----------
    init : object, default None
        The initial value.
    """

    def __init__(self, init: Any = ...) -> None:
        if init is not ...:
            self.init = init
        elif not hasattr(self, "init"):  # a subclass may define its own ``init``
            self.init = None

    def __repr__(self) -> str:
        return _repr_of(self, self.init is None)

    def step(self, state: Any, input: Any, output: Any) -> tuple[bool, Any]:
        match input:
            case ("read",):
                return same(state, output), state
            case ("write", value):
                return True, value
            case ("cas", old, new):
                # If the values are ``alike`` but not the same, such as [1] and (1,), either output is correct, so the
                # output decides whether the swap happened. An input from a ``groupkit.Register`` is a ``RegisterSwap``,
                # for which True and 1 are also alike.
                swaps = same(state, old) or (
                    native(output) is not False and alike(state, old, type(input) is RegisterSwap)
                )
                return same(swaps, output), new if swaps else state
        raise ValueError(f'a register takes ("read",), ("write", v) and ("cas", old, new), not {brief_repr(input)}')

    def is_read(self, input: Any, output: Any) -> bool:
        return input[0] == "read" or (input[0] == "cas" and native(output) is False)

    def _hint(self, input: Any, output: Any) -> OperationHint:
        match input:
            case ("read",):
                return OperationHint(needs=token(output))
            case ("write", value):
                return OperationHint(gives=token(value), blind=True)
            case ("cas", old, new):
                return _hint_of_swap(token(old), token(new), output)
        return NO_HINT

    def check(self, operation: Operation) -> None:
        self.step(start_of(self), operation.input, operation.output)
        _check_swap(operation)


def _hint_of_swap(old: Token | None, new: Token | None, output: Any) -> OperationHint:
    if old is None:
        return NO_HINT
    return OperationHint(avoids=old) if native(output) is False else OperationHint(needs=old, gives=new)


class KeyValueModel:
    """A model of a key-value store, in which each key is checked separately.

    It supports these inputs:

    - ``("get", k)`` returns the value of the key ``k``.
    - ``("put", k, v)`` sets the value to ``v``. Its output is ignored, because it cannot depend on other operations.
    - ``("append", k, v)`` appends the string ``v`` to the value, which must be a string or missing. The operation may
      return the new value. Its output is checked if it is longer than ``v`` and ends with ``v``, unless ``v`` is empty
      or the output is ``"ok"``. Any other output is ignored.
    - ``("cas", k, old, new)`` is a compare-and-set as in ``RegisterModel``, except that a list never equals a tuple.
    - ``("delete", k)`` removes the key. Its output is ignored.
    - ``("read", k)`` and ``("write", k, v)`` are the same as ``get`` and ``put``. They are left out if a table says
      that they failed. Any other output that may report a failure, such as ``"error"``, is rejected. A subclass that
      overrides ``step`` does not inherit these two inputs.

    Both None and ``""`` mean that a key is missing. Keys that compare equal, such as ``1`` and ``1.0``, are the same
    key.

    Parameters
    ----------
    init : object, optional
        The initial value of every key. By default, all keys are missing.
    """

    init: Any = ""

    def __init__(self, init: Any = None) -> None:
        if init is not None:  # otherwise keep the class attribute, which a subclass may override
            self.init = init

    def __repr__(self) -> str:
        return f"{type(self).__name__}({repr(self.init) if 'init' in vars(self) else ''})"

    def key(self, input: Any) -> Any:
        match input:
            case ("get" | "read" | "delete", key) | ("put" | "write" | "append", key, _) | ("cas", key, _, _):
                return key
        raise _unknown_store_input(input)

    def step(self, state: Any, input: Any, output: Any) -> tuple[bool, Any]:
        match input:
            case ("read", _) | ("write", _, _) if self._has_own_step():
                raise _unknown_store_input(input)
            case ("get" | "read", _):
                return same(self._value(state), self._value(output)), state
            case ("put" | "write", _, value):
                return True, self._value(value)
            case ("delete", _):
                return True, self._value(None)
            case ("append", _, str() as text):
                if state is not None and not isinstance(state, str):
                    return False, state
                new = (state or "") + text
                return not _is_new_text(output, text) or output == new, new
            case ("cas", _, old, new):
                swaps = same(self._value(state), self._value(old))
                return same(swaps, output), self._value(new) if swaps else state
            case ("append", _, other):
                raise ValueError(f"only text can be appended, not {brief_repr(other)}")
        raise _unknown_store_input(input)

    def is_read(self, input: Any, output: Any) -> bool:
        if input[0] == "read":
            return not self._has_own_step()
        return bool(input[0] == "get") or (input[0] == "cas" and native(output) is False)

    def _hint(self, input: Any, output: Any) -> OperationHint:
        match input:
            case ("get" | "read", _):
                return OperationHint(needs=token(self._value(output)))
            case ("put" | "write", _, value):
                return OperationHint(gives=token(self._value(value)), blind=True)
            case ("delete", _):
                return OperationHint(gives=token(self._value(None)), blind=True)
            case ("append", _, text) if type(text) is str:
                if _is_new_text(output, text):
                    return OperationHint(needs=token(self._value(output.removesuffix(text))), appends=text)
                return OperationHint(appends=text)
            case ("cas", _, old, new):
                return _hint_of_swap(token(self._value(old)), token(self._value(new)), output)
        return NO_HINT

    def _value(self, value: Any) -> Any:
        """Returns the value, with None and "" normalised to the initial value if that is empty, and to "" otherwise."""
        if not _is_empty(value):
            return value
        start = start_of(self)
        return start if _is_empty(start) else ""

    def check(self, operation: Operation) -> None:
        self.step(start_of(self), operation.input, operation.output)
        _check_swap(operation)
        if not self._has_own_step():
            _check_read_or_write(operation)

    def _has_own_step(self) -> bool:
        """Whether a subclass overrides ``step``. It may then give its own meaning to "read" and "write"."""
        return type(self).step is not KeyValueModel.step


def _check_read_or_write(operation: Operation) -> None:
    """Rejects a "read" or a "write" with a key if it may have failed, because it would be checked as a success."""
    output = native(operation.output)
    word = plain_word(output) if isinstance(output, str) else ""
    match operation.input:
        case ("read", _):
            may_have_failed = word in (*FAILURE_WORDS, "error")
        case ("write", _, value):
            is_echo = same(output, value) and word not in FAILURE_WORDS
            may_have_failed = not (output is None or output is True or word in SUCCESS_WORDS or is_echo)
        case _:
            may_have_failed = False
    if may_have_failed:
        raise ValueError(
            f"the result {brief_repr(output)} of a {operation.input[0]} with a key may report a failure: name the "
            "calls get and put, or remove the failed ones"
        )


def _check_swap(operation: Operation) -> None:
    if operation.input[0] == "cas" and operation.ret is not None and not isinstance(native(operation.output), bool):
        raise ValueError(
            f"the output of a cas is whether it swapped, True or False, not {brief_repr(operation.output)}"
        )


def _is_empty(value: Any) -> bool:
    return value is None or (isinstance(value, str) and not value)


def _is_new_text(output: Any, appended: str) -> bool:
    """Whether the output of an append is the new value, rather than "ok", None, or an echo of the appended text."""
    return isinstance(output, str) and output != appended != "" and output.endswith(appended) and output.lower() != "ok"


class CounterModel:
    """A model of a counter, which holds a single integer.

    It supports these inputs:

    - ``("value",)`` returns the count.
    - ``("inc", n)`` adds ``n``, and ``("dec", n)`` subtracts it. ``n`` is an integer of either sign, and the count can
      go below zero.
    - ``("reset",)`` sets the count to 0.

    If ``inc``, ``dec`` or ``reset`` returns a number, it is checked against the new count. Any other output, such as
    None or "ok", is ignored. So is an instance of a subclass of ``int``, such as True or a log ``Index``.

    Parameters
    ----------
    init : int, default 0
        The initial count.
    """

    def __init__(self, init: int | EllipsisType = ...) -> None:
        if init is not ...:
            _check_whole(init, "a counter starts at")
            self.init: int = native(init)
        elif not hasattr(self, "init"):  # a subclass may define its own ``init``
            self.init = 0

    def __repr__(self) -> str:
        return _repr_of(self, self.init == 0)

    def step(self, state: Any, input: Any, output: Any) -> tuple[bool, Any]:
        match input:
            case ("value",):
                return same(state, output), state
            case ("inc", amount):
                _check_whole(amount, "a counter goes up by")
                new = state + int(amount)  # NumPy integers could overflow
            case ("dec", amount):
                _check_whole(amount, "a counter goes down by")
                new = state - int(amount)
            case ("reset",):
                new = 0
            case _:
                inputs = '("inc", n), ("dec", n), ("reset",) and ("value",)'
                raise ValueError(f"a counter takes {inputs}, not {brief_repr(input)}")
        # An instance of a subclass of int is not treated as the new count. True only acknowledges the call, and the
        # ``Index`` that ``group.execute`` returns is a position in the log.
        is_number = type(output) is int or (isinstance(output, Real | Decimal) and not isinstance(output, int))
        return not is_number or same(output, new), new

    def is_read(self, input: Any, output: Any) -> bool:
        return bool(input[0] == "value")

    def check(self, operation: Operation) -> None:
        self.step(start_of(self), operation.input, operation.output)


def _unknown_store_input(input: object) -> ValueError:
    return ValueError(
        'a key-value store takes ("get", k), ("put", k, v), ("append", k, v), ("delete", k) and ("cas", k, old, new), '
        f"not {brief_repr(input)}"
    )


def _check_whole(amount: object, subject: str) -> None:
    if isinstance(amount, bool) or not isinstance(amount, Integral):
        raise ValueError(f"{subject} a whole number, not {brief_repr(amount)}")
