"""Plays given actions on a user's protocol, and reads the events in the report of the failure."""

import re

from groupkit.experiments.storm.actions import in_time_order
from groupkit.experiments.storm.plan import NodePlan
from groupkit.experiments.storm.play import play


def event_lines(node, invariant, actions=(), peers=3):
    result = play(
        NodePlan(len(actions), peers, node, (0.01, 0.01), (), in_time_order(actions), 1.0, (invariant,), None)
    )
    events, *_ = str(result).partition("\nevents:\n")[2].split("\n\n")
    events = re.sub(r"\n {11,}", " ", events)  # Join the lines that were wrapped.
    return [" ".join(line.split()) for line in events.splitlines()]
