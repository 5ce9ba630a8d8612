"""``StormCall``: the arguments of one call of ``storm``, the test with random faults, and what follows from them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.invariants import checked_invariants
from groupkit.cluster.protocols.given_logs import peers_and_node
from groupkit.codegen.source_writer import written
from groupkit.experiments.storm.arguments import check_arguments, checked_kinds
from groupkit.experiments.storm.faults import FOR_APPS, TCP
from groupkit.internal.arguments import check_switch, whole
from groupkit.internal.arguments import seconds as checked_seconds

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.raft.config import Rules
    from groupkit.raft.types import Quorum

MAX_SECONDS: Final = 3600  # The faults of one storm last at most this long, in virtual time.
MAX_HASH_SEED: Final = 2**32 - 1  # Python accepts no larger ``PYTHONHASHSEED``.
# These arguments are the user's classes and functions. ``Storm.replay_line`` prints them in this order.
CODE_ARGUMENTS: Final = ("machine", "commands", "queries", "requests", "settled", "setup")


@dataclass(frozen=True, kw_only=True)
class StormCall:
    """One field for each argument of ``storm``, which documents them. Work only with the result of ``checked``."""

    seed: int
    machine: Any
    commands: Callable[[Random], Any] | None
    queries: Callable[[Random], Any] | None
    requests: Callable[[Random], Any] | None
    settled: Callable[[Any], Any] | None
    setup: Callable[[Cluster], Any] | None
    node: Any
    peers: Any
    seconds: float | None
    quorum: Quorum | str
    rules: Rules | None
    deep: bool
    invariants: Iterable[Callable[..., Any]]
    faults: list[str] | None
    shrink: bool
    hash_seed: int | None

    def checked(self) -> StormCall:
        """Returns this call with its iterators read into lists, so that it can be pickled and repeated.

        Raises ``TypeError`` or ``ValueError`` for a wrong argument. Those that describe the cluster, such as ``peers``
        and ``quorum``, are checked when the plan is drawn.
        """
        if self.seconds is not None and checked_seconds(self.seconds, "seconds") > MAX_SECONDS:
            raise ValueError(f"seconds must be at most {MAX_SECONDS}, got {self.seconds!r}; run several seeds instead")
        check_switch(self.shrink, "shrink")
        check_switch(self.deep, "deep")

        invariants = self.invariants
        if not self.uses_default_invariants:
            invariants = [check for check, _ in checked_invariants(invariants)]
        peers, node = peers_and_node(self.peers, self.node)
        call = replace(self, invariants=invariants, peers=peers, node=node)

        call._check_combination()
        return replace(call, faults=call._checked_faults(), hash_seed=call._checked_hash_seed())

    @property
    def has_user_protocol(self) -> bool:
        """Whether the storm tests the user's own nodes, and not groupkit's Raft."""
        return self.node is not None or isinstance(self.peers, Mapping)

    @property
    def uses_default_invariants(self) -> bool:
        """Whether ``invariants`` was left out. An empty list is different: it turns the defaults off."""
        return self.invariants == ()

    @property
    def user_code(self) -> list[Any]:
        """The user's state machine, functions and invariants, with None for each argument that was left out."""
        return [*self._code_arguments().values(), *self.invariants]

    @property
    def named_kinds(self) -> list[str]:
        """The kinds of faults that the user has asked for by name, and so expects to happen."""
        return [kind for kind in self.faults or () if kind != TCP]

    @property
    def allowed_kinds(self) -> list[str]:
        """The kinds of faults to draw from. Their order must stay, or each seed would give another storm."""
        kinds = checked_kinds(self.faults, self.has_user_protocol)
        has_usual_kinds = self.faults is None or TCP in self.faults
        if self.setup is not None and has_usual_kinds:
            kinds += [kind for kind in FOR_APPS if kind not in kinds]
        return kinds

    def keywords(self) -> dict[str, Any]:
        """Returns the keyword arguments with which the same seed gives the same plan."""
        return {name: value for name, value in vars(self).items() if name not in ("seed", "shrink", "hash_seed")}

    def format_options(self) -> str:
        """Returns the part of ``Storm.replay_line`` that a plan cannot write itself, such as ", machine=Bank".

        Call it before the user's code runs, which may change the objects that are written here.
        """
        options = self._code_arguments()
        overrides_defaults = self.has_user_protocol and not self.uses_default_invariants
        if self.invariants or overrides_defaults:
            options["invariants"] = self.invariants
        options["faults"] = self.faults

        return "".join(f", {name}={written(value, name)}" for name, value in options.items() if value is not None)

    def _code_arguments(self) -> dict[str, Any]:
        return {name: getattr(self, name) for name in CODE_ARGUMENTS}

    def _check_combination(self) -> None:
        """Raises ``TypeError`` for arguments that do not belong together, or that should be functions and are not."""
        # ``check_arguments`` expects None for each argument that has its default.
        given = self.keywords()
        if self.quorum == "members":
            given["quorum"] = None
        if not self.deep:
            given["deep"] = None
        check_arguments(given, self.has_user_protocol)

    def _checked_faults(self) -> list[str] | None:
        """Returns the named faults in a fixed order, so that a storm does not depend on how the user lists them."""
        given: Iterable[str] | None = self.faults
        if given is None:
            return None

        names = [given] if isinstance(given, str) else list(given)
        in_order = [TCP, *checked_kinds(names, self.has_user_protocol)]
        return [name for name in in_order if name in names]

    def _checked_hash_seed(self) -> int | None:
        if self.hash_seed is None:
            return None
        if whole(self.hash_seed, "hash_seed") > MAX_HASH_SEED:
            raise ValueError(f"hash_seed is a whole number from 0 to {MAX_HASH_SEED}, not {self.hash_seed!r}")
        return int(self.hash_seed)
