"""Draw the manual's figures into docs/plots/, in a light and a dark version.

    python docs/make_plots.py            redraws the figures that are stale
    python docs/make_plots.py --all      redraws every figure, for example after a change to sizes or margins
    python docs/make_plots.py --check    lists the stale figures, and fails if there are any

Each image on a page shows the figure drawn by the last code cell above it. An image is stale if the hash of that
figure's text, colours and data differs from the hash in ``plots/contents.json``. Pixels are not compared, because they
depend on the fonts and the processor.
"""

import argparse
import hashlib
import json
import re
import sys
import tempfile
from collections.abc import Callable, Collection, Iterator
from contextlib import chdir, contextmanager
from functools import partial
from pathlib import Path
from unittest.mock import patch

import matplotlib.pyplot as plt
import numpy as np
import pandas as pd
from matplotlib.backend_bases import RendererBase
from matplotlib.backends.backend_agg import RendererAgg
from matplotlib.colors import to_hex
from matplotlib.figure import Figure
from matplotlib.textpath import TextToPath
from PIL import Image

from groupkit import plot, run, sweep
from groupkit.plot.pixels import unit_width
from tests.repository.cells import run_cell

DOCS = Path(__file__).resolve().parent
PLOTS = DOCS / "plots"
CONTENTS = PLOTS / "contents.json"
PAGES = [DOCS.parent / "README.md", *sorted(set(DOCS.glob("*.md")) - {DOCS / "gallery.md"})]
CELL_OR_PICTURE = re.compile(r"```python\n(.*?)```|plots/([\w-]+)-light\.png", re.DOTALL)
COLOURS = 256  # per image, which is enough for plots and keeps the files small
THEMES = {"light": ["default"], "dark": ["default", "dark_background"]}


def beside_etcd() -> None:
    """Draws the results of ``dev.py bench --only etcd --json docs/plots/etcd.json``. No cell draws this figure."""
    measured = json.loads((PLOTS / "etcd.json").read_text(encoding="utf-8"))
    rows = [(system, one) for system, seconds in next(iter(measured["etcd"].values())).items() for one in seconds]
    column = "failover time (s)"
    plot.cdf(pd.DataFrame(rows, columns=["system", column]), column, by="system")


async def run_page(page: Path, wanted: Collection[str], use: Callable[[str, Figure], None]) -> None:
    """Runs a page's cells up to the last ``wanted`` figure, and calls ``use(name, figure)`` for each wanted one."""
    variables: dict[str, object] = {"__name__": "__main__", "display": lambda *widgets: None}
    cells = []
    for code, name in CELL_OR_PICTURE.findall(page.read_text(encoding="utf-8")):
        if code:
            cells.append(code)
        elif name in wanted:
            while cells:
                plt.close("all")
                await run_cell(cells.pop(0), page.name, variables)
            if name == "etcd":
                beside_etcd()
            assert len(plt.get_fignums()) == 1, f"{page.name}: the cell above the picture {name} must draw one figure"
            use(name, plt.gcf())
            plt.close("all")


def draw(wanted: Collection[str], theme: str, use: Callable[[str, Figure], None]) -> None:
    """Draws the ``wanted`` figures of all pages. Files that the cells write go into a temporary folder."""
    with tempfile.TemporaryDirectory() as folder, chdir(folder), plt.style.context(THEMES[theme]):
        for page in PAGES:
            run(run_page, page, wanted, use)


@contextmanager
def letters_of_one_size() -> Iterator[None]:
    """Measures text without a font, so that the same labels fit on every computer."""

    def measure(self, text, prop, ismath):
        size = prop.get_size_in_points() * getattr(self, "dpi", 72) / 72
        return 0.55 * size * len(text), size, 0.2 * size

    method = "get_text_width_height_descent"
    with (
        patch.object(RendererBase, method, measure),
        patch.object(RendererAgg, method, measure),
        patch.object(TextToPath, method, measure),
    ):
        yield
    unit_width.cache_clear()


class Inventory(RendererBase):
    """A renderer that lists the texts and the colours of a figure, without their positions."""

    def __init__(self) -> None:
        super().__init__()
        self.items: list[str] = []

    def draw_text(self, gc, x, y, text, *arguments, **options):
        self.items.append(text)

    def draw_path(self, gc, path, transform, fill=None):
        self.items.append(to_hex(gc.get_rgb() if fill is None else fill))

    def draw_image(self, *arguments, **options):
        self.items.append("an image")


def content(figure: Figure) -> str:
    """Returns a hash of the texts, the colours and the rounded data of a figure."""
    inventory = Inventory()
    figure.set_layout_engine("none")
    figure.draw(inventory)
    for ax in figure.axes:
        data = [line.get_xydata() for line in ax.lines if line.get_transform() == ax.transData]
        data += [points.get_offsets() for points in ax.collections if points.get_offset_transform() == ax.transData]
        data += [getattr(bars, "datavalues", []) for bars in ax.containers]
        # The first rounding removes the last digits, which could decide whether 0.0125 is rounded up or down.
        inventory.items += [str((np.round(values, 8).round(3) + 0.0).tolist()) for values in data]
    return hashlib.sha256(json.dumps(sorted(inventory.items)).encode()).hexdigest()[:16]


def short_sweep(scenario: Callable[..., object], over: object, seeds: int) -> pd.DataFrame:
    """Sweeps a twentieth of the seeds to keep the check quick. Changes that affect only the other seeds are missed."""
    return sweep(scenario, over, max(2, seeds // 20), progress=False)


def present_contents() -> dict[str, str]:
    """Returns the ``content`` hash that each figure would have if it were drawn now."""
    names = {name for page in PAGES for _, name in CELL_OR_PICTURE.findall(page.read_text(encoding="utf-8")) if name}
    contents: dict[str, str] = {}
    with letters_of_one_size(), patch("groupkit.sweep", short_sweep):
        draw(names, "light", lambda name, figure: contents.update({name: content(figure)}))
    return contents


def save(theme: str, name: str, figure: Figure) -> None:
    """Saves one figure in docs/plots/."""
    path = PLOTS / f"{name}-{theme}.png"
    figure.savefig(path, dpi=144, bbox_inches=None if figure.get_layout_engine() else "tight")
    Image.open(path).convert("RGB").quantize(COLOURS, dither=Image.Dither.NONE).save(path, optimize=True)
    print(path.name)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--check", action="store_true")
    options = parser.parse_args()
    plt.switch_backend("agg")
    stored, present = json.loads(CONTENTS.read_text(encoding="utf-8")), present_contents()
    stale = [name for name in present if present[name] != stored.get(name)]
    if options.check:
        sys.exit(f"stale pictures: {', '.join(stale)}; run python docs/make_plots.py" if stale else 0)
    for theme in THEMES:
        draw(present if options.all else stale, theme, partial(save, theme))
    CONTENTS.write_text(json.dumps(present, indent=1, sort_keys=True) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
