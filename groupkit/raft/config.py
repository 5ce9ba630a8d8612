"""``ConsensusConfig`` (timeouts, voters, snapshots) and ``Rules`` (the safety rules that users can switch off).

A config remembers which of ``quorum`` and ``bootstrap_delay`` the user has *named*, that is, passed as an argument. The
value does not show that: in a ``Cluster``, ``ConsensusConfig()`` has no delay, and one with ``bootstrap_delay=3``
has 3 s, although the two are equal. The set ``_unnamed`` has those of the two settings that were not passed. It is an
``InitVar``, so it is no field, but ``dataclasses.replace`` passes it on to a copy.
"""

from __future__ import annotations

import warnings
from dataclasses import InitVar, dataclass, field, fields, replace
from functools import cached_property
from inspect import signature
from typing import Any, Final, Self

from groupkit.internal.arguments import SHORTEST, check_switch, choice, is_whole, seconds
from groupkit.internal.warning_types import ConfigWarning
from groupkit.plain import PeerId
from groupkit.raft.types import Quorum

SUSPICIOUS_TIMEOUT: Final = 100  # seconds; from here on, an election timeout was probably meant in milliseconds
OF_THE_CLUSTER: Final = frozenset({"quorum", "bootstrap_delay"})  # a ``Cluster`` has its own defaults for these


@dataclass(frozen=True)
class ConsensusConfig:
    """The settings that all peers of a group agree on.

    Times are in virtual seconds; names and defaults are those of Mosaik. The interval and the timeouts are at least a
    microsecond. A setting that you have not named stays unnamed in a copy, also in one of ``dataclasses.replace``.

    Parameters
    ----------
    heartbeat_interval : float, default 0.5
        The longest time between two heartbeats of a leader, and between two of a bond.
    heartbeat_jitter : float, default 0.15
        Each heartbeat is sent up to this much earlier, but not earlier than half the interval.
    max_missed_heartbeats : int, default 10
        A bond ends after this many missed heartbeats.
    election_timeout : float, default 2.0
        The shortest time that a follower waits for a leader (Raft 5.2). It must be above ``heartbeat_interval``.
    election_timeout_jitter : float, default 0.5
        Each wait for a leader is up to this much longer, at random.
    bootstrap_delay : float, default 3.0
        How long a new peer waits before it can start an election. In a ``Cluster`` the default is 0.
    forward_timeout : float, default 2.0
        How long a peer waits for an answer before it forwards a command again.
    query_timeout : float, default 2.0
        How long a peer waits for an answer before it sends a strong query again.
    quorum : Quorum or str, optional
        Whose majority counts. By default ``Quorum.MEMBERS`` if ``voters`` are given, and otherwise ``Quorum.BONDED``.
        In a ``Cluster`` the default is the cluster's own ``quorum``.
    voters : sequence of str, optional
        The names of the voters. A peer that is not among them is an observer.
    snapshot_every : int, optional
        A peer replaces the applied entries of its log with a snapshot once there are at least this many of them
        (Raft 7). Entries without a command count too. By default, a peer never takes a snapshot.
    pipelining : bool, default False
        Whether appends, the committed index and forwarded commands are sent without waiting for earlier answers, as in
        etcd (diss. 10.2.2). Switch it on to measure the latency of writes. A run then has more messages.

    Raises
    ------
    ValueError, TypeError
        For a wrong value. The error names it.
    """

    _unnamed: InitVar[frozenset[str]] = field(default=frozenset(), kw_only=True)  # must come first, see ``__new__``
    heartbeat_interval: float = 0.5
    heartbeat_jitter: float = 0.15
    max_missed_heartbeats: int = 10
    election_timeout: float = 2.0
    election_timeout_jitter: float = 0.5
    bootstrap_delay: float = 3.0
    forward_timeout: float = 2.0
    query_timeout: float = 2.0
    quorum: Quorum | str | None = None
    voters: tuple[str, ...] | None = None
    snapshot_every: int | None = None
    pipelining: bool = field(default=False, kw_only=True, repr=False)
    quorum_named: bool = field(init=False, repr=False, compare=False, default=False)  # whether ``quorum`` was given

    _unlisted = ("delay_named", "quorum_named")  # for ``Cluster``, not for users

    def __new__(cls, *values: Any, **settings: Any) -> Self:
        # ``replace(config, voters=None)`` and ``replace(config, voters=None, quorum=Quorum.BONDED)`` pass equal values,
        # and only their order differs: first what the caller has named, then the rest, which begins with ``_unnamed``.
        self, names = super().__new__(cls), [*cls.__match_args__[: len(values)], *settings]
        if "_unnamed" in settings:  # called by ``replace``: drop the names that it has copied from the original
            del names[names.index("_unnamed") :]
        vars(self)["_unnamed"] = settings.get("_unnamed", OF_THE_CLUSTER).difference(names)
        return self

    def __repr__(self) -> str:
        shown = [f"{setting.name}={getattr(self, setting.name)!r}" for setting in fields(self) if setting.repr]
        if self.pipelining:
            shown.append("pipelining=True")
        return f"{type(self).__qualname__}({', '.join(shown)})"

    def __dir__(self) -> list[str]:
        return [name for name in super().__dir__() if name not in self._unlisted]

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        # A dataclass passes each ``InitVar`` to ``__post_init__``. That of a user's subclass does not expect
        # ``_unnamed``, so it is wrapped in a function that drops this first argument.
        if own := vars(cls).get("__post_init__"):
            cls.__post_init__ = lambda self, _=None, *values: own(self, *values)  # type: ignore[method-assign]

    def __post_init__(self, *_: object) -> None:
        put = object.__setattr__  # the class is frozen
        # pydantic and similar libraries do not call ``__new__``. Then a setting counts as unnamed if its value is
        # the default object itself (``is``), which they pass for a missing argument.
        defaults = {name for name in OF_THE_CLUSTER if getattr(self, name) is getattr(ConsensusConfig, name)}
        unnamed = frozenset(vars(self).get("_unnamed", defaults))
        for name in ("heartbeat_interval", "election_timeout", "forward_timeout", "query_timeout"):
            put(self, name, _interval(getattr(self, name), name))
        for name in ("heartbeat_jitter", "election_timeout_jitter", "bootstrap_delay"):
            put(self, name, seconds(getattr(self, name), name, zero=True))
        seconds(self.election_timeout + self.election_timeout_jitter, "election_timeout plus its jitter")
        put(self, "max_missed_heartbeats", _at_least_one(self.max_missed_heartbeats, "max_missed_heartbeats"))
        if self.snapshot_every is not None:
            put(self, "snapshot_every", _at_least_one(self.snapshot_every, "snapshot_every"))
        check_switch(self.pipelining, "pipelining")
        if self.election_timeout <= self.heartbeat_interval:
            raise ValueError(
                f"election_timeout ({self.election_timeout} s) must be above heartbeat_interval "
                f"({self.heartbeat_interval} s), or followers give up on a healthy leader: "
                "raise the one or lower the other"
            )
        # The copies that groupkit makes always have a quorum, so only the user's own call warns.
        if self.quorum is None and self.election_timeout >= SUSPICIOUS_TIMEOUT:
            warnings.warn(
                f"election_timeout={self.election_timeout:g} is in seconds; for milliseconds write "
                f"{self.election_timeout / 1000:g}",
                ConfigWarning,
                stacklevel=3,
            )
        put(self, "voters", _names(self.voters))
        self._set_quorum(unnamed)

    def _set_quorum(self, unnamed: frozenset[str]) -> None:
        """Turns ``quorum`` into a ``Quorum``, and stores whether it was named. ``quorum=None`` counts as unnamed.

        An unnamed quorum follows from ``voters``, also in a copy: ``replace(ConsensusConfig(), voters=["a"])`` passes
        the original's ``BONDED``, and must get ``MEMBERS``.
        """
        put = object.__setattr__
        put(self, "quorum_named", self.quorum is not None and "quorum" not in unnamed)
        put(self, "_unnamed", unnamed - {"quorum"} if self.quorum_named else unnamed | {"quorum"})
        if not self.quorum_named:
            put(self, "quorum", Quorum.BONDED if self.voters is None else Quorum.MEMBERS)
        else:
            put(self, "quorum", choice(Quorum, self.quorum))
        if self.voters is not None and self.quorum is Quorum.BONDED:
            raise ValueError("voters are named, yet quorum is 'bonded': leave out one of the two")

    def __setstate__(self, state: dict[str, Any]) -> None:
        unnamed = OF_THE_CLUSTER - {"quorum"} if state.get("quorum_named") else OF_THE_CLUSTER
        vars(self).update({"_unnamed": unnamed, **state})  # pickles of 0.5.0 and earlier lack it

    @property
    def delay_named(self) -> bool:
        """Whether ``bootstrap_delay`` was given."""
        is_default = self.bootstrap_delay == ConsensusConfig.bootstrap_delay
        return not (is_default and "bootstrap_delay" in vars(self)["_unnamed"])

    @cached_property
    def bonded(self) -> bool:
        """Whether the quorum is ``Quorum.BONDED``."""
        return self.quorum is Quorum.BONDED

    @property
    def heartbeat_range(self) -> tuple[float, float]:
        """The shortest and the longest time between two heartbeats, in seconds."""
        jitter = min(self.heartbeat_jitter, self.heartbeat_interval / 2)
        return self.heartbeat_interval - jitter, self.heartbeat_interval

    def as_dict(self) -> dict[str, Any]:
        """Returns the configuration as plain data, for files and the ``GroupId``. ``pipelining`` is in it if on."""
        plain = {setting.name: getattr(self, setting.name) for setting in fields(ConsensusConfig) if setting.init}
        plain["quorum"] = self.quorum.value if isinstance(self.quorum, Quorum) else self.quorum
        plain["voters"] = None if self.voters is None else [str(voter) for voter in self.voters]
        if not self.pipelining:
            del plain["pipelining"]
        return plain

    def identity(self) -> str:
        """Returns the text that is hashed into the ``GroupId``.

        A field that a later version adds is part of it only if it differs from its default, so that disks of earlier
        versions still belong to their group."""
        default, settings = {"pipelining": False, **ConsensusConfig().as_dict()}, self.as_dict().items()
        return repr(sorted((name, value) for name, value in settings if name in _IN_EVERY_ID or value != default[name]))


_SIGNATURE: Final = signature(ConsensusConfig.__init__)
vars(ConsensusConfig.__new__)["__signature__"] = _SIGNATURE.replace(  # so that help shows the settings, and only those
    parameters=[parameter for name, parameter in _SIGNATURE.parameters.items() if name != "_unnamed"]
)

_IN_EVERY_ID: Final = frozenset(
    {
        "bootstrap_delay", "election_timeout", "election_timeout_jitter", "forward_timeout", "heartbeat_interval",
        "heartbeat_jitter", "max_missed_heartbeats", "query_timeout", "quorum", "snapshot_every", "voters",
    }
)  # fmt: skip


def _interval(value: object, name: str) -> float:
    length = seconds(value, name)
    if length < SHORTEST:
        raise ValueError(f"{name} is at least {SHORTEST:g} s (a microsecond), not {value!r}: give it in seconds")
    return length


def _at_least_one(value: object, name: str) -> int:
    if not is_whole(value):
        raise TypeError(f"{name} is a whole number from 1, not {value!r} ({type(value).__name__})")
    if value < 1:
        raise ValueError(f"{name} is a whole number from 1, not {value!r}")
    return int(value)


def _names(voters: object) -> tuple[PeerId, ...] | None:
    """Checks the argument ``voters``. Returns their names, sorted."""
    if voters is None:
        return None
    if isinstance(voters, str):
        raise TypeError(f"voters is a list of names, not the text {voters!r}: write voters=({voters!r},)")
    try:
        names = [str(getattr(voter, "id", voter)) for voter in voters]  # type: ignore[attr-defined]
    except TypeError:
        raise TypeError(f"voters is a list of names, not {voters!r}") from None
    if not names:
        raise ValueError("voters is empty: name at least one peer, or leave it out for quorum 'bonded'")
    for name in names:
        if not name or names.count(name) > 1:
            raise ValueError(f"voters names {name!r} twice" if name else "voters has an empty name")
    return tuple(PeerId(name) for name in sorted(names))


@dataclass(frozen=True, slots=True, repr=False)
class Rules:
    """The rules of the protocol, each with a switch. Switch one off to see what goes wrong without it.

    "Raft" is Ongaro and Ousterhout 2014, "diss." is Ongaro's dissertation. A group with other rules has another
    ``GroupId``, and every picture and frame of it says which rules were off.

    Parameters
    ----------
    votes_persisted : bool, default True
        A peer writes its term and its vote to the disk before it answers (Raft 5.1, fig. 2).
    one_vote_a_term : bool, default True
        A peer votes for at most one candidate in a term (Raft 5.2).
    log_up_to_date : bool, default True
        A peer votes only for a candidate whose log is at least as up to date as its own (Raft 5.4.1).
    own_term_commit : bool, default True
        A leader counts replicas only for entries of its own term (Raft 5.4.2, fig. 8).
    log_matching : bool, default True
        A follower takes entries only if its log agrees with the leader's before them (Raft 5.3).
    conflicts_removed : bool, default True
        A follower removes an entry that conflicts with the leader's, and all that follow it (Raft 5.3).
    matched_before_ack : bool, default True
        A follower acknowledges its log only as far as it matches the leader's (Raft 5.3).
    commit_bounded : bool, default True
        A follower commits only as far as its log matches the leader's (Raft fig. 2).
    higher_term_steps_down : bool, default True
        A peer that receives a higher term becomes a follower in that term (Raft 5.1).
    stale_ignored : bool, default True
        A peer refuses messages of an earlier term (Raft 5.1).
    pre_vote : bool, default True
        A candidate starts a new term only if a majority hears from no leader and would vote for it (diss. 9.6).
    check_quorum : bool, default True
        A leader steps down if no quorum has answered it for an election timeout (diss. 6.2). In return, a peer that
        hears from a leader ignores the candidates of later terms (diss. 4.2.3).
    read_index : bool, default True
        A leader answers a strong read only after a quorum has confirmed that it still leads (diss. 6.4).
    applied_once : bool, default True
        A command that is sent twice is applied once (diss. 6.3).
    timers_randomised : bool, default True
        Each election timeout is drawn at random from its range (Raft 5.2).
    one_change_at_a_time : bool, default True
        A leader changes the voters only after the change before is committed (diss. 4.1).
    own_term_before_change : bool, default True
        A leader changes the voters only after an entry of its own term is committed (found in 2015).
    joint_consensus : bool, default True
        Several changes at once need a majority of the old voters and one of the new ones in between (diss. 4.3).
    newcomers_catch_up : bool, default True
        A new peer gets a vote only after it has received the log (diss. 4.2.1).
    """

    votes_persisted: bool = True
    one_vote_a_term: bool = True
    log_up_to_date: bool = True
    own_term_commit: bool = True
    log_matching: bool = True
    conflicts_removed: bool = True
    matched_before_ack: bool = True
    commit_bounded: bool = True
    higher_term_steps_down: bool = True
    stale_ignored: bool = True
    pre_vote: bool = True
    check_quorum: bool = True
    read_index: bool = True
    applied_once: bool = True
    timers_randomised: bool = True
    one_change_at_a_time: bool = True
    own_term_before_change: bool = True
    joint_consensus: bool = True
    newcomers_catch_up: bool = True

    def __post_init__(self) -> None:
        for rule in fields(self):
            check_switch(getattr(self, rule.name), f"Rules({rule.name}=…)")

    def __setstate__(self, state: list[bool]) -> None:
        for number, rule in enumerate(fields(self)):  # pickles of earlier versions have fewer rules: add new ones last
            object.__setattr__(self, rule.name, state[number] if number < len(state) else rule.default)

    def __repr__(self) -> str:
        return f"Rules({', '.join(f'{name}=False' for name in self.off())})"

    def off(self) -> tuple[str, ...]:
        """Returns the names of the rules that are switched off."""
        if self is ALL_RULES:
            return ()
        return tuple(field.name for field in fields(self) if not getattr(self, field.name))

    def without(self, *names: str) -> Rules:
        """Returns a copy of these rules with the named ones switched off."""
        all_names = [field.name for field in fields(self)]
        for name in names:
            if name not in all_names:
                raise ValueError(f"there is no rule {name!r}; the rules are {', '.join(all_names)}")
        changes: dict[str, Any] = dict.fromkeys(names, False)
        return replace(self, **changes)


ALL_RULES = Rules()
