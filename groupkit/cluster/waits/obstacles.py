"""Explains why a group makes no progress, such as "3 of 5 peers are down: no leader can be elected until ...".

Waits that cannot end, failed commands and displays show these texts. Each function returns its reason, or "" if it
finds none. It gives only reasons that are certain, since a script fails on them.

The argument ``outcome`` is the part of the text that says what cannot happen, such as ``NO_LEADER``.

A *host* runs the Raft node of one peer. It is ``awake`` if it runs or only waits for its disk. During a joint change,
``node.before`` has the old voters; otherwise it is empty. With *bonded* quorum there are no fixed voters: a peer needs
a majority of the peers that it has a connection (a *bond*) with.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from groupkit.raft.host import RaftHost
from groupkit.raft.protocol import LEADER
from groupkit.sim.places import latencies_text
from groupkit.timeline.schema import rows_of_kind
from groupkit.timeline.sentences import counted

if TYPE_CHECKING:
    from groupkit.cluster.network import Network
    from groupkit.sim.process import Process

NO_LEADER = "no leader can be elected"
NO_COMMIT = "no command can be committed"
NO_ANSWER = "no strong query can be answered"
NOT_YET_FOLLOWED = "elected, but not yet followed by a majority"
MOST_NAMES = 4  # more peers are counted, so that a sentence fits above the ring


# -- for displays


def why_no_progress(network: Network) -> str:
    """Returns the reason why a Raft group can elect no leader or commit nothing, and how many writes wait.

    It is "" if there is no such obstacle, after the end of the simulation, and for users' protocols.
    """
    return next(filter(None, map(_no_progress, _raft_groups(network))), "")


def why_no_leader(network: Network) -> str:
    """Returns the reason why a Raft group can elect no leader; "" if it can, or if a peer still leads."""
    reasons = (_no_election(hosts) for hosts in _raft_groups(network) if not _lone_leaders(hosts))
    return next(filter(None, reasons), "")


def who_is_cut_off(network: Network) -> str:
    """Returns which running peers of a Raft group are on the small side of a partition, or "".

    The group may make progress all the same, but a client of these peers does not.
    """
    return next(filter(None, map(_cut_off, _raft_groups(network))), "")


def _raft_groups(network: Network) -> Iterable[list[RaftHost]]:
    from groupkit.cluster.network import run_of  # here, since it imports this module

    groups: dict[str, list[RaftHost]] = {}
    for process in run_of(network).world.processes.values():
        for group, host in process.hosts.items():
            if isinstance(host, RaftHost):
                groups.setdefault(group, []).append(host)
    return groups.values()


def _no_progress(hosts: Sequence[RaftHost]) -> str:
    """Returns the text of ``why_no_progress`` for one group."""
    lone_leaders = _lone_leaders(hosts)
    if not lone_leaders:
        why = _no_election(hosts)
        return why and why + _waiting_writes(hosts)
    leader = max(lone_leaders, key=lambda host: host.node.term)
    if why := no_majority(hosts, NO_COMMIT):
        return f"{leader.id} leads without a majority; {why}{_waiting_writes(hosts)}"
    outcome = "it can commit no command"  # the others can elect a leader, or have one
    if leader.node.config.bonded:
        why = f"{outcome} until it loses its bonds with the peers that do not follow it"
    elif can_lead(leader, hosts):  # it reaches a majority, so ``has_majority`` has failed only on the terms
        why = f"other peers are in a later term: {outcome}"
    else:
        why = _missing_voters(leader, hosts, outcome) or _links_cut(hosts, outcome)
    followers = [host for host in hosts if host.node.leader == leader.id]
    return f"{leader.id} leads without a majority; {why}{_waiting_writes(followers)}"


def _lone_leaders(hosts: Sequence[RaftHost]) -> list[RaftHost]:
    """Returns the peers that lead without a majority."""
    leaders = [host for host in hosts if host.awake and host.node.role == LEADER]
    return [host for host in leaders if not has_majority(host, hosts)]


def _no_election(hosts: Sequence[RaftHost]) -> str:
    """Returns the reason why no peer of a group can win an election, or ""."""
    return no_majority(hosts, NO_LEADER) or slow_links(hosts, NO_LEADER)


def _cut_off(hosts: Sequence[RaftHost]) -> str:
    """Returns the text of ``who_is_cut_off`` for one group. Under bonded quorum each side goes on alone."""
    sides = _sides(hosts)
    if len(sides) < 2 or any(host.node.config.bonded for host in hosts):
        return ""
    small = [side for side in sides if not any(can_lead(host, hosts) for host in side)]
    if len(small) in (0, len(sides)):  # no side is cut off, or there is no majority to be cut off from
        return ""
    names = sorted(host.id for side in small for host in side)
    who = ", ".join(names) if len(names) <= MOST_NAMES else f"{len(names)} peers"
    verb = "is" if len(names) == 1 else "are"
    return f"{who} {verb} cut off from the majority: writes there wait or fail until the links are healed"


def has_majority(leader: RaftHost, hosts: Sequence[RaftHost]) -> bool:
    """Whether a leader reaches a majority that is in no later term. Under bonded quorum, its bonded peers count."""
    node = leader.node
    willing = [host for host in hosts if host.node.term <= node.term]
    if not node.config.bonded:
        return can_lead(leader, willing)
    voters = {leader.id, *filter(node.votes, node.peers)}
    return 2 * len(_reached(leader, willing) & voters) > len(voters)


def _waiting_writes(hosts: Sequence[RaftHost]) -> str:
    """Returns "; 2 writes wait" for the commands at these peers that have no outcome yet, or ""."""
    queues = [queue for host in hosts for queue in (host.requests.pending, host.requests.waiting, host.requests.astray)]
    count = sum(len(submission.commands) for queue in queues for submission in queue)
    if not count:
        return ""
    return f"; {counted(count, 'write', ',')} {'waits' if count == 1 else 'wait'}"


# -- for waits


def for_group(hosts: Sequence[RaftHost], outcome: str) -> str:
    """Returns the reason why a wait for a Raft group cannot end, if that is a lost majority; otherwise "".

    ``outcome`` says what is impossible without a majority. It is "" for a wait that needs no majority.
    """
    if not outcome:
        return ""
    return no_majority(hosts, outcome) or (slow_links(hosts, outcome) if _never_had_a_leader(hosts) else "")


def slow_links(hosts: Sequence[RaftHost], outcome: str) -> str:
    """Returns the reason why no election can be won: the votes of a majority take longer than its timeout. Or ""."""
    running = [host for host in hosts if host.awake]
    if len(running) < 2 or any(host.node.role == LEADER or host.node.config.bonded for host in running):
        return ""
    for host in running:
        config, factor = host.spec.config, host.replica.machine.leadership.factor
        longest = (config.election_timeout + config.election_timeout_jitter) * factor / host.process.rate
        near = [other for other in running if other is host or _least_round_trip(host, other) <= longest]
        if host.process.write_time or can_lead(host, near):  # a slow disk delays the timer, too
            return ""
    if no_majority(hosts, outcome):  # then quicker links would not help
        return ""
    timeout = running[0].spec.config.election_timeout
    return (
        f"votes take longer than the election timeout of {timeout:g} s, so {outcome}: "
        f"{latencies_text(running[0].world)}"
    )


def _least_round_trip(a: RaftHost, b: RaftHost) -> float:
    return a.world.peek_link(a.id, b.id).low + a.world.peek_link(b.id, a.id).low


def _never_had_a_leader(hosts: Sequence[RaftHost]) -> bool:
    """Whether the links are as they were built, and the logs empty. Else a former leader's messages may still come."""
    if not hosts or any(host.node.log.last for host in hosts):
        return False
    return not rows_of_kind(hosts[0].world.history, "fault")


def for_peer(host: RaftHost, hosts: Sequence[RaftHost], outcome: str) -> str:
    """Returns the reason why a wait at one peer cannot end. ``hosts`` is its group; see ``for_group``."""
    if not host.awake:
        return peer_stopped(host.process)
    electable = [other for other in hosts if can_lead(other, hosts)] if outcome else []
    # The group can elect a leader, but not this peer, and the link from each possible leader to this peer is cut.
    if electable and host not in electable and all(host.world.peek_link(other.id, host.id).cut for other in electable):
        return f"{host.id} is cut off from the majority: it can follow no leader until the links are healed"
    return for_group(hosts, outcome)


def peer_stopped(process: Process) -> str:
    """Returns the reason why nothing happens on a peer that is down or frozen, or "" if it runs."""
    name = process.id
    if not process.alive:
        return f"{name} is down: nothing happens on it until cluster.restart({name!r})"
    return f"{name} is frozen: nothing happens on it until cluster.thaw({name!r})" if process.frozen else ""


def all_stopped(processes: Iterable[Process]) -> str:
    """Returns the reason why nothing happens if no peer runs, or "". This holds for any protocol."""
    return _too_few_running(list(processes), 1, "peers", "nothing can happen")


def no_majority(hosts: Sequence[RaftHost], outcome: str) -> str:
    """Returns the reason why no peer of a Raft group can get a majority, or "" if one can."""
    if not hosts or any(can_lead(host, hosts) for host in hosts):
        return ""
    witness = next((host for host in hosts if host.awake), hosts[0])
    if witness.node.config.bonded:  # one running peer is enough, since it can go on alone
        return _too_few_running([host.process for host in hosts], 1, "peers", outcome)
    return _missing_voters(witness, hosts, outcome) or f"no peer reaches a majority, since {_links_cut(hosts, outcome)}"


def _links_cut(hosts: Sequence[RaftHost], outcome: str) -> str:
    """Returns the reason for a lost majority where links are cut. It also counts the peers that do not run."""
    stopped = sum(not host.awake for host in hosts)
    if not stopped:
        return f"links are cut: {outcome} until some of them are healed"
    who = f"{stopped} of {len(hosts)} peers {'does' if stopped == 1 else 'do'} not run"
    return f"links are cut and {who}: {outcome} until links are healed or peers return"


def network_split(hosts: Sequence[RaftHost]) -> str:
    """Returns the reason why the peers cannot converge: no message passes between sides of two or more peers."""
    names = sorted(" ".join(sorted(host.id for host in side)) for side in _sides(hosts) if len(side) > 1)
    if len(names) < 2:
        return ""
    return f"the network is split ({' | '.join(names)}): its sides cannot agree until the links are healed"


def side_of(host: RaftHost, hosts: Sequence[RaftHost]) -> list[RaftHost]:
    """Returns the running peers that can affect ``host``, itself included; none if it does not run."""
    return next((side for side in _sides(hosts) if host in side), [])


def _sides(hosts: Sequence[RaftHost]) -> list[list[RaftHost]]:
    """Returns the running peers in lists between which no message passes."""
    sides: list[list[RaftHost]] = []
    for host in hosts:
        if not host.awake:
            continue
        # This peer merges all sides that it has a link with.
        linked = [side for side in sides if any(_passes(host, other) or _passes(other, host) for other in side)]
        sides = [side for side in sides if side not in linked]
        sides.append([host, *(other for side in linked for other in side)])
    return sides


def _passes(source: RaftHost, destination: RaftHost) -> bool:
    return source.world.peek_link(source.id, destination.id).cut is None


def _missing_voters(witness: RaftHost, hosts: Sequence[RaftHost], outcome: str) -> str:
    """Returns the reason why too few of the voters that ``witness`` knows are running, or "".

    During a joint change, both the new and the old voters need a majority.
    """
    for voters in filter(None, (witness.node.voters, witness.node.before)):
        members = [host.process for host in hosts if host.id in voters]
        needed = len(voters) // 2 + 1
        if len(members) < needed:
            absent = ", ".join(sorted(set(voters).difference(host.id for host in hosts)))
            return f"the group lacks {len(voters) - len(members)} of its {len(voters)} voters ({absent}): {outcome}"
        if text := _too_few_running(members, needed, "peers" if len(voters) == len(hosts) else "voters", outcome):
            return text
    return ""


def lost_majority(host: RaftHost) -> str:
    """Returns the end of the error of a request at a running peer, if its group has no majority; otherwise ""."""
    processes = host.world.processes.values()
    hosts: list[Any] = [process.hosts[host.group] for process in processes if host.group in process.hosts]
    voters = " and ".join([" ".join(names) for names in (host.node.before, host.node.voters) if names])
    if not (voters and host.awake and no_majority(hosts, NO_COMMIT)):
        slow = slow_links(hosts, NO_LEADER)
        return slow and f"; {slow}"
    outcome = f"the majority of the voters {voters} is lost"
    return f"; {_missing_voters(host, hosts, outcome) or _links_cut(hosts, outcome)}"


def can_lead(host: RaftHost, hosts: Sequence[RaftHost]) -> bool:
    """Whether ``host`` could get a majority of the votes, if its log allows it."""
    reached, sets = _reached(host, hosts), filter(None, (host.node.voters, host.node.before))
    return bool(reached) and all(2 * len(reached.intersection(voters)) > len(voters) for voters in sets)


def _reached(host: RaftHost, hosts: Sequence[RaftHost]) -> set[str]:
    """Returns the peers that could give ``host`` their vote, itself included; none if it cannot be elected."""
    if not host.awake or host.node.passive:  # ``passive``: an observer, which neither votes nor leads
        return set()
    able = [other.id for other in hosts if other is not host and other.awake and not other.node.passive]
    return {host.id, *(name for name in able if host.world.joined(host.id, name))}


def _too_few_running(processes: Sequence[Process], needed: int, noun: str, outcome: str) -> str:
    """Returns how many ``processes`` are down or frozen if fewer than ``needed`` run, or else ""."""
    count = len(processes)
    down = sum(not process.alive for process in processes)
    frozen = sum(process.frozen for process in processes)
    missing = needed - (count - down - frozen)
    if missing <= 0:
        return ""
    if not frozen:
        repair = "restart"
    elif not down:
        repair = "thaw"
    else:
        repair = "return"
    if count == 1:
        return f"{processes[0].id} is {'frozen' if frozen else 'down'}: {outcome} until it {repair}s"
    numbers = [(down, "down"), (frozen, "frozen")]
    states = " and ".join([f"{number} {'is' if number == 1 else 'are'} {state}" for number, state in numbers if number])
    states = states.replace(" ", f" of {count} {noun} ", 1)  # "2 of 5 peers are down and 1 is frozen"
    until = f"one of them {repair}s" if missing == 1 else f"{missing} of them {repair}"
    return f"{states}: {outcome} until {until}"


def settled(hosts: Sequence[RaftHost]) -> str:
    """Returns the reason why a healthy Raft group does not change: all follow its leader, and all is committed."""
    leader = steady_leader(hosts)
    if leader is None or not all(_is_idle(host, leader) for host in hosts if host.awake):
        return ""
    return (
        f"{leader.id} leads, all running peers follow it, and no command is under way: only a command or a fault "
        "changes that"
    )


def steady_leader(hosts: Sequence[RaftHost]) -> RaftHost | None:
    """Returns the leader that all running peers will follow until the next fault, or None."""
    running = [host for host in hosts if host.awake]
    leader = next((host for host in running if host.node.role == LEADER), None)
    # A rule of ``cluster.drop`` may drop heartbeats. An alarm may wake a sleeping task, which then causes a fault.
    if leader is None or leader.world.rules or leader.world.alarms:
        return None
    return leader if all(_keeps_following(host, leader) for host in running) else None


def _is_idle(host: RaftHost, leader: RaftHost) -> bool:
    """Whether ``host`` has applied the whole log of ``leader``, and has no request."""
    requests, log = host.requests, leader.node.log
    has_requests = requests.pending or requests.waiting or requests.astray or requests.reads or requests.admin
    return not has_requests and host.replica.applied == host.node.log.last == log.last


def _keeps_following(host: RaftHost, leader: RaftHost) -> bool:
    """Whether ``host`` follows ``leader``, and gets its heartbeats in time."""
    node = host.node
    if not host.running:  # it waits for its disk
        return False
    if host is leader:  # it may step down after a change of the voters (queued or joint), or a leadership transfer
        return not (node.asked or node.before or node.transfer)
    links: list[Any] = [host.world.peek_link(*ends) for ends in ((host.id, leader.id), (leader.id, host.id))]
    # The longest time from one heartbeat until the answer to the next one. ``rate`` is the speed of a peer's clock,
    # and ``low + span`` the highest latency of a link. The election timeout must outlast it on the faster clock.
    longest_pause = max(leader.heartbeat_timer.pause_range) / leader.process.rate
    slowest = longest_pause + sum(link.low + link.span for link in links)
    return (
        (node.leader, node.term) == (leader.id, leader.node.term)
        and not any(link.faulty for link in links)
        and slowest < host.spec.config.election_timeout / max(host.process.rate, leader.process.rate)
    )
