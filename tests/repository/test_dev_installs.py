"""Each command of dev.py installs only what it needs, once. Only the tools for development are pinned."""

import importlib.util
from types import SimpleNamespace

import pytest

from tests.repository import tree


@pytest.fixture
def dev(tmp_path):
    """dev.py, whose installers only note their commands. Those with the word `dev.fails` fail."""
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


def test_each_command_installs_what_is_missing_from_wheels(dev):
    assert dev.EXTRAS.keys() == dev.COMMANDS.keys()
    for command in ("demo", "lab", "demo", "lab", "test", "docs", "lab", "check"):
        dev.ensure_venv(dev.EXTRAS[command])
    pinned = [(words[-1], dev.PINS in words) for words in dev.installed]
    assert pinned == [(".", False), (".[lab]", False), (".[dev]", True)]
    assert all("--only-binary=:all:" in words for words in dev.installed)


def test_pins_that_cannot_be_installed_stop_ci_but_no_developer(dev, monkeypatch, capsys):
    dev.fails = dev.PINS
    monkeypatch.setenv("CI", "true")
    with pytest.raises(SystemExit):
        dev.ensure_venv("dev")
    monkeypatch.delenv("CI")
    dev.ensure_venv("dev")
    assert "--prefer-binary" in dev.installed[-1] and "trying other versions" in capsys.readouterr().err
