"""An additional tactic for deep storms: two failovers in a row, in a group that has recovered from earlier faults.

The usual rounds follow each other immediately, so a protocol that removes its failed members soon has none left to take
over. They also recognise a new leader by its broadcasts or responses, but a leader whose followers pull from it sends
nothing until it is asked. A ``FailoverRun`` therefore repeats this series of rounds:

1. All faults are repaired, the group gets time to recover, and clients write.
2. In some series, the peer that has responded loses some of its links and receives more writes, so that the logs of the
   other peers differ.
3. That peer is cut off. The round ends as soon as it has a *successor*: a peer that starts to react to a kind of
   message to which the victim used to react.
4. The successor is cut off before its reply arrives, and clients read from the other peers.
"""

from __future__ import annotations

from random import Random
from typing import Final

from groupkit.experiments.storm.deep.director import DirectedRun
from groupkit.experiments.storm.deep.rounds import Round
from groupkit.experiments.storm.deep.steps import Step

MAX_SERIES: Final = 6  # the budget usually ends the run earlier
UNEVEN_SHARE: Final = 0.5  # the fraction of series that include step 2


def failover_rounds(random: Random) -> list[Round]:
    """Returns the rounds of a ``FailoverRun``."""
    rounds: list[Round] = []
    for _ in range(MAX_SERIES):
        rounds.append(_recover_and_write(random))
        is_uneven = random.random() < UNEVEN_SHARE
        if is_uneven:
            rounds.append(_make_logs_differ(random))
        rounds.append(_cut_off_until_successor(random, same_victim=is_uneven))
        rounds.append(_cut_off_successor(random))
    return rounds


def _recover_and_write(random: Random) -> Round:
    return Round(random.getrandbits(32), fault="none", reads=0, more_answers=2, end="recovered")


def _make_logs_differ(random: Random) -> Round:
    return Round(random.getrandbits(32), fault="bridge", burst=3, reads=0, end="time")


def _cut_off_until_successor(random: Random, *, same_victim: bool) -> Round:
    return Round(random.getrandbits(32), same_victim=same_victim, company=True, end="successor")


def _cut_off_successor(random: Random) -> Round:
    return Round(random.getrandbits(32), company=True, burst=random.randint(0, 2), more_answers=1)


class FailoverRun(DirectedRun):
    """A run whose rounds can also have ``end="recovered"`` or ``end="successor"``."""

    def begin(self, tactics: Round, with_faults: bool) -> None:
        """Starts a round, and notes which steps would show that the victim has a successor."""
        super().begin(tactics, with_faults)
        progress, scale = self._round, self.scale.seconds
        if tactics.end == "recovered" and with_faults:
            progress.next_poll += scale * self._random.uniform(0.3, 1)
        elif progress.is_timed:  # end the round before the peers that lost their links can replace the victim
            progress.deadline = progress.began + scale * self._random.uniform(0, 0.5)
        self._takeovers = self._takeover_steps(since=progress.began - scale)

    def _takeover_steps(self, since: float) -> set[tuple[str, str]]:
        """Returns (peer, kind) for each kind of message to which the victim has reacted lately, but not that peer."""
        recent = {(peer, cause) for (peer, cause, _, _), time in self._seen.items() if time > since}
        duties = {cause for peer, cause in recent if peer in self.strikes.side[:1] and cause != "timer"}
        return {(peer, cause) for peer in self._hosts for cause in duties} - recent

    def _on_new_step(self, step: Step) -> None:
        super()._on_new_step(step)
        if self._tactics.end == "successor" and (step.peer, step.cause) in self._takeovers:
            self._last, self._round.has_ended = step, True
