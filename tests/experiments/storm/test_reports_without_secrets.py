"""Tests that no printed or written report of a storm contains a secret, and that ``script`` keeps it."""

import json

import pytest

from groupkit import Node, StateMachine, storm
from groupkit.__main__ import main

pytestmark = [pytest.mark.further, pytest.mark.usefixtures("no_hash_seed_search")]


class Counts(StateMachine):
    count = 0

    def apply(self, command, ctx):
        self.count += 1


class Counter(Node):
    count = 0

    def on_client_request(self, request, value):
        self.count += 1


def few(nodes):
    return all(getattr(node, "machine", node).count < 2 for node in nodes)


@pytest.mark.parametrize("secret", ["hunter2xyz", "x9", 482913, 'it\'s\n"quoted" 482913'], ids=repr)
@pytest.mark.parametrize(
    "form", [lambda one: {"access_token": one}, lambda one: ("login", "ann", one), lambda one: ("put", "pwd", one)]
)
@pytest.mark.parametrize("shrink", [False, True])
def test_report_omits_the_code_if_a_request_has_a_secret(form, secret, shrink, brief_shrinking):
    telling = str(secret)[-6:]
    options = {"invariants": [few], "peers": 1, "seconds": 1, "faults": [], "shrink": shrink}
    for result in (
        storm(1, machine=Counts, commands=lambda _: form(secret), **options),
        storm(1, node=Counter, requests=lambda _: form(secret), **options),
    ):
        assert telling not in str(result) + repr(result) and "result.script" in str(result)
        assert telling in result.script


def test_report_omits_the_code_if_only_a_request_after_the_failure_has_a_secret():
    values = iter([*range(4), *[{"password": 482913}] * 99])
    result = storm(1, node=Counter, requests=lambda _: next(values), invariants=[lambda nodes: False], shrink=False)
    assert "482913" in result.script and "482913" not in str(result) and "***" not in str(result)


def test_report_without_a_secret_ends_with_its_script():
    result = storm(1, machine=Counts, commands=lambda _: ("put", "token", 7), invariants=[few], peers=1, seconds=1)
    assert str(result).endswith(f"as a script:\n\n{result.script}")


SOURCE = """
from groupkit import StateMachine

class Auth(StateMachine):
    count = 0

    def apply(self, command, ctx):
        self.count += 1

def commands(random):
    return {"password": "hunter2xyz"}

invariants = [lambda nodes: all(node.machine.count < 2 for node in nodes)]
"""


@pytest.mark.usefixtures("no_worker_processes", "brief_shrinking")
def test_command_writes_no_secret(tmp_path, capsys):
    file, as_json, as_xml = tmp_path / "auth_to_storm.py", tmp_path / "o.json", tmp_path / "o.xml"
    file.write_text(SOURCE, encoding="utf-8")
    assert main(["storm", str(file), "--seeds", "2", "--json", str(as_json), "--junit", str(as_xml)]) == 1
    assert b"hunter2" not in as_json.read_bytes() + as_xml.read_bytes() and "hunter2" not in str(capsys.readouterr())
    assert json.loads(as_json.read_bytes())["script"] == ""
