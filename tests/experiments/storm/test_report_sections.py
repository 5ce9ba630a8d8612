"""Tests of the sections of a storm's report, such as the verdict, the requests, the commands and the final state.

Their contents are compared with the storm's plan, and with what the code under test has recorded.
"""

import pickle
import re
from dataclasses import replace
from itertools import count
from random import Random

import pytest

from groupkit import KeyValue, Node, StateMachine, check, storm
from groupkit.experiments.storm.events import Event, Weight, event_table, machine_events
from groupkit.experiments.storm.hash_seeds import HashSeed
from groupkit.internal.secrets import masked
from tests.data.write_storms import STORMS, Forgets, Sum, one
from tests.helpers import unwrapped
from tests.seeds import seeds

pytestmark = pytest.mark.further

CALM = {"faults": [], "seconds": 2}
LINEARIZABLE = [check.Linearizable(check.KeyValueModel)]
SECRET = "hunter2"


def report_of(result):
    return str(result).partition("\n\nas a script:")[0]


def section(report, heading):
    (found,) = [part for part in report.split("\n\n") if re.match(heading, part)]
    return found


@pytest.mark.parametrize("name", [name for name in STORMS if name != "unknown"])
def test_storm_report_begins_with_the_verdict_and_ends_with_the_settings_for_each_failure(name):
    result = storm(**STORMS[name])
    report = report_of(result)
    lines = report.splitlines()
    assert report.startswith("FAILED: ") and report.count("FAILED") == 1 and report.count("violat") <= 1
    events = max(len(part.splitlines()) for part in report.split("\n\n"))  # A short run is shown whole.
    assert len(lines) <= 40 or (events <= 80 and len(lines) - events <= 30)
    assert f"again: {result.replay_line}" in lines
    assert (
        re.search(r"\nsettings: .*(\n  .*)*\Z", report)
        and str(result).partition("as a script:\n\n")[2] == result.script
    )
    prose = re.sub(r"where:\n(.+\n)*|(again|code): .*", "", report)
    assert max(map(len, prose.splitlines())) <= 80
    assert report_of(pickle.loads(pickle.dumps(result))) == report


def test_report_of_an_undecided_storm_begins_with_no_verdict():
    assert str(storm(**STORMS["unknown"])).startswith("NO VERDICT: too hard to check\n\nagain: ")


def test_storm_result_without_report_sections_still_prints_its_failure_events_and_states():
    result = replace(storm(**STORMS["invariant"], shrink=False), details=None)
    for text in (result.harm, *result.events, *result.states):
        assert unwrapped(text) in unwrapped(result)


class Unreplicated(Node):
    """Each peer has its own table, and ignores the copies that it receives."""

    shows = ("table",)

    def __init__(self):
        self.table = {}

    def on_client_request(self, request, value):
        verb, key, *new = value
        if verb == "put":
            self.table = {key: new[0]}
            self.broadcast("copy", key=key, new=new[0])
        self.answer(request, self.table.get(key))

    def on_copy(self, sender, key, new):
        pass


def stale_read(seed, key, value):
    def requests(random):
        return ("put", key, value) if random.random() < 0.2 else ("get", key)

    return storm(seed, node=Unreplicated, requests=requests, invariants=LINEARIZABLE, **CALM)


@pytest.mark.parametrize("seed", range(2))
def test_storm_report_marks_the_wrong_response_among_the_requests(seed):
    result = stale_read(seed, "x", 40 + seed)
    put, get = result.smallest.actions
    _, _, first, second = map(unwrapped, section(report_of(result), "requests").splitlines())
    assert re.fullmatch(rf"1 {put.peer} {put.time}\d* \S+ put 'x', {40 + seed} {40 + seed} conflicts with 2", first)
    assert re.fullmatch(rf"> 2 {get.peer} {get.time}\d* \S+ get 'x' None expected {40 + seed}", second)
    assert f"returned None; expected {40 + seed}." in str(result).splitlines()[1]


def test_storm_report_lists_the_requests_if_the_built_in_raft_is_not_linearizable(monkeypatch):
    query = KeyValue.query
    monkeypatch.setattr(KeyValue, "query", lambda self, q: "?" if isinstance(q, KeyValue.Get) else query(self, q))
    result = storm(1, peers=1, **CALM)
    assert result.harm.startswith("the history is not linearizable: Not linearizable")
    assert "returned '?'; expected" in result.harm
    assert re.search(r"> .* get 'k\d' +'\?' +expected", section(report_of(result), "requests"))
    assert re.search(r"query\(KeyValue.Get\(key='k\d'\)\) returned '\?'", report_of(result))


def test_storm_report_lists_exactly_the_commands_that_the_machines_applied():
    class Witness(StateMachine):
        def apply(self, command, ctx):
            applied.append(f"#{int(ctx.index)} apply({command})")

    restored = 0
    for seed in range(8):
        applied, numbers = [], count()
        faults = ["crash", "restarts", "partition", "slow disk"]
        passed = storm(seed, machine=Witness, commands=lambda _, n=numbers: next(n), peers=3, seconds=4, faults=faults)
        applied.clear()  # The storm has also applied commands outside the group.
        recorder = passed.shrunk().cluster.recorder
        texts = [e.describe() for e in machine_events(recorder.rows, recorder, with_apps=False) for _ in e.peers]
        assert sorted(text for text in texts if text.startswith("#")) == sorted(applied)
        restored += sum("snapshot" in text for text in texts)
    assert restored


def test_storm_report_counts_and_lists_the_final_command_without_raft_events():
    def below_two(nodes):
        return all(node.machine.total < 2 for node in nodes)

    report = report_of(storm(0, machine=Sum, commands=one, invariants=[below_two], peers=1, **CALM))
    assert "shrunk to 2 actions, including the final command." in report
    rows = [line.split(maxsplit=2)[2] for line in section(report, "commands").splitlines()[1:]]
    assert rows == ["#1 apply(1) returned 1", "#2 apply(1) returned 2"]


def test_storm_report_lists_the_command_that_raised_an_exception():
    assert "#1 apply(0)\n" in section(report_of(storm(**STORMS["machine"])), "commands")


@pytest.mark.parametrize("seed", seeds(20))
def test_event_table_either_lists_each_event_or_counts_it_as_omitted(seed):
    random = Random(seed)
    weights = random.choices(list(Weight), [3, 1, 3, 9], k=random.choice([3, 30, 150]))
    events = [Event(n // 4, [f"p{n}"], lambda n=n: f"text {n // 2}", weight) for n, weight in enumerate(weights)]
    text = "\n".join(event_table(events, "events", space=random.randint(10, 25), at_end=False, is_complete=True))

    def listed(part):
        return sorted(map(int, re.findall(r"p(\d+)", part)))

    missing = [weights[n] for n in range(len(events)) if n not in listed(text)]
    assert sum(map(int, re.findall(r"(\d+) omitted", text))) == len(missing)
    assert sum(map(int, re.findall(r"including (\d+) fault", text))) == missing.count(Weight.FAULT)
    last = listed(text.rpartition("without omissions")[2])
    assert last == list(range(last[0], len(events)))
    assert all(line.endswith(f"text {n // 2}") for line in text.splitlines() for n in listed(line))


def test_storm_report_merges_equal_attributes_and_names_omitted_peers():
    class Named(Node):
        def on_start(self):
            self.port, self.name = 80, "a" if self.id == "b" else str(self.id)

    result = storm(0, node=Named, peers=8, invariants=[lambda nodes: False], shrink=False, **CALM)
    lines = list(map(unwrapped, section(report_of(result), "the state").splitlines()))
    assert lines[1:4] == ["all port = 80", "a, b name = 'a'", "c name = 'c'"] and lines[-1] == "... omitted: g, h"


@pytest.mark.parametrize("deep", [False, True])
def test_storm_report_shows_both_results_and_the_steps_if_a_restart_changes_a_result(deep):
    report = unwrapped(storm(1, machine=Forgets, commands=one, peers=1, deep=deep, **CALM))
    if deep:
        assert "the original returns 2 its twin returns 1" in report
        assert "1 both apply(1) 2 twin restarts from its own snapshot > 3 both apply(1)" in report
    else:
        assert "without a restart 2 after a restart 1" in report and "1 apply(1) > 2 apply(1)" in report


@pytest.mark.parametrize("matters", [False, True])
def test_storm_report_mentions_the_hash_seed_only_if_it_may_matter(matters):
    result = storm(**STORMS["invariant"])
    vars(result)["hashing"] = HashSeed(0, same_everywhere=not matters)
    assert ("PYTHONHASHSEED" in str(result)) == matters != ("only a precaution" in str(result))
    assert "PYTHONHASHSEED=0" in result.script


# -- passwords


@pytest.mark.parametrize("padding", [0, 3, 6])
@pytest.mark.parametrize("key", ["password", "user"])
def test_storm_report_masks_passwords_in_requests_events_and_states(key, padding):
    value = SECRET if key == "password" else {"note": "word " * padding, "password": f"my {SECRET}"}
    report = report_of(stale_read(0, key, value))
    assert SECRET[:4] not in report
    assert all("***" in section(report, heading) for heading in ("FAILED", "requests", ".*events", "the state"))


class Vault(StateMachine):
    def __init__(self):
        self.logins = []

    def apply(self, login, ctx):
        self.logins.append(login)
        return self.logins[-2:]

    def query(self, login):
        return login


class ForgetfulVault(Vault):
    def snapshot(self):
        return []

    def restore(self, data):
        self.logins = data


class BrokenVault(Vault):
    def apply(self, login, ctx):
        raise ValueError(login)


class UnequalVault(Vault):
    numbers = count()

    def apply(self, login, ctx):
        self.passwords = {"ann": "x" * 400, "bob": f"{SECRET} {next(self.numbers)}"}


@pytest.mark.parametrize(
    "options",
    [
        {"machine": Vault, "invariants": [lambda nodes: len(nodes[0].machine.logins) < 3]},
        {"machine": ForgetfulVault},
        {"machine": ForgetfulVault, "deep": True},
        {"machine": BrokenVault},
        {"machine": UnequalVault},
    ],
)
def test_storm_report_masks_passwords_in_commands_results_and_steps(options):
    def login(random):
        return {"note": "word " * random.randrange(12), "password": f"my {SECRET}"}

    report = report_of(storm(1, commands=login, queries=login, peers=2, shrink=False, **CALM, **options))
    assert SECRET[:4] not in report and "***" in section(report, ".*(commands|steps).*:\n")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("[('cas', 'db/password', None, ['x']), 5]", "[('cas', 'db/password', ***, ***), 5]"),
        ("Put(key='api_key', value='x'), 5", "Put(key='api_key', value=***), 5"),
        ("{'password': 'x', 'port': 5}", "{'password': ***, 'port': 5}"),
        ("no key 'secret', so it failed", "no key 'secret', so it failed"),
    ],
)
def test_failure_report_masks_only_the_values_of_a_password_like_key(text, expected):
    assert masked(text) == masked(expected) == expected


# -- storms that pass


@pytest.mark.parametrize("deep", [False, True])
def test_report_of_a_passed_storm_begins_with_what_was_not_checked(deep):
    report = str(storm(1, machine=Sum, commands=one, queries=one, peers=1, deep=deep, **CALM))
    opening = section(report, "PASSED: the group held")
    assert "note: the results of queries were" in opening and ("Not compared: other hash" in opening) == deep
    assert ("deep=True" in report) != deep and "explore" not in report
    assert max(map(len, report.splitlines())) <= 80


@pytest.mark.parametrize("elects", [False, True])
def test_storm_report_suggests_explore_only_for_a_protocol_without_leader_election(elects):
    class Follower(Node):
        role, term, leader = "follower", 0, None

    report = str(storm(0, node=Follower if elects else Node, invariants=[], **CALM))
    assert report.startswith("PASSED: everything held")
    assert ("no leader was seen" in report) == elects != ("explore" in report)


def test_storm_report_does_not_suggest_deep_mode_if_the_arguments_do_not_support_it():
    assert "deep" not in str(storm(1, peers=1, **CALM))
    assert "deep" not in str(storm(1, machine=lambda: Sum(), commands=one, peers=1, **CALM))
