"""A run that detects whether a follower restarts its election timer when it refuses a vote.

Figure 2 of the Raft paper restarts the timer only for entries from the current leader, and for a vote that is granted.
A follower that also restarts it after a refusal is still safe, but a candidate that cannot win can then keep it from
starting an election. A leader that steps down has no timer running, so it may start one, and the run does not test it.

The run observes only behaviour, because a solution can implement its timer in any way. It assumes that the solution
has passed all parts, and so refuses a candidate whose log is out of date.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit.exercises.builtin.raft.steps import Servers
from groupkit.exercises.trial import Mistake, NotReached

CANDIDATE_CLOCK_RATE: Final = 10.0  # so that the candidate asks again before the follower's shortest timeout ends
TIMEOUTS_WITH_REQUESTS: Final = 10  # how long the candidate keeps asking, in election timeouts
TIMEOUTS_WITHOUT_REQUESTS: Final = 3  # how long the follower then has to start an election


async def refused_candidate(run: Servers) -> None:
    """The leader is cut off. A candidate whose log is out of date, and whose clock is fast, keeps asking for votes."""
    cluster = run.start()
    leader = await run.settled_leader()
    candidate, follower = run.others(leader)
    cluster.isolate(candidate)
    await run.write(leader, follower)

    run.only_clock()
    await run.hops(3)  # The last messages between the leader and the follower arrive.
    if cluster[follower].node.role != "follower":
        raise NotReached(f"{follower} follows {leader}")
    cluster.heal()
    cluster.cut(leader, candidate)
    cluster.cut(leader, follower, one_way=True)

    def starts_election(nodes: Any) -> bool:
        # During a pre-vote, the role may not change. The follower has no other reason to contact the silent leader.
        return nodes[follower].role != "follower" or bool(run.on_the_way(follower, leader))

    run.start_clocks(follower)
    cluster.drift(candidate, CANDIDATE_CLOCK_RATE)
    seconds = TIMEOUTS_WITH_REQUESTS * run.timeout
    if await run.until(starts_election, seconds):
        return

    # The requests are to blame only if the follower starts an election soon after they have stopped.
    cluster.isolate(candidate)
    await run.reach(f"{follower} starts an election", starts_election, TIMEOUTS_WITHOUT_REQUESTS * run.timeout)
    raise Mistake(
        f"{follower} heard from no leader for {seconds:.1f} s, but started no election until {candidate} stopped "
        f"asking for its vote. {candidate} cannot win, so the group had no leader for all that time. A follower "
        "should restart its timer only when it grants a vote or hears from the current leader, and not merely "
        "because it sees a higher term"
    )
