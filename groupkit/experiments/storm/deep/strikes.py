"""Chooses the faults with which each round of a deep storm begins, using only the kinds that the storm allows.

Most of these faults cut off one peer, the *victim*. ``Round`` describes the ways to do that.
"""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import TYPE_CHECKING, Final

from groupkit.experiments.storm.actions import Call, NewestMessage, RawAction
from groupkit.experiments.storm.faults import FEWEST_PEERS, FEWEST_PEERS_TO_CUT, NODE_FAULTS, ON_REQUEST, Span

if TYPE_CHECKING:
    from groupkit.experiments.storm.deep.rounds import Round
    from groupkit.experiments.storm.deep.steps import Step
    from groupkit.nodes.host import NodeHost

# The kinds of fault that each way of cutting off a victim requires. Links with 100% loss also count as a partition.
NEEDED_KINDS: Final = {
    "partition": {"partition"},
    "silence": {"partition", "loss"},
    "bridge": {"bridge"},
    "crash": {"crash"},
    "freeze": {"freeze"},
}
ORDINARY_FAULTS: Final = {**NODE_FAULTS, **ON_REQUEST}
ON_REQUEST_SHARE: Final = 0.25  # the fraction of rounds for kinds in ``ON_REQUEST``, such as "slow disk", if allowed
LOST_SHARE: Final = 0.7  # the fraction of a silenced victim's last messages that are dropped or delayed


class Strikes:
    """Chooses the faults for the rounds of one run.

    ``side`` lists the peers that are currently cut off, starting with the victim. ``used`` holds the kinds of fault
    that have been used so far.
    """

    def __init__(self, hosts: dict[str, NodeHost], kinds: Sequence[str], latency: tuple[float, float]) -> None:
        self._hosts, self._latency = hosts, latency
        fewest = {**FEWEST_PEERS, **FEWEST_PEERS_TO_CUT, **dict.fromkeys(ON_REQUEST, 1)}
        self.kinds = [kind for kind in kinds if len(hosts) >= fewest.get(kind, 2)]
        self.used: set[str] = set()
        self.side: list[str] = []
        self.is_partial = False  # whether the victim still reaches some peers
        self._repairs: list[Call] = []  # the calls that end the current round's faults

    def repair(self) -> list[Call]:
        """Returns the calls that end the previous round's faults, and forgets those faults."""
        repairs, self._repairs, self.side = self._repairs, [], []
        self.is_partial = False
        return repairs

    def begin(self, tactics: Round, last: Step, random: Random, now: float, scale: float) -> list[RawAction]:
        """Returns the actions that end the previous round's faults and start those of a round with ``tactics``.

        ``last`` is the latest step that showed progress, and its peer is normally the victim. ``scale`` is the
        protocol's time scale (roughly the duration of a failover) in seconds.
        """
        former = self.side
        calls = self.repair()
        fault = self._allowed_fault(tactics.fault, random)
        if fault not in NEEDED_KINDS:
            return [*[(now, *call) for call in calls], *self._ordinary(fault, random, now, scale)]
        self.used |= NEEDED_KINDS[fault]
        victim = former[0] if tactics.same_victim and former else last.peer
        self.side = [victim]
        if tactics.company and fault in ("partition", "silence"):
            self.side += self._company(victim, [*former, last.peer], random)
        if fault == "partition" and ("heal",) in calls:  # a new partition replaces the previous one
            calls.remove(("heal",))
        calls += self._cut_off(fault, random)
        if fault == "silence" and victim == last.peer:
            calls += self._last_messages(last, tactics, random, scale)
        calls += self._restarts(tactics.restart, former, fault)
        if drifts := self._drifts(tactics.drift):  # the new clock rates replace the previous ones
            calls = [call for call in calls if call[0] != "drift"] + drifts
        return [(now, *call) for call in calls]

    def _allowed_fault(self, wanted: str, random: Random) -> str:
        """Returns the fault to use, which is normally ``wanted`` if the allowed kinds permit it.

        The result is either a key of ``NEEDED_KINDS``, or one of "ordinary", "none" and "on request", which
        ``_ordinary`` handles.
        """
        if set(self.kinds) & set(ON_REQUEST) and random.random() < ON_REQUEST_SHARE:
            return "on request"
        possible = [fault for fault, needed in NEEDED_KINDS.items() if needed <= set(self.kinds)]
        if wanted in possible or wanted in ("ordinary", "none"):
            return wanted
        return "partition" if "partition" in possible else random.choice([*possible, "ordinary"])

    def _ordinary(self, fault: str, random: Random, now: float, scale: float) -> list[RawAction]:
        """Returns the actions of an ordinary storm's fault, including its repairs. It spans up to three failovers."""
        kinds = [kind for kind in self.kinds if fault == "ordinary" or kind in ON_REQUEST]
        if not kinds or fault == "none":
            return []
        kind = random.choice(kinds)
        self.used.add(kind)
        span = Span(now, round(now + scale * random.uniform(0.2, 3), 3), self._latency, 0.0)
        return ORDINARY_FAULTS[kind](random, list(self._hosts), span)

    def _company(self, victim: str, spared: list[str], random: Random) -> list[str]:
        """Returns the peers that are cut off together with the victim.

        Majorities are counted separately for each set of peers with the same job. Two peers have the same job if they
        belong to the same group and either both or neither accept client requests.

        The peers in ``spared`` are never chosen, because they should be in the new majority. They are the previous
        minority, which has missed the latest writes, and the peer that is currently serving clients.
        """
        jobs: dict[object, list[str]] = {}
        for name, host in self._hosts.items():
            jobs.setdefault((tuple(host.peers), hasattr(host.node, "on_client_request")), []).append(name)
        company = []
        for names in jobs.values():
            count = (len(names) - 1) // 2 - 1 if victim in names else random.randint(0, (len(names) + 1) // 2)
            candidates = [name for name in names if name != victim and name not in spared]
            company += random.sample(candidates, max(0, min(count, len(candidates))))
        return company[: len(self._hosts) - 2]  # one peer stays on the other side

    def _rest(self) -> list[str]:
        return [name for name in self._hosts if name not in self.side]

    def _cut_off(self, fault: str, random: Random) -> list[Call]:
        victim, *company = self.side
        if fault == "crash":
            self._repairs.append(("restart", victim))
            return [("kill", victim)]
        if fault == "freeze":
            self._repairs.append(("thaw", victim))
            return [("freeze", victim)]
        if fault == "bridge":
            self._repairs.append(("heal",))
            self.is_partial, rest = True, self._rest()
            return [("cut", victim, name) for name in random.sample(rest, random.randint(1, len(rest) - 1))]
        if fault == "partition":
            self._repairs.append(("heal",))
            return [("partition", tuple(sorted(self.side)))]
        self._repairs.append(("set_loss", 0.0))
        calls: list[Call] = [("set_loss", 1.0, name) for name in self.side]
        for name in self.side if company else ():
            calls += [("link", name, other, "loss", 0.0) for other in self.side if other != name]
        return calls

    def _last_messages(self, last: Step, tactics: Round, random: Random, scale: float) -> list[Call]:
        """Returns calls that drop some of the victim's latest messages, or delay them by up to five failovers."""
        calls: list[Call] = []
        for receiver, kind in dict.fromkeys(last.sent):
            if receiver in self.side or random.random() >= LOST_SHARE:
                continue
            message = NewestMessage(last.peer, receiver, kind)
            if tactics.late_messages and "reorder" in self.kinds and random.random() < 0.6:
                self.used.add("reorder")
                calls.append(("delay_message", message, round(scale * random.uniform(0.5, 5), 3)))
            else:
                calls.append(("drop_message", message))
        return calls

    def _restarts(self, who: str, former: list[str], fault: str) -> list[Call]:
        kind = "restarts" if "restarts" in self.kinds else "crash"
        if not who or kind not in self.kinds:
            return []
        witnesses = [name for name in self._rest() if name not in former]
        names = {"side": self.side, "rest": self._rest(), "all": list(self._hosts), "witnesses": witnesses}[who]
        calls: list[Call] = []
        for name in names:
            if name not in self.side or fault not in ("crash", "freeze"):  # a restart would end a crash or a freeze
                self.used.add(kind)
                calls += [("kill", name), ("restart", name)]
        return calls

    def _drifts(self, rate: float) -> list[Call]:
        kind = "drift" if "drift" in self.kinds else "all drift"
        if rate == 1.0 or kind not in self.kinds:
            return []
        self.used.add(kind)
        self._repairs += [("drift", name, 1.0) for name in self._hosts]
        return [("drift", name, rate if name in self.side else 1 / rate) for name in self._hosts]
