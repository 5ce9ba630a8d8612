"""Tests latency tables with numbered sites, and the advice for tables that are not square.

The tables are generated from a known latency for each pair of sites. The advice is tested by running its code.
"""

import re
from io import StringIO
from itertools import combinations, permutations
from operator import gt, lt, ne
from random import Random

import pandas as pd
import pytest

from benchmarks.latency_tables import seconds_to_refuse
from groupkit import Cluster
from groupkit.sim.links import DEFAULT_LATENCY
from tests.cluster.built_latencies import latencies_of
from tests.helpers import virtual

pytestmark = pytest.mark.further

PEERS = list("abcd")
SITES = [[0, 1, 2, 3], [1, 2, 3, 4], [10, 20, 30, 40], ["east", "west", "US north", "asia"]]


def random_table(random, sites):
    frame = pd.DataFrame(0.0, sites, sites)
    for a, b in combinations(sites, 2):
        frame.loc[a, b] = frame.loc[b, a] = random.randint(1, 99) / 1000
    return frame


def random_places(random, sites):
    """Returns the site of each peer, and the argument ``places``."""
    site_of = dict(zip(PEERS, random.sample(sites, 3) + random.sample(sites, 1)))
    spell = random.choice([str, lambda site: site])
    return site_of, {spell(site): [peer for peer in PEERS if site_of[peer] == site] for site in site_of.values()}


def assert_follows(table, site_of, frame, places):
    latencies = latencies_of(frame, places, PEERS)
    for a, b in permutations(PEERS, 2):
        seconds = table.loc[site_of[a], site_of[b]]
        assert latencies.between(a, b) == ((seconds, seconds) if seconds else DEFAULT_LATENCY), frame


def notes_for(frame, places):
    with pytest.raises((TypeError, ValueError)) as refusal:
        latencies_of(frame, places, PEERS)
    return getattr(refusal.value, "__notes__", [])


def advised_code(frame, places):
    (note,) = notes_for(frame, places)
    return re.search(r"(?:pass|with) ((?:frame|pd)\..*\))\.", note)[1]


@pytest.mark.parametrize("sites", SITES[:3])
def test_places_that_are_named_after_the_numbers_of_a_table_decide_the_latencies(sites):
    for seed in range(12):
        random = Random(seed)
        table, (site_of, places) = random_table(random, sites), random_places(random, sites)
        frame = table if seed % 2 else table.loc[random.sample(sites, 4), random.sample(sites, 4)]
        if seed % 3:
            frame = pd.read_csv(StringIO(frame.to_csv() + ",,,,\n" * (seed % 3 - 1)), index_col=0)
        elif list(frame.index) == list(frame.columns) == [0, 1, 2, 3]:  # Without labels, it would follow the peers.
            frame = frame.rename(index=str, columns=str)
        assert_follows(table, site_of, frame, places)


@pytest.mark.parametrize("places", [None, {"east": ["a", "b"]}, {"3": ["a"], "4": ["b"]}, {"0": ["b"], "x": ["a"]}])
def test_table_without_labels_follows_the_peers_if_the_places_have_other_names(places):
    table = random_table(Random(1), SITES[0])
    assert_follows(table, dict(zip(PEERS, range(4))), table, places)


@virtual
async def test_table_without_labels_follows_the_peers_with_a_hint_if_only_some_of_its_numbers_are_places(caplog):
    table, places = random_table(Random(1), SITES[0]), {"1": ["a", "b"], "2": ["c", "d"]}
    assert_follows(table, dict(zip(PEERS, range(4))), table, places)
    Cluster(4, latency=table).close()
    assert not caplog.messages
    Cluster(4, latency=table, places=places).close()
    (advice,) = caplog.messages
    labelled = eval(re.search("`latency=(.*)`", advice)[1], {"frame": table})
    assert_follows(table, dict(zip(PEERS, [1, 1, 2, 2])), labelled, places)


def test_table_without_labels_follows_the_places_if_all_of_its_numbers_are_places():
    table, site_of = random_table(Random(1), SITES[0]), dict(zip(PEERS, [2, 0, 3, 1]))
    assert_follows(table, site_of, table, {str(site): [peer] for peer, site in site_of.items()})


def test_table_without_labels_follows_the_order_of_peers_whose_names_are_digits():
    table = random_table(Random(1), [0, 1, 2])
    assert latencies_of(table, None, ["2", "0", "1"]).between("2", "0")[0] == table.loc[0, 1]


@pytest.mark.parametrize("options", [{}, {"header": None}, {"header": None, "index_col": 0}])
def test_positions_in_a_file_are_not_taken_for_its_numbered_sites(options):
    frame = pd.read_csv(StringIO(",2,0,1,3\n2,,,,\n0,,,,\n1,,,,\n3,,,,\n"), **options)
    with pytest.raises((TypeError, ValueError)):
        latencies_of(frame, {"1": ["a"], "2": ["b"]}, PEERS)


@virtual
async def test_place_that_is_passed_as_an_integer_is_named_by_its_digits():
    async with Cluster(2, places={1: ["a"], 0: ["b"]}, latency={(0, 1): 0.04}) as cluster:
        cluster.add_peer("c", place=0)
        assert cluster.link("a", "c").latency == cluster.link("a", "b").latency == (0.04, 0.04)
        assert list(cluster.recorder.meta["places"]) == ["1", "0"]
    with pytest.raises(ValueError, match=r"the name of a place must have .* not True"):
        Cluster(2, places={True: ["a"]})


@pytest.mark.parametrize("sites", SITES[:2])
def test_numbers_that_match_no_places_get_a_note_about_both_meanings(sites):
    table = random_table(Random(1), sites)
    frame = pd.read_csv(StringIO(table.to_csv()), index_col=0)
    assert "name the places after them" in notes_for(frame, None)[0]
    assert_follows(table, dict(zip(PEERS, sites)), eval(advised_code(frame, None)), None)


def test_numbered_table_that_lacks_a_place_is_refused():
    places = {"0": ["a"], "1": ["b"], "2": ["c"]}
    assert "name the places after them" in notes_for(random_table(Random(1), [0, 1]), places)[0]


def test_error_about_the_values_of_a_numbered_table_has_no_note_about_its_labels():
    frame = random_table(Random(1), SITES[0])
    frame.loc[0, 1] = 0.5
    assert notes_for(frame, None) == notes_for(frame, {"0": ["a"], "1": ["b"]}) == []


@pytest.mark.parametrize("sites", SITES)
def test_advice_for_a_table_with_one_row_per_link_works(sites):
    for seed in range(12):
        random = Random(seed)
        table, (site_of, places) = random_table(random, sites), random_places(random, sites)
        links = [random.sample(pair, 2) for pair in random.choice([combinations, permutations])(sites, 2)]
        if seed % 4 == 0:  # One site is linked only to one other.
            links = [link for link in links if sites[3] not in link or sites[0] in link]
            table.loc[sites[3], sites[1:]] = table.loc[sites[1:], sites[3]] = 0
        rows = pd.DataFrame([(a, b, table.loc[a, b]) for a, b in links], columns=["from", "to", "seconds"])
        frame = pd.read_csv(StringIO(rows.to_csv(index=seed % 3 == 0)), index_col=random.choice([None, 0]))
        assert_follows(table, site_of, eval(advised_code(frame, places)), places)


@pytest.mark.parametrize("sites", SITES)
@pytest.mark.parametrize("title", ["Latencies\n", "Latencies\n\n", "Latencies,,,,\n", "Latencies,,,,\nMay,,,,\n,,,,\n"])
def test_advice_for_a_table_with_a_title_works(tmp_path, sites, title):
    path = tmp_path / "latencies.csv"
    # pandas itself rejects index_col if the title has fewer cells than the other rows.
    for seed, options in enumerate([{}, {"index_col": 0} if "," in title else {}]):
        random = Random(seed)
        table, (site_of, places) = random_table(random, sites), random_places(random, sites)
        path.write_text(title + table.to_csv(index_label=["", "site"][seed]), encoding="utf-8")
        assert_follows(table, site_of, eval(advised_code(pd.read_csv(path, **options), places)), places)


def test_advice_works_if_the_sites_in_the_first_column_look_like_an_index():
    frame = pd.DataFrame({"from": [0, 1, 2], "to": [1, 2, 0], "seconds": [0.04, 0.05, 0.06]})
    places = {"0": ["a"], "1": ["b"], "2": ["c"]}
    assert latencies_of(eval(advised_code(frame, places)), places, PEERS).between("a", "c") == (0.06, 0.06)


def test_table_with_a_single_column_of_places_gets_no_advice_about_its_layout():
    frame = pd.DataFrame({"site": ["east", "west"], "seconds": [0.04, 0.05]})
    with pytest.raises(ValueError, match="must appear exactly once in both") as refusal:
        latencies_of(frame, {"east": ["a"], "west": ["b"]}, PEERS)
    assert not hasattr(refusal.value, "__notes__")


def test_integers_in_the_key_of_a_dict_are_refused_unless_they_are_places():
    with pytest.raises(TypeError, match=r"each key of latency must be a pair .* not \(0, 5\)"):
        latencies_of({(0, 5): 0.04}, {"0": ["a"], "1": ["b"]}, PEERS)


@pytest.mark.parametrize(("sites", "peers"), [([2, 0, 3, 1], 4), ([2, 0], 2)])
@virtual
async def test_table_without_labels_that_is_read_by_place_gets_one_hint_whose_code_ends_it(caplog, sites, peers):
    table, places = random_table(Random(1), SITES[0]), {site: [peer] for peer, site in zip(PEERS, sites)}
    Cluster(peers, latency=table, places=places).close()
    (advice,) = caplog.messages
    assert "taken to be the places" in advice
    labelled = eval(re.search("`latency=(.*)`", advice)[1], {"frame": table})
    async with Cluster(peers, latency=labelled, places=places) as cluster:
        assert cluster.link("a", "b").latency[0] == table.loc[2, 0] and caplog.messages == [advice]


@pytest.mark.parametrize("diagonal", [0, "0", "-", None, pd.Timedelta(0)], ids=repr)
def test_matrix_whose_rows_and_columns_are_numbered_differently_is_refused_with_advice_that_works(diagonal):
    for seed in range(12):
        random = Random(seed)
        rows, columns = random.sample(SITES[:2], 2)
        table, (site_of, places) = random_table(random, rows), random_places(random, rows)
        kept = random.choice([ne, gt, lt])  # the whole matrix, or one triangle
        cells = [[table.loc[a, b] if kept(a, b) else diagonal for b in rows] for a in rows]
        frame = pd.DataFrame(cells, rows, list(map(random.choice([int, str]), columns)), dtype=object)
        relabelled = eval(advised_code(frame, places)).rename(index=str, columns=str)
        assert_follows(table, site_of, relabelled, places)


@pytest.mark.parametrize("axis", ["index", "columns"])
def test_shifted_matrix_of_pings_is_refused_unless_it_is_read_correctly(axis):
    for seed in range(30):
        random = Random(seed)
        sites = range(1, random.randint(2, 4) + 1)
        table = pd.DataFrame(random.choice([0.001, 0.1]), sites, sites)
        for a, b in combinations(sites, 2):
            table.loc[a, b] = table.loc[b, a] = random.choice([0.1, 0.2])
        frame = table.set_axis(range(len(sites)), axis=axis)
        a, b = random.sample(sites, 2)
        places = {a: ["a"], b: ["b"]}

        by_label = {value for pair, value in frame.stack(future_stack=True).items() if set(pair) == {a, b}}
        if by_label == {table.loc[a, b]}:
            assert latencies_of(frame, places, PEERS).between("a", "b")[0] == table.loc[a, b]
        else:
            assert "set_axis" in advised_code(frame, places)


@pytest.mark.parametrize(
    ("cells", "columns", "site", "expected"),
    [
        ([[0.1, 0.2], [0.2, 0.1]], [3, 4], 3, 0.2),  # The columns are other sites.
        ([[0.1, 0.001], [0.2, 0.3]], [0, 1], 1, 0.3),  # It is a part of a larger matrix.
        ([[0.1, None], [None, 0.3]], [0, 1], 1, 0.3),  # It lists a chain of links.
    ],
)
def test_table_that_only_resembles_a_shifted_matrix_is_read_by_its_labels(cells, columns, site, expected):
    frame = pd.DataFrame(cells, [1, 2], columns)
    assert latencies_of(frame, {2: ["a"], site: ["b"]}, PEERS).between("a", "b")[0] == expected


@pytest.mark.parametrize("axis", ["index", "columns"])
@pytest.mark.parametrize("diagonal", [0, 0.001])
def test_shifted_matrix_with_one_named_axis_is_not_taken_for_a_pivot(axis, diagonal):
    frame = pd.DataFrame([[diagonal, 0.1], [0.1, diagonal]], index=[1, 2]).rename_axis("site", axis=axis)
    assert "set_axis" in advised_code(frame, {1: ["a"], 2: ["b"]})


@pytest.mark.parametrize("ends", [["low", "high"], ["high", "low"]])
def test_pivoted_triangle_is_read_by_its_labels(ends):
    for seed in range(6):
        random = Random(seed)
        table, (site_of, places) = random_table(random, SITES[0]), random_places(random, SITES[0])
        links = pd.DataFrame([{"low": a, "high": b, "seconds": table.loc[a, b]} for a, b in combinations(SITES[0], 2)])
        assert_follows(table, site_of, links.pivot_table("seconds", *ends), places)


def test_pivoted_links_are_read_by_their_labels_even_if_the_diagonal_is_empty():
    links = pd.DataFrame({"from": [1, 2, 3, 3], "to": [2, 0, 0, 1], "seconds": [0.01, 0.02, 0.03, 0.04]})
    frame = links.pivot(index="from", columns="to", values="seconds")
    assert latencies_of(frame, {1: ["a"], 2: ["b"]}, PEERS).between("a", "b") == (0.01, 0.01)


def test_pivoted_links_are_read_by_their_labels_even_if_their_latencies_are_zero():
    links = pd.DataFrame({"from": [0, 0, 1], "to": [1, 2, 2], "seconds": [0, 0.05, 0]})
    frame = links.pivot(index="from", columns="to", values="seconds")
    latencies = latencies_of(frame, {0: ["a"], 1: ["b"], 2: ["c"]}, PEERS)
    assert [latencies.between(*pair)[0] for pair in ("ab", "ac", "bc")] == [0, 0.05, 0]


@pytest.mark.parametrize("index_col", [0, [0, 1]])
def test_wide_table_from_a_file_is_refused_without_a_warning(index_col):
    names = [f"site {number}" for number in range(120)]
    frame = pd.read_csv(StringIO(pd.DataFrame(0.1, names, names).to_csv()), index_col=index_col)
    with pytest.raises((TypeError, ValueError), match="latency"):
        latencies_of(frame, {"east": ["a"], "west": ["b"]}, PEERS)


@pytest.mark.slow
@pytest.mark.parametrize("index_col", [None, 0])
def test_long_table_of_links_is_refused_in_linear_time(index_col):
    """With a quadratic step, eight times as many rows take about 60 times as long."""
    short, long = (seconds_to_refuse(rows, index_col) for rows in (2_000, 16_000))
    assert long < 25 * short


@pytest.mark.parametrize("axis", ["index", "columns"])
@pytest.mark.parametrize("diagonal", [0, 0.0005])
@pytest.mark.parametrize("noise", [0, 0.0004], ids=["symmetric", "measured"])
def test_shifted_matrix_is_relabelled_before_it_is_averaged(axis, diagonal, noise):
    for seed in range(6):
        random = Random(seed)
        sites = list(range(1, random.randint(3, 5) + 1))
        table = random_table(random, sites)
        for a in sites:
            table.loc[a] += [random.uniform(0, noise) for _ in sites]
            table.loc[a, a] = diagonal
        frame, places = table.set_axis(range(len(sites)), axis=axis), {1: ["a"], 2: ["b"]}

        with pytest.raises(ValueError) as refusal:
            latencies_of(frame, places, PEERS)
        assert "frame.T" not in str(refusal.value) and "set_axis" in advised_code(frame, places)


@pytest.mark.parametrize("diagonal", [0.001, 0.5])
def test_part_of_a_larger_matrix_is_not_taken_for_a_shifted_one(diagonal):
    frame = pd.DataFrame([[diagonal, 0.002, 0.1], [0.2, 0.1, 0.002], [0.3, 0.4, 0.5]], [1, 2, 3], [0, 1, 2])
    places = {1: ["a"], 2: ["b"]}
    assert latencies_of(frame, places, PEERS).between("a", "b") == (0.1, 0.1)
    frame.loc[1, 2] = 0.12
    with pytest.raises(ValueError, match=r"pass \(frame \+ frame.T\) / 2"):
        latencies_of(frame, places, PEERS)
