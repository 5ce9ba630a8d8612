"""Reports hide a secret in each of their sections, and show users' text as text in HTML.

Each test puts a known string into one section, and searches the report for it.
"""

from groupkit import Node, check, explore, storm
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
