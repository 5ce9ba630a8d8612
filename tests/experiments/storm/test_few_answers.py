"""Tests the remark about a storm that passed although it answered few of its requests."""

import pickle

import pytest

from groupkit import Adapter, Node, storm
from groupkit.__main__ import main
from groupkit.experiments.storm.actions import in_time_order
from groupkit.experiments.storm.plan import NodePlan
from groupkit.experiments.storm.play import play
from tests.helpers import unwrapped


class Obeys(Node):
    def on_client_request(self, request, value):
        if value == "answer":
            self.answer(request, 1)
        elif value == "refuse":
            self.refuse(request)


class AnswersOnce(Node):
    has_answered = False

    def on_client_request(self, request, value):
        if not self.has_answered:
            self.has_answered = True
            self.answer(request, 1)


class Wraps(Adapter):
    def receive(self, sender, kind, message):
        pass

    def on_client_request(self, request, value):
        self.answer(request, 1)


def requests(random):
    return 1


@pytest.mark.parametrize(
    ("answered", "ignored", "refused", "is_few"),
    [(0, 0, 0, False), (0, 1, 0, True), (2, 0, 0, False), (1, 4, 0, True), (2, 6, 9, False), (2, 7, 9, True)],
)
def test_remark_follows_the_verdict_if_fewer_than_a_quarter_were_answered(answered, ignored, refused, is_few):
    values = ["answer"] * answered + ["ignore"] * ignored + ["refuse"] * refused
    actions = in_time_order([(number / 100, "request", "a", value) for number, value in enumerate(values, 1)])
    verdict, second_line, *_ = str(play(NodePlan(0, 1, Obeys, (0.01, 0.01), (), actions, 1.0, (), None))).splitlines()

    assert verdict.startswith("PASSED")
    assert second_line.startswith(f"Few requests were answered ({answered} of {answered + ignored})") == is_few
    assert bool(second_line) == is_few


@pytest.mark.parametrize(
    "options",
    [
        {"node": AnswersOnce, "requests": requests, "invariants": []},
        {"node": AnswersOnce, "requests": requests, "invariants": [], "deep": True},
        {"node": Wraps, "requests": requests, "invariants": []},
        {},
    ],
)
def test_pickled_pass_has_the_same_report(options):
    result = storm(1, peers=1, faults=[], seconds=3, **options)
    report = str(result)
    assert "Requests answered:" in report and ("groupkit.explore" in report) == (options.get("node") is AnswersOnce)
    for _ in range(2):
        result = pickle.loads(pickle.dumps(result))
        assert str(result) == report


def test_few_answers_change_neither_the_verdict_nor_the_doubt_nor_the_note():
    result = storm(1, node=AnswersOnce, peers=1, requests=requests, invariants=[], faults=[], seconds=10)
    assert "Few requests were answered (1 of" in str(result)
    assert result and (result.doubt, result.note) == ("", "")


@pytest.mark.further
@pytest.mark.usefixtures("no_worker_processes")
def test_storm_command_passes_with_the_remark_about_few_answers(tmp_path, capsys):
    file = tmp_path / "answers_once.py"
    source = f"from {__name__} import AnswersOnce, requests\nclass Server(AnswersOnce): pass\n"
    file.write_text(f"{source}invariants = [lambda nodes: len(nodes) < 9]", encoding="utf-8")
    assert main(["storm", f"{file}:Server", "--seeds", "1", "--seconds", "20"]) == 0
    assert "Few requests were answered" in unwrapped(capsys.readouterr().out)
