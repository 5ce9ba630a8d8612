"""Tests the ``Notebook`` helper, which the other JupyterLab tests use to run cells and detect errors."""

import pytest

pytestmark = pytest.mark.browser


def test_notebook_test_helper_reports_errors_per_cell(notebook):
    nb = notebook(["1 / 0", "print('on')"], shared=True)
    nb.run_cell(0, wait=False)
    nb.wait_done(check=False)
    assert nb.errors() == ["cell 0: ZeroDivisionError: division by zero"]
    with pytest.raises(AssertionError, match="division by zero"):
        nb.wait_done()
    nb.run_cell(1)
    assert nb.errors(1) == [] and nb.outputs()[1] == "on"
