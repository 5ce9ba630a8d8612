"""``Schedule``: which kinds of storm a hunt runs, in which order, and how they have ended so far.

``hunt`` and ``groupkit storm --budget`` share it. The kinds take turns in *rounds*. The first round has one storm of
each kind, and most later rounds skip the kinds that find fewer bugs for their cost. Each kind counts its own seeds
from 0. The order depends only on the arguments, so the clock decides only where the sequence ends. A hunt never
stops at its limit before the first round is complete.

``python -m benchmarks.hunting`` measures how soon this order finds known bugs.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from enum import Enum, auto
from itertools import count
from typing import Any, Final, NamedTuple

from groupkit.experiments.storm.arguments import checked_kinds, without_partial
from groupkit.experiments.storm.call import StormCall
from groupkit.experiments.storm.node_storm import NO_RACE_ANSWERED
from groupkit.experiments.storm.plan import inspect_nodes
from groupkit.experiments.storm.play import Storm
from groupkit.internal.printing import silence
from groupkit.internal.report_layout import table
from groupkit.internal.wording import counted
from groupkit.invariants import default_invariants

USUAL_PEERS: Final = 3
MORE_PEERS: Final = 5
# The periods of the kinds, in rounds. Deep storms and races find the most bugs, so they are in every round.
ORDINARY_PERIOD: Final = 4
VARIANT_PERIOD: Final = 8  # storms with five peers, and deep storms with retries


class Ending(Enum):
    """How one storm of a hunt has ended."""

    PASSED = auto()
    # These two have no verdict, but the cause is not in the user's test, so other storms may have one.
    TOO_HARD = auto()  # The linearizability check gave up.
    TOO_SHORT = auto()  # The races were over before the protocol could respond.
    ENDS_HUNT = auto()  # The storm has failed, or has no verdict for another reason.


def ending_of(result: Storm) -> Ending:
    """Classifies the result of a storm."""
    if result:
        return Ending.PASSED
    if result.is_too_hard:
        return Ending.TOO_HARD
    return Ending.TOO_SHORT if result.unknown and result.unchecked == NO_RACE_ANSWERED else Ending.ENDS_HUNT


@dataclass(frozen=True)
class Kind:
    """One kind of storm, which has a turn in every ``period``-th round."""

    options: dict[str, Any]  # the arguments of ``storm`` that the hunt has chosen
    period: int = 1

    @property
    def adds_peers(self) -> bool:
        """Whether the hunt has chosen more peers than a storm has by default."""
        return self.options.get("peers") == MORE_PEERS

    def __hash__(self) -> int:
        return hash(frozenset(self.options.items()))

    def __str__(self) -> str:
        name = next((name for name in ("deep", "races") if name in self.options), "ordinary")
        return ", ".join([name, *[f"{key}={value}" for key, value in self.options.items() if key != name]])


class Turn(NamedTuple):
    """One storm of a hunt."""

    kind: Kind
    seed: int

    @contextmanager
    def noting_errors(self, advice: str) -> Iterator[None]:
        """Names this storm in an exception, such as one from ``settled``. ``advice`` is for a storm with five peers."""
        try:
            yield
        except Exception as error:
            error.add_note(f"This happened with seed {self.seed} ({self.kind}).")
            if self.kind.adds_peers:
                error.add_note(advice)
            raise


def five_peers_advice(option: str) -> str:
    """Returns the advice for a failure with five peers. ``option`` is how the user asks for three."""
    return f"the hunt chose five peers for this storm. If your code is written only for three, {option} avoids five"


def with_advice_on_peers(result: Storm, kind: Kind, advice: str) -> Storm:
    """Adds ``advice`` as a warning if the result may be due to five peers, so not if it was shrunk to three."""
    if not kind.adds_peers or ending_of(result) is not Ending.ENDS_HUNT:
        return result
    if (result.smallest or result.plan).peers <= USUAL_PEERS:
        return result
    return replace(result, harm=f"{result.harm}\n{advice}", doubt=f"{result.doubt}\n{advice}".lstrip())


class Schedule:
    """The storms of a hunt with the arguments of ``call``, which must be checked. Its seed is ignored."""

    def __init__(self, call: StormCall) -> None:
        self.omitted: list[str] = []  # a sentence for each kind that the arguments exclude
        self.kinds = list(self._protocol_kinds(call)) if call.has_user_protocol else [self._raft_kind(call)]
        self._endings: dict[Kind, Counter[Ending]] = {kind: Counter() for kind in self.kinds}

    def turns(self) -> Iterator[Turn]:
        """Yields the storms in order, without end."""
        for round_number in count():
            for kind in self.kinds:
                if round_number % kind.period == 0:
                    yield Turn(kind, round_number // kind.period)

    def add(self, turn: Turn, ending: Ending) -> None:
        """Counts a storm that has ended."""
        self._endings[turn.kind][ending] += 1

    @property
    def storms(self) -> int:
        """The number of storms that have been counted."""
        return sum(endings.total() for endings in self._endings.values())

    def is_too_hard(self, kind: Kind) -> bool:
        """Whether no history of this kind of storm could be checked. The hunt must then not pass."""
        return set(self._endings[kind]) == {Ending.TOO_HARD}

    def never_chosen(self, untried: Sequence[str]) -> list[str]:
        """Returns those names in a storm's ``NodePlan.untried`` that no other kind makes up for."""
        return [name for name in untried if not any(name in kind.options for kind in self.kinds)]

    def table(self) -> list[str]:
        """Returns the lines of a table with the number of storms of each kind."""
        rows = [("storms", "kind", "")]
        for kind, endings in self._endings.items():
            remarks = []
            if too_hard := endings[Ending.TOO_HARD]:
                remarks.append(f"{too_hard} without a verdict (too hard to check)")
            if too_short := endings[Ending.TOO_SHORT]:
                remarks.append(f"{too_short} without a verdict (no request was answered)")
            rows.append((f"{endings.total():,}", str(kind), ", ".join(remarks)))
        return table(rows, right={0})

    def progress_text(self) -> str:
        """Says how far a hunt without a failure has come."""
        return f"no failure in {counted(self.storms, 'storm')}"

    def _protocol_kinds(self, call: StormCall) -> Iterator[Kind]:
        peers = {"peers": USUAL_PEERS} if call.peers is None else {}
        retries = {"retries": True} if call.retries else {}
        down = {"down": call.down} if call.down else {}

        # Retries can hide other bugs, so most deep storms have none. The run for ``down`` is the same in an ordinary
        # and in a deep storm, so only the ordinary ones have it.
        yield Kind({"deep": True} | peers)
        if reason := _why_no_races(call):
            self.omitted.append(f"Not tried: races=True ({reason}).")
        else:
            yield Kind({"races": True} | peers)
        yield Kind(peers | retries | down, ORDINARY_PERIOD)
        if retries:
            yield Kind({"deep": True} | peers | retries, VARIANT_PERIOD)
        if call.peers is None:
            yield Kind({"deep": True, "peers": MORE_PEERS}, VARIANT_PERIOD)
            yield Kind({"peers": MORE_PEERS} | retries | down, VARIANT_PERIOD)

    def _raft_kind(self, call: StormCall) -> Kind:
        """The seed chooses the peers of the built-in Raft, and a deep storm of a machine includes the ordinary one."""
        if isinstance(without_partial(call.machine), type):
            return Kind({"deep": True})
        if call.machine is not None:
            self.omitted.append("Not tried: deep=True (machine is not a class).")
        return Kind({})


def _why_no_races(call: StormCall) -> str:
    """Returns why races do not suit the arguments, or "" if they do."""
    if call.setup is not None:
        return "races do not run apps"
    if call.seconds is not None:
        return "races cannot be combined with seconds"
    if not {"slow", "reorder"} <= set(checked_kinds(call.faults, with_nodes=True)):
        return "faults does not allow both slow and reorder"
    if call.uses_default_invariants:
        with silence():
            classes = inspect_nodes(call.peers, call.node).classes
        if not default_invariants(classes):
            return "races ignore settled, and there is no invariant"
    return ""
