"""Creates the future for a ``when()`` condition, with its timeout and the functions that explain why it is stuck."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.cluster.waits.between_cells import KeptChangeWait
from groupkit.cluster.waits.missed_changes import ChangeWait, MissedChangeSearch
from groupkit.internal.arguments import seconds
from groupkit.runtime.apps.context import current_app
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from groupkit.runtime.futures import RevealingWait, Wait, set_timeout
from groupkit.runtime.reactions import CONDITION

if TYPE_CHECKING:
    from groupkit.cluster.run import Run


class _ExplainedWait(RevealingWait[Any]):
    """A future that can explain a long wait although nothing rules out its end."""

    __slots__ = ("_possible_cause",)

    def __init__(self, run: Run, what: str, possible_cause: Callable[[], str]) -> None:
        super().__init__(run.pump, what, CONDITION)
        self._possible_cause = possible_cause

    def why(self) -> str:
        """Explains to the user why this wait has not finished."""
        return self.stuck() or self._possible_cause()


def _with_cause(possible_cause: Callable[[], str], describe: Callable[[], str]) -> str:
    cause = possible_cause()
    return f"{cause}. The peers: {describe()}" if cause else describe()


def future(
    run: Run,
    what: str,
    timeout: float | None,
    obstacle: Callable[[], str],
    likely_obstacle: Callable[[], str],
    describe: Callable[[], str],
    search: MissedChangeSearch | None,
    possible_cause: Callable[[], str] | None = None,
) -> Wait[Any]:
    """Returns a new future for the condition named ``what``. The caller is responsible for resolving it.

    ``obstacle`` and ``likely_obstacle`` return a message explaining why the future is stuck; see ``Outlook``.
    ``describe`` returns the state of the peers, for the ``TimeoutError``. ``possible_cause`` returns a message that
    is shown in notes and errors, but does not make the future fail.

    ``search`` looks for a change that happened before the call. It is not used for calls from apps (users' coroutines
    that run on peers), because their timing does not depend on how quickly a person runs cells.
    """
    after = None if timeout is None else seconds(timeout, "timeout")
    wait: RevealingWait[Any]
    if possible_cause is not None:
        wait = _ExplainedWait(run, what, possible_cause)
        describe = partial(_with_cause, possible_cause, describe)
    elif search is None or current_app.get() is not None:
        wait = RevealingWait(run.pump, what, CONDITION)
    else:
        wait_class = KeptChangeWait if run.between_cells.keeps(search.change) else ChangeWait
        wait = wait_class(what, search)
        describe = partial(search.timeout_text, describe)
    wait.obstacle, wait._likely_obstacle = obstacle, likely_obstacle
    if after is not None:
        text = f"{what}: nothing within {after:g} virtual seconds"
        set_timeout(run.pump, wait, after, lambda: TimeoutError(f"{text}; {describe()}"))
        # Warn if a test never looks at this future. Apps are exempt, because a fault may end one before its ``await``.
        if current_app.get() is None:
            now, calls = run.world.now, len(run.inputs or ())  # ``inputs`` is None if the run is not recorded
            oversights.must_look(wait, lambda: run.world.now > now or len(run.inputs or ()) > calls)
    return wait
