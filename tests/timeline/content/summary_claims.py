"""Checks each claim in the summary of a window against the ledger of the live cluster (see ``headline_ledger``)."""

import math
import re
from functools import lru_cache
from statistics import fmean

from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.headline.service import NUMBERS
from tests.timeline.headline_ledger import PLACES, peers_in

TRIED = "tried several peers, and its first peer"
TIME = r"([\d.]+ m?s)"
ELAPSED = r"((?:about |under )?[\d.]+ m?s)"
HELD, PARTIAL = "(?:stuck or failing|stuck|failing)", "( in this recording)?"
PLACE = f"(?:{'|'.join(PLACES)})"
PLACE_LABEL = re.compile(rf"\b([a-f]) \(({PLACE})\)")
COUNTS = {word: number for number, word in NUMBERS.items()}
WHEN_FAULTS = "(?:during or after|during|with|under)"


def rounds_to(text, value):
    """Returns whether the number in ``text``, which may have a time unit, equals ``value`` to its last digit."""
    number, _, unit = text.partition(" ")
    error = 0.5 / 10 ** len(number.partition(".")[2]) + 1e-6
    return abs(float(number) - value * (1000 if unit == "ms" else 1)) <= error


def without_period(text, start, end):
    """Removes the period of a slowdown's figures from a text, after checking that it is ``start`` to ``end``."""
    if found := re.search(rf" between {TIME} and {TIME}| from {TIME} on\b", text):
        assert rounds_to(found[1] or found[3], start) and (not found[2] or rounds_to(found[2], end)), text
    return text.replace(found[0], "") if found else text


def names_in(text):
    return set(re.findall(r"\b[a-f]\b", text))


def without_place_labels(text):
    """Shortens "e (north)" to "e", after checking that the peer is the first and only one in that place."""
    for peer, place in PLACE_LABEL.findall(text):
        assert PLACES[place] == [peer], text
    return PLACE_LABEL.sub(r"\1", text)


@lru_cache(maxsize=1)
def problems_of(ledger):
    """Returns the outages, the unsuccessful writes and the unsuccessful reads of a finished run."""
    timeline = ledger.timeline
    calls = timeline.commands().query("outcome not in ('committed', 'answered', 'pending')")
    reads = timeline.queries().query("outcome not in ('answered', 'pending')")
    return timeline.outages(), calls, reads


class Reader:
    """Checks the texts that describe a window. ``read`` removes each claim that it verifies, and nothing may remain."""

    def __init__(self, ledger, timeline, start, end, is_exact, is_live=False):
        self.ledger, self.start, self.end, self.is_live = ledger, start, end, is_live
        self.election, self.rows_from = election_time(timeline.meta), timeline.start
        self.known_from = 0 if "window" in timeline.meta else timeline.start  # of outages and waits
        first_election, *outages = ledger.outages()
        recorded, calls, reads = problems_of(ledger)
        if not is_exact:  # Polling cannot detect lost or late messages.
            frame = recorded[recorded.reason != "start"]
            frame = frame[(frame.reason != "transfer") | (frame.duration >= self.election / 2)]
            outages = [(row.start, math.inf if row.open else row.end) for row in frame.itertuples()]
        self.first_served = first_election[1]
        if "start" in recorded.reason.tolist():
            outages.insert(0, first_election)
        self.outages = self.reaching(outages)
        self.over = [(first, last) for first, last in self.outages if last < math.inf]
        self.waits = self.reaching(ledger.waits())
        outcomes = calls.outcome[(calls.submitted + calls.waited).between(start, end)]
        self.unknown = sum(outcomes == "unknown")
        self.failed = len(outcomes) - self.unknown + sum((reads.submitted + reads.waited).between(start, end))

    def reaching(self, periods):
        return [(first, last) for first, last in periods if first <= self.end and last >= self.start]

    def read(self, text):
        rest = without_place_labels(text)
        for pattern, check in (
            (r"(later|earlier), ", self.is_separate),
            (rf"From {TIME}, ", lambda time: any(rounds_to(time, first) for first, _ in self.waits)),
            (
                rf"(?:[Aa] client was (?:stuck|failing)|, (?:one|a) client) for (at least )?{TIME}(?: in a row)?",
                self.waited,
            ),
            (rf"(?:A|a) client has been (?:stuck|failing) for (at least )?{ELAPSED} so far", self.waits_still),
            (rf"(?:, (?=\d))?(\d) of (\d) clients (?:were {HELD} )?for up to {TIME}{PARTIAL}", self.several_waited),
            (rf"(\d) of (\d) clients have been {HELD} for up to {ELAPSED} so far{PARTIAL}", self.several_wait_still),
            (rf"(\d) of (\d) clients are still {HELD}", self.are_waiting),
            (r"[Ii]n the longest wait, the client's peer (\w) ([^.]*)", self.peer_was),
            (
                rf"requests waited up to {TIME} {WHEN_FAULTS} (?:faults$|(.*))",
                self.slowest_call,
            ),
            (r"([\d,]+) requests? failed", lambda count: int(count) == self.failed),
            (r"(?:, and )?(\d+) (?:requests? )?had an unknown outcome", lambda count: int(count) == self.unknown),
            (r"(?:It coincided with|Faults during that time:) ([^.]*)", self.overlapped),
            (r"a client is still (?:stuck|failing)", lambda: any(last == math.inf for _, last in self.waits)),
            (r"The leader (\w) was one of (\d) peers that failed; a majority was left", self.failed_together),
            (rf"(?:The cluster has been out of|No) service for (at least )?{ELAPSED} so far", self.is_still_out),
            (rf"(An|\d+) earlier outages? lasted (at least )?{TIME}(?: in all)?", self.total),
            (r", and another in progress", lambda: self.outages[-1][1] == math.inf),
            (rf"(\w+) outages, (at least )?{TIME} in all", self.total),
            (rf"(An|The) (?:outage of|cluster was out of service for) (at least )?{TIME}", self.total),
            (rf"(\w[^.]*) stopped the cluster for {TIME}(?: in all)?", self.stopped),
            (
                r"(It|The outage|The longest outage|The longest of these) "
                r"began (when|at the start:|before this recording)([^.]*)",
                self.began,
            ),
            (rf"(?:Its peer|(?:It|[Tt]he client) {TRIED}) (\w) ([^.]*)", self.peer_was),
            (r"[Tt]he client (is|was) (?:stuck|failing) because its peer (\w) ([^.]*)", self.waited_at),
            (r"(?:[Tt]he client|It) tried the peers ([^.]*), on the smaller side of a split", self.were_cut_off),
            (r"(\d+) commits and ", self.committed),
            (rf"[Nn]o outage(?: from {TIME} to {TIME})?(?:, but )?", self.no_outage),
            (r", despite (.*)", lambda faults: self.had(faults, self.ledger.between(self.start, self.end))),
            (rf"No leader yet(?: at {TIME})?", lambda _: self.first_served > self.end),
        ):
            if found := re.search(pattern, rest):
                assert check(*found.groups()), (found[0], text, self.start, self.end, self.outages)
                rest = rest.replace(found[0], "")
        assert not rest.strip(".; "), text

    def is_separate(self, when):
        ((start, end),) = self.over
        return any(first > end if when == "later" else last < start for first, last in self.waits)

    def waited(self, at_least, text):
        if at_least:
            seconds = float(text.split()[0]) / (1000 if "ms" in text else 1)
            return self.known_from and any(last - first >= seconds - 0.05 for first, last in self.waits)
        return any(rounds_to(text, last - first) for first, last in self.waits)

    def waits_still(self, at_least, text):
        return any(last == math.inf and self.has_lasted(first, at_least, text) for first, last in self.waits)

    def several_waited(self, count, clients, text, partial):
        """The count must include each client with a long wait outside the outages, and none with only short waits."""
        surely, perhaps = 0, 0
        for client in self.ledger.clients:
            waits = [wait for wait in self.reaching(self.ledger.waits([client])) if wait[1] < math.inf]
            inside = [(max(first, self.start, self.first_served), min(last, self.end)) for first, last in waits]
            surely += any(last - first - self.out_seconds(first, last) > 3 * self.election for first, last in inside)
            perhaps += any(last - first > 0.05 for first, last in waits)
        is_counted = surely <= int(count) <= perhaps and int(clients) == len(self.ledger.clients)
        return is_counted and self.waited(partial, text)

    def several_wait_still(self, count, clients, text, partial):
        return self.are_waiting(count, clients) and self.waits_still(partial, text)

    def are_waiting(self, count, clients):
        waiting = sum(last == math.inf and self.ledger.end - first > 0.05 for first, last in self.waits)
        return int(count) <= waiting and int(clients) == len(self.ledger.clients)

    def slowest_call(self, text, faults):
        looks = self.ledger.between(self.start, self.end)
        first_fault = next(look.time for look in looks if look.down or look.frozen or look.cut or look.settings)
        calls = [(call.call, call.ret) for call in self.ledger.answers]
        calls += [(first, self.ledger.end) for first, last in self.waits if last == math.inf]
        since = max(first_fault, self.start)
        longest = max(last - max(first, self.rows_from) for first, last in calls if since <= last <= self.end)
        return rounds_to(text, longest) and (not faults or self.had(faults, looks))

    def has_lasted(self, start, at_least, text):
        if at_least:
            seconds = float(text.split()[0]) / (1000 if "ms" in text else 1)
            return self.known_from and self.ledger.end - start >= seconds - 0.05
        if text == "under 1 s":
            return self.ledger.end - start < 1
        if self.is_live and not text.startswith("about"):  # Longer durations are rounded down.
            return text == f"{int(self.ledger.end - start)} s"
        return rounds_to(text.removeprefix("about "), self.ledger.end - start)

    def overlapped(self, faults):
        waits = [(max(first, self.rows_from), last - 1e-9) for first, last in self.waits]
        return any(self.had(faults, self.ledger.between(*wait)) for wait in waits if wait[1] - wait[0] > 0.05)

    def is_idle(self, first, last):
        return not any(first < call.call and call.ret < last for call in self.ledger.answers)

    def is_still_out(self, at_least, text):
        first, last = self.outages[-1]
        return last == math.inf and self.has_lasted(first, at_least, text) and self.is_idle(first, last)

    def total(self, count, at_least, text):
        count = int(count) if count.isdigit() else COUNTS.get(count, 1)
        seconds = sum(last - max(first, self.known_from) for first, last in self.over)
        is_partial = self.over[0][0] < self.known_from
        return count == len(self.over) and rounds_to(text, seconds) and bool(at_least) == is_partial

    def stopped(self, culprits, text):
        two = re.fullmatch(r"(.+?) and ((?:an?|the|isolating|freezing|losing) .+)", culprits)
        each = [two[1], two[2][0].upper() + two[2][1:]] if two else [culprits] * len(self.over)
        for culprit, (first, last) in zip(each, self.over, strict=True):
            before, after = self.ledger.at(first - 1e-9), self.ledger.at(first)
            killed = after.down - before.down
            if "leader" in culprit:
                isolated = {name for name in before.serving if sum(name in pair for pair in after.cut - before.cut)}
                hit = killed if "crash" in culprit else isolated if "solat" in culprit else after.frozen - before.frozen
                assert before.serving and hit >= before.serving
            elif "split" in culprit:
                assert after.cut - before.cut and not killed
            else:
                assert killed == set(PLACES.get(culprit.removeprefix("Losing "), names_in(culprit)))
            assert all(look.down <= after.down and look.cut <= after.cut for look in self.ledger.between(first, last))
            assert self.is_idle(first, last)
        return self.total("Two" if two else culprits.split()[0], None, text)

    def failed_together(self, leader, count):
        ((first, _),) = self.over
        before, after = self.ledger.at(first - 1e-9), self.ledger.at(first)
        failed = after.down - before.down
        is_majority_left = 2 * len(after.down) < len(self.ledger.names)
        return before.serving == {leader} <= failed and len(failed) == int(count) and is_majority_left

    def began(self, which, how, why):
        is_open = which == "It"
        first, _ = (
            self.outages[-1] if is_open else max(self.over, key=lambda one: one[1] - max(one[0], self.known_from))
        )
        if how != "when":
            return first <= self.known_from
        before, after = self.ledger.at(first - 1e-9), self.ledger.at(first)
        beginning = re.split(" while |, then ", why)[0]
        for names, verb in re.findall(r"((?:\b[a-f]\b(?:, | and )?)+) (?:was|were) (killed|frozen)", beginning):
            assert names_in(names) <= (after.down - before.down if verb == "killed" else after.frozen - before.frozen)
        return all(name in before.leaders for name in re.findall(r"the leader (\w)\b", beginning))

    def waited_at(self, tense, name, what):
        return any((last == math.inf) == (tense == "is") for _, last in self.waits) and self.peer_was(name, what)

    def were_cut_off(self, peers):
        def is_minority(look):
            names = self.ledger.names
            return all(
                2 * sum((name, other) not in look.cut for other in names) < len(names) for name in names_in(peers)
            )

        return any(is_minority(look) for first, last in self.waits for look in self.ledger.between(first, last))

    def peer_was(self, name, what):
        looks = [
            look
            for first, last in self.waits
            if last - first >= self.election / 4
            for look in self.ledger.between(first, last)
        ]
        if what.startswith("could not reach the leader"):
            return any(look.serving and name not in look.leaders for look in looks)
        if what.startswith("had no majority"):
            return any(name in look.leaders - look.serving for look in looks)
        states = {"was down": "down", "was frozen": "frozen"}
        state, _, place = what.partition(" with the rest of ")
        if state in states:
            peers = peers_in(place) if place else {name}
            return name in peers and any(peers <= getattr(look, states[state]) for look in looks)
        return what == "was isolated" and any(
            sum(name == src for src, _ in look.cut) == len(self.ledger.names) - 1 for look in looks
        )

    def committed(self, count):
        return int(count) == self.ledger.at(self.end).committed - self.ledger.at(self.start).committed

    def no_outage(self, start, end):
        return not self.outages and (not start or (rounds_to(start, self.start) and rounds_to(end, self.end)))

    def had(self, faults, looks):
        """Returns whether these samples contain exactly the kinds of faults that the text names."""
        kinds = {
            "crash": any(look.down for look in looks),
            "frozen": any(look.frozen for look in looks),
            "split|isolated|cut": any(look.cut for look in looks),
            "loss": any("loss" in text for look in looks for text in look.settings),
            "latency": any("latency" in text for look in looks for text in look.settings),
        }
        if "kinds of faults" in faults:
            return sum(kinds.values()) <= int(faults.split()[0]) <= sum(kinds.values()) + 2
        return all(bool(re.search(words, faults)) == is_there for words, is_there in kinds.items())

    def read_slowdown(self, headline, found):
        ledger, looks = self.ledger, self.ledger.between(headline.moment, self.end)
        pattern, values = r"The mean wait rose from (.*) to (\S+ m?s)(?: (?:during|with) (.*))?", []
        if headline.rates:
            (usual, slow), pattern = (
                headline.rates,
                r"Commits fell from (\S+) to (\S+) per second(?: (?:during|with) (.*))?",
            )
            assert self.start <= usual.start < usual.end <= slow.start < slow.end <= self.end
            values = [
                (ledger.at(end).committed - ledger.at(start).committed) / (end - start)
                for start, end, _ in headline.rates
            ]
            assert values[1] < values[0] * 2 / 3
            looks = ledger.between(slow.start, slow.end - 1e-9)
        for text in headline.texts[:-1]:
            *numbers, faults = re.fullmatch(pattern, without_period(text, *found.slow[:2])).groups()
            assert all(map(rounds_to, numbers, values)), text
            for number, (start, end, _) in [] if values else zip(numbers, (found.usual, found.slow)):
                assert rounds_to(number, self.mean_wait(start, end)), text
            assert not (faults and values) or self.had(faults, looks), text
            for setting in re.findall(r"\d+ (?:% packet loss|ms latency)(?: at (?:the leader|\w+))?", faults or ""):
                assert any(setting.replace("the leader", "".join(look.leaders)) in look.settings for look in looks), (
                    text
                )

    def mean_wait(self, start, end):
        """Returns the mean duration of the requests that began and were answered in the interval."""
        waits = [call.ret - call.call for call in self.ledger.answers if start <= call.call and call.ret <= end]
        assert len(waits) >= 3
        return fmean(waits)

    def stuck_seconds(self):
        """Returns the time spent in long waits while the group was working, averaged over the clients."""
        seconds = 0.0
        for first, last in self.waits:
            first, last = max(first, self.start, self.first_served), min(last, self.end)
            rest = last - first - self.out_seconds(first, last)
            seconds += rest if rest > 1.1 * self.election else 0.0
        return seconds / max(1, len(self.ledger.clients))

    def out_seconds(self, start, end):
        return sum(max(0.0, min(last, end) - max(first, start)) for first, last in self.outages)

    def read_ending(self, text):
        look = self.ledger.at(self.end)
        pattern = rf"At (?:the end|{TIME}), (.*?) leads?( without a majority)? and "
        pattern += r"(all|\d of \d) (?:are|is) (up|down)(?:, but (.*) remains?)?"
        time, leaders, is_minority, how_many, state, faults = re.fullmatch(pattern, text).groups()
        assert rounds_to(time, self.end) if time else self.end == self.ledger.end
        is_out = any(first <= self.end < last for first, last in self.outages) or not look.serving
        assert names_in(leaders) == (look.leaders if is_out else look.serving), text
        assert bool(is_minority) == bool(is_out and look.leaders), text
        peers = len(self.ledger.names)
        up = int(how_many[0]) if how_many != "all" else peers if state == "up" else 0
        assert up == peers - len(look.down), text
        assert self.had(faults or "", [look._replace(down=frozenset())]), text
