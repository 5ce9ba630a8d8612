"""The browser driver itself: what every other test in this folder relies on."""

import pytest

pytestmark = pytest.mark.browser


def test_errors_are_reported_by_cell(notebook):
    nb = notebook(["1 / 0", "print('on')"], shared=True)
    nb.run_cell(0, wait=False)
    nb.wait_done(check=False)
    assert nb.errors() == ["cell 0: ZeroDivisionError: division by zero"]
    with pytest.raises(AssertionError, match="division by zero"):
        nb.wait_done()
    nb.run_cell(1)
    assert nb.errors(1) == [] and nb.outputs()[1] == "on"
