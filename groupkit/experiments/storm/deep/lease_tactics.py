"""Two additional tactics for deep storms, which target lease bugs and logs changed by a short-lived leader.

- **Echo.** The replies that are in flight to the victim (the peer that is cut off) are delivered again on each *beat*.
  Beats occur at multiples of the time scale, which is roughly the duration of a failover. After each beat, a client
  reads from the victim. A leader that mistakes such a duplicate for a new reply keeps its lease for too long, or
  commits too much.
- **Quiet.** In a round with ``end="quiet"``, no client sends requests to the majority, and the majority's new leader is
  cut off before it has served any. That leader leaves a new term on some disks, but no entry from that term.

Both tactics would interfere with those in ``rounds.py``, so they get a separate run.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Final

from groupkit.experiments.storm.actions import NewestMessage
from groupkit.experiments.storm.deep.director import MAX_SILENT_ROUNDS, ROUND_SCALES, DirectedRun
from groupkit.experiments.storm.deep.rounds import Round
from groupkit.experiments.storm.deep.steps import Step

ROUNDS: Final = 12
QUIET_ROUNDS: Final = range(1, ROUNDS - 3)  # the rounds that may be quiet; later rounds read the outcome
QUIET_SHARE: Final = 0.6
ECHOES: Final = 6  # copies of each reply
BURST: Final = 12


def echo_rounds(random: Random) -> list[Round]:
    """Returns the rounds of an ``EchoRun``.

    They use the fault "silence" rather than "partition", because a partition would drop the echoes.
    """
    bridge_share, write_share = random.choice((0, 0.5)), random.choice((0, 0.7))
    rounds: list[Round] = []
    for place in range(ROUNDS):
        usual = Round(random.getrandbits(32), "silence", company=True, burst=BURST, greets=True)
        if rounds and rounds[-1].fault == "bridge":
            # A rival of the victim has just requested votes. Restart its voters, which may forget a promise to wait.
            rounds.append(replace(usual, same_victim=True, restart="rest", burst=0, reads=0))
            continue
        if place in QUIET_ROUNDS and random.random() < QUIET_SHARE:
            usual = replace(usual, greets=False, end="quiet")
        if usual.end == "quiet" and random.random() < bridge_share:
            rounds.append(replace(usual, fault="bridge", burst=0))
        else:
            rounds.append(replace(usual, reads=0 if random.random() < write_share else 3))
    return rounds


class EchoRun(DirectedRun):
    """A run with echoes and quiet rounds. A round normally ends when a reply is in flight to the next victim."""

    _replies: Sequence[NewestMessage] = ()  # the messages of the step that ended the previous round

    def rounds(self) -> Iterator[Round]:
        """Yields the director's rounds, regardless of the budget, for as long as the protocol keeps responding."""
        for tactics in self._director.rounds or ():
            if self._silent_rounds < MAX_SILENT_ROUNDS:
                yield tactics

    def begin(self, tactics: Round, with_faults: bool) -> None:
        """Schedules the faults and the burst of writes for a round, and the echoes of the replies to its victim."""
        rival = self._last.peer
        super().begin(tactics, with_faults)
        if tactics.restart:  # a restart would end the rival's candidacy
            spared = [("kill", rival), ("restart", rival)]
            self._planned = [action for action in self._planned if action[1:] not in spared]
        self._ends_from = math.inf  # from this time on, a reply to the next victim ends the round
        self._echoed: set[NewestMessage] = set()
        self._round.is_timed, self._round.next_poll = tactics.end == "quiet", self._round.began
        self._round.deadline = self._round.began + self.scale.seconds * ROUND_SCALES
        self._echo(self._replies, self._round.began)
        self._replies = ()

    def on_step(self, step: Step) -> None:
        """Echoes the last replies to the victim, and ends the round when a reply is sent to the next victim."""
        if self._round.has_ended:
            return
        now, planned = self._world.now, len(self._planned)
        sent = [NewestMessage(step.peer, receiver, kind) for receiver, kind in step.sent]
        if now <= self._round.began + self._latency:  # these reply to what the victim sent before the fault
            self._echo(sent, round(self._round.began + self._latency + 0.001, 3))
        if now >= self._ends_from and any(receiver == self._last.peer for receiver, _ in step.sent):
            self._replies, self._round.has_ended = sent, True
        super().on_step(step)
        if self._sleep is not None and (self._round.has_ended or len(self._planned) > planned):
            self._sleep.resolve(None)

    def _next_beat(self, time: float) -> float:
        return (math.floor(time / self.scale.seconds) + 1) * self.scale.seconds

    def _echo(self, messages: Sequence[NewestMessage], time: float) -> None:
        if not {"duplicate", "reorder"} <= set(self.strikes.kinds):
            return
        for message in messages:
            if message.dst in self.strikes.side[:1] and message not in self._echoed:
                self._echoed.add(message)
                self.strikes.used |= {"duplicate", "reorder"}
                for count in range(ECHOES):
                    delay = round(self._next_beat(time) + count * self.scale.seconds - time, 3)
                    self._planned.append((time, "duplicate_message", message, delay))

    def _read_victim(self) -> None:
        self._asked += [(victim, True) for victim in self.strikes.side[:1]]

    def _poll(self, now: float) -> None:
        after_echoes = self._next_beat(now - 2 * self._latency) + 2 * self._latency + 0.001
        if self._tactics.end == "quiet":
            self._round.next_poll = after_echoes
        else:
            super()._poll(now)
            self._read_victim()
            self._round.next_poll = min(after_echoes, self._round.next_poll)

    def _ask(self, peer: str) -> None:
        self._asked.append((peer, self._tactics.reads > 0))  # each round either only reads or only writes

    def _on_answer(self, step: Step) -> None:
        super()._on_answer(step)
        if step.peer not in self.strikes.side:
            self._read_victim()
        if self._round.has_ended:  # postpone the end, so that the victim receives the echoes of one more beat
            self._round.has_ended = False
            self._ends_from = min(self._ends_from, self._next_beat(self._world.now) + 3 * self._latency)

    def _on_new_step(self, step: Step) -> None:
        super()._on_new_step(step)
        if self._tactics.end == "quiet" and step.is_broadcast:
            # With a bridge fault, the first vote request ends the round.
            self._round.has_ended = self.strikes.is_partial
            if step.cause != "timer":
                self._ends_from = self._world.now + 4 * self._latency
