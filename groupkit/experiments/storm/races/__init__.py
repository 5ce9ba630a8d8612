"""Races, ``storm(node=..., races=True)``: many very short runs of a protocol, each with an unusual order of messages.

Bugs in protocols without a leader, such as Paxos, often need a few requests and a particular order of about 20 messages
on a new cluster. One long run seldom produces that order, so each seed runs many *races*, each on a new cluster.

A race decides only step by step which message arrives next, and holds all others. Afterwards, it is rewritten as an
ordinary plan that delays, drops and duplicates single messages. The result of the storm is a run of such a plan, so it
can be shrunk, printed and exported like that of any other storm.

- ``race.py``: one race, and how it chooses its steps. Start here.
- ``messages.py``: holds the messages of a race, and converts their arrivals to the actions of a plan.
- ``workload.py``: generates the requests.
- ``race_plan.py``: the plan of a race, and the kinds of fault that it can contain.
- ``series.py``: runs the races of one seed, and builds the result.
"""
