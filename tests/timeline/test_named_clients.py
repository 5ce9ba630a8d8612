"""Tests that the name in ``peer.request(client=...)`` reaches the tables. Each request's value is its client's name."""

from collections import Counter
from contextlib import suppress
from random import Random

import pytest

from groupkit import Cluster, GroupkitError, Node, Timeline
from tests.helpers import virtual
from tests.seeds import seeds


class Echo(Node):
    def on_client_request(self, request, value):
        self.answer(request, value)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(4))
@virtual
async def test_each_request_has_the_name_of_its_client_in_a_run_its_file_and_its_excerpt(seed, tmp_path):
    rng, cluster = Random(seed), Cluster(2, node=Echo)
    cluster.client(rate=4, command="client 1")  # Its requests coincide with the others.
    for _ in range(40):
        name, peer = rng.choice(["ann", "bob", ""]), rng.choice("ab")
        cluster[peer].request(name, client=name or None).add_done_callback(lambda wait: wait.exception())
        if rng.random() < 0.2:
            rng.choice([cluster.kill, cluster.restart])("b")
        if rng.random() < 0.4:
            await cluster.clock.advance(0.25)
    await cluster.clock.advance(0.1)
    cluster.timeline.save(tmp_path / "run.jsonl")

    for timeline in cluster.timeline, Timeline.load(tmp_path / "run.jsonl"), cluster.timeline.between(1.1):
        commands = timeline.commands()
        assert list(map(repr, commands.client)) == list(commands.command)
        counts = timeline.summary(by="client").write_count
        assert dict(counts[counts > 0]) == Counter(name or "(no client)" for name in commands.client)


@virtual
async def test_named_client_has_the_downtime_in_which_it_used_the_peer():
    cluster = Cluster(2, node=Echo)
    await cluster.clock.advance(1)
    cluster.freeze("a")
    cluster.at(4, "thaw", "a")
    first = cluster["a"].request(1, client="ann")
    await cluster["b"].request(2, client="cy")
    await cluster.clock.advance(1)
    with suppress(GroupkitError):
        await cluster["a"].request(3, client="bob", timeout=2)
    await first
    assert cluster.timeline.summary(by="client").client_downtime.to_dict() == {"ann": 4, "bob": 2, "cy": 0}
