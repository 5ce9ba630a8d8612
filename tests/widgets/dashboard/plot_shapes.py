"""Scenarios for the live plots, and functions that read the shapes that the plots draw."""

from itertools import combinations

from matplotlib.font_manager import FontProperties
from matplotlib.textpath import text_to_path

from groupkit import Node
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.page import Page


def new_writer(cluster):
    return FrameWriter(cluster, says=False, messages=False, roles=True, overview=True)


def page_of(cluster, start=0, width=800, overview=None, is_zoomed=False, **more):
    plots = [start, cluster.clock.now, width, overview, is_zoomed]
    return Page({**new_writer(cluster).full(cluster), "plots": plots, **more})


def texts_of(shapes):
    return [shape["text"] for shape in shapes if "text" in shape]


def committed(cluster, name):
    return cluster.view()["peers"][name]["committed"]


def cut_off(cluster, names):
    cluster.partition(names, [peer.id for peer in cluster if peer.id not in names])


def cause_something(cluster, draw, frozen):
    names = [peer.id for peer in cluster]
    one, other = draw.sample(names, 2)
    match draw.choice(["kill", "freeze", "isolate", "cut", "split", "recover", "recover", "nothing"]):
        case "kill" if cluster[one].alive:
            cluster.kill(one)
        case "freeze" if cluster[one].alive and one not in frozen:
            cluster.freeze(one)
            frozen.add(one)
        case "isolate":
            cluster.isolate(cluster.leader() or one)
        case "cut":
            cluster.cut(one, other)
        case "split":
            cut_off(cluster, draw.sample(names, len(names) // 2))
        case "recover":
            cluster.recover()
            frozen.clear()


def check_labels(shapes):
    boxes = []
    for shape in (shape for shape in shapes if "text" in shape):
        width = 0.6 * shape["size"] * len(shape["text"])
        left = shape["x"] - width * {"left": 0, "center": 0.5, "right": 1}[shape["align"]]
        if left == 0:  # The estimate for a lane's name can exceed the fixed margin, so measure it in a wide font.
            font = FontProperties(family="DejaVu Sans", size=shape["size"])
            width, _, _ = text_to_path.get_text_width_height_descent(shape["text"], font, ismath=False)
        boxes.append((left, left + width, shape["y"], shape["size"], shape["text"]))
    for a, b in combinations(boxes, 2):
        assert abs(a[2] - b[2]) >= min(11, a[3], b[3]) or a[1] <= b[0] or b[1] <= a[0], (a, b)


class Restless(Node):
    """Changes its role ten times a second."""

    role = "<idle>"

    def on_start(self):
        self.after(0.1, self.change)

    def change(self):
        self.role = "busy" if self.role == "<idle>" else "<idle>"
        self.after(0.1, self.change)


GUTTER = 74


def frame_of(cluster):
    return new_writer(cluster).full(cluster)


def left_of(label):
    width = 0.6 * label["size"] * len(label["text"])
    return label["x"] - width * {"left": 0, "center": 0.5, "right": 1}[label["align"]]
