"""``storm``: a run with random faults from a seed, checked for safety and recovery.

Everything is drawn before the run begins, as actions with their times. A failing storm writes them as Python.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Final

from groupkit.arguments import check_switch, choice, whole
from groupkit.arguments import seconds as checked_seconds
from groupkit.cluster.actions import do
from groupkit.cluster.as_python import written
from groupkit.cluster.cluster import Cluster
from groupkit.cluster.errors import ChangeFailed, NodeFailed, SafetyViolated, apply_failed
from groupkit.cluster.invariants import checked_invariants, copied_invariants, name_of
from groupkit.cluster.network import run_of
from groupkit.cluster.peer import MOST_PEERS
from groupkit.experiments.explore.outside import Outside
from groupkit.experiments.storm.faults import ALL_KINDS, NODE_FAULTS, RAFT_KINDS, Action
from groupkit.experiments.storm.plan import NodePlan, Plan, draw_node_plan, draw_plan, short_plan, with_repairs
from groupkit.experiments.storm.recovery import (
    answers,
    check_isolation,
    check_recovery,
    checked_text,
    first_violation,
    voters,
)
from groupkit.experiments.storm.replicas import compare_replicas, shared_state
from groupkit.experiments.storm.script import SETTLING, Code, node_code, raft_code
from groupkit.experiments.storm.shrink import smallest_plan
from groupkit.experiments.storm.unchecked import StormWarning, cannot_fail, unanswered
from groupkit.experiments.sweep.runs import error_text
from groupkit.machines import KeyValue
from groupkit.plain import short_repr
from groupkit.printing import silence
from groupkit.raft.host import RaftHost
from groupkit.raft.machine import ApplyError
from groupkit.raft.types import Quorum
from groupkit.runtime.interrupts import in_notebook
from groupkit.runtime.loop import run
from groupkit.runtime.oversights import oversights
from groupkit.sim.disks import with_cause
from groupkit.timeline.sentences import reason_text, sentence

if TYPE_CHECKING:
    from groupkit.raft.config import Rules

LONGEST: Final = 3600  # virtual seconds of faults
LAST_EVENTS: Final = 12
AFTERWARDS: Final = 5  # virtual seconds that invariants are checked after the nodes have settled


@dataclass(frozen=True, repr=False)
class Storm:
    """The result of a storm; true if everything held. ``plan`` is what was done, ``harm`` what went wrong, in words.

    ``print`` shows all of it. Pickling leaves out ``cluster``.
    """

    plan: Plan | NodePlan
    harm: str
    events: tuple[str, ...] = ()
    smallest: Plan | NodePlan | None = None
    isolated: bool = False  # the failure showed only when single peers were isolated after the faults
    unsettled: bool = False  # nothing was violated, but the nodes did not settle after the faults
    stopped: str = ""  # a peer whose state machine raised an error
    cluster: Cluster | None = field(default=None, compare=False, repr=False)
    note: str = field(default="", compare=False)  # what was left out, and why
    compared: tuple[Any, ...] = ()  # the group held, but replicas differ after these commands
    doubt: str = field(default="", compare=False)  # why the run says little, although it held

    if not TYPE_CHECKING:  # or every name would pass for an attribute

        def __getattribute__(self, name):
            oversights.seen(self)
            return object.__getattribute__(self, name)

    def __bool__(self) -> bool:
        return not self.harm

    @property
    def replay_line(self) -> str:
        """The call that repeats this storm."""
        return self.plan.call

    @property
    def cell(self) -> str:
        """A notebook cell that shows the failure, as short as was found; "" if there was none."""
        if self:
            return ""
        return self._code.cell

    @property
    def script(self) -> str:
        """``cell`` for a file: ``python file.py`` shows the failure outside a notebook."""
        return "" if self else self._code.script

    def shrunk(self) -> Storm:
        """The shortest failing storm that was found, run again. It has its own ``harm`` and ``cluster``."""
        with silence():
            return self if self.compared else _run(self.smallest or self.plan)

    @property
    def _code(self) -> Code:
        plan = self.smallest or self.plan
        if isinstance(plan, Plan) and self.compared:
            lines = [f"commands = {written(list(self.compared))}"]
            result = f"compare_replicas({written(plan.machine, 'machine')}, commands).harm"
            return Code(["StateMachine"], [compare_replicas, plan.machine, *self.compared], lines, result)
        if isinstance(plan, Plan):
            return raft_code(plan, self.isolated, self.stopped)
        return node_code(plan, self.unsettled)

    def _checked(self) -> str:
        if isinstance(self.plan, Plan) or self.cluster is None:
            return ""
        return checked_text([name_of(check) for check in self.plan.invariants], *answers(self.cluster))

    def __reduce__(self) -> tuple[Any, ...]:
        fields = self.plan, self.harm, self.events, self.smallest, self.isolated, self.unsettled, self.stopped
        return Storm, fields, {"compared": self.compared, "doubt": self.doubt}

    def __repr__(self) -> str:
        if self:
            return f"<{self.plan}: {self.plan.held}>"
        return f"<{self.harm.splitlines()[0]} (storm {self.plan.seed})>"

    def __str__(self) -> str:
        if self:
            return "\n".join(filter(None, [f"{self.plan}: {self.plan.held}", self._checked(), self.note, self.doubt]))
        last = "".join(f"  {line}\n" for line in self.events)
        last = last and f"the last events:\n{last}"
        code = f"as a cell:\n{self.cell}" if in_notebook() else f"as a script:\n{self.script}"
        return f"{self.plan}\nFAILED: {self.harm}\nagain: {self.replay_line}\n{last}{code}"


def storm(
    seed: int,
    *,
    node: Any = None,
    machine: Any = None,
    peers: Any = None,
    seconds: float | None = None,
    invariants: Iterable[Callable[..., Any]] = (),
    requests: Callable[[Random], Any] | None = None,
    settled: Callable[[Any], Any] | None = None,
    commands: Callable[[Random], Any] | None = None,
    faults: Iterable[str] | None = None,
    quorum: Quorum | str = "members",
    rules: Rules | None = None,
    shrink: bool = True,
) -> Storm:
    """Run a group with random faults and clients. What is not given is drawn from ``seed``: size, timings, all actions.

    ``seconds`` is how long the faults last, in virtual time. ``faults`` names the kinds to draw from, such as
    ``("crash", "partition")``; docs/storms.md lists them. A failing storm is shrunk to a short ``Storm.cell``, unless
    ``shrink=False``. ``invariants`` are functions of the nodes, as for ``Cluster``.

    **A protocol of your own**: ``node`` and ``peers`` (default: 3) as for ``Cluster``. ``requests(random)`` makes a
    client's next value. It fails if an invariant is violated, if a handler raises an exception, or if
    ``settled(nodes)`` does not become true within 60 virtual seconds after the last fault. Without ``seconds``, a
    storm that held is followed by a short one, with faults during the first few messages.

    **A state machine of your own** on groupkit's Raft: ``machine``, and ``commands(random)`` makes the next command.
    All peers must end with equal machines, every acknowledged command must be there once, and ``apply`` must not raise
    an error. Its results must be the same on each peer, also after a restart from a snapshot.

    **groupkit's own Raft** otherwise. Checks under members quorum: the five safety properties; every acknowledged
    command is there once; strong reads are linearizable; after the faults, an isolated follower that comes back does
    not unseat the leader, and an isolated leader steps down. Under bonded quorum: all peers end equal. Under both:
    progress after the faults have ended. In every second storm peers join, and voters change.

    >>> storm(3, peers=3)
    <storm 3: 3 peers, ...: the group held>
    >>> storm(1, rules=Rules().without("one_vote_a_term"), shrink=False)
    <... violated at ... (storm 1)>
    """
    if seconds is not None and checked_seconds(seconds, "seconds") > LONGEST:
        raise ValueError(f"seconds must be at most {LONGEST}, got {seconds!r}; run several seeds instead")
    check_switch(shrink, "shrink")
    checks = tuple(invariants) if isinstance(invariants, Iterable) else invariants
    checked_invariants(checks)
    of_nodes = node is not None or isinstance(peers, Mapping)
    _check_arguments(of_nodes, machine, commands, requests, settled, None if quorum == "members" else quorum, rules)
    kinds = _checked_kinds(faults, of_nodes)
    options = _options(
        machine=machine,
        commands=commands,
        requests=requests,
        settled=settled,
        invariants=list(checks) or None,
        faults=None if faults is None else kinds,
    )
    plan: Plan | NodePlan
    if of_nodes:
        with silence():
            plan = draw_node_plan(seed, peers, node, seconds, kinds, checks, requests, settled)
            found = _with_answers(_result(_run_nodes(replace(plan, options=options), kinds, seconds is None), shrink))
        return _reported(found, node or peers, forgotten=invariants == () and settled is None)
    if peers is not None and not 1 <= whole(peers, "peers") <= MOST_PEERS:
        raise ValueError(f"peers is a count from 1 to {MOST_PEERS}, not {peers!r}")
    quorum = choice(Quorum, quorum).value
    plan = draw_plan(seed, peers=peers, seconds=seconds, quorum=quorum, rules=rules, commands=commands, allowed=kinds)
    plan = replace(plan, machine=machine or KeyValue, invariants=checks, options=options)
    return _reported(_run_raft(plan, shrink), machine)


def _reported(found: Storm, subject: Any, forgotten: bool = False) -> Storm:
    """Warn if it held and says little. ``forgotten``: nothing was given to check."""
    if not found:
        text = f"storm {found.plan.seed} failed: {found.harm.splitlines()[0]}"
        oversights.failed(found, f"{text}. The test did not notice it: write assert storm(...)")
        return found
    texts = [found.doubt, *cannot_fail(found.plan.invariants, subject)]
    if forgotten:
        texts.append("no invariant was checked: give invariants=[...], or invariants=[] to look only for exceptions")
    for text in filter(None, texts):
        warnings.warn(text, StormWarning, stacklevel=3)
    return found


def _with_answers(found: Storm) -> Storm:
    if found and isinstance(found.plan, NodePlan) and found.cluster is not None:
        return replace(found, doubt=unanswered(found.plan, found.cluster, _run))
    return found


def _run_raft(plan: Plan, shrink: bool) -> Storm:
    """The storm, and if it held, the checks of a user's machine."""
    kind = plan.machine.func if isinstance(plan.machine, partial) else plan.machine
    if kind is KeyValue or not isinstance(kind, type):  # a function may make another machine at each call
        return _result(_run(plan), shrink)
    outside = Outside([kind], variables=False)
    found = _result(_run(plan), shrink)
    if not found or found.cluster is None:
        return found
    machine = found.cluster[found.cluster.leader() or "a"].node.machine
    commands = [command for action in plan.actions if action[1] == "submit" for command in action[4]]
    with silence():
        shared = shared_state(outside.changed(), machine, plan.machine)
        harm, compared, warning = compare_replicas(plan.machine, [*commands, plan.last])
    return replace(found, harm=harm, compared=compared, doubt=shared or warning)


def _options(**given: Any) -> str:
    """What was given to ``storm``, as the end of its call."""
    return "".join([f", {name}={written(value, name)}" for name, value in given.items() if value is not None])


def _check_arguments(
    of_nodes: bool, machine: Any, commands: Any, requests: Any, settled: Any, quorum: Any, rules: Any
) -> None:
    """Refuse arguments that do not belong together."""
    of_raft = {"machine": machine, "commands": commands, "quorum": quorum, "rules": rules}
    of_protocols = {"requests": requests, "settled": settled}
    for name, value in (of_raft if of_nodes else of_protocols).items():
        if value is not None:
            other = "groupkit's own Raft: leave it out with node=" if of_nodes else "protocols of your own: give node="
            raise TypeError(f"{name}={short_repr(value)} belongs to {other}")
    for name, value in {"requests": requests, "commands": commands}.items():
        if value is not None and not callable(value):
            raise TypeError(f"{name} takes a function of a random.Random that makes one, not {short_repr(value)}")
    if settled is not None and not callable(settled):
        raise TypeError(f"settled takes a function of the nodes, not {short_repr(settled)}")
    if (machine is None) != (commands is None):
        raise TypeError(
            f"machine={short_repr(machine)} and commands={short_repr(commands)} are given together: commands(random) "
            "makes the next command of the machine"
        )


def _checked_kinds(faults: Any, of_nodes: bool) -> list[str]:
    """The kinds of faults to draw from."""
    if faults is None:
        return [kind for kind in ALL_KINDS if kind in RAFT_KINDS or (of_nodes and kind in NODE_FAULTS)]
    given = [faults] if isinstance(faults, str) else list(faults)
    for kind in given:
        if kind not in ALL_KINDS:
            raise ValueError(f"there is no kind of fault {kind!r}; the kinds are {', '.join(ALL_KINDS)}")
    return [kind for kind in ALL_KINDS if kind in given]


def _run_nodes(plan: NodePlan, kinds: list[str], with_short: bool) -> Storm:
    """The usual storm, or the short one if only that fails."""
    if not with_short:
        return _run(plan)
    outside = Outside([*plan.invariants, plan.settled], variables=True)
    usual = _run(plan)
    if not usual:
        return usual
    if name := outside.changed():  # a second run would be judged by what the first has left there
        why = f"the run has changed {name}: keep what an invariant remembers in an object with __call__"
        return replace(usual, note=f"the short storm was left out, since {why}")
    short = short_plan(plan, kinds)
    found = _run(short)
    later = plan.requests[len(short.requests) :]
    if found.unsettled and later:  # a sound protocol may need the other requests, too
        actions = sorted([*with_repairs(short), *later], key=lambda action: action[0])
        found = _run(replace(short, actions=tuple(actions), length=plan.length))
    return usual if found else found


def _result(found: Storm, shrink: bool) -> Storm:
    if found or not shrink:
        return found
    smallest = smallest_plan(found, _run)
    shrunk = _run(smallest)  # it may fail later than the whole storm
    return replace(found, smallest=smallest, isolated=shrunk.isolated, stopped=shrunk.stopped)


def _run(plan: Plan | NodePlan) -> Storm:
    return run(lambda: _play(plan) if isinstance(plan, Plan) else _play_nodes(plan), seed=plan.seed)


async def _play(plan: Plan) -> Storm:
    cluster = Cluster(
        plan.peers,
        machine=plan.machine,
        seed=plan.seed,
        quorum=plan.quorum,
        rules=plan.rules,
        latency=plan.latency,
        config=plan.config,
        strict=True,  # end at the first violation: a broken group may send messages without end
        invariants=copied_invariants(plan.invariants),
    )
    harm, isolated = "", False
    try:
        await _act(cluster, plan.actions)
        harm = first_violation(cluster) or await check_recovery(cluster, plan)
        if not harm and cluster.quorum is Quorum.MEMBERS and len(voters(cluster)) > 2:
            isolated = True  # also if it ends with a violation
            harm = await check_isolation(cluster, plan)
            isolated = bool(harm)
    except SafetyViolated as error:
        harm = str(error.violation)
    except Exception as error:  # anything unforeseen is a finding
        ended = cluster.view(wires=False)["ended"]  # by an exception inside an event
        harm = f"an event raised {short_repr(error)}" if ended else error_text(error)
    stopped, why = _stopped_machine(cluster)
    if stopped and not cluster.violations:  # other failures follow from it
        harm, isolated = why, False
    run_of(cluster).pump.forget_interrupts()
    harm = _with_lost_writes(cluster, harm)
    return Storm(plan, harm, _last_events(cluster, harm), isolated=isolated, stopped=stopped, cluster=cluster)


async def _play_nodes(plan: NodePlan) -> Storm:
    """Exceptions of invariants and of ``settled`` are mistakes in these, so they are raised."""
    cluster = Cluster(
        plan.peers,
        node=plan.node,
        seed=plan.seed,
        latency=plan.latency,
        strict=True,
        invariants=copied_invariants(plan.invariants),
    )
    harm, unsettled = "", False
    try:
        await _act(cluster, with_repairs(plan))
        if not cluster.violations and plan.settled is not None:
            await cluster.when().holds(plan.settled, timeout=SETTLING)
        if not cluster.violations:
            await cluster.clock.advance(AFTERWARDS)
        harm = first_violation(cluster)
        if not harm and (pending := run_of(cluster).pump.pending_error) is not None:
            raise pending
    except SafetyViolated as error:
        harm = str(error.violation)
    except NodeFailed as error:
        harm = str(error)
    except TimeoutError:
        name, unsettled = written(plan.settled, "settled"), True
        harm = f"{name} did not become true within {SETTLING} virtual seconds after the last fault"
    run_of(cluster).pump.forget_interrupts()
    harm = _with_lost_writes(cluster, harm)
    return Storm(plan, harm, _last_events(cluster, harm), unsettled=unsettled, cluster=cluster)


async def _act(cluster: Cluster, actions: Iterable[Action]) -> None:
    """Do what a plan says, up to the first violation."""
    for time, *action in actions:
        if time > cluster.clock.now:
            await cluster.clock.advance(time - cluster.clock.now)
        if _stopped_machine(cluster)[0]:
            break
        with suppress(ChangeFailed):  # a change of the voters that is not possible
            do(cluster, *action)
        if cluster.violations:
            break


def _stopped_machine(cluster: Cluster) -> tuple[str, str]:
    """A peer whose state machine raised an error, and what happened; "" if there is none."""
    for process in run_of(cluster).world.processes.values():
        for host in process.hosts.values():
            if isinstance(host, RaftHost) and isinstance(host.failed, ApplyError):
                return str(host.id), str(apply_failed(host, host.failed))
    return "", ""


def _with_lost_writes(cluster: Cluster, harm: str) -> str:
    """Other failures name lost writes as violations do."""
    if not harm or cluster.violations:
        return harm
    return reason_text(with_cause(run_of(cluster).world, ("invariant", harm)))


def _last_events(cluster: Cluster, harm: str) -> tuple[str, ...]:
    """What happened last; if a machine raised an error, up to that."""
    rows = cluster.recorder.rows if harm else []
    end = next((place for place, row in enumerate(rows, 1) if row[1] == "fault" and "machine_raised" in str(row)), None)
    return tuple(f"{row[0]:10.4f} s  {sentence(row).splitlines()[0]}" for row in rows[:end][-LAST_EVENTS:])
