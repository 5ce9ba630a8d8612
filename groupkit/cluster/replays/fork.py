"""``fork``: a recorded run again with something changed, to ask "what if?"."""

from __future__ import annotations

import math
import weakref
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.cluster.actions import call_of_peer
from groupkit.cluster.replays import omissions
from groupkit.cluster.replays.omissions import Omissions
from groupkit.cluster.replays.playback import GIVING_UP, Call, Playback, add_origin, calls_of, check_repeatable
from groupkit.cluster.replays.replay import (
    ReplayDiverged,
    apps_sentence,
    check_timeline,
    compare,
    forget_known_errors,
    moment_in,
    rebuilt,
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
    """With this machine or node, a recording is known to repeat itself up to ``until``."""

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
    """Return a live cluster with the past of a recorded run, in which you can try another future.

    Its clock is paused at ``at``. When you resume or advance it, the recorded faults and commands still come, each at
    its recorded time. Without any change, the fork repeats the recording exactly.

    Calls are repeated, code is not: apps do not run again, and a fault that hit the leader hits the same peer, whether
    it leads or not. ``timeline.origin`` of the fork says what was changed, and names calls that have become impossible.

    Parameters
    ----------
    timeline : Timeline
        The recorded run, of a ``Cluster``. It stays as it is.
    at : float, optional
        The virtual time at which the fork stands. The default is where it begins to differ: just before the first fault
        in ``without``; at 0 with other ``rules`` or another ``config``; otherwise at the end of the recording.
    without : rows of ``timeline.faults()``, or "all", optional
        The faults that do not come: one row, or a frame. A repair, such as a restart, has a row of its own. "all"
        leaves out every fault and repair from ``at`` on.
    seed : int, optional
        Other random numbers from ``at`` on, also if it is the seed of the run. Timers that are set already stay, and
        they decide the next election. So to ask whether a leader was luck, fork some heartbeats before the crash. For
        the very first leader, build clusters with other seeds.
    rules : Rules, optional
        Other rules of Raft. They hold from the start of the run.
    config : ConsensusConfig, optional
        Another configuration of Raft. It holds from the start of the run.
    machine, node, invariants, pace : optional
        As for ``replay``.

    Examples
    --------
    >>> cluster = Cluster(3, seed=7)
    >>> cluster.kill(await cluster.when().leader_elected())
    >>> other = fork(cluster.timeline, without=cluster.timeline.faults().iloc[0])
    >>> await other.clock.advance(10)
    >>> other.leader()
    PeerId('a')
    """
    check_timeline(timeline, "fork")
    if seed is not None:
        seed = Seeds(seed).seed
    if at is not None:
        at = moment_in(timeline, at, "at")
    settings = {name: value for name, value in {"rules": rules, "config": config}.items() if value is not None}
    recorded = calls_of(timeline.recorder.inputs)
    left_out = _omissions(timeline, recorded, without, at)
    start = at if at is not None else min(0.0 if settings else timeline.end, left_out.first)
    calls = [call for place, call in enumerate(recorded) if place not in left_out.places]
    check_repeatable(calls)
    # A fault that ``at`` has planned is left out together with its planning, which moves the numbers of later messages.
    same_past = not settings and all(recorded[place].time >= start - SAME for place in left_out.places)

    cluster = rebuilt(timeline, machine, node, invariants, pace, **settings)
    try:
        playback = Playback(cluster, timeline.recorder, calls)
        playback.changed = not same_past
        if at is None and not settings and not left_out.text:
            events = timeline.recorder.events()
            playback.play_all(start, events if events >= 0 else None)
        elif at is None and not settings:
            playback.play_before(start, _first_after(recorded, left_out))
        else:
            playback.play_before(start)
        _check_past(timeline, cluster, start, same_past, machine, node)
    except BaseException as error:
        if isinstance(error, ReplayDiverged):
            error.add_note("To try changed code with the recorded faults and commands, fork with at=0.")
        forget_known_errors(cluster)
        cluster.close()
        raise
    if not settings:
        forget_known_errors(cluster)
    if seed is not None:
        playback.make("reseed", seed)
    if left_out.random:
        playback.make("skip_random_faults", *left_out.random)
    if left_out.all_random:
        playback.make("stop_random_faults")
    playback.changed |= seed is not None or bool(left_out.text)
    for sentence in _sentences(timeline, calls, start, left_out, seed, settings):
        add_origin(cluster.recorder, sentence)
    return cluster


def _omissions(timeline: Timeline, calls: list[Call], without: Any, at: float | None) -> Omissions:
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


def _first_after(recorded: list[Call], left_out: Omissions) -> Callable[[Call], bool]:
    """Whether a call came after the first call that is left out. The fork stands before the first such call."""
    made_then = [place for place in left_out.places if recorded[place].time >= left_out.first - SAME]
    later = {id(call) for call in recorded[min(made_then, default=0) :]}
    return lambda call: id(call) in later


def _check_past(timeline: Timeline, cluster: Cluster, start: float, same_past: bool, machine: Any, node: Any) -> None:
    """Raise ``ReplayDiverged`` unless this code repeats the recording before ``start``."""
    recording, until = timeline.recorder, start - 2 * SAME
    known = _compared.get(recording, _Compared(None, -math.inf))
    if known.code == cluster.machine and known.until >= until:
        return
    revived(recording.inputs, cluster.machine)  # a later command that cannot be made is refused now
    if same_past:
        _compare_quickly(recording, cluster, until)
    else:
        past = [call for call in calls_of(recording.inputs) if call.time <= until and call.action[0] != "drop"]
        plain = rebuilt(timeline, machine, node, (), math.inf)
        try:
            Playback(plain, recording, past).play_all(max(0.0, until), None)
            _compare_quickly(recording, plain, until)
        finally:
            forget_known_errors(plain)
            plain.close()
    _compared[recording] = _Compared(cluster.machine, until)


def _compare_quickly(recording: Recorder, cluster: Cluster, until: float) -> None:
    if not plainly_equal(recording, cluster.recorder, until):
        compare(recording, cluster, until)


def _sentences(
    timeline: Timeline, calls: list[Call], start: float, left_out: Omissions, seed: int | None, settings: dict[str, Any]
) -> list[str]:
    """What the fork says about itself."""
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
    if any(call.verb in GIVING_UP for call in calls) and not any(map(_has_timeout, calls)):
        sentences.append("This recording lacks the timeouts of its clients: after a change, they wait without a limit.")
    return sentences


def _has_timeout(call: Call) -> bool:
    method = call_of_peer(call.verb, call.arguments[1:])
    return method is not None and "timeout" in method[2]
