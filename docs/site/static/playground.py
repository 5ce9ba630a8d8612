"""Python's part of the live group on the first page. ``worker.js`` runs it, and the module ``page`` is made there."""

import json
import sys
from types import ModuleType

from page import post


class AnyWidget:
    """Sends the messages of a widget to the page, without Jupyter."""

    comm = True

    def __init__(self, **traits):
        vars(self).update(traits)

    def on_msg(self, receive):
        self.receive = receive

    def send(self, content, buffers=None):
        post(json.dumps(content))


class Trait:
    """Widgets declare what a notebook would keep in step; here they are plain attributes."""

    def __init__(self, *args, **options):
        pass

    def tag(self, **options):
        return None

    def __call__(self, method):
        return method  # as the decorator ``observe``


anywidget, traitlets = ModuleType("anywidget"), ModuleType("traitlets")
anywidget.AnyWidget = AnyWidget
traitlets.__getattr__ = lambda name: Trait  # whatever kind of trait a widget declares
ipywidgets = ModuleType("ipywidgets")
ipywidgets.Widget = ipywidgets.HTML = ipywidgets.Button = ipywidgets.HBox = ipywidgets.VBox = AnyWidget
ipywidgets.DOMWidget = AnyWidget
ipywidgets.Layout = dict  # only for annotations
sys.modules.update(anywidget=anywidget, ipywidgets=ipywidgets, traitlets=traitlets)

from groupkit import Cluster, ConsensusConfig, Counter
from groupkit_widgets import Dashboard

config = ConsensusConfig(heartbeat_interval=0.2, election_timeout=0.8, election_timeout_jitter=0.4)
cluster = Cluster(5, machine=Counter, config=config, seed=7, pace=1.0)
dashboard = Dashboard(cluster, show="feed")


def receive(text):
    """A message from the page, such as a click."""
    dashboard.receive(dashboard, json.loads(text), None)


traits = json.dumps({name: getattr(dashboard, name) for name in ("_uid", "_parts", "_show", "_channel")})
