"""Tests the report that a notebook displays for a violation. The expected events come from ``Timeline.events``."""

import re
from itertools import count

import pytest

from groupkit import Cluster, ConsensusConfig, Rules, StateMachine
from groupkit.timeline.violation_report import details
from tests.helpers import virtual


@pytest.mark.further
@virtual
async def test_violation_report_states_how_many_events_each_gap_omits():
    cluster = Cluster(5, rules=Rules().without("one_vote_a_term"), seed=2)
    cluster.timeout_now("a")
    cluster.timeout_now("b")
    await cluster.clock.advance(0.1)
    violation = cluster.violations[0]
    facts, _, table = violation._repr_html_().partition("Events that led to it")
    assert "both elected leader in term 1" in facts and "at most one leader" in facts

    events, position = cluster.timeline.events(), 0
    for text in re.findall(r">([^<>]+)</td></tr>", table):
        gap = re.fullmatch(r"… (\d+) events? omitted", text)
        assert gap or text == events.text[position]
        position += int(gap[1]) if gap else 1
    assert "omitted" in table and events.kind[position] == "violation"


@virtual
async def test_violation_report_names_the_invariant_once_and_escapes_its_message():
    def leaderless(nodes):
        assert all(node.role != "leader" for node in nodes), "<i>"

    cluster = Cluster(3, seed=1, invariants=[leaderless])
    await cluster.clock.advance(5)
    page = cluster.violations[0]._repr_html_()
    assert page.count("leaderless") == 1 and "&lt;i&gt;" in page


class Unrepeatable(StateMachine):
    total = 0

    def apply(self, command, ctx):
        self.total = next(NUMBERS)


class Forgetful(StateMachine):
    total = 0

    def apply(self, command, ctx):
        self.total += 1

    def snapshot(self):
        return self.total

    def restore(self, data):
        self.total = 0


NUMBERS = count()


@pytest.mark.parametrize(("machine", "suspect"), [(Unrepeatable, "Unrepeatable.apply"), (Forgetful, "snapshot()")])
@virtual
async def test_violation_report_suspects_snapshots_first_only_if_a_peer_has_installed_one(machine, suspect):
    cluster = Cluster(3, machine=machine, seed=1, config=ConsensusConfig(snapshot_every=4))
    cluster.kill("c")
    await cluster.when().leader_elected()
    for _ in range(9):
        await cluster["a"].group.execute(1)
        await cluster.clock.advance(1)
    cluster.restart("c")
    await cluster.clock.advance(5)
    summary, values, causes = details(cluster.violations[0])
    assert summary.endswith("after the same commands.") and len({text for _, text in values}) == 2
    assert causes[0].startswith(suspect) and "different commands" not in " ".join(causes)
