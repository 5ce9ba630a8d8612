"""Tests of ``groupkit storm --budget``. A tiny budget makes the command run exactly one storm of each kind."""

import json
import re
import shlex
from concurrent.futures import Future
from xml.etree import ElementTree

import pytest

from groupkit.__main__ import main
from groupkit.experiments.storm import parallel_hunt
from groupkit.experiments.storm.hunt import checked_call
from groupkit.experiments.storm.schedule import Schedule
from tests.experiments.storm.client_tables import LatestKey, checked
from tests.helpers import unwrapped

pytestmark = pytest.mark.further

SOURCE = """
from groupkit import Node, check
from tests.experiments.storm.client_tables import LINEARIZABLE as invariants, appends as requests
from tests.experiments.storm.client_tables import LatestKey, OneRowForAll

class OnlyForThree(LatestKey):
    def on_start(self):
        self.rank = {"a": 0, "b": 1, "c": 2}[self.id]

class StartsSlowly(LatestKey):
    def on_client_request(self, request, value):
        if self.now < 6:
            return self.refuse(request)
        super().on_client_request(request, value)

class Silent(LatestKey):
    def on_client_request(self, request, value):
        pass

gives_up = check.Linearizable(check.KeyValueModel, budget=1)

def three_nodes(nodes):
    _, _, _ = nodes
    return True
"""


@pytest.fixture
def file(tmp_path, request):
    path = tmp_path / f"{request.node.originalname}.py"  # A module cannot be loaded twice under one name.
    path.write_text(SOURCE, encoding="utf-8")
    return str(path)


@pytest.mark.usefixtures("no_worker_processes")
def test_pass_lists_each_kind_in_the_output_and_in_the_report_files(file, tmp_path, capsys):
    files = ["--json", str(tmp_path / "r.json"), "--junit", str(tmp_path / "r.xml")]
    assert main(["storm", f"{file}:StartsSlowly", "--budget", "1e-9", "--peers", "3", "--retries", *files]) == 0
    printed = capsys.readouterr().out
    assert printed.startswith("No failure in 4 storms over StartsSlowly")
    assert re.search(r"1  races +1 without a verdict", printed)
    assert "Not tried: a lasting failure (--down 1), five peers." in printed and "Also run the storms" not in printed

    kinds = ["deep", "races", "ordinary, retries=True", "deep, retries=True"]
    data = json.loads((tmp_path / "r.json").read_text(encoding="utf-8"))
    assert [(one["kind"], one["held"]) for one in data["storms"]] == [(kind, kind != "races") for kind in kinds]
    suite = ElementTree.parse(tmp_path / "r.xml").getroot()
    assert [case.get("name") for case in suite] == [f"seed 0 ({kind})" for kind in kinds]
    assert [case.find("skipped") is not None for case in suite] == [False, True, False, False]


@pytest.mark.usefixtures("no_worker_processes")
def test_first_failure_ends_the_hunt_and_its_command_repeats_it(file, capsys):
    assert main(["storm", f"{file}:OnlyForThree", "--budget", "1000", "--retries", "--workers", "1"]) == 1
    printed = capsys.readouterr().out
    assert printed.startswith("1 of 5 storms over OnlyForThree") and "The failure of seed 0 (deep, peers=5)" in printed
    assert "--peers 3 avoids five" in unwrapped(printed)

    again = re.search(r"again: .*groupkit (storm .*)", printed)[1]
    assert again.endswith("--seeds 0-0 --peers 5 --deep")
    assert main(shlex.split(again, posix="\\" not in again)) == 1
    assert "avoids five" not in unwrapped(capsys.readouterr().out)


@pytest.mark.slow
def test_exception_with_five_peers_has_exit_status_2_and_says_how_to_avoid_them(file, capsys):
    assert main(["storm", f"{file}:LatestKey", "--budget", "1000", "--settled", "three_nodes"]) == 2
    errors = capsys.readouterr().err
    assert "too many values" in errors and "seed 0 (deep, peers=5)" in errors and "--peers 3 avoids five" in errors


@pytest.mark.usefixtures("no_worker_processes")
def test_hunt_has_no_verdict_if_no_history_of_one_kind_could_be_checked(file, capsys):
    options = ["--budget", "1e-9", "--peers", "3", "--invariants", "gives_up"]
    assert main(["storm", f"{file}:OneRowForAll", *options]) == 2
    printed, errors = capsys.readouterr()
    assert "checked too little to pass" in printed and "too hard to check" in printed and "Not known whether" in errors


@pytest.mark.usefixtures("no_worker_processes")
def test_hunt_does_not_pass_if_no_request_is_answered(file, capsys):
    assert main(["storm", f"{file}:Silent", "--budget", "1e-9", "--peers", "3"]) == 2
    assert "checked too little to pass" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("options", "text"),
    [
        (["--budget", "5", "--deep"], "--budget chooses the kinds of storm itself: omit --deep"),
        (["--budget", "5", "--races"], "omit --races"),
        (["--budget", "5", "--seeds", "3"], "not allowed with argument --budget"),
        (["--budget", "0"], "must be a number of seconds greater than 0, not '0'"),
        (["--budget", "1m"], "not '1m'"),
    ],
)
def test_options_that_contradict_a_budget_are_refused(file, options, text, capsys):
    with pytest.raises(SystemExit, match="2"):
        main(["storm", file, *options])
    assert text in capsys.readouterr().err


def test_idle_workers_get_new_storms_while_an_earlier_one_runs_and_results_keep_their_order(monkeypatch):
    schedule, started = Schedule(checked_call(checked(LatestKey))), []

    def start(turn):
        started.append((turn, Future()))
        return started[-1][1]

    def finish_newest(running, return_when):
        assert len(running) == 3 or len(started) == 10
        newest = next(future for _, future in reversed(started) if future in running)
        return {newest}, running - {newest}

    monkeypatch.setattr(parallel_hunt, "wait", finish_newest)
    monkeypatch.setattr(parallel_hunt, "monotonic", lambda: len(started))
    assert list(parallel_hunt.results_in_order(schedule, start, workers=3, budget=10)) == started
    assert len(started) == 10
