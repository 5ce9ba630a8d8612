"""Writes runs and pickles with the installed release, for tests that later releases can still open them.

Usage: ``python tests/data/write.py FOLDER``
"""

import gzip
import json
import pickle
import sys
from contextlib import suppress
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import groupkit
from groupkit import Cluster, ConsensusConfig, Counter, Index, KeyValue, Rules, Timeline, run, storm
from groupkit.check import Operation

FRAMES = ("events", "leadership", "roles", "elections", "messages", "bonds", "faults", "commands")
AT = (  # each fault verb, with every form of its arguments
    ("kill", "a"), ("restart", "a"), ("kill", "b"), ("restart", "b", True), ("freeze", "b"), ("thaw", "b"),
    ("cut", "a", "b"), ("cut", "a", "c", True), ("heal", "a", "b"), ("heal",), ("isolate", "c"), ("heal",),
    ("partition", {"a", "b"}, {"c"}), ("partition", ["a"]), ("heal",), ("drift", "b", 1.5), ("timeout_now", "b"),
    ("align_timers",), ("spread_timers",), ("set_latency", 0.01), ("set_latency", (0.01, 0.02)),
    ("random_faults", 4), ("end_random_faults",), ("random_faults",), ("end_random_faults",),
)  # fmt: skip


async def faults() -> Timeline:
    """Record faults that are injected immediately and on a schedule, and commands whose outcome is unknown."""
    async with Cluster(3, machine=Counter, seed=11) as c:
        leader = await c.when().leader_elected()
        one, other = (peer.id for peer in c if peer.id != leader)
        for verb, *arguments in AT:
            getattr(c, verb)(*arguments)
            await c.clock.advance(0.1)
        c.partition({leader}, {one, other})
        with suppress(Exception):
            await c[leader].group.execute(Counter.Increment(1), timeout=0.3)
        c.heal()
        for name, value in {"latency": 0.05, "loss": 0.2, "duplicate": 0.2, "reorder": 0.2}.items():
            setattr(c.link(one, other), name, value)
        while len(c.in_flight()) < 2:
            await c.clock.advance(0.003)
        first, second = c.in_flight()[:2]
        c.drop_message(first)
        c.duplicate_message(second.number, 0.1)
        c.delay_message(second, 0.5)
        for place, (verb, *arguments) in enumerate(AT):
            c.at(0.1 * place, verb, *arguments)
        await c.clock.advance(6)
        await c[one].group.execute_many([Counter.Increment(2), Counter.Increment(3)])
        await c[other].group.query(Counter.Value())
        if hasattr(c, "slow_disk"):
            await format_5(c)
        return c.timeline


async def format_5(c: Cluster) -> None:
    """Add what format 5 introduced: disk faults, and a line printed by an app."""

    @c.on_leader
    async def job(group: Any) -> None:
        print("leads")

    c.slow_disk("a", 0.1)
    c.unsynced_disk("b", 10)
    await c["b"].group.execute(Counter.Increment(1))
    c.kill("b")
    c.mend_disk("a")
    await c.clock.advance(1)


async def bonded() -> Timeline:
    """Record a bonded group in which both sides of a partition commit, and one history survives."""
    config = ConsensusConfig(snapshot_every=3)
    async with Cluster(3, machine=KeyValue, seed=5, quorum="bonded", config=config) as c:
        await c.when().leader_elected()
        for number in range(4):
            await c["b"].group.execute(KeyValue.Put("k", [number]))
        c.partition(["a"], ["b", "c"])
        await c.clock.advance(8)
        for peer in ("a", "b"):
            await c[peer].group.execute(KeyValue.Put(peer, {1: (2, 3)}))
        c.heal()
        await c.clock.advance(12)
        return c.timeline


async def own() -> Timeline:
    """Record a protocol other than the built-in Raft."""
    async with Cluster(3, node=import_module("groupkit.textbook").Raft, seed=4) as c:
        await c.clock.advance(2)
        c.partition(["a"], ["b", "c"])
        await c.clock.advance(3)
        return c.timeline


async def forked() -> Timeline:
    """Record the inputs of format 6: a new seed, omitted and ended random faults, a timeout, a write to a dead peer."""
    async with Cluster(3, machine=Counter, seed=3) as c:
        await c.clock.advance(4)
        c.kill("a")
        with suppress(Exception):
            await c["a"].group.execute(Counter.Increment(1))
        c.restart("a")
        c.isolate("b")
        with suppress(Exception):
            await c["b"].group.execute(Counter.Increment(2), timeout=0.3)
        c.heal()
        c.random_faults(4)
        await c.clock.advance(12)
    faults = c.timeline.faults()
    first_random = faults.iloc[list(faults["verb"]).index("random_faults") + 1]
    async with groupkit.fork(c.timeline, 2.0, without=first_random, seed=1) as other:
        await other.clock.advance(12)
    async with groupkit.fork(other.timeline, 12.0, without="all") as last:
        await last.clock.advance(3)
        return last.timeline


async def clients() -> Timeline:
    """Record what format 7 adds: clients, requests to a dead peer, a wait between two calls, and pending calls."""
    async with Cluster(3, machine=Counter, seed=6) as c:
        c.client(every=0.5)
        with c.client(every=0.5, peer="a", command=Counter.Increment(10)):
            await c.clock.sleep(4)
            c.kill("a")
            await c.clock.sleep(2)
        c.restart("a")
        await c.clock.sleep(0.5)
        c.isolate("b")
        await c.clock.sleep(0)
        c.isolate("c")
        await c.clock.sleep(2)
        c.heal()
        await c.clock.sleep(2)
    async with groupkit.fork(c.timeline, 5.0) as other:
        await other.clock.advance(2)
        return other.timeline


async def given() -> Timeline:
    """Record a run that starts from a ``Situation``, and a request to a node."""
    situation = groupkit.Situation(["1 2 4", "1 2", "1 3"], down=["c"])
    async with Cluster(situation, seed=1) as c:
        await c.clock.advance(2)
        with suppress(Exception):
            await c["a"].request("x", timeout=1)
        return c.timeline


async def values() -> list[Any]:
    """Return objects other than timelines that users may pickle."""
    async with Cluster(3, machine=KeyValue, seed=2) as c:
        leader = await c.when().leader_elected()
        index = await c["a"].group.execute(KeyValue.Put("k", [1]))
        found = await c["a"].group.query(KeyValue.Items())
        group = c[leader].group
        kept = [leader, Index(int(index)), group.term(), group.id(), group.config(), c.quorum, found, *c.history()]
        return [*kept, Rules().without("pre_vote"), KeyValue.Append("k", "v"), Operation("ann", 0.0, None, ("read",))]


def facts_of(timeline: Timeline) -> dict[str, Any]:
    """Return the end time and the DataFrames' row counts, which must be the same when the run is loaded."""
    return {"end": round(timeline.end, 6), **{name: len(getattr(timeline, name)()) for name in FRAMES}}


def write(folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    facts: dict[str, Any] = {}
    stored: dict[str, Any] = {}
    makers = [faults, bonded]
    if find_spec("groupkit.textbook"):  # 0.1.0 had only Raft
        makers.append(own)
    if hasattr(groupkit, "fork"):
        makers.append(forked)
    if hasattr(groupkit, "Situation"):
        makers += [clients, given]
    for make in makers:
        name, timeline = make.__name__, run(make)
        timeline.save(folder / f"{name}.jsonl.gz")
        stored[name] = timeline
        facts[name] = facts_of(timeline)
    stored["loaded"] = Timeline.load(folder / "bonded.jsonl.gz")
    facts["loaded"] = facts["bonded"]
    stored["values"] = run(values)
    facts["values"] = [repr(value) for value in stored["values"]]
    stored["storm"] = next(s for s in (storm(n, rules=Rules().without("one_vote_a_term")) for n in range(9)) if not s)
    facts["storm"] = {"harm": stored["storm"].harm, "call": stored["storm"].replay_line}
    for name, value in stored.items():
        (folder / f"{name}.pickle.gz").write_bytes(gzip.compress(pickle.dumps(value), mtime=0))
    (folder / "facts.json").write_text(json.dumps(facts, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    write(Path(sys.argv[1]))
