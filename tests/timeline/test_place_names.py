"""Tests that the texts about a run name its places, and that what they say of a place is true.

For generated runs, each phrase with a place is compared with the rows of ``faults()`` in the same interval.
"""

import math
import re

import pytest

from groupkit import Cluster, Counter, fork
from groupkit.cluster.replays.omission_texts import brief_text
from groupkit.pictures.page.json_data import whole_run
from groupkit.sim.place_arguments import PlaceArgument
from groupkit.sim.places import checked_latencies
from groupkit.sim.verbs import links_between
from groupkit.timeline.analysis.fault_calls import fault_calls
from groupkit.timeline.content.bars.bar import DOWN, FAULT, untimed
from groupkit.timeline.content.bars.run_bars import bars_between
from groupkit.timeline.content.findings import Window
from groupkit.timeline.content.findings.actions import experiment_in
from groupkit.timeline.content.headline.actions import actions_text
from groupkit.timeline.content.health import HealthReader
from groupkit.timeline.content.names import sides_label
from groupkit.timeline.place_names import Places
from tests.helpers import virtual
from tests.place_scripts import played, random_script
from tests.seeds import seeds

PLACES = {"east": ["a", "b"], "west": ["c", "d"], "eu": ["e"]}
PLACE = "(east|west|eu)"
END = "(east|west|eu|[a-z])"
VERB_OF = {"killed": "kill", "down": "kill", "frozen": "freeze", "restarted": "restart", "thawed": "thaw"}
STATE = f"({'|'.join(VERB_OF)})"


def feed_of(run):
    return [(time, text) for time, kind, _, text, *_ in whole_run(run)["says"] if kind == "fault"]


def health_of(run):
    reader = HealthReader(run.recorder)
    for row in run.recorder.rows:
        reader.take(row)
    return reader.health()


def actions_of(run, start, end):
    experiment = experiment_in(Window(run, start, end))
    return actions_text(run, experiment.actions) if experiment else ""


def texts_of(run):
    """Yields (start, end, text) for the texts about a run, each with the interval that it describes."""
    for outage in [*run.outages().itertuples(), *run.outages(clients=True).itertuples()]:
        yield outage.start, outage.end, outage.why
    for _, outage in run.outages().iterrows():
        yield outage.start - 5, outage.end, " ".join(str(run.explain(outage)).split())
    for bar in bars_between(run, 0, run.end, DOWN, FAULT):
        if bar.duration:
            yield from ((bar.start + 1e-3, bar.start + 1e-3, label) for label in bar.labels)
    yield from ((time, time, text) for time, text in feed_of(run))
    for time in run.faults().time.unique():
        yield time - 0.1, time + 0.1, actions_of(run, time - 0.1, time + 0.1)
        yield from ((time, time, text) for text, _ in health_of(run.until(time + 0.1)).phrases)


def false_claims(text, rows, members):
    """Yields the phrases of a text that the ``rows`` of ``faults()`` from its interval do not support."""
    stopped = [
        *re.findall(f"all peers in {PLACE} (?:were )?{STATE}", text),
        *re.findall(rf"\b{PLACE} (?:\([a-z, ]+\) |is )?{STATE}", text),
        *re.findall(rf"\({PLACE}\) (?:was |is )?{STATE}", text),
        *((place, state) for state, place in re.findall(f"{STATE},? (?:along )?with the rest of {PLACE}", text)),
    ]
    for place, state in stopped:
        verbs = {VERB_OF[state], {"restarted": "kill", "thawed": "freeze"}.get(state)}
        if not set(rows[rows.verb.isin(verbs)].peer) >= set(members[place]):
            yield place, state
    for place in re.findall(f"{PLACE} (?:was |partly )?isolated", text) + re.findall(f"isolation of {PLACE}", text):
        if rows.query("verb == 'isolate' and place == @place").empty:
            yield place, "isolated"
    cuts = {(end, row.args) for row in rows[rows.verb == "cut"].itertuples() for end in (row.peer, row.place)}
    for pattern, option in (f"between {END} and {END} (?:were|are) cut", ""), (f"{END}→{END} cut", ", 'one way'"):
        for a, b in re.findall(rf"\b{pattern}", text):
            if len(a + b) > 2 and (a, f"{b!r}{option}") not in cuts:
                yield a, b, "cut"


@pytest.mark.slow(ci=14)
@pytest.mark.parametrize("seed", seeds(42))
@virtual
async def test_each_phrase_about_a_place_agrees_with_the_dataframes(seed):
    places, calls = random_script(seed)
    cluster = await played(places, [[call] for call in calls], client_peer="west")
    run, faults = cluster.timeline, cluster.timeline.faults()
    added_at = next(iter(faults.query("verb == 'add_peer'").time), math.inf)
    for start, end, text in texts_of(run):
        rows = faults[(faults.start <= end + 1e-5) & (faults.end >= start - 1e-5)]
        members = cluster.places if start > added_at else places
        assert not list(false_claims(text, rows, members)), (start, end, text)

    feed = feed_of(run)
    for row in faults.query("verb in ['isolate', 'cut', 'heal']").itertuples():
        assert any(row.place in text for time, text in feed if time == pytest.approx(row.time))


@pytest.mark.slow(ci=14)
@pytest.mark.parametrize("seed", seeds(42))
@virtual
async def test_links_that_a_label_names_by_place_are_those_that_have_the_setting(seed):
    places, calls = random_script(seed, adds_peer=False)
    run = (await played(places, [[call] for call in calls])).timeline
    for bar in bars_between(run, 0, run.end, FAULT):
        if bar.setting and bar.scope:
            names = [set(places.get(name, [name])) for name in re.findall(rf"\b{END}\b", bar.name)]
            others = names if " between " in bar.name else [{peer for own in places.values() for peer in own}]
            links = {"–".join(sorted(a + b)) for one in names for other in others for a in one for b in other - one}
            assert links == set(bar.members), bar.name


async def with_faults(fault, repair):
    """Returns a run whose leader a, in east, meets the ``fault`` from 1 s to 6 s."""
    cluster = Cluster(5, places=PLACES, machine=Counter, seed=1)
    cluster.timeout_now("a")
    for time, calls in (1, fault), (6, repair):
        await cluster.clock.advance(time - cluster.clock.now)
        calls(cluster)
    await cluster.clock.advance(1)
    return cluster.timeline


CASES = {
    "kill": (
        lambda cluster: cluster.kill("east"),
        lambda cluster: cluster.restart("east", wipe=True),
        {
            "why": "the leader a was killed with the rest of east",
            "card": "The leader a was killed, along with the rest of east.",
            "label": "east (a, b) down",
            "health": "east is down",
            "fault": "all peers in east killed",
            "feed": ["all peers in east were killed", "all peers in east were restarted with empty disks"],
            "fork": "the kill of east",
        },
    ),
    "isolate": (
        lambda cluster: cluster.isolate("east"),
        lambda cluster: cluster.heal("east"),
        {
            "why": "east was isolated",
            "card": "east was isolated. The leader a",
            "label": "east isolated",
            "health": "east is cut off",
            "fault": "place east isolated",
            "repair": "place east reconnected",
            "feed": ["east was isolated", "the links into and out of east were healed"],
            "fork": "the isolation of east",
        },
    ),
    "freeze": (
        lambda cluster: cluster.freeze("east", "eu", "c"),
        lambda cluster: cluster.thaw("eu"),
        {
            "why": "c, e (eu) and all peers in east were frozen",
            "card": "along with the rest of east and c and e (eu).",
            "label": "east, c frozen",
            "health": "east, c and e (eu) are frozen",
            "fault": "peer c and all peers in east and eu frozen",
            "repair": "peer e (eu) thawed",
            "feed": ["all peers in east were frozen", "e (eu) was frozen", "c was frozen", "e (eu) was thawed"],
            "fork": "the freeze of east, c and e (eu)",
        },
    ),
    "partition": (
        lambda cluster: cluster.partition("east", "west"),
        lambda cluster: cluster.heal(),
        {
            "why": "the network was split into east | west | eu",
            "card": "partition into east | west | eu: 1.00–6.00 s",
            "label": "split east | west | eu",
            "health": "split east | west | eu",
            "fault": "network split into east | west | eu",
            "feed": ["the network was split: east | west | eu", "all links were healed"],
            "fork": "the partition of east | west | eu",
        },
    ),
    "cut": (
        lambda cluster: (cluster.cut("east", "west", one_way=True), cluster.cut("a", "e")),
        lambda cluster: (cluster.heal("west", "east"), cluster.heal("a", "e")),
        {
            "why": "the links from east to west were cut and the link a–e was cut",
            "card": "The links from east to west were cut and the link a–e was cut.",
            "label": "east→west cut",
            "health": "links from east to west are cut",
            "fault": "links east→west cut and link a–e cut",
            "repair": "links east→west healed and link a–e healed",
            "fork": "the cut",
        },
    ),
    "loss": (
        lambda cluster: cluster.set_loss(1, "east"),
        lambda cluster: cluster.set_loss(0, "east"),
        {
            "why": "messages were lost at east",
            "card": "There was 100% packet loss on the links into and out of east.",
            "label": "100 % packet loss at east",
            "health": "links at east are lossy",
            "fault": "100 % packet loss at east",
            "feed": [f"packet loss on the links into and out of east became {value} %" for value in (100, 0)],
            "fork": "the packet loss of east",
        },
    ),
    "latency": (
        lambda cluster: cluster.set_latency(0.2, between=("west", "east")),
        lambda cluster: cluster.set_latency(None, between=("west", "east")),
        {
            "label": "200 ms latency between east and west",
            "health": "links between east and west are slow",
            "feed": [f"latency on the links between east and west {how}" for how in ("became 200 ms", "was restored")],
            "fork": "the latency of west–east",
        },
    ),
}


@pytest.mark.further(main=3)
@pytest.mark.parametrize("name", CASES)
@virtual
async def test_each_kind_of_text_names_the_place(name):
    fault, repair, expected = CASES[name]
    run = await with_faults(fault, repair)
    found = {
        "why": run.outages().why.tolist(),
        "card": " ".join(str(run.explain(at=1.5)).split()),
        "label": [bar.name for bar in bars_between(run, 0, run.end, DOWN, FAULT)],
        "health": [text for text, _ in health_of(run.until(5)).phrases],
        "fault": [actions_of(run, 0.5, 2)],
        "repair": [actions_of(run, 5, 7)],
        "feed": [[text for time, text in feed_of(run) if time > 0]],
        "fork": [brief_text([row for row in fault_calls(run) if row.start == 1])],
    }
    for kind, text in expected.items():
        assert text in found[kind], kind
    assert health_of(run.until(5)).isolated == (name == "isolate")


@virtual
async def test_fork_names_each_place_once():
    run = await with_faults(lambda cluster: cluster.kill("east", "c"), lambda cluster: cluster.set_loss(0.5, "west"))
    origin = fork(run, without=run.faults().query("time > 0")).timeline.origin
    assert "without the kill of east at 1 s, the kill of c at 1 s, the set_loss of west at 6 s." in origin


@virtual
async def test_healing_one_of_two_isolated_places_says_which_links_stay_cut():
    run = await with_faults(
        lambda cluster: [cluster.isolate(place) for place in ("east", "west")],
        lambda cluster: (cluster.heal("east"), cluster.heal("c", "e")),
    )
    assert run.events().text.str.startswith("the links into and out of east were healed, except those of west").any()
    names = [(bar.name, bar.lasts) for bar in bars_between(run, 0, run.end, FAULT)]
    assert sorted(names) == [("east isolated", False), ("west isolated", False), ("west partly isolated", True)]


@pytest.mark.parametrize(
    "change",
    [
        lambda cluster: cluster.add_peer(place="west"),
        lambda cluster: cluster.add_peer(place="east"),
        lambda cluster: cluster.heal("a", "e"),
    ],
)
@virtual
async def test_place_is_only_partly_isolated_once_one_of_its_links_works(change):
    cluster = Cluster(places=PLACES, leader="c")
    cluster.at(1, "isolate", "east")
    cluster.at(2, change)
    cluster.at(3, "kill", "c", "d", "e")
    await cluster.clock.advance(4)
    run = cluster.timeline
    assert [bar.name for bar in bars_between(run, 0, run.end, FAULT) if bar.lasts] == ["east partly isolated"]
    assert run.outages().why.iloc[-1].endswith("while east was partly isolated")
    assert "east" not in " ".join(text for text, _ in health_of(run.until(2.5)).phrases)


@pytest.mark.parametrize("one_way", [False, True])
@virtual
async def test_cut_between_places_is_partial_only_if_one_of_them_gets_a_new_peer(one_way):
    for place, is_partial in ("eu", False), ("west", True):
        cluster = Cluster(places=PLACES)
        cluster.cut("east", "west", one_way=one_way)
        cluster.at(1, "add_peer", place=place)
        await cluster.clock.advance(1.5)
        [bar] = [bar for bar in bars_between(cluster.timeline, 0, 1.5, FAULT) if bar.lasts]
        assert bar.is_partly_healed == is_partial


@pytest.mark.parametrize(("verb", "state"), [("kill", "down"), ("freeze", "frozen")])
@virtual
async def test_outage_of_a_client_names_its_place(verb, state):
    run = await with_faults(lambda cluster: (cluster.client(peer="west"), getattr(cluster, verb)("west")), id)
    assert run.outages(clients=True).why.tolist() == [f"c was {state} with the rest of west"]


@virtual
async def test_place_is_not_called_down_once_it_has_a_new_peer_that_is_up():
    run = await with_faults(lambda cluster: cluster.kill("west"), lambda cluster: cluster.add_peer("f", place="west"))
    assert "c and d are down" in health_of(run).rests[0] and "west is down" in health_of(run.until(5)).rests[0]
    assert (1, "all peers in west were killed") in feed_of(run)
    assert "west" not in actions_of(run, 0.5, 7)


@pytest.mark.parametrize(
    ("ends", "expected"),
    [
        ([("ab", "cdef")], "at east"),
        ([("ab", "cdef"), ("cd", "ef")], "at east and west"),
        ([("ab", "e")], "between east and eu"),
        ([("cd", "a")], "between west and a"),
        ([("ab", "cde")], None),
        ([("ab", "cdef"), ("c", "d")], None),
        ([("e", "a")], None),
    ],
)
def test_links_are_named_by_place_only_if_the_name_covers_exactly_these_links(ends, expected):
    places = Places(checked_latencies(0.01, PlaceArgument(PLACES), "abcdef"), "abcdef")
    scope = places.scope_of({pair for one, other in ends for pair in links_between(one, other)})
    assert (scope and scope.where()) == expected


@virtual
async def test_why_does_not_blame_a_whole_place_that_has_gained_a_peer_since_its_fault():
    def add_and_kill(cluster):
        cluster.add_peer("f", place="west")
        cluster.kill("b")

    run = await with_faults(lambda cluster: cluster.kill("west"), add_and_kill)
    assert run.outages().why.tolist() == ["b was killed while c and d were down"]


@virtual
async def test_health_line_lists_the_remaining_links_of_a_cut_that_was_partly_healed():
    run = await with_faults(
        lambda cluster: cluster.cut("east", "west"), lambda cluster: (cluster.heal("a", "west"), cluster.cut("c", "d"))
    )
    assert [text for text, kind in health_of(run).phrases if kind == "fault"] == ["3 links are cut"]


def test_too_many_places_are_not_listed():
    peers = "abcdefghi"
    places = Places(checked_latencies(0.01, PlaceArgument({peer.upper(): [peer] for peer in peers}), peers), peers)
    assert places.sides_text(["abcd", "efgh"]) == "A B C D | E F G H"
    assert places.sides_text(["abcd", "efghi"]) == "a b c d | e f g h i"
    assert sides_label(["abcd", "efghi"], places) == "a–d | e–i"
    assert places.names("abcd") == ["a (A)", "b (B)", "c (C)", "d (D)"]
    assert places.names("abcde") == ["5 peers"] and places.names("abcde", most=5) == list("abcde")


@virtual
async def test_card_and_why_name_the_places_of_earlier_faults_and_of_the_repair():
    def isolate_both(cluster):
        cluster.isolate("west")
        cluster.at(1, "isolate", "east")

    run = await with_faults(isolate_both, lambda cluster: cluster.heal("east"))
    assert run.outages().why.tolist() == ["east was isolated while west was isolated"]
    assert "At 6.00 s, the isolation of east ended." in " ".join(str(run.explain()).split())


@virtual
async def test_labels_of_the_only_peer_of_a_place_keep_its_name():
    run = await with_faults(lambda cluster: cluster.kill("eu"), id)
    [bar] = bars_between(run, 0, run.end, DOWN)
    assert (untimed(bar.labels), bar.place_label) == (["eu (e) down", "e down", "down"], "e (eu)")


def test_links_between_all_places_are_not_named_after_one_of_them():
    places = Places(checked_latencies(0.01, PlaceArgument(PLACES), "abcde"), "abcde")
    assert (
        places.scope_of({*places.directions(("east",)), *places.directions(("west",))}).where()
        == "between east, west and eu"
    )
    assert places.scope_of({*places.directions(("east",)), ("c", "e")}) is None
    assert places.sides_text(["a", "bcde"]) == "a | b c d e"
