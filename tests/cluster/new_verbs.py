"""Tests how two new verbs are displayed. ``test_new_verbs.py`` adds them to a copy of groupkit, and runs this file."""

from matplotlib.figure import Figure
from matplotlib.text import Text

from groupkit import Cluster, Counter, fork, plot
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.static import still
from groupkit.timeline.content.chart import content_of
from groupkit_widgets.dashboard.forks import _faults_of_bar
from tests.helpers import virtual
from tests.page import Page


async def led_by_a(peers):
    cluster = Cluster(peers, machine=Counter, seed=1)
    cluster.timeout_now("a")
    await cluster.clock.advance(2)
    return cluster


def texts_of(draw, run):
    ax = draw(run, ax=Figure((12, 5)).add_subplot(), start=1.5, end=3)
    ax.figure.draw_without_rendering()
    return " / ".join(text.get_text() for text in ax.findobj(Text))


@virtual
async def test_new_verb_deafen_on_the_leader_is_shown_as_the_cause_of_the_outage():
    cluster = await led_by_a(3)
    cluster.deafen("a")
    await cluster.clock.advance(6)
    run = cluster.timeline
    assert run.outages()[["why", "reason", "faults"]].values.tolist() == [["the leader a was deafened", "deafen", [1]]]
    assert run.faults()[["verb", "peer", "open"]].values.tolist()[1] == ["deafen", "a", True]
    assert "The leader a was deafened." in str(run.explain()) and "a deafened: from 2.00 s" in str(run.explain())
    assert "a no longer receives messages" in set(run.events()["text"])
    page = Page(whole_run(run))
    assert {(link["src"], link["dst"]) for link in page.links if link["cut"]} == {("b", "a"), ("c", "a")}
    assert page.health["level"] == "hurt" and page.health["rests"][0].endswith("one more failure can stop the group")
    (bar,) = content_of(run, 0, run.end).faults
    assert [bar.start] == run.outages().start.tolist()
    assert ">a deafened since 2 s" in still(run, ring=True) and "the leader a was deafened" in still(run)
    assert "deafened: a" in texts_of(plot.spacetime, run) and "a deafened" in texts_of(plot.committed, run)
    assert _faults_of_bar(run, bar.subject, bar.start, None) == ("verb in ['deafen']", [0])
    assert fork(run, without=run.faults().iloc[1]).timeline.outages().empty
    cluster.heal("a", "b")
    await cluster.clock.advance(3)
    assert ">a partly deafened" in still(run) and run.last(1).faults()["open"].any()


@virtual
async def test_new_verb_deafen_on_a_clients_peer_is_shown_as_the_cause_of_a_client_outage():
    cluster = await led_by_a(3)
    cluster.deafen("b")
    cluster.client(peer="b")
    await cluster.clock.advance(1)
    assert cluster.timeline.outages().empty
    (stuck,) = cluster.timeline.outages(clients=True).itertuples()
    assert (stuck.why, stuck.reason) == ("b was deafened", "peer_cut_off")


@virtual
async def test_new_verb_line_up_is_shown_with_the_links_that_it_cuts():
    cluster = await led_by_a(4)
    cluster.line_up()
    await cluster.clock.advance(6)
    run = cluster.timeline
    assert run.outages()[["why", "reason"]].values.tolist() == [["the links a–c, a–d and b–d were cut", "line_up"]]
    (bar,) = content_of(run, 0, run.end).faults
    assert bar.start == run.outages().start[0] and ">a–c, a–d, b–d severed since 2 s" in still(run)
    assert "severed: a–c, a–d, b–d" in texts_of(plot.spacetime, run)
