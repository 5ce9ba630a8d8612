"""Fixtures that open notebooks in a real browser: see tests/browser/lab.py and notebook.py."""

import re
import shutil
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, Playwright, sync_playwright

from tests.browser.chromium import CHROMIUM_FLAGS, HOW_TO_GET_IT, find_chromium
from tests.browser.lab import VIEWPORT, Lab
from tests.browser.notebook import SCREENS, WAIT_SECONDS, Notebook

# Errors that JupyterLab itself prints in a normal run. The second one comes when a test ends a kernel that has not yet
# answered the debugger, the third one when a notebook is opened without the kernel of its widgets.
HARMLESS = re.compile(
    r"/lsp/status|^Could not restore the debugger state: Canceled future for debug_request"
    r"|^Error: widget model not found"
)

# Simulates a later visit, in which dashboards appear in their cells rather than in the narrower side panel.
NOT_THE_FIRST_VISIT = """() => {
  localStorage.clear();
  localStorage.setItem("groupkit.side", "false");
}"""

Opener = Callable[..., Notebook]
PASSED = pytest.StashKey[bool]()


@pytest.fixture(scope="session")
def playwright() -> Iterator[Playwright]:
    """Playwright, which controls the browsers. Each process can have only one."""
    if find_chromium() is None:  # in CI; elsewhere tests/conftest.py has left the test out
        pytest.fail(f"this test needs a browser: {HOW_TO_GET_IT}")
    with sync_playwright() as playwright:
        yield playwright


@pytest.fixture(scope="session")
def chromium(playwright: Playwright) -> Iterator[Browser]:
    """A browser for pages without JupyterLab. It resolves no host name other than 127.0.0.1."""
    quick = (
        "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup"  # or each window loads a page for its address bar
    )
    local = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"
    with playwright.chromium.launch(executable_path=find_chromium(), args=[*CHROMIUM_FLAGS, quick, local]) as browser:
        yield browser


@pytest.fixture
def page(chromium: Browser) -> Iterator[Page]:
    """An empty page."""
    with chromium.new_page(viewport={"width": 1100, "height": 800}) as page:
        page.set_default_timeout(WAIT_SECONDS * 1000)
        yield page


@pytest.fixture(scope="session")
def lab(playwright: Playwright, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    """One JupyterLab server and browser, shared by the tests of a process because they are slow to start."""
    with Lab(tmp_path_factory.mktemp("lab"), playwright) as lab:
        yield lab


@pytest.fixture
def notebook(lab: Lab, request: pytest.FixtureRequest) -> Iterator[Opener]:
    """Opens a notebook from a list of code cells, or a copy of the notebook at a path.

    Starting a new notebook and kernel takes as long as most tests. With ``shared=True``, the previous test's notebook
    is emptied and reused, provided that the test passed and also used ``shared=True``.
    """
    lab.console.clear()
    lab.requests_outside.clear()
    opened: list[tuple[Notebook, bool]] = []

    def open_notebook(what: Sequence[str] | Path, shared: bool = False) -> Notebook:
        nb, lab.emptied = lab.emptied, None
        if nb and shared:
            nb.set_cells(what)
        else:
            if nb:
                lab.shut()
            name = f"{re.sub(r'[^a-zA-Z0-9_]+', '-', request.node.name)}-{len(opened)}.ipynb"
            if isinstance(what, Path):
                shutil.copyfile(what, lab.root / name)
            else:
                lab.write(name, what)
            nb = lab.open(name)
        opened.append((nb, shared))
        lab.theme("light")  # the test before may have changed these
        lab.resize(VIEWPORT)
        lab.page.evaluate(NOT_THE_FIRST_VISIT)
        return nb

    yield open_notebook
    match opened:
        case [(nb, True)] if request.node.stash.get(PASSED, False) and nb.empty():
            lab.emptied = nb
        case [_, *_]:
            lab.shut()
    assert not lab.requests_outside, "the page requested addresses outside this computer"
    assert not [line for line in lab.console if not HARMLESS.search(line)], "the page printed errors"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Iterator[None]:
    """After a failure, save a screenshot, the errors of the page and the log of the server."""
    report = yield
    if report.when == "call":
        item.stash[PASSED] = report.passed
    lab = item.funcargs.get("lab") if isinstance(item, pytest.Function) else None
    if report.when == "call" and report.failed and isinstance(lab, Lab):
        SCREENS.mkdir(exist_ok=True)
        stem = SCREENS / f"failed-{item.name}"
        lab.page.screenshot(path=stem.with_suffix(".png"))
        stem.with_suffix(".log").write_text("\n".join([*lab.console, lab.server.log_text()]), encoding="utf-8")
        report.sections.append(("browser", f"see {stem}.png and .log"))
    return report
