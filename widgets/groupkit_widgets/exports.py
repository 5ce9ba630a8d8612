"""Recognises batch runs, and adds a PNG to a widget's static image for exports to PDF and Word.

In a *batch run*, a tool such as nbconvert, Quarto or Jupyter Book executes a notebook. Exports to LaTeX, PDF and Word
ignore HTML outputs, and can use an SVG output only if another program is installed to convert it. Drawing a PNG blocks
the kernel for about 0.1 s, which would make a live widget stutter, so interactive notebooks do not get one.
"""

from __future__ import annotations

import base64
import struct
import unicodedata
import zlib
from pathlib import Path
from typing import Any, Final

from groupkit.internal.kernel_requests import current_request, is_batch_run
from groupkit.runtime.notebook.cells import CELLS
from groupkit.runtime.notebook.interrupts import jupyter_shell

ZOOM: Final = 1.5  # The number of pixels in the PNG for each pixel of the SVG's width.
SVG_PIXELS_PER_METRE: Final = 96 / 0.0254
PNG_HEADER_BYTES: Final = 33  # The signature and the IHDR chunk.
FONT_FILES: Final = ("DejaVuSans.ttf", "DejaVuSans-Bold.ttf")
MISSING_RESVG: Final = "To export this widget as an image, run: pip install resvg-py"
FAILED_CONVERSION: Final = "This widget could not be converted to an image ({error}). Try: pip install -U resvg-py"


def in_document_cell() -> bool:
    """Whether a batch run is executing one of the notebook's own cells."""
    request = _request()
    return is_batch_run(request) and request.get("store_history") is True


def in_tool_cell() -> bool:
    """Whether a batch run is executing code outside the notebook's history, such as Quarto's clean-up cell.

    Voila executes all cells in this way. It shows live widgets, so it needs no PNG.
    """
    request = _request()
    return is_batch_run(request) and request.get("store_history") is False


def _request() -> dict[str, Any]:
    """Returns the content of the message that the kernel is handling, or an empty dict outside a kernel."""
    request: dict[str, Any] = {}
    with CELLS:
        request = current_request(jupyter_shell())
    return request


def with_png(output: dict[str, str], svg: str) -> dict[str, str]:
    """Returns a copy of ``output``, which is keyed by MIME type, with a PNG of ``svg``.

    If the conversion fails, an export shows the output's plain text instead of an image, so that text says what to do.
    """
    try:
        return {**output, "image/png": as_png(svg)}
    except ImportError:
        advice = MISSING_RESVG
    except Exception as error:
        advice = FAILED_CONVERSION.format(error=f"{type(error).__name__}: {error}")
    return {**output, "text/plain": f"{output['text/plain']}\n{advice}"}


def as_png(svg: str) -> str:
    """Returns the image in the light theme, as a base64-encoded PNG. Raises ``ImportError`` without resvg-py."""
    import matplotlib
    import resvg_py

    # A server may have no fonts, so use those of matplotlib. They lack East Asian characters, and only these justify
    # the time that it takes to load the system's fonts.
    fonts = Path(matplotlib.get_data_path(), "fonts", "ttf")
    needs_system_fonts = any(unicodedata.east_asian_width(letter) in "WF" for letter in set(svg))
    png = resvg_py.svg_to_bytes(
        svg_string=svg,
        zoom=ZOOM,
        dpi=96,  # matplotlib states the size of an SVG in points.
        font_files=[str(fonts / name) for name in FONT_FILES],
        sans_serif_family="DejaVu Sans",
        skip_system_fonts=not needs_system_fonts,
    )
    return base64.b64encode(_with_resolution(png)).decode()


def _with_resolution(png: bytes) -> bytes:
    """Inserts a pHYs chunk, so that LaTeX and Word show the PNG at the size of the SVG instead of enlarging it."""
    pixels_per_metre = round(ZOOM * SVG_PIXELS_PER_METRE)
    data = struct.pack(">IIB", pixels_per_metre, pixels_per_metre, 1)  # 1 means that the unit is the metre.
    chunk = struct.pack(">I", len(data)) + b"pHYs" + data + struct.pack(">I", zlib.crc32(b"pHYs" + data))
    return png[:PNG_HEADER_BYTES] + chunk + png[PNG_HEADER_BYTES:]
