"""Makes the future of a condition of ``when()``, with its timeout and the explanation of why it does not end."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.cluster.waits.between_cells import LeaderWait
from groupkit.cluster.waits.missed_changes import LEADER_OF_CLUSTER, LEADER_OF_PEER, ChangeWait, MissedChangeSearch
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
    """Returns a new future for the condition ``what``. The caller arranges that it is resolved.

    ``obstacle`` and ``likely_obstacle`` return why the wait does not end, see ``Outlook``. ``describe`` returns the
    state of the peers, for the ``TimeoutError``. ``search`` finds a change that the wait has missed. Apps do not get
    that advice, since no person delays their calls.
    """
    after = None if timeout is None else seconds(timeout, "timeout")
    wait: RevealingWait[Any]
    if search is None or current_app.get() is not None:
        wait = RevealingWait(run.pump, what, CONDITION)
    else:
        wait_class = LeaderWait if search.change in (LEADER_OF_PEER, LEADER_OF_CLUSTER) else ChangeWait
        wait = wait_class(what, search)
        describe = partial(search.timeout_text, describe)
    wait.obstacle, wait._likely_obstacle = obstacle, likely_obstacle
    if after is not None:
        text = f"{what}: nothing within {after:g} virtual seconds"
        set_timeout(run.pump, wait, after, lambda: TimeoutError(f"{text}; {describe()}"))
        if current_app.get() is None:  # a fault may end an app before its ``await``
            now, calls = run.world.now, len(run.inputs or ())  # None if the run is not recorded
            oversights.must_look(wait, lambda: run.world.now > now or len(run.inputs or ()) > calls)
    return wait
