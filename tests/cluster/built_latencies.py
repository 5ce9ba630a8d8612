"""Checks the arguments ``latency`` and ``places`` as ``Cluster`` does, without building a cluster."""

from groupkit.sim.place_arguments import PlaceArgument
from groupkit.sim.places import checked_latencies


def latencies_of(latency, places, peers):
    return checked_latencies(latency, PlaceArgument(places), peers)
