"""The attributes of the peers in a sequence diagram: which ones are shown, and their values as text."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from groupkit.experiments.explore.models.model import Action, ProtocolModel
from groupkit.experiments.explore.models.raft import RaftModel
from groupkit.nodes.mistakes import attribute_names
from groupkit.nodes.recording import STANDARD_ATTRIBUTES
from groupkit.plain import short_repr

Values = dict[str, str]  # the attributes of one peer, as text
States = Sequence[int | None]  # the local states of one peer, at the beginning and after each step; None: not started
NOT_SET: Final = "(not set)"
LONGEST: Final = 120  # characters of a value in the picture
WHOLE: Final = 1_000_000  # characters of a value in which a change is noticed


def values_along(
    model: ProtocolModel, actions: Sequence[Action], states: Mapping[str, States], ignore: Collection[str]
) -> dict[str, list[Values]]:
    """Returns the shown attributes of each peer: at the beginning, and after each of ``actions``.

    An attribute in ``ignore`` is left out: the search merges states that differ only in it, so its stored value may
    come from another path than ``actions``.

    A node class may list the attributes to draw in ``shows``. Other attributes are then hidden, except the standard
    ones (role, term, ...) and those that the last step or a restart has changed. These may explain the violation: with
    ``shows = ("term",)``, a ``vote`` that a restart has erased is still drawn.
    """
    values = {peer: _all_values(model, own, ignore) for peer, own in states.items()}
    needed = set(STANDARD_ATTRIBUTES)
    for step, action in enumerate(actions, 1):
        if action.kind == "restart" or step == len(actions):
            needed.update(changed(*values[action.peer][step - 1 : step + 1]))
    for peer, own in states.items():
        if shows := _shows(model, own[-1]):
            shown = needed.union(shows)
            values[peer] = [{name: text for name, text in each.items() if name in shown} for each in values[peer]]
    return values


def _shows(model: ProtocolModel, state: int | None) -> tuple[str, ...]:
    node = None if state is None else model.view(state)
    return attribute_names(getattr(node, "shows", ()), "shows", type(node))


def _all_values(model: ProtocolModel, states: States, ignore: Collection[str]) -> list[Values]:
    """Returns the attributes of one peer in each of its ``states``, always in the same order."""
    started = [state for state in dict.fromkeys(states) if state is not None]
    names: list[str] = []
    for state in started:
        names += [name for name in STANDARD_ATTRIBUTES if not callable(getattr(model.view(state), name, None))]
        names += [*_shows(model, state), *model.attributes(state)]
    names = [name for name in dict.fromkeys(names) if name not in ignore]
    texts = {state: _texts(model, state, names) for state in started}
    return [{} if state is None else texts[state] for state in states]


def _texts(model: ProtocolModel, state: int, names: Sequence[str]) -> Values:
    """Returns those of the attributes that the node has. They may also be properties, or defaults of its class."""
    node, texts = model.view(state), {}
    for name in names:
        if hasattr(node, name):
            texts[name] = short_repr(getattr(node, name), WHOLE)
    if isinstance(model, RaftModel):
        texts["vote"] = model.attributes(state)["vote"]
    return texts


def changed(old: Values, new: Values) -> list[str]:
    """Returns the names of the attributes that differ."""
    return [name for name in new | old if old.get(name) != new.get(name)]


def changes(old: Values, new: Values, with_old: bool) -> list[str]:
    """Returns a text for each attribute that has changed: ``vote=None``, or ``with_old`` ``vote=None (was 'a')``."""
    texts = []
    for name in changed(old, new):
        before, after = old.get(name, NOT_SET), new.get(name, NOT_SET)
        was = f" (was {shortened(before, after)})" if with_old and name in old else ""
        texts.append(f"{name}={shortened(after, before)}{was}")
    return texts


def shared_and_own(values: Mapping[str, Values]) -> tuple[list[str], dict[str, list[str]]]:
    """Returns the texts of the values that all peers have in common, and for each peer those of its other values."""
    shared: dict[str, str] = {}
    own: dict[str, list[str]] = {peer: [] for peer in values}
    for peer, texts in values.items():
        for name, text in texts.items():
            others = [other.get(name, NOT_SET) for other in values.values() if other.get(name) != text]
            if others or len(values) == 1:
                own[peer].append(f"{name}={shortened(text, others[0] if others else '')}")
            else:
                shared[name] = f"{name}={shortened(text)}"
    return list(shared.values()), own


def shortened(text: str, other: str = "") -> str:
    """Returns a value in about ``LONGEST`` characters. It keeps the place where it begins to differ from ``other``."""
    if len(text) <= LONGEST:
        return text
    differences = (place for place, (letter, others) in enumerate(zip(text, other)) if letter != others)
    same = next(differences, min(len(text), len(other))) - LONGEST // 4  # keep some context before the difference
    if same > LONGEST // 4:  # drop a long common prefix, except its first character, such as "["
        text = f"{text[0]}…{text[same:]}"
    return text if len(text) <= LONGEST else f"{text[: LONGEST // 2]}…{text[-LONGEST // 2 :]}"
