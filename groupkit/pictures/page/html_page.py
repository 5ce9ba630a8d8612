"""Builds a standalone HTML page that plays a run in a browser, without a kernel or a network connection."""

from __future__ import annotations

import base64
import gzip
import hashlib
import html
import json
from functools import cache
from pathlib import Path
from typing import Final

from groupkit.internal.arguments import seconds
from groupkit.internal.garbage import collector_paused
from groupkit.pictures import static
from groupkit.pictures.page.card_data import saved_cards
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.page.masking import Masker
from groupkit.timeline.content import one_line
from groupkit.timeline.recording import Recording, rules_note

BUNDLES: Final = Path(__file__).parents[1] / "bundles"
GZIP_LEVEL: Final = 5  # Level 6 takes half as long again, and makes the data only 1–3% smaller.


@collector_paused()
def page(timeline: Recording, at: float | None = None) -> str:
    """Returns the HTML page for a run. If ``at`` is passed, the replay opens at that virtual time.

    The page's content security policy allows only its own scripts, and no network requests. User-supplied text is
    escaped, and secrets are masked. Without JavaScript, the page shows a static image. The program and the run's data
    are compressed, which roughly halves the size of the page.
    """
    loader, program = _bundle("page_loader.min.js"), _bundle("replay_page.min.js")
    style = _bundle("replay_page.min.css")
    for text, end in ((loader, "</script"), (style, "</style")):
        assert end not in text.lower()
    policy = (
        f"default-src 'none'; script-src {_allowed(loader)} {_allowed(program)}; style-src 'unsafe-inline'; "
        "base-uri 'none'; form-action 'none'"
    )
    title, masker = html.escape(_title(timeline)), Masker(timeline)
    opens = "" if at is None else f' data-at="{seconds(at, "at", zero=True)}"'
    return (
        '<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n'
        f'<meta http-equiv="Content-Security-Policy" content="{policy}">\n'
        '<meta name="viewport" content="width=device-width, initial-scale=1">\n'
        '<meta name="referrer" content="no-referrer">\n'
        f"<title>{title}</title>\n<style>\n{style}</style>\n</head>\n"
        f'<body class="gk-page">\n<h1>{title}</h1>\n'
        f'<main id="replay"{opens}>\n{masker.markup(_without_script(timeline))}</main>\n'
        "<footer hidden>Space: play or pause · ← →: step (with Shift: further) · ↑ ↓: speed · "
        "Page keys: next or previous leader · Home, End · or drag the timeline · "
        "click an outage to explain it</footer>\n"
        f'<script type="text/plain" id="program">{_packed_program()}</script>\n'
        f'<script type="text/plain" id="run">{_packed(data(timeline, masker))}</script>\n'
        f"<script>{loader}</script>\n</body>\n</html>\n"
    )


@cache
def _bundle(name: str) -> str:
    return (BUNDLES / name).read_text(encoding="utf-8")


def _allowed(script: str) -> str:
    """Returns the source expression of the content security policy that allows this script."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()}'"


def _packed(text: str) -> str:
    """Compresses text with gzip and encodes it as base64. ``unpack`` in ``js/replay/page_loader.js`` reverses this."""
    return base64.b64encode(gzip.compress(text.encode(), GZIP_LEVEL, mtime=0)).decode()


@cache
def _packed_program() -> str:
    return _packed(_bundle("replay_page.min.js"))


def _title(timeline: Recording) -> str:
    names = timeline.peers
    peers = ", ".join(names) if len(names) <= 7 else f"{len(names)} peers"
    return f"A run of {peers}: {timeline.end - timeline.start:.4g} s"


def _without_script(timeline: Recording) -> str:
    """Returns the HTML that the page shows until its script has started, or if JavaScript is disabled."""
    off = rules_note(timeline.meta)
    rules = f'<p class="off">{html.escape(off)}</p>\n' if off else ""
    text = "".join(f"<p>{html.escape(line)}</p>\n" for line in (one_line.headline(timeline), timeline.note) if line)
    return (
        f'{rules}{text}<div class="still">{static.still(timeline)}</div>\n'
        "<noscript><p>With JavaScript this page plays the run; nothing is loaded for that.</p></noscript>\n"
    )


def data(timeline: Recording, masker: Masker | None = None) -> str:
    """Returns the run as ASCII-only JSON that is safe to embed in a ``<script>``, whatever names it contains."""
    run = whole_run(timeline)
    run["cards"] = saved_cards(timeline, since=run["since"])
    text = json.dumps(run, separators=(",", ":"), allow_nan=False, check_circular=False)
    if masker is not None:
        text = masker.json(text)
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")
