"""Finds the client that ``peer.request(client=...)`` has named for each request.

The name is not in a request's rows, which would change the run's digest, but only in the recorded call. A call and its
first row have the same time and peer, and simultaneous requests to one peer are recorded in the same order in both.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from groupkit.sim.calls import node_requests
from groupkit.sim.recorder import Recorder


def given_names(recorder: Recorder, requests: Sequence[tuple[float | None, str] | None]) -> list[str]:
    """Returns the name of each request's client, or "" if none was passed or the recording lacks the call.

    ``requests`` has the time and the peer of each request, in the order of the rows. An item is None for a request from
    a ``cluster.client()``, which has no recorded call.
    """
    names: defaultdict[tuple[float | None, str] | None, list[str]] = defaultdict(list)
    for time, request in node_requests(recorder.inputs):
        names[time, request.peer].append(request.client or "")
    # Begin at the end, because a long run drops its oldest rows but keeps all of its calls.
    newest_first = [names[request].pop() if names.get(request) else "" for request in reversed(requests)]
    return newest_first[::-1]
