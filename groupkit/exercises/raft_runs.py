"""The runs that check a student's Raft. Each usual mistake has a run that shows it.

A run consists of faults and requests only. The properties in ``raft_properties`` must hold all the time.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final

from groupkit.arguments import is_number
from groupkit.cluster.cluster import Cluster
from groupkit.cluster.errors import CommandError, OutcomeUnknown, Refused
from groupkit.exercises.raft_properties import (
    ElectionSafety,
    History,
    LeaderCompleteness,
    StateMachineSafety,
    check_answers,
    names_of,
)
from groupkit.exercises.runs import SLOW, Mistake, Trial

PATIENCE: Final = 20.0  # virtual seconds within which a majority must elect a leader, or commit a command


class Servers(Trial):
    """A cluster of students' Raft servers, with the steps that several runs have in common."""

    def invariants(self) -> list[Any]:
        """See ``Trial``."""
        history = self.history = History()
        return [history, ElectionSafety(history), StateMachineSafety(history), LeaderCompleteness(history)]

    def check_answers(self) -> None:
        """See ``Trial``."""
        check_answers(self.cluster.history(), self.history.committed)

    def others(self, *names: str) -> list[str]:
        """All servers but these."""
        return [str(peer.id) for peer in self.cluster if peer.id not in names]

    async def until(self, condition: Any, within: float = PATIENCE) -> bool:
        """Wait until the condition is true. Returns whether it became true in time."""
        with suppress(TimeoutError):
            await self.cluster.when().holds(condition, timeout=within)
            return True
        return False

    async def leader(self, *among: str) -> str:
        """Wait until one of these servers (default: all that are up) leads in their latest term."""
        found = ""

        def led(nodes: Any) -> bool:
            nonlocal found
            known = [node for node in nodes if not among or node.id in among]
            latest = max([node.term for node in known], default=0)
            found = next((node.id for node in known if node.role == "leader" and node.term == latest), "")
            return bool(found)

        if not await self.until(led):
            up = among or self.up()
            raise Mistake(f"{names_of(up)} elected no leader within {PATIENCE:g} s, though they are a majority")
        return found

    def ask(self, peer: str, count: int = 1) -> None:
        """A client sends so many new commands to this server, and does not wait."""
        for _ in range(count):
            self.cluster[peer].request(self.number())

    async def all_have(self, index: int) -> None:
        """Wait until all servers have committed this index, the newest one, and have the same log."""
        logs = self.history.logs
        if not await self.until(
            lambda nodes: all(node.committed >= index and logs[node.id] == logs[nodes[0].id] for node in nodes)
        ):
            late = [peer.id for peer in self.cluster if peer.node.committed < index]
            if late:
                raise Mistake(
                    f"{names_of(late)} did not commit index {index} within {PATIENCE:g} s after the last fault"
                )
            raise Mistake(f"{PATIENCE:g} s after the last fault, the logs of the servers still differ")

    async def settled_leader(self) -> str:
        """The leader, after all servers have committed a new command."""
        await self.all_have(await self.write())
        return await self.leader()

    async def lead_again(self, server: str, *others: str) -> bool:
        """Let this server lead again, if that is possible soon: the others wait longer for a leader."""
        for name in others:
            self.cluster.drift(name, 0.4)
        for _ in range(6):
            leader = await self.leader(server, *others)
            if leader == server:
                break
            rest = [name for name in (server, *others) if name != leader]
            for name in rest:
                self.cluster.cut(leader, name)
            await self.leader(*rest)
            for name in rest:
                self.cluster.heal(leader, name)
            await self.wait(0.3)
        self.start_clocks(*others)
        return leader == server

    async def hold_back(self, server: str) -> None:
        """For two seconds, this server cannot become a candidate."""
        self.stop_clocks(server)
        await self.wait(2.0)
        self.start_clocks(server)

    def number(self) -> int:
        """The next command."""
        self.sent = getattr(self, "sent", 1000 * self.variant) + 1
        return self.sent

    async def write(self, *among: str) -> int:
        """A client tries until a command is committed. Returns its index."""
        end = self.cluster.clock.now + PATIENCE
        while self.cluster.clock.now < end:
            leader = await self.leader(*among)
            command = self.number()
            try:
                index = await self.cluster[leader].request(command, timeout=PATIENCE / 4)
            except CommandError:  # it does not lead any more
                await self.wait(0.1)
                continue
            self._check_answer(leader, command, index)
            return int(index)
        up = among or self.up()
        raise Mistake(f"{names_of(up)} committed no command within {PATIENCE:g} s, though they are a majority")

    def _check_answer(self, leader: str, command: int, index: Any) -> None:
        node = self.cluster[leader].node
        if type(index) is not int or not 1 <= index <= len(node.log) or node.log[index - 1][1] != command:
            raise Mistake(f"{leader} answered command {command} with {index!r}, which is not its index in the log")
        if index > node.committed:
            raise Mistake(f"{leader} answered command {command} before it was committed")


# -- the runs: elections


async def calm(run: Servers) -> None:
    """Five servers without faults. Clients send commands one after another and at the same time. All servers commit
    them, and all clients are answered."""
    cluster = run.start(5)
    for _ in range(3):
        index = await run.write()
    leader = await run.leader()
    run.ask(leader, 5)
    await run.all_have(index + 5)
    await run.wait(1.0)
    waiting = [one.input for one in cluster.history() if one.ret is None]
    if waiting and cluster[leader].node.role == "leader":
        raise Mistake(f"{leader} did not answer the client of command {waiting[0]}, though it is committed")


async def stable(run: Servers) -> None:
    """Five servers without faults for 5 seconds."""
    cluster = run.start(5)
    await run.all_have(await run.write())
    before = max(peer.node.term for peer in cluster)
    await run.wait(5.0)
    now = max(peer.node.term for peer in cluster)
    if now > before + 1:
        raise Mistake(f"elections went on while the leader was up: term {before} became term {now} within 5 s")


async def equal_logs(run: Servers) -> None:
    """A leader crashes after two commands, and the next one commits another command. The first one is back. Then all
    servers have the same log, and the leader sends heartbeats."""
    cluster = run.start()
    await run.write()
    first = await run.settled_leader()
    cluster.kill(first)
    index = await run.write()
    cluster.restart(first)
    await run.all_have(index)
    await run.wait(0.5)
    leader = await run.leader()
    for _ in range(20):
        await run.wait(0.01)
        node = cluster[leader].node
        refused = [name for name in run.others(leader) if node.next[name] <= len(node.log)]
        if refused:
            raise Mistake(f"{refused[0]} refused entries of {leader}, though they fit: both have the log {node.log}")


async def two_candidates(run: Servers) -> None:
    """a and b cannot reach each other. Both become candidates in the same term, and c receives both requests."""
    await _both_ask_c(run, run.start())


async def repeated_requests(run: Servers) -> None:
    """a and b cannot reach each other. Both become candidates in the same term, and c receives both requests twice."""
    cluster = run.start()
    run.set_links(reorder=0.5, duplicate=1.0)
    await _both_ask_c(run, cluster)


async def loser(run: Servers) -> None:
    """a and b are candidates in the same term, and one of them wins. Then all servers can reach each other."""
    cluster = run.start()
    run.stop_clocks("c")
    await _both_ask_c(run, cluster)
    cluster.heal()
    run.start_clocks(*cluster)
    await run.all_have(await run.write())

    def followed(nodes: Any) -> bool:
        leaders = [node.id for node in nodes if node.role == "leader"]
        return all(node.id in leaders or (node.role == "follower" and node.leader in leaders) for node in nodes)

    if not await run.until(followed, within=2.0):
        seen = [f"{peer.id} has role {peer.node.role!r} and leader {peer.node.leader!r}" for peer in cluster]
        raise Mistake(f"a server that gets entries from the leader must follow it, but {', '.join(seen)}")


async def _both_ask_c(run: Servers, cluster: Cluster) -> None:
    cluster.cut("a", "b")
    cluster.freeze("c")
    if await run.until(lambda nodes: nodes["a"].term == nodes["b"].term > 0, within=5.0):
        run.stop_clocks("a", "b")
    cluster.thaw("c")
    await run.wait(0.5)


async def late_request(run: Servers) -> None:
    """c asks b for its vote, but the request is slow. It arrives after a has begun to lead in a later term."""
    cluster = run.start()
    run.stop_clocks("b")
    cluster.cut("a", "b")
    cluster.cut("a", "c")
    cluster.link("c", "b").latency = 3.0
    if await run.until(lambda nodes: nodes["c"].term > 1):
        run.stop_clocks("c")
        cluster.heal("a", "c")
        await run.leader("a", "c")
        cluster.heal()
        await run.wait(4.0)
        if cluster["b"].node.vote == "c":
            raise Mistake(f"b granted c its vote in term {cluster['b'].node.term}, but c had asked in an earlier term")


async def short_log(run: Servers) -> None:
    """One server was cut off while the others committed a command. Then the leader crashes, and it is back."""
    cluster = run.start()
    leader = await run.settled_leader()
    away, other = run.others(leader)
    cluster.isolate(away)
    await run.write(leader, other)
    cluster.kill(leader)
    cluster.heal()
    await run.hold_back(other)
    await run.write(away, other)


async def long_old_log(run: Servers) -> None:
    """A leader is cut off and gets five commands that it cannot commit. The others elect a new leader, which commits
    one command and crashes. Then the old leader is back, with a log that is longer but older."""
    cluster = run.start()
    old = await run.leader()
    others = run.others(old)
    await run.wait(0.5)
    cluster.isolate(old)
    run.ask(old, 5)
    await run.write(*others)
    leader = await run.leader(*others)
    cluster.kill(leader)
    cluster.heal()
    (other,) = run.others(old, leader)
    await run.hold_back(other)
    await run.write(old, other)


async def slow_vote(run: Servers) -> None:
    """b votes for a, but the vote is slow. Meanwhile a begins another term, in which b votes for c. Then the vote of
    the earlier term arrives."""
    cluster = run.start()
    run.stop_clocks("b", "c")
    cluster.cut("a", "c")
    cluster.link("b", "a").latency = 8.0
    first = cluster["a"].node.term
    if not await run.until(lambda nodes: nodes["a"].term == first + 1, within=5.0):
        return
    await run.wait(0.030)  # b has voted
    cluster.cut("a", "b", one_way=True)
    if not await run.until(lambda nodes: nodes["a"].term == first + 2, within=5.0):
        return
    run.stop_clocks("a")
    run.start_clocks("c")
    await run.until(lambda nodes: nodes["c"].role == "leader", within=4.0)
    await run.wait(9.0)


async def single_vote(run: Servers) -> None:
    """a begins a term, but only b gets its request. The vote of b may be slow; meanwhile a reaches c, until it begins
    the next term. Neither a vote of an earlier term nor a pre-vote counts as a vote."""
    for peers, delay in ((5, 0.010), (3, 3.0), (5, 3.0)):
        await _single_vote(run, run.start(peers), delay)


async def _single_vote(run: Servers, cluster: Cluster, delay: float) -> None:
    run.stop_clocks(*run.others("a"))
    term = cluster["a"].node.term + 1
    if not await run.until(lambda nodes: nodes["a"].term == term, within=5.0):  # after its pre-vote, if it has one
        return
    cluster.partition({"a", "b"})
    cluster.link("b", "a").latency = delay
    await run.wait(0.016)  # b has voted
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
    await run.write()
    await run.wait(0.5)
    for peer in cluster:
        cluster.kill(peer)
    for peer in cluster:
        cluster.restart(peer)
        cluster.drift(peer, 1.0 if peer.id in ("a", "c") else SLOW)
    cluster.cut("a", "c")
    for voter in ("b", "e"):
        cluster.link("c", voter).latency = 6.0
    if not await run.until(lambda nodes: nodes["a"].role == "leader", within=4.0):
        return
    cluster.isolate("a")
    term = cluster["a"].node.term
    run.stop_clocks("a")
    await run.until(lambda nodes: nodes["c"].term >= term, within=4.0)
    run.stop_clocks("c")
    cluster.heal("d", "b")
    cluster.heal("d", "e")
    run.start_clocks("d")
    await run.until(lambda nodes: nodes["b"].term > term and nodes["e"].term > term, within=4.0)
    run.stop_clocks("d")
    await run.wait(7.0)


async def stepped_down(run: Servers) -> None:
    """c was cut off while the others committed a command, and began many elections. b crashes, and c is back: its term
    is the newest, but only a can win."""
    cluster = run.start()
    leader = await run.settled_leader()
    away, other = run.others(leader)
    cluster.isolate(away)
    await run.write(leader, other)
    await run.wait(2.0)
    cluster.kill(other)
    cluster.heal()
    await run.write(leader, away)


async def late_rival(run: Servers) -> None:
    """a and c are candidates in the same term, and a wins. Then the request of c reaches a, which has voted for
    itself."""
    await _late_rival(run, crash=False)


async def crashed_winner(run: Servers) -> None:
    """a and c are candidates in the same term, and a wins. a crashes and restarts. Then the request of c reaches a,
    which had voted for itself."""
    await _late_rival(run, crash=True)


async def _late_rival(run: Servers, crash: bool) -> None:
    cluster = run.start()
    cluster.cut("b", "c")
    cluster.cut("a", "c", one_way=True)
    cluster.link("c", "a").latency = 5.0
    cluster.drift("c", 0.5)
    if not await run.until(lambda nodes: nodes["a"].role == "leader", within=4.0):
        return
    run.stop_clocks("a", "b")
    await run.until(lambda nodes: nodes["c"].term >= nodes["a"].term, within=4.0)
    run.stop_clocks("c")
    if crash:
        run.crash_and_restart("a")
    cluster.heal("a", "c")
    await run.wait(6.0)


async def one_at_a_time(run: Servers) -> None:
    """Five servers. a can reach only one other server at a time, first b, then c, then d. All others can reach
    nobody."""
    cluster = run.start(5)
    for other in "bcd":
        cluster.partition({"a", other}, *[{name} for name in run.others("a", other)])
        if await run.until(lambda nodes: any(node.role == "leader" for node in nodes), within=2.0):
            leader = next(peer.id for peer in cluster if peer.node.role == "leader")
            raise Mistake(f"{leader} leads, but in no term more than two servers of five can have voted for it")


async def half(run: Servers) -> None:
    """Four servers, and each can reach only one other. All messages arrive twice."""
    cluster = run.start(4)
    run.set_links(reorder=0.0, duplicate=1.0)
    cluster.partition({"a", "b"}, {"c", "d"})
    if await run.until(lambda nodes: any(node.role == "leader" for node in nodes), within=5.0):
        leader = next(peer.id for peer in cluster if peer.node.role == "leader")
        raise Mistake(f"{leader} leads with the votes of two servers of four, which are no majority")
    run.set_links(reorder=0.0, duplicate=0.0)
    cluster.heal()
    await run.write()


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


async def far_behind(run: Servers) -> None:
    """One server is down while the others commit 70 commands. Then it is back, and the leader has committed more than
    it may send in one message."""
    cluster = run.start()
    await run.write()
    leader = await run.leader()
    away = run.others(leader)[0]
    cluster.kill(away)
    run.ask(leader, 70)
    await run.until(lambda nodes: nodes[leader].committed > 70, within=3.0)
    cluster.restart(away)
    await run.wait(0.5)


async def half_commits(run: Servers) -> None:
    """Four servers, and the leader can reach only one of them when a client sends a command."""
    cluster = run.start(4)
    leader = await run.settled_leader()
    others = run.others(leader)
    cluster.partition({leader, others[0]}, {others[1], others[2]})
    run.ask(leader)
    await run.wait(2.0)
    cluster.heal()
    await run.write()


async def figure_8(run: Servers) -> None:
    """Figure 8 of the paper. A leader stores 30 commands on one other server only, and crashes. The next leader stores
    another command only in its own log, and crashes. The first one is back, leads again, stores old commands on a
    majority, and crashes. Then the second leader is back."""
    cluster = run.start(5)
    first = await run.leader()
    friend, *rest = run.others(first)
    cluster.partition({first, friend}, set(rest))
    run.stop_clocks(*rest)  # the next leader is elected when the first one is down, and not before
    run.ask(first, 30)
    await run.wait(1.0)
    cluster.kill(first)
    run.start_clocks(*rest)
    second = await run.leader(*rest)
    third, fourth = run.others(first, friend, second)
    cluster.isolate(second)
    run.ask(second)
    await run.wait(0.5)
    cluster.kill(second)
    cluster.heal()
    cluster.isolate(fourth)
    cluster.restart(first)
    await run.leader(first, friend, third)
    before = len(run.history.committed)
    await run.until(lambda nodes: len(run.history.committed) > before, within=1.0)
    cluster.kill(first)
    cluster.kill(friend)
    cluster.restart(second)
    cluster.heal()
    await run.leader(second, third, fourth)
    await run.write(second, third, fourth)


async def overtaking(run: Servers) -> None:
    """Messages overtake each other, and some arrive twice, while clients send 40 commands."""
    cluster = run.start()
    leader = await run.leader()
    run.set_links(reorder=0.5, duplicate=0.1)
    for _ in range(40):
        run.ask(leader)
        await run.wait(0.01)
    run.set_links(reorder=0.5, duplicate=0.0)
    await run.wait(1.0)
    cluster.kill(leader)
    await run.write(*run.others(leader))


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
    await run.wait(1.0)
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
    await run.wait(0.5)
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
    await run.lead_again(old, *run.others(old))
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
    run.stop_clocks(late)
    run.ask(old, 3)
    new = await run.leader(*rest)
    for name in rest:
        cluster.heal(late, name)
    await run.wait(0.5)
    down = next(name for name in rest if name != new)
    cluster.kill(down)
    await run.write(late, *[name for name in rest if name != down])
    cluster.heal(old, late)
    await run.wait(1.0)


async def second_leadership(run: Servers) -> None:
    """Five servers. A leader and a second server are cut off from the others and store 20 commands. Half of the answers
    of the second server are slow. The others commit a command. The first leader is back without the second server, and
    leads again. Then it can reach only one server, and gets a command, while the old answers arrive."""
    cluster = run.start(5)
    old = await run.settled_leader()
    second, third, *rest = run.others(old)
    cluster.partition({old, second}, {third, *rest})
    run.stop_clocks(second)
    for step in range(20):
        if step == 10:
            cluster.link(second, old).latency = (0.5, 1.5)
            cluster.link(second, old).reorder = 1.0
        run.ask(old)
        await run.wait(0.03)
    cluster.cut(old, second, one_way=True)
    await run.write(third, *rest)
    for name in (third, *rest):
        cluster.heal(old, name)
    await run.write(old, third, *rest)
    if await run.lead_again(old, third, *rest):
        for name in rest:
            cluster.isolate(name)
        run.ask(old)
        await run.wait(3.0)


async def not_the_leader(run: Servers) -> None:
    """A client asks a server that does not lead."""
    run.start()
    await run.write()
    await run.wait(1.0)
    leader = await run.leader()
    other = run.others(leader)[0]
    try:
        await run.cluster[other].request(run.number(), timeout=5)
    except Refused as refused:
        if refused.reason not in (leader, None):
            raise Mistake(
                f"{other} refused with {refused.reason!r}, which is not the name of the leader, {leader!r}"
            ) from None
    except OutcomeUnknown:
        raise Mistake(f"{other} does not lead, and did not refuse a client's request") from None


# -- the runs: the disk


async def vote_and_crash(run: Servers) -> None:
    """a and b are candidates in the same term. c votes for a, crashes and restarts. Then the request of b arrives."""
    cluster = run.start()
    cluster.cut("a", "b")
    run.stop_clocks("c")
    cluster.link("b", "c").latency = 2.0
    if not await run.until(lambda nodes: nodes["b"].term > 0, within=5.0):
        return
    run.stop_clocks("b")
    await run.until(lambda nodes: nodes["a"].role == "leader", within=1.0)
    cluster.cut("a", "c")
    run.crash_and_restart("c")
    await run.wait(3.0)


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
    await run.wait(0.016)  # its first message has arrived
    run.crash_and_restart(second)
    await run.wait(0.1)


async def all_crash(run: Servers) -> None:
    """A command is committed. Then all servers crash, and restart."""
    cluster = run.start()
    await run.all_have(await run.write())
    run.crash_and_restart(*cluster)
    await run.all_have(await run.write())


# -- the runs: everything


BUSY: Final = 4000  # messages and timers after which a storm ends, so that each check takes a few seconds only


async def storm(run: Servers) -> None:
    """Random faults for up to 15 seconds, while clients send commands. Then all servers must come to the same log."""
    for number, peers in enumerate((3, 5)):
        cluster = run.start(peers)
        cluster.random_faults(run.seed + number)
        while cluster.clock.now < 15.0 and run.limit.events < BUSY:
            await run.wait(0.5)
            for peer in cluster:
                if peer.alive and peer.node.role == "leader":
                    run.ask(peer.id)
        cluster.end_random_faults()
        cluster.heal()
        await run.all_have(await run.write())


# -- the networks of ``timeout``

UNLIKELY: Final = 50.0  # seconds. A larger value was meant as milliseconds


async def _timeouts(run: Servers, latency: tuple[float, float], within: float) -> None:
    where = f"where messages take {latency[0] * 1000:g} to {latency[1] * 1000:g} ms"
    cluster = run.start(5, latency=latency)
    if not await run.until(leads, within):
        timeout = cluster["a"].node.election_timeout()
        if is_number(timeout):
            raise Mistake(f"election_timeout returned {timeout!r}; it must return two times in seconds, (low, high)")
        low, high = timeout
        units = f": the servers wait {low:g} to {high:g} seconds. These are seconds, not milliseconds"
        raise Mistake(f"{where}, no leader was elected within {within:g} s{units if low >= UNLIKELY else ''}")
    await run.wait(2.0)
    term = max(peer.node.term for peer in cluster)
    await run.wait(12.0)
    now = max(peer.node.term for peer in cluster)
    if now > term:
        raise Mistake(f"{where}, elections went on without any fault: term {term} became term {now} within 12 s")
    leader = cluster.leader()
    cluster.kill(leader)
    if not await run.until(leads, within):
        raise Mistake(f"{where}, no new leader was elected within {within:g} s after {leader} had crashed")


def leads(nodes: Any) -> bool:
    """Whether a majority follows one leader."""
    return any(
        node.role == "leader" and 2 * sum(one.leader == node.id for one in nodes) > len(node.peers) for node in nodes
    )


async def fast_network(run: Servers) -> None:
    """Five servers in one room. There are no faults for 12 seconds, then the leader crashes."""
    await _timeouts(run, latency=(0.001, 0.002), within=5.0)


async def usual_network(run: Servers) -> None:
    """Five servers in one country. There are no faults for 12 seconds, then the leader crashes."""
    await _timeouts(run, latency=(0.020, 0.030), within=10.0)


async def slow_network(run: Servers) -> None:
    """Five servers on five continents. There are no faults for 12 seconds, then the leader crashes."""
    await _timeouts(run, latency=(0.200, 0.300), within=60.0)
