"""Tests ``peer.request(client=...)``, including the run in format 14 that ``write_named_clients.py`` has stored.

The expected values follow from the requests in that script's ``scenario``. ``shared-key-2.4.0.jsonl`` is the run of
``with_one_default_key_for_two_clients``, as version 2.4.0 saved it.
"""

import json
from pathlib import Path

import pytest

from groupkit import Cluster, Timeline, fork, replay
from groupkit.cluster.as_python import as_python
from tests.data.write_named_clients import Tally, scenario
from tests.helpers import virtual

STORED = Path(__file__).parents[1] / "data" / "format-14" / "clients.jsonl.gz"
TRIES = {"ann/1": 2, "bob/1": 1, "bob/4": 1}


@virtual
async def test_each_client_has_its_own_keys_and_its_name_in_the_history():
    cluster = await scenario()
    assert cluster["a"].node.tries == TRIES
    assert [(one.client, one.input) for one in cluster.history()] == [("ann", "x"), ("bob", "x"), ("bob", "ignore")]
    assert [one.client for one in cluster.history(failed=True) if one.input == "y"] == ["ann"]


@virtual
async def test_explicit_key_is_not_a_retry_of_the_same_clients_generated_key():
    cluster = Cluster(1, node=Tally)
    await cluster["a"].request("x", client="ann")
    await cluster["a"].request("x", key=1, client="ann")
    await cluster["a"].request("x", key=1, client="bob")
    assert cluster["a"].node.tries == {"ann/1": 1, "ann (own key)/1": 1, "bob/1": 1}
    assert [one.client for one in cluster.history()] == ["ann", "ann", "bob"]


async def with_one_default_key_for_two_clients():
    cluster = Cluster(1, node=Tally)
    for client, key in [("ann", 3), ("ann", 4), ("ann", None), ("bob", None), ("ann", 5), ("bob", 5)]:
        await cluster["a"].request("x", client=client, key=key)
    return cluster


@virtual
async def test_generated_key_is_remembered_for_each_client_that_has_received_it():
    cluster = await with_one_default_key_for_two_clients()
    names = ["ann/3", "ann/4", "ann/5", "bob/5", "ann (own key)/5", "bob (own key)/5"]
    assert cluster["a"].node.tries == dict.fromkeys(names, 1)


@virtual
async def test_run_of_2_4_replays_although_it_took_a_new_request_for_a_retry():
    replayed = replay(Timeline.load(STORED.parents[1] / "shared-key-2.4.0.jsonl"), node=Tally)
    assert replayed["a"].node.tries == {"ann/3": 1, "ann/4": 1, "ann/5": 2, "bob/5": 1, "bob (own key)/5": 1}


@pytest.mark.parametrize(("client", "error"), [(1, TypeError), ("", ValueError)])
@virtual
async def test_client_that_is_not_a_name_is_refused_before_anything_is_recorded(client, error):
    cluster = Cluster(1, node=Tally)
    with pytest.raises(error, match=f"client must be a name such as 'ann', not {client!r}"):
        cluster["a"].request("x", client=client)
    assert not cluster.recorder.inputs


@virtual
async def test_stored_run_replays_and_forks_with_its_clients_and_timeouts():
    stored = Timeline.load(STORED)
    replayed = replay(stored, node=Tally)
    assert replayed.timeline.digest() == stored.digest()
    assert replayed["a"].node.tries == TRIES
    assert [verb for _, _, verb, *_ in replayed.recorder.inputs].count("give_up") == 1

    without_crash = fork(stored, at=0, node=Tally, without="all")
    await without_crash.clock.advance(2)
    assert without_crash["b"].node.tries == {"ann/2": 1}


@pytest.mark.parametrize(("client", "is_down", "version"), [(None, False, 9), ("ann", False, 14), ("ann", True, 14)])
@virtual
async def test_only_a_named_client_needs_format_14(client, is_down, version, tmp_path):
    cluster = Cluster(1, node=Tally)
    if is_down:
        cluster.kill("a")
    cluster["a"].request("x", timeout=1, key=1, client=client)
    cluster.timeline.save(tmp_path / "run.jsonl")
    header, *_ = (tmp_path / "run.jsonl").read_text(encoding="utf-8").splitlines()
    assert json.loads(header)["version"] == version


def test_request_as_python_omits_the_arguments_that_are_none():
    assert as_python("request", "a", "x", None, 2.0) == "cluster['a'].request('x', timeout=2.0)"
    assert as_python("request", "a", "x", 0, None, "ann") == "cluster['a'].request('x', key=0, client='ann')"
