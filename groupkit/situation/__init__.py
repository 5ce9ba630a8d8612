"""``Situation``: answers questions about a Raft group whose logs are given.

Which peers can win an election? Can an entry still be overwritten? How could these logs have arisen?

The model checker ``explore`` works one message at a time, so it cannot answer "no" to such questions. The two searches
in this package instead treat a whole term as a single move. Each "yes" is then confirmed by simulating it, message by
message, with the handlers of ``textbook.Raft``.

Start reading at ``situation.py`` (the public class) and ``terms.py`` (how a term is represented as a move).

Parsing and validating the arguments:

- ``reading.py``: parses logs in the formats that people type or paste
- ``text.py``: splits a string into a heading and rows
- ``names.py``, ``rows.py``, ``remarks.py``: parse the name, the log and the comment of a row
- ``ambiguities.py``: finds other possible interpretations of the input
- ``arguments.py``: validates the terms, the leader and the commit indexes

The searches:

- ``future.py``: finds the peers that can still become the leader
- ``past.py``: searches backwards from the given logs to empty logs
- ``questions.py``: generates random logs for quiz questions

The result:

- ``play.py``: simulates terms with the real handlers
- ``answer.py``: the ``Answer`` class
- ``picture.py``: draws the logs

``cluster/protocols/given_logs.py`` loads the logs into the nodes of a cluster.
"""

from groupkit.situation.answer import Answer
from groupkit.situation.play import OneEntryAtATime
from groupkit.situation.situation import Situation

__all__ = ["Answer", "OneEntryAtATime", "Situation"]
