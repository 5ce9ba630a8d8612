"""``Newest`` captures the most recent state of a group when a read begins, to determine whether its result is stale.

A peer that is behind can still return the correct result, because the entries that it lacks may concern other keys. Its
result is therefore compared with that of a peer that is up to date. Only the built-in state machines are queried for
this purpose. The ``query`` method of a user's machine could have side effects, and slow motion must not change the run.
"""

from __future__ import annotations

from contextlib import suppress
from typing import NamedTuple

from groupkit.plain import copied, stable_repr
from groupkit_widgets.dashboard.machines import MACHINES
from groupkit_widgets.dashboard.scenes.facts import Facts


class Witness(NamedTuple):
    """A peer, and the result that its state machine would return."""

    peer: str
    answer: object

    def agrees_with(self, answer: object) -> bool:
        """Whether another result is the same. The texts are compared, because ``==`` fails for arrays and NaN."""
        return stable_repr(self.answer) == stable_repr(answer)


class Newest(NamedTuple):
    """The group's committed index, and a peer that has applied it, if there is one that can be queried."""

    committed: int
    witness: Witness | None

    @classmethod
    def of(cls, facts: Facts, query: object) -> Newest:
        """Returns the most recent state at this time."""
        committed = facts.state.group.index
        leaders_first = sorted(facts.live_hosts(), key=lambda name: not facts.claims_to_lead(name))
        for name in leaders_first:
            if applied_index(facts, name) >= committed:
                return cls(committed, ask(facts, name, query))
        return cls(committed, None)


def applied_index(facts: Facts, name: str) -> int:
    """Returns the index of the last entry that this peer has applied, or 0 if the peer is down."""
    host = facts.live_hosts().get(name)
    return 0 if host is None else host.replica.applied


def ask(facts: Facts, name: str, query: object) -> Witness | None:
    """Queries the state machine of a peer.

    Returns None if the peer is down, if its state machine is not a built-in one, or if the query is invalid.
    """
    host = facts.live_hosts().get(name)
    if host is not None and type(host.replica.machine) in MACHINES.values():
        with suppress(TypeError):  # The client that made the read receives this error.
            return Witness(name, copied(host.replica.machine.query(query)))
    return None
