"""The tactics of a deep storm. A ``Round`` specifies the tactics of one round, and ``draw_rounds`` draws the rounds.

In each round, one peer (the *victim*) is cut off, and clients then send requests. Tactics can interfere with each
other. For example, a restart ends the leadership that a stale read depends on. Each seed therefore first draws how
often it uses each tactic, and omits some tactics entirely. This is known as swarm testing (Groce et al. 2012).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from random import Random


@dataclass(frozen=True)
class Round:
    """One round of a deep storm: a fault, and the requests that follow it. The defaults disable optional tactics."""

    seed: int  # seeds the random choices within the round

    # -- The fault

    # How the victim is cut off:
    #
    # - "partition": the victim's messages that are still in flight are lost too.
    # - "silence": only some of those messages are lost or delayed, so a decision can reach a subset of the peers.
    # - "bridge": the victim can still reach some peers, which then hear from two leaders.
    # - "crash" or "freeze": the victim is killed or paused.
    # - "ordinary": any fault of an ordinary storm, at any peer.
    # - "none": the previous victim is reconnected, and the leader stays in place for many requests. Only then can a
    #   late duplicate of a request undo a later request.
    fault: str = "partition"
    # Cut off the previous victim again, so that it falls behind by several leader changes.
    same_victim: bool = False
    # Put other peers on the victim's side, up to the largest possible minority, so that two consecutive majorities have
    # few peers in common.
    company: bool = False
    # Which peers crash and restart immediately, losing any state that is not on disk: the victim's "side", the "rest",
    # "all", or the "witnesses", which are the peers that belong to the majority both before and after the fault.
    restart: str = ""
    # The clock rate on the victim's side. The other peers get the inverse rate, so they disagree on when a lease ends.
    drift: float = 1.0
    # Delay or duplicate some kinds of message, so that they arrive up to several failovers after they were sent.
    late_messages: bool = False

    # -- The requests

    # The number of writes sent to the victim immediately. They fill its log with entries that no majority has.
    burst: int = 0
    # The number of responses to reads that clients wait for before writing again. A new write would hide a lost one.
    reads: int = 1
    # The number of further responses, to reads or writes, that the round waits for after those reads.
    more_answers: int = 0
    # Send a request to a peer right after it makes a new kind of broadcast. A new leader may serve it too early.
    greets: bool = False
    # Follow a response with another request, often a read from the victim, which may still have the old value.
    follows: bool = False

    # -- The end

    # When the round ends:
    #
    # - "answers": after the responses counted above. The peer that gave the last response is the next victim, and the
    #   other peers may not know about that response yet.
    # - "broadcast": as soon as a message causes a peer to broadcast something new, as a new leader does when it
    #   receives the deciding vote.
    # - "step": at a randomly chosen new step of any kind.
    # - "time": at a random time.
    # - "quiet": see ``lease_tactics.py``.
    # - "recovered" and "successor": see ``failover_tactics.py``.
    end: str = "answers"


def draw_rounds(random: Random) -> Iterator[Round]:
    """Yields an endless sequence of rounds for one storm."""
    # First draw this storm's mix of tactics. Each share is the probability that a round uses the tactic.
    usual_fault = random.choice(("partition", "silence"))
    other_fault = random.choice(("bridge", "crash", "freeze", "ordinary", "ordinary", "none", "none"))
    other_fault_share = random.choice((0, 0.3, 0.3, 0.7))
    same_victim_share = random.choice((0, 0.2, 0.5))
    company_share = random.choice((0.5, 1, 1))
    restart_share = random.choice((0, 0.3, 0.6))
    restarted = random.choice((("side", "witnesses"), ("witnesses", "rest"), ("side", "witnesses", "rest", "all")))
    drift_share = random.choice((0, 0, 0.7))
    late_messages = random.random() < 0.6
    longest_burst = random.choice((2, 6, 12))
    read_share = random.choice((0.7, 1, 1))
    most_answers = random.choice((1, 3))
    greets = random.random() < 0.75
    follows = random.random() < 0.67
    early_end = random.choice(("broadcast", "broadcast", "step"))
    early_share = random.choice((0, 0.4, 0.4, 0.6))
    timed_share = random.choice((0, 0, 0.3))

    def sometimes(share: float) -> bool:
        return random.random() < share

    while True:
        end = "time" if sometimes(timed_share) else "answers"
        fault = other_fault if sometimes(other_fault_share) else usual_fault
        yield Round(
            seed=random.getrandbits(32),
            fault=fault,
            same_victim=sometimes(same_victim_share),
            company=sometimes(company_share),
            restart=random.choice(restarted) if sometimes(restart_share) else "",
            drift=random.choice((0.5, 0.5, 2.0)) if sometimes(drift_share) else 1.0,
            late_messages=late_messages,
            burst=random.randint(0, longest_burst),
            reads=random.randint(1, most_answers) if sometimes(read_share) else 0,
            more_answers=random.randint(8, 20) if fault == "none" else random.choice((0, 1, 1, most_answers)),
            greets=greets,
            follows=follows,
            end=early_end if sometimes(early_share) else end,
        )
