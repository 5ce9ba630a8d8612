"""Solutions of the exercise ``paxos``."""

from groupkit import Node


class Paxos(Node):
    """Tries again with a higher number until it knows the chosen value."""

    durable = ("promised", "accepted", "value", "chosen")
    shows = ("promised", "accepted", "chosen")

    def __init__(self):
        self.promised = self.accepted = (0, "")  # numbers of proposals: (round, peer)
        self.value = None  # that was accepted
        self.round = 0  # of the own proposal. After a crash no answer to an earlier proposal fits it
        self.chosen = None
        self.requests = []
        self.wish = None
        self.promises = {}
        self.votes = set()

    def on_client_request(self, request, value):
        if self.chosen is not None:
            self.answer(request, self.chosen)
            return
        self.requests.append(request)
        if self.wish is None:
            self.wish = value
            self.propose()

    def propose(self):
        if self.chosen is None:
            self.round = max(self.round, self.promised[0]) + 1
            self.promises, self.votes = {}, set()
            self.send(self.peers, "prepare", number=(self.round, self.id))
            self.after((0.2, 0.8), self.propose)

    def on_prepare(self, sender, number):
        if number > self.promised:
            self.promised = number
            self.send(sender, "promise", number=number, accepted=self.accepted, value=self.value)

    def on_promise(self, sender, number, accepted, value):
        if number == (self.round, self.id) and 2 * len(self.promises) <= len(self.peers):
            self.promises[sender] = accepted, value
            if 2 * len(self.promises) > len(self.peers):
                _, latest = max(self.promises.values(), key=lambda promise: promise[0])
                self.send(self.peers, "accept", number=number, value=self.wish if latest is None else latest)

    def on_accept(self, sender, number, value):
        if number >= self.promised:
            self.promised, self.accepted, self.value = number, number, value
            self.send(sender, "accepted", number=number, value=value)

    def on_accepted(self, sender, number, value):
        if number == (self.round, self.id):
            self.votes.add(sender)
            if 2 * len(self.votes) > len(self.peers):
                self.broadcast("chosen", value=value)
                self.on_chosen(self.id, value)

    def on_chosen(self, sender, value):
        self.chosen = value
        while self.requests:
            self.answer(self.requests.pop(), value)


class Learners(Node):
    """Acceptors tell everybody what they accept, so all peers learn the value by themselves. Refusals are sent, too.
    The numbers of proposals are whole numbers; peer 0 of 3 uses 3, 6, 9 ..."""

    durable = ("highest", "last")

    def __init__(self):
        self.highest = 0
        self.last = None  # {"number": ..., "value": ...}
        self.chosen = None
        self.open = {}  # request -> value
        self.number = 0
        self.yes = {}  # peer -> what it had accepted
        self.seen = {}  # number -> peers that have accepted it

    def on_client_request(self, request, value):
        self.open[request] = value
        self.begin()

    def begin(self):
        if not self.open or self.chosen is not None:
            self.finish()
            return
        count = len(self.peers)
        self.number = (max(self.highest, self.number) // count + 1) * count + self.peers.index(self.id)
        self.yes = {}
        self.send(self.peers, "may_i", number=self.number)
        self.after(0.3 + self.random.random(), self.begin)

    def on_may_i(self, sender, number):
        if number <= self.highest:
            self.send(sender, "no", highest=self.highest)
        else:
            self.highest = number
            self.send(sender, "yes", number=number, last=self.last)

    def on_no(self, sender, highest):
        self.number = max(self.number, highest)

    def on_yes(self, sender, number, last):
        if number != self.number or not self.open or sender in self.yes:
            return
        self.yes[sender] = last
        if len(self.yes) == len(self.peers) // 2 + 1:
            value = next(iter(self.open.values()))
            best = 0
            for one in self.yes.values():
                if one is not None and one["number"] > best:
                    best, value = one["number"], one["value"]
            self.send(self.peers, "please", number=number, value=value)

    def on_please(self, sender, number, value):
        if number >= self.highest:
            self.highest = number
            self.last = {"number": number, "value": value}
            self.send(self.peers, "took", number=number, value=value)

    def on_took(self, sender, number, value):
        self.seen.setdefault(number, set()).add(sender)
        if len(self.seen[number]) > len(self.peers) / 2:
            self.chosen = value
            self.finish()

    def finish(self):
        for request in list(self.open):
            if self.chosen is not None:
                self.answer(request, self.chosen)
                del self.open[request]


class Quiet(Node):
    """Only a proposer learns the value. Each request begins a new ballot, and answers to phase 2 carry no value."""

    durable = ("promised", "accepted", "value", "round")

    def __init__(self):
        self.promised, self.accepted, self.value, self.round = (0, ""), (0, ""), None, 0
        self.ballot, self.phase, self.wish, self.best, self.chosen = (0, ""), "idle", None, (0, ""), None
        self.requests, self.promises, self.votes = [], set(), set()

    def on_client_request(self, request, value):
        self.requests.append(request)
        self.wish = value
        self.propose()

    def propose(self):
        self.round += 1
        self.ballot, self.phase, self.best = (self.round, self.id), "prepare", (0, "")
        self.promises, self.votes = set(), set()
        self.send(self.peers, "prepare", ballot=self.ballot)
        self.after((0.5, 1.0), self.propose)

    def on_prepare(self, sender, ballot):
        if ballot >= self.promised:
            self.send(sender, "promise", ballot=ballot, accepted=self.accepted, value=self.value)
            self.promised = ballot
        else:
            self.send(sender, "refused", promised=self.promised)

    def on_refused(self, sender, promised):
        self.round = max(self.round, promised[0])

    def on_promise(self, sender, ballot, accepted, value):
        if ballot == self.ballot and self.phase == "prepare":
            self.promises.add(sender)
            if value is not None and accepted > self.best:
                self.best, self.wish = accepted, value
            if len(self.promises) > len(self.peers) // 2:
                self.phase = "accept"
                self.send(self.peers, "accept", ballot=ballot, value=self.wish)

    def on_accept(self, sender, ballot, value):
        if ballot >= self.promised:
            self.promised, self.accepted, self.value = ballot, ballot, value
            self.send(sender, "accepted", ballot=ballot)

    def on_accepted(self, sender, ballot):
        if ballot == self.ballot:
            self.votes.add(sender)
            if len(self.votes) > len(self.peers) // 2:
                self.chosen = self.wish
                self.cancel(self.propose)
                for request in self.requests:
                    self.answer(request, self.chosen)
                self.requests = []
