"""Checks that the plots in the manual match what their code draws today, and that links to headings are valid."""

import json
import os
import re
import subprocess
import sys

import matplotlib as mpl
import pytest

from tests.repository import tree

DOCS = tree.ROOT / "docs"


@pytest.mark.further
def test_plots_in_the_manual_match_what_their_code_draws():
    if f"matplotlib=={mpl.__version__}" not in (tree.ROOT / "constraints.txt").read_text(encoding="utf-8").split():
        pytest.skip("the pictures are drawn with the matplotlib of constraints.txt; another may choose other ticks")
    settings = {**os.environ, "PYTHONPATH": os.pathsep.join([str(tree.ROOT), str(tree.ROOT / "widgets")])}
    command = [sys.executable, str(DOCS / "make_plots.py"), "--check"]
    done = subprocess.run(command, env=settings, capture_output=True, encoding="utf-8", errors="replace", timeout=600)
    assert done.returncode == 0, done.stderr


def test_each_plot_in_the_manual_is_listed_and_has_a_light_and_a_dark_image():
    names = json.loads((DOCS / "plots" / "contents.json").read_text(encoding="utf-8"))
    expected = {f"{name}-{theme}.png" for name in names for theme in ("light", "dark")}
    assert {path.name for path in DOCS.glob("plots/*.png")} == expected


def test_each_plot_function_in_the_reference_has_an_image():
    names = (DOCS / "site" / "reference" / "names.txt").read_text(encoding="utf-8").split()
    plots = [name for name in names if re.search(r"\.plot", name) and name != "groupkit.plot"]
    settings = (DOCS / "site" / "conf.py").read_text(encoding="utf-8")
    assert plots and [name for name in plots if f'{name}": "plots/' not in settings] == []


def sections(page):
    """Return the text below each heading of a page, by anchor. The empty anchor maps to the whole page."""
    text = page.read_text(encoding="utf-8")
    _, *parts = re.split(r"^##+ (.+)$", text, flags=re.MULTILINE)
    anchors = [re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in parts[::2]]
    return {"": text, **dict(zip(anchors, parts[1::2], strict=True))}


def test_each_gallery_title_links_to_the_section_that_contains_its_image():
    gallery = (DOCS / "gallery.md").read_text(encoding="utf-8")
    pictures = re.findall(r"(?:plots|screens)/\S+\.png", gallery)
    assert len(pictures) >= 12
    for (page, anchor), picture in zip(re.findall(r"\((\S+\.md)#?([\w-]*)\)", gallery), pictures, strict=True):
        assert picture in sections(DOCS / page)[anchor]


def test_links_to_headings_in_the_documentation_are_not_broken():
    broken = []
    for pattern in ("*.md", "docs/**/*.md", "benchmarks/*.md", "notebooks/*.md", "notebooks/*.ipynb"):
        for path in tree.ROOT.glob(pattern):
            for page, anchor in re.findall(r"\]\(([\w./-]+\.md)?#([\w-]+)\)", path.read_text(encoding="utf-8")):
                target = path.parent / (page or path.name)
                if target.suffix == ".md" and anchor not in sections(target):
                    broken.append(f"{path.name}: {page}#{anchor}")
    assert broken == []
