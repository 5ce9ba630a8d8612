"""Computes the shapes that make up the figure of a run, without using matplotlib."""

from groupkit.pictures.figure.commit_lane import index_range
from groupkit.pictures.figure.layout import Layout
from groupkit.pictures.shapes import Area, Label, Scale
from groupkit.pictures.svg import text_width
from groupkit.timeline.content.chart import content_of


def figure_shapes(timeline, start=0.0, end=None, width=900, height=500):
    end = end or timeline.end
    content = content_of(timeline, start, end)
    layout = Layout(content, Scale(start, end, 0, width), height, text_width)
    index = Scale(*index_range(content.commits, start, end), layout.bottom, layout.top)
    return [*layout.bars(), *layout.commits(index)]


def labels(shapes):
    return [shape.text for shape in shapes if isinstance(shape, Label)]


def spans(shapes, colour, opacity=None):
    """Returns the left and right edges of each area whose colour name starts with ``colour``."""
    areas = [one for one in shapes if isinstance(one, Area) and one.colour.startswith(colour)]
    return [(min(one.points)[0], max(one.points)[0]) for one in areas if opacity in (None, one.opacity)]
