"""``Newest``: the newest state of a group when a read begins. It shows whether the answer was stale.

A peer that is behind can still give the right answer: the entries that it lacks may be about other keys. So the answer
is compared with that of a peer that is up to date. Only the ready-made machines are asked for this. The ``query`` of a
user's machine could change something, and slow motion must not change the run.
"""

from __future__ import annotations

from contextlib import suppress
from typing import NamedTuple

from groupkit.plain import copied, stable_repr
from groupkit_widgets.dashboard.machines import MACHINES
from groupkit_widgets.dashboard.scenes.facts import Facts


class Witness(NamedTuple):
    """A peer, and what its machine would answer."""

    peer: str
    answer: object

    def agrees_with(self, answer: object) -> bool:
        """Whether another answer is the same. Their texts are compared, since ``==`` fails for arrays and NaN."""
        return stable_repr(self.answer) == stable_repr(answer)


class Newest(NamedTuple):
    """The committed index of the group, and a peer that has applied it, if one is up and can be asked."""

    committed: int
    witness: Witness | None

    @classmethod
    def of(cls, facts: Facts, query: object) -> Newest:
        """Returns the newest state now."""
        committed = facts.state.group.index
        leaders_first = sorted(facts.live_hosts(), key=lambda name: not facts.claims_to_lead(name))
        for name in leaders_first:
            if applied_index(facts, name) >= committed:
                return cls(committed, ask(facts, name, query))
        return cls(committed, None)


def applied_index(facts: Facts, name: str) -> int:
    """Returns the last entry that the machine of this peer has applied, or 0 if it is down."""
    host = facts.live_hosts().get(name)
    return 0 if host is None else host.replica.applied


def ask(facts: Facts, name: str, query: object) -> Witness | None:
    """Returns what the machine of a peer would answer, or None if it is down, is a user's, or refuses the query."""
    host = facts.live_hosts().get(name)
    if host is not None and type(host.replica.machine) in MACHINES.values():
        with suppress(TypeError):  # The caller of the read gets that error.
            return Witness(name, copied(host.replica.machine.query(query)))
    return None
