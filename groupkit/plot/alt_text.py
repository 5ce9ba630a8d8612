"""Adds alt text to a matplotlib figure. It becomes the ``alt`` of the image in a notebook, and the title of an SVG."""

from __future__ import annotations

import os
from functools import partial
from html import escape
from typing import Any

import matplotlib.pyplot as plt
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from groupkit.plot.narrow_image import allow_narrow_image, narrow_image, wants_narrow_image


class Story(Artist):
    """An invisible artist that holds the alt text of one ``Axes``, so that clearing the axes also removes the text."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.text = text
        self.set(visible=False, in_layout=False)


def describe(ax: Axes, text: str) -> None:
    """Adds ``text`` to the alt text of ``ax``.

    matplotlib has no hook for alt text, so this sets ``_repr_mimebundle_`` and ``savefig`` on the figure instance.
    """
    ax.add_artist(Story(text))
    figure: Any = ax.figure.figure  # ``ax.figure`` may be a subfigure. Its ``.figure`` is the top-level figure.
    figure._repr_mimebundle_ = partial(_image_with_alt, figure)
    figure.savefig = partial(_save_with_title, figure)


def display_with_narrow_image(figure: Any, text: str) -> None:
    """Gives a new figure that has no alt text a narrow image in a notebook. ``text`` is the ``alt`` of its images."""
    allow_narrow_image(figure)
    figure._repr_mimebundle_ = partial(_image_with_alt, figure, text)


def alternative(figure: Figure) -> str:
    """Joins the alt texts of all axes in a figure. Each text is prefixed with the user's title for its axes, if any."""
    stories = [(story.axes.get_title(), story.text) for story in figure.findobj(Story) if isinstance(story.axes, Axes)]
    return " ".join(f"{title}: {text}" if title else text for title, text in stories)


def _image_with_alt(figure: Figure, default_text: str = "", **_: Any) -> tuple[dict[str, str], dict[str, Any]] | None:
    """Returns the figure as an HTML ``<img>``, because JupyterLab displays a plain image without an ``alt``.

    A figure without alt text of its own needs HTML only for a narrow image. Otherwise it stays a plain image, which a
    Markdown export writes to a file.
    """
    from IPython.core.getipython import get_ipython  # only IPython calls this function

    shell, text = get_ipython(), alternative(figure) or default_text
    if shell is None or shell.display_formatter is None or not text:
        return None
    if not alternative(figure) and not wants_narrow_image(figure, shell):
        return None
    image = shell.display_formatter.formatters["image/png"](figure)  # respects the user's inline backend settings
    html = _image_element(image, text)
    if not html:
        return None
    narrow = _image_element(narrow_image(figure, shell), text, ' class="groupkit-narrow" style="display:none"')
    if not narrow and not alternative(figure):
        return None
    return {"text/html": html + narrow}, {"image/png": {"alt": text}}


def _image_element(image: Any, text: str, attributes: str = "") -> str:
    """Returns an ``<img>`` for a result of IPython's PNG formatter, or "" if that result contains no image."""
    data, size = image if isinstance(image, tuple) else (image, {})
    if not isinstance(data, str):
        return ""
    width = f' width="{size["width"]}"' if "width" in size else ""
    return f'<img alt="{escape(text)}"{width}{attributes} src="data:image/png;base64,{data.strip()}">'


def _save_with_title(figure: Figure, fname: Any, *args: Any, **options: Any) -> None:
    """Calls matplotlib's ``savefig``. An SVG gets the alt text as its title, unless the user passes a title."""
    path = os.fsdecode(fname) if isinstance(fname, str | os.PathLike) else ""
    kind = options.get("format") or os.path.splitext(path)[1][1:] or plt.rcParams["savefig.format"]
    if kind.lower() in ("svg", "svgz") and (text := alternative(figure)):
        options["metadata"] = {"Title": text, **(options.get("metadata") or {})}
    type(figure).savefig(figure, fname, *args, **options)
