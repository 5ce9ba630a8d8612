"""Implementations of Raft and Paxos with switches for valid implementation styles and for common bugs."""

from groupkit import Node


def made(protocol, style, mistake=""):
    """Returns a subclass of the protocol with the space-separated switches in ``style``, and optionally one bug."""
    durable = tuple(name for name in protocol.durable if mistake != f"forgets {name}")
    return type("Mine", (protocol,), {"style": frozenset(style.split()), "mistake": mistake, "durable": durable})


class Raft(Node):
    durable = ("term", "vote", "log")

    def __init__(self):
        self.term, self.vote, self.log = 0, None, []
        self.role, self.leader, self.committed, self.heard = "follower", None, 0, 0.0
        self.votes, self.polls, self.next, self.match, self.waiting = [], None, {}, {}, {}
        self.beat = 0.5 if "slow" in self.style else 0.05

    def on_start(self):
        self.after((3 * self.beat, 6 * self.beat), self.timed_out)

    def term_at(self, index):
        return self.log[index - 1][0] if 0 < index <= len(self.log) else 0

    def last(self):
        return self.term_at(len(self.log)), len(self.log)

    def see(self, term):
        if term > self.term:
            if self.role == "leader" and self.mistake != "no timer after leading":
                self.on_start()
            self.term, self.vote, self.role, self.leader, self.polls = term, None, "follower", None, None
            if self.mistake != "answers lost commands":
                self.waiting = {}

    def is_complete(self, last):
        compared = {"compares lengths": slice(1, 2), "compares terms": slice(1)}.get(self.mistake, slice(2))
        return last[compared] >= self.last()[compared]

    def timed_out(self):
        self.on_start()
        if "pre-vote" in self.style:
            self.polls = {self.id}
            self.broadcast("poll", term=self.term, last=self.last())
        else:
            self.campaign()

    def on_poll(self, sender, term, last):
        free = self.role != "leader" and self.now - self.heard >= 3 * self.beat
        self.send(sender, "polled", term=self.term, yes=free and term >= self.term and self.is_complete(last))

    def on_polled(self, sender, term, yes):
        self.see(term)
        if yes and self.polls:
            self.polls.add(sender)
            if 2 * len(self.polls) > len(self.peers):
                self.campaign()

    def campaign(self):
        self.term, self.vote, self.role, self.leader, self.polls = self.term + 1, self.id, "candidate", None, None
        self.votes = [*self.votes, self.id] if self.mistake == "keeps votes" else [self.id]
        self.broadcast("ask", term=self.term, last=self.last())

    def on_ask(self, sender, term, last):
        self.see(term)
        free = self.vote in (None, sender) or self.mistake == "votes twice"
        yes = term == self.term and free and self.is_complete(last)
        if yes:
            self.vote = sender
            self.on_start()
        if yes or "nacks" in self.style:
            self.send(sender, "voted", term=self.term, yes=yes)

    def on_voted(self, sender, term, yes):
        self.see(term)
        if yes and self.role == "candidate" and (term == self.term or self.mistake == "old votes"):
            self.votes.append(sender)
            count = len(self.votes if self.mistake == "counts twice" else set(self.votes))
            if 2 * count + (self.mistake == "half elects") > len(self.peers):
                self.lead()

    def lead(self):
        self.role, self.leader, self.polls = "leader", self.id, None
        self.cancel(self.timed_out)
        self.next = dict.fromkeys(self.others, len(self.log))
        self.match = dict.fromkeys(self.others, 0) | (self.match if self.mistake == "keeps match" else {})
        if "no-op" in self.style:
            self.log.append((self.term, None))
        self.heartbeat()

    def heartbeat(self):
        if self.role == "leader":
            for peer in self.others:
                self.replicate(peer)
            self.after(self.beat, self.heartbeat)

    def replicate(self, peer):
        prev = self.next[peer]
        entries = self.log[prev : prev + 1 if "one-entry" in self.style else None]
        self.send(
            peer, "append", term=self.term, prev=prev, of=self.term_at(prev), entries=entries, done=self.committed
        )

    def on_append(self, sender, term, prev, of, entries, done):
        self.see(term)
        if term < self.term and self.mistake != "follows old leaders":
            if "nacks" in self.style or "pre-vote" in self.style:
                self.send(sender, "appended", term=self.term, ok=False, index=prev)
            return
        self.role, self.leader, self.heard, self.polls = "follower", sender, self.now, None
        self.on_start()
        if self.mistake == "heartbeat clears vote":
            self.vote = None
        fits = {"fits by length": True, "fits newer terms": self.term_at(prev) >= of}.get(self.mistake)
        if prev > len(self.log) or not (fits or self.term_at(prev) == of):
            back = min(prev - 1, len(self.log)) if "fast-backup" in self.style else prev - 1
            while "fast-backup" in self.style and back and self.term_at(back) == self.term_at(prev):
                back -= 1
            self.send(sender, "appended", term=self.term, ok=False, index=back)
            return
        end = prev + len(entries)
        if self.mistake in ("compares commands", "cuts only older terms"):
            self.take_wrongly(prev, entries)
        elif self.log[prev:end] != entries or (entries and self.mistake == "cuts its log"):
            self.log[prev:] = entries
        self.committed = max(self.committed, min(done, end))
        index = len(self.log) if self.mistake == "acknowledges its length" else end
        self.send(sender, "appended", term=self.term, ok=True, index=index)

    def take_wrongly(self, prev, entries):
        for place, (term, command) in enumerate(entries, prev):
            own_term, own_command = self.log[place] if place < len(self.log) else (0, "none")
            if own_command != command if self.mistake == "compares commands" else own_term < term:
                self.log[place:] = [(term, command)]

    def on_appended(self, sender, term, ok, index):
        self.see(term)
        if self.role != "leader" or (term != self.term and self.mistake != "old answers"):
            return
        before = self.next[sender]
        if ok:
            index = len(self.log) if self.mistake == "assumes its length" else min(index, len(self.log))
            self.match[sender] = max(self.match[sender], index)
            self.commit()
        self.next[sender] = max(before, index) if ok else min(before, index)
        if "heartbeats" not in self.style and before != self.next[sender] < len(self.log):
            self.replicate(sender)

    def commit(self):
        stored = sorted([len(self.log), *self.match.values()])
        index = min(len(self.log), stored[(len(stored) - (self.mistake != "half commits")) // 2])
        term = {"figure 8": self.term, "term of the last entry": self.last()[0]}.get(self.mistake, self.term_at(index))
        if index > self.committed and term == self.term:
            self.committed = index
            for done in [one for one in self.waiting if one <= index]:
                self.answer(self.waiting.pop(done), done)

    def on_client_request(self, request, command):
        if self.role != "leader":
            self.refuse(request, self.leader)
            return
        self.log.append((self.term, command))
        self.waiting[len(self.log)] = request
        for peer in () if "heartbeats" in self.style else self.others:
            self.replicate(peer)


class Paxos(Node):
    durable = ("promised", "number", "value", "round")

    def __init__(self):
        self.promised, self.number, self.value, self.round = (0, ""), (0, ""), None, 0
        self.chosen, self.wish, self.ballot, self.offered = None, None, None, None
        self.requests, self.promises, self.votes = [], {}, {}

    def on_start(self):
        if self.mistake == "restores its number" and self.value is not None:
            self.number = self.promised
        if self.mistake == "reopens its ballot" and self.round:
            self.ballot, self.wish = (self.round, self.id), self.value

    def on_client_request(self, request, value):
        self.requests = [request] if self.mistake == "answers the last client" else [*self.requests, request]
        self.wish = value
        if self.chosen is not None:
            self.on_chosen(self.id, self.chosen)
        elif "waits" in self.style:
            self.after((0.1, 0.3), self.propose)
        else:
            self.propose()

    def propose(self):
        if self.chosen is None:
            self.round = max(self.round, self.promised[0]) + 1
            self.ballot, self.offered = (self.round, self.id), None
            if self.mistake != "keeps promises":
                self.promises = {}
            self.send(self.peers, "prepare", ballot=self.ballot, wish=self.wish if "early-value" in self.style else 0)
            self.after((2.0, 4.0) if "slow" in self.style else (0.2, 0.5), self.propose)

    def on_prepare(self, sender, ballot, wish):
        if "announces" in self.style and self.chosen is not None:
            self.send(sender, "chosen", value=self.chosen)
        elif ballot >= self.promised or self.mistake == "promises always":
            number = self.promised if self.mistake == "reports its promise" else self.number
            self.promised = ballot
            self.send(sender, "promise", ballot=ballot, number=number, value=self.value)
        elif "nacks" in self.style:
            self.send(sender, "nack", ballot=ballot, promised=self.promised)

    def on_nack(self, sender, ballot, promised):
        if ballot == self.ballot:
            self.round, self.ballot = max(self.round, promised[0]), None
            self.after((0.01, 0.2), self.propose)

    def on_promise(self, sender, ballot, number, value):
        if (
            self.ballot
            and self.wish is not None
            and self.offered is None
            and (ballot == self.ballot or self.mistake == "old promises")
        ):
            self.promises[len(self.promises) if self.mistake == "counts twice" else sender] = number, value
            if 2 * len(self.promises) > len(self.peers):
                earlier = [one for one in self.promises.values() if one[1] is not None]
                if self.mistake == "loses a chosen 0":
                    earlier = [one for one in earlier if one[1]]
                self.offered = self.adopted(earlier) if earlier else self.wish
                self.after(0.05 if "waits" in self.style else 0.0, self.offer, self.ballot, self.offered)

    def offer(self, ballot, value):
        self.send(self.peers, "accept", ballot=ballot, value=value)

    def adopted(self, earlier):
        values = [value for _, value in earlier]
        return {
            "greatest value": max(values),
            "smallest value": min(values),
            "first value": values[0],
            "last value": values[-1],
            "most frequent value": max(earlier, key=lambda one: (values.count(one[1]), one))[1],
            "lowest ballot": min(earlier)[1],
            "own value": self.wish,
        }.get(self.mistake, max(earlier)[1])

    def on_accept(self, sender, ballot, value):
        if self.mistake == "accepts no other value" and self.value not in (None, value):
            return
        if ballot >= self.promised or self.mistake == "accepts always":
            if self.mistake != "accepts without promise":
                self.promised = max(self.promised, ballot)
            if self.mistake != "keeps the number of an equal value" or value != self.value:
                self.number = ballot
            if self.mistake != "keeps its first value" or self.value is None:
                self.value = value
            self.send(self.peers if "learners" in self.style else sender, "accepted", ballot=ballot, value=value)
        elif "nacks" in self.style:
            self.send(sender, "nack", ballot=ballot, promised=self.promised)

    def on_accepted(self, sender, ballot, value):
        votes = self.votes.setdefault(value if self.mistake == "counts by value" else ballot, set())
        votes.add(sender)
        if 2 * len(votes) > len(self.peers) and self.chosen is None:
            self.on_chosen(self.id, value)
            if "announces" in self.style:
                self.broadcast("chosen", value=value)

    def on_chosen(self, sender, value):
        self.chosen = value
        while self.requests:
            self.answer(self.requests.pop(), value)
