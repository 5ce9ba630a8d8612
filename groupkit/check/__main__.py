"""``groupkit check``: whether a recorded history is linearizable."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from time import monotonic
from typing import TextIO

from groupkit.check import CounterModel, KeyValueModel, Model, RegisterModel, linearizable
from groupkit.check.doubts import coarse_times
from groupkit.check.formats import read
from groupkit.check.formats.cells import value_of
from groupkit.check.formats.reading import READS, Reading, model_for
from groupkit.check.formats.text import MAX_BYTES
from groupkit.check.work import MAX_MEMORY, MemoryBound

MODELS: dict[str, type[RegisterModel | KeyValueModel | CounterModel]] = {
    "register": RegisterModel,
    "key-value": KeyValueModel,
    "counter": CounterModel,
}
LINEARIZABLE, NOT_LINEARIZABLE, REFUSED, NOT_KNOWN = range(4)  # exit statuses
QUIET_SECONDS = 2.0
OWN_MODEL = "for another workload, write a model and call check.linearizable(check.read_history(FILE), model)"


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command. Returns the exit status."""
    given = _parser().parse_args(arguments)
    try:
        return _check(given)
    except (OSError, ValueError) as error:
        _print(f"groupkit check: {error}", sys.stderr)
        return REFUSED
    except KeyboardInterrupt:
        why = "the check was interrupted"
    except MemoryBound as error:
        why = str(error)
    except MemoryError:
        why = "the memory ran out. Check a shorter history"
    _print(f"Not known whether linearizable: {why}.", sys.stdout)
    return NOT_KNOWN


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="groupkit check",
        description="Check whether a history is linearizable. Takes Jepsen's history (EDN, JSON or text) and CSV files "
        "with the columns client, call, start, end and result.",
        epilog="Exit status: 0 if it is, 1 if it is not, 2 if the file or an option is refused, 3 if it is not known.",
    )
    add = parser.add_argument
    add("file", metavar="FILE")
    add("--model", choices=MODELS, help="default: the one that takes all calls")
    add("--initial", metavar="VALUE", help="the value at the start, in a store of each key (default: none; counter: 0)")
    add("--budget", metavar="STEPS", type=_limit, help="the most steps to search (default: none)")
    add("--seconds", type=float, help="the longest time to search (default: no limit)")
    add("--max-bytes", metavar="N", type=_limit, default=MAX_BYTES, help=f"of the file (default: {MAX_BYTES:,})")
    add("--max-memory", metavar="N", type=_limit, default=MAX_MEMORY, help=f"in bytes (default: {MAX_MEMORY:,})")
    return parser


def _limit(text: str) -> int:
    try:
        number = sys.maxsize if text.lower() == "none" else int(float(text.replace(",", "")))
    except (ValueError, OverflowError):
        number = 0
    if number < 1:
        raise argparse.ArgumentTypeError(f"write a number from 1, such as 5000 or 1e9, or none, not {text!r}")
    return number


def _check(given: argparse.Namespace) -> int:
    reading = read(given.file, max_bytes=given.max_bytes, max_memory=given.max_memory)
    kind = MODELS[_model_name(reading, given)]
    model = kind() if given.initial is None else kind(value_of(given.initial))
    summary = "\n".join(_summary(reading, model))
    found = linearizable(
        reading.operations,
        model,
        budget=given.budget,
        seconds=given.seconds,
        progress=Progress(summary),
        max_memory=given.max_memory,
    )
    if all(one.ret is None for one in reading.operations):
        status, verdict = NOT_KNOWN, "Not known whether linearizable: no call has a result, so nothing was checked."
    elif found.unknown:
        status, verdict = NOT_KNOWN, str(found).replace("budget=", "--budget or --seconds")
    else:
        status, verdict = LINEARIZABLE if found else NOT_LINEARIZABLE, str(found)
    _print("\n".join([verdict, *[line for line in summary.splitlines() if line != found.doubt]]), sys.stdout)
    return status


def _model_name(reading: Reading, given: argparse.Namespace) -> str:
    """The model that takes all calls. Those that failed show the workload, too."""
    calls = reading.operations if given.model else reading.operations + reading.failed
    name = given.model or model_for(calls[0].input)
    for one in calls:
        fitting = model_for(one.input)
        if fitting is None:
            raise ValueError(
                f"no ready-made model takes {one}. They take read, write V, cas OLD NEW; get K, put K V, append K V, "
                f"delete K, cas K OLD NEW; value, inc N, dec N, reset; {OWN_MODEL}"
            )
        if fitting != name:
            raise ValueError(f"{one} is a call of the {fitting} model, not of the {name} model; {OWN_MODEL}")
    if not given.model and given.initial is None and all(one.input[0] == "read" for one in calls):
        for one in calls:
            if isinstance(one.output, dict | list):
                raise ValueError(f"nothing writes what {one} returns. For a register, give --initial; {OWN_MODEL}")
    return str(name)


def _summary(reading: Reading, model: Model) -> Iterator[str]:
    """What was read, and what the verdict does not cover."""
    returned = [one for one in reading.operations if one.ret is not None]
    calls, unknown = len(reading.operations) + len(reading.failed), len(reading.operations) - len(returned)
    yield (
        f"Read as {reading.format}, for {model!r}: {calls:,} call{'' if calls == 1 else 's'}, {len(returned):,} ok, "
        f"{len(reading.failed):,} failed, {unknown:,} unknown."
    )
    yield from filter(None, [*reading.notes, coarse_times(returned)])
    ends = {(one.client, one.ret): one for one in reversed(returned)}
    if any(ends.get((one.client, one.call), one) is not one for one in returned):
        yield "Some calls start at the time at which another of the same client ends. They count as concurrent."
    if returned and not any(one.input[0] in (*READS, "cas") for one in returned):
        yield "No read has a result, so a lost write may not show."


class Progress:
    """Reports a long search on standard error: after two seconds, and then every five."""

    def __init__(self, summary: str) -> None:
        self._before = f"{summary}\nThis search may take long; --seconds or --budget sets a limit.\n"
        self._began = monotonic()
        self._due = QUIET_SECONDS

    def __call__(self, steps: int) -> None:
        seconds = monotonic() - self._began
        if seconds >= self._due:
            _print(f"{self._before}Searching: {steps:,} steps in {seconds:.0f} s", sys.stderr)
            self._before, self._due = "", seconds + 5


def _print(text: str, stream: TextIO) -> None:
    """Escapes the characters that the stream cannot encode: on Windows, a pipe is not UTF-8."""
    encoding = getattr(stream, "encoding", None) or "utf-8"
    print(text.encode(encoding, "backslashreplace").decode(encoding), file=stream, flush=True)


if __name__ == "__main__":
    sys.exit(main())
