"""The tactics of a deep storm. A ``Round`` says which of them one round uses, and ``draw_rounds`` draws the rounds.

Tactics get in each other's way: a restart ends the leadership that a stale read needs. So each seed first draws how
often it uses each tactic, and leaves some out altogether. This is known as swarm testing (Groce et al. 2012).

``python -m benchmarks.known_mistakes --without TACTIC`` measures what a tactic is worth.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from random import Random


@dataclass(frozen=True)
class Round:
    """One round of a deep storm: a fault, and the requests that follow it. The defaults turn the tactics off."""

    seed: int  # for the choices within the round

    # -- The fault

    # How the victim is cut off. A "partition" also loses its messages that are on their way. With "silence" only some
    # of these are lost or late, so that a decision can reach a part of the peers. With "bridge" it still reaches some
    # peers, which then hear two leaders. Also "crash" and "freeze". "ordinary" is any fault of an ordinary storm, at
    # any peer. With "none", the last victim is back, and the leader stays for many requests. Only then can a late copy
    # of a request undo a later one.
    fault: str = "partition"
    # The last victim is cut off again, so it falls behind by several leaderships.
    same_victim: bool = False
    # The victim's side is as large as a minority can be. Then two majorities in a row share few peers.
    company: bool = False
    # Who crashes and is back at once, without what was not on its disk: the victim's "side", the "rest", "all", or the
    # "witnesses", which are in the majority both before and after the fault.
    restart: str = ""
    # The rate of the clocks on the victim's side. The others get the inverse, so a lease ends at different times.
    drift: float = 1.0
    # Messages of some kinds come late or twice, up to several failovers after they were sent.
    late_messages: bool = False

    # -- The requests

    # Writes that the victim gets at once. They make its log long, with entries that no majority has.
    burst: int = 0
    # So many answers are to reads, before clients write again. A new write would hide a lost one.
    reads: int = 1
    # Answers to any requests that follow these reads.
    more_answers: int = 0
    # A peer gets a request right after a new kind of broadcast. A new leader may serve it before it is ready.
    greets: bool = False
    # An answer is followed by a request to another peer, often a read at the victim, which may have the old value.
    follows: bool = False

    # -- The end

    # "answers": after the answers above, at the peer that gave the last one. The others may not know of it yet.
    # "broadcast": already when a message makes a peer broadcast something new, as the last vote does with a new leader.
    # "step": already at some new step of any kind. "time": at a random time. "quiet": see ``echoes.py``.
    end: str = "answers"


def draw_rounds(random: Random) -> Iterator[Round]:
    """Yields the rounds of one storm, without end."""
    # The mix of this storm. A share is the probability that a round uses the tactic.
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
