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


def future(
    run: Run,
    what: str,
    timeout: float | None,
    obstacle: Callable[[], str],
    likely_obstacle: Callable[[], str],
    describe: Callable[[], str],
    search: MissedChangeSearch | None,
) -> Wait[Any]:
    """Returns a new future for the condition named ``what``. The caller is responsible for resolving it.

    ``obstacle`` and ``likely_obstacle`` return a message explaining why the future is stuck; see ``Outlook``.
    ``describe`` returns the state of the peers, for the ``TimeoutError``.

    ``search`` looks for a change that happened before the call. It is not used for calls from apps (users' coroutines
    that run on peers), because their timing does not depend on how quickly a person runs cells.
    """
    after = None if timeout is None else seconds(timeout, "timeout")
    wait: RevealingWait[Any]
    if search is None or current_app.get() is not None:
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
