"""Holds the messages of a race, and converts their arrivals to the actions of a plan.

A race takes each new message out of the simulation's event queue, and puts it back when it decides to deliver it. The
links keep their normal latency, so a node cannot tell a race from the run of its plan.

An action of a plan can refer only to the *newest* message of a kind on a link. If a peer sends several such messages
together, the older ones are therefore not held, and arrive on time.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from groupkit.experiments.storm.actions import NewestMessage, RawAction
from groupkit.sim.links import deliveries_after, withdraw
from groupkit.sim.world import Event, World


@dataclass(eq=False)
class HeldMessage:
    """A message that a race has taken out of the event queue, and the times at which it has delivered it."""

    name: NewestMessage  # identifies the message in a plan, but only at the time ``held_at``
    held_at: float
    event: Event  # the arrival that was originally scheduled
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
        if not self.arrivals and may_drop:
            return [(self.held_at, "drop_message", self.name)]

        on_time, *_ = self.event
        first, *copies = self.arrivals or [end]
        delay = round(first - on_time, 9)
        actions: list[RawAction] = [(self.held_at, "delay_message", self.name, delay)] if delay > 0 else []
        return actions + [(self.held_at, "duplicate_message", self.name, round(time - first, 9)) for time in copies]


def hold_new_messages(world: World, last_seen: int) -> list[HeldMessage]:
    """Holds the messages whose number is above ``last_seen``, and returns them."""
    newest: dict[NewestMessage, Event] = {}
    for event in deliveries_after(world, last_seen):
        _, _, _, (_, message, link, _) = event
        newest[NewestMessage(str(link.src), str(link.dst), message.kind)] = event
    withdraw(world, newest.values())
    return [HeldMessage(name, world.now, event) for name, event in newest.items()]
