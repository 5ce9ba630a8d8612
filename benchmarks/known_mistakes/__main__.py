"""``python -m benchmarks.known_mistakes``: which mistakes ordinary and deep storms find, and what a deep storm costs.

It prints the tables of ``benchmarks/README.md``, which takes some minutes. ``--help`` has the options.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import replace
from random import Random
from typing import Any, Final
from unittest.mock import patch

from benchmarks.known_mistakes.chain import Chain
from benchmarks.known_mistakes.gossip import Gossip, converged
from benchmarks.known_mistakes.leases import Leases
from benchmarks.known_mistakes.multi_paxos import AcceptKeepsPromise, MultiPaxos
from benchmarks.known_mistakes.quorums import Quorums
from benchmarks.known_mistakes.raft import Raft
from benchmarks.known_mistakes.zab import Zab
from groupkit import Storm, check, storm
from groupkit.experiments.storm.deep import director
from groupkit.experiments.storm.deep.rounds import Round, draw_rounds
from groupkit.experiments.storm.deep.simpler import PLAIN, TACTICS

RIGHT: Final = (Raft, MultiPaxos, Chain, Quorums, Leases, Zab, Gossip)
WRONG: Final = [wrong for right in RIGHT for wrong in right.__subclasses__()]
OFF: Final = replace(PLAIN, reads=0)  # even a plain round reads once before it writes


def requests(random: Random) -> tuple[Any, ...]:
    """Returns a "get", or a "put" of a new value. Three in four have the key "x"."""
    key = random.choice("xxxy")
    return ("put", key, random.randrange(10**9)) if random.random() < 0.5 else ("get", key)


def storm_over(node: type, seed: int, *, deep: bool, shrink: bool = False) -> Storm:
    """Returns one storm over one of the classes, with as many peers as that needs."""
    if issubclass(node, Gossip):
        return storm(seed, node=node, requests=requests, settled=converged, deep=deep, shrink=shrink)
    peers = 5 if issubclass(node, AcceptKeepsPromise | Leases) else 4 if issubclass(node, Chain) else 3
    invariants = [check.Linearizable(check.KeyValueModel)]
    return storm(seed, node=node, peers=peers, requests=requests, invariants=invariants, deep=deep, shrink=shrink)


def failing_seeds(node: type, seeds: int, *, deep: bool) -> Iterator[int]:
    """Yields the seeds whose storms fail."""
    return (seed for seed in range(seeds) if not storm_over(node, seed, deep=deep))


def row_of_mistake(node: type, seeds: int) -> list[object]:
    """Returns the first failing seed of each kind of storm, and how the deep one shrinks."""
    ordinary = next(failing_seeds(node, seeds, deep=False), "not found")
    seed = next(failing_seeds(node, seeds, deep=True), None)
    if seed is None:
        return [ordinary, "not found", "", ""]
    began = time.process_time()
    result = storm_over(node, seed, deep=True, shrink=True)
    return [ordinary, seed, len((result.smallest or result.plan).actions), round(time.process_time() - began)]


def row_of_protocol(node: type, seeds: int) -> list[object]:
    """Returns how many deep storms over a right protocol fail, and their time in ordinary storms."""
    began = time.process_time()
    list(failing_seeds(node, seeds, deep=False))
    between = time.process_time()
    failed = len(list(failing_seeds(node, seeds, deep=True)))
    return [failed, round((time.process_time() - between) / (between - began), 1)]


def count_without(tactic: str, node: type, seeds: int) -> int:
    """Returns how many deep storms fail if no round uses ``tactic``; with "" all are used."""

    def other_rounds(random: Random) -> Iterator[Round]:
        return (replace(tactics, **{tactic: getattr(OFF, tactic)}) for tactics in draw_rounds(random))

    with patch.object(director, "draw_rounds", other_rounds) if tactic else nullcontext():
        return len(list(failing_seeds(node, seeds, deep=True)))


def show(*cells: object) -> None:
    """Prints a row of a Markdown table."""
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def main() -> None:
    """Prints the tables."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.known_mistakes")
    parser.add_argument("classes", nargs="*", help="such as Figure8 or Raft (default: all)")
    parser.add_argument("--seeds", type=int, default=100, help="how many (default: 100)")
    parser.add_argument("--without", choices=TACTICS, help="count the deep storms that fail with and without a tactic")
    given = parser.parse_args()
    by_name = {node.__name__: node for node in (*WRONG, *RIGHT)}
    if unknown := [name for name in given.classes if name not in by_name]:
        parser.error(f"there is no class {unknown[0]!r}; the classes are {', '.join(by_name)}")
    nodes = [by_name[name] for name in given.classes or by_name]
    wrong, right = [node for node in nodes if node in WRONG], [node for node in nodes if node in RIGHT]
    if given.without:
        show("mistake", "deep storms that fail", f"without `{given.without}`")
        for node in wrong:
            show(node.__name__, count_without("", node, given.seeds), count_without(given.without, node, given.seeds))
        return
    show("protocol", "mistake", "ordinary: first seed", "deep: first seed", "actions left", "seconds to shrink")
    for node in wrong:
        show(node.__mro__[1].__name__, f"`{node.__name__}`", *row_of_mistake(node, given.seeds))
    show("right protocol", "deep storms that fail", "cost in ordinary storms")
    for node in right:
        show(node.__name__, *row_of_protocol(node, given.seeds))


if __name__ == "__main__":
    main()
