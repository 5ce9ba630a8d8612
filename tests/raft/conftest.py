"""Runs each test twice, with and without pipelining, if its module uses ``Nodes`` to deliver messages by hand."""

import pytest

from tests.raft.nodes import Nodes


def pytest_generate_tests(metafunc):
    if any(isinstance(value, type) and issubclass(value, Nodes) for value in vars(metafunc.module).values()):
        metafunc.parametrize("pipelined", [False, True], indirect=True, ids=["waiting", "pipelined"])


@pytest.fixture(autouse=True)
def pipelined(request, monkeypatch):
    monkeypatch.setattr(Nodes, "pipelining", getattr(request, "param", False))
    return Nodes.pipelining
