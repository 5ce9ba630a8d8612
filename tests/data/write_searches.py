"""Pickles results of ``explore``, which hold the hosts of their nodes:  python -P tests/data/write_searches.py

Run it with groupkit 0.13.0. ``tests/releases/test_pickled_searches.py`` opens them, and lets them go on.
"""

import copyreg
import gzip
import pickle
import sys
from pathlib import Path
from types import CodeType

from groupkit import Node, explore, textbook

FOLDER = Path(__file__).parent / "searches-0.13.0"


class Till(Node):
    """Uses each part of a host: a disk, timers, requests, a long list, a message to itself, and ``print``."""

    durable = ("paid",)

    def __init__(self):
        self.paid, self.receipts = 0, 0

    def on_start(self):
        if self.id == "a":
            self.after(1, self.pay, 1, to="b")

    def pay(self, amount, to):
        self.send_request(to, amount)
        self.after((1, 2), self.pay, amount, to=to)

    def on_client_request(self, request, value):
        self.send(self.id, "book", amount=value)
        self.send(request.client, "prices", prices=list(range(100)))
        self.answer(request, "thanks")

    def on_book(self, sender, amount):
        self.paid += amount

    def on_prices(self, sender, prices):
        print(len(prices), "prices")

    def on_answer(self, sender, key, value):
        self.receipts += 1


def paid_once(nodes):
    return nodes["b"].paid <= 1


def two_receipts_at_most(nodes):
    return nodes["a"].receipts <= 2


SEARCHES = {
    "broken": {"node": Till, "peers": 2, "timers": 2, "invariants": [paid_once]},
    "holds": {"node": Till, "peers": 2, "timers": 1, "invariants": [paid_once]},
    "gave_up": {
        "node": Till,
        "peers": 2,
        "timers": 2,
        "crashes": 1,
        "invariants": [two_receipts_at_most],
        "most_states": 12,
    },
    "textbook": {"node": textbook.Raft, "peers": 2, "timers": 1, "crashes": 1, "most_states": 12},
}


def search(name):
    return explore(**SEARCHES[name], progress=False)


def write():
    # The code objects in the keys of a search would fit only one Python, so they become names.
    copyreg.pickle(CodeType, lambda code: (str, (code.co_name,)))
    FOLDER.mkdir(exist_ok=True)
    for name in SEARCHES:
        (FOLDER / f"{name}.pickle.gz").write_bytes(gzip.compress(pickle.dumps(search(name)), mtime=0))


if __name__ == "__main__":
    # The pickles must name this module as the tests import it, and not as ``__main__``.
    sys.path.insert(0, str(Path(__file__).parents[2]))
    from tests.data import write_searches

    write_searches.write()
