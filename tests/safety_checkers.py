"""Plays one scripted history to each of the five checkers of Raft's safety properties.

A history is a list of steps. "a leader 2 1x,2y 1" sets the role, term, log and commit index of the peer a, where "1x"
is the command x of term 1, and "-" is an empty log. The other steps are "a restarts" and "a wiped".

Each function in ``CHECKERS`` returns the number of the first step that violates one of ``properties``, or None.
"""

from types import SimpleNamespace
from unittest.mock import Mock

import groupkit
from groupkit import Cluster, Node, Stepping
from groupkit.exercises.builtin.raft import properties as grader
from groupkit.invariants import PROPERTIES, RAFT_SAFETY
from groupkit.raft.log import Log
from groupkit.raft.safety import SafetyChecker


def parse(step):
    """Returns the peer, and either its new state or the name of its fault."""
    peer, *words = step.split()
    if len(words) == 1:
        return peer, words[0]
    role, term, log, committed = words
    entries = [(int(entry[:-1]), entry[-1]) for entry in log.split(",") if entry != "-"]
    return peer, (role, int(term), entries, int(committed))


class Scripted(Node):
    durable = ("term", "log", "loses_disk")

    def __init__(self):
        self.role, self.term, self.log, self.committed, self.loses_disk = "follower", 0, [], 0, False

    def on_start(self):
        if self.loses_disk:
            self.__init__()

    def on_client_request(self, request, step):
        _, change = parse(step)
        if change == "wiped":
            self.loses_disk = True
        else:
            self.role, self.term, self.log, self.committed = change
        self.answer(request, None)


def invariants_for(properties):
    return [check for check in RAFT_SAFETY if PROPERTIES[check.__name__] in properties]


def play_in_cluster(history, invariants):
    async def main():
        async with Cluster(3, node=Scripted, invariants=invariants) as cluster:
            for number, step in enumerate(history):
                peer, change = parse(step)
                if isinstance(change, str):
                    cluster.kill(peer)
                    cluster.restart(peer, wipe=change == "wiped")
                else:
                    await cluster[peer].request(step)
                await cluster.clock.advance(0.1)
                if cluster.violations:
                    return number

    return groupkit.run(main)


def by_functions(history, properties):
    def in_one_state(nodes):
        for check in invariants_for(properties):
            check(nodes)

    return play_in_cluster(history, [in_one_state])


def by_cluster(history, properties):
    return play_in_cluster(history, invariants_for(properties))


def by_grader(history, properties):
    logs = grader.LogHistory()
    checks = [grader.ElectionSafety(logs), grader.StateMachineSafety(logs), grader.LeaderCompleteness(logs)]
    return play_in_cluster(history, [logs, *[check for check in checks if check.__name__ in properties]])


def by_search(history, properties):
    """A search cannot wipe a disk, so the node erases its own data when it restarts."""

    class Numbered(Scripted):
        def on_client_request(self, request, number):
            super().on_client_request(request, history[number])

    requests = [(step[0], number) for number, step in enumerate(history) if "restarts" not in step]
    play = Stepping(Numbered, 3, invariants=invariants_for(properties), requests=requests, crashes=len(history))
    for number, (peer, change) in enumerate(map(parse, history)):
        if change != "restarts":
            play.take(f"a client asks {peer} for {number}")
        if isinstance(change, str):
            play.take(f"{peer} crashes and restarts")
        if play.violation:
            return number


def by_built_in(history, properties):
    found = []
    checker = SafetyChecker(found.append)
    world = SimpleNamespace(now=0.0, lost_writes={})
    hosts = {peer: Mock(id=peer, world=world, node=empty_node()) for peer in "abc"}
    for number, (peer, change) in enumerate(map(parse, history)):
        host = hosts[peer]
        if change == "wiped":
            host.node = empty_node()
            checker.on_wiped(host)
        elif change == "restarts":
            host.node.role, host.node.committed = "follower", 0
        else:
            change_host(checker, host, *change)
        if any(violation.property in properties for violation in found):
            return number


def empty_node():
    return SimpleNamespace(role="follower", term=0, log=Log(), committed=0)


def change_host(checker, host, role, term, log, committed):
    """Changes the host's node, and calls the checker as a ``RaftHost`` would."""
    node = host.node
    was_elected = role == "leader" and (node.role, node.term) != (role, term)
    node.role, node.term = role, term
    if was_elected:
        checker.on_elected(host)

    entries = [(*entry, None) for entry in log]
    if entries != node.log.entries:
        kept = max(count for count in range(len(entries) + 1) if entries[:count] == node.log.entries[:count])
        truncated = kept < node.log.last_index
        node.log = Log()
        node.log.extend(entries)
        checker.on_log_written(host, kept + 1, entries[kept:], truncated)

    if committed != node.committed:
        before, node.committed = node.committed, committed
        checker.on_committed(host, before, committed)


CHECKERS = {
    "functions": by_functions,
    "cluster": by_cluster,
    "search": by_search,
    "grader": by_grader,
    "built-in": by_built_in,
}
