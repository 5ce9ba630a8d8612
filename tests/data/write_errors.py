"""Writes runs in which a node meets one of groupkit's errors:  python tests/data/write_errors.py FOLDER"""

import sys
from contextlib import suppress
from functools import partial
from pathlib import Path

from groupkit import Cluster, Node, NodeFailed, run

BUGS = {
    "no_handler": lambda node: node.broadcast("unknown"),
    "wrong_field": lambda node: node.broadcast("ping", other=1),
    "unknown_peer": lambda node: node.send("zz", "ping", number=1),
    "not_plain": lambda node: node.broadcast("ping", number=object),
    "negative_delay": lambda node: node.after(-1, node.act),
    "not_a_method": lambda node: node.after(1, 5),
    "not_a_request": lambda node: node.answer(5),
}


def node_class(mistake):
    # The recorded errors contain the names of this class and of its methods.
    class Careless(Node):
        def on_start(self):
            self.after(1, self.act)

        def act(self):
            mistake(self)

        def on_ping(self, sender, number):
            pass

    return Careless


async def write(name, folder):
    cluster = Cluster(3, node=node_class(BUGS[name]), seed=1)
    with suppress(NodeFailed):
        await cluster.clock.advance(3)
    cluster.timeline.save(folder / f"{name}.jsonl.gz")


if __name__ == "__main__":
    for name in BUGS:
        run(partial(write, name, Path(sys.argv[1])))
