"""Lists the faults that the analysis blames for an outage or a wait, for code that needs them rather than a sentence.

These are the faults in the outage's ``Cause`` (see ``outage_causes.py``). A cause also mentions faults that were merely
in effect. Such a fault is blamed in only three cases:

- It helped to remove the majority.
- Without pre-vote, it is a cut that kept the leader's heartbeats from the peer that then deposed the leader.
- It is the only fault that loses or delays anything, and nothing else can explain the outage. Without pre-vote, a cut
  link can.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from groupkit.timeline.analysis.faults import Fault
from groupkit.timeline.analysis.outage_causes import Cause, is_fatal
from groupkit.timeline.analysis.outages import Outage, fault_history_of, known_cause_of
from groupkit.timeline.recording import Recording, rules_off
from groupkit.timeline.schema import is_builtin_raft
from groupkit.timeline.verbs import CUTTING, KINDS, kind_of

# With these reasons, the fatal faults that were in effect are the cause itself.
REASONS_OF_LASTING_FAULTS: Final = ("start", "peer_cut_off")
# With these reasons, the analysis has found no fault that stopped or disconnected a peer.
INDEFINITE_REASONS: Final = ("no_quorum", "later_term", "unknown")


class Culprits(NamedTuple):
    """The faults that began an outage (``first``), and the ``others`` that had a part in it."""

    first: Sequence[Fault] = ()
    others: Sequence[Fault] = ()


def culprits_of(run: Recording, outage: Outage) -> Culprits:
    """Returns the faults that are to blame for a group outage or a client's wait."""
    cause = known_cause_of(run, outage) or _inherited_cause(run, outage)
    fatal = [fault for fault in cause.lasted if is_fatal(fault)]
    if cause.fatal_faults or cause.repaired:
        return Culprits([*cause.fatal_faults, *cause.repaired], [*fatal, *cause.later])
    if cause.reason in REASONS_OF_LASTING_FAULTS:
        return Culprits(fatal, cause.later)

    if cause.reason not in INDEFINITE_REASONS:
        return Culprits((), cause.later)
    if not _has_pre_vote(run) and any(fault.verb in CUTTING for fault in cause.lasted):
        return Culprits(cause.silencing, cause.later)

    hindering = [fault for fault in cause.lasted if _hinders(fault)]
    is_one_fault = len({(kind_of(fault.verb, fault.args), fault.start) for fault in hindering}) == 1
    return Culprits(hindering if is_one_fault else (), cause.later)


def _has_pre_vote(run: Recording) -> bool:
    """Whether a peer that is cut off from the leader is known to be unable to depose it. A ``Node`` has no rules."""
    return is_builtin_raft(run.meta) and "pre_vote" not in rules_off(run.meta)


def _hinders(fault: Fault) -> bool:
    described = KINDS.get(kind_of(fault.verb, fault.args))
    return bool(described and described.effect)


def _inherited_cause(run: Recording, outage: Outage) -> Cause:
    """Rebuilds the cause of an outage that began before an excerpt, from the fields that the excerpt has stored."""
    numbered = fault_history_of(run).by_number
    faults = [numbered[number] for number in outage.faults if number in numbered]
    lasted = [fault for fault in faults if fault.start <= max(outage.start, run.start)]
    if outage.reason.startswith("peer_"):
        first = [fault for fault in lasted if is_fatal(fault) and fault.peer in (None, outage.peer)]
    else:
        peers = outage.trigger.peers if outage.trigger else ()
        of_that_kind = [fault for fault in lasted if fault.called == outage.reason]
        first = [fault for fault in of_that_kind if not peers or fault.peer in peers]
    others = [fault for fault in lasted if fault not in first] if outage.has_further_faults else []
    return Cause(outage.brief, outage.reason, others, first)
