"""Random protocols, and a plain breadth-first search that serves as the reference for ``explore``."""

from collections import deque
from functools import cache
from itertools import product

from groupkit import Node

PEERS = "abc"


class Table(Node):
    """A protocol that is defined by random tables. ``log`` is durable, and ``mood`` is not.

    A message causes only messages of higher kinds, so every run ends.
    """

    durable = ("log",)

    def __init__(self, tables):
        self.tables = tables
        self.log, self.mood = 0, self.random.choice(tables["moods"][self.id])

    def on_start(self):
        if self.tables["timer"]:
            self.after(1, self.tick)

    def tick(self):
        self.react("tick")
        if self.mood:
            self.after(1, self.tick)

    def on_client_request(self, request, value):
        self.react("request")

    def on_word(self, sender, kind):
        self.react(kind)

    def react(self, event):
        self.log, self.mood, sent = self.random.choice(self.tables[event, self.id, self.log, self.mood])
        for receiver, kind in sent:
            self.send(receiver, "word", kind=kind)


def random_tables(random, coins=0):
    """Returns the tables of a random protocol. ``coins`` is the share of events that have two possible results."""
    moods = {peer: (0, 1) if coins and random.random() < coins else (0,) for peer in PEERS}
    tables = {"timer": random.random() < 0.5, "moods": moods}
    for lowest, event in enumerate(["request", 0, 1, 2, "tick"]):
        for peer in PEERS:
            for log in range(2):
                for mood in range(2):
                    kinds = range(2 if event == "tick" else lowest, 3)
                    results = 2 if coins and random.random() < coins else 1
                    tables[event, peer, log, mood] = [random_result(random, kinds) for _ in range(results)]
    return tables


def random_result(random, kinds):
    sent = [(random.choice(PEERS), random.choice(kinds)) for _ in range(random.randrange(3)) if kinds]
    return random.randrange(2), random.randrange(2), tuple(sent)


class Plain:
    """The reference search, which shares no code with ``explore``.

    A state consists of each peer's log, mood and timer, the messages on each link, the remaining requests and the
    remaining limits.
    """

    def __init__(self, tables, ordered):
        self.tables = tables
        self.ordered = ordered

    def react(self, peers, links, peer, *events):
        """Yields each possible outcome of an event at ``peer``, after the peer has handled its messages to itself."""
        if not events:
            yield peers, links
            return
        event, (*before, timer) = events[0], dict(peers)[peer]
        for log, mood, sent in self.tables[event, peer, *before]:
            queues = {link: list(queue) for link, queue in links}
            for receiver, kind in sent:
                if receiver != peer:
                    queues.setdefault((peer, receiver), []).append(kind)
            after = dict(peers) | {peer: (log, mood, mood > 0 if event == "tick" else timer)}
            own = [kind for receiver, kind in sent if receiver == peer]
            yield from self.react(*self.frozen(after, queues), peer, *events[1:], *own)

    def frozen(self, peers, links):
        queues = {link: tuple(queue if self.ordered else sorted(queue)) for link, queue in links.items() if queue}
        return tuple(sorted(peers.items())), tuple(sorted(queues.items()))

    def next(self, state):
        peers, links, requests, limits = state
        losses, duplicates, crashes, timers = limits
        for link, queue in links:
            for place in range(1 if self.ordered else len(queue)):
                rest = dict(links) | {link: (*queue[:place], *queue[place + 1 :])}
                without = self.frozen(dict(peers), rest)
                for after in self.react(*without, link[1], queue[place]):
                    yield *after, requests, limits
                if losses:
                    yield *without, requests, (losses - 1, duplicates, crashes, timers)
                for after in self.react(peers, links, link[1], queue[place]) if duplicates else ():
                    yield *after, requests, (losses, duplicates - 1, crashes, timers)
        for peer in requests:
            for after in self.react(peers, links, peer, "request"):
                yield *after, requests.replace(peer, ""), limits
        for peer, (log, _, timer) in peers:
            for after in self.react(peers, links, peer, "tick") if timer and timers else ():
                yield *after, requests, (losses, duplicates, crashes, timers - 1)
            for mood in self.tables["moods"][peer] if crashes else ():
                again = dict(peers) | {peer: (log, mood, self.tables["timer"])}
                yield *self.frozen(again, dict(links)), requests, (losses, duplicates, crashes - 1, timers)

    def firsts(self, requests, limits):
        for moods in product(*self.tables["moods"].values()):
            yield (
                tuple((peer, (0, mood, self.tables["timer"])) for peer, mood in zip(PEERS, moods)),
                (),
                requests,
                limits,
            )

    def steps_into_a_trap(self, states, goal, down, further=False):
        """Yields the number of steps to each trap that follows a state from which the goal is unreachable.

        A trap is a set of states that lead only to each other.
        """

        def calm(state):
            peers, links, requests, _ = state
            links = tuple(one for one in links if one[0][1] != down)
            alive = tuple(one for one in peers if one[0] != down)
            return alive, links, requests.replace(down, ""), (0, 0, 0, not links)

        following = cache(lambda state: [calm(after) for after in self.next(state)])
        behind = cache(lambda state: dict(breadth_first([state], following)))
        for state, steps in breadth_first(map(calm, states), following) if further else states.items():
            if not any(goal(logs(one)) for one, _ in breadth_first([calm(state)], following)):
                for one, more in behind(calm(state)).items():
                    if all(one in behind(other) for other in behind(one)):
                        yield steps + len(down) + more


def breadth_first(firsts, following):
    """Yields each reachable state, and the smallest number of steps that lead to it."""
    steps = dict.fromkeys(firsts, 0)
    waiting = deque(steps)
    while waiting:
        state = waiting.popleft()
        yield state, steps[state]
        for after in following(state):
            if after not in steps:
                steps[after] = steps[state] + 1
                waiting.append(after)


def logs(state):
    return [log for _, (log, _, _) in state[0]]


def case(random, coins, faults=0.3):
    """Returns the arguments of ``explore`` for a random protocol, its reference search, and that search's states."""
    tables, ordered = random_tables(random, coins), random.random() < 0.5
    requests = "".join(peer for peer in PEERS if random.random() < 2 * faults)
    limits = {name: int(random.random() < faults) for name in ("losses", "duplicates", "crashes", "timers")}
    given = {"node": lambda: Table(tables), "requests": dict.fromkeys(requests, 1), "ordered": ordered, **limits}
    plain = Plain(tables, ordered)
    return given, plain, breadth_first(plain.firsts(requests, tuple(limits.values())), plain.next)


def events(result):
    return sum(" starts" not in step for step in result.steps) if result.verdict == "broken" else None
