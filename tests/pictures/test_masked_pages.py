"""Tests that a saved page contains no secret of a run. The secrets are generated, and searched in the unpacked page."""

import base64
import gzip
import json
import random
import re
import string
from dataclasses import dataclass

import pytest

from groupkit import Cluster, KeyValue, Node, StateMachine
from groupkit.pictures.page import html_page
from tests.helpers import others, virtual
from tests.seeds import seeds


@dataclass(frozen=True)
class Register:
    user: str
    password: object


class Echo(StateMachine):
    shows = ("last",)
    last = None

    def apply(self, command, ctx):
        self.last = command
        return command


class Relay(Node):
    def on_client_request(self, request, value):
        self.broadcast("store", value=value)
        self.answer(request, value)

    def on_store(self, sender, value):
        print("stored", value)


COMMANDS = {
    "dict": lambda secret: {"user": "ann", "password": secret},
    "dataclass": lambda secret: Register("ann", secret),
    "nested": lambda secret: ("request", 7, Register("ann", secret)),
    "tuple": lambda secret: ("put", "api_key", secret),
    "built-in": lambda secret: KeyValue.Put("password", secret),
}


def secrets(seed):
    draw = random.Random(seed)
    letters = ["".join(draw.choices(string.ascii_uppercase, k=length)) for length in (6, 90, 8)]
    return [letters[0], letters[1], f"{letters[2]}<&'\"", draw.randrange(10**8, 10**9)]


def unpacked(timeline):
    """Returns the markup of a run's page without its packed parts, and the data of the run."""
    page = html_page.page(timeline)
    data = gzip.decompress(base64.b64decode(re.search(r'id="run">([^<]*)', page)[1])).decode()
    return re.sub(r'<script type="text/plain".*', "", page), data


def assert_is_masked(timeline, hidden):
    markup, data = unpacked(timeline)
    for secret in hidden:
        assert str(secret)[:6] not in markup + data and str(secret)[-6:] not in markup + data
    assert "***" in data and json.loads(data)["meta"]["peers"] == list(timeline.peers)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("kind", COMMANDS)
@virtual
async def test_page_has_no_secret_in_logs_results_values_or_lost_writes(kind, seed):
    cluster = Cluster(3, machine=KeyValue if kind == "built-in" else Echo, seed=seed)
    leader = await cluster.when().leader_elected()
    for secret in secrets(seed):
        await cluster[leader].group.execute(COMMANDS[kind](secret))
    cluster.isolate(leader)
    for secret in secrets(seed + 1):
        cluster[leader].group.feed(COMMANDS[kind](secret))
    await cluster.clock.advance(6)
    await cluster[others(cluster, leader)[0]].group.execute(COMMANDS[kind]("another"))
    cluster.heal()
    await cluster.clock.advance(3)
    for timeline in (cluster.timeline, cluster.timeline.last(4)):
        assert_is_masked(timeline, [*secrets(seed), *secrets(seed + 1)])


@pytest.mark.parametrize("seed", seeds(1))
@virtual
async def test_page_has_no_secret_in_the_messages_of_nodes(seed):
    cluster = Cluster(2, node=Relay)
    for secret in secrets(seed):
        await cluster["a"].request(Register("ann", secret))
    await cluster.clock.advance(1)
    assert_is_masked(cluster.timeline, secrets(seed))


@virtual
async def test_short_secret_and_one_that_equals_a_role_are_masked_only_in_their_commands():
    cluster = Cluster(3)
    await cluster["a"].group.execute_many([Register("ann", "Q7"), Register("bob", "leader"), ("eve", 5)])
    _, data = unpacked(cluster.timeline)
    assert "Q7" not in data and "password='leader'" not in data and "bob leader" not in data
    assert '"leader"' in data and "eve 5" in data


@virtual
async def test_command_that_only_names_a_secret_keeps_its_label():
    cluster = Cluster(3)
    await cluster["a"].group.execute(("forget", "password"))
    assert '["forget password","forget","password"]' in unpacked(cluster.timeline)[1]
