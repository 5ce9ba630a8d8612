"""``Situation``: Raft from given logs. Who can win, what can be overwritten, and how can these logs arise?

``explore`` cannot answer "no" to such questions, since it tries single messages. The two searches here treat a whole
term as one move. Each "yes" is then played message by message in the handlers of ``textbook.Raft``.

Start with ``situation.py`` (the public class) and ``terms.py`` (a term as one move).

- The arguments: ``reading.py`` (logs as people type them), ``text.py`` (the lines of a text), ``names.py`` (the name
  in a line), ``rows.py`` (its log), ``remarks.py`` (its comment), ``ambiguities.py`` (other readings of a text),
  ``arguments.py`` (terms, leader and commit indexes).
- The searches: ``future.py`` (who can still lead), ``past.py`` (from the logs back to the start), ``questions.py``
  (random logs and their traps).
- The result: ``play.py`` (terms as steps of the real handlers), ``answer.py`` (``Answer``), ``picture.py``.

``cluster/protocols/given_logs.py`` puts the logs into the nodes of a cluster.
"""

from groupkit.situation.answer import Answer
from groupkit.situation.play import OneEntryAtATime
from groupkit.situation.situation import Situation

__all__ = ["Answer", "OneEntryAtATime", "Situation"]
