"""Tests storms with ``retries=True``.

The clients' rules are checked against what the nodes themselves have received and answered. The broken client tables
are those of the benchmarks.
"""

import pickle
import re
from dataclasses import replace
from random import Random

import pytest

from benchmarks.known_mistakes.client_tables import BROKEN_TABLES, ComparesEqual, Sessions, appends
from groupkit import Node, check, storm
from groupkit.__main__ import main
from groupkit.experiments.storm.play import play
from groupkit.experiments.storm.retries import as_drawn
from tests.experiments.storm.generated_cells import in_a_cell
from tests.seeds import seeds

pytestmark = pytest.mark.further

LINEARIZABLE = [check.Linearizable(check.KeyValueModel)]


class Once(Node):
    """A single server that applies each request once."""

    durable = ("text", "table")

    def __init__(self):
        self.text, self.table = None, {}

    def on_client_request(self, request, value):
        name = request.client, request.key
        if name not in self.table:
            if value[0] == "append":
                self.text = (self.text or "") + value[2]
            self.table[name] = self.text if value[0] == "get" else None
        self.answer(request, self.table[name])


class ForgetsTable(Once):
    durable = ("text",)


class Unreliable(Node):
    """Answers a request immediately or later, refuses it, or ignores it."""

    def on_client_request(self, request, value):
        match self.random.randrange(6):
            case 0:
                self.refuse(request)
            case 1 | 2:
                self.after(self.random.uniform(0, 2), self.answer, request)
            case 3 | 4:
                self.answer(request)


def final_check_only(cluster):
    return lambda: cluster.clock.now > 0


def one_server(seed, node, **more):
    return storm(seed, node=node, peers=1, requests=appends, invariants=LINEARIZABLE, faults=["crash"], **more)


def checked_tries(cluster):
    """Checks the clients' rules in a recording, and returns (key, client, peer, kind of try) for each try."""
    inputs = [call[3:] if call[2] == "offline" else call[2:] for call in cluster.recorder.inputs]
    requests = iter([call for call in inputs if call[0] == "request"])
    firsts, keys, answered, tries = {}, {}, set(), []
    for row in cluster.recorder.rows:
        match row:
            case (_, "call", _, number, "answered", _):
                answered.add(keys[number])
            case (_, "call", _, number, "submitted", _):
                _, peer, value, key, _, client = next(requests)
                keys[number] = key
                if key in firsts:
                    assert firsts[key] == (client, value)
                    assert key in answered or key == max(firsts)
                    kind = "delayed" if key < max(firsts) else "resent"
                else:
                    assert key > max(firsts, default=0)
                    latest = {name: earlier for earlier, (name, _) in firsts.items()}
                    idle = [earlier for earlier in latest.values() if earlier in answered]
                    assert client == firsts[max(idle)][0] if idle else client not in latest
                    firsts[key], kind = (client, value), "first"
                tries.append((key, client, peer, kind))
    return tries


@pytest.mark.parametrize("seed", seeds(5))
def test_clients_follow_their_rules_even_after_actions_are_removed(seed):
    result = storm(seed, node=Unreliable, requests=appends, invariants=[], retries=True, seconds=20)
    tries = checked_tries(result.cluster)
    assert {kind for *_, kind in tries} == {"first", "resent", "delayed"}
    assert len({(key, peer) for key, _, peer, _ in tries}) > len({key for key, *_ in tries})  # also to other peers
    assert play(result.plan).cluster.timeline.digest() == result.cluster.timeline.digest()

    random = Random(seed)
    for _ in range(5):
        fewer = [action for action in result.plan.actions if random.random() < 0.5]
        smaller = play(replace(result.plan, actions=fewer))
        assert len(checked_tries(smaller.cluster)) == len(smaller.plan.requests)
        assert len(smaller.plan.actions) <= len(fewer)


def test_writes_are_retried_in_the_documented_order_and_reads_are_not():
    class IgnoresSecond(Once):
        def on_client_request(self, request, value):
            if request.key != 2:
                super().on_client_request(request, value)

    values = [("append", "x", "1"), ("append", "x", "2"), ("get", "x"), ("get", "x")]
    plan = one_server(0, IgnoresSecond, retries=True).plan
    result = play(replace(plan, actions=[(time, "request", "a", value) for time, value in enumerate(values)]))
    tries = [(time, key, client) for time, _, _, _, key, _, client in result.plan.actions]
    one, two = "client 1", "client 2"
    assert tries == [
        *[(0, 1, one), (0, 1, one)],
        *[(1, 2, one), (1, 1, one)],
        *[(2, 2, one), (2, 3, two), (2, 1, one)],
        *[(3, 4, two), (3, 1, one)],
    ]


@pytest.mark.parametrize("seed", seeds(3))
def test_retries_change_neither_the_drawn_actions_nor_the_counts(seed):
    plain, retried = (one_server(seed, Once, retries=retries) for retries in (False, True))
    assert tuple(as_drawn(retried.plan.actions)) == plain.plan.actions != retried.plan.actions

    calm = [
        storm(seed, node=Once, peers=1, requests=appends, invariants=[], faults=[], retries=r) for r in (False, True)
    ]
    count = len(calm[0].plan.requests)
    assert all(f"Requests answered:   {count} of {count}\n" in str(result) for result in calm)


@pytest.mark.parametrize("deep", [False, True])
def test_table_that_is_not_durable_is_found_shrunk_and_exported(deep):
    assert one_server(0, Once, retries=True, deep=deep) and one_server(0, ForgetsTable, deep=deep)
    result = next(one for seed in range(10) if not (one := one_server(seed, ForgetsTable, retries=True, deep=deep)))
    assert len(result.smallest.actions) <= 6
    checked_tries(result.shrunk().cluster)
    report = " ".join(str(result).split())
    assert re.search(
        r"([\d.]+) client 1 -> a request [^>]*, key (\d+) .*, key \2 \(a retry; first sent at \1\)", report
    )
    assert "a -> client 1" in report and "retries=True" in result.replay_line
    assert in_a_cell(result, globals())[0][0].property == "Linearizable"
    assert pickle.loads(pickle.dumps(result)).shrunk().harm == result.shrunk().harm


def test_report_marks_the_retry_of_a_request_that_was_first_sent_at_time_0():
    plan = one_server(0, ForgetsTable, retries=True, shrink=False).plan
    write, read = ("request", "a", ("append", "x", "1")), ("request", "a", ("get", "x"))
    result = play(replace(plan, actions=[(0, *write), (1, "kill", "a"), (2, "restart", "a"), (3, *read), (4, *read)]))
    assert " ".join(str(result).split()).count("key 1 (a retry; first sent at 0.000)") == 2


@pytest.mark.parametrize("node", BROKEN_TABLES)
def test_each_broken_table_is_found_within_five_seeds(node):
    options = {"node": node, "requests": appends, "invariants": LINEARIZABLE, "retries": True, "shrink": False}
    assert any("Linearizable violated" in storm(seed, **options).harm for seed in range(5))


@pytest.mark.slow
@pytest.mark.parametrize("deep", [False, True])
@pytest.mark.parametrize("seed", seeds(3))
def test_table_of_latest_keys_is_not_blamed(seed, deep):
    assert storm(seed, node=Sessions, requests=appends, invariants=LINEARIZABLE, retries=True, down=1, deep=deep)


def test_retries_work_beside_apps():
    options = {"requests": appends, "invariants": LINEARIZABLE, "retries": True, "setup": final_check_only}
    assert "Linearizable violated" in storm(0, node=ComparesEqual, shrink=False, **options).harm


@pytest.mark.parametrize(
    ("options", "line"),
    [
        ({}, "retries (retries=True), a lasting failure (down=1), five peers"),
        ({"retries": True, "peers": 4}, "a lasting failure (down=1), five peers"),
        ({"down": 1, "peers": 5}, "retries (retries=True)"),
        ({"down": 1, "peers": 7}, "retries (retries=True)"),
        ({"setup": final_check_only, "peers": 5}, "retries (retries=True)"),
        ({"requests": None, "settled": len}, "a lasting failure (down=1), five peers"),
        ({"peers": 1}, "retries (retries=True), five peers"),
        ({"requests": None}, "five peers"),
        ({"retries": True, "down": 1, "peers": 5}, None),
    ],
)
def test_pass_says_in_one_line_what_was_not_tried(options, line):
    result = storm(0, **{"node": Once, "requests": appends, "invariants": [], "seconds": 2, **options})
    for report in (str(result), str(pickle.loads(pickle.dumps(result)))):
        assert re.findall(r"^Not tried: (.*)\.$", report, re.M) == ([line] if line else [])


def test_passing_races_do_not_suggest_the_options_that_they_refuse():
    result = storm(0, node=Once, requests=appends, invariants=[], races=True)
    assert re.findall(r"^Not tried: (.*)\.$", str(result), re.M) == ["five peers"]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"node": Once}, "retries=True requires node= and requests="),
        ({}, "retries=True applies only to your own protocols"),
        ({"node": Once, "requests": appends, "races": True}, "retries=True cannot be combined with races=True"),
        ({"node": Once, "requests": appends, "retries": 3}, "retries"),
    ],
)
def test_impossible_retries_are_refused(options, text):
    with pytest.raises(TypeError, match=text):
        storm(0, **{"retries": True, **options})


@pytest.mark.usefixtures("no_worker_processes")
def test_command_suggests_accepts_and_repeats_both_options(tmp_path, capsys):
    path = tmp_path / "tables.py"
    imports = f"from {__name__} import ComparesEqual, appends as requests, LINEARIZABLE as invariants\n"
    path.write_text(imports, encoding="utf-8")
    command = ["storm", f"{path}:ComparesEqual", "--seeds", "1", "--seconds", "15"]
    assert main(command) == 0
    assert "Not tried: retries (--retries), a lasting failure (--down 1), five peers.\n" in capsys.readouterr().out
    assert main([*command, "--down", "--retries"]) == 1
    assert re.search(r"again: .*groupkit storm .* --retries --down 1\n", capsys.readouterr().out)
