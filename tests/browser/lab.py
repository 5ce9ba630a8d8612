"""A real JupyterLab in a real headless Chromium, for tests.

    def test_something(notebook):
        nb = notebook(["print('hello')"])      # a notebook with these code cells, open in the browser
        nb.run_all()
        assert nb.outputs() == ["hello"]

`nb.run_all(wait=False)` starts the cells and returns, so that the test can act while a cell awaits; then call
`nb.wait_done()`. Check text in the page, not pixels. `nb.screenshot("name")` saves a picture for people.
"""

import re
import shutil
import tempfile
from collections.abc import Sequence
from pathlib import Path
from types import TracebackType
from typing import Literal, Self

import nbformat
from playwright.sync_api import ConsoleMessage, Page, Playwright, ViewportSize

from tests.browser.chromium import CHROMIUM_FLAGS, find_chromium
from tests.browser.notebook import WAIT_SECONDS, Notebook
from tests.browser.server import Server

HERE = re.compile(r"^(data:|blob:|about:|(https?|wss?)://127\.0\.0\.1[:/])")
OPEN = """name => window.jupyterapp.commands.execute("docmanager:open", { path: name, factory: "Notebook" })
  .then(() => null)"""
CLOSE_ALL = "() => { for (const widget of [...(window.jupyterapp?.shell.widgets('main') ?? [])]) widget.dispose(); }"
FILLS_WINDOW = """({ width, height }) => {
  const parts = [...window.jupyterapp.shell.node.children].map(part => part.getBoundingClientRect());
  const edge = side => Math.round(Math.max(...parts.map(part => part[side])));
  return edge("right") === width && edge("bottom") === height;
}"""
VIEWPORT = {"width": 1280, "height": 900}
KERNELSPEC = {"name": "python3", "display_name": "Python 3 (ipykernel)", "language": "python"}


class Lab:
    """A JupyterLab server and a browser, as a context manager. `root` is the folder that JupyterLab shows."""

    page: Page
    serve: type[Server] = Server

    def __init__(self, root: Path, playwright: Playwright):
        self.root = root
        self.emptied: Notebook | None = None  # still open, for the next test
        self.console: list[str] = []  # errors the page printed or raised
        self.requests_outside: list[str] = []  # addresses that are not on this computer
        self._home = Path(tempfile.mkdtemp(prefix="groupkit-lab-"))
        self._server: Server | None = None
        self._playwright = playwright

    def __enter__(self) -> Self:
        try:
            self._server = self.serve(self.root, self._home)
            context = self._playwright.chromium.launch_persistent_context(
                self._home / "profile",
                executable_path=find_chromium(),
                args=CHROMIUM_FLAGS,
                viewport=VIEWPORT,
            )
            self.page = context.pages[0]
            self.page.set_default_timeout(WAIT_SECONDS * 1000)
            self.page.on("console", self._on_console)
            self.page.on("pageerror", lambda error: self.console.append(f"uncaught: {error}"))
            self.page.on("request", lambda request: self._on_address(request.url))
            self.page.on("websocket", lambda socket: self._on_address(socket.url))
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, tb: TracebackType | None) -> None:
        self.close()

    @property
    def server(self) -> Server:
        assert self._server, "use Lab as a context manager"
        return self._server

    def close(self) -> None:
        """End browser, server and kernels, and remove the private folders."""
        try:
            if hasattr(self, "page"):
                self.page.context.close()
        finally:
            if self._server:
                self._server.stop()
            shutil.rmtree(self._home, ignore_errors=True)

    def write(self, name: str, cells: Sequence[str]) -> str:
        """Write a notebook with these code cells below the root, and return its name."""
        nb = nbformat.v4.new_notebook(metadata={"kernelspec": KERNELSPEC})
        nb.cells = [nbformat.v4.new_code_cell(source.strip("\n"), id=f"cell-{i}") for i, source in enumerate(cells)]
        nbformat.write(nb, self.root / name)
        return name

    def open(self, name: str) -> Notebook:
        """Open a notebook below the root and wait for its kernel."""
        if self.page.url.startswith(f"{self.server.url}/lab"):  # to load JupyterLab again would take several seconds
            self.page.evaluate(OPEN, name)
        else:  # the browser keeps the token as a cookie
            self.page.goto(f"{self.server.url}/lab/tree/{name}?token={self.server.token}&reset")
        notebook = Notebook(self, name)
        notebook.wait_open()
        return notebook

    def shut(self) -> None:
        """Close the open notebook without saving, and end its kernel."""
        self.page.evaluate(CLOSE_ALL)
        self.server.end_kernels()

    def resize(self, size: ViewportSize) -> None:
        """Resize the window, and wait until JupyterLab fills it.

        JupyterLab keeps its previous layout for a frame or more. A test that went on at once could measure that layout,
        or scroll to a position that is about to change.
        """
        self.page.set_viewport_size(size)
        self.page.wait_for_function(FILLS_WINDOW, arg=size)

    def theme(self, name: Literal["light", "dark"]) -> None:
        """Change the theme of JupyterLab and wait until the page has it."""
        title = {"light": "JupyterLab Light", "dark": "JupyterLab Dark"}[name]
        if self.page.evaluate("document.body.dataset.jpThemeName") == title:
            return
        self.page.evaluate("name => window.jupyterapp.commands.execute('apputils:change-theme', {theme: name})", title)
        self.page.wait_for_function("name => document.body.dataset.jpThemeName === name", arg=title)

    def _on_console(self, message: ConsoleMessage) -> None:
        if message.type == "error":
            self.console.append(f"{message.text} ({message.location.get('url', '')})")

    def _on_address(self, url: str) -> None:
        if not HERE.match(url):
            self.requests_outside.append(url)
