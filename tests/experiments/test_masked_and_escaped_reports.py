"""Reports hide a secret in each of their sections, and show users' text as text in HTML.

Each test puts a known string into one section, and searches the report for it.
"""

import pickle
import random
import string
from unittest.mock import patch

import cloudpickle
import pytest

from groupkit import Node, Stepping, check, explore, storm
from groupkit.experiments.explore.search import Search
from groupkit.experiments.storm.details import Details

PIN = 90417  # A number is masked only by its position, whereas a string would also be masked by its value.


def test_advice_of_a_storm_masks_a_value_with_a_secret_name():
    details = Details(headline="failed", advice=(f"The state before the restart was password={PIN}.",))
    assert "password=***" in details.advice[0] and str(PIN) not in details.advice[0]


class WrongStore(Node):
    def on_client_request(self, request, value):
        self.answer(request, PIN)


def test_table_of_requests_masks_the_result_of_a_request_with_a_secret_key():
    invariants = [check.Linearizable(check.KeyValueModel)]
    result = storm(0, node=WrongStore, peers=1, requests=lambda _: ("get", "password"), invariants=invariants)
    assert not result
    report = str(result)
    evidence = report[: report.index("events")]
    assert "requests" in evidence and "***" in evidence
    assert str(PIN) not in evidence


def test_storm_report_masks_the_differing_results_of_a_query_for_a_password():
    details = Details(headline="query('password') differs", contrast=(("a", str(PIN)), ("b", "None")))
    assert details.contrast == (("a", "***"), ("b", "***"))


class Flagged(Node):
    is_flagged = False

    def on_client_request(self, request, value):
        self.is_flagged = True


def test_verdict_of_a_search_is_escaped_in_html():
    def never_flagged(nodes):
        if any(node.is_flagged for node in nodes):
            raise AssertionError("<i>flagged</i>")
        return True

    html = explore(Flagged, peers=1, requests={"a": 1}, invariants=[never_flagged], progress=False)._repr_html_()
    assert "&lt;i&gt;flagged" in html and "<i>flagged" not in html


class Saving(Node):
    saved = None

    def on_client_request(self, request, value):
        self.saved = value["password"]
        self.answer(request, self.saved)


def saves_nothing(nodes):
    assert nodes[0].saved is None, f"holds {nodes[0].saved}"


def search_with(password):
    return explore(Saving, peers=1, requests={"a": {"password": password}}, invariants=[saves_nothing])


@pytest.mark.parametrize("seed", range(5))
def test_why_and_steps_of_a_search_are_masked_also_after_pickling(seed):
    password = "".join(random.Random(seed).choices(string.ascii_letters, k=6 + 9 * seed))
    result = search_with(password)
    for copy in [pickle.loads(cloudpickle.dumps(result)), result, pickle.loads(cloudpickle.dumps(result))]:
        assert copy.why.endswith("holds ***")
        assert len(copy.steps) == 1 and "{'password': ***}" in copy.steps[0]
        assert password[:5] not in f"{copy.why} {copy.steps} {copy}"


def test_stepping_takes_the_masked_steps_of_a_search():
    play = Stepping(Saving, peers=1, requests={"a": {"password": "hunter2"}}, invariants=[saves_nothing])
    play.take(*search_with("hunter2").steps)
    assert play.nodes["a"].saved == "hunter2"


def test_search_that_gives_up_masks_the_violation_that_it_could_not_reproduce():
    with patch.object(Search, "happens_live", return_value=False):
        result = search_with("hunter2")
    assert result.verdict == "gave up" and "holds ***" in result.why
    assert "hunter2" not in str(result)


def test_why_of_a_search_masks_a_wrong_response_to_a_request_with_a_secret_key():
    invariants = [check.Linearizable(check.KeyValueModel)]
    result = explore(WrongStore, peers=1, requests={"a": ("get", "password")}, invariants=invariants)
    assert result.verdict == "broken" and str(PIN) not in result.why
