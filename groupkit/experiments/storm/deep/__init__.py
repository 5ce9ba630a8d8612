"""Deep storms, ``storm(deep=True)``: faults that are aimed at the peer which has just made progress.

The known mistakes of replicated protocols need several changes of the leader in a row, each at a bad moment, with
writes before them and reads after them. Faults at random times seldom give that. So a deep storm watches the run, and
works in *rounds*. In each round:

1. The *victim* is cut off, alone or with a minority. It is the peer that has just answered a client, or that has just
   made a new kind of broadcast.
2. The victim gets a burst of writes, which it cannot commit.
3. Clients ask the other peers. They read first, and then write another key. A few answers end the round.

Where these runs hold, a seed may add one more: its last fault stays for a while, or it has other tactics.

A deep storm sees only who sends which kind of message, who answers, and how long the timers are. It reads no attribute
of a node.

The actions are chosen during the run, but they are ordinary actions with times. Afterwards they are the storm's plan,
which is played, shrunk and printed like any other.

- ``rounds.py``: the tactics, each with its reason. Start here.
- ``plans.py``: the plan before and after the first run, and the extra run that a seed may add.
- ``director.py``: turns the rounds into actions, while the cluster runs.
- ``echoes.py``: other tactics, for such an extra run.
- ``strikes.py``: the faults with which a round begins.
- ``steps.py``: what the director sees of the run.
- ``time_scale.py``: learns how long the protocol needs for a failover.
- ``budget.py``: how many rounds there are.
- ``workload.py``: picks reads and writes among the user's requests.
- ``simpler.py``: fewer and simpler rounds, the first stage of shrinking.
"""
