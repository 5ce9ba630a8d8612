"""Tests latency tables in the formats that people write, and the hint about latencies that are far too long.

The tables are generated from a known matrix, which provides the expected latency of each link.
"""

from io import StringIO
from itertools import permutations
from random import Random

import numpy as np
import pandas as pd
import pytest

from groupkit import Cluster, CommandError, Rules, run, textbook
from groupkit.cluster.waits.obstacles import why_no_progress
from tests.helpers import virtual

NAMES = ["east", "west", "asia"]
SECONDS = np.array([[0, 0.04, 0.11], [0.04, 0, 0.075], [0.11, 0.075, 0]])
MILLISECONDS = pd.DataFrame(SECONDS * 1000, NAMES, NAMES)
SLOW = r"latencies of 40 to 110 s \(latencies are in seconds"


def as_table(random, seconds, names):
    """Returns the symmetric matrix as a DataFrame, in a randomly chosen common format."""
    frame = pd.DataFrame(seconds, names, names)
    diagonal = np.eye(len(names), dtype=bool)
    upper = np.triu(~diagonal)
    empty = random.choice([diagonal, ~upper, ~upper.T])
    filler = random.choice([0, np.nan, "-", " – "])
    frame = frame.astype(object).mask(empty, filler)
    if isinstance(filler, str):
        frame = pd.read_csv(StringIO(frame.to_csv()), index_col=0)
    elif random.random() < 0.5:
        frame = frame.astype(float).apply(pd.to_timedelta, unit="s")
    else:
        frame = frame.astype(float)
    if random.random() < 0.5:
        return frame[random.sample(names, len(names))]
    return frame.reset_index(drop=True).set_axis(range(len(names)), axis=1)


@pytest.mark.parametrize("cases", [8, pytest.param(300, marks=pytest.mark.slow)])
@virtual
async def test_each_link_gets_the_latency_of_its_cell_in_any_table_format(cases):
    random = Random(cases)
    for _ in range(cases):
        names = random.sample(["east", "west", "asia", "n10", "n2"], random.randint(2, 5))
        half = np.triu([[random.randint(0, 9) / 64 for _ in names] for _ in names], 1)
        if not half.any():
            continue
        seconds = half + half.T
        frame = as_table(random, seconds, names)
        peers = random.choice([list, tuple, iter, pd.Index, lambda names: dict.fromkeys(names, textbook.Raft)])(names)
        async with Cluster(peers, latency=frame, record=False) as cluster:
            for (row, a), (column, b) in permutations(enumerate(names), 2):
                assert cluster.link(a, b).latency == (seconds[row, column],) * 2, frame


@pytest.mark.parametrize(
    ("cells", "advice", "expected"),
    [
        ([[0, 2, 4], [4, 0, 6], [4, 6, 0]], "(frame + frame.T) / 2", [3, 4, 6]),
        ([[0, 2, 4], [4, 0, None], [4, 6, 0]], "pd.concat([frame, frame.T]).groupby(level=0).mean()", [3, 4, 6]),
        ([[0, 2, 0], [2, 0, 6], [4, 0, 0]], "frame.mask(frame == 0)", [2, 4, 6]),
    ],
)
@virtual
async def test_fix_suggested_for_an_asymmetric_latency_table_works(cells, advice, expected):
    frame = pd.DataFrame(cells, list("abc"), list("abc"))
    with pytest.raises(ValueError, match="in the opposite direction") as refusal:
        Cluster(3, latency=frame)
    assert f"pass {advice}." in str(refusal.value)
    async with Cluster(3, latency=eval(advice)) as cluster:
        assert [cluster.link(a, b).latency[0] for a, b in ("ab", "ac", "bc")] == expected


@virtual
async def test_unlabelled_table_with_an_empty_column_still_follows_the_peers():
    table = pd.DataFrame(SECONDS).assign(**{"Unnamed: 3": np.nan})
    cluster = Cluster(3, latency=table)
    assert cluster.link("a", "c").latency == (0.11, 0.11)


@virtual
async def test_latency_table_ignores_spaces_and_empty_rows_and_columns():
    frame = pd.read_csv(StringIO(", a, b,\n a, -, 0.04,\nb , , ,\n,,,\n"), index_col=0)
    async with Cluster(2, latency=frame) as cluster:
        assert cluster.link("b", "a").latency == (0.04, 0.04)


@pytest.mark.parametrize(("cell", "advice"), [("0,04", 'decimal=","'), ("40 ms", "write 40 ms as 0.04")])
@virtual
async def test_non_numeric_cell_of_a_latency_table_is_refused_with_a_hint(cell, advice):
    with pytest.raises(TypeError, match=f"between 'a' and 'b'.* not '{cell}': .*{advice}"):
        Cluster(2, latency=pd.DataFrame([["-", cell], [cell, "-"]]))


@virtual
async def test_timeouts_point_out_latencies_that_were_passed_in_milliseconds():
    async with Cluster(NAMES, latency=MILLISECONDS, seed=1) as cluster:
        assert "votes take longer than the election timeout of 2 s" in why_no_progress(cluster)
        for when in (cluster.when(), cluster["east"].group.when()):
            with pytest.raises(TimeoutError, match=SLOW):
                await when.leader_elected(timeout=5)
        for timeout in (None, 1):
            with pytest.raises(CommandError, match=SLOW):
                await cluster["east"].group.execute("x", timeout=timeout)
    async with Cluster(NAMES, node=textbook.Raft, latency=MILLISECONDS, seed=1) as cluster:
        with pytest.raises(TimeoutError, match=SLOW):
            await cluster.when().leader_elected(timeout=5)


def test_wait_for_a_leader_fails_in_a_script_if_the_latencies_prevent_an_election():
    async def main():
        async with Cluster(NAMES, latency=MILLISECONDS, seed=1) as cluster:
            await cluster.when().leader_elected()

    with pytest.raises(RuntimeError, match=f"cannot end.*{SLOW}"):
        run(main)


@pytest.mark.slow
def test_overdue_wait_names_excessive_latencies_that_were_set_during_the_run():
    async def main():
        async with Cluster(3, seed=1) as cluster:
            await cluster.when().leader_elected()
            cluster.set_latency(40)
            await cluster.clock.advance(200)
            await cluster.when().leader_elected()

    with pytest.raises(RuntimeError, match=r"an hour .* links have a latency of 40 s"):
        run(main)


@pytest.mark.parametrize("cases", [12, pytest.param(200, marks=pytest.mark.slow)])
@virtual
async def test_links_are_reported_as_too_slow_only_if_no_leader_is_elected(cases):
    random, verdicts = Random(cases), set()
    for seed in range(cases):
        names = "abcde"[: random.randint(2, 5)]
        latency = {(a, b): random.choice([0.1, 1.1, 1.3, 1.3, 3, 20]) for a in names for b in names if a < b}
        async with Cluster(len(names), latency=latency, rules=Rules(pre_vote=seed % 2 == 0), seed=seed) as cluster:
            too_slow = "votes take longer" in why_no_progress(cluster)
            await cluster.clock.advance(60)
        verdicts.add((too_slow, cluster.timeline.leadership().empty))
    assert {(True, True), (False, False)} <= verdicts and (True, False) not in verdicts


@pytest.mark.parametrize("fault", ["kill", "freeze", "isolate"])
@virtual
async def test_error_for_a_lost_majority_does_not_blame_latency_if_the_links_are_fast(fault):
    async with Cluster(5, seed=1) as cluster:
        write = cluster["a"].group.execute("x")
        for peer in "bc":
            getattr(cluster, fault)(peer)
        cluster.kill("a")
        with pytest.raises(CommandError) as failure:
            await write
        assert "latenc" not in str(failure.value) + why_no_progress(cluster)


@pytest.mark.parametrize("way", ["dict", "frame", "frame without labels", "places"])
def test_latency_argument_accepts_the_peers_of_named_groups(way):
    groups = {"servers": {"east": textbook.Raft, "west": textbook.Raft}, "others": {"asia": textbook.Raft}}
    arguments = {
        "dict": {"latency": {("east", "asia"): 0.11}},
        "frame": {"latency": pd.DataFrame(SECONDS, NAMES, NAMES)},
        "frame without labels": {"latency": pd.DataFrame(SECONDS)},
        "places": {"places": {"here": ["east", "west"], "there": ["asia"]}, "latency": {("here", "there"): 0.11}},
    }

    async def main():
        return Cluster(groups, **arguments[way]).link("east", "asia").latency

    assert run(main, seed=1) == (0.11, 0.11)


def table_of_regions(random):
    """Returns a table with ``SECONDS`` between the ``NAMES``, and asymmetric values for other regions."""
    rows, columns = (random.sample([*NAMES, "north", "south", "polar"], 6) for _ in range(2))
    frame = pd.DataFrame([[random.random() for _ in columns] for _ in rows], rows, columns)
    frame.loc[NAMES, NAMES] = SECONDS
    return frame


@virtual
async def test_unused_regions_of_a_latency_table_are_ignored():
    for seed in range(6):
        frame = table_of_regions(Random(seed)).assign(remarks="measured in May")
        by_place = {"peers": 3, "places": dict(zip(NAMES, [["a"], ["b"], ["c"]]))}
        options, peers = (by_place, "abc") if seed % 2 else ({"peers": NAMES}, NAMES)
        async with Cluster(**options, latency=frame) as cluster:
            for (row, a), (column, b) in permutations(enumerate(peers), 2):
                assert cluster.link(a, b).latency == (SECONDS[row, column],) * 2


@pytest.mark.further
@virtual
async def test_region_needs_only_a_row_or_a_column_and_may_differ_in_case_and_spaces():
    random, names = Random(1), ["US East", "us west", "Asia"]

    def respelt(name):
        return random.choice([str, str.upper, str.lower])(name).replace(" ", random.choice([" ", "\xa0", "  "]))

    for _ in range(15):
        frame = table_of_regions(random).rename(index=dict(zip(NAMES, names)), columns=dict(zip(NAMES, names)))
        for axis, name in zip(random.sample([0, 1], random.randint(0, 2)), random.sample(names, 2)):
            frame = frame.drop(name, axis=axis)
        frame = frame.rename(index=respelt, columns=respelt)
        async with Cluster(3, places=dict(zip(names, [["a"], ["b"], ["c"]])), latency=frame) as cluster:
            for (row, a), (column, b) in permutations(enumerate("abc"), 2):
                assert cluster.link(a, b).latency == (SECONDS[row, column],) * 2, frame


@pytest.mark.parametrize(
    ("peers", "rows", "columns", "cell"),
    [
        ("east west", "East EAST west", "East EAST west", 0.02),
        ("east East west", "EAST west", "EAST west", 0.02),
        ("east west asia", "east west asia", "east", 0.02),
        ("east west", "east west", "east", "-"),
        ("east west", "east west west", "east", 0.02),
    ],
)
def test_table_is_refused_if_a_name_is_ambiguous_or_a_row_without_a_column_lacks_a_link(peers, rows, columns, cell):
    with pytest.raises(ValueError, match="The table needs a row and a column"):
        Cluster(peers.split(), latency=pd.DataFrame(cell, rows.split(), columns.split()))


@pytest.mark.parametrize("axes", [["index"], ["columns"], ["index", "columns"]])
@virtual
async def test_misspelt_place_is_noticed_among_unused_regions(axes):
    frame = table_of_regions(Random(1))
    frame.loc["west", "asia"] = frame.loc["asia", "west"] = None  # Otherwise, its row or its column would be enough.
    frame = frame.rename(**{axis: {"west": "wesst"} for axis in axes})
    with pytest.raises(ValueError, match=r"'wesst'.*\nThe table needs a row and a column for 'west': check the"):
        Cluster(3, places=dict(zip(NAMES, [["a"], ["b"], ["c"]])), latency=frame)


@pytest.mark.parametrize(
    ("seconds", "east", "has_note"), [(0.0065, "ab", True), (0.02, "ab", False), (0.0065, "b", False)]
)
@virtual
async def test_note_says_if_a_datacentre_is_slower_than_the_link_to_another(caplog, seconds, east, has_note):
    frame = pd.DataFrame([[None, seconds], [seconds, None]], NAMES[:2], NAMES[:2])
    await Cluster([*east, "c"], places={"east": list(east), "west": ["c"]}, latency=frame).close()
    assert ("The links within east have the default latency of 0.01 to 0.015 s" in caplog.text) == has_note


@virtual
async def test_table_of_peers_may_have_unused_rows_even_if_the_cluster_has_places():
    async with Cluster(NAMES, places={"cloud": NAMES}, latency=table_of_regions(Random(1))) as cluster:
        assert cluster.link("east", "asia").latency == (0.11, 0.11)


@pytest.mark.parametrize("names", ["abx", "xyz"])
def test_unknown_name_in_a_table_has_the_same_message_as_in_a_dict(names):
    with pytest.raises(ValueError, match="latency refers to 'x'") as of_dict:
        Cluster(3, latency={("a", "x"): 0.02})
    with pytest.raises(ValueError, match="check the spelling") as of_table:
        Cluster(3, latency=pd.DataFrame(0.02, list(names), list(names)))
    assert str(of_table.value) == str(of_dict.value)


@virtual
async def test_advice_for_a_latency_table_with_dashes_and_decimal_commas_works():
    def read(**options):
        return pd.read_csv(StringIO(";a;b\na;-;0,025\nb;0,025;-\n"), index_col=0, sep=";", **options)

    with pytest.raises(TypeError, match='decimal=",", na_values="-"'):
        Cluster(2, latency=read(decimal=","))
    async with Cluster(2, latency=read(decimal=",", na_values="-")) as cluster:
        assert cluster.link("a", "b").latency == (0.025, 0.025)
