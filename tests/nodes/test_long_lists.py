"""Tests that a long list is not copied in full each time it is sent, and that each message still keeps its content.

The expected content is the ``repr`` of the list at the time when it was sent.
"""

import pickle
import tracemalloc
from copy import deepcopy
from random import Random

import pytest

from groupkit import Cluster, Node, textbook
from tests.helpers import virtual


def edit(entries, draw):
    """Change a list as a protocol might, including in ways that ``==`` cannot detect, such as from 1 to True."""
    place = draw.randrange(len(entries))
    match draw.choice(["append", "append", "append", "cut", "slide", "lookalike", "mutable", "mutate", "none"]):
        case "append":
            entries += [(1, draw.random()) for _ in range(draw.randint(1, 9))]
        case "cut":
            del entries[max(place, 25) :]
        case "slide":
            entries[:] = [*entries[1:], (1, "new")]
        case "lookalike":
            entries[place] = (draw.choice([1, True, 1.0]), entries[place][1])
        case "mutable":
            entries.append((1, []))
        case "mutate" if type(entries[-1][1]) is list:
            entries[-1][1].append(0)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(4))
@virtual
async def test_receivers_and_the_recording_see_a_long_list_as_it_was_when_sent(seed):
    draw, sent, received = Random(seed), {}, {}

    class Sender(Node):
        def on_start(self):
            self.entries = [(1, number) for number in range(40)]
            if self.id == "a":
                self.tick()

        def tick(self):
            edit(self.entries, draw)
            number = len(sent)
            sent[number] = repr(self.entries)
            self.send(draw.choice(["a", "b", "b", ["b", "c"]]), "entries", number=number, entries=self.entries)
            if number < 150:
                self.after(0.001, self.tick)

        def on_entries(self, sender, number, entries):
            assert received.setdefault(number, repr(entries)) == repr(entries) and type(entries) is list
            if type(entries[-1][1]) is list:
                entries[-1][1].append("spoilt")
            entries.clear()

    async with Cluster(3, node=Sender) as cluster:
        await cluster.clock.advance(1)
    assert received == sent
    messages = [message for *_, message in cluster.recorder.messages]
    for message in (*messages, *pickle.loads(pickle.dumps(messages)), *deepcopy(messages)):
        assert repr(message.payload["entries"]) == sent[message.payload["number"]]


@pytest.mark.further
@virtual
async def test_messages_to_a_dead_follower_do_not_each_store_a_copy_of_the_backlog():
    async with Cluster(3, node=textbook.Raft, seed=1) as cluster:
        leader = await cluster.when().leader_elected()
        cluster.kill(next(peer.id for peer in cluster if peer.id != leader))
        cluster.client(rate=100)
        await cluster.clock.advance(5)
        tracemalloc.start()
        await cluster.clock.advance(1)
        used, _ = tracemalloc.get_traced_memory()
        tracemalloc.stop()
    assert used < 850_000  # about 550 kB, or 1,100 kB if each message had its own copy of the backlog
