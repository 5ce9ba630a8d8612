"""Tests that each command of dev.py installs only what it needs, and only once.

Versions are pinned only for the development tools. The installer is replaced by a mock.
"""

import importlib.util
from types import SimpleNamespace

import pytest

from tests.repository import tree


@pytest.fixture
def dev(tmp_path):
    """Return dev.py with a mock installer, which records its commands and fails if they contain `dev.fails`."""
    spec = importlib.util.spec_from_file_location("dev", tree.ROOT / "dev.py")
    dev = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(dev)

    def run(command, **options):
        if "--editable" in command:
            dev.installed.append(command)
        return SimpleNamespace(returncode=int(dev.fails in command))

    dev.VENV, dev.STAMP, dev.fault_of_venv = tmp_path, tmp_path / "stamp", lambda: None
    dev.installed, dev.fails, dev.subprocess = [], None, SimpleNamespace(run=run)
    return dev


def test_dev_py_installs_each_extra_once_from_wheels_and_pins_only_the_dev_extra(dev):
    assert dev.EXTRAS.keys() == dev.COMMANDS.keys()
    for command in ("demo", "lab", "demo", "lab", "test", "docs", "lab", "check"):
        dev.ensure_venv(dev.EXTRAS[command])
    pinned = [(words[-1], dev.PINS in words) for words in dev.installed]
    assert pinned == [(".", False), (".[lab]", False), (".[dev]", True)]
    assert all("--only-binary=:all:" in words for words in dev.installed)


def test_dev_py_falls_back_to_other_versions_if_pins_fail_except_in_ci(dev, monkeypatch, capsys):
    dev.fails = dev.PINS
    monkeypatch.setenv("CI", "true")
    with pytest.raises(SystemExit):
        dev.ensure_venv("dev")
    monkeypatch.delenv("CI")
    dev.ensure_venv("dev")
    assert "--prefer-binary" in dev.installed[-1] and "trying other versions" in capsys.readouterr().err
