"""Tests that slow calls show a progress bar in a notebook or a terminal, and nowhere else.

The tests change ``progress.DELAY`` to make a call count as slow or as fast.
"""

import io
import sys
from itertools import groupby

import pytest

from groupkit import Cluster, Counter, Timeline, fork, replay, sweep
from groupkit.internal import progress
from groupkit.internal.printing import silence
from groupkit.timeline import files
from tests.front_end import front_end
from tests.helpers import virtual

CALLS = {
    "fork": lambda timeline, folder: fork(timeline, 9, machine=Counter).close(),
    "replay": lambda timeline, folder: replay(timeline).close(),
    "to_html": lambda timeline, folder: timeline.to_html(folder / "run.html"),
    "save": lambda timeline, folder: timeline.save(folder / "other.gz"),
    "load": lambda timeline, folder: Timeline.load(folder / "run.gz"),
}


class Terminal(io.StringIO):
    def isatty(self):
        return True


async def record_run():
    async with Cluster(3, machine=Counter, seed=1) as cluster:
        cluster.client(every=0.2)
        await cluster.clock.advance(10)
    return cluster.timeline


@pytest.mark.further
@pytest.mark.parametrize("name", CALLS)
@virtual
async def test_progress_bar_appears_for_a_slow_call_in_a_terminal_but_not_in_a_pipe_or_when_silenced(
    name, monkeypatch, tmp_path
):
    (await record_run()).save(tmp_path / "run.gz")

    def written(stream, delay):
        monkeypatch.setattr(sys, "stderr", stream)
        monkeypatch.setattr(progress, "DELAY", delay)
        CALLS[name](Timeline(files.load(tmp_path / "run.gz")), tmp_path)
        return stream.getvalue()

    *_, bar, blank, rest = written(Terminal(), delay=0).split("\r")
    assert bar.startswith(f"{name}: ") and not blank.strip() and not rest  # it is removed at the end
    assert not written(Terminal(), delay=100)
    assert not written(io.StringIO(), delay=0)
    with silence():
        assert not written(Terminal(), delay=0)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("name", CALLS)
@virtual
async def test_each_stage_of_a_slow_call_reports_its_progress_as_a_fraction(name, monkeypatch, tmp_path):
    monkeypatch.setattr(progress, "BATCH", 20)
    monkeypatch.setattr("groupkit.cluster.replays.playback.SLICE", 20)
    timeline, reports = await record_run(), []
    timeline.save(tmp_path / "run.gz")
    with progress.reported_to(lambda *report: reports.append(report)):
        CALLS[name](timeline, tmp_path)
    assert reports and all(0 <= share <= 1 for _, share in reports)
    for stage, of_stage in groupby(reports, key=lambda report: report[0]):
        assert max(share for _, share in of_stage) > 0.5, stage


def test_replay_inside_a_parameter_sweep_shows_no_progress_bar_of_its_own(monkeypatch):
    async def again(seed):
        await replay(await record_run()).close()
        return {"done": True}

    monkeypatch.setattr(sys, "stderr", Terminal())
    monkeypatch.setattr(progress, "DELAY", 0)
    assert sweep(again, {}, 1, progress=False)["error"].isna().all()
    assert not sys.stderr.getvalue()


def test_progress_bar_is_removed_when_the_call_is_interrupted(monkeypatch):
    monkeypatch.setattr(sys, "stderr", Terminal())
    monkeypatch.setattr(progress, "DELAY", 0)
    with pytest.raises(KeyboardInterrupt), progress.shown("fork"):
        _kept = progress._current.listener  # tqdm removes a bar that is freed, but a notebook does not
        progress.report("playing", 0.5)
        raise KeyboardInterrupt
    before = sys.stderr.getvalue()
    progress.report("playing", 0.6)
    assert "fork: playing  50%" in before and before.endswith(" \r") and sys.stderr.getvalue() == before


@pytest.mark.slow
def test_notebook_shows_a_progress_bar_for_a_slow_replay_and_clears_it_afterwards(tmp_path):
    with front_end(tmp_path) as page:
        page.run(
            "from groupkit import *\nfrom groupkit.internal import progress\ncluster = Cluster(3, pace=float('inf'))"
        )
        page.run("await cluster.clock.advance(5)")
        for delay, bars in ((100, 0), (0, 1)):
            request = page.finish(page.start(f"progress.DELAY = {delay}\nagain = replay(cluster.timeline)"))
            assert len(page.answers(request, "display_data")) == bars
            assert not page.answers(request, "stream") and not page.answers(request, "error")
        (first,), (*_, last) = (page.answers(request, kind) for kind in ("display_data", "update_display_data"))
        assert "<progress" in str(first) and "replay: playing" in str(first) and "replay" not in str(last["data"])

        page.run("%env TQDM_DISABLE=1")
        request = page.finish(page.start("again = replay(cluster.timeline)"))
        assert not page.answers(request, "display_data", "error")


@pytest.mark.parametrize(
    ("options", "lines"), [({}, 1), ({"leave": False}, 0), ({"delay": 1000}, 0), ({"disable": True}, 0)]
)
def test_progress_bar_writes_at_most_its_final_line_if_the_stream_is_not_a_terminal(options, lines):
    def written(stream, **options):
        with progress.progress_bar(total=3, file=stream, mininterval=0, **options) as bar:
            for step in range(3):
                bar.update()
                bar.set_postfix_str(f"step {step}")
        bar.close()
        return stream.getvalue()

    log = written(io.StringIO(), **options)
    assert "\r" not in log and log.count("3/3") == len(log.splitlines()) == lines
    assert written(Terminal()).count("\r") > 3
