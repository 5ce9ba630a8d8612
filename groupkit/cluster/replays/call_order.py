"""``CallOrder``: decides whether a recorded call comes before or after what else is due at the same virtual time.

The *world* is the simulator. It runs *events*, such as the arrival of a message, and *alarms*, which implement users'
sleeps and timeouts. A *moment* is one virtual time, give or take ``TIME_TOLERANCE``. Several events can happen at the
same moment, so a call's time is not enough to order it. The recorder therefore also stores its *position*, which is the
number of events before it. Within a moment, these rules apply:

1. As long as the run matches the recording, each call is made at exactly its recorded position, so the run repeats the
   recording exactly.
2. In a changed run, a call comes after all events and timeouts of its moment, as it would after a ``clock.sleep``.
3. The exception is a call that may have been a reaction to an event, such as a kill immediately after ``await
   leader_elected()``. It keeps its position as long as all earlier calls kept theirs, because the change may not have
   had any effect.
4. Calls that were made back to back are still made back to back.
5. If an earlier fork made a call in order to omit random faults, that call comes before the fault of its moment.

The input ``("wake", n)`` is a marker that precedes a call, and has no effect of its own. It records two things that the
call's position cannot show:

- The caller waited after its previous call, although no event ran in the meantime. In a changed run, an event may run
  there.
- The caller's sleep ended before the last ``n`` request timeouts of the same moment. For example, a script sleeps until
  2 s and then kills a peer, and a request also times out at 2 s. Without the marker, a changed run would always handle
  the timeout first.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import takewhile

from groupkit.cluster.recorded_calls import FORK_VERBS
from groupkit.cluster.run import Run, timeout_mark
from groupkit.sim.calls import Call, Wake
from groupkit.sim.world import TIME_TOLERANCE


def is_before(time: float, moment: float) -> bool:
    """Whether ``time`` belongs to an earlier moment."""
    return time < moment - TIME_TOLERANCE


def is_due(time: float, moment: float) -> bool:
    """Whether ``time`` belongs to this moment or to an earlier one."""
    return time <= moment + TIME_TOLERANCE


def just_before(moment: float) -> float:
    """Returns a limit for ``World.run`` that excludes ``moment``. The world adds ``TIME_TOLERANCE`` to its limit."""
    return moment - 2 * TIME_TOLERANCE


class CallOrder:
    """Applies the rules in the module's docstring to the calls that are repeated in ``run``.

    Its questions change nothing. They are asked only once all earlier moments have been played.
    """

    def __init__(self, run: Run, reacted_until: float) -> None:
        self._run, self._world = run, run.world
        # Whether the run may differ from the recording by now, so that rule 1 no longer applies. It is never cleared.
        self.changed = False
        # Whether every call so far was made at its recorded position. Once it is cleared, it is never set again. It is
        # independent of ``changed``, because a change need not have had an effect yet (rule 3).
        self._in_step = True
        # No call after this time was a reaction to an event. See ``runtime/reactions.py``.
        self._reacted_until = reacted_until
        # The call that was made last (rule 4). No call directly follows this placeholder.
        self._last = Call(0, -math.inf, "", ())

    def on_call_made(self, call: Call) -> None:
        """Called after ``call`` has been repeated."""
        self._last = call
        self._in_step = self._in_step and self._world.events == call.events

    def take_over(self, earlier: CallOrder) -> None:
        """Order the next calls as ``earlier`` would have."""
        self.changed |= earlier.changed
        self._last, self._in_step, self._reacted_until = earlier._last, earlier._in_step, earlier._reacted_until

    def event_comes_first(self, calls: Sequence[Call]) -> bool:
        """Whether an event at the same moment should run before the first of the remaining ``calls``."""
        call = calls[0]
        if not self._event_is_due(call):
            return False
        return not (self._keeps_position(call) or self._follows_directly(call) or self._prevents_next_fault(calls))

    def alarm_comes_first(self, call: Call) -> bool:
        """Whether an alarm, such as a timeout, at the same moment should run before ``call`` (rule 2)."""
        if not self.changed or self._follows_directly(call) or self._event_is_due(call):
            return False
        # ``due`` lists the alarms' functions in the order in which they will run. The timeout of each request is
        # immediately preceded by a ``timeout_mark``. If three marks are due and the call is ("wake", 1), two timeouts
        # run before the call, and one after it.
        due = self._world.due_alarms(call.time)
        later_timeouts = wake.later_timeouts if isinstance(wake := call.details, Wake) else 0
        return bool(due) and (due[0] is not timeout_mark or due.count(timeout_mark) > later_timeouts)

    def _event_is_due(self, call: Call) -> bool:
        if not self._world.heap:
            return False
        event_time, _, _, _ = self._world.heap[0]
        return is_due(event_time, call.time)

    def _keeps_position(self, call: Call) -> bool:
        """Whether ``call`` has reached its recorded position, and must be made there (rules 1 and 3).

        For example, a kill was recorded at 2 s after 40 events, and event 41 is also due at 2 s. An unchanged run makes
        the call first. A changed run does so only if the kill may have been a reaction to event 40, meaning that event
        40 also ran at 2 s, and that the recorded code was still reacting to events by then.
        """
        if not self._in_step or self._world.events != call.events:
            return False
        may_be_reaction = not is_before(self._world.now, call.time) and is_due(call.time, self._reacted_until)
        return not self.changed or may_be_reaction

    def _follows_directly(self, call: Call) -> bool:
        """Whether the previous call and this one were recorded back to back, with nothing in between (rule 4)."""
        return (call.events, call.time) == (self._last.events, self._last.time) and call.verb != "wake"

    def _prevents_next_fault(self, calls: Sequence[Call]) -> bool:
        """Whether a fault is due, and the next calls are ones that an earlier fork made to omit it (rule 5)."""
        if not self.changed or self._world.release < (0, 11):
            return False
        time = calls[0].time
        of_fork = takewhile(lambda call: call.verb in FORK_VERBS and call.time == time, calls)
        return any(call.verb != "reseed" for call in of_fork) and self._run.next_event_is_fault(time)
