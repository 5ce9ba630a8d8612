"""Solutions of the exercise ``raft``: servers that have little in common."""

from groupkit import Node


class Server(Node):
    """Figure 2 of the paper, with its names. A leader begins its term with an empty entry, and sends entries only with
    its heartbeats."""

    durable = ("term", "voted_for", "log")

    def __init__(self):
        self.term, self.voted_for, self.log = 0, None, []
        self.role, self.leader, self.committed = "follower", None, 0
        self.next_index, self.match_index, self.votes, self.waiting = {}, {}, set(), {}

    def on_start(self):
        self.reset_timer()

    def reset_timer(self):
        self.after((0.3, 0.6), self.timed_out)

    def last(self):
        return (self.log[-1][0] if self.log else 0), len(self.log)

    def newer_term(self, term):
        if term > self.term:
            self.term, self.voted_for, self.role, self.leader = term, None, "follower", None
            self.waiting.clear()  # these clients get no answer: nobody knows yet what becomes of their commands
            self.reset_timer()

    def timed_out(self):
        if self.role == "leader":
            return
        self.term += 1
        self.role, self.voted_for, self.leader, self.votes = "candidate", self.id, None, {self.id}
        self.reset_timer()
        self.broadcast("request_vote", term=self.term, last=self.last())

    def on_request_vote(self, sender, term, last):
        self.newer_term(term)
        grant = term == self.term and self.voted_for in (None, sender) and last >= self.last()
        if grant:
            self.voted_for = sender
            self.reset_timer()
        self.send(sender, "vote", term=self.term, granted=grant, election=term)

    def on_vote(self, sender, term, granted, election):
        self.newer_term(term)
        if granted and self.role == "candidate" and election == self.term:
            self.votes.add(sender)
            if len(self.votes) > len(self.peers) // 2:
                self.lead()

    def lead(self):
        self.role, self.leader = "leader", self.id
        self.log.append((self.term, None))
        self.next_index = {peer: len(self.log) for peer in self.others}
        self.match_index = dict.fromkeys(self.others, 0)
        self.heartbeat()

    def heartbeat(self):
        if self.role != "leader":
            return
        for peer in self.others:
            start = self.next_index[peer] - 1
            self.send(
                peer, "append", term=self.term, prev=(start, self.log[start - 1][0] if start else 0),
                entries=self.log[start : start + 20], committed=self.committed,
            )  # fmt: skip
        self.after(0.05, self.heartbeat)

    def on_append(self, sender, term, prev, entries, committed):
        self.newer_term(term)
        if term < self.term:
            self.send(sender, "refused", term=self.term, length=0)
            return
        self.role, self.leader = "follower", sender
        self.reset_timer()
        index, prev_term = prev
        if index > len(self.log) or (index and self.log[index - 1][0] != prev_term):
            self.send(sender, "refused", term=self.term, length=min(index - 1, len(self.log)))
            return
        for offset, entry in enumerate(entries):
            if self.log[index + offset : index + offset + 1] != [entry]:
                self.log[index + offset :] = entries[offset:]
                break
        self.committed = max(self.committed, min(committed, index + len(entries)))
        self.send(sender, "stored", term=self.term, index=index + len(entries))

    def on_refused(self, sender, term, length):
        self.newer_term(term)
        if self.role == "leader" and term == self.term:
            self.next_index[sender] = max(self.match_index[sender], length) + 1

    def on_stored(self, sender, term, index):
        self.newer_term(term)
        if self.role != "leader" or term != self.term:
            return
        self.match_index[sender] = max(self.match_index[sender], index)
        self.next_index[sender] = self.match_index[sender] + 1
        reached = sorted([len(self.log), *self.match_index.values()])[(len(self.peers) - 1) // 2]
        if reached > self.committed and self.log[reached - 1][0] == self.term:
            self.committed = reached
            for index in [index for index in self.waiting if index <= reached]:
                self.answer(self.waiting.pop(index), index)

    def on_client_request(self, request, command):
        if self.role != "leader":
            self.refuse(request, self.leader)
        else:
            self.log.append((self.term, command))
            self.waiting[len(self.log)] = request


class Poller(Node):
    """Looks at its clock every 10 ms instead of setting timers, and always sends its whole log. Before it begins a term
    it asks whether it could win, and a leader that has no majority any more steps down."""

    durable = ("disk",)
    shows = ("lead_since",)

    def __init__(self):
        self.disk = {"term": 0, "vote": None, "log": []}
        self.role = "follower"
        self.leader = None
        self.committed = 0
        self.lead_since = None
        self.heard = 0.0
        self.wait = 0.0
        self.friends = {}
        self.real = False  # whether it waits for votes, or only for opinions
        self.clients = []

    @property
    def term(self):
        return self.disk["term"]

    @property
    def log(self):
        return self.disk["log"]

    def on_start(self):
        self.rest()
        self.tick()

    def rest(self):
        self.heard, self.wait = self.now, self.random.uniform(0.2, 0.5)

    def tick(self):
        self.after(0.01, self.tick)
        if self.role == "leader":
            near = [peer for peer, (_, time) in self.friends.items() if self.now - time < 0.5]
            if 2 * (len(near) + 1) <= len(self.peers) and self.now - self.lead_since > 0.5:
                self.follow(self.term, None)
            elif self.now - self.heard >= 0.05:
                self.heard = self.now
                self.broadcast("log", term=self.term, log=self.log, committed=self.committed)
        elif self.now - self.heard > self.wait:
            self.rest()
            self.role, self.leader, self.friends, self.real = "candidate", None, {}, False
            self.broadcast("poll", term=self.term + 1, newest=self.newest(), real=False)

    def newest(self):
        return [*[term for term, _ in self.log[-1:]], len(self.log)] if self.log else [0, 0]

    def follow(self, term, leader):
        if term > self.term:
            self.disk.update(term=term, vote=None)
        self.role, self.leader, self.clients = "follower", leader, []
        self.rest()

    def on_poll(self, sender, term, newest, real):
        if real and term > self.term:
            self.follow(term, None)
        good = newest >= self.newest()
        if real:
            good = good and term == self.term and self.disk["vote"] in (None, sender)
            if good:
                self.disk["vote"] = sender
                self.rest()
        else:
            good = good and term > self.term and (self.leader is None or self.now - self.heard > 0.2)
        self.send(sender, "opinion", term=term, good=good, real=real, latest=self.term)

    def on_opinion(self, sender, term, good, real, latest):
        if latest > self.term:
            self.follow(latest, None)
        if self.role != "candidate" or not good or real != self.real or term != self.term + (not real):
            return
        self.friends[sender] = (0, self.now)
        if 2 * (len(self.friends) + 1) <= len(self.peers):
            return
        self.friends = {}
        if real:
            self.role, self.leader, self.lead_since, self.heard = "leader", self.id, self.now, 0.0
        else:
            self.disk.update(term=term, vote=self.id)
            self.real = True
            self.broadcast("poll", term=term, newest=self.newest(), real=True)

    def on_log(self, sender, term, log, committed):
        if term >= self.term:
            self.follow(term, sender)
            if self.log[: len(log)] != log:
                self.disk["log"] = log
            self.committed = max(self.committed, min(committed, len(log)))
            self.send(sender, "have", term=term, length=len(log))
        else:
            self.send(sender, "have", term=self.term, length=0)

    def on_have(self, sender, term, length):
        if term > self.term:
            self.follow(term, None)
        if self.role != "leader" or term != self.term:
            return
        self.friends[sender] = max(length, self.friends.get(sender, (0, 0))[0]), self.now
        for index in range(self.committed + 1, len(self.log) + 1):
            have = 1 + sum(length >= index for length, _ in self.friends.values())
            if 2 * have > len(self.peers) and self.log[index - 1][0] == self.term:
                self.committed = index
        for index, request in self.clients[:]:
            if index <= self.committed:
                self.answer(request, index)
                self.clients.remove((index, request))

    def on_client_request(self, request, command):
        if self.role == "leader":
            self.log.append((self.term, command))
            self.clients.append((len(self.log), request))
        else:
            self.refuse(request, self.leader)


class Stepwise(Node):
    """Has slow timers, and sends one entry in a message. A server whose log differs asks for the whole term again."""

    durable = ("term", "vote", "log")

    def __init__(self):
        self.term, self.vote, self.log = 0, None, []
        self.role, self.leader, self.committed = "follower", None, 0
        self.votes, self.next, self.match, self.waiting = set(), {}, {}, {}

    def on_start(self):
        self.after((0.6, 1.2), self.campaign)

    def terms(self):
        return [0] + [term for term, _ in self.log]

    def receive(self, sender, kind, term, **fields):
        if term > self.term:
            self.term, self.vote, self.role, self.waiting = term, None, "follower", {}
        if term == self.term:
            super().receive(sender, kind, **fields)

    def send(self, to, kind, **fields):
        super().send(to, kind, term=self.term, **fields)

    def campaign(self):
        self.on_start()
        if self.role != "leader":
            self.term, self.vote, self.role, self.votes = self.term + 1, self.id, "candidate", {self.id}
            self.broadcast("ask", last=(self.terms()[-1], len(self.log)))

    def on_ask(self, sender, last):
        if self.vote is None and last >= (self.terms()[-1], len(self.log)):
            self.vote = sender
            self.on_start()
            self.send(sender, "vote")

    def on_vote(self, sender):
        self.votes.add(sender)
        if self.role == "candidate" and 2 * len(self.votes) > len(self.peers):
            self.role, self.leader = "leader", self.id
            self.next, self.match = dict.fromkeys(self.others, len(self.log)), {}
            self.beat()

    def beat(self):
        if self.role == "leader":
            for peer in self.others:
                self.push(peer)
            self.after(0.2, self.beat)

    def push(self, peer):
        prev = self.next[peer]
        self.send(peer, "append", prev=prev, of=self.terms()[prev], entries=self.log[prev:][:1], done=self.committed)

    def on_append(self, sender, prev, of, entries, done):
        self.role, self.leader = "follower", sender
        self.on_start()
        if prev > len(self.log):
            self.send(sender, "back", index=len(self.log))
        elif self.terms()[prev] != of:
            self.send(sender, "back", index=self.terms().index(self.terms()[prev]) - 1)
        else:
            if entries and self.log[prev:][:1] != entries:
                self.log[prev:] = entries
            self.committed = max(self.committed, min(done, prev + len(entries)))
            self.send(sender, "stored", index=prev + len(entries))

    def on_back(self, sender, index):
        if self.role == "leader" and index < self.next[sender]:
            self.next[sender] = index
            self.push(sender)

    def on_stored(self, sender, index):
        if self.role == "leader" and index > self.next[sender]:
            self.next[sender] = self.match[sender] = index
            stored = sum(match >= index for match in self.match.values()) + 1
            if 2 * stored > len(self.peers) and self.terms()[index] == self.term:
                self.committed = max(self.committed, index)
            for done in [one for one in self.waiting if one <= self.committed]:
                self.answer(self.waiting.pop(done), done)
            self.push(sender)

    def on_client_request(self, request, command):
        if self.role == "leader":
            self.log.append((self.term, command))
            self.waiting[len(self.log)] = request
        else:
            self.refuse(request, self.leader)
