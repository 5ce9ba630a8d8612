"""Screenshots that fail if the page shows an error. The scripts that make the manual's images use them."""

from typing import Any

from playwright.sync_api import Locator, Page

from tests.browser.notebook import SHOWN_TEXT

ERRORS_IN_WIDGETS = [
    ".gk-error",  # an exception in the kernel's side of a widget
    ".gk-page-error",  # an exception in its JavaScript
    ".gk-live-plot + div",  # an exception in a function that draws a plot
    ".gk-form [data-outcome=failed]",
    ".jupyter-widgets-error-widget",
]
ERROR_ELEMENTS = [
    *ERRORS_IN_WIDGETS,
    "[data-mime-type='application/vnd.jupyter.error']",
    "[data-mime-type='application/vnd.jupyter.stderr']",  # JupyterLab also uses this type for tracebacks
]
EXCEPTION = r"^\w+(Error|Exception): .*"  # The stepper and the card of an outage show one as an ordinary caption.
SHOWN_ERRORS = f"""([css, exception]) => {{
  const texts = (css) => [...document.querySelectorAll(css)].map((element) => {SHOWN_TEXT}(element).trim());
  const inCaptions = texts(".gk, .gk-stepper").flatMap((text) => text.match(new RegExp(exception, "gm")) ?? []);
  return [...texts(css), ...inCaptions].filter(Boolean);
}}"""


def screenshot_without_errors(subject: Page | Locator, **options: Any) -> bytes:
    """Takes a screenshot of a page or an element, unless there is an error anywhere on the page."""
    page = subject if isinstance(subject, Page) else subject.page
    if errors := page.evaluate(SHOWN_ERRORS, [", ".join(ERROR_ELEMENTS), EXCEPTION]):
        raise RuntimeError(f"the page shows an error: {'; '.join(errors)}")
    return subject.screenshot(**options)
