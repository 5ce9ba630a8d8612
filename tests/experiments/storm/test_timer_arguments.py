"""Tests which arguments of a timer a storm's report shows, and which timers it merges."""

import re
from collections import Counter
from functools import partial
from random import Random

import pytest

from groupkit import Adapter, Node, storm
from tests.experiments.storm.report_events import event_lines
from tests.seeds import seeds


class Token:
    def __repr__(self):
        return "Token()"


class Ends:
    """Violates ``is_running`` at 0.9 s."""

    has_ended = False

    def on_start(self):
        self.set_timers()
        self.after(0.9, self.end)

    def end(self):
        self.has_ended = True


def is_running(nodes):
    return not any(node.has_ended for node in nodes)


def timer_lines(node, peers=2):
    return [line for line in event_lines(node, is_running, peers=peers) if "timer end" not in line]


# Each argument, and the text that a report shows for it.
ARGUMENTS = [(1, "1"), (2.5, "2.5"), ("b", "'b'"), ("x9f2", "…"), ("k7q1", "…"), ([1], "…"), ([2], "…")]
ARGUMENTS += [(Token(), "…"), (Token(), "…")]


@pytest.mark.parametrize("seed", seeds(4))
def test_timers_are_merged_only_if_their_arguments_are_the_same(seed):
    choices = Random(seed).choices(range(len(ARGUMENTS)), k=20)

    class Waits(Ends, Node):
        done = 0

        def set_timers(self):
            if self.id == "a" and self.done < len(choices):
                value, _ = ARGUMENTS[choices[self.done]]
                self.after(0.01, self.retry, value)

        def retry(self, what):
            self.done += 1
            self.set_timers()

    pattern = r"[\d.]+ a timer retry\(what=(.*?)\)(?: \((\d+) times in all.*)?"
    found = [re.fullmatch(pattern, line).groups("1") for line in timer_lines(Waits)]
    assert found == [(ARGUMENTS[choice][1], str(count)) for choice, count in Counter(choices).items()]


@pytest.mark.parametrize(
    ("method", "arguments", "named", "expected"),
    [
        ("put", ["b", 3], {}, "put(key='b', value=3)"),
        ("put", [], {"value": "x9f2", "key": None}, "put(key=…, value=…)"),
        ("put", ["password", 4711], {}, "put(key=…, value=***)"),
        ("put", [("ann", "password"), 4711], {}, "put(key=…, value=***)"),
        ("log_in", [1, 4711, 4712], {"api_key": 4713}, "log_in(user=1, secrets[0]=***, secrets[1]=***, api_key=***)"),
        ("log_in", [1], {"tries": 2}, "log_in(user=1, tries=2)"),
        ("set_password", [4711], {}, "set_password(new=***)"),
    ],
)
def test_timer_arguments_are_named_and_masked(method, arguments, named, expected):
    class Waits(Ends, Node):
        def set_timers(self):
            self.after(0.1, getattr(self, method), *arguments, **named)

        def put(self, key, value):
            pass

        def log_in(self, user, *secrets, **options):
            pass

        def set_password(self, new):
            pass

    assert timer_lines(Waits) == [f"0.100 a, b timer {expected}"]


def test_simultaneous_timers_of_two_peers_do_not_share_a_line_if_their_hidden_arguments_differ():
    class Waits(Ends, Node):
        def set_timers(self):
            self.after(0.1, self.expire, token=f"token of {self.id}")

        def expire(self, token):
            pass

    assert timer_lines(Waits) == ["0.100 a timer expire(token=…)", "0.100 b timer expire(token=…)"]


def suspect(peer, token):
    pass


def test_arguments_of_an_adapters_callbacks_are_shown_even_inside_a_partial():
    class Wraps(Ends, Adapter):
        def set_timers(self):
            self.after(0.1, suspect, "a", "x9f2")
            self.after(0.2, partial(suspect, "a"), "k7q1")
            self.after(0.3, max, 1, 2)  # It has no signature.
            self.after(0.4, list)

    assert timer_lines(Wraps, peers=1) == [
        "0.100 a timer after(suspect)(peer='a', token=…)",
        "0.200 a timer after(suspect)(peer='a', token=…)",
        "0.300 a timer after(max)(args[0]=1, args[1]=2)",
        "0.400 a timer after(list)",
    ]


REQUESTS = [  # Each function puts a secret into a request.
    lambda secret: ("put", "password", secret),
    lambda secret: ("set_password", "user 2", secret),
    lambda secret: ("put", ("ann", "api_key"), [secret]),
    lambda secret: {"tries": 2, "secret": secret},
]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("make_request", REQUESTS)
@pytest.mark.parametrize("seed", seeds(1))
def test_number_that_is_masked_in_a_request_is_masked_in_a_timer(seed, make_request):
    class Delays(Node):
        has_ended = False

        def on_client_request(self, request, command):
            self.after(0.05, self.flush, secret, 2)

        def flush(self, value, tries):
            self.has_ended = True

    random = Random(seed)
    for secret in (random.randrange(3, 999), -random.getrandbits(30), random.getrandbits(300), random.random() / 1e9):
        request = make_request(secret)
        result = storm(1, node=Delays, requests=lambda _, same=request: same, invariants=[is_running], shrink=False)
        assert set(re.findall(r"timer flush\(.*?\)", str(result))) == {"timer flush(value=***, tries=2)"}


def test_number_that_is_masked_elsewhere_is_masked_in_a_timer_unless_it_is_short():
    class Waits(Ends, Node):
        def set_timers(self):
            print(("put", "password", 4711, 123))
            self.after(0.1, self.flush, 4711.0, 123)

        def flush(self, value, term):
            pass

    assert timer_lines(Waits)[-1] == "0.100 a, b timer flush(value=***, term=123)"
