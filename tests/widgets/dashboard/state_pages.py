"""Pages with an open *State* tab, and a state machine with a nested state."""

import json

from groupkit import StateMachine
from groupkit_widgets.dashboard.past_machines import machines_around
from groupkit_widgets.dashboard.queries import QUERIES, Query
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.page import Page


class Parcels(StateMachine):
    def __init__(self):
        self.parcels = {}

    def apply(self, command, ctx):
        _, name, depot = command
        parcel = self.parcels.setdefault(name, {"route": [], "status": "", "to": "Oslo"})
        parcel["route"].append(depot)
        parcel["status"] = f"in {depot}"
        return len(parcel["route"]) - 1 or None

    def query(self, name):
        return self.parcels[name]["status"]


def frame_with_table(cluster):
    writer = FrameWriter(cluster, says=True, messages=False)
    writer.with_state_rows = True
    return writer.full(cluster)


def rewound(cluster, time):
    """Returns what a page shows at an earlier time, once the kernel has responded to its request for the table."""
    frame, machines = frame_with_table(cluster), machines_around(cluster.recorder, time)
    (request,) = Page({**frame, "pasts": [[time, machines]]}).pasts[0]["requests"]
    response = json.loads(json.dumps(QUERIES["state"](Query(request, cluster, None))))
    return Page({**frame, "pasts": [[time, machines, response]]}).pasts[0]


def values_by_peer(layout):
    """Returns the text of each row for each peer, without the missing values."""
    peers = [header["tip"].partition(":")[0] for header in layout["headers"]]
    found = {peer: {} for peer in peers}
    for line in layout["lines"]:
        texts = [cell["text"] for cell in line["cells"] for _ in range(cell["span"])]
        for peer, text in zip(peers, texts, strict=True):
            if text != "–":
                found[peer][line["name"]] = text
    return found
