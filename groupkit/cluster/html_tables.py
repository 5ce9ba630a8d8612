"""The HTML tables that a notebook shows for a cluster, a group or a status."""

from __future__ import annotations

from collections.abc import Iterable
from html import escape
from typing import TYPE_CHECKING

from groupkit.cluster.views import view_of
from groupkit.timeline.pictures.colours import term_colour

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.raft.config import Rules
    from groupkit.raft.host import RaftHost

# -- HTML tables. Names are escaped: users choose them.

_MARKS = {"leader": "♛", "candidate": "?", "observer": "□", "down": "×", "follower": "·"}


def _term(term: int) -> str:
    colour = term_colour(term) if term else "transparent"
    return f'<span style="background:{colour};color:#222;border-radius:3px;padding:0 .4em">{term}</span>'


def row_of(host: RaftHost, *, bold: bool = False) -> str:
    """The row of a Raft peer in a table with ``COLUMNS``."""
    state = view_of(host)
    role, name = state["role"], escape(host.id)
    return cells(
        [
            f"<b>{name}</b>" if bold else name,
            f"{_MARKS.get(role, '')} {role}",
            _term(state["term"]),
            escape(state["leader"] or "–"),
            str(state["committed"]),
            str(state["log"][1]),
            str(len(host.bonds)),
            "yes" if state["online"] else "no",
        ]
    )


def cells(texts: Iterable[str]) -> str:
    """One row of a table."""
    return "<tr>" + "".join(f'<td style="text-align:left">{text}</td>' for text in texts) + "</tr>"


COLUMNS = ("peer", "role", "term", "follows", "committed", "log", "bonds", "online")


def table(caption: str, rows: list[str], columns: Iterable[str] = COLUMNS) -> str:
    """``caption`` and ``rows`` are HTML; ``columns`` are text."""
    head = "".join(f'<th style="text-align:left">{escape(name)}</th>' for name in columns)
    style = "caption-side:top;text-align:left;white-space:nowrap"
    return f'<table><caption style="{style}">{caption}</caption><tr>{head}</tr>{"".join(rows)}</table>'


def rules_off(rules: Rules) -> str:
    """The safety rules that are off, for a caption."""
    off = rules.off()
    return f' · <b style="color:#d62728">rules off: {escape(", ".join(off))}</b>' if off else ""


def of_group(host: RaftHost, ended: str) -> str:
    """A table of the group as one peer sees it. ``ended``: why nothing more happens there."""
    caption = f"group {escape(host.group.short())} as {escape(host.id)} sees it{rules_off(host.spec.rules)}"
    return _ended(f"{caption}, ended", ended) if ended else table(caption, [row_of(host)])


def of_cluster(run: Run, caption: str, columns: Iterable[str], rows: list[str], obstacle: str) -> str:
    """A table with a row for each peer. ``obstacle``: why nothing happens, or ""."""
    clock, count = run.clock, len(run.world.processes)
    moment = f"{count} peer{'s'[: count != 1]} at {clock.now:.3f} s"
    if run.ended:
        return _ended(f"{moment}, closed", run.ended)
    pace = escape(run.pump.failure) or ("paused" if clock.paused else f"pace {clock.pace:g}")
    broken = len(run.violations)
    more = f' · <b style="color:#d62728">{broken} safety violation{"s"[: broken != 1]}</b>' if broken else ""
    if obstacle:
        more += f'<div style="white-space:normal"><b>{escape(obstacle)}</b></div>'
    return table(f"{moment}, {pace}{f' · {caption}' if caption else ''}{more}", rows, columns)


def _ended(what: str, why: str) -> str:
    kept = "What was recorded of it stays: see its <code>timeline</code>."
    return f"<div>{what} · <b>{escape(why)}</b></div><div>{kept}</div>"
