"""Single-decree Paxos, a variant with a bug, and their invariants."""

from groupkit import Node


class Paxos(Node):
    """Several peers may propose a value. At most one value is chosen."""

    durable = ("promised", "accepted")

    def __init__(self):
        self.promised = 0
        self.accepted = None
        self.chosen = None
        self.ballot, self.value, self.request = 0, None, None
        self.promises, self.votes = {}, set()

    def majority(self, peers):
        return 2 * len(peers) > len(self.peers)

    def on_client_request(self, request, value):
        self.request, self.value = request, value
        self.ballot = 1 + self.peers.index(self.id)
        self.send(self.peers, "prepare", ballot=self.ballot)

    def on_prepare(self, sender, ballot):
        if ballot > self.promised:
            self.promised = ballot
            self.send(sender, "promise", ballot=ballot, accepted=self.accepted)

    def on_promise(self, sender, ballot, accepted):
        if ballot != self.ballot or self.majority(self.promises):
            return
        self.promises[sender] = accepted
        if self.majority(self.promises):
            earlier = [one for one in self.promises.values() if one is not None]
            if earlier:
                self.value = max(earlier)[1]
            self.send(self.peers, "accept", ballot=ballot, value=self.value)

    def on_accept(self, sender, ballot, value):
        if ballot >= self.promised:
            self.promised, self.accepted = ballot, (ballot, value)
            self.send(sender, "accepted", ballot=ballot)

    def on_accepted(self, sender, ballot):
        if ballot == self.ballot:
            self.votes.add(sender)
            if self.majority(self.votes) and self.chosen is None:
                self.chosen = self.value
                self.answer(self.request, self.value)


class Hasty(Paxos):
    """Ignores what was accepted before."""

    def on_promise(self, sender, ballot, accepted):
        super().on_promise(sender, ballot, None)


def agreement(nodes):
    return len({node.chosen for node in nodes if node.chosen is not None}) <= 1


def same_history(nodes):
    logs = [node.log[: node.committed] for node in nodes]
    return all(one[: len(other)] == other[: len(one)] for one in logs for other in logs)


PROPOSALS = {"a": "x", "b": "y"}
