"""Why a storm that held may have checked too little: invariants that cannot fail, and requests without answers."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from groupkit.check.doubts import name_of_call
from groupkit.check.formats.reading import NAMES
from groupkit.cluster.invariants import checked_invariants, name_of
from groupkit.experiments.explore.can_fail import can_fail
from groupkit.warning_types import StormWarning as StormWarning

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.experiments.storm.plan import NodePlan


def cannot_fail(checks: Iterable[Any], subject: Any) -> list[str]:
    """A sentence for each invariant that seems always to hold. ``subject``: the class under test, or a dict of them."""
    idle = [check for check in checks if not can_fail(check, subject)]
    return [f"{name_of(check)} cannot fail: it must return False or raise" for check in idle]


def needs_history(checks: Iterable[Any]) -> bool:
    """Whether an invariant asks for the history."""
    return any("history" in wanted for _, wanted in checked_invariants(checks))


def unanswered(plan: NodePlan, cluster: Cluster, run: Callable[[NodePlan], Any]) -> str:
    """Which requests never get an answer although an invariant needs the history; "" if there are none.

    Faults may prevent all answers of a sound protocol. So a run without faults, which asks each peer, has to agree."""
    if not needs_history(plan.invariants):
        return ""
    answered = _answered(cluster)
    if not plan.requests:
        return "" if answered else "no request was answered: give requests, a function that makes one"
    examples = {name_of_call(action[3]): action[3] for action in plan.requests}
    missing = [name for name in examples if not answered or name in NAMES - answered]
    if not missing:
        return ""
    peers = [str(peer.id) for peer in cluster if hasattr(peer.node, "on_client_request")]
    start = max(plan.length, 10.0)  # time for an election
    more = [(start + place, "request", peer, examples[name]) for place, peer in enumerate(peers) for name in missing]
    calm = replace(plan, actions=(*plan.requests, *more), length=start + len(peers), invariants=(), settled=None)
    answered |= _answered(run(calm).cluster)
    never = sorted(NAMES.intersection(missing) - answered)
    if answered and not never:
        return ""
    what = f"{never[0]!r} request" if answered else "request"
    return f"no {what} was answered: call self.answer(request, value) in the node"


def _answered(cluster: Cluster) -> set[str]:
    return {name_of_call(one.input) for one in cluster.history() if one.ret is not None}
