"""Creates bars for peers with a leading role such as "primary" (a *title*), if the protocol reports no leader."""

from __future__ import annotations

from typing import Final

from groupkit.sim.recorder import Row
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.state import LEADING
from groupkit.timeline.content.bars.bar import LEADS, Bar
from groupkit.timeline.content.names import short_name
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import KIND

MAX_ENDED_BARS: Final = 300  # Of the bars that have ended, only this many of the newest are shown.


class Titles:
    """Reads recorded rows. ``ended`` lists the finished bars, and ``lasting`` maps each peer to its open bar."""

    def __init__(self) -> None:
        self.ended: list[Bar] = []
        self.lasting: dict[str, Bar] = {}

    def take(self, row: Row) -> None:
        """Applies the next row."""
        if row[KIND] != "state":
            return
        time, _, peer, role, term, _ = row
        if role.lower() not in LEADING:
            if peer in self.lasting:
                self.ended.append(self.lasting.pop(peer)._replace(end=time))
        elif peer not in self.lasting:
            self.lasting[peer] = Bar(
                peer, time, time, LEADS, term, (f"{peer} is {role}", short_name(peer)), leader=peer
            )


_TITLES: Final = ReaderCache(lambda _: Titles())


def title_bars(run: Recording, end: float) -> list[Bar]:
    """Returns the title bars of a run, with open bars ending at ``end``. Empty if the protocol reports a leader."""
    if "leader" in attributes_of(run.recorder):
        return []
    titles = _TITLES.of(run.recorder)
    bars = [*titles.ended[-MAX_ENDED_BARS:], *(bar._replace(end=end) for bar in titles.lasting.values())]
    return [bar._replace(colour=bar.term or run.peers.index(bar.leader) + 1) for bar in bars]  # Distinguishes rivals.
