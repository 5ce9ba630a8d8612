"""``Answer``: the result of a yes-or-no question about a ``Situation``.

A "yes" comes with a *story*, which is a sequence of events that demonstrates it. A "no" comes with the Raft rule that
prevents it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from html import escape
from typing import TYPE_CHECKING

from groupkit.cluster.protocols.given_logs import GivenLogs
from groupkit.experiments.explore.manual.stepping import Opening, Story
from groupkit.internal.formulas import without_formulas
from groupkit.internal.wording import listed
from groupkit.situation.picture import Panel, draw, image
from groupkit.situation.play import Play
from groupkit.situation.terms import Logs, Turn, log_text

if TYPE_CHECKING:
    from matplotlib.axes import Axes


class Answer(Story):
    """The result of ``Situation.overwrite`` or ``Situation.past``.

    An answer is true if its verdict is "yes", and false if it is "no". If the search gave up, ``bool(answer)`` raises
    ``ValueError``.

    A "yes" comes with a *story*, which is a sequence of events that demonstrates it. Use ``Stepper(answer)`` to step
    through the story message by message.

    An answer has these attributes:

    - ``verdict``: "yes", "no" or "gave up".
    - ``why``: an explanation of the verdict. For "no", it states the Raft rule that applies.
    - ``story``: for "yes", a list with one line of text for each term that has a leader.
    - ``logs``: the logs of all peers after each line of the story.
    - ``steps``: the individual messages, timeouts and requests with which the story was simulated, using the real Raft
      handlers.
    - ``assumptions``: the assumptions on which the answer depends.
    """

    def __init__(
        self,
        verdict: str,
        why: str,
        assumptions: Sequence[str] = (),
        start: GivenLogs | None = None,
        turns: Sequence[Turn] = (),
    ) -> None:
        self.verdict = verdict
        self.why = why
        self.assumptions = tuple(assumptions)
        self.story = []
        self.logs = [dict(turn.logs) for turn in turns]
        self.steps: list[str] = []
        self._start = start
        self._turns = [_with_majority(turn) for turn in turns]
        self._panels: list[Panel] = []
        if start is not None:
            self.steps = self._played().sentences()
            before: Logs = start._shown_logs()
            panel = Panel("now", before, start.leader, gone=start.gone, first=start.first)
            if any(before.values()) or not turns:
                self._panels.append(panel)
            for turn in self._turns:
                self.story.append(f"term {turn.term}: {listed(_events(before, turn, start.first - 1))}")
                self._panels.append(panel._replace(title=f"term {turn.term}", logs=turn.logs, leader=turn.leader))
                before = turn.logs

    def __bool__(self) -> bool:
        if self.verdict == "gave up":
            raise ValueError(f"this answer is neither yes nor no: {self.why}")
        return self.verdict == "yes"

    def _played(self) -> Play:
        if self._start is None:
            raise ValueError(f"only a 'yes' has a story, but this answer is {self.verdict!r}: {self.why}")
        play = Play(self._start)
        for turn in self._turns:
            play.turn(turn)
        return play

    def _opening(self) -> Opening:
        play = self._played()
        return play.board(), 0, play.actions

    def plot(self, *, ax: Axes | None = None) -> Axes:
        """Draws the logs after each term of the story, in the style of figure 8 of the Raft paper.

        Parameters
        ----------
        ax : Axes, optional
            The axes to draw on. By default, a new figure is created.

        Returns
        -------
        Axes
        """
        if not self._panels:
            raise ValueError(f"only a 'yes' has a story to draw, but this answer is {self.verdict!r}: {self.why}")
        return draw(self._panels, ax)

    def __repr__(self) -> str:
        assumed = [f"assumed: {line}" for line in self.assumptions]
        return "\n".join([f"{self.verdict}: {self.why}", *[f"  {line}" for line in self.story], *assumed])

    @without_formulas
    def _repr_html_(self) -> str:
        story = "".join(f"<li>{escape(line)}</li>" for line in self.story)
        picture = image(self._panels, "the logs after each term of the story") if story else ""
        assumed = "".join(f"<div>assumed: {escape(line)}</div>" for line in self.assumptions)
        headline = f"<div><strong>{self.verdict}:</strong> {escape(self.why)}</div>"
        return f"<div>{headline}{f'<ul>{story}</ul>' if story else ''}{picture}{assumed}</div>"


def _with_majority(turn: Turn) -> Turn:
    """Returns the turn with only as many voters as its leader needs."""
    needed = [turn.leader, *[name for name in turn.voters if name != turn.leader][: len(turn.logs) // 2]]
    return turn._replace(voters=tuple(name for name in turn.logs if name in needed and turn.voters))


def _events(before: Logs, turn: Turn, skipped: int) -> Iterator[str]:
    """Yields phrases that describe what the leader does in its term.

    ``skipped`` is the number of entries before the index ``first``, which are omitted from the logs.
    """
    leader, own = turn.leader, turn.logs[turn.leader]
    yield f"{leader} is elected (votes: {', '.join(turn.voters)})" if turn.voters else f"{leader} still leads"
    if appended := own[len(before[leader]) :]:
        yield f"appends {log_text(appended)}"
    changed = {name: log for name, log in turn.logs.items() if name != leader and log != before[name]}
    for log in sorted(set(changed.values()), key=len, reverse=True):
        names = [name for name in changed if changed[name] == log]
        part = "its log" if log == own else f"its log up to index {skipped + len(log)}"
        yield f"copies {part} to {', '.join(names)}"
    if turn.commits:
        yield f"commits up to index {skipped + turn.commits}"
