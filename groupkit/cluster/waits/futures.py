"""Makes the futures of ``when()``, with their timeouts and the reasons why they do not end."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.arguments import seconds
from groupkit.cluster.waits.between_cells import LeaderWait
from groupkit.cluster.waits.missed_changes import LEADER_OF_CLUSTER, LEADER_OF_PEER, ChangeWait, Search
from groupkit.runtime.futures import Wait, current_app, set_timeout

if TYPE_CHECKING:
    from groupkit.cluster.run import Run


def future(
    run: Run,
    what: str,
    timeout: float | None,
    obstacle: Callable[[], str],
    describe: Callable[[], str],
    search: Search | None,
) -> Wait[Any]:
    """The future of the condition ``what``.

    ``describe`` gives the state of the peers for its ``TimeoutError``. ``search`` finds a change that it has missed;
    an app gets no such advice, since nobody types between its calls."""
    after = None if timeout is None else seconds(timeout, "timeout")
    wait: Wait[Any]
    if search is None or current_app.get() is not None:
        wait = Wait(run.pump, what)
    else:
        kind = LeaderWait if search.change in (LEADER_OF_PEER, LEADER_OF_CLUSTER) else ChangeWait
        wait, describe = kind(what, search), partial(search.after, describe)
    wait.obstacle = obstacle
    if after is not None:
        text = f"{what}: nothing within {after:g} virtual seconds"
        set_timeout(run.pump, wait, after, lambda: TimeoutError(f"{text}; {describe()}"))
    return wait
