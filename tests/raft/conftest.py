"""The tests of the protocol's rules, which deliver messages by hand, run with and without pipelining."""

import pytest

from tests.raft.nodes import Nodes


def pytest_generate_tests(metafunc):
    if any(isinstance(value, type) and issubclass(value, Nodes) for value in vars(metafunc.module).values()):
        metafunc.parametrize("pipelined", [False, True], indirect=True, ids=["waiting", "pipelined"])


@pytest.fixture(autouse=True)
def pipelined(request, monkeypatch):
    monkeypatch.setattr(Nodes, "pipelining", getattr(request, "param", False))
    return Nodes.pipelining
