"""The bars of the lane of faults, with their labels. Peers or links share a bar only if they share its times.

After each recorded row, ``FaultBars.change`` lists what is wrong now (the ``Troubles``), and compares that with the
bars that still last. It ends, splits or begins bars on a ``Board``, which stores each bar under a number.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from groupkit.sim.verbs import Pair
from groupkit.timeline.analysis.faults import Fault
from groupkit.timeline.analysis.links import link_names
from groupkit.timeline.analysis.state import RunState
from groupkit.timeline.figure.bars import (
    DOWN,
    DURATION,
    FAULT,
    MAX_NAMES_IN_LABEL,
    POINTED_END_MARGIN,
    Board,
    Sign,
    short_name,
    short_names,
)
from groupkit.timeline.sentences import counted
from groupkit.timeline.verbs import CUTTING, DISABLING, LINK_SETTINGS, labels_of, word_of

OF_LINKS: Final = frozenset(map(word_of, CUTTING - DISABLING))  # the subjects of cuts that are not about one peer


class Trouble(NamedTuple):
    """What is wrong with a peer, a link or the network. ``subject`` is its kind, and ``text`` has its value, too.

    Examples: ``("loss", "20 % packet loss")``, ``("down", "down")``, ``("isolated", "partly isolated")``.
    """

    subject: str
    text: str


# The *members* of each trouble: a peer "a", a link "a–b", one direction "a→b", or "" for the whole network.
Troubles = dict[Trouble, set[str]]


@dataclass(slots=True)
class _Shared:
    """A bar, and the peers or links that share it."""

    members: set[str]
    number: int | None = None  # on the board; None until the bar is put there


class FaultBars:
    """Puts the bars of faults on a ``board``. The run is known from ``start`` on. ``places``: the peers of each.

    Faults that begin together get one bar. Those of them that end first move to a bar of their own.
    """

    def __init__(self, start: float, board: Board, places: Mapping[str, Sequence[str]]) -> None:
        self._start, self._board, self._places = start, board, places
        self._recorded: Troubles = {}  # all troubles but "down", as of the last ``change`` with ``by_fault``
        self._lasting: dict[tuple[Trouble, float], _Shared] = {}  # by trouble and start
        self._ended: dict[tuple[Trouble, float], _Shared] = {}  # the same, of the bars that ended at ``_time``
        self._time = start

    def change(self, state: RunState, removed: Sequence[str], time: float, by_fault: bool) -> None:
        """Ends and begins bars, so that the lasting ones match ``state``, the state after a row.

        ``removed`` are former voters, whose faults get no bar. ``by_fault`` is true if the row is a fault, a repair or
        a change of the voters. Other rows can only change who is down.
        """
        if time > self._time:
            self._time, self._ended = time, {}
        if by_fault:
            self._recorded = {}
            for trouble, member in (*_of_peers(state), *_of_network(state, removed), *_of_links(state)):
                if member not in removed:
                    self._recorded.setdefault(trouble, set()).add(member)
        down = {name for name, peer in state.peers.items() if peer.role == "down" and name not in removed}
        # Each lasting bar takes its members out of ``without_bar``. Those that are left begin a bar now.
        without_bar = {Trouble(DOWN, DOWN): down, **self._recorded}
        for (trouble, start), bar in list(self._lasting.items()):
            if recovered := bar.members - without_bar.get(trouble, set()):
                self._end(trouble, start, recovered, len(state.peers))
            # Not ``-=``, which would change a set of ``_recorded``.
            without_bar[trouble] = without_bar.get(trouble, set()) - bar.members
        for trouble, members in without_bar.items():
            if members:
                bar = self._lasting.setdefault((trouble, time), _Shared(set()))
                bar.members |= members
                self._show(bar, trouble, time, None, len(state.peers))

    def _end(self, trouble: Trouble, start: float, members: set[str], peers: int) -> None:
        """Moves ``members`` from their lasting bar to a bar that ends now. ``peers`` is the number of all peers.

        Example: a and b share a bar "down", and restart at the same moment, in two rows. The first row gives a its own
        bar. The second row withdraws that bar again, and ends the original one with both peers.
        """
        bar, ended = self._lasting[trouble, start], self._ended.setdefault((trouble, start), _Shared(set()))
        bar.members -= members
        ended.members |= members
        if bar.members:
            self._show(bar, trouble, start, None, peers)
        else:
            del self._lasting[trouble, start]
            if ended.number is not None:
                self._board.withdraw(ended.number)
            ended.number = bar.number
        self._show(ended, trouble, start, self._time, peers)

    def _show(self, bar: _Shared, trouble: Trouble, start: float, end: float | None, peers: int) -> None:
        members = [""] if _is_everywhere(trouble, bar.members, peers) else sorted(bar.members)
        place = next((name for name, own in self._places.items() if set(own) == bar.members), "")
        labels = _labels(trouble, members, peers, place)
        # If the recording lacks the beginning of the run, a fault of its first moment may be older. Its duration is
        # unknown then. Its bar begins just before the picture, which draws such a bar with a pointed end.
        if self._start != 0 and start == self._start:
            labels = [label for label in labels if DURATION not in label]
            if end != start:
                start -= POINTED_END_MARGIN
        sign = Sign(DOWN if trouble.subject == DOWN else FAULT, None, tuple(dict.fromkeys(labels)), tuple(members))
        bar.number = self._board.put(bar.number, trouble.subject, start, end, sign)


# What is wrong at one moment


def _of_peers(state: RunState) -> Iterator[tuple[Trouble, str]]:
    for name, peer in state.peers.items():
        for verb, label in labels_of(peer.faults).items():
            yield Trouble(word_of(verb), label), name


def _of_network(state: RunState, removed: Sequence[str]) -> Iterator[tuple[Trouble, str]]:
    cut: dict[str, set[Pair]] = {}  # by the word of the faults that are shown as their links
    for fault in state.lasting_faults:
        word = word_of(fault.verb)
        if fault.pairs and all(a in removed or b in removed for a, b in fault.pairs):
            continue
        if fault.verb == "partition":
            yield Trouble(word, split_text(fault.args) if _is_whole(fault, state) else f"partly {word}"), ""
        elif fault.verb in CUTTING & DISABLING:  # it cuts the links of one peer, as "isolate" does
            yield Trouble(word, word if _is_whole(fault, state) else f"partly {word}"), str(fault.peer)
        elif fault.verb in CUTTING:
            cut.setdefault(word, set()).update(fault.pairs)
        elif fault.verb == "drop":
            yield Trouble(word, "a rule drops messages"), ""
    for word, pairs in cut.items():
        for link in link_names(pairs):
            yield Trouble(word, word), link


def split_text(sides: Sequence[Sequence[str]]) -> str:
    """Returns the sides of a split as text, such as ``split a b | c``."""
    return f"split {' | '.join(short_names([short_name(name) for name in sorted(side)]) for side in sides)}"


def _is_whole(fault: Fault, state: RunState) -> bool:
    """Whether all links that the fault has cut are still cut."""
    return fault.all_pairs <= state.links.cut.keys()


def _of_links(state: RunState) -> Iterator[tuple[Trouble, str]]:
    """Yields each setting of a link that differs from how the link was built."""
    changed: dict[Trouble, list[Pair]] = {}
    for pair, tuned in state.links.tuned.items():
        built = state.links.built_settings(pair)
        for setting in LINK_SETTINGS:
            if tuned[setting] != built[setting]:
                changed.setdefault(Trouble(setting, _setting_text(setting, tuned[setting])), []).append(pair)
    return ((trouble, link) for trouble, pairs in changed.items() for link in link_names(pairs))


def _setting_text(setting: str, value: Any) -> str:
    if setting == "latency":
        return f"{'–'.join(dict.fromkeys(f'{1000 * seconds:g}' for seconds in value))} ms latency"
    return f"{100 * value:.3g} % {'packet loss' if setting == 'loss' else setting}"


# Labels


def _is_everywhere(trouble: Trouble, members: set[str], peers: int) -> bool:
    """Whether all links have one setting in both directions. Then it is one of the whole network."""
    link_count = peers * (peers - 1) // 2
    all_links = link_count > 1 and len(members) == link_count and all("–" in link for link in members)
    return all_links and trouble.subject in LINK_SETTINGS


def _labels(trouble: Trouble, members: Sequence[str], peers: int, place: str) -> list[str]:
    """Returns the labels of a bar: first such as ``a, b down 200 s``, last its kind.

    ``peers`` is the number of all peers. ``place`` names the datacentre that consists of the ``members``, if one does.
    """
    subject, text = trouble
    if subject == "split":  # its sides say more than its duration
        whole = [f"network {text} for {DURATION}"] * text.startswith(subject)
        return [*whole, f"{text} for {DURATION}", text, text.removeprefix("split "), subject]
    has_value = text.removeprefix("partly ") != subject  # as in "a–b: 20 % packet loss for 3 s", unlike "a down 3 s"
    value = " ".join(text.split()[:2])  # of a setting of links, such as "20 %"
    if members == [""]:  # the whole network
        phrases, bare = [text, subject] if subject != "drops" else [text, "drops messages"], value
    else:
        of_links = subject in (*OF_LINKS, *LINK_SETTINGS)
        names = [", ".join(members)] if len(members) <= MAX_NAMES_IN_LABEL else []
        names += [] if of_links else [short_names([short_name(name) for name in members])]
        names += [counted(len(members), "link" if of_links else "peer")] if len(members) > 1 else []
        if place and not of_links:
            names.insert(0, f"{place} ({names[0]})")
        phrases = [f"{name}: {text}" if has_value else f"{name} {text}" for name in names]
        if subject in LINK_SETTINGS and len(members) == peers - 1 > 1:  # perhaps all links of one peer
            shared = set.intersection(*[set(link.split("–")) for link in members])
            phrases = [f"{text} at {peer}" for peer in shared] or phrases
            names = [*shared, *names]
        bare = f"{min(names, key=len)}: {value}"
        if has_value and not of_links:
            phrases.append(f"{names[-1]}: {subject}")
    timed = [f"{phrase}{' for ' if has_value else ' '}{DURATION}" for phrase in phrases]
    if subject in LINK_SETTINGS:  # for a lane that is named after the setting, the last but one has only the value
        return [*(label for label in (*timed, *phrases) if label != subject), bare, subject]
    return [*timed, *phrases, subject]
