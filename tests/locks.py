"""A lock service with readable commands, and helpers for the tests of what forks and reloads say about requests."""

import random
import re
from dataclasses import dataclass

from groupkit import Cluster, StateMachine
from groupkit.pictures.page.outage_data import outages_as_json


@dataclass(frozen=True)
class Acquire:
    lock: str
    owner: str


@dataclass(frozen=True)
class Release:
    lock: str


class Locks(StateMachine):
    """Grants each lock to one owner, with a fencing token. A query returns the owner of a lock."""

    commands = (Acquire, Release)
    shows = ("token",)

    def __init__(self):
        self.owners, self.token = {}, 0

    def apply(self, command, ctx):
        if isinstance(command, Release):
            return bool(self.owners.pop(command.lock, None))
        return self.refuse(command) if command.lock in self.owners else self.grant(command)

    def grant(self, command):
        self.owners[command.lock] = command.owner
        self.token += 1
        return self.token

    def refuse(self, command):
        return None

    def query(self, lock):
        return self.owners.get(lock)


LOAD = [Acquire("printer", "ada"), Release("printer")]


async def lock_service(seed, *, has_client=True, **options):
    """Returns a cluster of five peers at 6 s, its leader, and its followers in a random order."""
    cluster = Cluster(5, machine=Locks, seed=seed, **options)
    if has_client:
        cluster.client(every=0.3, commands=LOAD)
    await cluster.clock.advance(6)
    leader = str(cluster.leader())
    return cluster, leader, random.Random(seed).sample([name for name in "abcde" if name != leader], 4)


def unawaited(future):
    """Lets a request run in the background, and ignores its failure."""
    future.add_done_callback(lambda done: done.cancelled() or done.exception())


def label_of(command):
    """Returns "Acquire tape carol" for the text "Acquire(lock='tape', owner='carol')" from a DataFrame."""
    return " ".join([command.partition("(")[0], *re.findall(r"'([^']*)'", command)])


def live_headline(cluster):
    """Returns the headline that a live chart shows, as JSON data."""
    return outages_as_json(cluster.timeline, 100)["incidents"][-1]["headline"]


def heading_lines(cluster):
    """Returns the two lines of the heading in a wide chart."""
    headline = live_headline(cluster)
    return headline["texts"][0], headline["cause"]
