"""Tests the real outages that lesson 15 reproduces. The expected values come from its reports and solutions."""

import re
from math import inf, nan

import matplotlib.pyplot as plt
import pytest
from matplotlib.figure import Figure
from pandas.testing import assert_frame_equal

from groupkit import Counter, Timeline
from groupkit_lessons import base, checks, puzzle, real_outages
from groupkit_widgets.dashboard.static_image import focus_on_screen
from tests.helpers import virtual
from tests.notebooks.clicking_student import clicking_student
from tests.notebooks.definitions import definitions
from tests.notebooks.reading import captured_output
from tests.notebooks.student import says

pytestmark = pytest.mark.further


@virtual
async def test_lesson_15_one_cut_link_repeatedly_deposes_the_same_leader():
    run = await definitions(15)["lesson"].record("cloudflare")
    assert len(run.outages()) >= 8 and set(run.leadership()["leader"]) == {"a"}
    assert set(run.elections()["peer"]) == {"a", "b"}


@virtual
async def test_lesson_15_with_check_quorum_alone_the_only_outage_starts_after_the_link_is_repaired():
    run = await definitions(15)["lesson"].record("cloudflare", check_quorum=True)
    (start,) = run.outages()["start"]
    assert start >= run.faults().query("verb == 'cut'")["end"].max()
    assert "clock" not in run.outages()["why"].iloc[0]


@virtual
async def test_lesson_15_slow_clock_alone_causes_no_outage():
    says(15, "the clock of peer `c` at one fifth of normal speed", "The slow clock alone does not cause an outage")
    lesson = definitions(15)
    assert (await lesson["lesson"].record("cloudflare")).faults().iloc[0][["verb", "peer"]].tolist() == ["drift", "c"]
    async with await lesson["lesson"].start() as cluster:
        cluster.client(every=0.2, peer="c", timeout=20)
        cluster.drift("c", 1 / 5)
        await cluster.clock.advance(52)
    assert cluster.timeline.outages().empty and cluster.timeline.outages(clients=True).empty


@virtual
async def test_lesson_15_slow_disks_prevent_elections_and_commits_unless_the_election_timeout_is_long():
    record = definitions(15)["lesson"].record
    run, cured = await record("etcd"), await record("etcd", election_timeout=5)
    outcomes = run.elections().query("4 < end < 60")["outcome"]
    assert len(outcomes) >= 20 and "won" not in set(outcomes)
    assert set(run.messages()["fate"]) <= {"delivered", "on its way"}
    assert run.commands().query("15 < committed < 60").empty
    assert len(cured.commands().query("15 < committed < 60")) >= 4


@virtual
async def test_lesson_15_election_is_listed_one_disk_write_after_its_timer_expires():
    says(15, "The election timer of `b` expires at 5.14 s", "its election is listed as starting at 9.14 s")
    run = await definitions(15)["lesson"].record("etcd")
    expired = run.timers().query("peer == 'b' and ran_out")["due"].min()
    started = run.elections().query("peer == 'b'")["start"].min()
    assert (round(expired, 2), round(started, 2)) == (5.14, 9.14)


@virtual
async def test_lesson_15_one_power_cut_and_one_lost_message_lose_a_committed_command():
    says(15, "`c` refuses its vote, but `a` grants it, so `b` leads without the command")
    cluster = await definitions(15)["lesson"].start(sync_delay=120)
    cluster.cut("a", "b", one_way=True)
    assert (await cluster["a"].group.execute(Counter.Increment(100))).result == 100
    cluster.kill("a")
    cluster.heal()
    cluster.restart("a")
    assert len(cluster.timeline.messages().query("fate == 'cut' and entries > 0")) == 1
    await cluster.clock.advance(0.5)
    cluster.timeout_now("b")
    await cluster.clock.advance(10)
    votes = cluster.timeline.votes().query("term == 2")
    assert dict(zip(votes["voter"], votes["granted"])) == {"a": True, "b": True, "c": False}
    assert (await cluster["c"].group.query(Counter.Value())).result == 0


@pytest.mark.parametrize(
    "case, wrong, right",
    [
        ("cloudflare", {"link": {"b", "c"}}, {"link": {"a", "b"}}),
        ("etcd", {"travel": 0.015, "silence": 1}, {"travel": 0.015, "silence": 4}),
        ("nats", {"lost": 478, "age": ...}, {"lost": 478, "age": 120}),
    ],
)
@virtual
async def test_lesson_15_shows_the_plot_and_the_outage_card_only_after_a_correct_diagnosis(
    case, wrong, right, monkeypatch
):
    says(15, "Once your diagnosis is right, the check plots the run and offers the card", "of the longest outage")
    lesson, cards, plotted = definitions(15), [], []
    monkeypatch.setattr(checks, "display", lambda output, raw: cards.append(output))
    monkeypatch.setattr(Timeline, "plot", lambda run, **options: plotted.append(run))
    run = await lesson["lesson"].record(case)
    lesson["lesson"].check_cause(run, **wrong)
    assert not cards and not plotted

    lesson["lesson"].check_cause(run, **right)
    (card,) = cards
    assert card["text/plain"].startswith(f"Outage of {run.outages()['duration'].max():.2f} s") and plotted == [run]
    visible = re.sub("(?s)</summary>.*</details>", "", card["text/html"])
    assert "Outage of" in card["text/html"] and "Outage of" not in visible, "the card gives the fix away"


@pytest.mark.parametrize("case, answer", [("cloudflare", {"link": {"a", "b"}}), ("nats", {"age": 120})])
@virtual
async def test_lesson_15_plot_of_a_right_diagnosis_fits_above_its_verdict_on_a_laptop(case, answer, monkeypatch):
    heights = []
    monkeypatch.setattr(real_outages, "show_verdict", lambda *_: heights.append(plt.gcf().bbox.height))
    lesson = real_outages.Lesson()
    lesson.check_cause(await lesson.record(case), **answer)
    assert plt.gcf().axes and heights[0] <= 420  # pixels above the verdict, in a window of 1366 by 768
    plt.close("all")


@pytest.mark.parametrize(
    "case, start, cure",
    [("cloudflare", 2, {}), ("cloudflare", 2, {"pre_vote": True}), ("etcd", 2, {}), ("nats", 150, {"sync_delay": 5})],
)
@virtual
async def test_lesson_15_dashboard_plays_the_recorded_run_from_just_before_its_fault(case, start, cure, monkeypatch):
    shown, lesson = [], real_outages.Lesson()
    monkeypatch.setattr(base, "show_dashboard", lambda cluster, **options: shown.append(cluster))
    cluster = await lesson.play(case, **cure)
    run = await lesson.record(case, **cure)
    elected = run.leadership()["start"].min()
    assert shown == [cluster] and cluster.clock.pace == 1 and cluster.clock.paused
    assert 1 < elected + start - cluster.clock.now < 2 and cluster.leader() == "a"
    await cluster.clock.advance(run.end - cluster.clock.now)
    assert_frame_equal(cluster.timeline.entries(), run.entries())

    await lesson.record("nats, leader only")
    assert "closed" in repr(cluster), "the panel must not show one failure beside the text about another"


@pytest.mark.parametrize(
    "case, cure, message",
    [
        ("aws", {}, "case must be one of .*'etcd'.*, not 'aws'"),
        ("etcd", {"election_timeout": "5"}, "election_timeout must be a number of seconds, such as 2, not '5'"),
        ("etcd", {"election_timeout": True}, "must be a number of seconds, such as 2, not True"),
        ("etcd", {"check_quorum": "no"}, "check_quorum must be True or False, not 'no'"),
        *[("nats", {"sync_delay": bad}, f"must not be negative, not {bad}") for bad in (-0.5, inf, nan)],
    ],
)
@virtual
async def test_lesson_15_refuses_to_play_an_unknown_case_or_an_invalid_setting(case, cure, message):
    with pytest.raises(ValueError, match=message):
        await real_outages.Lesson().play(case, **cure)


@pytest.mark.parametrize(
    "case, cure, verdict",
    [
        ("etcd", {"election_timeout": 1.0}, "election_timeout was already 1"),
        ("etcd", {"election_timeout": 0.4}, "must be from 0.5 to 10 s"),
        ("etcd", {"election_timeout": 0.5}, "Not yet: 1 outage"),
        ("etcd", {"election_timeout": 10}, "Right"),
        ("etcd", {"election_timeout": 10.5}, "must be from 0.5 to 10 s"),
        ("etcd", {"sync_delay": 20}, "Not yet: 1 outage"),
        ("etcd", {"sync_delay": -1}, "sync_delay must be finite and must not be negative, not -1"),
        ("nats", {"sync_delay": 120}, "sync_delay was already 120"),
        ("nats", {"sync_delay": 0.2}, "just after an acknowledgement"),
        ("nats", {"sync_delay": 0}, "Right"),
    ],
)
@virtual
async def test_lesson_15_judges_a_setting_at_each_limit(case, cure, verdict):
    with captured_output() as printed:
        await real_outages.Lesson().check_cure(case, cure)
    assert verdict in printed.getvalue()


@pytest.mark.parametrize(
    "steps, verdict",
    [
        ("isolate b; write; kill c; heal; isolate a; restart c", "Right"),
        ("isolate b; write; kill a; heal; isolate c; restart a", "Right"),
        ("isolate b; write", "no peer loses power"),
        ("isolate b; write; kill a; kill c", "only once, not 2 times"),
        ("write; kill c; isolate a; restart c", "no committed write is lost"),
        ("isolate b; write; kill c; heal; isolate a; wipe c", "even with fsync"),
        ("isolate d", "Not yet: .*'d'"),
        ("wait", "still waiting after 300 simulated seconds"),
    ],
)
@virtual
async def test_lesson_15_accepts_only_a_write_that_one_power_cut_has_lost(steps, verdict, monkeypatch):
    async def story(cluster):
        for verb, *peers in map(str.split, steps.split("; ")):
            if verb == "write":
                await cluster["a"].group.execute(Counter.Increment(100))
            elif verb == "wait":
                await cluster.clock.sleep(301)
            elif verb == "wipe":
                cluster.restart(*peers, wipe=True)
            else:
                getattr(cluster, verb)(*peers)

    shown = []
    monkeypatch.setattr(base, "show_dashboard", lambda cluster, **options: shown.append(cluster))
    with captured_output() as printed:
        await real_outages.Lesson().check_loss(story)
    assert re.search(verdict, printed.getvalue())
    assert all(peer.group.is_online() for cluster in shown for peer in cluster), "the check repairs all faults"


@pytest.mark.parametrize(
    "case, cure",
    [*[(case, {}) for case in real_outages.INCIDENTS], ("cloudflare", {"check_quorum": True})],
    ids=str,
)
def test_lesson_15_playback_waits_for_play_and_then_stops_where_the_checked_run_ends(case, cure):
    with clicking_student(15) as student, captured_output():
        student.run(0)
        student.notebook.run(f"run = await lesson.record({case!r}, **{cure})\nawait lesson.play({case!r}, **{cure})")
        run, start = student.notebook.peek("run"), student.shown.clock.now
        student.read()
        assert student.shown.clock.now == start and student.shown.timeline.outages().empty

        student.click({"do": "resume"})
        student.read()
        assert student.shown.clock.now == pytest.approx(run.end) and student.shown.clock.autopause
        assert [*student.shown.timeline.outages()["start"]] == [*run.outages()["start"]] != []


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize(
    "case, fixes",
    [
        ("cloudflare", {"pre_vote=True"}),
        ("etcd", {"election_timeout=5", "election_timeout=10"}),
        ("nats", {"sync_delay=0"}),
    ],
)
@virtual
async def test_lesson_15_each_offered_change_is_plotted_and_judged_like_the_written_cure(case, fixes, monkeypatch):
    lesson, puzzles, plots = real_outages.Lesson(), [], []

    async def show(game, experiment):
        puzzles.append((game._control, experiment))

    monkeypatch.setattr(puzzle.Puzzle, "show", show)
    monkeypatch.setattr(
        real_outages, "draw_svg", lambda draw, figsize: plots.append(Figure().subplots()) or draw(plots[-1])
    )
    await lesson.choose_cure(case)
    ((control, experiment),) = puzzles
    assert control.label == "no change" and len(control.options) == 9
    assert puzzle.describe(control).startswith("one of: no change, election_timeout=0.5, election_timeout=2,")
    original = await lesson.record(case)

    for label, value in control.options:
        verdict, _ = await experiment(value)
        cure = {} if label == "no change" else eval(f"dict({label})")
        runs = [original, await lesson.record(case, **cure)] if cure else [original]
        assert ("✓" in verdict, "✗" in verdict) == (label in fixes, bool(cure) and label not in fixes)
        with captured_output() as printed:
            await lesson.check_cure(case, cure)
        assert printed.getvalue().startswith("Right") == (label in fixes) and "already" not in printed.getvalue()

        for run, text, curve, bars in zip(runs, verdict.splitlines(), plots[-1].lines, plots[-1].collections):
            outages, lost = run.outages(), len(run.commands().query("outcome == 'reverted'"))
            assert re.findall(r"[\d.]+(?= )", text) == [
                str(len(outages)),
                f"{outages['duration'].sum():.1f}",
                str(lost),
            ]
            offset = run.end - real_outages.INCIDENTS[case].end  # In the plot, both runs have their faults at one time.
            drawn = [time + offset for bar in bars.get_paths() for time in bar.get_extents().intervalx]
            assert drawn == pytest.approx([*outages[["start", "end"]].to_numpy().flat], abs=0.2)
            assert curve.get_ydata()[-1] == run.committed()["c"].iloc[-1]
        assert [curve.get_label() for curve in plots[-1].lines] == ["original", "changed"][: len(runs)]


@pytest.mark.parametrize("case", real_outages.INCIDENTS)
@virtual
async def test_lesson_15_dashboard_does_not_open_with_a_timeline_that_holds_an_earlier_time(case, monkeypatch):
    shown = []
    monkeypatch.setattr(base, "show_dashboard", lambda cluster, show: shown.extend(show))
    cluster = await real_outages.Lesson().play(case)
    assert ("timeline" in shown) == (focus_on_screen(cluster) is None)
