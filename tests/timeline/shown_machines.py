"""State machines with ``shows``, and helpers that run them."""

import collections
from copy import deepcopy
from decimal import Decimal

from groupkit import Cluster, StateMachine


class Bank(StateMachine):
    def __init__(self):
        self.balances = collections.defaultdict(Decimal)

    @property
    def total(self):
        return sum(self.balances.values())

    def apply(self, command, ctx):
        account, cents = command
        self.balances[account] += Decimal(cents) / 100


class ShownBank(Bank):
    shows = ("total", "balances")


def deposit(number):
    return "abc"[number % 3], number * 37 % 201 - 120


def machine_that_shows(names, **members):
    """Returns a new class, whose ``last`` attribute is the latest command."""
    tables = {name: members.pop(name) for name in list(members) if isinstance(members[name], dict)}
    members = {"shows": names, "apply": lambda self, command, ctx: setattr(self, "last", command), **members}
    members.setdefault("__init__", lambda self: vars(self).update(deepcopy(tables)))
    return type("Machine", (StateMachine,), members)


async def run_of(machine, *commands):
    async with Cluster(3, machine=machine) as cluster:
        for command in commands:
            await cluster["a"].group.execute(command)
            await cluster.clock.advance(1)
    return cluster.timeline


def cause_random_fault(cluster, down, rng):
    peer = rng.choice("abc")
    if peer in down:
        down.remove(peer)
        cluster.restart(peer)
    elif (choice := rng.random()) < 0.15:
        down.add(peer)
        cluster.kill(peer)
    elif choice < 0.25:
        cluster.isolate(peer)
    elif choice < 0.6:
        cluster.heal()
