"""The `Model` protocol, and the ready-made models: register, key-value store and counter."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from decimal import Decimal
from enum import Enum
from numbers import Integral, Real
from types import EllipsisType
from typing import Any, Final, Protocol

from groupkit.history.operation import FailedOperation as FailedOperation  # its module in pickles of 0.6.0
from groupkit.history.operation import Operation as Operation
from groupkit.history.operation import RegisterSwap as RegisterSwap
from groupkit.history.short_text import short_repr
from groupkit.history.values import Token, alike, hashable_key, native, same, token

READS: Final = ("read", "get", "value")  # the calls of the ready-made models that return the state


class _Answer(Enum):
    IMPOSSIBLE = "IMPOSSIBLE"

    def __repr__(self) -> str:
        return "check.IMPOSSIBLE"


#: What a model's ``step`` returns for a call that cannot take effect in this state, also if it never returned.
IMPOSSIBLE: Final = _Answer.IMPOSSIBLE


class Model(Protocol):
    """The object under test, as it behaves when operations come one at a time.

    `init`: the state at the start (or a method without arguments that returns it).
    `step(state, input, output) -> (ok, state)`: whether `output` is a correct answer to `input` in `state`, and the
    state afterwards. It depends on its arguments only, and returns a new state instead of changing the one it was
    given. States may be any plain values, lists and dicts included. For an
    operation that never returned, `output` is None and `ok` is ignored. If a call cannot take effect in `state` at all,
    return `IMPOSSIBLE` in place of the pair: that holds for every operation.

    Three methods are optional:
    `key(input)`: splits a history into independent parts; each is checked alone, from `init`.
    `is_read(input, output)`: True promises that this operation changes no state. It makes the search much faster.
    `check(operation)`: raises `ValueError` for an operation that this model does not support.

    The order of a dict counts as part of the state. If your model ignores that order, sorted keys make the search
    faster.
    """

    @property
    def init(self) -> Any: ...

    def step(self, state: Any, input: Any, output: Any, /) -> Any: ...


def start_of(model: Model) -> Any:
    """Returns the model's state at the start."""
    init = model.init
    return init() if callable(init) else init


def key_in(model: Model, operation: Operation) -> Hashable:
    """Returns the key of the operation's part; None if the model has no keys."""
    key_of = getattr(model, "key", None)
    return hashable_key(None if key_of is None else key_of(operation.input))


@dataclass(frozen=True, slots=True)
class OperationHint:
    """Facts about an operation that hold in every state. They only make the search faster, see `Lookahead`."""

    # The only state in which the output is correct (or, if the operation never returned, in which it has an effect).
    needs: Token | None = None
    gives: Token | None = None  # the only state that the operation leads to, if it changes anything
    blind: bool = False  # whether it leads to `gives` from every state, as a write does
    appends: str | None = None  # the text that it adds to the end of the state
    avoids: Token | None = None  # the only state in which the output is wrong, as for a failed compare-and-set


NO_HINT = OperationHint()


def hints_of(model: Model) -> Callable[[Any, Any], OperationHint] | None:
    """Returns the model's method for hints. None if it has none, or if a subclass has replaced `step` since."""
    for cls in type(model).__mro__:
        if "_hint" in vars(cls):
            hint: Callable[[Any, Any], OperationHint] = vars(cls)["_hint"].__get__(model)
            return hint
        if "step" in vars(cls):
            return None
    return None


def _repr_of(model: Model, is_usual_start: bool) -> str:
    """Returns the call that makes a ready-made model, or an instance of a subclass, which may have its own `init`."""
    is_given = "init" in vars(model) and (not is_usual_start or hasattr(type(model), "init"))
    return f"{type(model).__name__}({repr(model.init) if is_given else ''})"


class RegisterModel:
    """The model of a register: one value, `None` at the start (or `init`).

    `("read",)` returns the value. `("cas", old, new)` writes `new` if the value is `old`, and returns whether it did.
    The output of `("write", v)` is ignored: it cannot depend on other calls.

    Stores differ in whether a list equals a tuple, so such a `cas` may succeed or fail. In the history of a
    `groupkit.Register` the same holds for `True` and `1`.
    """

    def __init__(self, init: Any = ...) -> None:
        if init is not ...:
            self.init = init
        elif not hasattr(self, "init"):  # a subclass may have its own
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
                # If the values are only `alike`, as [1] and (1,), both outputs are right, so the output decides. The
                # input from a `groupkit.Register` is a `RegisterSwap`, for which True and 1 are alike, too.
                swaps = same(state, old) or (
                    native(output) is not False and alike(state, old, type(input) is RegisterSwap)
                )
                return same(swaps, output), new if swaps else state
        raise ValueError(f'a register takes ("read",), ("write", v) and ("cas", old, new), not {short_repr(input)}')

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
    """The model of a key-value store. Each key is checked alone. None and `""` both mean that a key is missing.

    `("get", k)` returns the value. The output of `("put", k, v)` is ignored: it cannot depend on other calls.
    `("append", k, v)` may return the new text: an output that is longer than `v` and ends with it is checked, any other
    one is ignored. Only text can be appended, and only to text. `("cas", k, old, new)` is as for
    `RegisterModel`, but a list never equals a tuple. `("delete", k)` makes the key missing; its output is ignored.
    Keys that are equal are one key. `init`: the value of every key at the start.
    """

    init: Any = ""

    def __init__(self, init: Any = None) -> None:
        if init is not None:  # a subclass may have its own
            self.init = init

    def __repr__(self) -> str:
        return f"{type(self).__name__}({repr(self.init) if 'init' in vars(self) else ''})"

    def key(self, input: Any) -> Any:
        match input:
            case ("get", key) | ("put", key, _) | ("append", key, _) | ("cas", key, _, _) | ("delete", key):
                return key
        raise _unknown_store_input(input)

    def step(self, state: Any, input: Any, output: Any) -> tuple[bool, Any]:
        match input:
            case ("get", _):
                return same(self._value(state), self._value(output)), state
            case ("put", _, value):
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
                raise ValueError(f"only text can be appended, not {short_repr(other)}")
        raise _unknown_store_input(input)

    def is_read(self, input: Any, output: Any) -> bool:
        return bool(input[0] == "get") or (input[0] == "cas" and native(output) is False)

    def _hint(self, input: Any, output: Any) -> OperationHint:
        match input:
            case ("get", _):
                return OperationHint(needs=token(self._value(output)))
            case ("put", _, value):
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
        """Returns the value, with one spelling for None and "": that of `init` if it is empty, or else ""."""
        if not _is_empty(value):
            return value
        start = start_of(self)
        return start if _is_empty(start) else ""

    def check(self, operation: Operation) -> None:
        self.step(start_of(self), operation.input, operation.output)
        _check_swap(operation)


def _check_swap(operation: Operation) -> None:
    if operation.input[0] == "cas" and operation.ret is not None and not isinstance(native(operation.output), bool):
        raise ValueError(
            f"the output of a cas is whether it swapped, True or False, not {short_repr(operation.output)}"
        )


def _is_empty(value: Any) -> bool:
    return value is None or (isinstance(value, str) and not value)


def _is_new_text(output: Any, appended: str) -> bool:
    """Whether an append answered with the new text, and not with "ok", nothing, or what was appended."""
    return isinstance(output, str) and output != appended != "" and output.endswith(appended) and output.lower() != "ok"


class CounterModel:
    """The model of a counter: one whole number, 0 at the start (or `init`).

    `("value",)` returns the number. `("inc", n)`, `("dec", n)` and `("reset",)` may return the new number, which is
    checked. If they return something else, such as None or "ok", it is ignored. Nothing stops at zero. `n` is an int,
    of either sign.
    """

    def __init__(self, init: int | EllipsisType = ...) -> None:
        if init is not ...:
            _check_whole(init, "a counter starts at")
            self.init: int = native(init)
        elif not hasattr(self, "init"):  # a subclass may have its own
            self.init = 0

    def __repr__(self) -> str:
        return _repr_of(self, self.init == 0)

    def step(self, state: Any, input: Any, output: Any) -> tuple[bool, Any]:
        match input:
            case ("value",):
                return same(state, output), state
            case ("inc", amount):
                _check_whole(amount, "a counter goes up by")
                new = state + int(amount)  # numpy's numbers would overflow
            case ("dec", amount):
                _check_whole(amount, "a counter goes down by")
                new = state - int(amount)
            case ("reset",):
                new = 0
            case _:
                inputs = '("inc", n), ("dec", n), ("reset",) and ("value",)'
                raise ValueError(f"a counter takes {inputs}, not {short_repr(input)}")
        # Subclasses of int are not taken as the new number: True only acknowledges the call, and the `Index` that
        # `group.execute` returns is a position in the log.
        is_number = type(output) is int or (isinstance(output, Real | Decimal) and not isinstance(output, int))
        return not is_number or same(output, new), new

    def is_read(self, input: Any, output: Any) -> bool:
        return bool(input[0] == "value")

    def check(self, operation: Operation) -> None:
        self.step(start_of(self), operation.input, operation.output)


def _unknown_store_input(input: object) -> ValueError:
    return ValueError(
        'a key-value store takes ("get", k), ("put", k, v), ("append", k, v), ("delete", k) and ("cas", k, old, new), '
        f"not {short_repr(input)}"
    )


def _check_whole(amount: object, subject: str) -> None:
    if isinstance(amount, bool) or not isinstance(amount, Integral):
        raise ValueError(f"{subject} a whole number, not {short_repr(amount)}")
