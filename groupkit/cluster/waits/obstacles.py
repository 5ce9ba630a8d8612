"""Why nothing happens while the group is as it is, such as "3 of 5 peers are down: ...". For waits, and for displays.

Each function returns the reason as text, or "" if there is none. What is not certain is no reason.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from groupkit.raft.host import RaftHost
from groupkit.raft.protocol import LEADER
from groupkit.timeline.sentences import counted

if TYPE_CHECKING:
    from groupkit.cluster.network import Network
    from groupkit.sim.process import Process

NO_LEADER = "no leader can be elected"
NO_COMMIT = "no command can be committed"
NO_ANSWER = "no strong query can be answered"
NOT_YET_FOLLOWED = "elected, but not yet followed by a majority"


# -- for displays


def why_no_progress(network: Network) -> str:
    """Why a Raft group can elect no leader, or why a leader can commit nothing, and how many writes wait for that.

    It is "" while there is no such obstacle, after the end of the simulation, and for protocols of users' own."""
    from groupkit.cluster.network import run_of  # it needs this module

    groups: dict[str, list[RaftHost]] = {}
    for process in run_of(network).world.processes.values():
        for group, host in process.hosts.items():
            if isinstance(host, RaftHost):
                groups.setdefault(group, []).append(host)
    return next(filter(None, map(_no_progress, groups.values())), "")


def not_yet_followed(network: Network) -> str:
    """``"d is elected, but not yet followed by a majority"`` while ``cluster.leader()`` is None for that reason."""
    from groupkit.cluster.network import run_of  # it needs this module

    changes = run_of(network).changes
    elected = None if changes is None else changes.elected()
    return "" if elected is None else f"{elected} is {NOT_YET_FOLLOWED}"


def _no_progress(hosts: Sequence[RaftHost]) -> str:
    leaders = [host for host in hosts if host.awake and host.node.role == LEADER and not _can_lead(host, hosts)]
    if not leaders:
        why = no_majority(hosts, NO_LEADER)
        return why and why + _waiting_writes(hosts)
    leader = max(leaders, key=lambda host: host.node.term)
    if why := no_majority(hosts, NO_COMMIT):
        return f"{leader.id} leads without a majority; {why}{_waiting_writes(hosts)}"
    outcome = "it can commit no command"  # the others can elect a leader, or have one
    why = _missing_voters(leader, hosts, outcome) or _cut(hosts, outcome)
    followers = [host for host in hosts if host.node.leader == leader.id]
    return f"{leader.id} leads without a majority; {why}{_waiting_writes(followers)}"


def _waiting_writes(hosts: Sequence[RaftHost]) -> str:
    """How many commands of the clients of these peers have no outcome yet, after a semicolon; "" if none."""
    queues = [queue for host in hosts for queue in (host.requests.pending, host.requests.waiting, host.requests.astray)]
    count = sum(len(submission.commands) for queue in queues for submission in queue)
    if not count:
        return ""
    return f"; {counted(count, 'write', ',')} {'waits' if count == 1 else 'wait'}"


# -- for waits


def of_group(hosts: Sequence[RaftHost], outcome: str) -> str:
    """Why nothing that futures wait for will happen in a Raft group.

    ``outcome``: what is not possible without a majority, such as ``NO_LEADER``; "" if no majority is needed."""
    return (no_majority(hosts, outcome) if outcome else "") or settled(hosts)


def of_peer(host: RaftHost, hosts: Sequence[RaftHost], outcome: str) -> str:
    """The same for what one peer of the group waits for."""
    if not host.awake:
        return stopped(host.process)
    able = [other for other in hosts if _can_lead(other, hosts)] if outcome else []
    if able and host not in able and all(host.world.link(other.id, host.id).cut for other in able):
        return f"{host.id} is cut off from the majority: it can follow no leader until the links are healed"
    return of_group(hosts, outcome)


def stopped(process: Process) -> str:
    """Why nothing happens on this peer."""
    name = process.id
    if not process.alive:
        return f"{name} is down: nothing happens on it until cluster.restart({name!r})"
    return f"{name} is frozen: nothing happens on it until cluster.thaw({name!r})" if process.frozen else ""


def all_stopped(processes: Iterable[Process]) -> str:
    """Why nothing happens in a cluster, whatever its protocol is."""
    return _missing(list(processes), 1, "peers", "nothing can happen")


def no_majority(hosts: Sequence[RaftHost], outcome: str) -> str:
    """Why no peer of a Raft group can get a majority."""
    if not hosts or any(_can_lead(host, hosts) for host in hosts):
        return ""
    witness = next((host for host in hosts if host.awake), hosts[0])
    if witness.node.config.bonded:
        return _missing([host.process for host in hosts], 1, "peers", outcome)
    return _missing_voters(witness, hosts, outcome) or f"no peer reaches a majority, since {_cut(hosts, outcome)}"


def _cut(hosts: Sequence[RaftHost], outcome: str) -> str:
    """Cut links prevent a majority. Peers that do not run may be a part of the reason."""
    stopped = sum(not host.awake for host in hosts)
    if not stopped:
        return f"links are cut: {outcome} until some of them are healed"
    who = f"{stopped} of {len(hosts)} peers {'does' if stopped == 1 else 'do'} not run"
    return f"links are cut and {who}: {outcome} until links are healed or peers return"


def split(hosts: Sequence[RaftHost]) -> str:
    """Why the peers cannot converge: there are several sides of two or more, and no message passes between them."""
    sides: list[list[RaftHost]] = []
    for host in [host for host in hosts if host.awake]:
        near = [side for side in sides if any(_passes(host, other) or _passes(other, host) for other in side)]
        sides = [*(side for side in sides if side not in near), [host, *(other for side in near for other in side)]]
    names = sorted(" ".join(sorted(host.id for host in side)) for side in sides if len(side) > 1)
    if len(names) < 2:
        return ""
    return f"the network is split ({' | '.join(names)}): its sides cannot agree until the links are healed"


def _passes(source: RaftHost, destination: RaftHost) -> bool:
    return source.world.link(source.id, destination.id).cut is None


def _missing_voters(witness: RaftHost, hosts: Sequence[RaftHost], outcome: str) -> str:
    """Which of the voters that ``witness`` knows do not run, if the others are no majority."""
    for voters in filter(None, (witness.node.voters, witness.node.before)):
        members = [host.process for host in hosts if host.id in voters]
        needed = len(voters) // 2 + 1
        if len(members) < needed:
            absent = ", ".join(sorted(set(voters).difference(host.id for host in hosts)))
            return f"the group lacks {len(voters) - len(members)} of its {len(voters)} voters ({absent}): {outcome}"
        if text := _missing(members, needed, "peers" if len(voters) == len(hosts) else "voters", outcome):
            return text
    return ""


def lost_majority(host: RaftHost) -> str:
    """For the error of a call at a running peer: why its group has no majority, after a semicolon; or ""."""
    hosts: list[Any] = [one.hosts[host.group] for one in host.world.processes.values() if host.group in one.hosts]
    why = no_majority(hosts, NO_COMMIT) if host.awake else ""
    voters = " and ".join([" ".join(names) for names in (host.node.before, host.node.voters) if names])
    return f"; the majority of the voters {voters} is lost ({why})" if why and voters else ""


def _can_lead(host: RaftHost, hosts: Sequence[RaftHost]) -> bool:
    """Whether ``host`` could get a majority of the votes, if its log allows it."""
    node = host.node
    if not host.awake or node.passive:
        return False
    reached = {host.id}
    for other in hosts:
        if other is host or not other.awake or other.node.passive:
            continue
        if host.world.joined(host.id, other.id):
            reached.add(other.id)
    return all(2 * len(reached.intersection(voters)) > len(voters) for voters in (node.voters, node.before) if voters)


def _missing(processes: Sequence[Process], needed: int, who: str, outcome: str) -> str:
    """Which of these processes do not run, if fewer than ``needed`` do."""
    down = [process for process in processes if not process.alive]
    frozen = [process for process in processes if process.frozen]
    missing = needed - (len(processes) - len(down) - len(frozen))
    if missing <= 0:
        return ""
    count = len(processes)
    both = [(len(down), "down"), (len(frozen), "frozen")]
    state = " and ".join([f"{number} {'is' if number == 1 else 'are'} {what}" for number, what in both if number])
    state = state.replace(" ", f" of {count} {who} ", 1)
    back = "restart" if not frozen else "thaw" if not down else "return"
    if count == 1:
        return f"{processes[0].id} is {'frozen' if frozen else 'down'}: {outcome} until it {back}s"
    return f"{state}: {outcome} until {f'one of them {back}s' if missing == 1 else f'{missing} of them {back}'}"


def settled(hosts: Sequence[RaftHost]) -> str:
    """Why a healthy Raft group does not change: its leader is followed, and there is nothing left to commit."""
    running = [host for host in hosts if host.awake]
    leader = next((host for host in running if host.node.role == LEADER), None)
    if leader is None or leader.world.rules or not all(_follows(host, leader) for host in running):
        return ""
    if leader.world.alarms:  # a task that sleeps may write later
        return ""
    return (
        f"{leader.id} leads, all running peers follow it, and no command is under way: only a command or a fault "
        "changes that"
    )


def _follows(host: RaftHost, leader: RaftHost) -> bool:
    """Whether ``host`` will follow ``leader`` for ever, with the same log."""
    requests, node, log = host.requests, host.node, leader.node.log
    if (
        requests.pending
        or requests.waiting
        or requests.astray
        or requests.reads
        or requests.admin
        or host.replica.applied != log.last
    ):
        return False
    if not host.running:  # it waits for its disk
        return False
    if host is leader:
        return not (node.asked or node.before or node.transfer)
    links: list[Any] = [host.world.link(*ends) for ends in ((host.id, leader.id), (leader.id, host.id))]
    slowest = max(leader.heartbeat_range) / leader.process.rate + sum(link.low + link.span for link in links)
    return (
        (node.leader, node.term, node.log.last) == (leader.id, leader.node.term, log.last)
        and not any(link.faulty for link in links)
        and slowest < host.spec.config.election_timeout / max(host.process.rate, leader.process.rate)
    )
