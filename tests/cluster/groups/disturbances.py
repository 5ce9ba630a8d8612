"""A state machine that keeps a list of items, and random faults to apply while commands are in flight."""

from groupkit import (
    StateMachine,
)
from tests.helpers import others


class Items(StateMachine):
    def __init__(self):
        self.items = []

    def apply(self, command, ctx):
        self.items.append(command)
        return command

    def query(self, query):
        return len(self.items)


def disturb(cluster, random):
    names = others(cluster)
    a, b = random.sample(names, 2)
    match random.choices(["split", "heal", "elect", "crash", "link", "disk", "none"], [12, 6, 18, 3, 8, 1, 40])[0]:
        case "split":
            cluster.partition(random.sample(names, random.randint(1, len(names) // 2)))
        case "heal":
            cluster.heal()
        case "elect":
            cluster.timeout_now(a)
        case "crash":
            cluster.kill(a)
            cluster.restart(a)
        case "link":
            setattr(cluster.link(a, b), random.choice(["loss", "duplicate", "reorder"]), random.choice([0.1, 0.4]))
        case "disk":
            cluster.slow_disk(a, 0.02)
