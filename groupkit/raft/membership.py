"""A change of the voters that a leader was asked for, and how far its newcomers have caught up (diss. 4)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from groupkit.plain import Names, PeerId, Reason, Voters

if TYPE_CHECKING:
    from groupkit.raft.log import Ident
    from groupkit.raft.messages import ChangeVoters

# The most rounds in which a newcomer gets the entries that were added meanwhile (diss. 4.2.1).
MAX_CATCH_UP_ROUNDS: Final = 10


def refusal(
    voters: Sequence[str], add: Sequence[str], remove: Sequence[str], passive: dict[str, bool]
) -> Reason | None:
    """Returns the reason why this change of the voters is refused, or None.

    ``passive[peer]`` is True if the peer's state machine declares it an observer, which may never vote."""
    for peer in add:
        if peer in voters:
            return "votes_already", peer
        if passive.get(peer, False):
            return "never_votes", peer
    for peer in remove:
        if peer not in voters:
            return "has_no_vote", peer
    if not add and len(remove) == len(voters):
        return "last_voter", remove[-1]
    return None


class Change:
    """A change of the voters in the leader's queue. ``src`` is the peer whose client asked for it."""

    __slots__ = ("add", "beats", "goal", "held", "ident", "idle", "remove", "round", "rounds", "src")

    def __init__(self, src: str, message: ChangeVoters) -> None:
        self.src = src
        self.ident: Ident = message.ident
        self.add = message.add
        self.remove = message.remove
        # A newcomer gets the log in *catch-up rounds*. Each ends when it holds what the leader held as the round began.
        self.rounds = 0  # how many catch-up rounds have begun
        self.goal = 0  # the index that ends the present catch-up round
        # Another kind of round: the leader's sequence number of heartbeats (``Raft.round``) as the catch-up round
        # began. A newcomer has to reply with this number or a higher one, which shows that it is alive.
        self.round = 0
        self.beats = 0  # heartbeats since the catch-up round began
        self.idle = 0  # heartbeats since a newcomer's log has grown
        self.held = -1  # how many entries the newcomers held then

    def begin_round(self, goal: int, round: int) -> None:
        """Begin a round in which the newcomers have to reach index ``goal``."""
        self.rounds += 1
        self.goal, self.round, self.beats = goal, round, 0

    def grown(self, held: int) -> None:
        """Note how many entries the newcomers hold. If that is more than before, ``idle`` starts again."""
        if held > self.held:
            self.held, self.idle = held, 0

    def result(self, voters: Voters, joint: bool) -> Voters:
        """Returns ``voters`` after this change. With ``joint``, several changes give a joint set first (diss. 4.3)."""
        now = Names(sorted({PeerId(peer) for peer in (*voters.now, *self.add)}.difference(self.remove)))
        if joint and len(self.add) + len(self.remove) > 1:
            # The joint set has the new voters, then the old ones, then the identity of the entry that will end it.
            return Voters(voters.first, now, voters.now, self.ident)
        return Voters(voters.first, now)
