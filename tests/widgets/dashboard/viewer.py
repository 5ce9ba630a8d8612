"""A stand-in for a person who clicks in a dashboard, and a paused cluster to click on."""

from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard


class Viewer:
    """Clicks in a dashboard, and keeps the messages that it sends."""

    def __init__(self, cluster, **options):
        self.widget, self.sent = Dashboard(cluster, **options), []
        self.widget.send = self.sent.append
        self.click("open")

    def click(self, name, **request):
        self.widget._receive({"do": name, "page": "p", **request})

    def explain(self, time):
        self.click("explain", command="start", time=time)
        assert self.sent[-1]["k"] == "done", self.sent[-1]
        return self.widget._selection.explanation


async def paused_cluster(seconds=10, size=5, seed=7, **options):
    cluster = Cluster(size, seed=seed, pace=1, **(options or {"machine": Counter}))
    cluster.clock.pause()
    await cluster.clock.advance(seconds)
    return cluster
