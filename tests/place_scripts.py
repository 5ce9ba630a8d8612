"""Generates scripts whose faults name places, and translates them into calls on single peers and links.

The translation keeps its own model of the places and isolations, and uses nothing of groupkit.
"""

from random import Random
from typing import NamedTuple

from groupkit import Cluster, Counter

FIRST_CALL, PAUSE = 3.137, 2.713  # No timer expires at exactly these times.
NOT_COMPARED = ("fault", "stall", "pace")
VERBS = ("kill", "freeze", "isolate", "partition", "cut", "set_loss", "set_latency")


class Call(NamedTuple):
    verb: str
    arguments: tuple = ()
    named: dict = {}

    def make(self, cluster):
        getattr(cluster, self.verb)(*self.arguments, **self.named)


def random_places(random):
    """Returns two or three places with one to three peers each. The names of their peers are interleaved."""
    sizes = {place: random.randint(1, 3) for place in ["east", "west", "eu"][: random.choice([2, 3])]} | {"west": 2}
    names = random.sample("abcdefgh"[: sum(sizes.values())], sum(sizes.values()))
    return {place: sorted(names.pop() for _ in range(size)) for place, size in sizes.items()}


def fault_and_repair(random, verb, place, other):
    """Returns a fault of ``place`` and the call that ends it. ``other`` is the second end, if the fault has one."""
    if verb in ("set_loss", "set_latency"):
        where = random.choice([{"peer": place}, {"between": (place, other)}])
        value, normal = (random.choice([0.4, 1]), 0) if verb == "set_loss" else (random.choice([0.3, 3]), None)
        return Call(verb, (value,), where), Call(verb, (normal,), where)
    if verb == "cut":
        return Call("cut", (place, other), {"one_way": random.random() < 0.3}), Call("heal", (place, other))
    return Call(verb, (place,)), Call({"kill": "restart", "freeze": "thaw"}.get(verb, "heal"), (place,))


def random_script(seed, *, adds_peer=True):
    """Returns places, and calls that are made in this order, ``PAUSE`` apart."""
    random = Random(seed)
    places, calls = random_places(random), []
    for verb in VERBS[seed % len(VERBS)], random.choice(VERBS), random.choice(VERBS):
        place, other = random.sample(sorted(places), 2)
        end = random.choice([other, other, places[other][0]])
        first, second = sorted(random.sample(range(len(calls) + 2), 2))
        fault, repair = fault_and_repair(random, verb, place, end)
        calls.insert(first, fault)
        calls.insert(second, repair)
    if adds_peer and random.random() < 0.5:
        calls.insert(random.randrange(4), Call("add_peer", ("z", random.choice([*places, None]))))
    return places, calls


def on_peers_and_links(places, calls):
    """Returns, for each call, the calls without a place that have the same effect."""
    members = {place: list(peers) for place, peers in places.items()}
    everybody = sorted(peer for peers in places.values() for peer in peers)
    isolations, steps = {}, []

    def links(one, other=None):
        inside = members.get(one, [one])
        outside = [peer for peer in everybody if peer not in inside] if other is None else members.get(other, [other])
        return [(a, b) for a in inside for b in outside]

    for call in calls:
        match call:
            case ("add_peer", (peer, place), _):
                everybody.append(peer)
                members.get(place, []).append(peer)
                step = [call]
            case ("partition", (place,), _):
                step = [Call("partition", (list(members[place]),))]
            case ("isolate" | "cut", ends, named):
                step = [Call("cut", link, named) for link in links(*ends)]
                if len(ends) == 1:
                    isolations[ends[0]] = set(map(frozenset, links(*ends)))
            case ("heal", ends, _):
                others = [cut for place, cut in isolations.items() if len(ends) == 1 and place != ends[0]]
                healed = [link for link in links(*ends) if not any(frozenset(link) in cut for cut in others)]
                isolations = {place: cut - set(map(frozenset, healed)) for place, cut in isolations.items()}
                if len(ends) == 1:
                    isolations.pop(ends[0], None)
                step = [Call("heal", link) for link in healed]
            case ("set_loss" | "set_latency" as verb, value, where):
                ends = where.get("between") or [where["peer"]]
                step = [Call(verb, value, {"between": link}) for link in links(*ends)]
            case (verb, (place,), _):
                step = [Call(verb, (peer,)) for peer in members[place]]
        steps.append(step)
    return steps


async def played(places, steps, *, scheduled=False, client_peer=None):
    """Returns a cluster that has made each list of calls in turn, either directly or through ``at``."""
    peers = sorted(peer for own in places.values() for peer in own)
    cluster = Cluster(peers, places=places, machine=Counter, seed=len(peers))
    cluster.client(every=0.5, peer=client_peer)
    for number, step in enumerate(steps):
        time = FIRST_CALL + number * PAUSE
        if not scheduled:
            await cluster.clock.advance(time - cluster.clock.now)
        for call in step:
            cluster.at(time, call.verb, *call.arguments, **call.named) if scheduled else call.make(cluster)
    await cluster.clock.advance(FIRST_CALL + (len(steps) + 1) * PAUSE - cluster.clock.now)
    return cluster


def course_of(cluster):
    """Returns all that has happened, except for the rows of the faults themselves and the messages' serial numbers."""
    recorder = cluster.recorder
    rows = [(round(time, 8), kind, repr(rest)) for time, kind, *rest in recorder.rows if kind not in NOT_COMPARED]
    messages = [
        (round(sent, 8), source, destination, recorder.fates.get(number, [""])[0], message.kind, message.term)
        for number, sent, _, source, destination, message in recorder.opened(recorder.sent)
    ]
    return rows, messages
