"""Tests the data and the styles of the ``Replay`` widget, and the output that it leaves without a kernel.

The expected values come from the timeline and from the standalone HTML page of the same run.
"""

import json
import re
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, Counter, Timeline, run
from groupkit.pictures.page import html_page
from groupkit_widgets import Replay


def record_run(peers=5, leaderships=2):
    async def main():
        cluster = Cluster(peers, machine=Counter)
        leader = await cluster.when().leader_elected()
        await cluster[leader].group.execute(Counter.Increment(1))
        for _ in range(leaderships - 1):
            cluster.kill(leader)
            await cluster.when().leader_changed()
            cluster.restart(leader)
            leader = await cluster.when().leader_elected()
        await cluster.close()
        return cluster.timeline

    return run(main, seed=4)


def test_replay_widget_contains_the_player_and_the_same_data_as_the_html_page():
    timeline = record_run()
    replay = Replay(timeline)
    assert "function startReplay(" in replay._esm and ".gk-replay" in replay._css
    assert json.loads(replay._run) == json.loads(html_page.data(timeline))
    assert replay.get_state()["_run"] == replay._run


def test_replay_styles_apply_only_to_groupkit_widgets_and_their_output_area():
    heads = re.findall(r"([^{}]+)\{", str(Replay._css).partition("*/")[2])
    selectors = [part.strip() for head in heads if not head.strip().startswith("@") for part in head.split(",")]
    outside = [selector for selector in selectors if " .gk" not in f" {selector}"]
    assert len(selectors) > 30
    assert outside == [".cell-output-ipywidget-background:has(.gk):not(:has(.widget-container))"]


@pytest.mark.further
def test_replay_of_a_loaded_timeline_has_the_same_data_as_that_of_the_original(tmp_path):
    timeline = record_run()
    timeline.save(tmp_path / "run.jsonl")
    assert json.loads(Replay(Timeline.load(tmp_path / "run.jsonl"))._run) == json.loads(Replay(timeline)._run)


def test_replay_does_not_change_when_the_cluster_keeps_running():
    async def main():
        async with Cluster(3) as cluster:
            await cluster.when().leader_elected()
            replay = Replay(cluster.timeline)
            before, end = replay._run, cluster.timeline.end
            await cluster.clock.advance(1)
            assert replay._run == before and json.loads(before)["t"] == round(end, 6)
            assert f"0 to {end:.4g} s" in repr(replay)

    run(main, seed=1)


def test_replay_output_includes_a_static_image_and_a_text_summary():
    timeline = record_run()
    data, _ = Replay(timeline)._repr_mimebundle_()
    root = ElementTree.fromstring(data["image/svg+xml"])
    assert root.tag.endswith("svg") and "5 peers" in root[0].text
    first, second = timeline.leadership().itertuples()
    lines = data["text/plain"].splitlines()
    assert lines[0].startswith("5 peers, 0 to ") and "2 terms led by 2 peers" in lines[0]
    assert lines[1] == f"  {first.leader} led term 1 from {first.start:.4g} to {first.end:.4g} s"
    assert lines[2].startswith(f"  {second.leader} led term 2 ")
    assert lines[-1] == "(a replay: it moves only in a running notebook)"


@pytest.mark.further
def test_replay_text_summary_lists_only_12_of_15_leaderships():
    data, _ = Replay(record_run(3, leaderships=15))._repr_mimebundle_()
    lines = data["text/plain"].splitlines()
    assert len(lines) == 15 and lines[-2] == "  … and 3 more"


@pytest.mark.parametrize("wrong", ["run.jsonl", None, Counter()])
def test_replay_raises_type_error_if_its_argument_is_not_a_timeline(wrong):
    with pytest.raises(TypeError, match=r"Replay takes a Timeline, such as cluster.timeline or Timeline.load\(path\)"):
        Replay(wrong)
