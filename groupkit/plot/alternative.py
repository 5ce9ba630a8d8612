"""The text alternative of a matplotlib figure: the ``alt`` of its image in a notebook, and the title of its SVG."""

from __future__ import annotations

import os
from functools import partial
from html import escape
from typing import Any

import matplotlib.pyplot as plt
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure


class Story(Artist):
    """The text alternative of one axes. It draws nothing; as an artist it goes when the axes are cleared."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.text = text
        self.set(visible=False, in_layout=False)


def describe(ax: Axes, text: str) -> None:
    """Makes ``text`` the alternative of ``ax``. matplotlib has no hook for that, so its figure gets two methods."""
    ax.add_artist(Story(text))
    figure: Any = ax.figure.figure  # ``ax.figure`` may be a subfigure; ``.figure`` gives the whole figure in any case
    figure._repr_mimebundle_ = partial(_image_with_alt, figure)
    figure.savefig = partial(_save_with_title, figure)


def alternative(figure: Figure) -> str:
    """Returns the stories of all axes of a figure, each after the title that the user gave it."""
    stories = [(story.axes.get_title(), story.text) for story in figure.findobj(Story) if isinstance(story.axes, Axes)]
    return " ".join(f"{title}: {text}" if title else text for title, text in stories)


def _image_with_alt(figure: Figure, **_: Any) -> tuple[dict[str, str], dict[str, Any]] | None:
    """Returns the image as HTML, since JupyterLab shows a plain image without any ``alt``."""
    from IPython.core.getipython import get_ipython  # only IPython calls this function

    shell, text = get_ipython(), alternative(figure)
    if shell is None or shell.display_formatter is None or not text:
        return None
    image = shell.display_formatter.formatters["image/png"](figure)  # with the user's settings of the inline backend
    data, size = image if isinstance(image, tuple) else (image, {})
    if not isinstance(data, str):
        return None
    width = f' width="{size["width"]}"' if "width" in size else ""
    html = f'<img alt="{escape(text)}"{width} src="data:image/png;base64,{data.strip()}">'
    return {"text/html": html}, {"image/png": {"alt": text}}


def _save_with_title(figure: Figure, fname: Any, *args: Any, **options: Any) -> None:
    """Saves the figure as matplotlib does. An SVG gets the story as its title, unless the user gives another."""
    path = os.fsdecode(fname) if isinstance(fname, str | os.PathLike) else ""
    kind = options.get("format") or os.path.splitext(path)[1][1:] or plt.rcParams["savefig.format"]
    if kind.lower() in ("svg", "svgz") and (text := alternative(figure)):
        options["metadata"] = {"Title": text, **(options.get("metadata") or {})}
    type(figure).savefig(figure, fname, *args, **options)
