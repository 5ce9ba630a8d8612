"""Deals with the functions that ``at`` had called in the part of a run that a reload undoes.

A recording holds the calls that such a function has made, but not the function, so the new run would silently lack it.
``recover`` needs none of the user's code, and is scheduled again. Any other function is reported.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from groupkit.cluster.network import run_of
from groupkit.internal.wording import listed

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.cluster.run import CalledFunction, Position

MAX_NAMED_FUNCTIONS: Final = 3


def restore_functions(cluster: Cluster, called: list[CalledFunction], kept_until: Position) -> list[str]:
    """Returns sentences about those ``called`` functions that the reloaded ``cluster`` has not repeated."""
    sentences, lost = [], []
    for function in called:
        time = function.ended.time
        if function.ended <= kept_until:
            run_of(cluster).called_functions.append(function)  # A later reload may go back further.
        elif function.is_recover and function.scheduled <= kept_until:
            cluster.at(max(0.0, time - kept_until.time), "recover")
            sentences.append(f'The "recover" at {time:.4g} s is scheduled again.')
        else:
            lost.append(f"`{function.name}` at {time:.4g} s")

    if len(lost) > MAX_NAMED_FUNCTIONS:
        lost[MAX_NAMED_FUNCTIONS:] = [f"{len(lost) - MAX_NAMED_FUNCTIONS} more"]
    if lost:
        sentences.append(f"Going back has also undone what `at` had called: {listed(lost)}. Schedule again as needed.")
    return sentences
