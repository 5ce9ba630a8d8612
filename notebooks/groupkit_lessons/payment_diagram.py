"""Draws a payment of lesson 16 as a sequence diagram, like those of ``explore``.

A payment's messages take milliseconds, whereas its timers and crashes take seconds, so no time axis could show both.
The diagram therefore has a row for each step, and states each long wait between two steps. It ends at the step
that violates atomicity, if there is one.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import inf
from operator import attrgetter
from typing import Final, NamedTuple

from groupkit import Timeline
from groupkit.experiments.explore.sequence.differences import Value
from groupkit.experiments.explore.sequence.layout import Layout
from groupkit.experiments.explore.sequence.rows import Arrow, Diagram, Row, Words
from groupkit.pictures.svg import text_width
from groupkit_lessons.base import listed
from groupkit_lessons.picture import WIDTH, Picture

FAILS_HERE: Final = "The check fails here"
LONG_WAIT_SECONDS: Final = 0.25
MAX_STEPS: Final = 14  # The middle of a longer run, such as one with endless retries, is left out.
# The order of events that have the same time. A message arrives, its receiver reacts, and a reply can be lost.
ARRIVAL, REACTION, LOSS = range(3)


class Event(NamedTuple):
    """A message, or something that one server did."""

    time: float
    order: int
    part: Arrow | Words
    stops_or_starts: bool = False  # whether the server goes down or comes back


def payment_picture(run: Timeline) -> Picture:
    """Draws the messages, decisions and crashes of a payment that has failed a check. The coordinator comes first."""
    peers = sorted(map(str, run.peers), key=lambda peer: (peer != "boss", peer))
    end = _time_of_violation(run)
    run = run.until(min(end, run.end))
    events = sorted([*_messages(run), *_actions(run, end)], key=attrgetter("time", "order"))
    rows = _rows(_steps([event for event in events if (event.time, event.order) <= (end, REACTION)]))
    if len(rows) > MAX_STEPS:
        half = MAX_STEPS // 2
        note = Words(peers[0], [f"steps {half + 1} to {len(rows) - half} are left out"], "aside")
        rows[half:-half] = [Row(0, [note], rows[-half - 1].down)]

    decisions = dict.fromkeys(peers) | {peer: decision for _, peer, decision in _decisions(run)}
    last = {peer: decision for peer, decision in decisions.items() if not (rows and peer in rows[-1].down)}
    values = {peer: {"decision": Value.of(decision)} for peer, decision in last.items()}
    layout = Layout(Diagram(peers, {}, [Row(0, [], ()), *rows], values, FAILS_HERE), text_width, WIDTH)
    lines = [f"{row.number or '…'}. {'; '.join(map(_in_words, row.parts))}" for row in rows]
    foot = "; ".join(f"{peer}: {decision or 'no decision'}" for peer, decision in last.items())
    return Picture(layout.shapes, layout.height, "\n".join(["A diagram of the run:", *lines, f"{FAILS_HERE}. {foot}"]))


def _decisions(run: Timeline) -> Iterator[tuple[float, str, object]]:
    """Yields the time, the server and its decision, whenever one of a server's shown values changes."""
    for row in run.recorder.rows:
        match row:
            case (time, "values", peer, values):
                yield time, peer, dict(values).get("decision")


def _time_of_violation(run: Timeline) -> float:
    """Returns when an invariant was first violated or a second decision was first made, or infinity."""
    made = [(time, decision) for time, _, decision in _decisions(run) if decision is not None]
    conflicts = [time for time, decision in made if decision != made[0][1]]
    return min([*conflicts, *(violation.time for violation in run.violations)], default=inf)


def _messages(run: Timeline) -> Iterator[Event]:
    crashes = run.faults().query("verb == 'kill'")
    copies = {number for number, (fate, _) in run.recorder.fates.items() if fate == "duplicate"}
    for message in run.messages().to_dict("records"):
        sender, receivers, text = str(message["src"]), [str(message["dst"])], f"{message['kind']}({message['text']})"
        if message["fate"] in ("delivered", "duplicate"):
            if message["fate"] == "duplicate":
                text += " – a copy"
            elif crashes[crashes["peer"] == sender]["time"].between(message["sent"], message["arrived"], "right").any():
                text += " – sent before the crash"
            yield Event(message["arrived"], ARRIVAL, Arrow(sender, receivers, text, "arrives"))
        elif message["fate"] == "on its way":
            label = "a copy, on its way" if message["number"] in copies else "on its way"
            yield Event(message["sent"], LOSS, Arrow(sender, receivers, f"{text} – {label}", "on its way"))
        else:
            yield Event(message["sent"], LOSS, Arrow(sender, receivers, f"{text} – lost", "lost"))


def _actions(run: Timeline, violated_at: float) -> Iterator[Event]:
    """Yields the client's request and its response, each change of a decision, and each error, crash and restart."""
    decisions: dict[str, object] = {}
    down: set[str] = set()
    for row in run.recorder.rows:
        match row:
            case (time, "call", peer, _, "submitted", _):
                yield Event(time, REACTION, Words(peer, ["gets the request"], "client"))
            case (time, "call", peer, _, "answered", response):
                yield Event(time, REACTION, Words(peer, [f"responds {response}"], "client"))
            case (time, "fault", peer, "kill", (("handler_failed", _, error),)):
                down.add(peer)
                yield Event(time, REACTION, Words(peer, [f"raises {error.partition(':')[0]}"], "error"), True)
            case (time, "state", peer, role, _, _) if (role == "down") != (peer in down):
                down ^= {peer}
                yield Event(time, REACTION, Words(peer, ["crashes" if peer in down else "restarts"], "crash"), True)
            case (time, "values", peer, values) if (decision := dict(values).get("decision")) != decisions.get(peer):
                decisions[peer] = decision
                words = Words(peer, [f"decision={decision!r}"], "error" if time == violated_at else "values")
                yield Event(time, REACTION, words)


def _steps(events: Sequence[Event]) -> list[list[Event]]:
    """Groups the events. A step begins with a message, a crash or a timer, and includes the reactions to it."""
    steps: list[list[Event]] = []
    for event in events:
        previous = steps[-1][-1] if steps else None
        if previous is None or event.time - previous.time >= LONG_WAIT_SECONDS:
            steps.append([event])
        elif broadcast := _joined(previous.part, event.part):
            steps[-1][-1] = event._replace(part=broadcast)
        elif isinstance(event.part, Arrow) or event.part.style == "crash" or event.time > previous.time:
            steps.append([event])
        else:
            steps[-1].append(event)
    return steps


def _joined(first: Arrow | Words, second: Arrow | Words) -> Arrow | None:
    """Returns one arrow for equal messages that one server has sent to different receivers, or else None."""
    if not (isinstance(first, Arrow) and isinstance(second, Arrow)):
        return None
    if first._replace(receivers=second.receivers) != second or second.receivers[0] in first.receivers:
        return None
    return first._replace(receivers=[*first.receivers, *second.receivers])


def _rows(steps: Sequence[Sequence[Event]]) -> list[Row]:
    rows: list[Row] = []
    down: frozenset[str] = frozenset()
    latest = steps[0][0].time if steps else 0.0
    for number, step in enumerate(steps, start=1):
        parts, wait = [event.part for event in step], step[0].time - latest
        first = parts[0]
        down ^= {event.part.peer for event in step if event.stops_or_starts and isinstance(event.part, Words)}
        if wait >= LONG_WAIT_SECONDS:
            later = f"{round(wait, 1):g} s later"
            if isinstance(first, Words):
                parts[0] = first._replace(texts=[f"{first.texts[0]} ({later})"])
            else:
                parts[0] = first._replace(text=f"{first.text} ({later})")
        rows.append(Row(number, parts, down))
        latest = step[-1].time
    return rows


def _in_words(part: Arrow | Words) -> str:
    if isinstance(part, Arrow):
        return f"{part.sender} to {listed(part.receivers)}: {part.text}"
    return f"{part.peer}: {part.texts[0]}"
