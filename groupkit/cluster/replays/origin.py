"""Writes ``timeline.origin``: how a fork differs from its recording, and where it may be wrong.

A *fork* repeats the calls of a recorded run, with a change. The calls keep their *old times*. That may be wrong if
their code had *reacted* to the run, as by awaiting an answer (``runtime/reactions.py``).

The origin begins with a *heading* for each fork that has led to this run, such as "A fork at 6 s, without the kill of d
at 6 s." The other sentences are about this run alone, so a fork of it does not inherit them.

``fork`` writes the heading. Other problems show only while the fork runs, so ``Run`` and ``Playback`` report each call
and fault to a ``ForkNotes``, which adds the sentences about them.
"""

from __future__ import annotations

import logging
import math
import re
from bisect import bisect_left, bisect_right
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

from groupkit.codegen.source_writer import written
from groupkit.internal import printing
from groupkit.raft.config import ConsensusConfig, Rules
from groupkit.sim.world import SAME
from groupkit.timeline.analysis.state import leads
from groupkit.timeline.recording import OLD_TIMES
from groupkit.timeline.schema import TIME, rows_of_kind
from groupkit.timeline.verbs import DISABLING

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.runtime.reactions import Reactions
    from groupkit.sim.recorder import Recorder

HEADING: Final = "A fork at "
# The last part of a heading, if the fork has changed rules or settings of Raft. In "A fork at 6 s, with seed 2, with
# pre_vote=True from the start.", it matches ", with pre_vote=True from the start".
SETTINGS: Final = re.compile(r", with (?!seed |the code of ).* from the start")
AFTER_WAITS: Final = "Later calls keep their old times, although they had followed a wait for the group."
MOST_NAMED: Final = 5  # the most calls that an origin names
_log = logging.getLogger("groupkit")


def add_origin(recorder: Recorder, sentence: str, *, log: bool = False) -> None:
    """Add a sentence to ``timeline.origin`` of this run, unless it is there already. ``log`` also shows it at once."""
    sentences = recorder.meta.get("origin", [])
    if sentence not in sentences:
        recorder.meta["origin"] = [*sentences, sentence]
        if log and not printing.silenced():
            _log.warning("in the fork: %s", sentence)


def headings(recording: Recorder, *, settings: bool = True) -> list[str]:
    """Returns the headings of the forks that have led to a recording.

    ``settings=False`` cuts the ``SETTINGS`` from each, and drops a heading that named no other change. A new fork needs
    that, since its own heading names all settings that differ from the first run.
    """
    found = [sentence for sentence in recording.meta.get("origin", ()) if sentence.startswith(HEADING)]
    return found if settings else [SETTINGS.sub("", heading) for heading in found if _has_other_change(heading)]


def _has_other_change(heading: str) -> bool:
    """Whether a heading still says something without its settings: it names another change, or had no settings."""
    # Each change follows a comma: "A fork at 6 s, with seed 2." has one, and "A fork at 6 s." has none.
    return "," in SETTINGS.sub("", heading) or not SETTINGS.search(heading)


def other_settings(before: dict[str, Any], after: dict[str, Any]) -> list[str]:
    """Returns the rules and settings of Raft that differ between two ``meta``, each as Python."""
    if "config" not in after:  # a protocol of the user's own
        return []
    old_rules, rules = Rules(**before["rules"]), Rules(**after["rules"])
    texts = [f"{name}=True" for name in old_rules.off() if name not in rules.off()]
    if turned_off := [name for name in rules.off() if name not in old_rules.off()]:
        texts.append(written(Rules().without(*turned_off)))
    old_config = {"pipelining": False, **ConsensusConfig(**before["config"]).as_dict()}
    config = {"pipelining": False, **ConsensusConfig(**after["config"]).as_dict()}
    return texts + [f"{name}={value!r}" for name, value in config.items() if value != old_config[name]]


def reactions_of(recording: Recorder, last_request: float) -> dict[str, float]:
    """Returns the first values of ``Reactions.found`` for a run that repeats ``recording``.

    - "requests": the last virtual time at which the user's code saw something that a request may depend on.
    - "faults": the last virtual time at which a wait ended that another call, such as ``kill``, has followed.
    - "waiting": the number of pending waits. It is 0, since the code that waited does not run again.

    Versions before 0.6 did not record these. There, any request up to the time ``last_request`` may have reacted.
    """
    found = {"requests": last_request, "faults": 0.0, **recording.meta.get("reactions", {})}
    # Code was still waiting at the end. In a fork its wait may end, and a request may follow at any time.
    if found.get("waiting"):
        found["requests"] = max(found["requests"], recording.now())
    return {**found, "waiting": 0}


class ForkNotes:
    """Adds to the origin of the run of ``recorder`` while it goes on. That run repeats the calls of ``recording``."""

    def __init__(self, recording: Recorder, recorder: Recorder, reactions: Reactions) -> None:
        self._recording, self._recorder = recording, recorder
        self._reactions = reactions
        self._reacted = dict(reactions.found)  # see ``reactions_of``; a copy, which the user's new calls do not change
        self._named: set[str] = set()  # the faults and calls that have a sentence already
        self._has_new_requests = False

    def user_call(self, by_client: bool) -> None:
        """Note that the user changes the run by a call now. ``by_client``: it is a request or a client, no fault."""
        self._has_new_requests |= by_client
        self.differs_from(self._reactions.moment())

    def repeats_stop(self, why: Reason) -> bool:
        """Whether an error of a state machine only repeats the recording, so that it need not be reported again.

        That is so if a peer has stopped for the reason ``why`` there too, and the user has added no request.
        """
        if not self._has_new_requests:
            for row in rows_of_kind(self._recording.rows, "fault"):
                match row:
                    case (_, "fault", _, "kill", (recorded,)) if recorded == why:
                        return True
        return False

    def mark_changed(self) -> None:
        """Store that the run may differ from its recording. ``fault`` and later forks of this run read that."""
        self._recorder.meta["changed"] = True

    def differs_from(self, time: float) -> None:
        """Note that the run may differ from its recording from ``time`` on. Say so if later calls had reacted."""
        if time == math.inf:  # the fork changes nothing, so it never differs
            return
        meta = self._recorder.meta
        self.mark_changed()
        # Times that differ by less than ``SAME`` count as one moment.
        if self._reacted["requests"] > time + SAME:
            self.say_old_times()
        elif self._reacted["faults"] > time + SAME and not meta.get("old_times"):
            add_origin(self._recorder, AFTER_WAITS)

    def say_old_times(self) -> None:
        """Warn once that the user's code might make other requests here. This replaces the milder ``AFTER_WAITS``."""
        meta = self._recorder.meta
        if not meta.get("old_times"):
            meta["old_times"] = True
            meta["origin"] = [sentence for sentence in meta.get("origin", ()) if sentence != AFTER_WAITS]
            add_origin(self._recorder, OLD_TIMES, log=True)

    def fault(self, verb: str, arguments: Any) -> None:
        """Note a fault that comes now. Say so if it hit the leader in the recording, and does not here."""
        if verb in DISABLING and self._recorder.meta.get("changed"):
            peer, now = arguments[0], self._recorder.now()
            if _hit_leader(self._recording, verb, peer, now) and not _leads(self._recorder, peer, None):
                text = f"The {verb} of {peer} at {now:.4g} s hit the leader in the recording, but no longer does."
                self._name(text, text, f"More faults miss the leader from {now:.4g} s on.", log=False)

    def impossible(self, what: str, why: str) -> None:
        """Say and log that a recorded call has become impossible now."""
        now = self._recorder.now()
        self._name(what, f"{what} at {now:.3f} s: {why}.", f"More calls have become impossible from {now:.3f} s on.")

    def _name(self, what: str, text: str, more: str, *, log: bool = True) -> None:
        """Add ``text`` once for each ``what``. After ``MOST_NAMED`` of them, add ``more``, and then nothing."""
        if what not in self._named and len(self._named) <= MOST_NAMED:
            self._named.add(what)
            add_origin(self._recorder, more if len(self._named) > MOST_NAMED else text, log=log)


def _hit_leader(recorder: Recorder, verb: str, peer: str, time: float) -> bool:
    """Whether a run has this fault at ``time``, and its peer led just before."""
    rows, time_of = recorder.rows, itemgetter(TIME)
    for place in range(bisect_left(rows, time - SAME, key=time_of), bisect_right(rows, time + SAME, key=time_of)):
        match rows[place]:
            case (_, "fault", hit, recorded, _) if (recorded, hit) == (verb, peer):
                return _leads(recorder, peer, place)
    return False


def _leads(recorder: Recorder, peer: str, before: int | None) -> bool:
    """Whether ``peer`` leads just before the row with the position ``before``; for None, after the last row."""
    for place in reversed(range(len(recorder.rows) if before is None else before)):
        match recorder.rows[place]:
            case (_, "state", name, role, _, leader) if name == peer:
                return leads(peer, role, leader)
    return False
