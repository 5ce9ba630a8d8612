"""The bars of the figure at one moment: who leads, which faults last, and what is marked, with their labels."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.faults import Fault
from groupkit.timeline.analysis.links import Links, Pair
from groupkit.timeline.analysis.majority import quorum
from groupkit.timeline.analysis.state import RunState, shown_role
from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import counted
from groupkit.timeline.verbs import LINK_SETTINGS, labels_of

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

# The looks of bars.
LEADS: Final = "leads"
MINORITY: Final = "minority"  # it leads, but has no majority
GAP: Final = "gap"  # no peer leads
DOWN: Final = "down"
FAULT: Final = "fault"  # any other fault
WAIT: Final = "wait"  # writes wait; see writes.py
FAILED: Final = "failed"  # writes fail
MARK: Final = "mark"  # a moment, such as that of a join
VIOLATION: Final = "violation"  # the moment at which a safety property did not hold

DURATION: Final = "{duration}"  # in a label; the layout replaces it by the length of the bar
LISTED: Final = 5  # names or links in a label, at most
NAME: Final = 12  # characters of a peer's name that was shortened


class Sign(NamedTuple):
    """The look and the labels of a bar. The first label that fits is written, so the longest comes first."""

    look: str
    term: int | None
    labels: tuple[str, ...]


NO_LEADER: Final = Sign(
    GAP, None, (f"no leader for {DURATION}", f"no leader\n{DURATION}", f"none\n{DURATION}", DURATION, "none")
)
# At the beginning of a part of a run it is not known since when.
STILL_NO_LEADER: Final = Sign(GAP, None, (f"no leader for at least {DURATION}", "no leader", "none"))


class Signs:
    """A reader for the bars that hold at one moment. ``now`` has the ``Sign`` of each, by its subject.

    A subject is one leadership, or one kind of fault. So all peers that are down share a bar, and a new one begins when
    they change. ``meta`` is that of the run.
    """

    def __init__(self, meta: Mapping[str, Any]) -> None:
        bonds = ["bond"] if meta.get("quorum") == "bonded" else []
        self.kinds = frozenset({"state", "fault", "voters", "leave", *bonds})  # of the rows that can change a sign
        self._state = RunState(map(str, meta.get("peers", ())), Latencies.of_run(meta))
        self._meta = meta
        self._faults: dict[str, Sign] = {}
        self.now: dict[str, Sign] = {GAP: NO_LEADER}

    def take(self, row: Row) -> None:
        """Applies the next row, whose kind must be in ``kinds``."""
        self._state.take(row)
        if row[KIND] == "fault":
            self._faults = dict(_fault_signs(self._state))
        self.now = dict(self._leaders()) or {GAP: NO_LEADER}
        if down := [name for name, peer in self._state.peers.items() if peer.role == "down"]:
            self.now[DOWN] = Sign(DOWN, None, _peer_labels(down, DOWN))
        self.now |= self._faults

    def _leaders(self) -> Iterator[tuple[str, Sign]]:
        for name, peer in self._state.peers.items():
            if shown_role(name, peer.role, peer.leader) == "leader":
                majority = quorum(self._state, name, self._meta, as_leader=True).is_majority
                yield f"{LEADS} {peer.term} {name}", _leader_sign(name, peer.term, majority)


def _leader_sign(name: str, term: int | None, majority: bool) -> Sign:
    leads, short = f"{name} leads term {term}" if term else f"{name} leads", short_name(name)
    brief = (f"{short}, term {term}", f"{short} · {term}", short, f"term {term}") if term else (short,)
    if majority:
        return Sign(LEADS, term, (leads, *brief))
    timed = f"{leads} without a majority for {DURATION}", f"{short}: no majority for {DURATION}"
    explained = f"{short}: no majority", f"{short}: no\nmajority", "no\nmajority"
    return Sign(MINORITY, term, (*timed, f"no majority\n{DURATION}", *explained, f"{short}\n{DURATION}", *brief))


# Marks

MARKED_KINDS: Final = frozenset({"join", "leave", "changed", "violation", "fault"})


def mark_of(row: Row) -> Sign | None:
    """Returns the mark for a row of one of ``MARKED_KINDS``. A joint change gets one when it is complete."""
    match row:
        case (_, "join", peer, _):
            return Sign(MARK, None, (f"{peer} joins", f"{short_name(peer)} joins"))
        case (_, "leave", peer):
            return Sign(MARK, None, (f"{peer} leaves", f"{short_name(peer)} leaves"))
        case (_, "changed", _, voters, ()):
            names = short_names([short_name(name) for name in sorted(voters)])
            return Sign(MARK, None, (f"voters: {names}", counted(len(voters), "voter")))
        case (_, "fault", peer, "restart", ("wipe",)):
            return Sign(MARK, None, (f"{peer} restarts with an empty disk", f"{short_name(peer)} wiped"))
        case (_, "violation", _, property, _, peers, _, _) if 0 < len(peers) <= LISTED:
            named = f"{property} violated by {' and '.join(peers)}"
            return Sign(VIOLATION, None, (named, f"{property} violated", "violation"))
        case (_, "violation", _, property, *_):
            return Sign(VIOLATION, None, (f"{property} violated", "violation"))
    return None


# Faults


def _fault_signs(state: RunState) -> Iterator[tuple[str, Sign]]:
    """Yields the subject and the sign of each kind of fault that lasts, except for peers that are down."""
    for kind, labels in (*_peer_faults(state), *_network_faults(state.lasting_faults), *_link_settings(state)):
        yield kind, Sign(FAULT, None, tuple(dict.fromkeys(labels)))


def _peer_faults(state: RunState) -> Iterator[tuple[str, Sequence[str]]]:
    by_verb: dict[str, dict[str, str]] = {}
    for name, peer in state.peers.items():
        for verb, label in labels_of(peer.faults).items():
            by_verb.setdefault(verb, {})[name] = label
    for verb, labels in by_verb.items():
        names, kind = list(labels), verb.replace("_", " ")
        if verb == "freeze":
            yield "frozen", _peer_labels(names, "frozen")
        elif len(set(labels.values())) == 1:
            yield kind, (*_with_subjects(names, f": {labels[names[0]]}"), *_peer_labels(names, kind, ": "))
        else:
            yield (
                kind,
                (", ".join(f"{name}: {label}" for name, label in labels.items()), *_peer_labels(names, kind, ": ")),
            )


def _network_faults(lasting: Sequence[Fault]) -> Iterator[tuple[str, Sequence[str]]]:
    for split in (fault for fault in lasting if fault.verb == "partition"):
        sides = " | ".join(short_names(sorted(side)) for side in split.args)
        sizes = " | ".join(str(len(side)) for side in split.args)
        yield "split", (f"split: {sides}", f"split {sizes}", "split", sizes)
    if isolated := sorted({str(fault.peer) for fault in lasting if fault.verb == "isolate"}):
        yield "isolated", _peer_labels(isolated, "isolated")
    if links := _link_names(pair for fault in lasting if fault.verb == "cut" for pair in fault.pairs):
        yield "cut", (f"{', '.join(links)} cut", f"{counted(len(links), 'link')} cut", "cut", ", ".join(links))
    if any(fault.verb == "drop" for fault in lasting):
        yield "drops", ("a rule drops messages", "drops")


def _link_settings(state: RunState) -> Iterator[tuple[str, Sequence[str]]]:
    everywhere = len(state.peers) * (len(state.peers) - 1)
    for setting in LINK_SETTINGS:
        values = _changed_values(state.links, setting)
        if not values:
            continue
        texts = {_setting_text(setting, value) for value in values.values()}
        text = texts.pop() if len(texts) == 1 else setting
        if len(values) == everywhere:
            yield setting, (text, setting)
        else:
            links = _link_names(values)
            listed = [f"{', '.join(links)}: {text}"] if len(links) <= LISTED else []
            yield setting, (*listed, f"{counted(len(links), 'link')}: {text}", setting)


def _changed_values(links: Links, setting: str) -> Mapping[Pair, Any]:
    """Returns the value of a setting in each direction in which it differs from how the link was built."""
    return {
        pair: tuned[setting]
        for pair, tuned in links.tuned.items()
        if tuned[setting] != links.built_settings(pair)[setting]
    }


def _setting_text(setting: str, value: Any) -> str:
    if setting == "latency":
        return f"latency {'–'.join(dict.fromkeys(f'{1000 * seconds:g}' for seconds in value))} ms"
    return f"{setting} {100 * value:.3g} %"


def _link_names(directions: Iterable[Pair]) -> list[str]:
    """Returns the names of links: ``a–b`` for both directions, ``a→b`` for one."""
    pairs = set(directions)
    return [f"{a}{'–' if (b, a) in pairs else '→'}{b}" for a, b in sorted(pairs) if a < b or (b, a) not in pairs]


# Names


def _peer_labels(names: Sequence[str], kind: str, between: str = " ") -> tuple[str, ...]:
    """Returns the labels for a fault of some peers: first ``a, b frozen``, and last the kind or the names alone."""
    names_alone = short_names([short_name(name) for name in names])
    kind_alone = [] if kind == DOWN else [kind]  # the red colour already means "down"
    return (*_with_subjects(names, between + kind), *kind_alone, names_alone)


def _with_subjects(names: Sequence[str], ending: str) -> list[str]:
    """Returns ``ending`` after each way to name the peers, the longest first."""
    subjects = [", ".join(names)] if len(names) <= LISTED else []
    subjects.append(short_names([short_name(name) for name in names]))
    subjects += [counted(len(names), "peer")] if len(names) > 1 else []
    return [subject + ending for subject in dict.fromkeys(subjects)]


def short_name(name: str) -> str:
    """Returns a name without its middle if it is long. Names that begin alike often differ at the end."""
    return name if len(name) <= NAME else f"{name[: NAME // 2]}…{name[1 - NAME // 2 :]}"


def short_names(names: Sequence[str], most: int = 6) -> str:
    """Returns names in short: ``a b d``, or ``a–f`` for letters in sequence. Past ``most`` parts it gives the count."""
    parts: list[list[str]] = []
    for name in names:
        last = parts[-1][-1] if parts else ""
        if len(name) == len(last) == 1 and ord(name) == ord(last) + 1:
            parts[-1].append(name)
        else:
            parts.append([name])
    texts = [f"{part[0]}–{part[-1]}" if len(part) > 3 else " ".join(part) for part in parts]
    return " ".join(texts) if len(texts) <= most else f"{' '.join(texts[: most - 1])} … ({len(names)})"
