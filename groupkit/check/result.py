"""``LinearizabilityResult``: the verdict of a linearizability check, and its explanation as text and HTML."""

from __future__ import annotations

from dataclasses import dataclass
from html import escape
from typing import TYPE_CHECKING, Any

from groupkit.check.doubts import doubt, warn_user
from groupkit.check.models import Operation
from groupkit.check.picture import WIDTH, Drawing, lay_out, plot, svg
from groupkit.check.picture import Bar as Bar  # old pickles may refer to it in this module
from groupkit.history.short_text import short_repr, short_text, time_text
from groupkit.internal.bases import GroupkitError
from groupkit.internal.formulas import without_formulas

if TYPE_CHECKING:
    from matplotlib.axes import Axes

LINES_SHOWN, BARS_SHOWN = 12, 30  # how many operations to show in the text and in the HTML output


class Undecided(RuntimeError, GroupkitError):
    """The check could not determine whether the history is linearizable, for example because it reached a limit."""


@dataclass(frozen=True, slots=True)
class Failure:
    """A prefix of a history that is not linearizable. If the model has keys, it covers a single key.

    An *event* is the call or the return of an operation. The prefix ends with the return of the operation ``failed``.

    - ``key``: the key of the operations, or None if the model has no keys.
    - ``event``: the position of the prefix's last event among all events of the history.
    - ``prefix``: the operations of the prefix, in the order of their calls.
    - ``order``: if ``shortest`` is true, a valid order for everything before the last event. Otherwise, it may cover
      only an earlier portion of the prefix.
    - ``states``: some of the states that the model could be in when ``failed`` returned.
    - ``all_states``: whether ``states`` is known to contain all such states.
    - ``shortest``: whether the prefix is known to be linearizable without its last event.
    """

    key: Any
    event: int
    prefix: tuple[Operation, ...]
    failed: Operation
    order: tuple[Operation, ...]
    states: tuple[Any, ...]
    all_states: bool
    shortest: bool


@dataclass(frozen=True, eq=False, repr=False)
class LinearizabilityResult:
    """The verdict of ``linearizable``, with an explanation.

    The result is true if the history is linearizable, and false if it is not, so you can write ``assert result``. If
    the verdict is unknown, for example because the budget ran out, ``bool(result)`` raises ``Undecided``. Print the
    result to see the explanation.

    If the model has keys, the history is split into one *part* per key, and each part is checked separately. Otherwise,
    the whole history is a single part. In addition to its properties, the result has these attributes:

    - ``linearizable``: True, False, or None if the verdict is unknown.
    - ``history``: the operations that were checked.
    - ``model``: the name of the model's class.
    - ``keyed``: whether the model has keys.
    - ``parts``: the number of parts.
    - ``steps``: the number of search steps taken.
    - ``undecided``: the keys of the parts that have no verdict. After a failure, this refers only to the time up to the
      end of the failing prefix.
    - ``order``: a linearization, which is an order of the operations that explains their outputs. After a failure, it
      covers ``prefix`` without the return of ``failed``, or less if ``shortest`` is false. An operation that never
      returned is included only if it takes effect in this order. If the verdict is unknown, ``order`` is empty.
    - ``failure``: the details of the failure, or None.
    - ``memory``: a message if the search reached the memory limit, and "" otherwise.
    """

    linearizable: bool | None
    history: tuple[Operation, ...]
    model: str
    keyed: bool
    parts: int
    undecided: tuple[Any, ...]
    steps: int
    order: tuple[Operation, ...]
    failure: Failure | None = None
    memory: str = ""  # a message, if the search reached the memory limit
    incomplete: str = ""  # a message, if the beginning of the history is missing
    unread: bool = False  # whether the history has writes, but no response shows their effect
    other_start: tuple[Any, ...] = ()  # at most one initial value with which ``prefix`` would be linearizable
    _unlisted = ("incomplete", "other_start", "unread")  # used for the explanation, and hidden from ``dir()``

    def __dir__(self) -> list[str]:
        return [name for name in super().__dir__() if name not in self._unlisted]

    def __bool__(self) -> bool:
        if self.linearizable is None:
            raise Undecided(str(self))
        if text := self.doubt:
            warn_user(text)
        return self.linearizable

    @property
    def doubt(self) -> str:
        """The reason why this history proves little although it is linearizable, or "" if none was found.

        For example, a history that contains only writes would pass even if the system stored nothing. ``bool(result)``
        issues this text as a ``HistoryWarning``.
        """
        return doubt(self.history, self.unread) if self.linearizable else ""

    @property
    def unknown(self) -> bool:
        """Whether the verdict is unknown, because the search reached a limit or the history is incomplete."""
        return self.linearizable is None

    @property
    def exhaustive(self) -> bool:
        """Whether every part was searched completely, or, after a failure, up to the end of the failing prefix."""
        return not self.undecided

    @property
    def prefix(self) -> tuple[Operation, ...]:
        """The operations of the shortest failing prefix, in the order of their calls. Empty if nothing failed.

        The prefix consists of the part that failed, up to the first return that no order can explain. Operations that
        were still in progress at that time appear as if they had never returned. If ``shortest`` is false, a shorter
        prefix may also fail.
        """
        return self.failure.prefix if self.failure is not None else ()

    @property
    def failed(self) -> Operation | None:
        """The operation whose return ends the failing prefix, or None if nothing failed."""
        return self.failure.failed if self.failure is not None else None

    @property
    def key(self) -> Any:
        """The key of the part that failed, or None if nothing failed or the model has no keys."""
        return self.failure.key if self.failure is not None else None

    @property
    def states(self) -> tuple[Any, ...]:
        """Some of the states that the model could be in when ``failed`` returned."""
        return self.failure.states if self.failure is not None else ()

    @property
    def shortest(self) -> bool:
        """Whether ``prefix`` is known to be the shortest failing prefix.

        This is false if the search for the shortest prefix reached a limit, or if nothing failed. It refers only to the
        part that failed: a part whose key is in ``undecided`` may fail earlier.
        """
        return self.failure is not None and self.failure.shortest

    @property
    def explanation(self) -> str:
        """A text with the verdict, the reasons for it, and the last operations of the failing prefix."""
        lines = [_headline(self), *_reasons(self)]
        shown = _tail(self, LINES_SHOWN)
        if shown:
            whole = len(self.prefix)
            part = "" if len(shown) == whole else f" (the last {len(shown)} of {whole:,} calls)"
            lines.append(f"The {'shortest ' if self.shortest else ''}failing prefix{part}:")
            lines += [f"  {'>' if operation is self.failed else ' '} {operation}" for operation in shown]
        return "\n".join(lines)

    def plot(self, ax: Axes | None = None, *, limit: int = 60) -> Axes:
        """Draws each operation as a bar from its call to its return, with one row per client.

        A triangle marks a time at which the operation could have taken effect, according to ``order``. The failed
        operation is drawn in red.

        Parameters
        ----------
        ax : matplotlib.axes.Axes, optional
            The axes to draw on. By default, a new figure is created.
        limit : int, default 60
            The maximum number of operations to show. After a failure, the plot shows the end of the failing prefix.
            Otherwise, it shows the beginning of the history.

        Returns
        -------
        matplotlib.axes.Axes
        """
        return plot(drawing(self, limit), ax)

    @without_formulas
    def _repr_html_(self) -> str:
        return _html(self)

    def __str__(self) -> str:
        return self.explanation

    def __repr__(self) -> str:
        return f"<{type(self).__name__}: {self.explanation}>"


def _headline(result: LinearizabilityResult) -> str:
    """Returns one sentence with the verdict and what was checked."""
    in_parts = f" in {_count(result.parts, 'part')}" if result.keyed else ""
    checked = f"{_count(len(result.history), 'operation')}{in_parts}, {result.model}"
    if result.incomplete:
        return f"Not known whether linearizable ({checked}). {result.incomplete}"
    if result.linearizable is None and result.memory:
        return f"Not known whether linearizable ({checked}){_undecided_keys(result)}: the search {result.memory}."
    if result.linearizable is None:
        return (
            f"Not known whether linearizable ({checked}): the budget ran out after {_count(result.steps, 'step')}"
            f"{_undecided_keys(result)}. Give a larger budget=, or none to search until it is certain."
        )
    if result.linearizable:
        return f"Linearizable: {checked}."
    where = f" at key {short_repr(result.key)}" if result.keyed else ""
    return f"Not linearizable{where}: {checked}."


def _reasons(result: LinearizabilityResult) -> list[str]:
    """Returns the sentences that explain a failure, or that say why a linearizable history proves little."""
    failure = result.failure
    if failure is None:
        return [result.doubt] if result.history and result.doubt else []
    lines = [f"{failure.failed} fits no order of the calls made until it returned."]
    if failure.shortest:
        order = "; ".join(operation.summary() for operation in result.order[-LINES_SHOWN:])
        before = "... " if len(result.order) > LINES_SHOWN else ""
        example = f", for example in this order: {before}{order}" if order else ""
        lines.append(f"Without the answer to this call everything fits{example}.")
    else:
        lines.append("A shorter prefix may fail, too; the search for it took too long.")
    if failure.states:
        states = "; ".join(short_repr(state) for state in failure.states)
        every = "every order" if failure.all_states else "some order"
        leads = "leads to the state" if len(failure.states) == 1 else "leads to one of these states:"
        lines.append(f"By then {every} of the others {leads} {states}.")
    if result.undecided:
        lines.append(f"Not everything was searched up to that time{_undecided_keys(result)}.")
    for value in map(short_repr, result.other_start):
        lines.append(start_hint(result, f"{result.model}({value})"))
    return lines


def start_hint(result: LinearizabilityResult, way: str) -> str:
    """Returns a hint for a failure that a different initial value would explain.

    ``way`` is the code or the command-line option that sets this value.
    """
    (value,) = result.other_start
    text = f"If the value was {short_repr(value)} before the history began, check with {way}."
    if result.parts > 1:
        text += " That sets every key; for different values, begin the history with a put for each."
    return text


def _tail(result: LinearizabilityResult, limit: int) -> tuple[Operation, ...]:
    """Returns the last ``limit`` operations of the failing prefix, making sure that the failed one is among them."""
    shown = result.prefix[-limit:]
    if result.failed is None or any(operation is result.failed for operation in shown):
        return shown
    return (result.failed, *shown[1:])


def _undecided_keys(result: LinearizabilityResult) -> str:
    if not result.keyed:
        return ""
    keys = ", ".join(short_repr(key) for key in result.undecided[:5]) + (", ..." if len(result.undecided) > 5 else "")
    return f": {len(result.undecided):,} of {_count(result.parts, 'part')} undecided ({keys})"


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun}" if number == 1 else f"{number:,} {noun}s"


def _html(result: LinearizabilityResult) -> str:
    """Returns the result as static HTML, with text, an SVG plot and a table. All values are escaped."""
    drawn = drawing(result, BARS_SHOWN)
    mark = {True: "✓", False: "✗", None: "?"}[result.linearizable]
    parts = [f"<p><b>{mark} {escape(_headline(result))}</b></p>"]
    parts += [f"<p>{escape(reason)}</p>" for reason in _reasons(result)]
    if drawn.bars:
        parts.append(svg(drawn))
        notes = ["dashed: not returned"]
        if any(bar.effect is not None for bar in drawn.bars):
            notes.append("▲ where a call takes effect in the order found")
        if drawn.left_out:
            notes.append(f"{drawn.left_out:,} more calls are not drawn")
        parts.append(f"<p><small>{'; '.join(notes)}</small></p>")
    if result.prefix:
        parts.append(_table(result))
    return f'<div class="groupkit-linearizable" style="max-width:{WIDTH}px">{"".join(parts)}</div>'


def _table(result: LinearizabilityResult) -> str:
    rows = []
    for operation in _tail(result, BARS_SHOWN):
        failed = operation is result.failed
        cells = [
            ("✗ " if failed else "") + short_text(operation.client),
            time_text(operation.call),
            "never" if operation.ret is None else time_text(operation.ret),
            short_repr(operation.input),
            "" if operation.ret is None else short_repr(operation.output),
        ]
        tag = "th" if failed else "td"
        row = "".join(f'<{tag} style="text-align:left">{escape(cell)}</{tag}>' for cell in cells)
        rows.append(f"<tr>{row}</tr>")
    heads = "".join(
        f'<th style="text-align:left">{head}</th>' for head in ("client", "called", "returned", "input", "output")
    )
    summary = '<summary style="display:list-item">The failing prefix</summary>'  # nbclassic would hide the triangle
    return f"<details>{summary}<table><tr>{heads}</tr>{''.join(rows)}</table></details>"


def drawing(result: LinearizabilityResult, limit: int) -> Drawing:
    """Lays out the plot of the failing prefix, or of the history if nothing failed."""
    if isinstance(limit, bool) or not isinstance(limit, int) or limit < 1:
        raise ValueError(f"limit must be an integer of at least 1, not {limit!r}")
    whole = result.prefix or tuple(sorted(result.history, key=lambda operation: operation.call))
    shown = _tail(result, limit) if result.prefix else whole[:limit]
    return lay_out(_headline(result), shown, result.order, result.failed, len(whole) - len(shown))
