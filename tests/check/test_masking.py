"""Tests that no report, plot or error of the checker shows a password, and that other values stay visible."""

import io
from dataclasses import dataclass

import matplotlib.pyplot as plt
import pytest

from groupkit.check import KeyValueModel, Operation, RegisterModel, linearizable, plot_history
from groupkit.check.__main__ import main

pytestmark = pytest.mark.further(main=2)


@dataclass(frozen=True)
class Account:
    owner: str
    password: object


class LastRequest:
    """Each call returns the previous request."""

    init = None

    def step(self, state, input, output):
        return output == state, input


def histories(secret):
    """Yields a model, a request that has the secret, a later request, and the correct result of that one."""
    yield KeyValueModel, ("put", "password", secret), ("get", "password"), secret
    yield KeyValueModel, ("put", ("ann", "api_key"), secret), ("get", ("ann", "api_key")), secret
    for value in {"user": "ann", "pwd": secret}, Account("someone", secret):
        yield RegisterModel, ("write", value), ("read",), value
    if isinstance(secret, str):
        yield LastRequest, ("login", "ann", secret), ("last",), ("login", "ann", secret)


def text_in(ax):
    picture = io.StringIO()
    with plt.rc_context({"svg.fonttype": "none"}):
        ax.figure.savefig(picture, format="svg")
    plt.close(ax.figure)
    return picture.getvalue()


@pytest.mark.parametrize(
    ("model", "write", "read", "correct"), [case for secret in ("hunter2x", 80417395) for case in histories(secret)]
)
def test_reports_and_plots_have_no_secret(model, write, read, correct):
    first = Operation("a", 0, 1, write)
    passed = linearizable([first, Operation("b", 2, 3, read, correct)], model)
    stale = linearizable([first, Operation("b", 2, 3, read, None)], model)
    invented = linearizable([Operation("b", 2, 3, read, correct)], model)
    assert passed and not stale and not invented
    texts = [text_in(plot_history(passed.history)), text_in(stale.plot())]
    for result in passed, stale, invented:
        texts += [repr(result), result.explanation, result._repr_html_()]
    assert [text for text in texts if "hunter2x" in text or "80417395" in text] == []
    assert "***" in str(stale) and stale.prefix[0] == first


def test_report_keeps_the_key_and_the_values_of_other_keys():
    login = Operation("a", 0, 1, ("put", "password", "hunter2x"))
    assert "put 'password', ***" in str(linearizable([login, Operation("b", 2, 3, ("get", "password"))], KeyValueModel))
    calls = [login, Operation("a", 0, 1, ("put", "token", "seven")), Operation("b", 2, 3, ("get", "token"))]
    assert "expected 'seven'" in str(linearizable(calls, KeyValueModel))


@pytest.mark.parametrize(
    ("rows", "status"),
    [("a,login ann hunter2x,0,1,ok", 2), ("a,put password hunter2x,0,1,fail\nb,get password,2,3,hunter2x", 1)],
)
def test_command_prints_no_secret(rows, status, tmp_path, capsys):
    (tmp_path / "calls.csv").write_text(f"client,call,start,end,result\n{rows}", encoding="utf-8")
    assert main([str(tmp_path / "calls.csv")]) == status
    printed = "".join(capsys.readouterr())
    assert "***" in printed and "hunter2x" not in printed


def test_report_does_not_suggest_a_secret_as_the_initial_value():
    assert "before the history began" in str(linearizable([Operation("b", 2, 3, ("get", "x"), "abcd")], KeyValueModel))
    secret_read = Operation("b", 2, 3, ("get", "password"), "abcd")
    assert "before the history began" not in str(linearizable([secret_read], KeyValueModel))
