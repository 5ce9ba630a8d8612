"""Links between processes: latency, loss, drop rules, and the messages on their way."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable
from dataclasses import dataclass, field
from heapq import heapify, heappush
from typing import TYPE_CHECKING, Any, Final

from groupkit.arguments import is_whole
from groupkit.arguments import seconds as check_seconds
from groupkit.plain import PeerId

if TYPE_CHECKING:
    from groupkit.sim.world import Event, World

USUAL: Final = (0.010, 0.015)  # the default latency, in seconds
REORDERED_BY: Final = 3.0  # a reordered message takes up to so many times the longest latency more
LISTED: Final = 8  # so many numbers of messages are listed in an error
Receive = Callable[[Any, Any, "Link", int], None]  # (to, message, link, number)


class Link:
    """One direction between two processes. Latency: from ``low`` to ``low + span`` seconds, messages keep their order.

    ``loss``, ``duplicate``, ``reorder``: fractions of the messages. ``cut``: None, or why nothing passes: "cut" or
    "partition". ``faulty``: any of these is set, so that ``World.send`` cannot take its fast path. ``closed``: what
    arrives now is not received, see ``World.miss``.
    """

    __slots__ = ("closed", "cut", "dst", "duplicate", "faulty", "last", "loss", "low", "reorder", "span", "src")

    def __init__(self, src: str, dst: str, low: float, high: float) -> None:
        self.src = src
        self.dst = dst
        self.low = low
        self.span = high - low
        self.loss = 0.0
        self.duplicate = 0.0
        self.reorder = 0.0
        self.cut: str | None = None
        self.last = 0.0  # when the newest message on it arrives: no later one overtakes it
        self.faulty = False
        self.closed = False


class DropRule:
    """A user's own rule: messages for which ``predicate`` is true are dropped."""

    __slots__ = ("active", "name", "number", "predicate")

    def __init__(self, predicate: Callable[[Parcel], object], number: int) -> None:
        self.predicate = predicate
        self.name = str(getattr(predicate, "__name__", "rule"))
        self.number = number
        self.active = True


class Parcel:
    """A message as a drop rule sees it: ``src``, ``dst``, ``kind``, ``term`` and ``payload`` (a dict)."""

    __slots__ = ("_message", "dst", "kind", "src", "term")

    def __init__(self, src: str, dst: str, message: Any) -> None:
        self._message = message
        self.src = src
        self.dst = dst
        self.term: int = message.term
        self.kind: str = getattr(message, "label", message.kind)

    @property
    def payload(self) -> dict[str, Any]:
        """The fields of the message besides its term, by name."""
        return dict(self._message.payload)

    def __repr__(self) -> str:
        return f"<{self.kind} {self.src}→{self.dst}, term {self.term}>"


# -- sending -----------------------------------------------------------------------------------------------------------


def send_with_faults(world: World, link: Link, receive: Receive, to: Any, message: Any, recorder: Any) -> None:
    """As ``World.send``, over a link with faults or past the drop rules of users."""
    random = world.seeds.stream("faults").random
    fate = ""
    if link.cut is not None:
        fate = "cut"
    elif world.dropped(link.src, link.dst, message):
        fate = "dropped"
    elif link.loss and random() < link.loss:
        fate = "lost"
    if fate:
        world.serial += 1
        if recorder is not None:
            recorder.sent.append((world.serial, world.now, None, link.src, link.dst, message.flat()))
            recorder.fates[world.serial] = (fate, world.now)
        return
    _deliver(world, link, receive, to, message, recorder, random)
    if link.duplicate and random() < link.duplicate:
        number = _deliver(world, link, receive, to, message, recorder, random)
        if recorder is not None:
            recorder.fates[number] = ("duplicate", world.now)


def _deliver(
    world: World, link: Link, receive: Receive, to: Any, message: Any, recorder: Any, random: Callable[[], float]
) -> int:
    now = world.now
    if link.reorder and random() < link.reorder:
        longest = link.low + link.span
        time = now + link.low + link.span * random() + REORDERED_BY * longest * random()
    else:
        link.last = time = max(link.last, now + link.low + link.span * world.latency_random())
    world.serial = number = world.serial + 1
    heappush(world.heap, (time, number, receive, (to, message, link, number)))
    if recorder is not None:
        recorder.sent.append((number, now, time, link.src, link.dst, message.flat()))
    return number


# -- single messages on their way --------------------------------------------------------------------------------------
# ``World.send`` keeps no list of them: whoever asks searches the event queue.


class NotInFlight(LookupError):
    """No message of that number is on its way; the text says what became of it, and which messages there are."""


@dataclass(frozen=True, slots=True)
class InFlight:
    """A message on its way. ``number``: its name, as in ``timeline.messages()``; ``src``, ``dst``: the peers;
    ``kind`` and ``term`` as in ``timeline.messages()``; ``sent`` and ``arrival``: virtual seconds (``sent`` is None
    where nothing is recorded); ``brief``: its content in a line; ``payload``: its fields besides the term, by name.
    """

    number: int
    src: PeerId
    dst: PeerId
    kind: str
    term: int
    sent: float | None
    arrival: float
    brief: str
    payload: dict[str, Any] = field(compare=False, repr=False)


def in_flight(world: World) -> list[InFlight]:
    """All messages on their way, ordered by arrival."""
    found = []
    for event in _events(world):
        arrival, number, _, (_, message, link, _) = event
        record = _recorded(world, number)
        sent = None if record is None else record[0].sent[record[1]][1]
        parcel = Parcel(link.src, link.dst, message)
        ends = PeerId(link.src), PeerId(link.dst)
        found.append(
            InFlight(number, *ends, parcel.kind, int(message.term), sent, arrival, message.brief(), parcel.payload)
        )
    return found


def drop_message(world: World, number: int) -> None:
    """The message is lost where it is. Nothing happens if it has arrived by now; so for the two functions below."""
    event = _find(world, number)
    if event is not None:
        _lose(world, event, "dropped")
        _note(world, event, "drop_message")


def delay_message(world: World, number: int, later: float) -> None:
    """The message arrives ``later`` seconds after it would have; later ones may overtake it."""
    event = _find(world, number)
    if event is None:
        return
    _remove(world, event)
    before, _, receive, arguments = event
    arrival = before + later
    heappush(world.heap, (arrival, number, receive, arguments))
    _record_arrival(world, number, arrival)
    _note(world, event, "delay_message", later, before, arrival)


def duplicate_message(world: World, number: int, after: float) -> None:
    """A copy is sent now, and arrives ``after`` seconds behind the message itself."""
    event = _find(world, number)
    if event is None:
        return
    before, _, receive, (to, message, link, _) = event
    world.serial = copy = world.serial + 1
    heappush(world.heap, (before + after, copy, receive, (to, message, link, copy)))
    record = _recorded(world, number)
    if record is not None:
        record[0].sent.append((copy, world.now, before + after, link.src, link.dst, message.flat()))
        record[0].fates[copy] = ("duplicate", world.now)
    _note(world, event, "duplicate_message", copy, after)


def deliver_now(world: World, number: int) -> None:
    """The message arrives at this moment."""
    event = _find(world, number)
    if event is not None:
        _remove(world, event)
        _record_arrival(world, number, world.now)
        event[2](*event[3])


def lose_all(world: World, link: Link) -> None:
    """All messages on their way over this link are lost."""
    for event in _events(world):
        if event[3][2] is link:
            _lose(world, event, "cut")


def _lose(world: World, event: Event, fate: str) -> None:
    _remove(world, event)
    record = _recorded(world, event[1])
    if record is not None:
        record[0].fates[event[1]] = (fate, world.now)


def not_before(world: World, time: float) -> None:
    """What is due before ``time`` comes at ``time``, in the same order."""
    late = sorted(event for event in world.heap if event[0] < time)
    for event in late:
        if _is_delivery(event):
            _record_arrival(world, event[1], time)
    world.heap[:] = [event for event in world.heap if event[0] >= time]
    world.heap += [(time, *event[1:]) for event in late]
    heapify(world.heap)


def _record_arrival(world: World, number: int, time: float) -> None:
    found = _recorded(world, number)
    if found is not None:
        recorder, place = found
        number, sent, _, *rest = recorder.sent[place]
        recorder.sent[place] = (number, sent, time, *rest)


def check_message(world: World, message: Any) -> tuple[int]:
    """The number of ``message``: a whole number (numpy's too), or one of ``in_flight()``. It must be on its way."""
    given = getattr(message, "number", message)
    if not is_whole(given):
        raise TypeError(f"a message is named by its number, as in in_flight() and timeline.messages(), not {message!r}")
    number = int(given)
    if _find(world, number) is None:
        raise NotInFlight(f"{_fate(world, number)}; {_others(world)}")
    return (number,)


def check_delay(world: World, message: Any, seconds: Any) -> tuple[int, float]:
    """The arguments of ``delay_message``."""
    later = check_seconds(seconds, "delay_message(number, seconds)")
    return *check_message(world, message), later


def check_duplicate(world: World, message: Any, after: Any = 0.0) -> tuple[int, float]:
    """The arguments of ``duplicate_message``."""
    later = check_seconds(after, "duplicate_message(number, seconds)", zero=True)
    return *check_message(world, message), later


def check_arrival(world: World, number: int, verb: str, time: float) -> None:
    """Refuse a ``verb`` over a message that will have arrived at ``time``."""
    event = _find(world, number)
    if event is not None and world.now < time >= event[0]:
        raise NotInFlight(f"message {number} arrives at {event[0]:.6g} s, so {verb} at {time:.6g} s would be too late")


def _events(world: World) -> list[Event]:
    """The deliveries in the event queue, in order."""
    return sorted((event for event in list(world.heap) if _is_delivery(event)), key=lambda event: event[:2])


def _is_delivery(event: Event) -> bool:
    """A delivery has the arguments (to, message, link, number). A message that waited for a frozen process has arrived
    already: it keeps its number, and its event has another one."""
    arguments = event[3]
    return len(arguments) == 4 and type(arguments[2]) is Link and arguments[3] == event[1]


def _find(world: World, number: int) -> Event | None:
    return next((event for event in list(world.heap) if event[1] == number and _is_delivery(event)), None)


def _remove(world: World, event: Event) -> None:
    """Take the event out of the queue. The order of the others does not change: it was total before."""
    heap = world.heap
    heap[:] = [other for other in heap if other is not event]
    heapify(heap)


def _recorded(world: World, number: int) -> tuple[Any, int] | None:
    """The recorder that holds this message, and its place there."""
    for recorder in world.recorders:
        place = bisect_left(recorder.sent, number, key=lambda row: row[0])
        if place < len(recorder.sent) and recorder.sent[place][0] == number:
            return recorder, place
    return None


def _note(world: World, event: Event, verb: str, *more: Any) -> None:
    _, message, link, number = event[3]
    kind = Parcel(link.src, link.dst, message).kind
    world.note("fault", link.src, verb, (link.dst, kind, number, *more))


def _fate(world: World, number: int) -> str:
    """What became of a message that is not on its way, for an error."""
    if not 0 < number <= world.serial:
        return f"there has been no message {number} so far"
    record = _recorded(world, number)
    if record is None:
        return f"no message {number} is on its way: it has arrived, was lost, or never was"
    recorder, place = record
    _, _, arrival, src, dst, _ = recorder.sent[place]
    fate, time = recorder.fates.get(number, ("", arrival))
    what = f"message {number} from {src} to {dst}"
    if fate in ("", "duplicate"):
        return f"{what} has arrived, at {arrival:.6g} s"
    return f"{what} did not arrive ({fate}, at {time:.6g} s)"


def _others(world: World) -> str:
    numbers = [str(event[1]) for event in _events(world)]
    if not numbers:
        return "nothing is on its way at the moment: pause the clock and step() until something is"
    more = f" and {len(numbers) - LISTED} more" if len(numbers) > LISTED else ""
    return f"on their way are {', '.join(numbers[:LISTED])}{more}: in_flight() lists them"
