"""Lays out the feedback of a failed part, as text and as HTML: first its smallest wrong case, then the failed run.

``Part.text`` says the same in sentences. It is written to the grader's JSON and CSV files, so its wording is fixed.
"""

from __future__ import annotations

from html import escape
from typing import Final, NamedTuple

from groupkit.internal.report_layout import paragraph, table

INDENT: Final = " " * len("FAILED  ")
CASE_TITLE: Final = "The smallest wrong case"
PRINTED_TITLE: Final = "The last lines that this run printed"
PRE_STYLE: Final = "margin:4px 12px;background:none;font-family:monospace;white-space:pre-wrap"


class CaseFacts(NamedTuple):
    """A call that a solution handles incorrectly. Each fact is already formatted."""

    call: str
    result: str
    expected: str
    why: str = ""  # sentences that explain the expected result, or that suggest a cause
    result_label: str = "returned"  # or, for example, "raised"
    state: tuple[str, ...] = ()  # the state before the call, line by line
    printed: tuple[str, ...] = ()  # the last lines that the call printed

    def rows(self) -> list[tuple[str, str]]:
        """Returns the facts with their labels."""
        state = [("" if number else "state", line) for number, line in enumerate(self.state)]
        printed = [("" if number else "printed", line) for number, line in enumerate(self.printed)]
        return [*state, ("call", self.call), *printed, (self.result_label, self.result), ("expected", self.expected)]


class Feedback(NamedTuple):
    """The feedback of a part, split into the pieces that are displayed."""

    text: str  # the ``Part.text`` that these pieces make up
    cases: tuple[CaseFacts | str, ...] = ()  # a case that has no single wrong call is a sentence
    run: str = ""  # what went wrong in a run
    reading: str = ""
    requests: tuple[str, ...] = ()  # the lines of a failed storm's table of requests, starting with its heading
    printed: tuple[str, ...] = ()  # the last lines that the failed run printed

    def without_inputs(self) -> Feedback:
        """Returns this feedback without the printed lines and the requests, which reveal the inputs of the tests."""
        cases = [case if isinstance(case, str) else case._replace(printed=()) for case in self.cases]
        return self._replace(cases=tuple(cases), requests=(), printed=())

    def _evidence(self) -> list[str]:
        """Returns the lines that follow the pieces. They are already laid out."""
        printed = [f"{PRINTED_TITLE}:", *[f"  {line}" for line in self.printed]] if self.printed else []
        return [*self.requests, *printed]

    def pieces(self) -> list[CaseFacts | str]:
        """Returns the pieces in the order in which they are displayed."""
        if not self.cases:
            return [self.text]
        return [*self.cases, f"In a simulation: {self.run}" if self.run else "", self.reading]

    def lines(self) -> list[str]:
        """Returns the feedback as indented lines."""
        lines = []
        for piece in self.pieces():
            if isinstance(piece, str):
                lines += paragraph(piece, INDENT)
            else:
                facts = table(piece.rows(), indent=f"{INDENT}  ")
                lines += [f"{INDENT}{CASE_TITLE}:", *facts, *paragraph(piece.why, INDENT)]
                lines += [""] if self.run else []
        return [*lines, *[INDENT + line for line in self._evidence()]]

    def html(self) -> str:
        """Returns the feedback as HTML. All values are escaped."""
        blocks = []
        for piece in filter(None, self.pieces()):
            if isinstance(piece, str):
                blocks.append("<br>".join(escape(piece).splitlines()))
            else:
                facts = escape("\n".join(table(piece.rows(), indent="")))
                blocks.append(f'{CASE_TITLE}:<pre style="{PRE_STYLE}">{facts}</pre>{escape(piece.why)}')
        if evidence := escape("\n".join(self._evidence())):
            blocks.append(f'<pre style="{PRE_STYLE}">{evidence}</pre>')
        return "".join(f'<div style="margin-bottom:6px">{block}</div>' for block in blocks)
