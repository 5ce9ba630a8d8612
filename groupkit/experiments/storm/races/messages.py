"""Holds the messages of a race, and converts their arrivals to the actions of a plan.

A race takes each new message out of the simulation's event queue, and puts it back when it decides to deliver it. The
links keep their normal latency, so a node cannot tell a race from the run of its plan.

An action of a plan identifies a message by its link, its kind, and the number of newer such messages in flight. If a
peer sends several of them together, their actions must therefore come oldest first, so that dropping one does not
change how the others are identified.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from groupkit.experiments.storm.actions import EarlierMessage, NewestMessage, RawAction
from groupkit.sim.links import deliveries_after, withdraw
from groupkit.sim.world import Event, World


@dataclass(eq=False)
class HeldMessage:
    """A message that a race has taken out of the event queue, and the times at which it has delivered it."""

    name: NewestMessage  # its link and its kind
    held_at: float
    event: Event  # the arrival that was originally scheduled
    batch: list[HeldMessage] = field(repr=False)  # all messages with this name that were held together, oldest first
    arrivals: list[float] = field(default_factory=list)  # two times if it was duplicated

    def deliver(self, world: World, time: float) -> None:
        """Schedules an arrival of the message."""
        _, _, receive, arguments = self.event
        world.at(time, receive, *arguments)
        self.arrivals.append(time)

    def as_actions(self, end: float, may_drop: bool) -> list[RawAction]:
        """Returns the faults that give the message the same arrivals in an ordinary run.

        If the race never delivered it, the message is dropped, or else delayed until the time ``end``.
        """
        name = self._name_in_plan()
        if not self.arrivals and may_drop:
            return [(self.held_at, "drop_message", name)]

        on_time, *_ = self.event
        first, *copies = self.arrivals or [end]
        delay = round(first - on_time, 9)
        actions: list[RawAction] = [(self.held_at, "delay_message", name, delay)] if delay > 0 else []
        return actions + [(self.held_at, "duplicate_message", name, round(time - first, 9)) for time in copies]

    def _name_in_plan(self) -> NewestMessage | EarlierMessage:
        """Identifies the message at the time ``held_at``, after the actions for the older messages of its batch."""
        position = self.batch.index(self)
        copies = sum(len(older.arrivals[1:]) for older in self.batch[:position])  # A copy counts as a new message.
        newer = len(self.batch) - 1 - position + copies
        return EarlierMessage(*self.name, newer) if newer else self.name


def hold_new_messages(world: World, last_seen: int) -> list[HeldMessage]:
    """Holds the messages whose number is above ``last_seen``, and returns them, oldest first."""
    events = deliveries_after(world, last_seen)
    withdraw(world, events)
    held = []
    batches: dict[NewestMessage, list[HeldMessage]] = {}
    for event in events:
        _, _, _, (_, message, link, _) = event
        name = NewestMessage(str(link.src), str(link.dst), message.kind)
        batch = batches.setdefault(name, [])
        batch.append(HeldMessage(name, world.now, event, batch))
        held.append(batch[-1])
    return held
