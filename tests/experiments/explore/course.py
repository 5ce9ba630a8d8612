"""Protocols that are commonly taught in courses, with variants that have well-known bugs, and their invariants."""

from groupkit import Node


class BenOr(Node):
    """Two rounds of Ben-Or's randomised consensus, for three peers of which one may fail."""

    rounds, needed = 2, 2

    def __init__(self):
        self.x, self.round, self.phase, self.decided = int(self.id != "a"), 1, 1, None
        self.box = {}

    def on_start(self):
        self.send(self.peers, "say", round=1, phase=1, value=self.x)

    def adopt(self, values):
        return values[0] if values else self.random.choice((0, 1))

    def on_say(self, sender, round, phase, value):
        if (round, phase) >= (self.round, self.phase):
            self.box[round, phase] = tuple(sorted((*self.box.get((round, phase), ()), value)[:2]))
        while len(self.box.get((self.round, self.phase), ())) == 2:
            one, other = self.box.pop((self.round, self.phase))
            if self.phase == 1:
                self.phase = 2
                self.send(self.peers, "say", round=self.round, phase=2, value=one if one == other else -1)
                continue
            values = [v for v in (one, other) if v != -1]
            self.x = self.adopt(values)
            if len(values) >= self.needed and self.decided is None:
                self.decided = values[0]
            self.round, self.phase = self.round + 1, 1
            if self.round <= self.rounds:
                self.send(self.peers, "say", round=self.round, phase=1, value=self.x)


class BenOrEager(BenOr):
    """Decides after one proposal, although f + 1 are needed."""

    needed = 1


class BenOrEagerMirror(BenOrEager):
    """The same with 0 and 1 exchanged in the inputs."""

    def __init__(self):
        super().__init__()
        self.x = 1 - self.x


def agreed(nodes):
    return len({n.decided for n in nodes} - {None}) <= 1


class Ricart(Node):
    def __init__(self):
        self.clock, self.stamp, self.inside, self.served = 0, None, False, False
        self.oks, self.deferred = set(), set()

    def on_client_request(self, request, value):
        self.answer(request)
        if self.stamp is None:
            self.clock += 1
            self.stamp, self.oks = self.clock, set()
            self.broadcast("want", stamp=self.stamp)

    def first(self, stamp, sender):
        return (self.stamp, self.id) < (stamp, sender)

    def on_want(self, sender, stamp):
        self.clock = max(self.clock, stamp)
        if self.inside or (self.stamp is not None and self.first(stamp, sender)):
            self.deferred.add(sender)
        else:
            self.send(sender, "ok")

    def on_ok(self, sender):
        self.oks.add(sender)
        if self.oks == self.others:
            self.inside = self.served = True
            self.after(0.05, self.leave)

    def leave(self):
        self.inside, self.stamp = False, None
        self.send(sorted(self.deferred), "ok")
        self.deferred = set()


class RicartDeadlock(Ricart):
    def first(self, stamp, sender):
        return self.stamp <= stamp


class RicartBoth(Ricart):
    def first(self, stamp, sender):
        return self.stamp < stamp


def exclusive(nodes):
    return sum(n.inside for n in nodes) <= 1


def nobody_waits(nodes):
    return all(n.stamp is None for n in nodes)


class Duel(Node):
    """Paxos without values, in which a rejected proposer retries immediately."""

    def __init__(self):
        self.promised, self.ballot, self.phase, self.chosen = 0, 0, 0, False

    def on_client_request(self, request, value):
        self.propose(self.promised)

    def propose(self, above):
        self.ballot, self.phase = (max(above, self.promised) // 3 + 1) * 3 + self.peers.index(self.id), 1
        self.promised = self.ballot
        self.broadcast("ask", ballot=self.ballot, phase=1)

    def on_ask(self, sender, ballot, phase):
        self.promised = max(self.promised, ballot)
        self.send(sender, "reply", ballot=ballot, phase=phase, promised=self.promised)

    def on_reply(self, sender, ballot, phase, promised):
        if (ballot, phase) != (self.ballot, self.phase) or self.chosen:
            return
        if promised > ballot or (phase == 1 and self.promised > ballot):
            self.propose(promised)
        elif phase == 1:
            self.phase = 2
            self.broadcast("ask", ballot=ballot, phase=2)
        else:
            self.chosen = True


def chosen(nodes):
    return any(n.chosen for n in nodes)


class TwoPhase(Node):
    """Two-phase commit. Peer a is the coordinator, and repeats its decision after a restart."""

    durable = ("state",)

    def __init__(self):
        self.state, self.votes = "idle", set()

    def on_start(self):
        if self.id == "a" and self.state != "idle":
            self.decide("abort" if self.state == "wait" else self.state)

    def on_client_request(self, request, value):
        if self.id == "a" and self.state == "idle":
            self.state = "wait"
            self.broadcast("prepare")
            self.after(1, self.decide, "abort")

    def on_prepare(self, sender):
        self.state = "prepared"
        self.send(sender, "yes")

    def on_yes(self, sender):
        self.votes.add(sender)
        if self.votes == self.others and self.state == "wait":
            self.decide("commit")

    def decide(self, what):
        self.state = what
        self.cancel(self.decide)
        self.broadcast("decided", what=what)

    def on_decided(self, sender, what):
        self.state = what


class TwoPhaseAsking(TwoPhase):
    """A prepared worker keeps asking the coordinator until it learns the decision."""

    def on_start(self):
        super().on_start()
        if self.state == "prepared":
            self.after(1, self.ask)

    def on_prepare(self, sender):
        super().on_prepare(sender)
        self.after(1, self.ask)

    def ask(self):
        if self.state == "prepared":
            self.send("a", "what")
            self.after(1, self.ask)

    def on_what(self, sender):
        if self.state in ("commit", "abort"):
            self.send(sender, "decided", what=self.state)


def atomic(nodes):
    return not {"commit", "abort"} <= {n.state for n in nodes}


def nobody_blocked(nodes):
    return all(n.state != "prepared" for n in nodes)


class ThreePhase(Node):
    def __init__(self):
        self.state, self.votes = "idle", set()

    def on_client_request(self, request, value):
        if self.id == "a" and self.state == "idle":
            self.go("prepared")

    def go(self, state):
        self.votes = set()
        self.send(self.peers, "enter", state=state)

    def on_enter(self, sender, state):
        if self.state not in ("commit", "abort"):
            self.state = state
            self.send(sender, "ack", state=state)
            self.after(1, self.timeout)

    def on_ack(self, sender, state):
        if state == self.state != "commit":
            self.votes.add(sender)
            if len(self.votes) == len(self.peers):
                self.go({"prepared": "pre", "pre": "commit"}[state])

    def timeout(self):
        self.state = {"prepared": "abort", "pre": "commit"}.get(self.state, self.state)


class ABD(Node):
    durable = ("stamp", "value", "number")
    write_back = True

    def __init__(self):
        self.stamp, self.value, self.number, self.open = (0, ""), None, 0, {}

    def on_client_request(self, request, value):
        self.number += 1
        self.open[self.number] = (request, value, "query", {})
        self.send(self.peers, "query", number=self.number)

    def on_query(self, sender, number):
        self.send(sender, "has", number=number, stamp=self.stamp, value=self.value)

    def on_has(self, sender, number, stamp, value):
        if number in self.open and self.open[number][2] == "query":
            request, asked, _, got = self.open[number]
            got[sender] = (stamp, value)
            if 2 * len(got) > len(self.peers):
                stamp, value = max(got.values(), key=lambda one: one[0])
                if asked[0] == "put":
                    stamp, value = (max(stamp, self.stamp)[0] + 1, self.id), asked[2]
                elif not self.write_back:
                    del self.open[number]
                    return self.answer(request, value)
                self.open[number] = (request, value, "store", {})
                self.send(self.peers, "store", number=number, stamp=stamp, value=value)

    def on_store(self, sender, number, stamp, value):
        if stamp > self.stamp:
            self.stamp, self.value = stamp, value
        self.send(sender, "stored", number=number)

    def on_stored(self, sender, number):
        if number in self.open:
            request, value, _, got = self.open[number]
            got[sender] = True
            if 2 * len(got) > len(self.peers):
                del self.open[number]
                self.answer(request, value)


class ABDLazy(ABD):
    write_back = False


class Lease(Node):
    """Peer a grants a lease for 2 s, and the holder gives it up 1 s after its request. Both use timers."""

    def __init__(self):
        self.given, self.holds, self.asking, self.number = False, False, False, 0

    def on_client_request(self, request, value):
        self.answer(request)
        if self.id != "a" and not self.asking:
            self.asking, self.number = True, self.number + 1
            self.send("a", "want", number=self.number)
            self.after(1, self.drop)

    def on_want(self, sender, number):
        if not self.given:
            self.given = True
            self.send(sender, "grant", number=number)
            self.after(2, self.free)

    def on_grant(self, sender, number):
        self.holds = self.holds or (self.asking and number == self.number)

    def drop(self):
        self.holds = self.asking = False

    def free(self):
        self.given = False


class LeaseByClock(Lease):
    """Wrong: the server reads its clock and grants again after 0.1 s."""

    def on_want(self, sender, number):
        if self.now >= self.given:
            self.given = self.now + 0.1
            self.send(sender, "grant", number=number)


def one_holder(nodes):
    return sum(n.holds for n in nodes) <= 1


class Bit(Node):
    """The alternating bit protocol: a sends 0, 1 and 2 to b."""

    acks_again = True

    def __init__(self):
        self.next, self.got = 0, ()

    def on_start(self):
        if self.id == "a":
            self.transmit()

    def transmit(self):
        if self.next < 3:
            self.send("b", "data", bit=self.next % 2, item=self.next)
            self.after(0.2, self.transmit)
        else:
            self.cancel(self.transmit)

    def on_data(self, sender, bit, item):
        new = bit == len(self.got) % 2
        if new:
            self.got += (item,)
        if new or self.acks_again:
            self.send(sender, "ack", bit=bit)

    def on_ack(self, sender, bit):
        if bit == self.next % 2 and self.next < 3:
            self.next += 1
            self.transmit()


class BitSilent(Bit):
    """Does not acknowledge a repeated frame."""

    acks_again = False


def in_order(nodes):
    return all(n.got == (0, 1, 2)[: len(n.got)] for n in nodes)


def all_arrived(nodes):
    return nodes["a"].next == 3


class Ring(Node):
    """The ring election of Chang and Roberts."""

    def __init__(self):
        self.takes_part = self.leads = False

    def on_client_request(self, request, value):
        if not self.takes_part:
            self.hand_on(self.id)

    def hand_on(self, name):
        self.takes_part = True
        self.send(self.peers[(self.peers.index(self.id) + 1) % len(self.peers)], "elect", name=name)

    def on_elect(self, sender, name):
        if name == self.id:
            self.leads = True
        elif name > self.id or not self.takes_part:
            self.hand_on(max(name, self.id))


class RingSwallows(Ring):
    """Drops a smaller name without becoming a candidate itself."""

    def on_elect(self, sender, name):
        if name >= self.id:
            super().on_elect(sender, name)


class RingForever(Ring):
    """Does not recognise its own name, so the message circulates forever."""

    def on_elect(self, sender, name):
        self.hand_on(max(name, self.id))


def one_leader(nodes):
    return sum(n.leads for n in nodes) <= 1


def a_leader(nodes):
    return any(n.leads for n in nodes)


class Polite(Node):
    """Each of two peers backs off and retries if the other is a candidate too. This livelock can always end."""

    def __init__(self):
        self.wants = self.leads = False

    def on_client_request(self, request, value):
        self.stand()

    def stand(self):
        self.wants = True
        self.broadcast("may")

    def on_may(self, sender):
        self.send(sender, "reply", yes=not self.wants)

    def on_reply(self, sender, yes):
        self.wants = self.leads = yes
        if not yes:
            self.after(0.1, self.stand)
