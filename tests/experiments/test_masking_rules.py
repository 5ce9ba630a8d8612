"""Tests the masking that storms and ``explore`` share: secrets are hidden, and ordinary text is left alone."""

import re
from random import Random

import pytest

from groupkit import Node, check, explore, storm
from groupkit.internal.secrets import SECRET, hide, is_secret, masked, secret_strings

pytestmark = pytest.mark.further

PIN = 482913  # A number is never masked by value, so only its key can hide it.
KEYS = ["password", ("ann", "password"), ("password", "ann"), (7, "api_key", "main")]
LINEARIZABLE = [check.Linearizable(check.KeyValueModel)]


class Local(Node):
    """Does not replicate, so another peer returns None where the secret is expected."""

    shows = ("data",)

    def __init__(self):
        self.data = {}

    def on_client_request(self, request, value):
        if value[0] == "put":
            self.data[value[1]] = value[2]
        self.answer(request, self.read(value[1]) if value[0] == "get" else None)

    def read(self, key):
        return self.data.get(key)


class Invents(Local):
    """Returns the secret where None is expected."""

    def read(self, key):
        return PIN


def report_of(result):
    assert not result
    return str(result)


@pytest.mark.parametrize("node", [Local, Invents])
@pytest.mark.parametrize("key", [*KEYS, ("ann", "age")], ids=str)
def test_actual_and_expected_results_are_masked_only_for_a_secret_key(key, node):
    put, get = ("put", key, PIN), ("get", key)
    found = explore(node, 2, requests={"a": put, "b": get}, invariants=LINEARIZABLE, progress=False)
    options = {
        "requests": lambda random: random.choice([put, get]) if node is Local else get,
        "seconds": 2,
        "shrink": False,
    }
    report = report_of(storm(1, node=node, peers=3, invariants=LINEARIZABLE, **options))

    for text in str(found), found._repr_html_(), report:
        assert (str(PIN) not in text) == (key in KEYS), text
    assert ("as a script:" not in report) == (key in KEYS)


@pytest.mark.parametrize("key", KEYS, ids=str)
@pytest.mark.parametrize("form", ["Put({}, {})", "copy(key={}, new={})", "copy(new={1}, key={0})", "data[{}]={}"])
def test_value_of_a_secret_key_is_masked_in_each_notation(form, key):
    assert str(PIN) not in masked(form.format(repr(key), PIN))


def test_wrong_result_of_a_secret_key_is_masked_even_if_no_client_has_written_that_string():
    class Leaks(Local):
        def read(self, key):
            return "hunter2"

    found = explore(Leaks, 1, requests={"a": ("get", "password")}, invariants=LINEARIZABLE, progress=False)
    assert "(get 'password') returned ***" in str(found) and "hunter2" not in str(found)


def test_fields_after_a_whole_request_are_not_mistaken_for_the_values_of_a_tuple_key():
    assert masked("copy(op=('get', 'password'), number=3)") == "copy(op=('get', 'password'), number=3)"


@pytest.mark.parametrize("secret", ["test", "configuration"])
def test_secret_is_masked_by_value_only_as_a_whole_word(secret):
    random = Random(1)
    for _ in range(100):
        words = [random.choice(["", "", "la", "x_", "é"]) + secret + random.choice(["", "", "s", "2"]) for _ in "abc"]
        separator = random.choice([" ", ":", "'", "/", "\\n"])
        expected = ["***" if word == secret else word for word in words]
        assert hide(separator.join(words), frozenset([secret])) == separator.join(expected)


def test_truncated_secret_is_masked_but_the_end_of_another_word_is_not():
    assert hide("'test… the latest…", frozenset(["testing"])) == "'***… the latest…"
    assert hide("…cdefghijklmnopXY", frozenset(["abcdefghijklmnopqr"])) == "…***XY"


@pytest.mark.parametrize(
    ("value", "secrets"),
    [
        (("set_password", "carol", "hunter2"), {"hunter2"}),
        ({"op": "set_password", "user": "carol", "new": "hunter2"}, {"hunter2"}),
        (("set_password", "hunter2"), {"hunter2"}),
        (("set_password", ["hunter1", "hunter2"]), {"hunter1", "hunter2"}),
        ({"op": "set_password", "first-try": "hunter1", "again": "hunter2"}, {"hunter1", "hunter2"}),
        (("set_password", "carol", "hunter2", 7), {"hunter2"}),
        ({"op": "set_password", "value": "hunter2", "id": 3, "expires": None}, {"hunter2"}),
        (("put", ("carol", "password"), "hunter2"), {"hunter2"}),
        (("put", ("password", "carol"), "hunter2"), {"hunter2"}),
        (("cas", "password", "hunter1", "hunter2"), {"hunter1", "hunter2"}),
    ],
)
def test_name_of_a_user_is_not_collected_as_a_secret(value, secrets):
    assert secret_strings([repr(value)]) == secrets


SECRET_NAMES = [
    "pwd",
    "db_pwd",
    "passphrase",
    "access_token",
    "refreshToken",
    "private_key",
    "Authorization",
    "credentials",
    "login",
]
PUBLIC_NAMES = [
    "token",
    "fencing_token",
    "key",
    "secretary",
    "last_login",
    "logindex",
    "log_index",
    "signing",
    "author",
]


@pytest.mark.parametrize("form", ["{{{!r}: {!r}}}", "Call({}={!r})", "('put', {!r}, {!r})", "({!r}, 'ann', {!r})"])
def test_value_is_masked_only_under_a_name_that_suggests_a_secret(form):
    for name in [*SECRET_NAMES, *PUBLIC_NAMES]:
        text = form.format(name, "hunter2")
        assert ("hunter2" not in masked(text)) == (name in SECRET_NAMES), text
        assert secret_strings([text]) == ({"hunter2"} if name in SECRET_NAMES else set()), text


@pytest.mark.parametrize("account", ["user", "username", "account"])
def test_all_strings_of_a_secret_operation_are_masked_except_the_account(account):
    random = Random(account)
    for _ in range(30):
        names = random.sample(["value", "current", "repeated", "superuser"], random.randint(1, 3))
        secrets = {name: f"word{random.randrange(10**6)}" for name in names}
        fields = [*secrets.items(), (account, "carol"), ("attempt", 3)]
        random.shuffle(fields)
        with_operation = random.sample([*fields, ("op", "set_password")], len(fields) + 1)

        for text in (
            repr(("set_password", "carol", *secrets.values(), 3)),
            repr(("set_password", dict(fields))),
            repr(dict(with_operation)),
            f"Request({', '.join(f'{name}={value!r}' for name, value in with_operation)})",
            f"Users.SetPassword({', '.join(f'{name}={value!r}' for name, value in fields)})",
        ):
            assert secret_strings([text]) == set(secrets.values()), text
            assert not any(secret in masked(text) for secret in secrets.values()), text


def test_error_shows_the_account_but_neither_the_old_nor_the_new_password():
    class Strict(Node):
        def on_client_request(self, request, value):
            raise ValueError("{1} cannot replace {2} with {3}".format(*value))

    request = ("change_password", "carol", "hunter1", "hunter2")
    result = storm(1, node=Strict, requests=lambda random: request, shrink=False, seconds=5)
    assert result.harm.endswith("carol cannot replace *** with ***") and "hunter" not in report_of(result)


def test_password_called_password_does_not_reveal_other_secrets():
    class Full(Node):
        def on_client_request(self, request, value):
            self.password = "password"
            raise ValueError(f"no space for {value}")

    result = storm(1, node=Full, peers=1, requests=lambda random: ("put", "password", PIN), shrink=False)
    assert str(PIN) not in report_of(result)


def test_secret_in_a_message_to_oneself_is_masked_in_later_messages():
    class Relays(Node):
        def on_start(self):
            self.send(self.id, "login", password="hunter2")

        def on_login(self, sender, password):
            self.send(self.id, "store", text=password)

        def on_store(self, sender, text):
            self.is_done = True

    report = report_of(storm(1, node=Relays, peers=1, invariants=[lambda nodes: not nodes[0].is_done], shrink=False))
    assert "store(text='***')" in report and "hunter2" not in report


def test_quick_look_for_secret_names_agrees_with_the_pattern():
    words = [*SECRET_NAMES, *PUBLIC_NAMES, *re.findall(r"[a-z]{3,}", SECRET), "authorization", "signin", "ssh-key"]
    for word in words:
        for name in (word, word.upper(), word.replace("i", "İ"), word.replace("i", "ı"), word.replace("s", "ſ")):
            assert is_secret(name) == bool(re.search(SECRET, name, re.IGNORECASE)), name
