"""The customers' visits with which lesson 3 tests a shop and ``read_after``. A failed visit is drawn."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from inspect import isawaitable
from typing import Any, Final, NamedTuple

from groupkit import Cluster, CommandError, ConsensusConfig, Group, KeyValue, Timeline
from groupkit_lessons.checks import illustrated, new_trial
from groupkit_lessons.picture import Picture
from groupkit_lessons.visit_picture import Fate, fates_of, roles_of, visit_picture

WAITING: Final = object()  # stands for the response of a shop that has not responded
STOCK: Final = {"tea": 40}  # earlier orders, so that finding tea does not prove that an order has taken effect
USE_FEED: Final = "Use feed in this first shop"
REAL_TIME: Final = "A timeout of asyncio would use real time"

Shop = Callable[[Group, Any], Awaitable[Any]]
ReadAfter = Callable[[Group, int], Awaitable[Any]]


class Case(NamedTuple):
    """A situation in which a customer orders at ``peer``. Before the faults begin, a is the leader."""

    text: str
    peer: str
    order: KeyValue.Append
    faults: Callable[[Cluster], Awaitable[None]] | None = None
    is_deposed: bool = False  # whether b is elected just after the order, and the links are then repaired


async def b_is_offline(trial: Cluster) -> None:
    trial.isolate("b")
    await trial.clock.advance(5)


async def b_is_catching_up(trial: Cluster) -> None:
    """Leaves b at the point where it knows the leader again, but lacks an entry."""
    await b_is_offline(trial)
    await trial["a"].group.execute(KeyValue.Put("tea", STOCK["tea"]))
    await trial.clock.advance(1)
    trial.heal()
    while trial["b"].group.leader() is None:
        await trial.clock.advance(0.001)


async def followers_are_down(trial: Cluster) -> None:
    trial.kill("b", "c")


async def a_is_cut_off(trial: Cluster) -> None:
    trial.isolate("a")
    trial.at(1.2, "heal")


async def c_is_cut_off(trial: Cluster) -> None:
    trial.isolate("c")


async def c_hears_nothing(trial: Cluster) -> None:
    trial.cut("a", "c", one_way=True)


AT_LEADER: Final = Case("at the leader", "a", KeyValue.Append("rice", 12))
CASES: Final = (
    Case("at a follower", "b", KeyValue.Append("coffee", 3)),
    Case("at a peer that is offline", "b", KeyValue.Append("tea", 2), b_is_offline),
    Case("while both followers are down", "a", KeyValue.Append("tea", 5), followers_are_down),
    Case("at a leader that was just cut off", "a", KeyValue.Append("tea", 3), a_is_cut_off),
    Case("at a leader that is cut off for a moment", "a", KeyValue.Append("tea", 40), a_is_cut_off, is_deposed=True),
    AT_LEADER,
    Case("at the other follower", "c", KeyValue.Append("milk", 0)),
    Case("at a follower that is still catching up", "b", KeyValue.Append("tea", 7), b_is_catching_up),
)
# The first shop's ``feed`` does not return in these cases, and its task does not ask it to handle that.
CAREFUL_CASES: Final = (
    Case("at a follower that was just cut off", "c", KeyValue.Append("tea", 4), c_is_cut_off),
    Case("at a follower that no longer hears the leader", "c", KeyValue.Append("tea", 6), c_hears_nothing),
)


async def start_case(case: Case) -> Cluster:
    config = ConsensusConfig(heartbeat_interval=0.1, election_timeout=0.3, election_timeout_jitter=0.3)
    trial = new_trial(3, machine=KeyValue, config=config, seed=7)
    await trial["a"].group.transfer_leadership("a")
    await trial["a"].group.execute(KeyValue.Put("tea", STOCK["tea"]))
    await trial.when().converged()
    if case.faults is not None:
        await case.faults(trial)
    return trial


class Visit(NamedTuple):
    """What happened when a customer ordered something."""

    response: Any  # ``WAITING`` if there was none, or the ``CommandError`` that the shop has raised
    was_online: bool  # whether the peer was online when the customer arrived
    is_immediate: bool
    was_sent: bool  # whether the order had reached a log at the response
    is_committed: bool  # in the end
    began: float
    run: Timeline
    picture: Picture


async def visit_shop(shop: Shop, case: Case) -> Visit:
    async def customer() -> tuple[Any, float, dict[str, Fate]]:
        call = shop(group, case.order)
        if not isawaitable(call):
            raise TypeError("define your shop with async def, so that it can await the order")
        try:
            response = await call
        except CommandError as error:
            response = error
        return response, trial.clock.now, fates_of(trial, case.order)

    async with await start_case(case) as trial:
        group, began = trial[case.peer].group, trial.clock.now
        roles, was_online = roles_of(trial), group.is_online()
        task = asyncio.ensure_future(customer())
        await trial.clock.advance(0.001)
        is_immediate = task.done()
        if case.is_deposed:  # heals before a shop times out
            trial.timeout_now("b")
            trial.at(0.02, "heal")
        await trial.clock.advance(3)
        still_waiting = WAITING, trial.clock.now, fates_of(trial, case.order)
        response, responded, at_response = still_waiting if task.cancel() else task.result()
        trial.heal()
        if not trial["b"].alive:  # With only b, which needs the vote of a, an order that only a has survives.
            trial.restart("b")
        await trial["b"].group.query(KeyValue.Items())
        trial.recover()
        await trial.clock.advance(2)
        in_the_end = fates_of(trial, case.order, earlier=at_response)
    request = f"orders {case.order.value} {case.order.key}"
    columns = {"after 3 s" if response is WAITING else "at the response": at_response, "in the end": in_the_end}
    return Visit(
        response,
        was_online,
        is_immediate,
        was_sent=bool(trial.timeline.entries()["appended"].between(began, responded).any()),
        is_committed=Fate.COMMITTED in in_the_end.values(),
        began=began,
        run=trial.timeline,
        picture=visit_picture(roles, case.order, case.peer, request, response_text(response), columns),
    )


def response_text(response: object) -> str:
    if response is WAITING:
        return "no response"
    return type(response).__name__ if isinstance(response, CommandError) else repr(response)


async def judge_shop(shop: Shop, careful: bool) -> str:
    cases = (*CASES, *CAREFUL_CASES) if careful else CASES
    for case in cases:
        visit = await visit_shop(shop, case)
        problem = missing_response(visit, case, careful) or wrong_response(visit, case, careful)
        if problem and visit.response == "closed" and case is CASES[0] and not visit.is_committed:
            problem += f".\n{await why_closed(shop)}"
        if problem:
            return illustrated(f"Not yet: {case.text}, {problem}", visit.picture)
    return f"Right: your shop passes in all {len(cases)} situations"


async def why_closed(shop: Shop) -> str:
    """Explains the test that closes a shop at a healthy follower. A visit to the leader tells the two apart."""
    if (await visit_shop(shop, AT_LEADER)).response == "closed":
        return "b is online, and is_online() says so. when().online() only waits, and returns None"
    return "is_leader() is false at a follower. If is_online() is true, it can forward the order"


def missing_response(visit: Visit, case: Case, careful: bool) -> str:
    """Says why the customer got no response, or returns "" if there was one."""
    if visit.response is None:
        return "your shop returns nothing"
    if visit.response is WAITING:
        problem = "the customer waits for more than 3 seconds"
        advice = f"Pass execute a timeout= of less than 3 seconds. {REAL_TIME}"
    elif isinstance(visit.response, CommandError):
        problem, advice = f"the customer gets {type(visit.response).__name__}", "Catch CommandError"
    else:
        return ""
    if case.faults is None:
        return f"{problem}, although nothing has failed"
    if not visit.was_online:
        is_late = careful and visit.response is WAITING  # A careful shop may wait for a moment until it is online.
        return f"{problem}.\nCall is_online() first{f', or limit each wait. {REAL_TIME}' if is_late else ''}"
    return f"{problem}.\n{advice if careful else USE_FEED}"


def allowed_responses(visit: Visit, case: Case, careful: bool) -> list[str]:
    """The first shop must respond like the solution. After a fault, a careful shop may give any true response."""
    if careful and case.faults is not None:
        return ["confirmed", "closed", "unknown"]
    return ["confirmed" if visit.was_online else "closed"]


def wrong_response(visit: Visit, case: Case, careful: bool) -> str:
    """Says what is wrong with the response or with the submitted commands, or returns "" if nothing is."""
    said, order, commands = visit.response, case.order, visit.run.commands()
    writes = commands[commands["submitted"] >= visit.began]
    attempts, others = (writes[(writes["command"] == repr(order)) == is_order] for is_order in (True, False))
    # Only an attempt that has surely failed may be repeated.
    if not attempts["outcome"].iloc[:-1].isin(["lost", "offline"]).all():
        return "you submit the order again.\nBoth attempts could be committed"
    if not others.empty:
        ordered, submitted = f"{order.key} ({order.value})", others["command"].iloc[0]
        return f"the customer orders {ordered}, but you submit {submitted}.\nSubmit the argument order"
    if not careful and visit.was_online and case.faults is not None and not visit.is_immediate:
        return f"the customer has to wait.\n{USE_FEED}"
    if said not in (allowed := allowed_responses(visit, case, careful)):
        return f"the customer gets {said!r} instead of {' or '.join(allowed)}"
    if said == "closed" and visit.is_committed:
        return "you return 'closed', but the order is committed"
    if said != "confirmed":
        return ""
    if attempts.empty:
        return "you return 'confirmed'.\nYour shop never submits the order"
    if not visit.was_sent and case.faults is None:
        return "you confirm the order before the leader has it.\nIs an await missing?"
    if careful and not visit.is_committed:
        is_replaced = visit.run.entries()["discarded"].notna().any()
        cause = "\nAnother leader has replaced its entry" if is_replaced else ""
        return f"you return 'confirmed', but the order is lost.{cause}"
    return ""


# -- read_after


class ReadCase(NamedTuple):
    """A situation in which a customer who has just ordered reads at a follower, or at the leader."""

    text: str
    latency: float = 0.01  # from the leader to that follower
    earlier_orders: int = 0  # of other customers, which are still on their way to that follower
    later_orders: int = 0  # of other customers, before the read
    at_leader: bool = False
    election_timeout: float = ConsensusConfig().election_timeout


READ_CASES: Final = (
    ReadCase("with a slow link", latency=1.5),
    ReadCase("immediately after the write"),
    ReadCase("a second after the write", later_orders=2),
    ReadCase("at the leader", at_leader=True),
    # The followers are patient here, because a strong query fails at a peer that has given up on its leader.
    ReadCase("with a very slow link and many orders", latency=70, earlier_orders=40, election_timeout=300),
)
ORDERS: Final = (KeyValue.Append("tea", 40), KeyValue.Append("rice", 0), KeyValue.Append("tea", 3))  # ours is the last


async def judge_read(read_after: ReadAfter) -> str:
    for case in READ_CASES:
        config = ConsensusConfig(election_timeout=case.election_timeout)
        async with new_trial(3, machine=KeyValue, config=config, seed=7) as trial:
            if verdict := await try_read(read_after, case, trial):
                return verdict
    return "Right: the customer always sees the order"


async def try_read(read_after: ReadAfter, case: ReadCase, trial: Cluster) -> str:
    """Returns a verdict if the customer does not get the orders that the solution would return, or else ""."""

    async def customer() -> tuple[Any, dict[str, Fate], bool]:
        began = trial.clock.now
        result = await read_after(peer.group, index)
        return result, fates_of(trial, order), trial.clock.now > began

    await trial.when().converged()
    leader = trial[await trial.when().leader_elected()]
    follower = next(peer for peer in trial if peer is not leader)
    trial.link(leader, follower).latency = case.latency
    right = {"tea": 43, "rice": 0}
    for _ in range(case.earlier_orders):
        await leader.group.execute(KeyValue.Append("bread", 1))
        await trial.clock.advance(0.5)
        right["bread"] = right.get("bread", 0) + 1
    for order in ORDERS:
        await trial.clock.advance(0.5)
        index = await leader.group.execute(order)
    for _ in range(case.later_orders):
        await leader.group.execute(KeyValue.Append("milk", 1))
        await trial.clock.advance(0.5)
        right["milk"] = right.get("milk", 0) + 1

    peer, roles = leader if case.at_leader else follower, roles_of(trial)
    at_request = fates_of(trial, order)
    read = asyncio.ensure_future(customer())
    await trial.clock.advance(0.2 + 4 * case.latency)
    result, at_response, has_waited = (WAITING, fates_of(trial, order), True) if read.cancel() else read.result()
    if result == right:
        return ""
    if result is WAITING:
        problem = "you keep waiting although the order is there.\nWait with reaches(index)"
    elif at_response[peer.id] is Fate.COMMITTED:
        problem = f"the customer gets {result!r}, not {right}.\nQuery after the wait, and return answer.result"
    else:
        problem = f"the customer does not see the order.\n{why_not_seen(at_response[peer.id], has_waited)}"
    columns = {"at the request": at_request, "later" if result is WAITING else "at the response": at_response}
    picture = visit_picture(roles, order, peer.id, "reads the orders", response_text(result), columns)
    return illustrated(f"Not yet: {case.text}, {problem}", picture)


def why_not_seen(fate: Fate, has_waited: bool) -> str:
    if fate is Fate.STORED:
        return "The order is in this peer's log, but not committed there yet. Wait until it is."
    if has_waited:
        return "Your function stops waiting before the order has reached this peer."
    return "Your function did not wait. Is an await missing, or was the condition already true?"
