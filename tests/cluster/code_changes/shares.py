"""A state machine with a bug, its fixed version, and a generated lecture to run them in. Used to test reloads."""

from groupkit import ApplyFailed, Cluster, StateMachine

FATAL = 0


class Shares(StateMachine):
    """Adds one person's share of 100 to a total. The command 0 raises an exception."""

    def __init__(self):
        self.total = 0

    def apply(self, people, ctx):
        self.total += 100 // people
        return self.total

    def query(self, query):
        return self.total


class FixedShares(Shares):
    def apply(self, people, ctx):
        return super().apply(people or 1, ctx)


def totals(cluster):
    return {peer.node.machine.total for peer in cluster}


async def after_a_failover(**options):
    """Returns a healthy cluster of ``Shares`` with a running client, after its first leader has crashed."""
    cluster = Cluster(3, **{"machine": Shares, "seed": 3, **options})
    cluster.client(command=50)
    await cluster.clock.advance(4)
    cluster.kill(cluster.leader())
    await cluster.clock.advance(5)
    cluster.recover()
    await cluster.clock.advance(2)
    return cluster


async def hit_the_bug(cluster):
    write = cluster[cluster.leader()].group.execute(FATAL)
    try:
        await write
    except ApplyFailed:
        return
    raise AssertionError("the command should have stopped its peer")
