"""Writes runs in which an invariant or a comparison of 0.12.0 was wrong:  python tests/data/write_compared.py

Run it with that release of groupkit. ``tests/releases/test_unchecked_runs.py`` replays them.
"""

from itertools import count
from pathlib import Path

from groupkit import Cluster, Node, StateMachine, run

FOLDER = Path(__file__).parent / "compared-0.12.0"
TICKETS = count()


class Shop(StateMachine):
    def __init__(self):
        self.stock, self.ticket, self.memo = dict.fromkeys(range(20), "in stock"), None, None

    def apply(self, command, ctx):
        self.ticket, self.memo = next(TICKETS) if command == "wrong" else None, None

    def query(self, query):
        return len(self.stock)


class Pays(Node):
    durable = ("money",)

    def __init__(self):
        self.money = 1

    def on_client_request(self, request, value):
        self.money -= 1
        self.send("b", "pay")
        self.answer(request)

    def on_pay(self, sender):
        self.money += 1


def fills_memo(nodes):
    for node in nodes:
        node.machine.memo = node.role


def no_money_is_lost(nodes, messages):
    return sum(node.money for node in nodes) + len(messages) == 2


async def many_reads(cluster):
    for command in [*["right"] * 80, "wrong"]:
        await cluster["a"].group.execute(command)
        await cluster.when().converged()
        for peer in cluster:
            await peer.group.query("count", "weak")


async def filled_memo(cluster):
    await cluster["a"].group.execute("right")


async def held_messages(cluster):
    for peer in cluster:
        cluster.slow_disk(peer, 0.05)
    for _ in range(3):
        await cluster["a"].request("pay")


SCRIPTS = {  # each with the arguments that a replay needs, too
    many_reads: {"machine": Shop},
    filled_memo: {"machine": Shop, "invariants": [fills_memo]},
    held_messages: {"node": Pays, "invariants": [no_money_is_lost]},
}


async def played(script):
    cluster = Cluster(2, seed=1, **SCRIPTS[script])
    await script(cluster)
    await cluster.clock.sleep(2)
    return cluster


async def write():
    FOLDER.mkdir(exist_ok=True)
    for script in SCRIPTS:
        (await played(script)).timeline.save(FOLDER / f"{script.__name__}.jsonl.gz")


if __name__ == "__main__":
    run(write)
