"""The pictures of the manual show what their cells draw today, and the manual's links lead somewhere."""

import json
import os
import re
import subprocess
import sys

import matplotlib as mpl
import pytest

from tests.repository import tree

DOCS = tree.ROOT / "docs"


@pytest.mark.slow
@pytest.mark.in_ci
def test_no_picture_is_stale():
    if f"matplotlib=={mpl.__version__}" not in (tree.ROOT / "constraints.txt").read_text(encoding="utf-8").split():
        pytest.skip("the pictures are drawn with the matplotlib of constraints.txt; another may choose other ticks")
    settings = {**os.environ, "PYTHONPATH": os.pathsep.join([str(tree.ROOT), str(tree.ROOT / "widgets")])}
    command = [sys.executable, str(DOCS / "make_plots.py"), "--check"]
    done = subprocess.run(command, env=settings, capture_output=True, encoding="utf-8", errors="replace", timeout=600)
    assert done.returncode == 0, done.stderr


def test_each_picture_is_checked_and_has_both_themes():
    names = json.loads((DOCS / "plots" / "contents.json").read_text(encoding="utf-8"))
    expected = {f"{name}-{theme}.png" for name in names for theme in ("light", "dark")}
    assert {path.name for path in DOCS.glob("plots/*.png")} == expected


def test_each_plot_of_the_reference_has_a_picture():
    names = (DOCS / "site" / "reference" / "names.txt").read_text(encoding="utf-8").split()
    plots = [name for name in names if re.search(r"\.plot", name) and name != "groupkit.plot"]
    settings = (DOCS / "site" / "conf.py").read_text(encoding="utf-8")
    assert plots and [name for name in plots if f'{name}": "plots/' not in settings] == []


def sections(page):
    """Returns the text below each heading of a page, by its anchor. The anchor "" has the whole page."""
    text = page.read_text(encoding="utf-8")
    _, *parts = re.split(r"^##+ (.+)$", text, flags=re.MULTILINE)
    anchors = [re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in parts[::2]]
    return {"": text, **dict(zip(anchors, parts[1::2], strict=True))}


def test_each_title_of_the_gallery_leads_to_its_picture():
    gallery = (DOCS / "gallery.md").read_text(encoding="utf-8")
    pictures = re.findall(r"(?:plots|screens)/\S+\.png", gallery)
    assert len(pictures) >= 12
    for (page, anchor), picture in zip(re.findall(r"\((\S+\.md)#?([\w-]*)\)", gallery), pictures, strict=True):
        assert picture in sections(DOCS / page)[anchor]


def test_each_link_to_a_heading_finds_it():
    broken = []
    for pattern in ("*.md", "docs/**/*.md", "benchmarks/*.md", "notebooks/*.md", "notebooks/*.ipynb"):
        for path in tree.ROOT.glob(pattern):
            for page, anchor in re.findall(r"\]\(([\w./-]+\.md)?#([\w-]+)\)", path.read_text(encoding="utf-8")):
                target = path.parent / (page or path.name)
                if target.suffix == ".md" and anchor not in sections(target):
                    broken.append(f"{path.name}: {page}#{anchor}")
    assert broken == []
