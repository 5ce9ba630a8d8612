"""Scripted tests of a student's Raft. Each exposes a common bug in a few steps; see also ``generated_runs.py``.

Most of these *runs* (test functions) only inject faults and send requests. They fail because a property in
``properties.py`` is violated, or because a step such as ``write`` makes no progress. The student is then shown the
run's docstring.

The ``run`` argument provides the steps, which are defined in ``steps.py`` and ``../directed.py``. The following steps
control the order of events:

- ``only_clock("a")`` stops the timers of all other servers, and ``only_clock()`` stops all timers. Messages are still
  handled.
- ``campaign("a")`` turns server a into a candidate, and ``elect("a")`` makes it the leader. Both leave the other
  clocks stopped.
- ``write`` waits until a new command is committed, whereas ``ask`` only sends commands.
- ``hops(2)`` waits for two message delays. ``run.timeout`` is an estimate of the solution's longest election timeout.
- ``hold(sender, until=late)`` delays the sender's messages that are in flight, and ``lose`` drops those that are not
  held. ``skip_to(late)`` stops all clocks, and waits until the held messages are about to arrive.
"""

from __future__ import annotations

from math import inf
from random import Random
from typing import Any, Final

from groupkit.cluster.cluster import Cluster
from groupkit.cluster.errors import CommandError, OutcomeUnknown, Refused
from groupkit.exercises.builtin.raft.properties import names_of
from groupkit.exercises.builtin.raft.small_states import saves_own_state
from groupkit.exercises.builtin.raft.steps import Servers
from groupkit.exercises.limit import MAX_EVENTS
from groupkit.exercises.small_cases import LAST_SHARED_NUMBER
from groupkit.exercises.trial import TIME_LIMIT, Mistake, NotReached
from groupkit.internal.arguments import is_number
from groupkit.textbook import Raft

# -- the runs: elections


async def calm(run: Servers) -> None:
    """Five servers without faults. Clients send commands one after another and at the same time. All servers must
    commit them, and all clients must be answered."""
    cluster = run.start(5)
    for _ in range(3):
        index = await run.write()
    leader = await run.leader()
    run.ask(leader, 5)
    await run.all_have(index + 5)
    await run.wait(1.0)
    waiting = [operation.input for operation in cluster.history() if operation.ret is None]
    if waiting and cluster[leader].node.role == "leader":
        raise Mistake(f"{leader} did not answer the client of command {waiting[0]}, though it is committed")


async def stable(run: Servers) -> None:
    """Five servers without faults for many election timeouts."""
    cluster = run.start(5)
    await run.all_have(await run.write())
    before = max(peer.node.term for peer in cluster)
    seconds = round(max(5.0, 6 * run.timeout))
    await run.wait(seconds)
    now = max(peer.node.term for peer in cluster)
    if now > before + 1:
        raise Mistake(f"elections went on while the leader was up: term {before} became term {now} within {seconds} s")


async def two_candidates(run: Servers) -> None:
    """a and b cannot reach each other. Both become candidates in the same term, and c receives both requests."""
    cluster = run.start()
    cluster.cut("a", "b")
    for name in "ab":  # avoids stopping clocks, which would appear as extra faults in lesson 11's diagram
        await run.wait(0.004)
        cluster.timeout_now(name)
    await run.heartbeat()
    cluster.heal()
    await run.write()


async def repeated_requests(run: Servers) -> None:
    """a and b cannot reach each other. Both become candidates in the same term, and c receives both requests twice."""
    cluster = run.start()
    run.set_links(duplicate=1.0)
    await _both_ask_c(run, cluster)


async def loser(run: Servers) -> None:
    """a and b are candidates in the same term, and one of them wins. Then all servers can reach each other."""
    cluster = run.start()
    await _both_ask_c(run, cluster)
    cluster.heal()
    run.start_clocks(*cluster)
    await run.all_have(await run.write())

    def followed(nodes: Any) -> bool:
        leaders = [node.id for node in nodes if node.role == "leader"]
        return all(node.id in leaders or (node.role == "follower" and node.leader in leaders) for node in nodes)

    if not await run.until(followed, within=max(2.0, run.timeout)):
        seen = [f"{peer.id} has role {peer.node.role!r} and leader {peer.node.leader!r}" for peer in cluster]
        raise Mistake(f"a server that gets entries from the leader must follow it, but {', '.join(seen)}")
    leader = await run.leader()
    await _check_refusal(run, run.others(leader)[0], leader)


async def loser_times_out(run: Servers) -> None:
    """a and b are candidates in the same term, and one of them wins. The other hears from this leader long before its
    own election timer expires."""
    cluster = run.start()
    await _both_ask_c(run, cluster)
    await run.reach("a or b wins the election", lambda nodes: "leader" in (nodes["a"].role, nodes["b"].role), within=1)
    winner = await run.leader()
    rival, term = "b" if winner == "a" else "a", cluster[winner].node.term
    cluster.heal()
    run.only_clock(winner)
    await run.wait(2 * run.timeout)
    if cluster[rival].node.role != "candidate":
        return

    # The role alone proves nothing, because a correct solution may handle messages from a timer, which is stopped.
    run.start_clocks(*cluster)
    await run.until(lambda nodes: nodes[rival].term > term or _follows(nodes[rival], winner), within=6 * run.timeout)
    node = cluster[rival].node
    if node.role == "candidate" and node.term > term:
        raise Mistake(
            f"{rival} stayed a candidate although {winner} was the leader of its term {term}, and then began term "
            f"{node.term}, which deposes {winner}: a candidate that hears from the leader of its term must follow it"
        )


def _follows(node: Any, leader: str) -> bool:
    return bool(node.role == "follower" and node.leader == leader)


async def _both_ask_c(run: Servers, cluster: Cluster) -> None:
    """Makes a and b candidates in the same term, and delivers both vote requests to c at about the same time."""
    cluster.cut("a", "b")
    late = run.later()
    for name in "ab":
        await run.campaign(name)
        run.hold(name, until=late)
    run.same_term("a", "b")
    await run.skip_to(late)
    await run.hops(3)


async def short_log(run: Servers) -> None:
    """One server was cut off while the others committed a command. Then the leader crashes, and it is back."""
    run.start()
    await _short_log(run, await run.settled_leader())


async def tenth_entry(run: Servers) -> None:
    """All logs have 9 entries. One server is cut off while the others commit entry 10. Then the leader crashes, and it
    is back. Compared as text, 10 is less than 9."""
    run.start()
    index = 0
    while index < 9:
        index = await run.write()
    await run.all_have(index)
    await _short_log(run, await run.leader())


async def _short_log(run: Servers, leader: str) -> None:
    cluster = run.cluster
    away, other = run.others(leader)
    cluster.isolate(away)
    await run.write(leader, other)
    cluster.kill(leader)
    cluster.heal()
    await run.first_chance(away)
    await run.write(away, other)


async def long_old_log(run: Servers) -> None:
    """A leader is cut off and gets five commands that it cannot commit. The others elect a new leader, which commits
    one command and crashes. Then the old leader is back, with a log that is longer but older."""
    run.start()
    await _long_old_log(run, await run.leader(), commands=5)


async def tenth_term(run: Servers) -> None:
    """The leader of term 9 is cut off and gets 120 commands that it cannot commit. The leader of the next term commits
    one command and crashes. Then the old leader is back. Its log is older, however long it is. Compared as text, term
    10 is less than term 9."""
    cluster = run.start()
    old = await run.leader()
    for _ in range(8):
        if cluster[old].node.term >= 9:
            break
        await run.heartbeat()
        run.crash_and_restart(old)
        await run.elect(old)
    run.start_clocks(*cluster)
    await _long_old_log(run, old, commands=120)


async def _long_old_log(run: Servers, old: str, commands: int) -> None:
    cluster = run.cluster
    others = run.others(old)
    await run.heartbeat()
    cluster.isolate(old)
    run.ask(old, commands)
    await run.write(*others)
    leader = await run.leader(*others)
    cluster.kill(leader)
    cluster.heal()
    (other,) = run.others(old, leader)
    await run.first_chance(old)
    await run.write(old, other)


async def slow_vote(run: Servers) -> None:
    """b votes for a, but the vote is slow. Meanwhile a begins another term, in which b votes for c. Then the vote of
    the earlier term arrives."""
    run.start()
    late = run.later()
    await run.campaign("a")
    await run.hops()
    run.hold("b", "a", until=late)
    run.lose("c")
    await run.campaign("a")
    run.lose("a")
    run.cluster.cut("a", "c")
    await run.elect("c")
    run.same_term("a", "c")
    await run.skip_to(late)
    await run.hops()


async def single_vote(run: Servers) -> None:
    """a begins a term, but only b gets its request. The vote of b may be slow; meanwhile a reaches c, until it begins
    the next term. Neither a vote of an earlier term nor a pre-vote counts as a vote."""
    for peers, delay in ((5, 0.010), (3, 6 * run.timeout), (5, 6 * run.timeout)):
        await _single_vote(run, run.start(peers), delay)


async def _single_vote(run: Servers, cluster: Cluster, delay: float) -> None:
    await run.campaign("a")
    term = cluster["a"].node.term
    cluster.partition({"a", "b"})
    cluster.link("b", "a").latency = delay
    await run.hops()  # b has voted
    cluster.cut("a", "b", one_way=True)
    cluster.heal("a", "c")
    await run.until(lambda nodes: nodes["a"].term > term or nodes["a"].role == "leader", within=delay)
    cluster.cut("a", "c")
    run.stop_clocks("a")
    await run.wait(delay + 0.1)
    node = cluster["a"].node
    reached = [peer.id for peer in cluster if peer.node.term >= node.term]
    if node.role == "leader" and 2 * len(reached) <= len(cluster):
        raise Mistake(
            f"a leads in term {node.term}, but of {len(cluster)} servers only {names_of(reached)} can have voted in it"
        )


async def slow_requests(run: Servers) -> None:
    """Five servers. a and c are candidates in the same term, and a wins. The requests of c are so slow that the voters
    are in a later term when they arrive: d has begun it, but its log is too short to win."""
    cluster = run.start(5)
    cluster.isolate("d")
    run.stop_clocks("d")
    await run.write()
    for name in run.others("d"):
        await run.stored(name, run.last_command)
    run.only_clock()
    await run.hops(2)
    run.crash_and_restart(*cluster)
    cluster.cut("a", "c")
    late = run.later(30)
    await run.campaign("c")
    run.hold("c", until=late)
    await run.elect("a")
    run.same_term("a", "c")
    cluster.isolate("a")
    term = cluster["a"].node.term
    cluster.heal("d", "b")
    cluster.heal("d", "e")
    run.only_clock("d")
    # With pre-vote, d does not start a new term. The requests then arrive in the term in which the voters voted for a.
    await run.until(lambda nodes: nodes["b"].term > term and nodes["e"].term > term, within=8 * run.timeout)
    await run.skip_to(late)
    await run.hops(2)


async def stepped_down(run: Servers) -> None:
    """c was cut off while the others committed a command, and began many elections. b crashes, and c is back: its term
    is the newest, but only a can win."""
    cluster = run.start()
    leader = await run.settled_leader()
    away, other = run.others(leader)
    cluster.isolate(away)
    await run.write(leader, other)
    await run.until(lambda nodes: nodes[away].term > nodes[leader].term + 2, within=4 * run.timeout)
    cluster.kill(other)
    cluster.heal()
    await run.write(leader, away)


async def late_rival(run: Servers) -> None:
    """a and c are candidates in the same term, and a wins. Then the request of c reaches a, which has voted for
    itself."""
    await _delayed_vote_request(run, "a", crash=False)


async def lonely_winner(run: Servers) -> None:
    """a and c are candidates in the same term, and a wins. a is cut off, and may step down for that. Then the request
    of c reaches a, which had voted for itself."""
    await _delayed_vote_request(run, "a", crash=False, alone=3 * run.timeout)


async def crashed_winner(run: Servers) -> None:
    """a and c are candidates in the same term, and a wins. a crashes and restarts. Then the request of c reaches a,
    which had voted for itself."""
    await _delayed_vote_request(run, "a", crash=True)


async def vote_and_heartbeat(run: Servers) -> None:
    """a and c are candidates in the same term. b votes for a, and follows it. Then the request of c reaches b."""
    for behind in (False, True):
        await _delayed_vote_request(run, "b", crash=False, behind=behind)


async def _delayed_vote_request(
    run: Servers, voter: str, crash: bool, behind: bool = False, alone: float = 0.0
) -> None:
    """Lets server a beat c in an election, and then delivers c's delayed vote request to ``voter``.

    If ``crash`` is true, the voter crashes and restarts just before the request arrives. Before that, server a is given
    ``alone`` seconds to notice that it cannot reach any other server.

    If ``behind`` is true, b starts with a shorter log. This is needed for solutions in which a new leader immediately
    appends an entry. If b stored that entry, it would refuse c because c's log is older, which would hide the fact that
    b has forgotten its vote.
    """
    cluster = run.start()
    if behind:  # b misses a command, so a's first entry as leader does not fit b's log
        cluster.kill("b")
        await run.write()
        run.only_clock()
        await run.hops(2)
        run.crash_and_restart("a", "c")
        cluster.restart("b")
    late = run.later()
    await run.campaign("c")
    run.hold("c", voter, until=late)
    run.lose("c")
    cluster.cut("a", "c", one_way=True)
    await run.elect("a")
    run.same_term("a", "c")
    if behind or not crash:
        await run.reach("b follows a", lambda nodes: nodes["b"].leader == "a")
    cluster.cut("a", "b")
    if alone:
        await run.until(lambda nodes: nodes["a"].role != "leader", within=alone)
    await run.skip_to(late)
    if crash:
        run.crash_and_restart(voter)
    cluster.heal()
    await run.hops(2)


async def deposed(run: Servers) -> None:
    """A leader gets a command that no other server stores, and then the request of a candidate, which crashes. Only the
    former leader can win the next election."""
    cluster = run.start()
    old = await run.settled_leader()
    rival, other = run.others(old)
    cluster.isolate(old)
    run.ask(old)
    await run.stored(old, run.last_command)
    cluster.heal()
    cluster.cut(old, rival, one_way=True)
    cluster.cut(old, other, one_way=True)
    await run.campaign(rival)
    await run.hops()
    cluster.kill(rival)
    cluster.heal()
    run.start_clocks(*cluster)
    await run.write()


async def one_at_a_time(run: Servers) -> None:
    """Five servers. a begins three terms. Its request reaches only one other server in each: b, then c, then d."""
    cluster = run.start(5)
    for other in "bcd":
        await run.campaign("a")
        cluster.partition({"a", other})
        await run.hops(2)
        if cluster["a"].node.role == "leader":
            raise Mistake("a leads, but in no term more than two servers of five can have voted for it")
        cluster.heal()


async def half(run: Servers) -> None:
    """Four servers, and each can reach only one other. All messages arrive twice."""
    cluster = run.start(4)
    run.set_links(reorder=0.0, duplicate=1.0)
    await run.campaign("a")
    cluster.partition({"a", "b"}, {"c", "d"})
    run.start_clocks(*cluster)
    if await run.until(lambda nodes: any(node.role == "leader" for node in nodes), within=4 * run.timeout):
        leader = next(peer.id for peer in cluster if peer.node.role == "leader")
        raise Mistake(f"{leader} leads with the votes of two servers of four, which are not a majority")
    run.set_links(reorder=0.0, duplicate=0.0)
    cluster.heal()
    await run.write()


async def half_of_six(run: Servers) -> None:
    """Six servers, and a candidate can reach only two others."""
    cluster = run.start(6)
    await run.campaign("a")
    cluster.partition({"a", "b", "c"}, {"d", "e", "f"})
    await run.hops(2)
    if cluster["a"].node.role == "leader":
        raise Mistake("a leads with the votes of at most three servers of six, which are not a majority")


async def few_servers(run: Servers) -> None:
    """One server of four crashes, or two of five. The other three are a majority, so they elect a leader and commit."""
    for peers in (4, 5):
        cluster = run.start(peers)
        await run.write()
        first = await run.leader()
        cluster.kill(first)
        if peers == 5:
            cluster.kill(run.others(first)[0])
        await run.write()


# -- the runs: the log


async def cut_off_leader(run: Servers) -> None:
    """A leader is cut off. A client sends it five commands, and the others commit two in their place."""
    cluster = run.start()
    await run.write()
    old = await run.leader()
    cluster.isolate(old)
    run.ask(old, 5)
    others = run.others(old)
    await run.write(*others)
    await run.write(*others)
    cluster.heal()
    await run.all_have(await run.write())


async def many_entries(run: Servers) -> None:
    """Clients send hundreds of commands, and then one more. Equal numbers of that size are different objects in
    Python: compare them with ==, not with `is`."""
    run.start()
    run.used_seed = False  # prevents this long run from being repeated with another seed
    leader = await run.settled_leader()
    batches = LAST_SHARED_NUMBER // 20 + 1
    for _ in range(batches):
        if run.limit.events > MAX_EVENTS // 4:  # a correct solution may need many messages per command
            raise NotReached(f"a log of {20 * batches} entries")
        run.ask(leader, 20)
        await run.drained(leader)
    await run.all_have(await run.write())


async def far_behind(run: Servers) -> None:
    """One server is down while the others commit 70 commands. Then it is back, and the leader has committed more than
    it may send in one message."""
    cluster = run.start()
    await run.write()
    leader = await run.leader()
    away = run.others(leader)[0]
    cluster.kill(away)
    run.ask(leader, 70)
    await run.until(lambda nodes: nodes[leader].committed > 70, within=6 * run.timeout)
    cluster.restart(away)
    await run.stored(away, run.last_command - 68)  # the second of the 70 commands
    await run.heartbeat()


LOAD_INTERVAL: Final = 0.01  # seconds between commands; the next one arrives before the previous one is committed
LOAD_COMMANDS: Final = 20  # the minimum number of commands to send to the new leader


async def under_load(run: Servers) -> None:
    """Three servers. Clients send a command every 10 ms, and do not wait for the answers. The leader crashes and stays
    down. The next leader must commit commands while further ones arrive."""
    await _check_load(run)


async def usual_network_under_load(run: Servers) -> None:
    """Three servers in one country. Clients send a command every 10 ms. The leader crashes and stays down."""
    await _check_load(run, latency=(0.020, 0.030))


async def _check_load(run: Servers, **options: Any) -> None:
    cluster = run.start(**options)
    leader = await run.settled_leader()
    for _ in range(5):
        run.ask(leader)
        await run.wait(LOAD_INTERVAL)
    cluster.kill(leader)
    leader = await run.leader()
    # One commit is enough: a correct solution may send only one entry with each heartbeat.
    before, seconds, sent = len(run.history.logs[leader]), 6 * run.timeout, 0
    while sent < LOAD_COMMANDS or len(run.history.committed) <= before:
        if sent * LOAD_INTERVAL > seconds:
            raise Mistake(
                f"{leader} committed none of {sent} commands within {seconds:.1f} s, though {names_of(run.up())} are a "
                "majority. One possible cause: while commands keep arriving, the leader's log is always the longer one"
            )
        run.ask(leader := await run.leader())
        sent += 1
        await run.wait(LOAD_INTERVAL)


async def half_commits(run: Servers) -> None:
    """Four servers, and the leader can reach only one of them when a client sends a command."""
    cluster = run.start(4)
    leader = await run.settled_leader()
    follower, *rest = run.others(leader)
    cluster.partition({leader, follower}, set(rest))
    run.ask(leader)
    await run.stored(follower, run.last_command)
    await run.wait(2 * run.timeout)
    cluster.heal()
    await run.write()


async def figure_8(run: Servers) -> None:
    """Figure 8 of the paper, with three servers. A leader stores commands only in its own log, and crashes. So does the
    next leader. The first one is back, leads again, stores old commands on a majority, and crashes. Then the second
    leader is back."""
    await _figure_8(run, 2, command=False)
    await _figure_8(run, 70 if run.seed % 2 else 2, command=True)  # 70 may be too many for one message


async def _figure_8(run: Servers, count: int, command: bool) -> None:
    """Plays figure 8 of the Raft paper with ``count`` old commands.

    If ``command`` is true, the first leader also receives a new command at the end.
    """
    cluster = run.start()
    first = await run.settled_leader()
    second, third = run.others(first)
    common = len(cluster[first].node.log)
    await _store_alone(run, first, count)
    cluster.kill(first)
    await run.elect(second)
    await _store_alone(run, second, 1)
    cluster.kill(second)
    cluster.heal()
    cluster.restart(first)
    await run.elect(first)
    await run.reach(
        "an entry of an earlier term is on a majority",
        lambda nodes: len(nodes[third].log) > common,
        within=TIME_LIMIT + count * run.timeout,  # a leader may back up by only one entry per heartbeat
    )
    cluster.cut(first, third, one_way=True)
    if command:  # makes the leader's log end with an entry from its own term when the reply arrives
        run.ask(first)
    await run.heartbeat()
    cluster.kill(first)
    cluster.restart(second)
    await run.first_chance(second)
    if count == 2:
        await run.write(second, third)


async def _store_alone(run: Servers, leader: str, count: int) -> None:
    """Isolates the leader, and makes it store ``count`` commands in its own log only."""
    run.only_clock(leader)
    run.cluster.isolate(leader)
    run.ask(leader, count)
    await run.stored(leader, run.last_command)


async def differing_entries(run: Servers) -> None:
    """A leader is cut off with five commands. The others commit two in their place, each with a new leader.
    Then the first leader is back: its log is long enough for the new entries, but it does not fit."""
    await _differing_entries(run, common=0)
    await run.all_have(await run.write())
    if run.seed % 2:  # a leader that backs up a whole term may need several messages for the matching entries
        await _differing_entries(run, common=70)
        await run.wait(2 * run.timeout)


async def _differing_entries(run: Servers, common: int) -> None:
    cluster = run.start()
    old = await run.settled_leader()
    run.ask(old, common)
    await run.drained(old)
    second, third = run.others(old)
    await _store_alone(run, old, 5)
    await run.elect(second)
    run.start_clocks(third)
    await run.write(second, third)
    run.crash_and_restart(second, third)
    await run.write(second, third)
    cluster.heal()
    run.start_clocks(old)


async def newer_entries(run: Servers) -> None:
    """A leader stores commands only in its own log, and crashes. The next leader is cut off with commands of its own.
    The first one leads again and commits. Then the second one is back: its entries must go, though their term is
    higher."""
    for count in (1, 2):
        cluster = run.start()
        first = await run.settled_leader()
        second, third = run.others(first)
        await _store_alone(run, first, count)
        cluster.kill(first)
        await run.elect(second)
        await _store_alone(run, second, count)
        cluster.heal(first, third)
        cluster.restart(first)
        await run.elect(first)
        await run.write(first, third)
        cluster.heal()
        run.start_clocks(*cluster)
        await run.all_have(await run.write())


async def same_commands(run: Servers) -> None:
    """A new leader is cut off, and stores a command three times. The next leader commits the same command three times,
    in its own term. Then the old leader is back: its entries differ, though their commands are equal."""
    cluster = run.start()
    old = await run.settled_leader()
    run.crash_and_restart(old)
    await run.elect(old)  # keeps the commands aligned even if each leader starts with a no-op entry
    cluster.isolate(old)
    run.start_clocks(*cluster)
    command = run.next_command()
    for _ in range(3):
        cluster[old].request(command)
    others = run.others(old)
    for _ in range(3):
        await run.write(*others, command=command)
    cluster.heal()
    await run.all_have(await run.write())


async def longer_log(run: Servers) -> None:
    """A former leader has five entries that the new leader does not have. It answers a message of the new leader, which
    gets a command meanwhile and can reach no server. An answer confirms only the entries that were compared."""
    # ``answers`` is how many times the former leader replies before the link is cut. ``again`` is whether the new
    # leader is elected twice.
    for answers, again in ((1, False), (2, False), (3, False), (3, True)):
        cluster = run.start()
        await run.write()
        old = await run.settled_leader()
        new, other = run.others(old)
        await _store_alone(run, old, 5)
        await run.elect(new)
        if again:  # the logs then differ at the first message, and the leader may back up further than necessary
            await run.write(new, other)
            run.crash_and_restart(new, other)
            await run.elect(new)
        cluster.isolate(other)
        cluster.heal(old, new)
        for _ in range(answers):
            await run.hops()
            await run.sends(old, new)
        cluster.cut(new, old, one_way=True)
        run.ask(new)
        await run.heartbeat()


async def old_message(run: Servers) -> None:
    """One server is down, and the others commit three commands. Then the follower gets a second copy of the messages
    that were sent before it had the first command."""
    run.start()
    await _old_message(run, await run.settled_leader())


async def command_zero(run: Servers) -> None:
    """One server is down, and the others commit the commands 0, 1 and 2. Then the follower gets a second copy of the
    message with 0. That is a command like any other, though `if command:` takes it for false."""
    run.start()
    leader = await run.settled_leader()
    run.last_command = -1
    await _old_message(run, leader)


async def _old_message(run: Servers, leader: str) -> None:
    cluster = run.cluster
    follower, down = run.others(leader)
    cluster.kill(down)
    late = run.later()
    for commands in (0, 1):  # copy a heartbeat, and then the next message after a command
        run.ask(leader, commands)
        await run.sends(leader, follower)
        for message in run.on_the_way(leader, follower):
            cluster.duplicate_message(message, max(0.0, late - cluster.clock.now))
        await run.hops(2)
    await run.write()
    await run.write()
    await run.skip_to(late)
    await run.hops(2)
    run.start_clocks(*cluster)
    await run.write()


async def overtaking(run: Servers) -> None:
    """Messages overtake each other, and some arrive twice, while clients send 40 commands."""
    cluster = run.start()
    leader = await run.leader()
    run.set_links(reorder=0.5, duplicate=0.1)
    for _ in range(40):
        run.ask(leader)
        await run.wait(0.01)
    run.set_links(reorder=0.5, duplicate=0.0)
    await run.drained(leader)
    cluster.kill(leader)
    await run.write(*run.others(leader))


async def echoes(run: Servers) -> None:
    """All servers have the same log, and no client asks. All messages arrive twice."""
    cluster = run.start()
    await run.sends(await run.settled_leader())
    run.set_links(duplicate=1.0)
    for _ in range(20):
        await run.hops()
        if len(cluster.in_flight()) > 1000:
            raise Mistake("more than 1,000 messages are on their way: does each answer cause another message?")


async def late_messages(run: Servers) -> None:
    """Clients send 40 commands. Every third message of the leader arrives a quarter of a second late, after many newer
    ones."""
    cluster = run.start()
    leader = await run.settled_leader()
    sent: set[int] = set()
    for step in range(80):
        if step % 2:
            run.ask(leader)
        await run.wait(0.009)
        for message in cluster.in_flight():
            if message.src == leader and message.number not in sent:
                sent.add(message.number)
                if len(sent) % 3 == 0:
                    cluster.delay_message(message, 0.25)
    await run.drained(leader)
    await run.all_have(await run.write())


async def unknown_entries(run: Servers) -> None:
    """A leader is cut off, and clients send it five commands. The others elect a new leader. The old one is back, with
    entries that the new leader does not have. Then a client sends the new leader a command."""
    cluster = run.start()
    old = await run.settled_leader()
    cluster.isolate(old)
    run.ask(old, 5)
    await run.leader(*run.others(old))
    cluster.heal()
    await run.until(lambda nodes: nodes[old].leader in run.others(old))
    await run.heartbeat()
    await run.all_have(await run.write())


async def lost_commands(run: Servers) -> None:
    """A leader is cut off, and clients send it five commands. The others elect a new leader and commit one command. The
    old leader is back, gets the log of the others, leads again, and commits six commands."""
    cluster = run.start()
    old = await run.settled_leader()
    cluster.isolate(old)
    run.ask(old, 5)
    await run.write(*run.others(old))
    cluster.heal()
    await run.all_have(await run.write())
    await run.elect(old)
    run.start_clocks(*cluster)
    for _ in range(6):
        index = await run.write()
    await run.all_have(index)


async def old_leader(run: Servers) -> None:
    """Five servers. A leader is cut off, and clients send it three commands. The others elect a new leader. One server
    took no part in the election, but it stores the next command. Then it gets the entries of the old leader."""
    cluster = run.start(5)
    old = await run.settled_leader()
    late, *rest = run.others(old)
    cluster.isolate(old)
    cluster.isolate(late)
    run.stop_clocks(late, old)
    run.ask(old, 3)
    new = await run.leader(*rest)
    for name in rest:
        cluster.heal(late, name)
    await run.heartbeat()
    down = next(name for name in rest if name != new)
    cluster.kill(down)
    await run.write(late, *[name for name in rest if name != down])
    cluster.heal(old, late)
    run.only_clock(old)
    await run.sends(old, late)
    await run.heartbeat()


async def second_leadership(run: Servers) -> None:
    """Five servers. A leader and a second server are cut off from the others and store 9 commands. The last answers
    of the second server are slow. The others commit a command. The first leader is back without the second server, and
    leads again. Then it can reach only one server, and gets a command, while the old answers arrive."""
    cluster = run.start(5)
    old = await run.settled_leader()
    second, third, *rest = run.others(old)
    cluster.partition({old, second}, {third, *rest})
    run.only_clock(old)
    late = run.later(50)
    for count in (8, 1):
        await run.hops(2)
        run.ask(old, count)
        await run.stored(second, run.last_command)
    run.hold(second, old, until=late)
    cluster.cut(old, second, one_way=True)
    run.only_clock(third, *rest)
    await run.write(third, *rest)
    for name in (third, *rest):
        cluster.heal(old, name)
    await run.stored(old, run.last_command)
    await run.elect(old)
    for name in rest:
        cluster.isolate(name)
    run.ask(old)
    await run.stored(third, run.last_command)
    await run.skip_to(late)
    run.start_clocks(old)
    await run.heartbeat()


async def back_to_the_start(run: Servers) -> None:
    """All servers have 70 entries, and one has five more that must go. It refuses a message of an earlier term, so the
    leader may send its log from the start. A message whose entries agree shows nothing about those after them."""
    cluster = run.start()
    first = await run.settled_leader()
    second, third = run.others(first)
    run.ask(first, 70)
    await run.drained(first)
    late = run.later(30)
    await run.sends(first, second)
    run.hold(first, second, until=late)
    cluster.kill(first)
    await run.elect(second)
    for name in (first, third):
        cluster.cut(second, name, one_way=True)
    run.ask(second, 5)
    await run.stored(second, run.last_command)
    cluster.restart(first)
    await run.elect(first)  # ``second`` learns the new term from the vote request

    def to_second(message: Any) -> bool:
        return bool(message.dst == second)

    rule = cluster.drop(to_second)  # cutting the link would also lose the delayed message
    run.lose(first, second)
    await run.write(first, third)
    await run.skip_to(late)
    rule.remove()
    cluster.heal()
    await run.hops(2)
    run.start_clocks(first)
    await run.wait(run.timeout)


async def old_refusal(run: Servers) -> None:
    """Five servers. A leader has nine entries that are not committed, and a second server has eight of them. Its
    refusal of a message is slow. The others replace these entries. The first server leads again, with a shorter log,
    and gets the refusal of the earlier term."""
    cluster = run.start(5)
    old = await run.settled_leader()
    second, *rest = run.others(old)
    cluster.partition({old, second}, set(rest))
    run.only_clock(old)
    run.ask(old, 8)
    await run.stored(second, run.last_command)
    await _store_alone(run, old, 1)
    run.crash_and_restart(old)
    await run.hops()
    cluster.heal()
    await run.elect(old)
    cluster.partition({old, second}, set(rest))
    await run.hops()
    await run.sends(second, old)
    late = run.later(50)
    run.hold(second, old, until=late)
    cluster.cut(old, second, one_way=True)
    run.only_clock(*rest)
    await run.write(*rest)
    for name in rest:
        cluster.heal(old, name)
    await run.stored(old, run.last_command)
    await run.elect(old)
    await run.skip_to(late)
    run.start_clocks(old)
    await run.heartbeat()


async def committed_by_the_next_leader(run: Servers) -> None:
    """A leader sends a command to the others, and is cut off before their answers arrive. The next leader commits it
    together with another command. Then the first one is back."""
    cluster = run.start()
    old = await run.settled_leader()
    others = run.others(old)
    for name in others:
        cluster.cut(name, old, one_way=True)
    command = run.next_command()
    answer = cluster[old].request(command, timeout=TIME_LIMIT)
    for name in others:
        await run.stored(name, command)
    cluster.isolate(old)
    await run.write(*others)
    cluster.heal()
    await run.all_have(await run.write())
    try:
        await answer
    except Refused:
        raise Mistake(f"{old} refused command {command}, but it is committed: the client may send it again") from None
    except OutcomeUnknown:
        pass  # a former leader need not answer


async def not_the_leader(run: Servers) -> None:
    """A client asks a server that does not lead."""
    run.start()
    await run.write()
    await run.wait(1.0)
    leader = await run.leader()
    await _check_refusal(run, run.others(leader)[0], leader)


async def equal_commands(run: Servers) -> None:
    """Two clients send the same command at the same time, and a third one sends the command 0."""
    cluster = run.start()
    leader, command = await run.settled_leader(), run.next_command()
    term = cluster[leader].node.term
    requests = [(sent, cluster[leader].request(sent, timeout=TIME_LIMIT)) for sent in (command, command, 0)]
    for sent, answer in requests:
        try:
            await answer
        except CommandError:
            if cluster[leader].node.term > term:
                raise NotReached(f"{leader} leads until three commands are committed") from None
            raise Mistake(f"{leader} leads, and did not answer a client of the command {sent} with an index") from None


async def _check_refusal(run: Servers, other: str, leader: str) -> None:
    """Raises ``Mistake`` unless the server ``other`` refuses a request, with the name of the leader or with None."""
    try:
        await run.cluster[other].request(run.next_command(), timeout=5)
    except Refused as refused:
        if refused.reason not in (leader, None):
            raise Mistake(
                f"{other} refused with {refused.reason!r}, which is not the name of the leader, {leader!r}"
            ) from None
    except OutcomeUnknown:
        raise Mistake(f"{other} does not lead, and did not refuse a client's request") from None


# -- the runs: the disk


async def vote_and_crash(run: Servers) -> None:
    """a and c are candidates in the same term. b votes for a, crashes and restarts. Then the request of c arrives."""
    for behind in (False, True):
        await _delayed_vote_request(run, "b", crash=True, behind=behind)


async def random_crashes(run: Servers) -> None:
    """Servers crash and restart at random, while clients send commands. None may take back what it has sent."""
    cluster, random = run.start(), Random(run.seed)
    for _ in range(8):
        await run.write()
        name = random.choice(run.up())
        before = cluster[name].node
        run.crash_and_restart(name)
        after = cluster[name].node
        if after.term < before.term:
            raise Mistake(f"{name} was in term {before.term}, and after a restart it would follow an earlier leader")
        if after.term == before.term and after.vote != before.vote:
            raise Mistake(f"{name} had voted in term {before.term}, and after a restart it could vote again")
        if after.log != before.log:
            raise Mistake(f"{name} had acknowledged entries, and after a restart it no longer has them")


async def restarted_leader(run: Servers) -> None:
    """A new leader sends entries to a server that lacks earlier ones. It crashes and restarts before the answer
    arrives, so it no longer leads."""
    cluster = run.start()
    first = await run.leader()
    away, second = run.others(first)
    cluster.kill(away)
    await run.write()
    cluster.kill(first)
    cluster.restart(away)
    await run.leader()
    await run.sends(away, second)
    run.crash_and_restart(second)
    await run.wait(0.1)


async def all_crash(run: Servers) -> None:
    """A command is committed. Then all servers crash, and restart."""
    cluster = run.start()
    await run.all_have(await run.write())
    run.crash_and_restart(*cluster)
    await run.all_have(await run.write())


async def applied_again(run: Servers) -> None:
    """Each server adds up the commands in `apply`, and the sum is not on its disk. A command is committed. Then one
    server crashes and restarts, and another command is committed."""
    solution = run.solution[0]
    if not issubclass(solution, Raft) or saves_own_state(solution):
        return  # only ``Raft`` is known to have ``apply``, and a saved state machine does not need to be rebuilt

    def apply(self: Any, index: int, command: Any) -> Any:
        if isinstance(command, int):  # a leader may add entries of its own
            self.sum_of_commands += command
        return solution.apply(self, index, command)

    adding = type(solution.__name__, (solution,), {"sum_of_commands": 0, "apply": apply})
    cluster = run.start(dict.fromkeys("abc", adding))  # type: ignore[arg-type]
    restarted = run.others(await run.settled_leader())[0]
    run.crash_and_restart(restarted)
    await run.all_have(await run.write())
    sums = {peer.id: peer.node.sum_of_commands for peer in cluster}
    if len(set(sums.values())) > 1:
        found = ", ".join([f"{name} has {total}" for name, total in sums.items()])
        raise Mistake(f"after its restart, {restarted} did not apply the earlier commands again: {found}")


# -- the runs: random faults


STORM_EVENTS: Final = 4000  # the faults end after this many messages and timers, so that a check takes only seconds


async def storm(run: Servers) -> None:
    """Random faults for up to 15 seconds, while clients send commands. Then all servers must come to the same log."""
    for number, peers in enumerate((3, 5)):
        cluster = run.start(peers)
        cluster.random_faults(run.seed + number)
        while cluster.clock.now < 15.0 and run.limit.events < STORM_EVENTS:
            await run.wait(0.5)
            for peer in cluster:
                if peer.alive and peer.node.role == "leader":
                    run.ask(peer.id)
        cluster.end_random_faults()
        cluster.heal()
        await run.all_have(await run.write())


# -- the runs: the three networks in the exercise ``timeout``

LONGEST_TIMEOUT: Final = 50.0  # seconds. A larger value was probably meant to be in milliseconds


async def _check_timeouts(run: Servers, latency: tuple[float, float], within: float) -> None:
    """Checks that, with this latency, a leader is elected, remains the leader, and is replaced after it crashes.

    Each election may take ``within`` seconds.
    """
    fastest, slowest = latency
    where = f"where messages take {fastest * 1000:g} to {slowest * 1000:g} ms"
    cluster = run.start(5, latency=latency)
    if not await run.until(leads, within):
        for timeout in _timeouts(cluster):
            if is_number(timeout):
                text = f"election_timeout returned {timeout!r}; it must return two times in seconds, (low, high)"
                raise Mistake(text)
        why = _why_no_leader(cluster, slowest, within)
        raise Mistake(f"{where}, no leader was elected within {within:g} s{why}")
    await run.wait(2.0)
    term = max(peer.node.term for peer in cluster)
    await run.wait(12.0)
    now = max(peer.node.term for peer in cluster)
    if now > term:
        terms = f"term {term} became term {now} within 12 s"
        raise Mistake(f"{where}, elections went on without any fault: {terms}{_too_short(cluster, slowest)}")
    leader = cluster.leader()
    cluster.kill(leader)
    if not await run.until(leads, within):
        why = _why_no_leader(cluster, slowest, within)
        raise Mistake(f"{where}, no new leader was elected within {within:g} s after {leader} had crashed{why}")


def _timeouts(cluster: Cluster) -> list[Any]:
    """Returns the result of ``election_timeout`` for each running server, or [] if it works only inside a handler."""
    try:
        return [peer.node.election_timeout() for peer in cluster if peer.alive]
    except AttributeError:  # ``peer.node`` is a copy, which has no ``self.random``
        return []


def _timeout_bounds(cluster: Cluster) -> list[float]:
    """Returns the lower and upper bounds of all ``_timeouts`` in one list."""
    bounds: list[float] = []
    for timeout in _timeouts(cluster):
        bounds += [timeout] if is_number(timeout) else timeout
    return [float(bound) for bound in bounds]


def _why_no_leader(cluster: Cluster, slowest: float, within: float) -> str:
    """Returns feedback for each problem with the timeouts: too short, too long, or not random enough."""
    bounds = _timeout_bounds(cluster)
    if not bounds:
        return ""
    low, high = min(bounds), max(bounds)
    if low >= LONGEST_TIMEOUT:
        return f": the servers wait {low:g} to {high:g} seconds. These are seconds, not milliseconds"
    why = _too_short(cluster, slowest)
    if high + 3 * slowest > within:  # a request, a vote, and the first heartbeat
        why += f". A timeout of up to {high:g} s is too long for this network"
    if high - low < slowest:
        why += (
            f". Timeouts from {low:g} to {high:g} s are not random enough, so the votes split: "
            "the two times must differ by several latencies"
        )
    return why


def _too_short(cluster: Cluster, slowest: float) -> str:
    """Returns feedback if an election timer can expire before a heartbeat or a vote arrives, or "" if not."""
    low = min(_timeout_bounds(cluster), default=inf)
    heartbeat = next(peer.node.heartbeat for peer in cluster if peer.alive)
    if low <= heartbeat:
        relation = "shorter than" if low < heartbeat else "as short as"
        return f". A timeout of {low:g} s is {relation} the heartbeat: a leader sends only every {heartbeat:g} s"
    if low < 2 * slowest:
        return f". A timeout of {low:g} s is too short: a request and its vote take up to {2 * slowest:g} s"
    if low < heartbeat + slowest:
        return f". A timeout of {low:g} s is too short: a heartbeat can be late"
    return ""


def leads(nodes: Any) -> bool:
    """Whether a majority follows one leader."""
    return any(
        node.role == "leader" and 2 * sum(other.leader == node.id for other in nodes) > len(node.peers)
        for node in nodes
    )


async def fast_network(run: Servers) -> None:
    """Five servers in one room. There are no faults for 12 seconds, then the leader crashes."""
    await _check_timeouts(run, latency=(0.001, 0.002), within=5.0)


async def usual_network(run: Servers) -> None:
    """Five servers in one country. There are no faults for 12 seconds, then the leader crashes."""
    await _check_timeouts(run, latency=(0.020, 0.030), within=10.0)


async def slow_network(run: Servers) -> None:
    """Five servers on five continents. There are no faults for 12 seconds, then the leader crashes."""
    await _check_timeouts(run, latency=(0.200, 0.300), within=60.0)
