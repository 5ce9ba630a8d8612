"""The messages between users' nodes, and the copying that prevents nodes from sharing data through them.

The fields of a message are copied when it is created, so the sender is free to modify its own values afterwards. All
receivers and the recorder share that one message, which never changes. Each handler then gets its own copy of the
fields (``copy_fields``).

*Plain data* is anything that ``plain_copy`` accepts: numbers, strings, containers of these, and so on. Only an
``Adapter``, which is a node that wraps existing code, may send other objects. ``sim/process.py`` lists the attributes
and methods that the world requires of a message.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from groupkit.nodes.requests import Request
from groupkit.nodes.sent_lists import LONG, ListStart, SentLists
from groupkit.plain import Shown, plain_copy, short_repr
from groupkit.plain.objects import readable_repr

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost

# The kinds of message that are reserved for groupkit.
CLIENT_REQUEST: Final = "client_request"  # Its fields are those of a ``Request``.
ANSWER: Final = "answer"  # Its fields are "key" and "value".
REFUSAL: Final = "refusal"  # It has the same fields.
RESERVED: Final = frozenset({"start", CLIENT_REQUEST, ANSWER, REFUSAL})  # A message "start" would call ``on_start``.

_ATOMS: Final = frozenset({int, float, str, bool, type(None), bytes})  # Values of these types need no copy.


@dataclass(slots=True, eq=False, repr=False)
class NodeMessage:
    """A message between nodes. ``fields`` is never changed: each receiver gets a copy."""

    kind: str
    fields: dict[str, Any]

    @property
    def term(self) -> int:
        """The field ``term`` if it is a positive integer, or else 0."""
        term = self.fields.get("term")
        return term if type(term) is int and term > 0 else 0

    @property
    def payload(self) -> dict[str, Any]:
        """The fields by name."""
        return self.fields

    def flat(self) -> NodeMessage:
        """Returns the form of this message that the recorder stores, which is the message itself."""
        return self

    def brief(self) -> str:
        """Returns the fields as one line of text."""
        return ", ".join([f"{name}={short_repr(value, 60)}" for name, value in self.fields.items()])

    def __repr__(self) -> str:
        return f"{self.kind}({self.brief()})"

    def copy_fields(self, copy: Callable[[Any], Any]) -> dict[str, Any]:
        """Returns a copy of the fields that a handler is free to modify. ``copy`` is used to copy plain data."""
        fields = self.fields.copy()
        for name, value in fields.items():
            if type(value) not in _ATOMS:
                fields[name] = copy(value)
        return fields


class _MessageWithLongList(NodeMessage):
    """A message that shares a long list with earlier messages, to save memory (see ``sent_lists.py``).

    It stores the list as a ``ListStart``, which is converted to an ordinary list in ``fields`` and in pickles.
    """

    __slots__ = ("_stored",)

    def __init__(self, kind: str, stored: dict[str, Any]) -> None:
        self.kind = kind
        self._stored = stored

    @property
    def fields(self) -> dict[str, Any]:  # type: ignore[override]
        fields = self._stored.copy()
        for name, value in fields.items():
            if type(value) is ListStart:
                fields[name] = value.as_list()
        return fields

    def __reduce__(self) -> tuple[Any, ...]:
        return NodeMessage, (self.kind, self.fields)


@dataclass(slots=True, eq=False, repr=False)
class AdapterMessage(NodeMessage):
    """A message from an ``Adapter``. Values that are not plain data are in ``objects``, and are None in ``fields``."""

    objects: dict[str, Any]

    @property
    def payload(self) -> dict[str, Any]:
        return self.fields | self.objects

    def copy_fields(self, copy: Callable[[Any], Any]) -> dict[str, Any]:
        """Returns the fields for a handler, with deep copies of the objects."""
        fields = NodeMessage.copy_fields(self, copy)  # A bare ``super()`` fails in a dataclass with slots.
        if self.objects:
            fields.update(deepcopy(self.objects))
        return fields

    def flat(self) -> NodeMessage:
        """Returns the message with its objects replaced by their reprs, so a recording does not need their classes."""
        if not self.objects:
            return self
        texts = {name: Shown(readable_repr(value)) for name, value in self.objects.items()}
        return AdapterMessage(self.kind, self.fields | texts, objects={})

    def brief(self) -> str:
        """Returns the fields as one line of text."""
        fields = self.flat().fields
        if len(fields) != 1:
            return NodeMessage(self.kind, fields).brief()

        # A single field holds the wrapped library's whole message, so it gets more space. The name of its class is
        # usually the same as the kind, which is shown anyway, so "Vote(term=3)" is shortened to "term=3".
        ((name, value),) = fields.items()
        text = short_repr(value)
        opening = f"{self.kind}("
        if text.startswith(opening):
            return text.removeprefix(opening).removesuffix(")")
        return f"{name}={text}"


def plain_message(kind: str, fields: dict[str, Any], sent_lists: SentLists, receiver: str) -> NodeMessage:
    """Returns a message with copies of ``fields``. Raises ``TypeError`` if any of them is not plain data.

    Where possible, a long list shares its entries with the previous list sent to ``receiver`` in the same field.
    """
    copies = fields.copy()
    has_long_list = False
    for name, value in fields.items():
        if type(value) in _ATOMS:
            continue

        where = _field_text(name, kind)
        if isinstance(value, Request):
            raise TypeError(
                f"{where} is a client's request, which only its receiver can answer: hand it on "
                "with self.forward(request, to), or send request.client and request.key"
            )
        if type(value) is list and len(value) >= LONG:
            copies[name] = sent_lists.copy(value, (receiver, kind, name), where)
            has_long_list = True
        else:
            copies[name] = plain_copy(value, where)

    if has_long_list:
        return _MessageWithLongList(kind, copies)
    return NodeMessage(kind, copies)


def adapter_message(kind: str, fields: dict[str, Any], sender: NodeHost) -> AdapterMessage:
    """Returns a message with copies of ``fields``, which may be any objects that do not refer to the sending node."""
    message = AdapterMessage(kind, fields=dict.fromkeys(fields), objects={})
    # This is the memo for ``deepcopy``. Marking the host as already copied stops it from copying the whole simulation.
    copied: dict[int, Any] = {id(sender): sender}

    for name, value in fields.items():
        with suppress(TypeError, RecursionError):  # Either one means that the value is not plain data.
            message.fields[name] = plain_copy(value)
            continue

        try:
            message.objects[name] = deepcopy(value, copied)  # Unlike pickle, this also works for local classes.
        except TypeError as error:
            raise _unsendable(name, kind, str(error)) from None
        if id(sender.node) in copied:
            raise _unsendable(name, kind, f"it refers to the node {sender.id}") from None
    return message


def _unsendable(field: str, kind: str, why: str) -> TypeError:
    return TypeError(f"{_field_text(field, kind)} cannot be sent ({why}): send only data")


def _field_text(field: str, kind: str) -> str:
    return f"the field {field!r} of {kind!r}"


def kept_copy(value: Any) -> Any:
    """Returns a copy of ``value`` if it is plain data. Anything else, such as a request, is returned unchanged."""
    if type(value) not in _ATOMS:
        with suppress(TypeError):
            return plain_copy(value)
    return value
