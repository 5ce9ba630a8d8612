"""Writes the live headline of a fork, which compares it with its original (see ``../comparison.py``). For example::

    Without the kill of e: no outage instead of 8.3 s; 31 more commits
    Compared with the original from 34 s to 44.5 s. One fork does not prove a cause.

The numbers cover only the period that both runs have. They are the total length of the outages, and the difference in
the growth of the commit index. A safety problem or an ongoing outage of the fork is more urgent than the comparison,
which then moves to the second line.
"""

from __future__ import annotations

from typing import Final

from groupkit.internal.wording import counted
from groupkit.timeline.analysis.outages import outages_since
from groupkit.timeline.content.bars.bar import ROUNDS_TO_ZERO
from groupkit.timeline.content.comparison import Comparison, has_safety_problem, service_in
from groupkit.timeline.content.findings import Window
from groupkit.timeline.content.findings.attribution import SIMULTANEOUS
from groupkit.timeline.content.headline.experiment import ever_shorter
from groupkit.timeline.content.headline.latest import latest_headline
from groupkit.timeline.content.headline.text import Headline, sentences
from groupkit.timeline.content.times import duration_text
from groupkit.timeline.recording import Recording

NO_PROOF: Final = "One fork does not prove a cause"
ANY_FORK: Final = "this fork"


def comparison_headline(run: Recording, comparison: Comparison) -> Headline:
    """Returns the headline of the fork ``run``."""
    since_start = Window.of(run, comparison.start - SIMULTANEOUS)
    is_unsafe = has_safety_problem(since_start)
    urgent = latest_headline(since_start) if is_unsafe else _headline_of_ongoing_outage(run)

    shared = Window.of(run, comparison.start, comparison.end)
    if shared.end <= shared.start + ROUNDS_TO_ZERO:
        return urgent or Headline("none", _first_lines(run, comparison, ["nothing to compare yet"]))

    period = f"Compared with the original from {_time_text(shared.start)} to {_time_text(shared.end)}"
    problem = next((one.text for one in comparison.safety_problems if one.time <= shared.end), "")
    of_original = problem and f"In the original, {problem}"
    results = _results(shared, comparison, is_safe=not (is_unsafe or problem))
    if urgent:
        answer = f"{period}: {'; '.join(results)}"
        return urgent._replace(cause=sentences(of_original, answer, NO_PROOF, urgent.cause))
    if problem:
        results.insert(0, "the original was unsafe")
    return Headline("none", _first_lines(run, comparison, results), sentences(of_original, period, NO_PROOF))


def _headline_of_ongoing_outage(run: Recording) -> Headline | None:
    for outage in outages_since(run, run.end):
        if outage.open and not outage.is_harmless:
            return latest_headline(Window.of(run, outage.start - SIMULTANEOUS))
    return None


def _first_lines(run: Recording, comparison: Comparison, results: list[str]) -> list[str]:
    """Returns the alternative wordings. The results matter more than the change, which a widget also shows above."""
    change = comparison.change or ANY_FORK
    if comparison.has_own_calls:
        change = f"{comparison.change}, with your changes".removeprefix(", ")
    answer = "; ".join(results)
    return ever_shorter(run, [f"{change}: {answer}", f"{ANY_FORK}: {answer}", answer, results[0]])


def _results(shared: Window, comparison: Comparison, *, is_safe: bool) -> list[str]:
    run, start, end = shared
    fork, original = service_in(shared, of_clients=comparison.of_clients), comparison.original
    has_requests = fork.has_requests or original.has_requests
    if comparison.of_clients and not has_requests:
        return ["no leader or client to compare"]

    noun = "client outage" if comparison.of_clients else "outage"
    results = [_outages_text(noun, fork.downtime(start, end), original.downtime(start, end))]
    # Without writes, only new leaders commit entries. With a caveat, the writes keep times that suit the original.
    # After a safety problem, the commit index can fall, or belong to either of two histories.
    has_writes = has_requests and (fork.has_writes or original.has_writes)
    if has_writes and is_safe and not run.caveat:
        results.append(_commits_text(fork.commits(start, end) - original.commits(start, end)))
    return results


def _outages_text(noun: str, in_fork: float, in_original: float) -> str:
    new, old = (duration_text(seconds) if seconds > ROUNDS_TO_ZERO else "" for seconds in (in_fork, in_original))
    text = f"{new} of {noun}" if new else f"no {noun}"
    return f"{text}, as in the original" if new == old else f"{text} instead of {old or 'none'}"


def _commits_text(surplus: int) -> str:
    if surplus == 0:
        return "as many commits"
    return counted(abs(surplus), "more commit" if surplus > 0 else "fewer commit", ",")


def _time_text(time: float) -> str:
    """Formats a time precisely enough for the reader to look up the numbers in a DataFrame."""
    return f"{round(time, 2):.12g} s"
