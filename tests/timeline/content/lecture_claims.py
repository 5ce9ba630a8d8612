"""Checks each claim in the live heading of a lecture's latest experiment. An unknown phrase fails the test.

Roles, faults and logs are compared with the polled cluster, results with the callers' futures, and durations with the
DataFrames. None of the code that writes headings is used.
"""

import re
from functools import cached_property

import pandas as pd

from groupkit import OutcomeUnknown
from tests.timeline.content.experiment_claims import NAMES, REASONS
from tests.timeline.content.lectures import POLL_INTERVAL
from tests.timeline.content.summary_claims import ELAPSED, HELD, TIME, names_in, rounds_to

REQUEST = r"(?:write “Sell \d+”|read “sold”) at \w"
OUTCOME = r"(returned \d+|committed|still waiting|failed|had an unknown outcome)"


def outcome_of(future):
    if not future.done():
        return "still waiting"
    if future.exception():
        is_unknown = isinstance(future.exception(), OutcomeUnknown)
        return "had an unknown outcome" if is_unknown else "failed"
    return f"returned {future.result().result}"


def is_about(text, seconds):
    if text.startswith("under"):
        return seconds < 1
    return abs(float(text.split()[-2]) - seconds) <= (0.5 if text.startswith("about") else 1) + 1e-6


class LectureReader:
    def __init__(self, lecture, incident):
        self.lecture, self.ledger, self.timeline = lecture, lecture.ledger, lecture.cluster.timeline
        self.start, self.end = lecture.start, min(self.timeline.end, incident["bounds"]["hold"] or self.timeline.end)
        self.before, self.after = lecture.before, self.ledger.at(self.end)
        outages = self.overlapping(self.timeline.outages())
        self.outages = outages[(outages.reason != "transfer") | (outages.duration > 0.25)]
        self.all_outages = outages
        self.calls = [call for call in lecture.calls if call.start >= self.start]

    def overlapping(self, frame):
        return frame[(frame.end >= self.start) & (frame.start <= self.end)]

    def read(self, headline, pattern):
        for text in headline["texts"]:
            assert re.match(pattern, text, re.IGNORECASE), f"not about the latest action: {pattern}"
            opening, _, result = text.rpartition(": ")
            self.read_roles(opening.lower())
            self.read_claims(result)
        for sentence in re.split(r"\.(?: |$)", headline["cause"]):
            self.read_claims(sentence)

        first = headline["texts"][0]
        if len(self.outages) and not (self.calls or "andover" in first):
            assert re.search("(?<!no )outage", first), "an outage comes first"
        if headline["safe"]:
            assert "reverted" not in set(self.timeline.commands().outcome)

    def read_roles(self, opening):
        for role, names in re.findall(rf"(leader|follower)s? {NAMES}\b", opening):
            assert {self.lecture.roles.get(name) for name in names_in(names)} == {role}
        if opening.endswith("killed"):
            assert names_in(opening) <= self.after.down - self.before.down
        if opening.endswith("split off"):
            side = names_in(opening)
            assert all((one, other) in self.after.cut for one in side for other in set(self.ledger.names) - side)
        if found := re.fullmatch(r"(?:leadership handed from \w|handover) to (\w)", opening):
            assert self.after.serving == {found[1]}

    def read_claims(self, text):
        before, after, rest = self.before, self.after, text
        for pattern, check in (
            (r"still in effect: (.*)", self.are_in_effect),
            (r"reason: (.*)", self.was_reason),
            (r"the outage began when (.*)", lambda why: why in set(self.all_outages.why)),
            (
                r"handover to (\w) (?:failed|has not taken effect)",
                lambda peer: peer not in after.serving or len(self.outages),
            ),
            (r"write “Sell (\d+)” was retried and committed twice", self.was_sold_twice),
            (rf"the attempt at (\w) {OUTCOME}, and the retry at (\w) {OUTCOME}", self.was_retried),
            (rf"(earlier )?(stale )?({REQUEST}) {OUTCOME}", self.had_outcome),
            (r"(\w) had not applied “Sell (\d+)”(, among other writes)?", self.had_missed),
            (rf"write at (\w) {OUTCOME}", self.wrote_at),
            (rf"the write took {TIME}", lambda time: any(rounds_to(time, one) for one in self.durations(self.start))),
            (r"a higher term deposed (\w)", self.was_deposed),
            (r"in term (\d+), peer (\w) was elected", lambda term, peer: self.was_elected(peer, term)),
            (r"(\w) (?:was )?elected(?: in term (\d+)| after)?", self.was_elected),
            (r"an election failed(?: because (.*))?", lambda why: self.election_failed(REASONS[why])),
            (r"(?:a )?split vote", lambda: self.election_failed("split_vote")),
            (rf"{NAMES} \w+ refused (?:a vote|votes): \w+ logs? \w+ behind", self.were_refused),
            (r"(?:still )?no majority", self.lacks_majority),
            (r"no outage", lambda: self.outages.empty and after.serving),
            (r"(\w) still leads", lambda peer: before.serving == after.serving == {peer}),
            (rf"{NAMES} still believes? that \w+ leads?", lambda who: names_in(who) == after.leaders - after.serving),
            (rf"{NAMES} stepped down", lambda who: names_in(who) <= before.leaders - after.leaders),
            (r"no request failed", lambda: self.failures().empty and len(self.durations(self.start))),
            (r"(\d+) requests? failed", lambda count: sum(self.failures() != "unknown") == int(count)),
            (r"(\d+) (?:requests? )?had an unknown outcome", lambda n: sum(self.failures() == "unknown") == int(n)),
            (rf"mean wait (rose|fell|went|stayed)(?: from {TIME})? (?:to|near) {TIME}", self.had_speed),
            (rf"(?:a )?client (?:has been |was )?{HELD} for {ELAPSED}( so far)?(?: in a row)?", self.waited),
            (rf"outage (?:for|has lasted) {ELAPSED} so far", self.is_still_out),
            (rf"(\d+) outages, {TIME} in all", self.had_outages),
            (rf"(?:(?:an )?outage (?:of|ended after) )?{TIME}", lambda time: self.had_outages(1, time)),
            (rf"{NAMES} discarded (\d+) (?:uncommitted )?entr\w+", self.discarded),
            (rf"{NAMES} caught up(?: on (up to )?(\d+) entr\w+)?", self.caught_up),
            (rf"{NAMES} fell behind(?: by (up to )?(\d+) entr\w+)?", self.fell_behind),
        ):
            for found in re.finditer(pattern, rest, re.IGNORECASE):
                assert check(*found.groups()), f"false: {found[0]}"
            rest = re.sub(pattern, "", rest, flags=re.IGNORECASE)
        assert not re.sub(r"peers?|before it|there w\w+|the|and|[,; ]", "", rest.lower()), f"not checked: {rest}"

    # -- requests

    @cached_property
    def requests(self):
        reads = self.timeline.queries()
        frame = pd.concat([self.timeline.commands(), *([reads] if len(reads) else [])], ignore_index=True)
        return frame.assign(ended=frame.submitted + frame.waited).sort_values("ended")

    def durations(self, start, end=None):
        frame = self.requests
        is_timed = frame.outcome.isin(["committed", "answered"]) & (frame.waited > 0)
        return frame.waited[is_timed & (frame.submitted >= start) & (frame.ended <= (end or self.end))]

    def failures(self):
        outcomes = self.requests.outcome[self.requests.ended.between(self.start - 1e-7, self.end)]
        return outcomes[~outcomes.isin(["committed", "answered", "pending"])]

    def had_outcome(self, is_earlier, is_stale, text, outcome):
        calls = [call for call in self.lecture.calls if (call.start < self.start) == bool(is_earlier)]
        for call in calls:
            if call.text.lower() == text.lower() and outcome_of(call.future) == outcome:
                is_answer = call.text.startswith("read") and outcome.startswith("returned")
                if bool(is_stale) == (is_answer and call.future.result().result < call.newest):
                    return True
        return False

    def had_missed(self, peer, ticket, has_others):
        [read] = self.calls
        missed = self.lecture.sold[read.future.result().result : read.newest]
        return read.text.endswith(peer) and int(ticket) in missed and len(missed) > bool(has_others)

    def was_sold_twice(self, ticket):
        return self.lecture.sold.count(int(ticket)) == 2

    def was_retried(self, *claims):
        return list(claims) == [fact for call in self.calls for fact in (call.text[-1], outcome_of(call.future))]

    def wrote_at(self, peer, outcome):
        return (peer, outcome) in [(call.text[-1], outcome_of(call.future)) for call in self.calls]

    def was_reason(self, why):
        return why in set(self.requests.why) or any(why in text for text in self.timeline.events().text)

    def had_speed(self, verb, old, new):
        """The heading does not say when its baseline begins, so any start is accepted."""
        ends = [self.end, self.start + 0.4]  # The second is for a peer that was down for that long.
        means = [mean for end in ends if rounds_to(new, mean := self.durations(self.start, end).mean())]
        earlier = self.durations(0, self.start)[::-1].expanding().mean()
        ratios = [mean / one for mean in means for one in earlier if not old or rounds_to(old, one)]
        low, high = {"rose": (1.9, 1e9), "fell": (0, 0.53), "stayed": (0.8, 1.25), "went": (0.47, 2.1)}[verb]
        return any(low < ratio < high for ratio in ratios)

    def waited(self, time, lasts):
        waits = self.overlapping(self.timeline.outages(clients=True))
        return any((is_about if lasts else rounds_to)(time, one) for one in waits.duration[waits.open == bool(lasts)])

    # -- leaders and outages

    def was_elected(self, peer, term):
        won = self.timeline.leadership().query(f"{self.start} <= start <= {self.end} and leader == '{peer}'")
        return len(won) and (not term or int(term) in set(won.term))

    def was_deposed(self, peer):
        looks = [self.before, *self.ledger.between(self.start, self.end)]
        return any(peer in look.leaders and look.terms[peer] < max(self.after.terms.values()) for look in looks)

    def election_failed(self, reason):
        return reason in set(self.overlapping(self.timeline.downtime()).query("phase == 'failed_election'").reason)

    def were_refused(self, names):
        votes = self.timeline.votes().query(f"{self.start} <= time <= {self.end} and not granted")
        return names_in(names) <= set(votes.candidate[votes.reason == "log_behind"])

    def lacks_majority(self):
        awake = self.after.terms.keys() - self.after.frozen
        return all(
            2 * sum((one, other) not in self.after.cut for other in awake) < len(self.ledger.names) for one in awake
        )

    def is_still_out(self, time):
        last = self.outages.iloc[-1]
        return last.open and is_about(time, last.duration) and (not self.after.serving or self.after.settings)

    def had_outages(self, count, time):
        ended = [frame.duration[~frame.open] for frame in (self.outages, self.all_outages)]
        return any(len(lengths) == int(count) and rounds_to(time, lengths.sum()) for lengths in ended)

    def are_in_effect(self, text):
        before, after = self.before, self.after
        peers = {"down": before.down & after.down, "frozen": before.frozen & after.frozen}
        peers |= {"slow disk": self.lecture.slow_disks, "isolated|split": set().union(*before.cut & after.cut)}
        if text[0].isdigit() and text.endswith("faults"):
            return int(text[0]) == sum(map(bool, [*peers.values(), before.settings]))
        return all(
            fault in before.settings & after.settings
            or any(re.search(word, fault) and names and names_in(fault) <= names for word, names in peers.items())
            for fault in text.split("; ")
        )

    # -- logs

    def discarded(self, names, count):
        entries = self.timeline.entries()
        gone = entries[entries.discarded.between(self.start, self.end)]
        polled = {peer for time, peer, _ in self.ledger.discards if self.start <= time <= self.end}
        return polled <= names_in(names) and len(gone) == int(count)

    def lags(self, look, names, up_to, count):
        lags = {look.committed - look.indexes[name] for name in names_in(names) or self.ledger.names}
        is_counted = not count or (max(lags) == int(count) and bool(up_to) == (len(lags) > 1))
        return min(lags) > 0 and is_counted

    def caught_up(self, names, *lag):
        at_repair = (
            self.ledger.at(self.start + 0.4) if self.ledger.at(self.start).down - self.before.down else self.before
        )
        has_them = all(self.after.indexes[name] >= at_repair.committed for name in names_in(names))
        return has_them and self.lags(at_repair, names, *lag)

    def fell_behind(self, names, *lag):
        return any(self.lags(self.ledger.at(time), names, *lag) for time in (self.end, self.end + POLL_INTERVAL))
