"""Tests that the Python code of the documentation site works with the current widgets.

The site itself is built and tested in ``tests/browser/test_site.py``.
"""

import subprocess
import sys

import pytest

from tests.repository import tree

SITE = tree.ROOT / "docs" / "site"

REPLAYS = """
import replays
from IPython.display import HTML
from groupkit import Cluster, run
from groupkit_widgets import Replay

async def main():
    async with Cluster(3, seed=7) as cluster:
        await cluster.when().leader_elected()
        return cluster.timeline

text = replays.page(Replay(run(main))).data
assert text.startswith('<div class="gk-run"><svg'), text[:200]
assert '<script type="application/json">{' in text
"""


def check(program: str) -> None:
    paths = [str(SITE), str(tree.ROOT), str(tree.ROOT / "widgets")]
    start = f"import sys; sys.path[:0] = {paths}\n"
    command = [sys.executable, "-c", start + program]
    done = subprocess.run(command, cwd=tree.ROOT, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
def test_documentation_site_renders_a_replay_widget_as_standalone_html() -> None:
    check(REPLAYS)


@pytest.mark.slow
def test_site_playground_starts_without_the_jupyter_libraries():
    """The page has only stubs for these libraries, so each name that a widget imports from them needs a stub."""
    program = """
import asyncio, json, runpy, sys, types

async def main():
    sent = []
    sys.modules["page"] = types.SimpleNamespace(post=sent.append)
    names = runpy.run_path("docs/site/static/playground.py")
    names["receive"](json.dumps({"do": "open", "page": "one"}))
    await names["cluster"].clock.advance(3)
    print(json.loads(sent[0])["k"])
    await names["cluster"].close()

asyncio.run(main())
"""
    done = subprocess.run([sys.executable, "-c", program], cwd=tree.ROOT, capture_output=True, text=True, timeout=120)
    assert done.stdout == "full\n", done.stderr


ENTRIES = {
    "groupkit.Cluster": "class",
    "groupkit.Cluster.when": "method",
    "groupkit.Group.when": "method",
    "groupkit.Group.execute": "method",
    "groupkit.Group.feed": "method",
    "groupkit.Network.kill": "method",
    "groupkit.When.leader_changed": "method",
    "groupkit.Storm.harm": "attribute",
    "groupkit.storm": "function",
    "groupkit.plot.roles": "function",
    "groupkit_widgets.Dashboard": "class",
}


@pytest.mark.further
@pytest.mark.parametrize(
    ("code", "entry"),
    [
        ("Cluster(5, rules=Rules(pre_vote=False))", "groupkit.Cluster"),
        ("Dashboard", "groupkit_widgets.Dashboard"),
        ("cluster.kill(cluster.leader())", "groupkit.Network.kill"),
        ('cluster["c"].group.when()', "groupkit.Group.when"),
        ("await group.when().leader_changed()", "groupkit.When.leader_changed"),
        ("execute", "groupkit.Group.execute"),
        ("group.feed", "groupkit.Group.feed"),
        ("storm(3)", "groupkit.storm"),
        ("plot.roles", "groupkit.plot.roles"),
        ("storm", None),
        ("when()", None),
        ("feed", None),
        ("harm", None),
        ("process.kill()", None),
    ],
)
def test_inline_code_is_linked_to_the_reference_only_if_its_entry_is_clear(code, entry):
    from reference_links import find_entry  # in docs/site; it imports Sphinx, which is slow

    assert find_entry(code, ENTRIES) == entry
