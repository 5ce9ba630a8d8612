"""The exercise ``acceptor``, which tests a Paxos acceptor on all short sequences of messages and crashes.

Only the acceptor's replies are checked, so a solution may store its state in any form. Some bugs do not show with small
values, so the sequences are repeated with each entry of ``INPUTS``.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from groupkit.exercises.exercise import Exercise, Section
from groupkit.exercises.feedback import CaseFacts
from groupkit.exercises.printed import forget_prints, printed_in_case
from groupkit.exercises.small_cases import Bench, Case, SmallCases, facts_of_exception, raised
from groupkit.internal.wording import listed
from groupkit.nodes.node import Node


class Event(NamedTuple):
    """A message to the acceptor, or a crash followed by a restart."""

    kind: str
    ballot: int = 0
    value: Any = None
    sender: str = ""

    def __str__(self) -> str:
        if self.kind == "crash":
            return "a crash"
        if self.kind == "prepare":
            return f"prepare(ballot={self.ballot})"
        return f"accept(ballot={self.ballot}, value={self.value!r})"


class AcceptorInputs(NamedTuple):
    """The ballots, values and proposers that are used to build sequences of events."""

    hint: str = ""  # appended to the feedback for a bug that the earlier ``INPUTS`` did not reveal
    ballots: tuple[int, ...] = (1, 2, 3)
    values: tuple[Any, ...] = ("x", "y")
    proposers: str = "bcd"  # one letter per ballot: the peer that proposes it
    longest: int = 4  # the maximum number of events; 4 is enough for two accepts, a crash and a prepare

    def messages(self) -> list[Event]:
        """Returns all messages that the acceptor can receive with these inputs."""
        sent = list(zip(self.ballots, self.proposers))
        prepares = [Event("prepare", ballot, sender=sender) for ballot, sender in sent]
        return prepares + [Event("accept", ballot, value, sender) for ballot, sender in sent for value in self.values]


# The simplest inputs come first, because the student is shown the first failing case.
INPUTS: Final = (
    AcceptorInputs(longest=5),
    AcceptorInputs("0 is a value like any other, though `if value:` takes it for false.", values=(0, 1)),
    AcceptorInputs("A value may be any text, also the empty one.", values=("", "word")),
    AcceptorInputs(
        "One proposer has sent all these messages. Only the ballot counts, not the sender.", proposers="bbb"
    ),
    AcceptorInputs("Ballots of one digit get the right answer. Do you treat ballots as text?", ballots=(9, 10, 11)),
    AcceptorInputs(
        "Small numbers get the right answer. Do you compare with `is` instead of ==, or assume a highest number?",
        ballots=(257, 1000, 10_000),  # no higher: a right acceptor may keep a list with a place for each ballot
        values=(1000, 2000),
    ),
)


class Past(NamedTuple):
    """A summary of the messages sent to the acceptor so far, and of its replies."""

    heard: int = 0  # the highest ballot in any message
    promised: int = 0  # the highest ballot to which it has replied "promise"
    accepted: int = 0  # the highest ballot to which it has replied "accepted"
    offers: frozenset[tuple[int, Any]] = frozenset()  # the (ballot, value) of each "accept" message

    def after(self, event: Event, answers: dict[str, Any]) -> Past:
        """Returns the summary, updated with one more event and the acceptor's replies to it."""
        past = self._replace(heard=max(self.heard, event.ballot))
        if event.kind == "accept":
            past = past._replace(offers=self.offers | {(event.ballot, event.value)})
        if "promise" in answers:
            past = past._replace(promised=max(self.promised, event.ballot))
        if "accepted" in answers:
            past = past._replace(accepted=max(self.accepted, event.ballot))
        return past


def _mistake(past: Past, events: tuple[Event, ...], answers: dict[str, Any]) -> str:
    """The acceptor's specification: returns what is wrong with the replies to the last event, or "" if nothing is."""
    *before, event = events
    right_kind, other_kind = ("promise", "accepted") if event.kind == "prepare" else ("accepted", "promise")
    answer = answers.get(right_kind)
    if other_kind in answers:
        return f"you answered {other_kind!r}, and not {right_kind!r}"
    if answer is not None and answer.get("ballot") != event.ballot:
        return f"your answer has ballot={answer.get('ballot')!r}, which is not the ballot of this message"
    if event.kind == "prepare":
        if answer is not None:
            return _wrong_report(past, before, answer)
        if event.ballot > past.heard:
            return "you made no promise, though this ballot is the highest so far"
    elif event.kind == "accept":
        if answer is not None and event.ballot < past.promised:
            return f"you accepted, though you had promised ballot {past.promised}"
        # Not replying is always safe, so a reply is required only if this ballot was promised and no higher one has
        # arrived. A duplicate of the message does not need another reply.
        is_new = (event.ballot, event.value) not in past.offers
        if answer is None and is_new and event.ballot == past.promised == past.heard:
            return "you did not accept the ballot that you had promised, so its proposer cannot finish"
    return ""


def _wrong_report(past: Past, before: list[Event], promise: dict[str, Any]) -> str:
    """Returns what is wrong with the ``accepted`` field of a promise, or "" if it is correct."""
    if "accepted" not in promise:
        return "your promise lacks the field accepted"
    reported = promise["accepted"]
    # An acceptor may store a proposal without replying "accepted". So if it has replied to ballot 2, it may report the
    # proposal from ballot 2 or ballot 3, but not the one from ballot 1.
    allowed = sorted([(ballot, value) for ballot, value in past.offers if ballot >= past.accepted])
    if isinstance(reported, tuple | list) and tuple(reported) in allowed:
        return ""
    if not reported and not past.accepted:  # it has accepted nothing, and reports nothing
        return ""
    if not past.accepted:
        return f"your promise has accepted={reported!r}, but you have accepted nothing"
    ballot, value = allowed[0]
    truth = f"the right (ballot, value) is {allowed[0]}: you have accepted {value!r} in ballot {ballot}"
    return f"your promise has accepted={reported!r}, but {truth}. {_cause(past, before[-1])}"


def _cause(past: Past, event: Event) -> str:
    """Returns a hint about what caused a wrong ``accepted`` field. ``event`` is the event before the prepare request.

    This is the shortest failing sequence, so the field would have been correct without that event.
    """
    if event.kind == "crash":
        return "It was right before the crash, so look at durable and on_start"
    if event.kind == "prepare":
        return f"It was right before {event}, so look at what on_prepare changes"
    if event.ballot < past.accepted:
        return (
            f"The mistake is in on_accept: {event} has replaced the higher ballot {past.accepted}. "
            "To accept a ballot is also a promise to refuse lower ones"
        )
    return "Look at on_accept, which must store that pair, and at on_prepare, which must report it unchanged"


def _play(solution: type[Node], events: tuple[Event, ...]) -> tuple[Node, dict[str, Any]]:
    """Runs the events on a new acceptor. Returns the acceptor, and its replies to the last event."""
    bench = Bench(solution, "a", "abcd")
    answers: dict[str, Any] = {}
    for kind, ballot, value, proposer in events:
        forget_prints()
        if kind == "crash":
            bench.restart()
            answers = {}
        elif kind == "prepare":
            answers = bench.deliver(proposer, kind, ballot=ballot)
        else:
            answers = bench.deliver(proposer, kind, ballot=ballot, value=value)
    return bench.node, answers


def _lost_in_restart(solution: type[Node], events: tuple[Event, ...]) -> str:
    """Names the attributes that the last crash among these events has changed, or returns "" if there are none."""
    crashes = [position for position, event in enumerate(events) if event.kind == "crash"]
    if not crashes:
        return ""
    before, after = (vars(_play(solution, events[:end])[0]) for end in (crashes[-1], crashes[-1] + 1))
    lost = [f"self.{name}" for name, value in before.items() if name[0] != "_" and repr(value) != repr(after.get(name))]
    return listed(lost) if lost else ""


def _facts(past: Past, event: Event, answers: dict[str, Any], mistake: str) -> CaseFacts:
    """Returns the facts of a wrong reply. The expected reply is correct, but others may be too."""
    replies = [
        f"{kind}({', '.join(f'{name}={value!r}' for name, value in fields.items())})"
        for kind, fields in answers.items()
    ]
    if event.ballot < past.promised and event.kind == "accept":
        expected = "no 'accepted' reply"
    elif event.kind == "accept":
        expected = f"accepted(ballot={event.ballot})"
    else:
        proposal = (past.accepted, dict(past.offers).get(past.accepted)) if past.accepted else None
        expected = f"promise(ballot={event.ballot}, accepted={proposal})"
        expected += "" if event.ballot > past.heard else ", or no promise"
    why = f"{mistake[0].upper()}{mistake[1:]}."
    return CaseFacts(str(event), ", ".join(replies) or "nothing", expected, why, result_label="replied")


def _shortest_mistake(solution: type[Node], inputs: AcceptorInputs, crashes: bool) -> Case | None:
    """Returns the shortest sequence of events that the solution handles incorrectly, or None if none exists."""
    possible = [*inputs.messages(), Event("crash")] if crashes else inputs.messages()
    queue: list[tuple[tuple[Event, ...], Past]] = [((), Past())]
    seen = set()
    for before, past in queue:  # breadth-first search: the queue grows during iteration
        for event in possible:
            if event.kind == "accept" and any(
                ballot == event.ballot and value != event.value for ballot, value in past.offers
            ):
                continue  # only one value is proposed in each ballot
            events = (*before, event)
            try:
                node, answers = _play(solution, events)
                state = repr(vars(node))
                mistake = _mistake(past, events, answers)
                facts = _facts(past, event, answers, mistake) if mistake else None
            except Exception as error:
                mistake, facts = f"your class {raised(error)}", facts_of_exception(str(event), error)
            if facts:
                earlier = f"First {', '.join(map(str, before))}; then" if before else "At the start comes"
                history = [f"{'then' if number else 'after'} {one}" for number, one in enumerate(before)]
                facts = facts._replace(state=tuple(history or ["a new acceptor"]), printed=printed_in_case())
                if lost := _lost_in_restart(solution, before):
                    facts = facts._replace(why=f"{facts.why} The restart lost {lost}: check durable.".strip())
                case = Case("crashes" if crashes else "messages", f"{earlier} {event}: {mistake}.", facts=facts)
                return case.with_hint(inputs.hint)
            later = past.after(event, answers)
            if len(events) < inputs.longest and (state, later) not in seen:
                seen.add((state, later))
                queue.append((events, later))
    return None


def sequences(solution: type[Node]) -> Iterator[Case]:
    """Yields failing cases from all short message sequences, with and without crashes, for each of ``INPUTS``."""
    for inputs in INPUTS:
        with_crashes = _shortest_mistake(solution, inputs, crashes=True)
        if not with_crashes:  # that search also covers the sequences without crashes
            continue
        without_crashes = _shortest_mistake(solution, inputs, crashes=False)
        if without_crashes and with_crashes.text == without_crashes.text:
            with_crashes = with_crashes.with_hint("This needs no crash, so the same mistake fails both parts.")
        yield with_crashes
        if without_crashes:
            yield without_crashes
            return


READ = "Paxos Made Simple, sections 2.2 and 2.5"

acceptor = Exercise(
    "acceptor",
    """
    # Paxos acceptor

    Implement a Paxos acceptor. A ballot (proposal number) is an integer, starting at 1. Only one value is proposed
    in each ballot, and that value is never None. Messages may arrive in any order, and may arrive twice.

    Start with `from groupkit import Node`, and write the following:

    - `on_prepare(self, sender, ballot)` handles a prepare request. To make a promise, call
      `self.send(sender, "promise", ballot=ballot, accepted=...)`. For `accepted`, pass the `(ballot, value)` pair
      with the highest ballot that you have accepted, or None if you have not accepted any.
    - `on_accept(self, sender, ballot, value)` handles an accept request. To accept it, call
      `self.send(sender, "accepted", ballot=ballot)`.
    - `durable` lists the names of the attributes that must survive a crash.

    To refuse a request, send nothing. Send each reply directly from its handler, because timers never expire in
    this exercise.

    Reading: Leslie Lamport, "Paxos Made Simple", section 2.
    """,
    """
    class Mine(Node):
        durable = ()

        def __init__(self):
            self.promised = 0
            self.accepted = None

        def on_prepare(self, sender, ballot):
            ...

        def on_accept(self, sender, ballot, value):
            ...
    """,
    parts=(
        Section("without crashes", READ, (SmallCases(sequences, "messages"),)),
        Section("with crashes", READ, (SmallCases(sequences, "crashes"),)),
    ),
    methods=("on_prepare", "on_accept"),
    names=("MyPaxos",),
    minutes=20,
)
