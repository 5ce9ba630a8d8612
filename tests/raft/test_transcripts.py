"""Compares whole runs of Raft with the text files in ``transcripts/``.

A transcript contains comments (#), calls (>>>), and the events that follow each call. After a change of behaviour or
wording, run ``python -m tests.raft.test_transcripts --rewrite`` and review the diff.
"""

import ast
import inspect
import sys
from pathlib import Path

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, run
from groupkit.timeline.sentences import sentence

FILES = sorted((Path(__file__).parent / "transcripts").glob("*.txt"))
LEFT_OUT = ("join", "bond", "online")  # kinds of rows that are not about the protocol


async def played(text: str) -> str:
    """Runs the calls in ``text``, and returns the resulting transcript. The first call creates the cluster ``c``."""
    names = {"Cluster": Cluster, "ConsensusConfig": ConsensusConfig, "Counter": Counter}
    lines, read = [], 0
    for line in text.splitlines():
        if not line.startswith(" "):
            lines.append(line)
        if line.startswith(">>> "):
            result = eval(compile(line[4:], line, "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), names)
            if inspect.iscoroutine(result):
                await result
            read, rows = names["c"].recorder.since(read)
            lines += [f"{row[0]:9.3f}  {sentence(row)}" for row in rows if row[1] not in LEFT_OUT]
    assert not names["c"].violations
    await names["c"].close()
    return "\n".join(lines) + "\n"


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_events_of_a_raft_run_match_the_stored_transcript(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    assert run(played, text) == text, __doc__


if __name__ == "__main__":
    if sys.argv[1:] != ["--rewrite"]:
        sys.exit(__doc__)
    for file in FILES:
        file.write_text(run(played, file.read_text(encoding="utf-8")), encoding="utf-8", newline="\n")
