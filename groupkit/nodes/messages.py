"""The messages between users' nodes, and the copies that keep nodes from sharing data through them.

The fields of a message are copied when it is made, so the sender may go on changing its own values. All receivers and
the recorder then share that one message, which never changes. Each handler gets copies again (``copy_fields``).

*Plain data* is what ``plain_copy`` takes: numbers, texts, containers of them, and so on. Only an ``Adapter``, a node
around existing code, may send other objects. ``sim/process.py`` lists the methods that the world needs of a message.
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

# The kinds of groupkit's own messages.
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
        """The field ``term``, if it is a whole number; else 0."""
        term = self.fields.get("term")
        return term if type(term) is int and term > 0 else 0

    @property
    def payload(self) -> dict[str, Any]:
        """The fields by name."""
        return self.fields

    def flat(self) -> NodeMessage:
        """Returns what the recorder keeps of this message: the message itself."""
        return self

    def brief(self) -> str:
        """Returns the fields as one line of text."""
        return ", ".join([f"{name}={short_repr(value, 60)}" for name, value in self.fields.items()])

    def __repr__(self) -> str:
        return f"{self.kind}({self.brief()})"

    def copy_fields(self, copy: Callable[[Any], Any]) -> dict[str, Any]:
        """Returns the fields for a handler, which may change them. ``copy`` copies plain data."""
        fields = self.fields.copy()
        for name, value in fields.items():
            if type(value) not in _ATOMS:
                fields[name] = copy(value)
        return fields


class _MessageWithLongList(NodeMessage):
    """A message that shares a long list with earlier messages, to save memory (``sent_lists.py``).

    It stores a ``ListStart`` for that list. ``fields`` and pickles have an ordinary list in its place."""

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
    """A message of an ``Adapter``. ``objects`` has the values that are no plain data. ``fields`` has None for each."""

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
        """Returns the message with the texts of its objects, so that a recording needs none of their classes."""
        if not self.objects:
            return self
        texts = {name: Shown(readable_repr(value)) for name, value in self.objects.items()}
        return AdapterMessage(self.kind, self.fields | texts, objects={})

    def brief(self) -> str:
        """Returns the fields as one line of text."""
        fields = self.flat().fields
        if len(fields) != 1:
            return NodeMessage(self.kind, fields).brief()

        # A single field is the library's whole message, so it gets more room. Its class is mostly the kind, which is
        # shown anyway: "Vote(term=3)" becomes "term=3".
        ((name, value),) = fields.items()
        text = short_repr(value)
        opening = f"{self.kind}("
        if text.startswith(opening):
            return text.removeprefix(opening).removesuffix(")")
        return f"{name}={text}"


def plain_message(kind: str, fields: dict[str, Any], sent_lists: SentLists, receiver: str) -> NodeMessage:
    """Returns a message with copies of ``fields``. Raises ``TypeError`` if one of them is no plain data.

    A long list shares what it can with the last one that went to ``receiver`` in the same field."""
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
    # ``deepcopy`` notes here what it has copied. The host counts as copied, or it might copy the whole simulation.
    copied: dict[int, Any] = {id(sender): sender}

    for name, value in fields.items():
        with suppress(TypeError, RecursionError):  # Either means that the value is no plain data.
            message.fields[name] = plain_copy(value)
            continue

        try:
            message.objects[name] = deepcopy(value, copied)  # Unlike pickle, it takes local classes, too.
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
    """Returns a copy of plain data. Anything else, such as a request, stays as it is."""
    if type(value) not in _ATOMS:
        with suppress(TypeError):
            return plain_copy(value)
    return value
