"""``fork``: runs a recorded cluster again with something changed, to ask "what if?".

A fork is a replay with another list of calls:

1. ``omissions.py`` finds the recorded calls that ``without`` leaves out.
2. A new cluster plays the other calls up to the start of the fork. The later ones stay in its ``Playback``, and are
   made when time passes.
3. ``_check_past`` makes sure that today's code repeats the recording before the start. Otherwise a difference could
   come from changed code, and not from the change that the user has asked for.
4. Other random numbers, and skipped random faults, are recorded as calls. So a fork can be replayed and forked again.
"""

from __future__ import annotations

import math
import weakref
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.cluster.actions import peer_call
from groupkit.cluster.replays import omissions
from groupkit.cluster.replays.omissions import Omissions
from groupkit.cluster.replays.playback import TIMEOUT_VERBS, Call, Playback, add_origin, calls_of, check_repeatable
from groupkit.cluster.replays.replay import (
    ReplayDiverged,
    apps_sentence,
    check_same_run,
    check_timeline,
    checked_time,
    forget_known_errors,
    rebuild_cluster,
)
from groupkit.codegen.source_writer import written
from groupkit.plain.revival import revived
from groupkit.sim.world import SAME, Seeds
from groupkit.timeline.compare import plainly_equal

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.raft.config import ConsensusConfig, Rules
    from groupkit.raft.machine import StateMachine
    from groupkit.sim.recorder import Recorder
    from groupkit.timeline.timeline import Timeline


class _Compared(NamedTuple):
    """The machine or node ``code`` is known to repeat a recording up to the time ``until``."""

    code: Any
    until: float


# The comparison takes longer than the run itself, and many forks of one run need it only once.
_compared: weakref.WeakKeyDictionary[Recorder, _Compared] = weakref.WeakKeyDictionary()


def fork(
    timeline: Timeline,
    at: float | None = None,
    *,
    without: Any = None,
    seed: int | None = None,
    rules: Rules | None = None,
    config: ConsensusConfig | None = None,
    machine: Callable[[], StateMachine] | None = None,
    node: Any = None,
    invariants: Iterable[Callable[..., Any]] | None = None,
    pace: float | None = None,
) -> Cluster:
    """Returns a live cluster with the past of a recorded run, in which you can try another future.

    Its clock is paused at ``at``. When you resume or advance it, the recorded faults and commands still come, each at
    its recorded time. Without any change, the fork repeats the recording exactly.

    The fork repeats the recorded calls, not the code that made them. So apps do not run again, and a fault that hit the
    leader hits the same peer, whether it leads or not. ``timeline.origin`` of the fork says what was changed, and names
    the calls that have become impossible.

    Parameters
    ----------
    timeline : Timeline
        The recorded run, of a ``Cluster``. It stays as it is.
    at : float, optional
        The virtual time at which the fork pauses. The default is where it begins to differ: just before the first fault
        in ``without``; at 0 with other ``rules`` or another ``config``; otherwise at the end of the recording.
    without : rows of ``timeline.faults()``, or "all", optional
        The faults to leave out: one row, or a frame. A repair, such as a restart, has a row of its own. "all"
        leaves out every fault and repair from ``at`` on.
    seed : int, optional
        Gives other random numbers from ``at`` on, even if it is the seed of the run. Timers that are already set stay,
        and they decide the next election. So to ask whether a leader won by luck, fork some heartbeats before the
        crash. For the very first leader, build clusters with other seeds.
    rules : Rules, optional
        Other rules of Raft. They hold from the start of the run.
    config : ConsensusConfig, optional
        Another configuration of Raft. It holds from the start of the run.
    machine : class, optional
        The state machine, if the recording comes from a file and the machine is your own.
    node : class, optional
        Your protocol, if the recording comes from a file: the class, function or dict that ``Cluster`` was given.
    invariants : list of functions, optional
        Functions of the nodes that must always hold, see ``Cluster``. The default is those of the recording; a file has
        none.
    pace : float, optional
        Virtual seconds per second of wall time, once the clock is resumed. The default is as for ``Cluster``.

    Returns
    -------
    Cluster
        A new cluster with a paused clock.

    Raises
    ------
    ReplayDiverged
        If the run does not repeat its recording before ``at``, for example because the code was changed.

    Examples
    --------
    >>> cluster = Cluster(3, seed=7)
    >>> cluster.kill(await cluster.when().leader_elected())
    >>> other = fork(cluster.timeline, without=cluster.timeline.faults().query("verb == 'kill'"))
    >>> await other.clock.advance(10)
    >>> other.leader()
    PeerId('a')
    """
    check_timeline(timeline, "fork")
    if seed is not None:
        seed = Seeds(seed).seed
    if at is not None:
        at = checked_time(timeline, at, "at")
    settings = {name: value for name, value in {"rules": rules, "config": config}.items() if value is not None}
    recorded = calls_of(timeline.recorder.inputs)
    left_out = _omissions(timeline, recorded, without, at)
    if at is not None:
        start = at
    else:
        start = min(0.0 if settings else timeline.end, left_out.first)
    calls = [call for place, call in enumerate(recorded) if place not in left_out.places]
    check_repeatable(calls)
    # A fault from ``network.at`` is left out together with that call, which moves the numbers of later messages.
    same_past = not settings and all(recorded[place].time >= start - SAME for place in left_out.places)

    cluster = rebuild_cluster(timeline, machine, node, invariants, pace, **settings)
    try:
        playback = Playback(cluster, timeline.recorder, calls)
        playback.changed = not same_past
        if at is not None or settings:
            playback.play_before(start)
        elif left_out.text:  # to the exact place of the first omitted fault
            playback.play_before(start, _is_after_omission(recorded, left_out))
        else:  # to the exact end of the recording
            events = timeline.recorder.events()  # -1 if that is not known
            playback.play_all(start, events if events >= 0 else None)
        _check_past(timeline, cluster, start, same_past, machine, node)
    except BaseException as error:
        if isinstance(error, ReplayDiverged):
            error.add_note("To try changed code with the recorded faults and commands, fork with at=0.")
        forget_known_errors(cluster)
        cluster.close()
        raise

    if not settings:  # with other settings, an error in the past is new to the user
        forget_known_errors(cluster)
    if seed is not None:
        playback.make("reseed", seed)
    if left_out.random_times:
        playback.make("skip_random_faults", *left_out.random_times)
    if left_out.all_random:
        playback.make("stop_random_faults")
    playback.changed |= seed is not None or bool(left_out.text)
    for sentence in _origin_sentences(timeline, calls, start, left_out, seed, settings):
        add_origin(cluster.recorder, sentence)
    return cluster


def _omissions(timeline: Timeline, calls: list[Call], without: Any, at: float | None) -> Omissions:
    """Returns what the arguments ``without`` and ``at`` of ``fork`` leave out of the recorded ``calls``."""
    if without is None:
        return Omissions()
    if isinstance(without, str) and without == "all":
        first = min((calls[place].due for place in omissions.all_faults(calls, 0.0).places), default=timeline.end)
        return omissions.all_faults(calls, min(first, timeline.end) if at is None else at)
    left_out = omissions.given_faults(timeline, calls, without)
    if at is not None and left_out.first < at - SAME:
        raise ValueError(
            f"at={at:g} s is after a fault that is to be left out, at {left_out.first:.6g} s: fork earlier, or leave "
            "out at="
        )
    return left_out


def _is_after_omission(recorded: list[Call], left_out: Omissions) -> Callable[[Call], bool]:
    """Returns a function that says whether a call came after the first omitted call. The fork pauses there."""
    made_then = [place for place in left_out.places if recorded[place].time >= left_out.first - SAME]
    later = {id(call) for call in recorded[min(made_then, default=0) :]}
    return lambda call: id(call) in later


def _check_past(timeline: Timeline, cluster: Cluster, start: float, same_past: bool, machine: Any, node: Any) -> None:
    """Raises ``ReplayDiverged`` unless the current code repeats the recording before ``start``.

    With ``same_past``, the fork itself is compared. Otherwise its past differs on purpose, so an unchanged replay is
    made for the comparison.
    """
    recording, until = timeline.recorder, start - 2 * SAME
    compared = _compared.get(recording, _Compared(None, -math.inf))
    if compared.code == cluster.machine and compared.until >= until:
        return
    revived(recording.inputs, cluster.machine)  # a later command that cannot be made is refused now
    if same_past:
        _compare_quickly(recording, cluster, until)
    else:
        past = [call for call in calls_of(recording.inputs) if call.time <= until and call.action.verb != "drop"]
        unchanged = rebuild_cluster(timeline, machine, node, (), math.inf)
        try:
            Playback(unchanged, recording, past).play_all(max(0.0, until), None)
            _compare_quickly(recording, unchanged, until)
        finally:
            forget_known_errors(unchanged)
            unchanged.close()
    _compared[recording] = _Compared(cluster.machine, until)


def _compare_quickly(recording: Recorder, cluster: Cluster, until: float) -> None:
    """Raises ``ReplayDiverged`` if the runs differ. The slow comparison runs only if the quick one fails."""
    if not plainly_equal(recording, cluster.recorder, until):
        check_same_run(recording, cluster, until)


def _origin_sentences(
    timeline: Timeline, calls: list[Call], start: float, left_out: Omissions, seed: int | None, settings: dict[str, Any]
) -> list[str]:
    """Returns the sentences for ``timeline.origin``, which say how the fork differs from its recording."""
    changes = []
    if left_out.text:
        changes.append(f"without {left_out.text}")
    if seed is not None:
        changes.append(f"with seed {seed}")
    if "rules" in settings:
        changes.append(f"with {written(settings['rules'])} from the start")
    if "config" in settings:
        changes.append("with another config from the start")
    sentences = [", ".join([f"A fork at {start:.4g} s", *(changes or ["with nothing changed"])]) + "."]
    if seed is not None:
        sentences.append("Timers that were set by then stay as they are.")
    if left_out.effects:
        sentences.append(f"No call has caused {left_out.effects}, so that may come again.")
    if timeline.meta.get("apps"):
        sentences.append(f"{apps_sentence(timeline)}: the recorded calls come until {timeline.end:.4g} s.")
    if any(call.verb in TIMEOUT_VERBS for call in calls) and not any(map(_has_timeout, calls)):
        sentences.append("This recording lacks the timeouts of its clients: after a change, they wait without a limit.")
    return sentences


def _has_timeout(call: Call) -> bool:
    method_call = peer_call(call.verb, call.arguments[1:])
    return method_call is not None and "timeout" in method_call.named
