"""Formats a ``Card`` as plain text, Markdown or HTML.

The HTML inherits its text colour, so it suits any theme. JupyterLab removes SVG, style sheets and many CSS properties
from the outputs of an untrusted notebook, so the layout uses only inline styles with floats and percentages.
"""

from __future__ import annotations

import re
from html import escape
from textwrap import fill
from typing import Final

from groupkit.internal.colours import LIGHT, PHASE_COLOURS
from groupkit.timeline.postmortem.card import Card, FaultBar, Note, Step, Text

LINE_LENGTH: Final = 100
MIN_BAR_PERCENT: Final = 0.6  # A shorter bar is widened to this share of the time axis, so that it can be seen.
MIN_NUMBERED_PERCENT: Final = 3.5  # A shorter step has no space for its number.
CONTENT_PIXELS: Final = 465  # With its padding and border, the card is 499 pixels wide.
BORDER: Final = "1px solid rgba(128,128,128,0.35)"
TINT: Final = "background-color:rgba(128,128,128,0.16)"
QUIET: Final = "opacity:0.8"


def _alarms(card: Card) -> list[Note]:
    """Returns the notes that directly follow the opening, because they explain the title."""
    return [note for note in card.notes if note.is_alarm]


def _other_notes(card: Card) -> list[Note]:
    return [note for note in card.notes if not note.is_alarm]


# Plain text


def as_text(card: Card) -> str:
    """Returns the card as plain text, for a terminal."""
    head = [f"{card.title} ({card.when})", _wrapped("", "".join(card.cause))]
    head += [_wrapped("", "".join(note.text)) for note in _alarms(card)]
    steps = [_wrapped(f"{step.duration:>8}  ", f"{step.title}. {''.join(step.text)}") for step in card.steps]
    facts: list[str] = []
    for fault in card.faults:
        heading = "" if facts else "Faults:"
        facts.append(_wrapped(f"{heading:<10}", f"{''.join(fault.label)}: {fault.when}"))
    facts += [_wrapped(f"{note.heading + ':':<10}", "".join(note.text)) for note in _other_notes(card)]
    return "\n\n".join("\n".join(lines) for lines in (head, steps, facts) if lines)


def _wrapped(head: str, body: str) -> str:
    indent = " " * len(head)
    lines = fill(_unbroken(body), LINE_LENGTH, initial_indent=head, subsequent_indent=indent, break_on_hyphens=False)
    return lines.replace("\N{NO-BREAK SPACE}", " ")


def _unbroken(text: str) -> str:
    """Keeps each number on the same line as its unit."""
    return re.sub(r"(?<=\d) (?=m?s\b)", "\N{NO-BREAK SPACE}", text)


# Markdown


def as_markdown(card: Card) -> str:
    """Returns the card as Markdown."""
    blocks = [f"**{card.title}** ({card.when})", _markdown(card.cause)]
    blocks += [_markdown(note.text) for note in _alarms(card)]
    if card.steps:
        items = [f"**{step.title}** ({step.duration}). {_markdown(step.text)}" for step in card.steps]
        blocks.append("\n".join(f"{number}. {item}" for number, item in enumerate(items, 1)))
    if card.faults:
        blocks += ["**Faults:**", "\n".join(f"- {_markdown(fault.label)}: {fault.when}" for fault in card.faults)]
    blocks += [f"**{note.heading}:** {_markdown(note.text)}" for note in _other_notes(card)]
    return "\n\n".join(blocks) + "\n"


def _markdown(text: Text) -> str:
    return "".join(_code_span(part) if position % 2 else _escaped(part) for position, part in enumerate(text))


def _escaped(prose: str) -> str:
    return re.sub(r"([\\`*_\[\]<>&~$#])", r"\\\1", prose)


def _code_span(code: str) -> str:
    """Encloses ``code`` in more backticks than it contains, because a code span has no escape character."""
    if "`" not in code:
        return f"`{code}`"
    fence = "`" * (code.count("`") + 1)
    return f"{fence} {code} {fence}"


# HTML


def as_html(card: Card) -> str:
    """Returns the card as HTML."""
    parts = [
        _div(escape(card.when), f"float:right;margin-left:8px;line-height:24px;{QUIET}"),
        _div(escape(card.title), "font-size:17px;line-height:24px;font-weight:600"),
        _div(_html(card.cause), "font-size:14px;margin-top:2px;margin-bottom:8px"),
    ]
    parts += [_div(_note_row(note), "margin-bottom:8px") for note in _alarms(card)]
    if card.steps:
        parts.append(_phase_bar(card))
    parts += [_fault_row(card, fault) for fault in card.faults]
    parts += [_step_row(number, step) for number, step in enumerate(card.steps, 1)]
    if notes := _other_notes(card):
        parts.append(_div("".join(map(_note_row, notes)), f"border-top:{BORDER};margin-top:10px;padding-top:4px"))
    style = (
        f"box-sizing:content-box;max-width:{CONTENT_PIXELS}px;padding:13px 16px;border:{BORDER};border-radius:10px;"
        "font-size:13px;line-height:1.45;word-wrap:break-word"
    )
    return f'<div class="groupkit-postmortem" style="{style}">{"".join(parts)}</div>'


def _div(content: str, style: str) -> str:
    return f'<div style="{style}">{content}</div>'


def _html(text: Text) -> str:
    # A <code> element would get the notebook's own colours, which are not legible on the red of an alarm.
    code = f'<span style="font-family:monospace;padding:0 2px;border-radius:3px;{TINT}">{{}}</span>'
    return "".join(
        code.format(escape(part)) if position % 2 else escape(_unbroken(part)) for position, part in enumerate(text)
    )


def _extent(card: Card, start: float, end: float) -> tuple[float, float]:
    """Returns the left edge and the width of an interval, as percentages of the card's time axis."""
    if card.end == card.start:
        return 0.0, 100.0
    scale = 100 / (card.end - card.start)
    width = max(MIN_BAR_PERCENT, scale * (end - start))
    return min(scale * (start - card.start), 100 - width), width


def _bar(left: float, width: float, content: str, style: str) -> str:
    """Returns a bar in a box without height, so that the next bar is drawn on the same line."""
    return _div(_div(content, f"margin-left:{left:.2f}%;width:{width:.2f}%;{style}"), "height:0")


def _phase_bar(card: Card) -> str:
    bars = []
    for number, step in enumerate(card.steps, 1):
        left, width = _extent(card, step.start, step.end)
        label = str(number) if width >= MIN_NUMBERED_PERCENT else ""
        bars.append(_bar(left, width, label, f"height:22px;line-height:22px;border-radius:3px;{_fill(step)}"))
    return _div("".join(bars), "height:22px")


def _fill(step: Step) -> str:
    return f"background-color:{PHASE_COLOURS[step.phase]};color:{LIGHT.on_term};font-size:11px;text-align:center"


def _fault_row(card: Card, fault: FaultBar) -> str:
    style = f"height:5px;border-radius:2px;background-color:{LIGHT.amber}"
    bars = "".join(_bar(*_extent(card, start, end), "", style) for start, end in fault.spans)
    when = _div(escape(fault.when), f"float:right;margin-left:8px;{QUIET}")
    track = _div(bars, f"clear:both;height:5px;border-radius:2px;{TINT}")
    return _div(when + _html(fault.label) + track, "font-size:11px;line-height:16px;margin-top:6px")


def _step_row(number: int, step: Step) -> str:
    parts = [
        _div(str(number), f"float:left;min-width:18px;line-height:18px;border-radius:9px;{_fill(step)}"),
        _div(escape(step.duration), "float:right;margin-left:8px;font-weight:600"),
        _div(escape(step.title), "margin-left:26px;font-weight:600"),
        _div(_html(step.text), f"margin-left:26px;font-size:12px;{QUIET}"),
    ]
    return _div("".join(parts), "margin-top:9px")


def _note_row(note: Note) -> str:
    alarm = f"color:#fff;background-color:{LIGHT.red};border-radius:3px" if note.is_alarm else ""
    heading = _div(escape(note.heading), f"float:left;padding:2px 0;{QUIET}")
    return heading + _div(_html(note.text), f"margin-left:56px;padding:2px 6px;{alarm}")
