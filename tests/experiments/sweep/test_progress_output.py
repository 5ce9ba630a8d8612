"""A sweep works without a usable stderr, and respects tqdm's ``TQDM_DISABLE`` variable."""

import io
import sys

import pytest

from groupkit import sweep


async def fails_once(seed):
    return {"inverse": 1 / seed}  # the error of seed 0 makes the bar update its text


def closed_stream():
    stream = io.StringIO()
    stream.close()
    return stream


@pytest.mark.parametrize("stderr", [None, closed_stream()], ids=["missing", "closed"])
def test_sweep_returns_its_results_if_stderr_is_unusable(monkeypatch, stderr):
    monkeypatch.setattr(sys, "stderr", stderr)
    assert sweep(fails_once, {}, 3)["inverse"].tolist()[1:] == [1, 0.5]


@pytest.mark.parametrize(("value", "shown"), [("1", False), ("True", False), ("", True), ("0", True), ("false", True)])
def test_sweep_shows_its_bar_unless_tqdm_disable_is_set(monkeypatch, capsys, value, shown):
    monkeypatch.setenv("TQDM_DISABLE", value)
    sweep(fails_once, {}, 3)
    assert ("3/3" in capsys.readouterr().err) == shown
