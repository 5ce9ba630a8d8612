"""Tests the errors and warnings for bugs that beginners make in a ``Node`` class.

Each case contains one bug, and the expected message is written next to it.
"""

from __future__ import annotations

import random
import time
from collections.abc import Callable
from datetime import datetime, timedelta
from random import choice
from typing import Any

import pytest

from groupkit import Cluster, Counter, Node, NodeFailed, NodeWarning, RepeatabilityWarning, Rules, UnknownPeer, run
from groupkit.nodes.class_checks import check_class
from tests.helpers import virtual


def assert_handler_fails(cls: Any, error: type[Exception], text: str, handler: str = "on_start") -> None:
    """Check that ``handler`` raises this error, and that ``NodeFailed`` also names the peer and the handler."""

    async def main() -> None:
        cluster = Cluster(2, node=cls)
        with pytest.raises(NodeFailed) as caught:
            await cluster.clock.advance(5)
        cause = caught.value.__cause__
        assert type(cause) is error and str(cause) == text
        assert str(caught.value) == f"a has stopped: {cls.__name__}.{handler} raised {error.__name__}: {text}"

    run(main)


# -- bugs that are detected when the cluster is created


class Voter(Node):
    def __init__(self):
        self.votes = set()


def a_list_for_all() -> Any:
    class Wrong(Node):
        log = []

    return Wrong


def an_async_handler() -> Any:
    class Wrong(Node):
        async def on_vote(self, sender): ...

    return Wrong


def a_yield() -> Any:
    class Wrong(Node):
        def on_vote(self, sender):
            yield 1

    return Wrong


def no_self() -> Any:
    class Wrong(Node):
        def on_vote(sender, yes): ...

    return Wrong


def no_parameters() -> Any:
    class Wrong(Node):
        def reset(): ...

    return Wrong


def a_method_without_self() -> Any:
    class Wrong(Node):
        def on_start(self):
            beat()  # noqa: F821

        def beat(self): ...

    return Wrong


def an_attribute_without_self() -> Any:
    class Wrong(Voter):
        def on_vote(self, sender):
            votes.add(sender)  # noqa: F821

    return Wrong


def id_without_self() -> Any:
    class Wrong(Node):
        def on_vote(self, sender, candidate):
            return candidate == id

    return Wrong


def wall_time() -> Any:
    class Wrong(Node):
        def on_start(self):
            self.began = time.time()

    return Wrong


def wall_time_imported_inside() -> Any:
    class Wrong(Node):
        def on_start(self):
            import time

            time.sleep(1)

    return Wrong


def wall_date() -> Any:
    class Wrong(Node):
        def on_start(self):
            self.began = datetime.now()

    return Wrong


def random_module() -> Any:
    class Wrong(Node):
        def on_start(self):
            self.after(random.random(), self.on_start)

    return Wrong


def random_function() -> Any:
    class Wrong(Node):
        def on_start(self):
            self.target = choice(self.others)

    return Wrong


def missing_durable() -> Any:
    class Wrong(Node):
        durable = ("term", "vote")

        def __init__(self):
            self.term = 0

    return Wrong


def durable_without_quotes() -> Any:
    class Wrong(Node):
        durable = (5,)

    return Wrong


def sending_early() -> Any:
    class Wrong(Node):
        def __init__(self):
            self.broadcast("hello")

    return Wrong


def a_timer_early() -> Any:
    class Wrong(Node):
        def __init__(self):
            self.after(1, self.on_start)

    return Wrong


def a_hidden_method() -> Any:
    class Wrong(Node):
        def __init__(self):
            self.answer = None

    return Wrong


def a_hidden_value() -> Any:
    class Wrong(Node):
        def __init__(self):
            self.peers = ["a"]

    return Wrong


def a_method_with_a_given_name() -> Any:
    class Wrong(Node):
        def cancel(self, order): ...

    return Wrong


def a_constant_with_a_given_name() -> Any:
    class Wrong(Node):
        latency = 5

    return Wrong


def a_node_inside() -> Any:
    class Detector(Node): ...

    class Wrong(Node):
        def __init__(self):
            self.detector = Detector()

    return Wrong


def a_request_without_value() -> Any:
    class Wrong(Node):
        def on_client_request(self, value): ...

    return Wrong


def arguments_of_its_own() -> Any:
    class Wrong(Node):
        def __init__(self, quorum, name="x"): ...

    return Wrong


ALL_PEERS_WOULD_SHARE = "which all peers would share: set it in __init__, self.log = ..."
REPEATED = "so a run could not be repeated: use self."
EARLY = "is not possible in __init__, which only sets initial values: do it in on_start, which runs next"
MISTAKES: list[tuple[Callable[[], Any], str]] = [
    (a_list_for_all, f"Wrong.log is a list in the class body, {ALL_PEERS_WOULD_SHARE}"),
    (an_async_handler, "Wrong.on_vote is async: write a plain def; to wait, use self.after(seconds, self.method)"),
    (a_yield, "Wrong.on_vote has a yield in it, so it would not run: write a plain function"),
    (no_self, "Wrong.on_vote has no self: write def on_vote(self, sender, yes)"),
    (no_parameters, "Wrong.reset has no self: write def reset(self)"),
    (missing_durable, "Wrong.durable names 'vote', which __init__ does not set: add self.vote = ... there"),
    (
        durable_without_quotes,
        "Wrong.durable takes names of attributes in quotes, such as ('term', 'vote'), not (5,)",
    ),
    (sending_early, f"sending a message {EARLY}"),
    (a_timer_early, f"setting a timer {EARLY}"),
    (a_hidden_method, "groupkit gives self.answer to every node: choose another name for your attribute"),
    (a_hidden_value, "groupkit gives self.peers to every node: choose another name for your attribute"),
    (a_constant_with_a_given_name, "groupkit gives self.latency to every node: choose another name for Wrong.latency"),
    (
        a_node_inside,
        "Detector is made inside Wrong: a node that is made of nodes is not possible yet; inherit from it, or give "
        "each a peer of its own",
    ),
    (
        a_request_without_value,
        "Wrong.on_client_request(self, value) does not fit: write def on_client_request(self, request, value)",
    ),
    (arguments_of_its_own, "Wrong needs quorum: write lambda: Wrong(quorum=...) in its place"),
]


@pytest.mark.further(main=6)
@pytest.mark.parametrize("make, text", MISTAKES, ids=[make.__name__ for make, _ in MISTAKES])
def test_cluster_raises_type_error_for_a_definite_bug_in_the_node_class(make: Callable[[], Any], text: str) -> None:
    with pytest.raises(TypeError) as caught:
        Cluster(3, node=make())
    assert str(caught.value) == text


LIKELY_MISTAKES: list[tuple[Callable[[], Any], str]] = [
    (a_method_without_self, "Wrong.on_start uses beat without self: write self.beat"),
    (an_attribute_without_self, "Wrong.on_vote uses votes without self: write self.votes"),
    (id_without_self, "Wrong.on_vote uses id without self: write self.id"),
    (wall_time, f"Wrong.on_start uses time, {REPEATED}now for the time, and self.after(seconds, self.method) to wait"),
    (
        wall_time_imported_inside,
        f"Wrong.on_start uses time, {REPEATED}now for the time, and self.after(seconds, self.method) to wait",
    ),
    (
        wall_date,
        f"Wrong.on_start uses datetime, {REPEATED}now for the time, and self.after(seconds, self.method) to wait",
    ),
    (random_module, f"Wrong.on_start uses random, {REPEATED}random, which is the same in each run with the same seed"),
    (
        random_function,
        f"Wrong.on_start uses choice, {REPEATED}random, which is the same in each run with the same seed",
    ),
    (a_method_with_a_given_name, "groupkit gives self.cancel to every node: choose another name for Wrong.cancel"),
]


@pytest.mark.parametrize("make, text", LIKELY_MISTAKES, ids=[make.__name__ for make, _ in LIKELY_MISTAKES])
def test_likely_bug_in_a_node_method_gives_a_warning_that_points_to_its_file(
    make: Callable[[], Any], text: str
) -> None:
    with pytest.warns(RepeatabilityWarning if REPEATED in text else NodeWarning) as caught:
        check_class(make())
    assert [(str(one.message), one.filename) for one in caught] == [(text, __file__)]


def test_node_may_use_timedelta_and_gets_only_a_warning_for_an_uncalled_time_time() -> None:
    class Lease(Node):
        def on_start(self) -> None:
            self.until = self.now + timedelta(minutes=1).total_seconds()

    class Debugs(Lease):
        def debug(self) -> None:
            print(time.time())

    async def main() -> None:
        assert Cluster(1, node=Lease)["a"].node.until == 60
        with pytest.warns(RepeatabilityWarning, match="Debugs.debug uses time"):
            assert Cluster(1, node=Debugs)["a"].node.until == 60

    run(main)


def test_cluster_rejects_a_node_instance_and_suggests_passing_the_class() -> None:
    with pytest.raises(TypeError) as caught:
        Cluster(3, node=Voter())
    assert str(caught.value) == (
        "Voter() is made by a cluster, one for each peer: write Cluster(3, node=Voter), without brackets; with "
        "arguments, Cluster(3, node=lambda: Voter(...))"
    )


ARGUMENTS: list[tuple[tuple[Any, ...], dict[str, Any], type[Exception], str]] = [
    *[
        (
            (3,),
            {"node": Voter, name: value},
            TypeError,
            f"{name} applies only to groupkit's own Raft: omit it if you pass node= or a dict of classes",
        )
        for name, value in [
            ("machine", Counter),
            ("quorum", "members"),
            ("rules", Rules()),
            ("config", 0),
            ("storage", 0),
        ]
    ],
    ((3,), {"node": Voter, "sed": 1}, TypeError, "Cluster.__init__() got an unexpected keyword argument 'sed'"),
    (({"a": Voter},), {"node": Voter}, TypeError, "peers already specifies the class of each peer: omit node="),
    (
        ({"a": 5},),
        {},
        TypeError,
        "'a' takes a Node class, or a function without arguments that makes a node, not 5",
    ),
    (
        ({"a": Counter},),
        {},
        TypeError,
        "'a' takes a Node class, or a function without arguments that makes a node, not <class "
        "'groupkit.machines.Counter'>",
    ),
    (
        ({"a": Voter, "store": {"b": Voter}},),
        {},
        TypeError,
        "peers must be either a dict of classes or a dict of groups (each a dict of classes), not a mixture",
    ),
    (
        ({"one": {"a": Voter}, "two": {"a": Voter}},),
        {},
        ValueError,
        "'a' is in two groups: each peer needs a unique name",
    ),
    (
        (2,),
        {"node": lambda: Voter},
        TypeError,
        "node takes a Node class, or a function that makes a new node, not one that returns <class "
        "'tests.nodes.test_class_checks.Voter'>",
    ),
    ((3, Voter), {}, TypeError, "Voter is a protocol: write Cluster(3, node=Voter)"),
    ((3,), {"machine": Voter}, TypeError, "Voter is a protocol: write Cluster(3, node=Voter)"),
    ((Voter,), {}, TypeError, "Voter is a protocol: write Cluster(3, node=Voter)"),
]


@pytest.mark.further(main=6)
@pytest.mark.parametrize("given, named, error, text", ARGUMENTS)
def test_cluster_rejects_invalid_arguments_for_node_classes_with_an_explanation(
    given: Any, named: Any, error: type[Exception], text: str
) -> None:
    with pytest.raises(error) as caught:
        Cluster(*given, **named)
    assert str(caught.value).removesuffix(". Did you mean 'seed'?") == text  # Python adds this from 3.13 on


# -- bugs that are detected when a handler runs


def doing(act: Callable[[Any], Any]) -> Any:
    """Return a class whose ``on_start`` calls ``act(self)``."""

    class Wrong(Node):
        def on_start(self):
            act(self)

        def on_vote(self, sender, term): ...

        def suspect(self, peer): ...

    return Wrong


TIMER = "after(seconds, self.method, ...) takes"
HANDLER_BUGS: list[tuple[str, Callable[[Any], Any], type[Exception], str]] = [
    (
        "a kind without a handler",
        lambda self: self.broadcast("alive", count=1),
        TypeError,
        "Wrong has no handler for 'alive': define on_alive(self, sender, count)",
    ),
    (
        "wrong fields",
        lambda self: self.broadcast("vote", term=1, yes=True),
        TypeError,
        "the message 'vote' has the fields term, yes, but Wrong defines on_vote(self, sender, term): got an unexpected "
        "keyword argument 'yes'. Define on_vote(self, sender, term, yes), or send other fields",
    ),
    (
        "a missing field",
        lambda self: self.broadcast("vote"),
        TypeError,
        "the message 'vote' has no fields, but Wrong defines on_vote(self, sender, term): missing a required argument: "
        "'term'. Define on_vote(self, sender), or send other fields",
    ),
    (
        "an unknown peer",
        lambda self: self.send("z", "vote", term=1),
        UnknownPeer,
        "there is no peer 'z' here; the peers are: a, b",
    ),
    (
        "nobody",
        lambda self: self.send(None, "vote", term=1),
        TypeError,
        "send(to, 'vote', ...) takes a peer's name, or several names, not None",
    ),
    (
        "a reserved kind",
        lambda self: self.broadcast("answer", result=1),
        ValueError,
        "'answer' is a kind of groupkit's own: choose another word",
    ),
    (
        "a kind with a space",
        lambda self: self.broadcast("my vote"),
        TypeError,
        "the kind of a message is a word, such as 'vote', not 'my vote'",
    ),
    (
        "what is not plain data",
        lambda self: self.broadcast("vote", term=self.suspect),
        TypeError,
        "the field 'term' of 'vote' is not plain data but method, <bound method doing.<locals>.Wrong.suspect of "
        "<Wrong a>>: use frozen dataclasses, tuples, lists, dicts, text, bytes and numbers",
    ),
    (
        "a class in place of an instance",
        lambda self: self.broadcast("vote", term=Counter.Increment),
        TypeError,
        "the field 'term' of 'vote' is not plain data but type, the class Counter.Increment: make one of it, "
        "Counter.Increment(...)",
    ),
    (
        "a timer with brackets",
        lambda self: self.after(1, self.suspect("b")),
        TypeError,
        f"{TIMER} the method itself, without brackets; it was given None, which is what a call returned",
    ),
    (
        "a lambda as a timer",
        lambda self: self.after(1, lambda: None),
        TypeError,
        f"{TIMER} a method, not a lambda, which could not be replaced or cancelled: give the arguments behind the "
        "method",
    ),
    (
        "a function as a timer",
        lambda self: self.after(1, print),
        TypeError,
        f"{TIMER} a method of this node, not <built-in function print>",
    ),
    (
        "the name of a method",
        lambda self: self.after(1, "suspect"),
        TypeError,
        f"{TIMER} the method itself, not its name: write self.suspect",
    ),
    (
        "seconds behind the method",
        lambda self: self.after(self.suspect, 1),
        TypeError,
        f"{TIMER} the seconds first, then the method",
    ),
    (
        "a timer without its arguments",
        lambda self: self.after(1, self.suspect),
        TypeError,
        "Wrong.suspect(peer) does not fit its timer: missing a required argument: 'peer'. Give the arguments behind "
        "the method, after(seconds, self.suspect, ...)",
    ),
    (
        "seconds below 0",
        lambda self: self.after(-1, self.suspect, "b"),
        ValueError,
        "after(seconds, ...) is a finite number of seconds, 0 or more, not -1",
    ),
    (
        "a range the wrong way round",
        lambda self: self.after((2, 1), self.suspect, "b"),
        ValueError,
        "after((2, 1), ...) has its lower bound above its upper one: swap them",
    ),
    (
        "cancel with brackets",
        lambda self: self.cancel(self.suspect("b")),
        TypeError,
        "cancel(self.method, ...) takes the method itself, without brackets; it was given None, which is what a call "
        "returned",
    ),
    (
        "an answer to nobody",
        lambda self: self.answer(None, 5),
        TypeError,
        "self.answer(request, ...) takes the request that on_client_request was given, not None",
    ),
    (
        "a request to a peer that takes none",
        lambda self: self.send_request("b", 5),
        TypeError,
        "Wrong takes no requests: define on_client_request(self, request, value)",
    ),
    (
        "an attribute that hides a method",
        lambda self: setattr(self, "broadcast", 5),
        TypeError,
        "groupkit gives self.broadcast to every node: choose another name for your attribute",
    ),
    (
        "an attribute that hides a method, and its use",
        lambda self: (setattr(self, "broadcast", 5), self.broadcast("vote")),
        TypeError,
        "groupkit gives self.broadcast to every node: choose another name for your attribute",
    ),
]


@pytest.mark.further(main=7)
@pytest.mark.parametrize(
    "act, error, text", [case[1:] for case in HANDLER_BUGS], ids=[case[0] for case in HANDLER_BUGS]
)
def test_invalid_send_timer_or_answer_in_a_handler_stops_the_node_with_an_explanation(
    act: Callable[[Any], Any], error: type[Exception], text: str
) -> None:
    assert_handler_fails(doing(act), error, text)


def test_returning_a_value_from_on_client_request_fails_and_suggests_the_answer_method() -> None:
    class Store(Node):
        def on_client_request(self, request, value):
            return value + 1

    async def main() -> None:
        with pytest.raises(NodeFailed, match=r"returned 6: answer with self.answer\(request, result\)$"):
            await Cluster(1, node=Store)["a"].request(5)

    run(main)


def test_unbound_local_variable_in_a_handler_suggests_the_attribute_of_self() -> None:
    class Counting(Node):
        def __init__(self):
            self.count = 0

        def on_start(self):
            count += 1  # noqa: F821, F841

    async def main() -> None:
        with pytest.raises(NodeFailed) as caught:
            await Cluster(1, node=Counting).clock.advance(1)
        assert caught.value.__cause__ and caught.value.__cause__.__notes__ == ["Did you mean self.count?"]

    run(main)


def test_node_fails_if_a_durable_attribute_cannot_be_written_to_disk() -> None:
    class Saving(Node):
        durable = "opened"

        def __init__(self):
            self.opened = None

        def on_start(self):
            self.opened = (n for n in range(3))

    async def main() -> None:
        with pytest.raises(NodeFailed, match=r"self\.opened, which is durable, cannot be written to a disk"):
            await Cluster(1, node=Saving).clock.advance(1)

    run(main)


def test_sending_a_client_request_in_a_peer_message_fails_and_suggests_the_forward_method() -> None:
    class Store(Node):
        def on_client_request(self, request, value):
            self.broadcast("copy", request=request)

        def on_copy(self, sender, request): ...

    async def main() -> None:
        with pytest.raises(NodeFailed, match=r"is a client's request.* hand it on with self.forward\(request, to\)"):
            await Cluster(2, node=Store)["a"].request(5)

    run(main)


@pytest.mark.further
def test_node_fails_if_zero_delay_timers_never_let_time_advance() -> None:
    class Busy(Node):
        def on_start(self):
            self.after(0, self.on_start)

    async def main() -> None:
        with pytest.raises(NodeFailed, match=r"10,000 handlers at the same instant.* after\(0.01, ...\)$"):
            await Cluster(1, node=Busy).clock.advance(1)

    run(main)


@virtual
async def test_add_peer_is_rejected_for_a_cluster_of_node_classes() -> None:
    cluster = Cluster(2, node=Node)
    with pytest.raises(TypeError, match=r"all peers are created with the cluster: Cluster\(4, node=\.\.\.\)"):
        cluster.add_peer()


def test_calling_the_built_in_id_does_not_warn_unless_id_is_also_used_as_a_value() -> None:
    class Calls(Node):
        def on_client_request(self, request, value):
            self.waiting = {id(request): [id(part) for part in value]}

    class Both(Node):
        def on_client_request(self, request, value):
            self.answer(request, (id(request), id))

    Cluster(1, node=Calls).close()
    with pytest.warns(Warning, match="Both.on_client_request uses id without self"):
        Cluster(1, node=Both).close()
