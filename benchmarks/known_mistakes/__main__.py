"""``python -m benchmarks.known_mistakes``: which bugs each kind of storm finds, and what each kind costs.

It prints the results for ``benchmarks/README.md``, which takes many minutes. ``--help`` lists the options.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Iterator
from random import Random
from typing import Any, Final

from benchmarks.known_mistakes.chain import Chain
from benchmarks.known_mistakes.client_tables import BROKEN_TABLES, Sessions, appends
from benchmarks.known_mistakes.gossip import Gossip, converged
from benchmarks.known_mistakes.invalidation import Invalidation
from benchmarks.known_mistakes.isr import Broker, storm_arguments
from benchmarks.known_mistakes.lasting_failures import NEED_A_DEAD_PEER
from benchmarks.known_mistakes.leases import Leases
from benchmarks.known_mistakes.multi_paxos import AcceptKeepsPromise, MultiPaxos
from benchmarks.known_mistakes.quorums import Quorums
from benchmarks.known_mistakes.raft import Raft
from benchmarks.known_mistakes.viewstamped import Viewstamped
from benchmarks.known_mistakes.zab import Zab
from groupkit import Storm, check, storm

RIGHT: Final = (Raft, MultiPaxos, Chain, Quorums, Leases, Zab, Gossip, Invalidation, Broker, Viewstamped, Sessions)
SUBCLASSES: Final = [wrong for right in RIGHT for wrong in right.__subclasses__()]
WRONG: Final = list(dict.fromkeys([*SUBCLASSES, *BROKEN_TABLES, *NEED_A_DEAD_PEER]))
KINDS: Final = ("ordinary", "deep", "races")


def requests(random: Random) -> tuple[Any, ...]:
    """Returns a "get", or a "put" of a new value. Three in four have the key "x"."""
    key = random.choice("xxxy")
    return ("put", key, random.randrange(10**9)) if random.random() < 0.5 else ("get", key)


def arguments_for(node: type) -> dict[str, Any]:
    """Returns the arguments that test one of the classes. ``peers`` is None if three are enough."""
    if issubclass(node, Broker):
        return storm_arguments(node)
    arguments = {"node": node, "requests": appends if issubclass(node, Sessions) else requests}
    if issubclass(node, Gossip):
        return {**arguments, "invariants": [], "settled": converged}
    peers = 5 if issubclass(node, AcceptKeepsPromise | Leases) else 4 if issubclass(node, Chain) else None
    return {**arguments, "peers": peers, "invariants": [check.Linearizable(check.KeyValueModel)]}


def storm_over(node: type, seed: int, **more: Any) -> Storm:
    """Returns one storm over one of the classes. ``more`` is passed to ``storm``."""
    return storm(seed, **arguments_for(node), **{"shrink": False, **more})


def failing_seeds(node: type, kind: str, seeds: range, **more: Any) -> Iterator[int]:
    """Yields the seeds for which this kind of storm does not pass."""
    return (seed for seed in seeds if not storm_over(node, seed, deep=kind == "deep", races=kind == "races", **more))


def first_failing_seeds(node: type, kinds: list[str], seeds: int, **more: Any) -> list[object]:
    """Returns the first failing seed of each kind of storm."""
    return [next(failing_seeds(node, kind, range(seeds), **more), "not found") for kind in kinds]


def failures_and_times(node: type, kinds: list[str], seeds: int, **more: Any) -> list[str]:
    """Returns, for each kind of storm, how many seeds fail and the mean CPU time of a seed."""
    failures, seconds = dict.fromkeys(kinds, 0), dict.fromkeys(kinds, 0.0)
    for seed in range(seeds):
        for kind in kinds:  # The kinds take turns, so that a change in the processor's speed affects them all.
            began = time.process_time()
            failures[kind] += len(list(failing_seeds(node, kind, range(seed, seed + 1), **more)))
            seconds[kind] += time.process_time() - began
    return [f"{failures[kind]}; {1000 * seconds[kind] / seeds:.0f} ms" for kind in kinds]


def show(*cells: object) -> None:
    """Prints a row of a Markdown table."""
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def main() -> None:
    """Prints the tables."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.known_mistakes")
    parser.add_argument("classes", nargs="*", help="such as Figure8 or Raft (default: all)")
    parser.add_argument("--seeds", type=int, default=100, help="how many (default: 100)")
    parser.add_argument("--kind", choices=KINDS, action="append", help="run only this kind of storm (can be repeated)")
    parser.add_argument("--only", choices=("bugs", "correct"), help="run only the classes with a bug, or those without")
    parser.add_argument("--retries", action="store_true", help="pass retries=True, which not all protocols allow")
    parser.add_argument("--down", action="store_true", help="pass down=1, which not all protocols allow")
    given = parser.parse_args()
    by_name = {node.__name__: node for node in (*WRONG, *RIGHT)}
    if unknown := [name for name in given.classes if name not in by_name]:
        parser.error(f"there is no class {unknown[0]!r}; the classes are {', '.join(by_name)}")
    nodes = [by_name[name] for name in given.classes or by_name]
    more = {"retries": given.retries, "down": int(given.down)}
    kinds = given.kind or [kind for kind in KINDS if kind != "races" or not any(more.values())]

    if given.only != "correct":
        show("protocol", "bug", *[f"{kind}: first seed" for kind in kinds])
        for node in filter(WRONG.__contains__, nodes):
            protocol = next(right for right in RIGHT if issubclass(node, right))
            show(protocol.__name__, f"`{node.__name__}`", *first_failing_seeds(node, kinds, given.seeds, **more))
    if given.only != "bugs":
        show("correct protocol", *[f"{kind}: failures; time per seed" for kind in kinds])
        for node in filter(RIGHT.__contains__, nodes):
            show(node.__name__, *failures_and_times(node, kinds, given.seeds, **more))


if __name__ == "__main__":
    main()
