"""The headline of the figure and of the dashboard: the worst finding of a run, and the lines below it.

A headline is a claim, so it says only what the recorded rows show:

- A fault "stopped" the cluster only if it alone began the outage. A slowdown is only "during" its fault.
- A user's protocol may work without a majority. If it served a call in an outage, or has no commits that could stop,
  the headline says only that no leader had a majority.
- "No acknowledged write was lost" needs acknowledged writes whose loss would have been seen.
- An outage or a wait that reaches into a window of time counts with its whole length, as in its label.
- What is not over says since when it lasts. That stays true between two updates of a live picture.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from functools import reduce
from typing import Any, Final, NamedTuple

from groupkit.timeline.analysis.derived_rows import has_diverged, would_show_losses
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.analysis.outage_causes import listed, named_peers
from groupkit.timeline.analysis.outages import Outage, Totals, Trigger, needs_leader, totals_of
from groupkit.timeline.analysis.periods import ABSENT, periods_of
from groupkit.timeline.analysis.periods import DOWN as PEER_DOWN
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.figure.bars import DOWN, FAULT, LEADS, MINORITY, Bar, leader_of
from groupkit.timeline.figure.content import arrow_time, losses_between
from groupkit.timeline.figure.findings import Findings, Rate, Slowdown, bars_between, findings_of
from groupkit.timeline.figure.harm import client_word, outages_since
from groupkit.timeline.figure.reverts import largest_of, loss_sentence
from groupkit.timeline.figure.shapes import length_text, moment_text
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording, rules_off
from groupkit.timeline.schema import is_builtin_raft
from groupkit.timeline.sentences import counted, lost_text

SAFE: Final = "No acknowledged write was lost"
NUMBERS: Final = dict(enumerate(("Two", "Three", "Four", "Five", "Six", "Seven", "Eight", "Nine"), 2))
NOUNS: Final = {  # by the subject of a fault's bar: one of them, and several
    DOWN: ("a crash", "crashes"),
    "split": ("a network split", "network splits"),
    "isolated": ("an isolated peer", "isolated peers"),
    "frozen": ("a frozen peer", "frozen peers"),
    "cut": ("a cut link", "cut links"),
    "drift": ("a drifting clock", "drifting clocks"),
    "slow disk": ("a slow disk", "slow disks"),
    "unsynced disk": ("an unsynced disk", "unsynced disks"),
    "fail disk": ("a failing disk", "failing disks"),
    "loss": ("packet loss",) * 2,
    "latency": ("a change of latency",) * 2,
    "duplicate": ("duplication of messages",) * 2,
    "reorder": ("reordering of messages",) * 2,
    "drops": ("a rule that drops messages", "rules that drop messages"),
}
OF_LEADER: Final = {  # by verb: one fault of the leader, and several
    "kill": ("A leader crash", "leader crashes"),
    "isolate": ("Isolating the leader", "isolations of the leader"),
    "freeze": ("Freezing the leader", "freezes of the leader"),
}


class Headline(NamedTuple):
    """The worst finding. Its ``kind`` is "loss", "violation", "split brain", "outage", "slowdown", "stuck" or "none".

    ``texts`` are its wordings, the longest first. Each contains ``red``, the part that is red. ``cause`` has whole
    sentences, or none. The finding is at ``moment``, and ``lasts`` if it is not over. A slowdown has two ``rates``.
    """

    kind: str
    texts: Sequence[str]
    cause: str = ""
    moment: float | None = None
    lasts: bool = False
    red: str = ""
    rates: Sequence[Rate] = ()
    protocol: str = ""  # such as "Raft, 5 peers"
    safe: str = ""  # ``SAFE``, or "" if that is not known
    ending: str = ""  # such as "At the end, e leads and all are up"

    @property
    def below(self) -> str:
        """The last line below the headline."""
        return _sentences(self.protocol, self.safe, self.ending)

    def as_json(self) -> dict[str, Any]:
        """Returns it for a page, which has its own line about the present in place of the ``ending``."""
        rates = [[round(rate.start, 6), round(rate.end, 6), rate.text] for rate in self.rates]
        return {**self._asdict(), "rates": rates, "ending": ""}


def headline_of(
    run: Recording, start: float | None = None, end: float | None = None, *, is_live: bool = False
) -> Headline:
    """Returns the headline of a run, or of a window of it. If it ``is_live``, it does not count the commits."""
    end = run.end if end is None else max(run.start, min(end, run.end))
    start = run.start if start is None else min(max(start, run.start), end)
    found, periods = findings_of(run, start, end), periods_of(run.recorder)
    is_whole = start == run.start and end == run.end
    outages = [one for one in outages_since(run, end if is_whole else start) if one.start <= end]
    totals = totals_of(run) if is_whole else reduce(Totals.with_one, [one for one in outages if not one.open], Totals())
    headline = (
        _harm(run, start if start > run.start else -math.inf, end)  # an excerpt knows the harm before its first row
        or _split_brain(run, end)
        or _lasting_outage(run, outages, totals)
        or _past_outages(run, totals, found)
        or _slowdown(run, found.slowdown)
        or _stuck(run, found)
        or _calm(run, start, end, found, is_live)
    )
    notes = [headline.cause]
    if totals.harmless and not totals.number and not headline.red:
        notes.append(f"No write failed in {counted(totals.harmless, 'planned transfer')}")
    first = periods.past.violation
    later = [
        name for name, time in seen_in(run.recorder).violated.items() if first and name != first[1] and time <= end
    ]
    if later and headline.kind in ("loss", "violation"):
        notes.append(f"Also violated: {listed(later) if len(later) <= 3 else counted(len(later), 'other property')}")
    if not is_whole and (worst := _harm(run, -math.inf, end)) and worst.kind != headline.kind:
        notes.append(f"Before this: {worst.texts[0]}")
    is_harmed = periods.reverts.bars or periods.past.violation or _diverged(run, run.end)
    is_safe = not is_harmed and would_show_losses(run.recorder)
    now = [one for one in periods.since(end).values() if one.start <= end and (one.end is None or one.end > end)]
    peers = set(run.peers) - {one.peer for one in now if one.kind == ABSENT}
    down = {one.peer for one in now if one.kind == PEER_DOWN} & peers
    return headline._replace(
        cause=_sentences(*notes),
        protocol=", ".join(filter(None, [protocol_name(run.meta), counted(len(peers), "peer")])),
        safe=SAFE if is_safe else "",
        ending=_ending(run, end, len(peers), len(down)) if peers else "",
    )


def protocol_name(meta: dict[str, Any]) -> str:
    """Returns a name such as ``Raft with bonded quorum``. Only Raft with all its rules is called ``Raft``."""
    name, off = "Raft" if is_builtin_raft(meta) else meta.get("protocol") or "", rules_off(meta)
    changes = ["with bonded quorum"] if meta.get("quorum") == "bonded" else []
    if off:
        changes.append(f"without {listed(off) if len(off) <= 2 else counted(len(off), 'rule')}")
    return f"{name} {' and '.join(changes)}".strip()


# The findings, the worst first. Each function returns None if the run has no such finding.


def _harm(run: Recording, start: float, end: float) -> Headline | None:
    """Lost writes, or else the first violation."""
    violation = periods_of(run.recorder).past.violation
    if losses := losses_between(run, start, end):
        largest, count = largest_of(losses), sum(loss.count for loss in losses)
        moment = arrow_time(run, largest)
        lead, why, violated = loss_sentence(losses, violation, moment)
        red = f"{lost_text(count)} {'was' if count == 1 else 'were'} lost"
        texts = [lead, red]
        if run.meta.get("quorum") == "bonded":
            branches = present_of(run.recorder).branches.between(largest.start, largest.time)
            if any(branch.line.values[0] < branch.line.values[-1] for branch in branches):  # both sides committed
                texts.insert(0, f"Split brain: {lead}")
        return Headline("loss", texts, _sentences(f"Cause: {why}", violated), moment, red=red)
    if violation and start <= violation[0] <= end:
        time, property, why = violation
        red = f"{property} was violated"
        cause = _sentences(f"What happened: {why}" if why else "")
        return Headline("violation", [f"{red} at {moment_text(time)}", red], cause, time, red=red)
    return None


def _split_brain(run: Recording, end: float) -> Headline | None:
    """Two leaders with different histories, of which none is lost yet."""
    leaders, diverged = _leaders(run, end, LEADS), _diverged(run, end)
    if not (leaders & diverged and leaders - diverged):
        return None
    texts = [f"Split brain: {named_peers(leaders)} have committed different histories", "Split brain"]
    return Headline("split brain", texts, lasts=True, red="Split brain")


def _past_outages(run: Recording, totals: Totals, found: Findings) -> Headline | None:
    """The outages that are over, and a client's wait if it goes on or is clearly longer."""
    longest, is_one, wait = totals.longest, totals.number == 1, found.wait
    if longest is None:
        return None
    length, count = _total_length(totals), NUMBERS.get(totals.number, f"{totals.number:,}")
    short = f"An outage of {length}" if is_one else f"{count} outages, {length}"
    text, culprit = short, ""
    cause = _beginning(longest, "The outage" if is_one else "The longest outage")
    if totals.has_served or not _has_commits(run):
        text = f"No leader had a majority for {length}"
    elif culprit := _culprit(run, totals.triggers, "" if is_one else count):
        text, cause = f"{culprit} stopped the cluster for {length}", ""
        if is_one and (trigger := longest.trigger) and trigger.leader and len(trigger.peers) > 1:
            cause = (
                f"The leader {trigger.leader} was one of {len(trigger.peers)} peers that failed; a majority was left"
            )
    elif is_one:
        text = f"The cluster was out of service for {length}"
    texts = [text]
    if wait and (wait.open or wait.end - wait.start > longest.end - longest.start + election_time(run.meta) / 2):
        texts = [f"{first}; a {_wait_text(wait, found.has_several)}" for first in (text, short)]
        if wait.open:
            texts.append(f"{short}; a {_caller(wait)} is still {client_word(wait)}")
        elif is_one and culprit and wait.client and not wait.is_partial and wait.faults == longest.faults:
            texts[0] = f"{text}, one client for {length_text(wait.end - wait.start)}"  # the same faults held up both
        if wait.reason.startswith("peer_"):
            state = f"{'is' if wait.open else 'was'} {client_word(wait)}"
            cause = _sentences(cause, f"A {_caller(wait)} {state}: its peer {wait.brief}")
    return Headline("outage", list(dict.fromkeys([*texts, short])), cause, longest.start)


def _lasting_outage(run: Recording, outages: Sequence[Outage], earlier: Totals) -> Headline | None:
    """The last of the ``outages``, if it is not over at the end of the run."""
    if not outages or not outages[-1].open or outages[-1].is_harmless:
        return None
    outage = outages[-1]
    since = f"since {moment_text(outage.start)}{' or earlier' * outage.is_partial}"
    texts = [f"The cluster has been out of service {since}", f"No service {since}"]
    if outage.has_served or not _has_commits(run):
        texts = [f"No leader has had a majority {since}", f"No majority {since}"]
    cause = _beginning(outage, "It")
    if earlier.number:
        subject = "An earlier outage" if earlier.number == 1 else f"{earlier.number:,} earlier outages"
        cause = _sentences(cause, f"{subject} lasted {_total_length(earlier)}")
    return Headline("outage", texts, cause, outage.start, lasts=True)


def _has_commits(run: Recording) -> bool:
    return "committed" in attributes_of(run.recorder)


def _total_length(totals: Totals) -> str:
    return f"{'at least ' * totals.is_partial}{length_text(totals.seconds)}{' in all' * (totals.number > 1)}"


def _beginning(outage: Outage, subject: str) -> str:
    """Returns a sentence about how an outage of the group began."""
    if outage.reason == "earlier":
        return f"{subject} began before this recording."
    if outage.reason == "start":
        return f"{subject} began at the start: {outage.why}."
    return f"{subject} began when {outage.why}."


def _culprit(run: Recording, triggers: frozenset[Trigger | None], count: str) -> str:
    """Returns the faults that began all outages, such as "Two leader crashes"; "" if they are not alike.

    ``count`` is the number of outages as a word, or "" for one.
    """
    known = [trigger for trigger in triggers if trigger]
    if len(known) < len(triggers) or len({trigger.verb for trigger in known}) > 1:
        return ""
    verb, peers, _ = known[0]
    if verb == "partition":
        return f"{count} network splits" if count else "A network split"
    if verb == "kill" and not count:
        for place, own in run.meta.get("places", {}).items():
            if set(own) == peers:
                return f"Losing {place}"
    if verb in OF_LEADER and all(trigger.leader for trigger in known):
        one, several = OF_LEADER[verb]
        return f"{count} {several}" if count else one
    return f"The crash of {named_peers(peers)}" if verb == "kill" and not count else ""


def _slowdown(run: Recording, slowdown: Slowdown | None) -> Headline | None:
    """The worst slowdown, which names its fault and does not blame it."""
    if slowdown is None:
        return None
    usual, slow, fault, leader, is_part = slowdown
    text = f"Commits fell from {usual.number} to {slow.text}"
    word = "during" if fault.subject in (DOWN, "split", "loss") else "with"
    texts = [f"{text} {word} {_noun(fault.subject, len(fault.members))}"]
    if _is_setting(fault) and not is_part:
        texts.insert(0, f"{text} during {fault.name}")
        value, _, peer = fault.name.partition(" at ")
        if peer and peer == leader:
            texts.insert(0, f"{text} during {value} at the leader")
    lasts = fault.lasts and slow.end >= run.end
    return Headline("slowdown", [*texts, text, "Commits slowed down"], "", slow.start, lasts, rates=(usual, slow))


def _stuck(run: Recording, found: Findings) -> Headline | None:
    """The worst wait of a client, unless it is shorter than an election."""
    wait = found.wait
    if wait is None or wait.end - wait.start < election_time(run.meta):
        return None
    text = _wait_text(wait, found.has_several)
    texts = [f"No outage, but a {text}", f"A {text}"] if needs_leader(run) else [f"A {text}"]
    cause = f"Its peer {wait.why}." if wait.reason.startswith("peer_") else ""
    return Headline("stuck", texts, cause, wait.start, wait.open)


def _wait_text(wait: Outage, has_several: bool) -> str:
    """Returns a text such as "client was stuck for 15 s". One of several waits must not read as their total."""
    noun, word = _caller(wait), client_word(wait)
    if wait.open:
        return f"{noun} has been {word} since {moment_text(wait.start)}{' or earlier' * wait.is_partial}"
    length = f"{'at least ' * wait.is_partial}{length_text(wait.end - wait.start)}"
    return f"{noun} was {word} for {length}{' at a stretch' * has_several}"


def _caller(wait: Outage) -> str:
    return "client" if wait.client else "caller"


def _calm(run: Recording, start: float, end: float, found: Findings, is_live: bool) -> Headline:
    """Returns the headline of a time without a finding."""
    faults = _kinds({subject: len(some) for subject, some in found.faults.items()})
    window = f" from {moment_text(start)} to {moment_text(end)}" if start or end < run.end else ""
    if is_live:
        window = f" since {moment_text(start)}" if start else " so far"
    line = present_of(run.recorder).group
    commits = line.at(end) - line.at(start) if _has_commits(run) and not is_live else 0
    if not needs_leader(run):
        text = (counted(commits, "commit", ",") if commits > 0 else "The run") + (
            window or f" until {moment_text(end)}"
        )
        return Headline("none", [f"{text}, with {faults}", text] if faults else [text])
    first_served = periods_of(run.recorder).first_served
    if first_served is None or first_served > end:
        return Headline("none", ["No leader yet" if end == run.end else f"No leader yet at {moment_text(end)}"])
    texts = [f"No outage{window}"]
    if commits > 1:  # each leader of Raft commits an empty entry
        texts.insert(0, f"{commits:,} commits and no outage{window}")
    if faults:
        texts.insert(0, f"{texts[0]}, despite {faults}")
    return Headline("none", texts)


# The ending


def _ending(run: Recording, end: float, peers: int, down: int) -> str:
    """Returns who leads at ``end``, how many are up, and what is still wrong."""
    parts = []
    if "leader" in attributes_of(run.recorder):
        leaders, former = _leaders(run, end, LEADS), _leaders(run, end, MINORITY)
        if any(one.start <= end < one.end for one in outages_since(run, end)):  # it may have been seen only later
            leaders, former = set(), leaders | former
        names = leaders or former
        leads = f"{named_peers(names)} {'lead' if len(names) > 1 else 'leads'}" if names else "nobody leads"
        parts.append(f"{leads} without a majority" if former and not leaders else leads)
    if down in (0, peers) and peers > 1:
        parts.append("all are down" if down else "all are up")
    else:
        parts.append(f"{peers - down} of {peers} {'is' if peers - down == 1 else 'are'} up")
    text = f"{'At the end' if end >= run.end else f'At {moment_text(end)}'}, {' and '.join(parts)}"
    lasting = [bar for bar in bars_between(run, end, end, FAULT) if bar.lasts]
    counts = Counter(bar.subject for bar in lasting for _ in bar.members)
    if len(lasting) == 1 and _is_setting(lasting[0]):
        text += f", but {lasting[0].name} remains"
    elif faults := _kinds(counts):
        text += f", but {faults} {'remains' if faults == _noun(lasting[0].subject, 1) else 'remain'}"
    if diverged := _diverged(run, end):
        text += f"; {named_peers(diverged)} {'hold' if len(diverged) > 1 else 'holds'} another history"
    return text


def _leaders(run: Recording, time: float, style: str) -> set[str]:
    return {leader_of(bar) for bar in bars_between(run, time, time, style) if bar.lasts}


def _diverged(run: Recording, time: float) -> set[str]:
    """Returns the peers that hold another history than the group at ``time``."""
    branches = present_of(run.recorder).branches.between(time, time) if has_diverged(run.recorder) else []
    return {peer for branch in branches for peer in branch.peers_at(time)}


def _is_setting(fault: Bar) -> bool:
    """Whether its name fits a sentence, as "40 % packet loss" does. That of single links begins with "a–b:"."""
    return fault.subject in ("loss", "latency") and ":" not in fault.name


def _kinds(counts: Mapping[str, int]) -> str:
    """Returns faults in words, from the number of each subject; "" for none."""
    if len(counts) > 2:
        return f"{len(counts)} kinds of faults"
    return " and ".join(_noun(subject, count) for subject, count in sorted(counts.items()))


def _noun(subject: str, count: int) -> str:
    one, several = NOUNS.get(subject, (f"a fault ({subject})", f"faults ({subject})"))
    return several if count > 1 else one


def _sentences(*texts: str) -> str:
    return " ".join(f"{text.removesuffix('.')}." for text in texts if text)
