"""What a page shows about a user's machine: the *State* tab, the ring, and the commands and results in the logs."""

import math
import random
import threading
from itertools import count
from types import SimpleNamespace

import pytest

from groupkit import Cluster, ConsensusConfig, KeyValue, Node
from groupkit.pictures.page.json_data import whole_run
from groupkit.timeline.command_labels import command_label, command_texts
from groupkit_widgets.dashboard import clicked_reads, frame_facts, static_image
from groupkit_widgets.dashboard.slow_motion import slow_motion_of
from groupkit_widgets.dashboard.states import observer
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.fake_time import in_wall_time
from tests.helpers import virtual
from tests.page import Page
from tests.seeds import seeds
from tests.timeline.rival_commands import rival_commands
from tests.widgets.dashboard.audience import Audience
from tests.widgets.dashboard.state_pages import Parcels, frame_with_table, rewound, values_by_peer
from tests.widgets.dashboard.viewer import Viewer


class CountedParcels(Parcels):
    shows = ("scans",)

    @property
    def scans(self):
        return sum(len(parcel["route"]) for parcel in self.parcels.values())


class OwnKeyValue(KeyValue):
    """The dashboard does not replay a subclass."""


async def scan(cluster, name, depot):
    await cluster["a"].group.execute(("scan", name, depot))
    await cluster.clock.advance(2)
    return cluster.clock.now - 0.1


@pytest.mark.further(main=1)
@pytest.mark.parametrize("size", [3, 9])
@virtual
async def test_lagging_peer_shows_the_field_that_differs(size):
    cluster = Cluster(size, machine=Parcels, seed=7)
    await scan(cluster, "book", "Bonn")
    late = next(name for name in "bc" if name != cluster.leader())
    cluster.freeze(late)
    await scan(cluster, "book", "Kiel")
    page = Page(frame_with_table(cluster))
    assert page.state["summary"] == f"2 values differ · {late} is behind"
    others = 2 if size == 3 else 1  # Many peers share a column.
    assert [
        [(cell["text"], cell["span"], cell["isMarked"]) for cell in line["cells"]] for line in page.state["lines"]
    ] == [
        [("[Bonn, Kiel] (2)", others, False), ("[Bonn] (1)", 1, True)],
        [("in Kiel", others, False), ("in Bonn", 1, True)],
        [("Oslo", others + 1, False)],
    ]


@pytest.mark.further
@virtual
async def test_past_has_the_displayed_states_and_otherwise_only_shows():
    for machine in (Parcels, CountedParcels):
        cluster = Cluster(3, machine=machine)
        names = [row["name"] for row in frame_with_table(cluster)["state"]["rows"]]
        assert ("scans" in names) == (machine is CountedParcels)
        unseen, seen = await scan(cluster, "book", "Bonn"), await scan(cluster, "book", "Kiel")
        frame_with_table(cluster)
        await scan(cluster, "pen", "Rome")
        assert "in Kiel" in values_by_peer(rewound(cluster, seen)["state"])["b"].values()
        past = rewound(cluster, unseen)
        if machine is Parcels:
            assert past["state"]["summary"] == "The state at this time is unknown." and not past["state"]["lines"]
            assert Page(frame_with_table(cluster)).state["lines"][0]["name"] == "pen.route"
        else:
            assert values_by_peer(past["state"])["b"] == {"scans": "1"} and "only" in past["state"]["note"]
            assert past["inside"]["values"]["b"]["text"] == "1" and "in each peer: scans" in past["inside"]["below"]


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_rewound_table_matches_the_polled_machines_under_random_faults(seed):
    machine = [KeyValue, OwnKeyValue][seed % 2]
    cluster, polls = Cluster(3, machine=machine, seed=seed, config=ConsensusConfig(snapshot_every=9)), []
    cluster.client(every=0.4)
    cluster.random_faults(seed)
    for step in range(12):
        await cluster.clock.advance(2.5017)
        view = cluster.view()["peers"]
        states = {name: dict(peer["machine"]) for name, peer in view.items() if peer["role"] != "down"}
        polls.append((cluster.clock.now, states, machine is KeyValue or step % 2))
        if step % 2:
            frame_with_table(cluster)
    await cluster.clock.advance(1)
    for time, states, is_known in polls:
        shown = values_by_peer(rewound(cluster, time)["state"])
        assert not is_known or shown.keys() == states.keys()
        for name, texts in shown.items():
            assert [texts.get(key) for key in "xyz"] == [states[name].get(key) for key in "xyz"]


@virtual
async def test_nodes_with_equal_dicts_in_different_orders_agree():
    class Gossip(Node):
        shows = ("counts",)
        counts = None

        def on_client_request(self, request, counts):
            self.counts = counts
            self.answer(request)

    cluster = Cluster(3, node=Gossip)
    for peer, counts in zip(cluster, [{"x": 5, "y": 2}, {"x": 1, "y": 2}, {"y": 2, "x": 1}]):
        await peer.request(counts)
    await cluster.clock.advance(1)
    page = Page(frame_with_table(cluster))
    assert page.words["b"] == page.words["c"] and page.words["a"][0]["text"].startswith("counts = {")
    assert not any(Page({**frame_with_table(cluster), "has_state_tab": True}).words.values())
    assert [value["text"] for value in page.inside["values"].values()] == ["5", "1", "1"]
    for layout in (page.state, rewound(cluster, cluster.clock.now - 0.1)["state"]):
        cells = [[(cell["span"], cell["isMarked"]) for cell in line["cells"]] for line in layout["lines"]]
        assert not any(header["note"] for header in layout["headers"])
        assert cells == [[(1, True), (2, False)], [(3, False)]]


@virtual
async def test_large_state_is_read_only_for_an_open_tab_and_within_its_share_of_time(monkeypatch):
    wall = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr(observer, "time", wall)
    monkeypatch.setattr(observer, "cpu_time", count().__next__)  # Each comparison takes a second.
    cluster = Cluster(1, machine=KeyValue)
    await cluster["a"].group.execute(KeyValue.Put("x", tuple(range(600))))
    writer = FrameWriter(cluster, says=False, messages=False)
    cluster.drift("a", 1.01)
    assert writer.full(cluster)["state"]["problem"] == "unread"
    writer.with_state_rows, wall.monotonic = True, lambda: 17
    assert "state" not in writer.delta(cluster)
    wall.monotonic = lambda: 19
    assert writer.delta(cluster)["state"]["rows"] and not observer.samples_of(cluster.recorder)

    wall.monotonic = lambda: 100
    assert "state" not in writer.delta(cluster)
    monkeypatch.setattr(observer, "MAX_ITEMS", 599)
    await cluster["a"].group.execute(KeyValue.Put("y", tuple(range(600))))
    assert writer.delta(cluster)["state"]["problem"] == "large"


@virtual
async def test_widget_sends_rows_only_while_a_page_shows_the_tab():
    cluster = Cluster(1, machine=KeyValue)
    viewer = Viewer(cluster)
    viewer.click("show")
    for is_open in (True, False):
        viewer.click("state_tab", open=is_open)
        viewer.widget._tick()
        assert ("rows" in viewer.sent[-1]["state"]) == is_open
    viewer.widget.close()


@virtual
async def test_logs_and_feed_have_short_commands_and_results_from_their_time_on():
    cluster = Cluster(3, machine=Parcels)
    before = await scan(cluster, "book", "Bonn")
    await cluster["a"].group.execute_many([("scan", "book", "Kiel")] * 2)
    now, term = cluster.clock.now + 1, int(cluster["a"].group.term())
    questions = [[now, 1, term], [before, 2, term], [now, 2, term + 1], [now, 2, term], [now, 3, term]]
    page = Page({**frame_with_table(cluster), "results": questions, "commands": True})
    assert page.results == ["", "", "", "1", "2"]
    assert not any(Page({**whole_run(cluster.timeline), "results": questions}).results)
    assert [command["preferred"] for command in page.commands] == ["scan book Bonn", "scan book Kiel"]
    parts = next(line[-1] for line in page.feed if "is committed" in line[3])
    assert (parts["what"], parts["full"]) == ("“scan book Bonn” is committed", "('scan', 'book', 'Bonn')")


def test_caption_has_the_short_command_and_its_result_and_the_full_command_as_a_tooltip():
    async def main(_):
        cluster = await Audience(3, pace=math.inf, machine=CountedParcels).begin()
        for depot, ending in ("Bonn", "got its result."), ("Kiel", "got the result 1."):
            await scan(cluster, "book", depot)
            frame = frame_facts.status(
                cluster, cluster.view(), broken=False, caption=slow_motion_of(cluster).sentence().text
            )
            assert frame["caption"] == f"“scan book {depot}” is committed. The client at a {ending}"
            assert frame["story"]["commands"] == [repr(("scan", "book", depot))]
            await cluster.clock.advance(6)
        image = static_image.picture(cluster, ("topology",))
        assert image.count(">2</text>") == 3 and ">scans</text>" in image
        await cluster.close()

    in_wall_time(main)


@virtual
async def test_later_fault_removes_the_outcome_of_a_read_from_the_ring():
    cluster, query = Cluster(3, machine=KeyValue), KeyValue.Get("x")
    cluster.isolate("b")
    clicked_reads.show_answer(cluster, "a", query, cluster["a"].group.query(query, "weak"))
    await cluster.clock.advance(1)
    assert clicked_reads.answer_labels(cluster) == {"a": f"read at {cluster.clock.now - 1:.1f} s: x = None"}
    cluster.isolate("a")
    assert not clicked_reads.answer_labels(cluster)


@virtual
async def test_answer_on_the_ring_keeps_its_time_and_value_after_further_writes():
    cluster, query = Cluster(3, machine=KeyValue), KeyValue.Get("x")
    group = cluster["a"].group
    await group.execute(KeyValue.Put("x", 1))
    await cluster.clock.advance(12.2 - cluster.clock.now)
    clicked_reads.show_answer(cluster, "a", query, group.query(query, "weak"))
    for key in "yx":
        await group.execute(KeyValue.Put(key, 2))
        assert clicked_reads.answer_labels(cluster) == {"a": "read at 12.2 s: x = 1"}


def test_similar_commands_in_a_log_keep_the_same_fields():
    plants = [
        ("north", "pumpkin", "Ben"),
        ("west", "tomato", "Ada"),
        ("east", "courgette", "Ada"),
        ("east", "pea", "Cy"),
    ]
    texts = [command_texts(("plant", *fields))._asdict() for fields in plants]
    page = Page({"k": "full", "t": 0, "base": {}, "fitted": [[own, [], 10, texts] for own in texts]})
    assert page.fitted == ["pumpkin", "tomato", "courgette", "pea"]


def test_page_drops_the_same_fields_as_the_kernel():
    draw = random.Random(1)
    cases = [(rival_commands(draw), draw.randint(8, 30)) for _ in range(100)]
    texts = [([command_texts(one)._asdict() for one in rivals], most) for rivals, most in cases]
    page = Page({"k": "full", "t": 0, "base": {}, "fitted": [[rivals[0], rivals, most] for rivals, most in texts]})
    for (rivals, most), label in zip(cases, page.fitted, strict=True):
        expected = command_label(rivals[0], most, rivals)
        assert label == expected or ("…" in label and "…" in expected)


@virtual
async def test_agreement_is_qualified_if_some_attributes_were_not_compared():
    class Guarded(Parcels):
        def __init__(self):
            super().__init__()
            self._seen, self.lock, self._hook = set(), threading.Lock(), print

    for machine, summary, note in [
        (Parcels, "3 peers agree", ""),
        (Guarded, "3 peers agree on the compared values", "Not compared: _seen and lock."),
    ]:
        cluster = Cluster(3, machine=machine)
        earlier = await scan(cluster, "book", "Bonn")
        present = Page(frame_with_table(cluster)).state
        assert (present["summary"], present["note"]) == (summary, note)
        await scan(cluster, "book", "Kiel")
        past = rewound(cluster, earlier + 0.1)["state"]
        assert past["summary"].endswith(summary) and past["note"] == note
