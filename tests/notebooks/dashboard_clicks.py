"""Lists what a student can click in a dashboard, as the requests that its page sends to the kernel."""

from itertools import combinations

from groupkit.cluster.network import run_of
from groupkit_widgets.dashboard.forms.offers import form_as_json
from groupkit_widgets.dashboard.machines import has_example_command

CLOCK_CLICKS = [
    {"do": "pause"},
    {"do": "step"},
    {"do": "next_change"},
    {"do": "pace", "pace": -1},  # max
    {"do": "slow_motion", "on": True},
    {"do": "autopause", "on": False},
]


def fault(verb, *arguments):
    return {"do": "verb", "verb": verb, "args": list(arguments)}


def play(cluster):
    """Returns the request of the main button, which says *Play* if the clock is paused, and *Run 5 s* if it waits."""
    return {"do": "resume" if cluster.clock.paused else "run"}


def write(cluster):
    """Returns the request of *Write*. If the button opens a form, the student takes its suggestions."""
    if has_example_command(cluster):
        return {"do": "write", "peer": None}
    templates = form_as_json(cluster, "write")["templates"]
    if not templates:  # The peers accept no requests, so the button does nothing.
        return {"do": "write", "peer": None}
    texts = {field["name"]: [*field["suggestions"], "1"][0] for field in templates[0]["fields"]}
    return {"do": "send", "mode": "write", "peer": None, "template": templates[0]["key"], "texts": texts}


def clicks_on_peers_and_links(cluster):
    """Returns a list of requests for each peer and link. A running peer is clicked once, and also twice."""
    clicks = []
    for peer in cluster:
        name = str(peer.id)
        if not peer.alive:
            clicks.append([fault("restart", name)])
        elif peer.frozen:
            clicks += [[fault("thaw", name)], [fault("kill", name)]]
        else:
            clicks += [[fault("kill", name)], [fault("kill", name), fault("restart", name)]]
    for a, b in combinations([str(peer.id) for peer in cluster], 2):
        clicks.append([fault("heal" if cluster.link(a, b).is_cut else "cut", a, b)])
    return clicks


def clicks_that_change_the_run(cluster):
    """Returns a list of requests for each peer, link and button, except the buttons of the clock."""
    if cluster is None or run_of(cluster).ended:
        return []
    first, *_ = [str(peer.id) for peer in cluster]
    buttons = [
        write(cluster),
        {"do": "keep_writing", "on": not cluster.clients},
        {"do": "recover"},
        {"do": "add_peer"},
        {"do": "reload"},
        fault("freeze", first),
        fault("partition", [first]),
        fault("random_faults", 1),
    ]
    return [*clicks_on_peers_and_links(cluster), *[[button] for button in buttons]]


def all_clicks(cluster):
    """Returns a list of requests for everything that can be clicked between two cells."""
    if not (clicks := clicks_that_change_the_run(cluster)):
        return []
    others = [*CLOCK_CLICKS, play(cluster), {"do": "fork", "time": cluster.clock.now}]
    return [*clicks, *[[request] for request in others]]
