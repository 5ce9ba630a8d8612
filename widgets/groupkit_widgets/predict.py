"""``Predict``, a multiple-choice question that is marked by the result of an experiment."""

from __future__ import annotations

import html
import inspect
import re
import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from ipywidgets import HTML, Button, HBox, VBox

from groupkit_widgets.exports import in_document_cell

BLUE: Final = "var(--jp-brand-color1, #1976d2)"
GREEN: Final = "var(--jp-success-color1, #388e3c)"
ORANGE: Final = "var(--jp-warn-color1, #e65100)"
# By default, ipywidgets truncates a long label, and makes a disabled button too pale to read.
STYLE: Final = f"""<style>
.gk-predict {{ border-left: 4px solid {BLUE}; padding: 2px 10px; }}
.gk-predict button.jupyter-button {{
  width: auto; max-width: calc(100% - 8px); height: auto; margin: 4px; padding: 5px 12px;
  font-size: 14px; line-height: 1.4; text-align: left; white-space: normal;
}}
.gk-predict button.jupyter-button:disabled {{ opacity: 0.85; }}
.gk-predict button.jupyter-button:focus-visible:enabled {{ outline: 2px solid {BLUE}; outline-offset: 2px; }}
</style>"""
MARKUP: Final = re.compile(r"`(?P<code>.+?)`|\*\*(?P<bold>.+?)\*\*")
START_AGAIN: Final = "To start again, undo any changes and rerun this section from its first cell."
NOT_A_CHOICE: Final = f"This is not among the choices, so nothing is marked. {START_AGAIN}"
NOT_EXPLAINED: Final = f"The explanation was written for a run with a different result. {START_AGAIN}"
NO_CHOICES: Final = "none of the choices"
FOLDED: Final = "You have not chosen an answer. Make your prediction, then click here to see the result."


@dataclass
class _Guess:
    """A student's selection, and the widgets that show it."""

    chosen: frozenset[str] | None = None  # None until the student answers. An empty set means that no choice applies.
    locked: bool = False
    revealed_in: int | None = None  # the execution count of the cell that last marked the choice
    widgets: list[Predict] = field(default_factory=list)


# A click selects its cell, so the student's next Shift+Enter may create the question again. Identical questions
# therefore share a guess until it is locked.
_guesses: dict[str, _Guess] = {}


class Predict(VBox):
    """A multiple-choice question that asks a student to predict the result of an experiment.

    Display the question in one cell. Run the experiment in the next, and pass its result to ``reveal``. That result
    decides whether the prediction was right. A click only records a choice, so *Run All* never waits for one.

    Parameters
    ----------
    question : str
        The question. Here, and in the texts of ``why`` and ``explain``, you can mark code with backticks and bold text
        with double asterisks. HTML is shown as text. The question keeps its line breaks, so it can list logs.
    choices : iterable
        At least two possible results, such as strings or numbers. They are shown, and compared with the result, as
        text. ``2.0`` is treated as ``2``. ``True`` and ``False`` match "yes" and "no", unless they are choices
        themselves.
    why : dict, optional
        Maps a choice to the reply for a student who chose it wrongly or, with ``multiple=True``, wrongly left it out.
        A reply that applies to several mistakes is shown once. If you do not pass ``explain``, the entry for the
        correct choice is shown as the explanation.
    explain : dict, optional
        Maps a result to its explanation, which is shown whatever the student chose. Use this if your texts are only
        true of some results. If the result is another of the choices, perhaps after a click in the dashboard, the
        prediction is still marked, but advice on starting again replaces your texts. With ``multiple=True``, each key
        is a tuple of choices.
    multiple : bool, default False
        Whether several choices can be selected, as in "Who can win?". The result is then a collection of choices, and
        a further button lets the student predict that it is empty.

    Notes
    -----
    Questions with identical arguments share their choice until it is revealed, so the choice survives rerunning the
    cell that creates the question. After the reveal, displaying the question in a later cell execution clears and
    unlocks the choice, and so does creating the question again.

    Examples
    --------
    >>> from groupkit_widgets import Predict
    >>> guess = Predict("How many of 4 peers are a majority?", [2, 3, 4], why={2: "Two halves could disagree."})

    End that cell with ``guess`` to display the question, and reveal the result in the next cell::

        guess.reveal(4 // 2 + 1)
    """

    def __init__(
        self,
        question: str,
        choices: Iterable[object],
        why: Mapping[Any, str] | None = None,
        *,
        explain: Mapping[Any, str] | None = None,
        multiple: bool = False,
    ) -> None:
        super().__init__()
        if not isinstance(question, str):
            raise TypeError(f"question must be a string, not {question!r}")
        self._question, self._choices, self._multiple = question, _checked_choices(choices), multiple
        self._replies = {self._choice_for(choice): text for choice, text in _checked_texts("why", why).items()}
        self._explanations = {self._labels(result): text for result, text in _checked_texts("explain", explain).items()}
        if unknown := set(self._replies).union(*self._explanations).difference(self._choices):
            raise ValueError(f"the keys of why= and explain= must be among {self._choices}, not {sorted(unknown)}")

        key = repr((question, self._choices, multiple, why, explain))
        if key not in _guesses or _guesses[key].locked:
            _guesses[key] = _Guess()
        self._guess = _guesses[key]
        self._guess.widgets.append(self)

        # Unlike a checkbox's value, a button's click is not lost in any kernel while a cell is awaiting.
        # The key None stands for the answer that no choice applies.
        self._buttons = {choice: Button() for choice in ([*self._choices, None] if multiple else self._choices)}
        for choice, button in self._buttons.items():
            button.on_click(partial(self._on_click, choice))
        self._hint = HTML()
        row = HBox([*self._buttons.values()], layout={"flex_flow": "row wrap"})
        self.set_trait("children", [HTML(STYLE + _paragraph(self._title())), row, self._hint])
        self.add_class("gk-predict")
        self._draw_guess()

    def reveal(self, result: object, *, measured: object = None) -> None:
        """Shows the experiment's result and its explanation, and marks and locks the student's choice.

        This is ordinary output, so it is saved and exported with the notebook. If the student has not chosen, or if
        ``result`` is not among the choices, nothing is marked or locked. Without a choice, the answer is folded so
        that *Run All* does not give it away. It is not folded if a tool such as nbconvert executes the notebook.

        Make this call the last output of its cell, because JupyterLab may scroll earlier output off the screen.

        Parameters
        ----------
        result : object
            The correct choice. With ``multiple=True``, pass a collection of choices in any order.
        measured : object, optional
            What this run measured, such as ``f"{wins} wins out of 30"``. It is shown above the explanation, and
            formatted like the question. Use it for any number that changes if a student varies the experiment.
        """
        actual, chosen = self._labels(result), self._guess.chosen
        is_choice = actual.issubset(self._choices)
        colour, heading = BLUE, f"<b>The result was {self._quote(actual)}.</b>"
        footer = ""
        if chosen is not None and is_choice:
            colour, symbol = (GREEN, "✓") if chosen == actual else (ORANGE, "✗")
            mark = f'<span style="color: {colour}; font-size: 1.3em">{symbol}</span>'
            verdict = f"{mark} You chose {self._quote(chosen)}; the result was {self._quote(actual)}."
            # After Shift+Enter, JupyterLab may show only the end of this output, so the last line repeats the verdict.
            heading, footer = f"<b>{verdict}</b>", _paragraph(verdict)
            self._guess.locked, self._guess.revealed_in = True, _execution_count()
            self._draw_guess()
        feedback = self._feedback(actual) if is_choice else [NOT_A_CHOICE]
        output = self._answer(heading, measured, feedback, colour, footer)
        if is_choice and chosen is None and not in_document_cell():
            summary = f'<summary style="cursor: pointer">{FOLDED}</summary>'
            output["text/html"] = f"<details>{summary}{output['text/html']}</details>"
        self._display_answer(output)

    def _answer(
        self, heading: str, measured: object, feedback: list[str], colour: str = BLUE, footer: str = ""
    ) -> dict[str, str]:
        """Returns the output of ``reveal``, which is keyed by MIME type."""
        paragraphs = [heading, f"<i>{_markup_lines(self._question)}</i>"]
        if measured is not None:
            paragraphs.append(f"<b>In this run:</b> {_markup_lines(str(measured))}")
        return _output([*paragraphs, *feedback], colour, footer)

    def _feedback(self, actual: frozenset[str]) -> list[str]:
        """Returns the replies to the student's mistakes and then the explanation, as paragraphs of HTML."""
        chosen = self._guess.chosen
        mistakes = (chosen or frozenset()) - actual
        if not self._explanations:
            explanations = [reply for choice, reply in self._replies.items() if choice in actual]
        elif actual in self._explanations:
            explanations = [self._explanations[actual]]
            if self._multiple and chosen is not None:
                mistakes |= actual - chosen
        else:
            return [NOT_EXPLAINED]
        mistakes_by_reply: dict[str, set[str]] = {}
        for choice, reply in self._replies.items():
            if choice in mistakes:
                mistakes_by_reply.setdefault(reply, set()).add(choice)
        replies = [f"<b>{self._why(wrong, actual)}</b> {_markup(reply)}" for reply, wrong in mistakes_by_reply.items()]
        return [*replies, *map(_markup, dict.fromkeys(explanations))]

    def _why(self, mistakes: set[str], actual: frozenset[str]) -> str:
        """Returns the questions that introduce the reply to these mistakes, such as "Why “a”? Why not “b”?"."""
        questions = {"Why": mistakes & actual, "Why not": mistakes - actual}
        return " ".join(f"{words} {self._quote(choices)}?" for words, choices in questions.items() if choices)

    def _display_answer(self, output: dict[str, str]) -> None:
        """Displays the output of ``reveal``. The documentation site replaces this method to fold the answer."""
        from IPython.display import display  # The site's playground imports this package without IPython.

        display(output, raw=True)  # type: ignore[no-untyped-call]

    def _on_click(self, choice: str | None, _button: Button) -> None:
        guess = self._guess
        if guess.locked:  # A click may have been on its way when the buttons were disabled.
            return
        if choice is None:
            guess.chosen = frozenset()
        elif self._multiple:  # Unticking the last choice leaves the question unanswered.
            guess.chosen = (guess.chosen or frozenset()) ^ {choice} or None
        else:
            guess.chosen = frozenset([choice])
        self._draw_guess()

    def _reopen(self) -> None:
        """Clears and unlocks the student's choice."""
        self._guess.chosen, self._guess.locked = None, False
        self._draw_guess()

    def _draw_guess(self) -> None:
        """Updates the buttons and the hint of each widget that shares this guess."""
        guess = self._guess
        selected, unselected = "☑☐" if self._multiple else "●○"
        if guess.locked:
            hint = f"You chose {self._quote(guess.chosen or ())}. Your choice is locked until you rerun this cell."
        else:
            hint = "Choose all that apply." if self._multiple else "Choose one."
            if guess.chosen is not None:
                # In VS Code, Shift+Enter would also press the focused button, which can undo the choice.
                hint += " Then click the next code cell, and run it."
        ticked = () if guess.chosen is None else guess.chosen or [None]
        for widget in guess.widgets:
            widget._hint.value = _paragraph(hint)
            for choice, button in widget._buttons.items():
                label = NO_CHOICES if choice is None else choice
                button.description = f"{selected if choice in ticked else unselected} {label}"
                button.button_style = "primary" if choice in ticked else ""
                button.disabled = guess.locked

    def _labels(self, result: object) -> frozenset[str]:
        """Returns the label of each value in a result."""
        if self._multiple and isinstance(result, Iterable) and not isinstance(result, str):
            return frozenset(map(self._choice_for, result))
        return frozenset([self._choice_for(result)])

    def _choice_for(self, value: object) -> str:
        """Returns the label of a value, or the choice "yes" or "no" for a bool of Python or NumPy."""
        label = _label(value)
        if isinstance(value, str) or label in self._choices:
            return label
        word = {"True": "yes", "False": "no"}.get(label)
        return next((choice for choice in self._choices if choice.lower() == word), label)

    def _quote(self, labels: Iterable[str]) -> str:
        """Returns the labels as HTML, in quotation marks and in the order of the choices."""
        wanted = set(labels)
        ordered = [choice for choice in self._choices if choice in wanted] + sorted(wanted.difference(self._choices))
        return ", ".join(f"“{html.escape(label)}”" for label in ordered) or NO_CHOICES

    def _title(self) -> str:
        return f"<b>Predict:</b> {_markup_lines(self._question)}"

    def _static_output(self) -> dict[str, str]:
        instruction = "Choose all that apply" if self._multiple else "Choose one"
        return _output([self._title(), f"{instruction}: {self._quote(self._choices)}."], BLUE)

    def __repr__(self) -> str:
        return self._static_output()["text/plain"]

    def _repr_mimebundle_(self, **kwargs: Any) -> dict[str, Any]:
        """Adds the question as HTML, for saved notebooks. A batch run gets no buttons, as they would not work."""
        guess = self._guess
        if guess.locked and guess.revealed_in != _execution_count():  # The student is repeating the experiment.
            self._reopen()
        if in_document_cell():
            return self._static_output()
        return {"application/vnd.jupyter.widget-view+json": self.get_view_spec(), **self._static_output()}


def _execution_count() -> int | None:
    """Returns a number that identifies the current cell execution, or None outside IPython."""
    ipython = sys.modules.get("IPython")
    return getattr(ipython and ipython.get_ipython(), "execution_count", None)


def _label(value: object) -> str:
    """Returns the text of a choice or a result. pandas often returns a count as a float, so 2.0 becomes "2"."""
    return str(value).removesuffix(".0") if isinstance(value, float) else str(value)


def _checked_choices(choices: object) -> list[str]:
    if isinstance(choices, str) or not isinstance(choices, Iterable):
        raise TypeError(f"choices must be a list, such as ['yes', 'no'], not {choices!r}")
    labels = [_label(choice) for choice in choices]
    if len(labels) < 2 or len(set(labels)) < len(labels):
        raise ValueError(f"choices must contain at least two values and no duplicates, not {labels}")
    return sorted(labels) if isinstance(choices, set | frozenset) else labels


def _checked_texts(name: str, texts: object) -> Mapping[Any, str]:
    if texts is None:
        return {}
    if not isinstance(texts, Mapping) or not all(isinstance(text, str) for text in texts.values()):
        raise TypeError(f"{name}= must be a dict of strings, such as {{'yes': 'Because ...'}}, not {texts!r}")
    return texts


def _markup(text: str) -> str:
    """Escapes a teacher's text, and converts its code and bold text to HTML."""

    def convert(match: re.Match[str]) -> str:
        return f"<code>{match['code']}</code>" if match["code"] else f"<b>{MARKUP.sub(convert, match['bold'])}</b>"

    return MARKUP.sub(convert, html.escape(text))


def _markup_lines(text: str) -> str:
    """Like ``_markup``, but keeps line breaks and spaces. The indentation of a triple-quoted string is removed."""
    lines = _markup(inspect.cleandoc(text)).replace("\n", "<br>")
    return f'<span style="white-space: pre-wrap">{lines}</span>'


def _paragraph(content: str) -> str:
    return f'<p style="margin: 6px 0; font-size: 14px; line-height: 1.5">{content}</p>'


def _output(paragraphs: list[str], colour: str, footer: str = "") -> dict[str, str]:
    """Returns paragraphs of HTML as an output that is keyed by MIME type. The plain text omits the ``footer``."""
    content = "".join(map(_paragraph, paragraphs)) + footer
    style = f"border-left: 4px solid {colour}; padding: 2px 12px"
    return {
        # The classes keep MathJax from treating the text between two dollar signs as a formula.
        "text/html": f'<div class="tex2jax_ignore mathjax_ignore" style="{style}">{content}</div>',
        "text/plain": html.unescape(re.sub(r"<[^>]*>", "", "\n".join(paragraphs).replace("<br>", "\n"))),
    }
