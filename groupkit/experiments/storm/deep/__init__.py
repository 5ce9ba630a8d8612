"""Deep storms of a protocol, ``storm(node=..., deep=True)``, whose faults target the peer that just made progress.

Many known bugs in replicated protocols appear only after several leader changes in a row, each at an unfortunate
moment, with writes before them and reads after them. Faults at random times seldom produce such a sequence. A deep
storm therefore watches the run, and works in *rounds*. A typical round has three steps:

1. The *victim* is cut off, either alone or together with a minority. The victim is the peer that has just responded to
   a client, or has just sent a new kind of broadcast.
2. The victim receives a burst of writes, which it cannot commit.
3. Clients send requests to the other peers. They read first, and then write to a different key. The round ends after a
   few responses.

If the storm passes, an extra run follows, in which either the last fault lasts longer or different tactics are used.

To choose its targets, a deep storm observes only which peer sends which kind of message, which peer responds to a
client, and how long the timers are. It does not read the nodes' state.

Although the actions are chosen during the run, they are ordinary timed actions. Afterwards they become the storm's
plan, which can be replayed, shrunk and exported like any other plan.

- ``rounds.py``: the tactics, and the reason for each. Start here.
- ``plans.py``: the plan before and after the first run, and the extra run.
- ``director.py``: turns the rounds into actions while the cluster runs.
- ``lease_tactics.py`` and ``failover_tactics.py``: additional tactics for the extra run.
- ``strikes.py``: the faults with which a round begins.
- ``steps.py``: what the director can observe about the run.
- ``time_scale.py``: estimates how long the protocol needs for a failover.
- ``budget.py``: decides how many rounds there are.
- ``workload.py``: selects reads and writes from the user's requests.
- ``simpler.py``: generates fewer and simpler rounds, for the first stage of shrinking.
"""
