"""Shows a hint if ``committed().reaches(...)`` succeeds although the entries from ``feed`` have been replaced.

``reaches`` compares only indexes. If the leader that appended the entries is deposed, its successor can commit other
entries at the same indexes, and the wait then looks like a successful write. An index and a term together identify an
entry (Raft 5.3), so it is enough to remember the term in which the entries were fed.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.raft.log import UNKNOWN_TERM
from groupkit.raft.types import Index, IndexRange
from groupkit.runtime.diagnostics.repeated_hints import hint_unless_repeated
from groupkit.runtime.futures import RevealingWait, Wait
from groupkit.runtime.notebook.cells import running_cell

if TYPE_CHECKING:
    from groupkit.raft.host import RaftHost

MAX_FEEDS: Final = 1000  # Only this many of the latest calls are remembered.


class Feed(NamedTuple):
    """The entries that one call of ``feed`` or ``feed_many`` appended to the log of ``group``."""

    group: str
    term: int
    first: int
    last: Index  # The object that the user received, either as the result or as its ``end``.


class FedEntries:
    """Remembers the latest results of ``feed`` and ``feed_many`` in one simulation."""

    __slots__ = ("_feeds", "_reported_terms")

    def __init__(self) -> None:
        # The key is ``id(feed.last)``, because two leaders can return equal indexes for different entries.
        self._feeds: dict[int, Feed] = {}
        self._reported_terms: set[int] = set()

    def add(self, host: RaftHost, term: int, result: Index | IndexRange) -> None:
        """Remembers that the leader of ``term`` has appended entries at the indexes in ``result``."""
        first, last = (result.start, result.end) if isinstance(result, IndexRange) else (result, result)
        self._feeds[id(last)] = Feed(host.group, term, int(first), last)
        if len(self._feeds) > MAX_FEEDS:
            del self._feeds[next(iter(self._feeds))]

    def watch(self, wait: Wait[Any], host: RaftHost, target: int | IndexRange) -> None:
        """If ``target`` is a remembered result, checks the log of ``host`` when the user receives ``wait``'s result."""
        feed = self._feeds.get(id(target.end if isinstance(target, IndexRange) else target))
        if feed is not None and feed.group == host.group and isinstance(wait, RevealingWait) and not wait.on_read:
            wait.on_read = partial(self._check, feed, host)

    def _check(self, feed: Feed, host: RaftHost) -> None:
        if not host.awake or host.committed < feed.last:  # The wait has failed, or the peer has stopped since.
            return
        if running_cell() is None and feed.term in self._reported_terms:  # A script gets one line for each term.
            return
        term_at = host.node.log.term_including_compacted
        if term_at(int(feed.last)) in (feed.term, UNKNOWN_TERM):  # If the last entry has survived, so have the others.
            return
        first = next(i for i in range(feed.first, int(feed.last) + 1) if term_at(i) not in (feed.term, UNKNOWN_TERM))
        where = f"entry at index {first}" if first == feed.last else f"entries at indexes {first} to {feed.last}"
        self._reported_terms.add(feed.term)
        hint_unless_repeated(
            f"Another leader has replaced the {where}, which you fed in term {feed.term}, so your commands may be "
            "lost. `reaches()` compares only indexes. To know whether commands are committed, use `execute()` or "
            "`execute_many()`.",
            topic="replaced entries",
        )
