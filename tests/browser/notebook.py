"""A notebook that is open in a browser: run cells, read outputs, click."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import nbformat
from playwright.sync_api import Locator

if TYPE_CHECKING:
    from tests.browser.lab import Lab

SCREENS = Path(__file__).parents[2] / ".screens"
OUTPUT = ".jp-OutputArea-output:not(.jp-OutputArea-output *)"  # without those inside an Output widget
PANEL = "window.jupyterapp.shell.currentWidget"
WAIT_SECONDS = 60  # how long tests wait for something to appear in the page; a busy computer may need many of them
# The text that a reader sees in an element. JupyterLab does not paint cells outside the window, and `innerText` is
# empty there, so the cell is made visible while it is read. `textContent` would include hidden text and style sheets.
SHOWN_TEXT = """(element => {
  const style = element.closest('.jp-Cell')?.style ?? {};
  const before = style.contentVisibility;
  style.contentVisibility = 'visible';
  const text = element.innerText ?? element.textContent;
  style.contentVisibility = before;
  return text;
})"""
# JupyterLab draws outputs shortly after it has received them. Whether all are drawn: plain text must be equal, and
# other outputs must not be empty, except for a note that has been removed.
DRAWN = f"""() => {PANEL}.content.widgets.every(cell => {{
  const plain = text => text.replace(/\\u001b\\[[0-9;]*m/g, '').replace(/\\s/g, '');
  const given = cell.model.outputs?.toJSON() ?? [];
  const drawn = [...cell.node.querySelectorAll('{OUTPUT}')];
  return given.length === drawn.length && given.every((one, place) => {{
    const kinds = Object.keys(one.data ?? {{}});
    const text = one.text ?? (kinds.length === 1 ? one.data['text/plain'] : undefined);
    if (one.data?.['text/html'] === '') return !drawn[place].textContent.trim();
    if (text === undefined) return drawn[place].childNodes.length > 0;
    const whole = [text].flat().join('');
    return /[\\r\\b]/.test(whole) || plain({SHOWN_TEXT}(drawn[place])) === plain(whole);
  }});
}})"""
# `gc.freeze` excludes everything that remains, such as imported modules, from the next search and garbage collection.
FORGET = """
import gc, groupkit, ipywidgets, unittest.mock
for one in [one for one in gc.get_objects() if issubclass(type(one), groupkit.Network)]: one.close()
ipywidgets.Widget.close_all()
unittest.mock.patch.stopall()
%reset -f
__import__("gc").freeze()
"""


class Notebook:
    """The notebook that is open in a Lab. Cells are numbered from 0, with markdown cells; times are in seconds."""

    def __init__(self, lab: Lab, name: str):
        self.lab, self.page, self.name = lab, lab.page, name

    def wait_open(self) -> None:
        """Wait until JupyterLab has loaded, shows this notebook, and its kernel is connected."""
        self.page.wait_for_function("() => window.jupyterapp && window.jupyterapp.restored")
        self.page.evaluate("() => window.jupyterapp.restored.then(() => null)")
        self.page.wait_for_function(f"name => {PANEL}?.context?.path === name", arg=self.name)
        self.page.locator(".jp-NotebookPanel .jp-Cell >> visible=true").first.wait_for()
        self.page.wait_for_function(
            f"() => {PANEL}?.sessionContext?.session?.kernel?.connectionStatus === 'connected'",
            timeout=2 * WAIT_SECONDS * 1000,
        )

    def set_cells(self, cells: Sequence[str]) -> None:
        """Replace all cells by these code cells."""
        self.page.evaluate(
            f"cells => {{ const model = {PANEL}.content.model.sharedModel;"
            " model.insertCells(0, cells.map(source => ({ cell_type: 'code', source, metadata: { trusted: true } })));"
            " model.deleteCellRange(cells.length, model.cells.length); }",
            [source.strip("\n") for source in cells],
        )

    def set_source(self, index: int, source: str) -> None:
        """Replace the code of one cell."""
        self.page.evaluate(
            f"([i, source]) => {PANEL}.content.widgets[i].model.sharedModel.setSource(source)", [index, source]
        )

    def empty(self) -> bool:
        """Remove all cells, variables, widgets, clusters and patches. False if the kernel is gone or still busy."""
        if not self.page.evaluate(f"() => !{PANEL}.running && !!{PANEL}.sessionContext.session?.kernel"):
            return False
        self.set_cells([FORGET])
        self.run_cell(0)
        # A dashboard leaves the side panel a moment after it was closed. The next test must not find it there.
        self.page.wait_for_function("() => !document.querySelector('.gk')")
        return True

    # ------------------------------------------------------------------------------------------------- running

    def command(self, name: str, **arguments: Any) -> None:
        """Run a command of JupyterLab, for example `docmanager:save`, and wait for its end."""
        self.page.evaluate(
            "([name, args]) => window.jupyterapp.commands.execute(name, args).then(() => null)", [name, arguments]
        )

    def run_all(self, wait: bool = True, timeout: float = 300) -> None:
        """Run every cell; with wait=False only start them."""
        self._start("notebook:run-all-cells")
        if wait:
            self.wait_done(timeout)

    def run_cell(self, index: int, wait: bool = True, timeout: float = 120) -> None:
        """Run one cell; with wait=False only start it."""
        self.page.evaluate(f"i => {{ const n = {PANEL}.content; n.deselectAll(); n.activeCellIndex = i; }}", index)
        self._start("notebook:run-cell")
        if wait:
            self.wait_done(timeout, check=False)
            assert not self.errors(index), "\n".join(self.errors(index))

    def _start(self, command: str) -> None:
        # A command's promise settles when its cells finish. Counting promises is safer than looking for [*].
        self.page.evaluate(
            f"name => {{ const panel = {PANEL}; panel.running = (panel.running ?? 0) + 1;"
            " window.jupyterapp.commands.execute(name).catch(() => null).finally(() => panel.running--); }",
            command,
        )

    def wait_done(self, timeout: float = 120, check: bool = True) -> None:
        """Wait until no cell runs; with `check`, an error in the output of a cell raises an AssertionError."""
        self.page.wait_for_function(
            f"() => !{PANEL}.running && {PANEL}.sessionContext.session.kernel.status === 'idle'"
            f" && {PANEL}.content.widgets.every(c => (c.model.executionState ?? 'idle') === 'idle')",
            timeout=timeout * 1000,
        )
        if check:
            assert not self.errors(), "\n".join(self.errors())

    # ------------------------------------------------------------------------------------------------- looking

    def errors(self, index: int | None = None) -> list[str]:
        """The errors in the outputs of one cell or of all, one line for each: cell, name, text."""
        found: list[str] = self.page.evaluate(
            f"only => {PANEL}.content.widgets.flatMap((c, i) => (c.model.outputs?.toJSON() ?? [])"
            ".filter(o => o.output_type === 'error' && (only === null || only === i))"
            ".map(o => `cell ${i}: ${o.ename}: ${o.evalue}`))",
            index,
        )
        return found

    def outputs(self) -> list[str]:
        """The text that the page shows below each cell, once everything is drawn; "" if there is none."""
        self.page.wait_for_function(DRAWN, timeout=WAIT_SECONDS * 1000)
        texts: list[str] = self.page.evaluate(
            f"() => {PANEL}.content.widgets.map(c => [...c.node.querySelectorAll('{OUTPUT}')]"
            f".map(o => {SHOWN_TEXT}(o).trim()).filter(t => t).join('\\n'))"
        )
        return texts

    def locator(self, css: str) -> Locator:
        """The elements in the outputs of the notebook, and in the panel beside them, that match `css`."""
        return self.page.locator(f".jp-NotebookPanel :is(.jp-OutputArea-output, .gk-side) {css}")

    def text(self, css: str, nth: int = 0) -> str:
        """The text of an element in an output; works for SVG as well."""
        found: str = self.locator(css).nth(nth).evaluate(SHOWN_TEXT)
        return found

    def wait_text(self, css: str, pattern: str, timeout: float = WAIT_SECONDS) -> str:
        """Wait until an element in an output shows text that matches `pattern`, and return the text."""
        match = self.locator(css).filter(has_text=re.compile(pattern)).first
        match.wait_for(timeout=timeout * 1000)
        found: str = match.evaluate(SHOWN_TEXT)
        return found

    def wait_output(self, index: int, pattern: str, timeout: float = WAIT_SECONDS) -> str:
        """Wait until the outputs of one cell show text that matches `pattern`, and return the text."""
        self.page.wait_for_function(
            f"([i, p]) => new RegExp(p).test([...{PANEL}.content.widgets[i]?.node"
            f".querySelectorAll('.jp-OutputArea-output') ?? []].map({SHOWN_TEXT}).join('\\n'))",
            arg=[index, pattern],
            timeout=timeout * 1000,
        )
        return self.outputs()[index]

    def screenshot(self, name: str | Path, css: str | None = None) -> Path:
        """A PNG of the whole notebook, or of one element. A bare name goes to .screens in the repository."""
        path = SCREENS / Path(name).with_suffix(".png")
        path.parent.mkdir(parents=True, exist_ok=True)
        if css:
            self.page.locator(css).first.screenshot(path=path)
            return path
        size = self.page.viewport_size
        assert size
        hidden = self.page.evaluate(
            "() => { const cells = [...document.querySelectorAll('.jp-NotebookPanel .jp-Cell')];"
            " const view = document.querySelector('.jp-NotebookPanel .jp-WindowedPanel-outer');"
            " const last = cells.at(-1).getBoundingClientRect().bottom + view.scrollTop;"
            " return Math.ceil(last + 20 - view.getBoundingClientRect().bottom); }"
        )
        self.lab.resize({"width": size["width"], "height": min(6000, size["height"] + max(0, hidden))})
        self.page.screenshot(path=path)
        self.lab.resize(size)
        return path

    # -------------------------------------------------------------------------------------------------- acting

    def click(self, text: str, nth: int = 0) -> None:
        """Click the button with this text in an output."""
        self.locator("button").filter(has_text=text).nth(nth).click()

    def click_on(self, css: str, nth: int = 0) -> None:
        """Click any element in an output."""
        self.locator(css).nth(nth).click()

    def drag(self, description: str, to: float) -> None:
        """Move the slider with this description by mouse; ``to`` is 0 at its left end and 1 at its right end."""
        slider = self.locator(".widget-slider").filter(has_text=description).first
        slider.locator(".noUi-handle").hover()
        track = slider.locator(".noUi-base").bounding_box()
        assert track
        self.page.mouse.down()
        self.page.mouse.move(track["x"] + to * track["width"], track["y"], steps=3)
        self.page.mouse.up()

    def interrupt(self) -> None:
        """Interrupt the kernel, as the stop button does."""
        self.command("notebook:interrupt-kernel")

    def save(self) -> None:
        """Save the notebook, outputs and widget state included."""
        self.command("docmanager:save")

    def saved(self) -> Any:
        """The notebook as it is on the disk."""
        return nbformat.read(self.lab.root / self.name, as_version=4)

    def reload(self) -> None:
        """Save, then load the page again. The kernel continues."""
        self.save()
        self.page.reload()
        self.wait_open()

    def reopen(self) -> None:
        """Save, close the notebook's tab in JupyterLab, and open it again. The page and the kernel continue."""
        self.save()
        self.page.evaluate(f"() => {PANEL}.dispose()")
        self.lab.open(self.name)

    def theme(self, name: Literal["light", "dark"]) -> None:
        """Change the theme of JupyterLab and wait until the page has it."""
        self.lab.theme(name)
