"""Tests that widgets show only the attributes that a user's own ``Node`` classes have.

Most tests use a minimal commit protocol or ``textbook.Raft``. The expected texts are written by hand.
"""

import asyncio
import json
import math
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, Counter, Node, run, textbook
from groupkit_widgets import Dashboard, Replay
from groupkit_widgets.dashboard import answers, static_image
from groupkit_widgets.dashboard.updates import FrameWriter


class Coordinator(Node):
    durable = shows = "decision"

    def __init__(self):
        self.decision = None

    def on_client_request(self, request, value):
        print("I ask", *self.others)
        self.broadcast("prepare")

    def on_vote(self, sender, yes):
        self.decision = "commit"


class Worker(Node):
    shows = ("role", "state", "seen")

    def __init__(self):
        self.role, self.state, self.seen = "worker", "working", set()

    def on_prepare(self, sender):
        self.state = "prepared"
        self.seen.add(sender)
        self.send(sender, "vote", yes=True)


def commit_cluster(**options):
    return Cluster({"boss": Coordinator, "a": Worker, "b": Worker}, seed=1, **options)


def full_update(cluster):
    writer = FrameWriter(cluster, says=True, messages=True)
    frame = writer.full(cluster)
    json.dumps(frame, allow_nan=False)
    return writer, frame


def test_updates_for_a_custom_protocol_contain_its_shown_attributes_and_no_raft_fields():
    async def main():
        cluster = commit_cluster()
        writer, frame = full_update(cluster)
        assert frame["meta"]["has"] == ["role"] and not frame["meta"]["config"]
        assert not {"committed", "entries"} & frame["base"]["a"].keys() and frame["base"]["a"]["term"] is None
        values = {row[2]: row[3] for row in frame["rows"] if row[1] == "values"}
        assert values == {"a": [["role", "worker"], ["state", "working"], ["seen", "{}"]],
                          "b": [["role", "worker"], ["state", "working"], ["seen", "{}"]],
                          "boss": [["decision", "–"]]}  # fmt: skip
        assert [row[3] for row in frame["says"]] == ["a is worker", "b is worker"]
        cluster["boss"].request("pay")
        await cluster.when().holds(lambda nodes: nodes["boss"].decision == "commit")
        cluster.kill("boss")
        news = writer.delta(cluster)
        json.dumps(news, allow_nan=False)
        assert [row[3] for row in news["says"]] == [
            "a client asks boss: pay", "boss prints: I ask a b", "b: state = prepared, seen = {boss}",
            "a: state = prepared, seen = {boss}", "boss: decision = commit", "boss was killed",
            "boss does not answer a client: boss was killed",
        ]  # fmt: skip
        vote = next(message for message in news["msgs"] if message[5] == "vote")
        assert vote[6:9] == [None, True, 0], "no term, a yes, no log entries"
        assert sorted(map(str, full_update(cluster)[1]["says"])) == sorted(map(str, frame["says"] + news["says"]))

    run(main)


def test_updates_for_textbook_raft_include_role_term_leader_log_and_commit_index():
    async def main():
        cluster = Cluster(3, node=textbook.Raft, seed=1)
        _, frame = full_update(cluster)
        assert frame["meta"]["has"] == ["role", "term", "leader", "log", "committed"]
        assert frame["base"]["a"]["committed"] == frame["base"]["a"]["last"] == 0

    run(main)


@pytest.mark.parametrize(
    "attributes", [{"log": ["text"]}, {"log": {}, "term": 1}, {"committed": False}, {"committed": {"a"}}, {"leader": 5}]
)
def test_node_attributes_with_raft_names_but_other_types_do_not_enable_raft_panels(attributes):
    class Odd(Node):
        def __init__(self):
            self.__dict__.update(attributes)

    async def main():
        _, frame = full_update(Cluster(2, node=Odd))
        assert not {"log", "committed", "leader"} & set(frame["meta"]["has"])

    run(main)


def test_message_details_show_the_fields_of_a_custom_message_with_a_built_in_name():
    class Forwards(Node):
        def on_start(self):
            self.broadcast("forward", way=[1, 2])

        def on_forward(self, sender, way):
            pass

    async def main():
        cluster = Cluster(2, node=Forwards, seed=1)
        first = next(iter(cluster.in_flight()))
        assert answers.message(cluster, first.number)["lines"] == ["way=[1, 2]"]

    run(main)


def test_static_image_and_text_of_a_custom_protocol_show_its_attributes():
    async def main():
        cluster = commit_cluster()
        cluster["boss"].request("pay")
        await cluster.when().holds(lambda nodes: nodes["a"].state == "prepared")
        cluster.kill("b")
        assert static_image.text(cluster).split("\n")[1:4] == [
            "  a: worker, state prepared, seen {boss}", "  b: down", "  boss: up, decision –",
        ]  # fmt: skip
        texts = [one.text for one in ElementTree.fromstring(static_image.picture(cluster, Dashboard.parts)).iter()]
        assert {"worker", "prepared", "Messages"} <= set(texts)
        for widget in (Dashboard(cluster), Replay(cluster.timeline)):
            data, _ = widget._repr_mimebundle_()
            assert "<svg" in data["image/svg+xml"]

    run(main)


def test_cluster_html_is_a_table_of_the_shown_attributes_of_its_nodes():
    async def main():
        cluster = commit_cluster()
        cluster.kill("b")
        text = ElementTree.fromstring(cluster._repr_html_())
        rows = [[cell.text or "" for cell in row] for row in text.iter("tr")]
        assert rows == [
            ["peer", "class", "online", "role", "state", "seen", "decision"],
            ["a", "Worker", "yes", "worker", "working", "{}", ""],
            ["b", "Worker", "no", "", "", "", ""],
            ["boss", "Coordinator", "yes", "", "", "", "–"],
        ]

    run(main)


def test_dashboard_offers_writes_for_a_counter_but_not_for_a_custom_commit_protocol():
    async def main():
        for cluster, writes in ((Cluster(3, machine=Counter), True), (commit_cluster(), False)):
            widget = Dashboard(cluster)
            sent = []
            widget.send = sent.append
            widget._restart_picture()
            assert sent[0]["meta"]["writes"] is writes

    run(main)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(3))
def test_timer_arcs_of_textbook_raft_predict_the_next_candidate(seed):
    async def main():
        async with Cluster(5, node=textbook.Raft, seed=seed, pace=math.inf) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster.clock.sleep(1)
            cluster.kill(leader)
            await cluster.clock.sleep(0.05)
            arcs = {peer: arc for _, kind, peer, arc, *_ in full_update(cluster)[1]["rows"] if kind == "timer"}
            assert arcs.keys() == set("abcde") - {leader} and {longest for _, _, longest in arcs.values()} == {0.3}
            due, first = min((due, peer) for peer, (_, due, _) in arcs.items())
            for seconds, role in [(due - cluster.clock.now - 0.0002, "follower"), (0.0004, "candidate")]:
                await cluster.clock.advance(seconds)
                assert cluster[first].node.role == role

    asyncio.run(main())
