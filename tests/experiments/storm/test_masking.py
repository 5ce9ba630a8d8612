"""Passwords in the reports of storms and searches. Each test plants a known password, and looks for any part of it."""

import base64
import pickle
import re
from functools import partial
from itertools import count
from random import Random

import pytest

from groupkit import Node, StateMachine, check, explore, storm
from groupkit.history.short_text import brief_repr as shortened_in_the_middle
from groupkit.internal.secrets import hide, masked, secret_strings
from groupkit.plain import short_repr
from tests.seeds import seeds

pytestmark = pytest.mark.further

CALM = {"faults": [], "seconds": 2, "peers": 2}
PASSWORD = "hunter2"


def displayed(result):
    """Returns all texts of a failed storm except for its code."""
    texts = [str(result).partition("as a script:")[0], repr(result)]
    for run in filter(lambda run: run is not None, [result, result.shown, pickle.loads(pickle.dumps(result))]):
        texts += [run.harm, *run.events, *run.states]
    return "\n".join(texts)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("('put', 'db password', 'x')", "('put', 'db password', ***)"),
        ("copy(value=1234, ttl=5, key='password')", "copy(value=***, ttl=5, key='password')"),
        ("{'op': 'put', 'value': ['x'], 'key': 'api key'}", "{'op': 'put', 'value': ***, 'key': 'api key'}"),
        ("[copy(value=1, key='k'), get(key='password')]", "[copy(value=1, key='k'), get(key='password')]"),
        ("('put', 'secretary', 'Ann'), {'secretaries': 2}", "('put', 'secretary', 'Ann'), {'secretaries': 2}"),
        ("{'secrets': 1, 'secretkey': 2}", "{'secrets': ***, 'secretkey': ***}"),
        ("'a' has the password ', 5", "'a' has the password ', 5"),
    ],
)
def test_failure_report_masks_only_the_value_whose_own_key_looks_like_a_password(text, expected):
    assert masked(text) == expected


def test_password_masking_treats_only_values_under_a_password_like_name_as_secrets():
    texts = ["{'passwords': {'alice': 'hunter2', 'carol': 'abc'}}", "{'key': 'secret', 'op': 'write', 'to': 'tiger'}"]
    assert secret_strings([*texts, "('put', 'name', 'alice')"]) == {"hunter2", "tiger"}


@pytest.mark.parametrize("seed", seeds(1))
def test_password_masking_hides_every_fragment_of_a_truncated_password(seed):
    random = Random(seed)
    for _ in range(300):
        password = "".join(random.choices("QWXZ\\\n ", [9, 9, 9, 9, 1, 1, 1], k=random.randint(4, 90)))
        secrets = secret_strings([repr({"password": password})])
        value = ["a" * random.randrange(20), password, "kept"]
        for text in (password, repr(value), short_repr(value, random.randint(5, 80)), shortened_in_the_middle(value)):
            hidden = hide(text, secrets)
            assert not re.search("[QWXZ]", hidden) and ("kept" in hidden) == ("kept" in text), (password, text)


class Users(StateMachine):
    """Returns the previous password, and also stores it under a name that does not look secret."""

    previous = None

    def apply(self, command, ctx):
        old, self.previous = self.previous, command["password"]
        return old


class ForgetfulUsers(Users):
    def snapshot(self):
        return None

    def restore(self, data):
        pass


class StrictUsers(Users):
    def apply(self, command, ctx):
        raise ValueError(f"{command['password']} is too weak")


class UnequalUsers(Users):
    numbers = count()

    def apply(self, command, ctx):
        self.previous = f"{command['password']} {next(self.numbers)}"


def has_no_user(nodes):
    for node in nodes:
        assert node.machine.previous is None, f"found {node.machine.previous}"


@pytest.mark.parametrize("password", [PASSWORD, "hunter2 " * 50])
@pytest.mark.parametrize(
    "options",
    [
        {"machine": Users, "invariants": [has_no_user]},
        {"machine": ForgetfulUsers},
        {"machine": ForgetfulUsers, "deep": True},
        {"machine": StrictUsers},
        {"machine": UnequalUsers},
    ],
)
def test_a_password_from_a_command_is_masked_in_results_states_and_errors(options, password):
    result = storm(1, commands=partial(login, password), **CALM, **options)
    assert not result and "hunt" not in displayed(result) and "***" in displayed(result)
    assert password in result.script and password in result.cell


def login(password, random):
    return {"user": "ann", "password": password}


class Login(Node):
    def on_client_request(self, request, value):
        _, password = value
        raise ValueError(f"{password} is wrong")


def positional_login(random):
    return ("login", PASSWORD)


def test_storm_report_masks_a_password_that_only_a_local_variable_names():
    assert "hunt" not in displayed(storm(0, node=Login, requests=positional_login, invariants=[], **CALM))


class Unreplicated(Node):
    shows = ("last",)
    last = None

    def on_client_request(self, request, value):
        if value[0] == "put":
            self.last = value[2]
            self.broadcast("copy", text=self.last)
        self.answer(request, self.last)

    def on_copy(self, sender, text):
        pass


def test_explore_masks_passwords_in_its_report_its_diagram_and_its_steps():
    requests = {"a": ("put", "db password", PASSWORD), "b": ("get", "db password")}
    result = explore(Unreplicated, 2, requests=requests, invariants=[check.Linearizable(check.KeyValueModel)])
    html = result._repr_html_()
    image = base64.b64decode(re.search(r'base64,([^"]+)', html)[1]).decode()
    for text in (str(result), html, image, result.steps[0]):
        assert "***" in text and "hunt" not in text


class Sharing(Node):
    def __init__(self):
        self.password, self.secret_holders = "secret", set()

    def on_client_request(self, request, value):
        self.broadcast("share", text=value[2])

    def on_share(self, sender, text):
        self.secret_holders.add(sender)


def secret_is_not_shared(nodes):
    return not any(node.secret_holders for node in nodes)


@pytest.mark.parametrize("tool", ["storm", "explore"])
@pytest.mark.usefixtures("no_hash_seed_search")
def test_password_masking_keeps_the_names_of_peers_and_invariants_readable_in_reports(tool):
    request, peers = ("put", "password", PASSWORD), ["node1", "node2"]
    options = {"peers": peers, "invariants": [secret_is_not_shared]}
    if tool == "storm":
        text = displayed(storm(0, node=Sharing, requests=lambda random: request, **CALM | options))
    else:
        text = str(explore(Sharing, requests={"node1": request}, **options))
    assert "secret_is_not_shared" in text and "***_is_not" not in text
    assert re.search(r"node\d -> node\d", text)
    assert "hunt" not in text
