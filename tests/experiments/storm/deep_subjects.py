"""Protocols and arguments for the tests of deep storms."""

import re

from groupkit import Node, check, storm, textbook

LINEARIZABLE = [check.Linearizable(check.KeyValueModel)]


class Store(textbook.Raft):
    """A key-value store whose reads go through the log."""

    heartbeat = 0.1

    def on_start(self):
        self.data = {}
        super().on_start()

    def election_timeout(self):
        return 0.3, 0.6

    def apply(self, index, command):
        if command[0] == "put":
            self.data[command[1]] = command[2]
        return self.data.get(command[1])


class Server(Node):
    """Counts its own requests, without replication."""

    durable = ("total",)

    def __init__(self):
        self.total = 0

    def on_client_request(self, request, value):
        self.total += 1
        self.answer(request, self.total)


class Caller(Node):
    def on_start(self):
        self.send_request(self.random.choice(self.groups["servers"]), "count")
        self.after(0.2, self.on_start)


def requests(random):
    key = random.choice("xy")
    return random.choice([("put", key, random.randrange(10**6)), ("get", key)])


def with_a_client(cluster):
    cluster.client(command=("put", "z", 1))


def deep(seed, **arguments):
    given = {"node": Store, "requests": requests, "invariants": LINEARIZABLE, "shrink": False, **arguments}
    return storm(seed, deep=True, **given)


def course(cluster):
    """Returns the recorded faults, changes, requests and messages of a run, with rounded times, for comparing runs."""
    recorder = cluster.recorder
    rows = [re.sub(r"\d\.\d{8,}", lambda digits: str(round(float(digits[0]), 7)), str(row)) for row in recorder.rows]
    return rows, [(number, round(sent, 7), src, dst) for number, sent, _, src, dst, _ in recorder.sent]


GROUPS = {"servers": dict.fromkeys("abc", Server), "callers": dict.fromkeys("xy", Caller)}
SUBJECTS = {
    "store": {},
    "five peers": {"peers": 5},
    "one peer": {"peers": 1},
    "two peers": {"peers": 2},
    "no model": {"invariants": ()},
    "no requests": {"requests": None, "invariants": ()},
    "settled": {"settled": lambda nodes: all(node.leader for node in nodes)},
    "setup": {"setup": with_a_client},
    "slow disks": {"faults": ["slow disk", "partition", "frozen leader"]},
    "client nodes": {"node": None, "peers": GROUPS, "requests": None, "invariants": []},
}
VERBS_OF_KINDS = {
    "crash": {"kill", "restart"},
    "restarts": {"kill", "restart"},
    "freeze": {"freeze", "thaw"},
    "partition": {"partition", "heal"},
    "drift": {"drift"},
    "one way": {"cut", "heal"},
    "loss": {"link", "set_loss", "drop_message"},
    "reorder": {"link", "delay_message"},
    "duplicate": {"link", "duplicate_message"},
    "slow disk": {"slow_disk", "mend_disk"},
}
