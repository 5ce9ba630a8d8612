"""The result of checking a solution: ``Grade`` and its parts."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from html import escape
from typing import TYPE_CHECKING, Any

from groupkit.timeline.pictures.colours import LIGHT

if TYPE_CHECKING:
    from matplotlib.axes import Axes

    from groupkit.cluster.cluster import Cluster
    from groupkit.timeline.timeline import Timeline


class NotGraded(Exception):
    """A check has not shown how many points a solution earns. The text says why."""


@dataclass(frozen=True, repr=False)
class Part:
    """One part of a grade: its ``name``, whether it ``passed``, and a ``text`` that says what went wrong.

    ``cluster`` is the run that failed, as it was left; of a part that passed, its last run. None: nothing ran.
    ``missed`` names the runs that never came to the situation that they are about.
    """

    name: str
    passed: bool
    text: str
    cluster: Cluster | None = field(default=None, compare=False)
    missed: tuple[str, ...] = ()

    @property
    def timeline(self) -> Timeline:
        """The recorded run."""
        return self._ran().timeline

    def plot(self, **options: Any) -> Axes:
        """The run as a space-time diagram. If a property was violated, it shows the messages around that moment.

        ``start``, ``end`` (virtual seconds) and ``ax`` as for ``groupkit.plot.spacetime``."""
        cluster = self._ran()
        if cluster.violations:
            return cluster.violations[0].plot(**options)
        # matplotlib is loaded only when somebody asks for a picture
        from groupkit.plot import spacetime

        return spacetime(cluster.timeline, **options)

    def _ran(self) -> Cluster:
        if self.cluster is None:
            raise LookupError(f"{self.name!r} has no run to show: {self.text}")
        return self.cluster

    def __repr__(self) -> str:
        return f"<{self.name}: {'passed' if self.passed else 'failed'}>"

    def __str__(self) -> str:
        return "\n        ".join([f"{'passed' if self.passed else 'FAILED'}  {self.name}", *self.text.splitlines()])


@dataclass(frozen=True, repr=False)
class Grade:
    """The result of ``check``: true if every part passed. ``score`` is the fraction of the parts that did.

    ``taken`` names the methods that are the same as in ``groupkit.textbook.Raft``. ``inherited`` names what the task
    asks for and the solution inherits from there. ``shared`` names a variable outside the nodes that they have changed.
    ``classes`` names what was checked. ``print`` shows everything.
    """

    exercise: str
    parts: tuple[Part, ...]
    taken: tuple[str, ...] = ()
    classes: tuple[str, ...] = field(default=(), compare=False)
    inherited: tuple[str, ...] = field(default=(), compare=False)
    shared: str = field(default="", compare=False)

    @property
    def score(self) -> float:
        """From 0 to 1."""
        return sum(part.passed for part in self.parts) / len(self.parts)

    @property
    def doubt(self) -> str:
        """Why ``score`` is no mark; "" if it is one."""
        if self.inherited and self.score:
            return f"{self.classes[0]} inherits {', '.join(self.inherited)} from groupkit.textbook.Raft"
        if self.shared and self.score:
            return self._sharing
        failed = [part for part in self.parts if not part.passed]
        if failed and all(part.missed for part in failed):
            return failed[0].text
        return next((part.text.splitlines()[0] for part in failed if "ModuleNotFoundError" in part.text), "")

    def points(self, most: float = 1.0) -> float:
        """The mark, from 0 to ``most``. ``NotGraded`` if there is a ``doubt``."""
        if self.doubt:
            raise NotGraded(self.doubt)
        return most * self.score

    def __bool__(self) -> bool:
        return all(part.passed for part in self.parts)

    @property
    def _sharing(self) -> str:
        return f"all peers share {self.shared} and change it, which real servers cannot: keep it in self"

    @property
    def _head(self) -> str:
        return f"{self.exercise}: {sum(part.passed for part in self.parts)} of {len(self.parts)} parts passed"

    @property
    def _notes(self) -> list[str]:
        notes = [f"Not reached: {one}" for part in self.parts if part.passed for one in part.missed]
        if self.shared:
            notes.append(f"Not graded: {self._sharing}")
        if self.taken:
            notes.append(f"The same as in groupkit.textbook.Raft: {', '.join(self.taken)}")
        return [*notes, f"Class: {', '.join(self.classes)}"] if self.classes else notes

    def __repr__(self) -> str:
        failed = ", ".join([part.name for part in self.parts if not part.passed])
        return f"<{self._head}{f'; failed: {failed}' if failed else ''}>"

    def __str__(self) -> str:
        return "\n".join([self._head, *map(str, self._brief()), *self._notes])

    def _brief(self) -> list[Part]:
        """The parts. A text that several of them have is there once: the solution could not be run at all."""
        first = self.parts[0].text
        return [self.parts[0], *[replace(part, text="") if part.text == first else part for part in self.parts[1:]]]

    def _repr_html_(self) -> str:
        left = 'style="text-align:left;vertical-align:top"'
        rows = []
        for part in self._brief():
            mark = "✓ passed" if part.passed else f'<strong style="color:{LIGHT.red}">✗ failed</strong>'
            text = "<br>".join(escape(part.text).splitlines())
            rows.append(f"<tr><td {left}>{mark}</td><td {left}>{escape(part.name)}</td><td {left}>{text}</td></tr>")
        note = "".join([f"<div>{escape(line)}</div>" for line in self._notes])
        return f"<div><strong>{escape(self._head)}</strong><table>{''.join(rows)}</table>{note}</div>"
