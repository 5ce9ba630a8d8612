"""Checks each claim in the headline of an experiment. A phrase that none of the checks recognises fails the test.

Actions, leaders and commit indexes are compared with the ledger of the live cluster, and counts with the DataFrames.
"""

import math
import re
from itertools import groupby

from groupkit.timeline.content.findings import Window, findings_of
from tests.timeline.content.summary_claims import HELD, TIME, Reader, names_in, rounds_to
from tests.timeline.headline_ledger import PLACES

NAMES = r"((?:[a-e](?:, | and ))*[a-e]|\d peers)"
WHO = r"(leader \w(?: and peer \w| and \d others)?|peer \w|peers (?:\w, )*\w and \w|all \d peers|all peers in \w+)"
LINKS = r"(link \w[–→]\w|\d+ links)"
SETTING = r"(\d+ (?:% packet loss|ms latency)(?: at \w)?)(?: on (?:link \S+\w|\d+ links))?"
FOR = rf"(?: for {TIME})?"
REASONS = {
    "of a split vote": "split_vote",
    "voters had just heard from a leader": "leader_alive",
    "the candidate's term was outdated": "stale_term",
    "voters were still catching up": "catching_up",
    "too many voters were unavailable": "voters_unavailable",
    "votes were lost": "lost_votes",
    "votes arrived too late": "late_votes",
    "the candidate stopped": "candidate_stopped",
    "the candidate gave up": "superseded",
    "the winner lost its majority": "leadership_lost",
    None: "unknown",
}


class ExperimentReader(Reader):
    def __init__(self, ledger, timeline, start, end, is_exact):
        super().__init__(ledger, timeline, start, end, is_exact)
        self.timeline, self.part = timeline, ledger.timeline.between(start, end)
        self.looks = ledger.between(start, end)

    def read_headline(self, headline):
        facts = re.split(r"(?<=\.) ", headline.cause) if headline.cause else []
        assert len(facts) <= 2, facts
        for text in [*headline.texts, *facts]:
            if text.startswith("The outage began"):
                self.read(text.replace("The outage", "It"))
                continue
            text = text[0].lower() + text[1:].removesuffix(".")
            if text.startswith(("later: ", "earlier: ")):
                self.read_actions(text.partition(": ")[2])
                continue
            opening, _, result = text.rpartition(": ")
            if not any(why.startswith(opening) for why in self.part.outages().why):
                self.read_actions(re.sub("^(later|earlier), ", "", opening))
            self.read_result(result)
        said = f"{headline.texts[0]} {headline.cause}"
        assert bool(re.search(r"(?<![Nn]o )(?<!further )[Oo]utage", said)) == bool(self.outages), said

    # -- actions

    def read_actions(self, text):
        rest = text
        for pattern, check in (
            (r"leader killed (twice|three times)", self.leaders_were_killed),
            (rf"{WHO} (?:restarted with an empty disk|wiped)", lambda who: self.was_done("wipe", who)),
            (rf"(?:end of )?(slow disk|drifting clock)s? on {WHO}{FOR}", self.had_peer_fault),
            (r"(election forced) at (peer \w)", self.was_done),
            (r"client started", lambda: any(self.start <= time < self.end for _, time in self.ledger.clients)),
            (r"(timers aligned)", self.was_done),
            (r"(planned transfer) to (\w)", self.was_done),
            (r"(\w) (added to|removed from) the voters", lambda who, how: self.was_done(how, who)),
            (rf"{WHO} (killed|down|frozen|isolated|split off)(?: and restarted)?{FOR}", self.had_fault),
            (rf"{WHO} (restarted|thawed|reconnected)", self.was_repaired),
            (rf"(?:network|{WHO}) partly (?:split|isolated){FOR}", lambda *_: any(look.cut for look in self.looks)),
            (rf"network split(?: into (\d) parts)?{FOR}", self.was_split),
            (rf"{LINKS} cut{FOR}", self.was_cut),
            (rf"(?:network|{LINKS}) healed", lambda _: any(old.cut - new.cut for old, new in self.changes())),
            (rf"(end of )?{SETTING}{FOR}", self.had_setting),
            (r"faults repaired", lambda: any(self.start <= time <= self.end for time in self.ledger.recoveries)),
            (r"with (\d) faults in effect", lambda count: len(self.part.faults()) >= int(count)),
        ):
            for found in re.finditer(pattern, rest):
                assert check(*found.groups()), (found[0], text, self.start, self.end)
            rest = re.sub(pattern, "", rest)
        assert not re.sub(r"then|and|with|[, ]", "", rest), text

    def changes(self):
        return zip(self.looks, self.looks[1:], strict=False)

    def spans(self, value_of):
        """Yields (value, start, end) for each interval in the window in which ``value_of(look)`` stayed the same."""
        firsts = [next(looks) for _, looks in groupby(self.ledger.looks, value_of)]
        for look, end in zip(firsts, [*(look.time for look in firsts[1:]), math.inf], strict=True):
            if value_of(look) and look.time <= self.end and end >= self.start:
                yield value_of(look), look.time, end

    def peers_of(self, who):
        if who.startswith("all peers in"):
            return set(PLACES[who.split()[-1]])
        return set(self.ledger.names) if who.startswith("all") else names_in(who)

    def is_in_state(self, look, peers, state):
        if state in ("killed", "down", "restarted"):
            return peers <= look.down
        if state in ("frozen", "thawed"):
            return peers <= look.frozen
        return all((one, other) in look.cut for one in peers for other in set(self.ledger.names) - peers)

    def had_fault(self, who, state, length):
        peers = self.peers_of(who)
        for _, start, end in self.spans(lambda look: self.is_in_state(look, peers, state)):
            before, after = self.ledger.at(start - 1e-9), self.ledger.at(start)
            leader, count = re.match(r"(?:leader (\w)(?: and (\d) others)?)?", who).groups()
            is_counted = not count or len(after.down - before.down) == int(count) + 1
            # Overlapping faults can keep the same links cut, so only the DataFrame has the length of each one.
            lengths = self.ledger.timeline.faults().duration if state in ("isolated", "split off") else [end - start]
            has_length = not length or any(rounds_to(length, one) for one in lengths)
            if (not leader or leader in before.leaders) and is_counted and has_length:
                return True
        return False

    def was_repaired(self, who, how):
        spans = self.spans(lambda look: self.is_in_state(look, self.peers_of(who), how))
        return any(end <= self.end for _, _, end in spans)

    def leaders_were_killed(self, times):
        count = sum(bool(old.leaders & new.down) for old, new in self.changes())
        return count >= {"twice": 2, "three times": 3}[times]

    def was_split(self, parts, length):
        def sides(look):
            names = self.ledger.names
            return len({frozenset(other for other in names if (name, other) not in look.cut) for name in names})

        lengths = self.ledger.timeline.faults().duration
        has_length = not length or any(rounds_to(length, one) for one in lengths)
        return has_length and any(sides(look) >= int(parts or 2) for look in self.looks)

    def was_cut(self, links, length):
        has_length = not length or any(rounds_to(length, one) for one in self.ledger.timeline.faults().duration)
        return has_length and any(names_in(links) <= set(pair) for look in self.looks for pair in look.cut)

    def had_setting(self, has_ended, setting, length):
        def has_it(look):
            return any(one.startswith(setting.partition(" at ")[0]) for one in look.settings)

        times = [time for _, *edges in self.spans(lambda look: look.settings) for time in edges]
        has_length = not length or any(rounds_to(length, last - first) for first in times for last in times)
        has_end = not has_ended or any(has_it(old) and old.settings != new.settings for old, new in self.changes())
        return any(map(has_it, self.looks)) and has_length and has_end

    def had_peer_fault(self, what, who, length):
        starts = [time for time, done, peer in self.ledger.done if done == what and peer in names_in(who)]
        ends = self.ledger.recoveries
        return starts and (not length or any(rounds_to(length, end - start) for start in starts for end in ends))

    def was_done(self, what, who=""):
        # A transfer and a change of the voters take effect a little after the call.
        recent = [(done, peer) for time, done, peer in self.ledger.done if self.start - 1 <= time <= self.end]
        return (what, "".join(names_in(who))) in recent

    # -- results

    def read_result(self, text):
        text = re.sub(r"^(peers? |there (was|were) |the )", "", text)
        for pattern, check in (
            (r"in term (\d+), peer (\w) was elected", lambda term, name: self.was_elected(name, term)),
            (r"(\w) elected(?: in term (\d+))?", self.was_elected),
            (r"(\w) (?:was )?elected after (.*)", self.ended_outage),
            (r"(?:a )?split vote(?:(?:,| and) (.*))?", self.had_split_vote),
            (r"an election failed(?: because (.*))?", lambda why: self.election_failed(REASONS[why])),
            (r"before it, there (?:was|were) (.*)", self.came_before),
            (rf"(?:(?:an )?outage of )?(at least )?{TIME}", lambda *length: self.total("1", *length)),
            (rf"outage ended after {TIME}", lambda text: self.total("1", None, text) and self.over[0][1] <= self.end),
            (rf"outage (?:for|has lasted) (at least )?{TIME} so far", self.is_still_out),
            (rf"(\d+) outages, (at least )?{TIME} in all", self.total),
            (r"no further outage", lambda: self.outages[-1][1] < self.end),
            (r"(\d+) (write|read|request)s? (?:was |were )?(?:committed|answered)(?: and (.*))?", self.succeeded),
            (rf"{NAMES} discarded (\d+) (?:uncommitted )?entr(?:y|ies)", self.discarded),
            (rf"{NAMES} caught up(?: on (up to )?(\d+) entr(?:y|ies))?", self.caught_up),
            (rf"{NAMES} fell behind(?: by (up to )?(\d+) entr(?:y|ies))?", self.fell_behind),
            (rf"mean wait rose(?: from {TIME})? to {TIME}|slower requests", self.slowed_down),
            (rf"mean wait fell from {TIME} to {TIME}|faster requests", self.sped_up),
            (r"commits fell from (\S+) to (\S+) per second|fewer commits", self.commits_fell),
            (rf"requests waited up to {TIME}", self.longest_request),
            (rf"(client|\d of \d clients) ({HELD} for .*)", self.short_wait),
        ):
            if found := re.fullmatch(pattern, text):
                assert check(*found.groups()), (text, self.start, self.end, self.outages)
                return True
        self.read(text)
        return True

    def was_elected(self, name, term=None):
        elected = [(peer, new.terms[peer]) for old, new in self.changes() for peer in new.leaders - old.leaders]
        return elected[-1][0] == name and (not term or elected[-1][1] == int(term))

    def ended_outage(self, name, rest):
        [(_, end)] = self.over
        is_new = name in self.ledger.at(end).leaders - self.ledger.at(end - 1e-9).leaders
        return is_new and end <= self.end and self.read_result(rest)

    def had_split_vote(self, rest):
        return self.election_failed("split_vote") and (not rest or self.read_result(rest))

    def election_failed(self, reason):
        phases = self.timeline.downtime().query("phase == 'failed_election'")
        return reason in set(phases.reason[(phases.start < self.end) & (phases.end > self.start)])

    def came_before(self, rest):
        return self.outages[-1][1] == math.inf and self.read_result(rest)

    def succeeded(self, count, noun, rest):
        frame = self.part.queries() if noun == "read" else self.part.commands()
        is_counted = int(count) == sum(frame.outcome == ("committed" if noun == "write" else "answered"))
        return is_counted and (not rest or self.read_result(rest))

    def discarded(self, names, count):
        gone = [(peer, entry) for time, peer, entry in self.ledger.discards if self.start <= time <= self.end]
        return names_in(names) == {peer for peer, _ in gone} and int(count) == len({entry for _, entry in gone})

    def lags(self, look, names, up_to, count):
        lags = {look.committed - look.indexes[name] for name in names_in(names)}
        return min(lags) > 0 and (not count or (max(lags) == int(count) and bool(up_to) == (len(lags) > 1)))

    def caught_up(self, names, *lag):
        for old, new in self.changes():
            is_repair = old.down - new.down or old.frozen - new.frozen or old.cut - new.cut
            is_repair = is_repair or old.settings - new.settings or new.time in self.ledger.recoveries
            has_them = all(self.looks[-1].indexes[name] >= old.committed for name in names_in(names))
            if is_repair and has_them and (self.lags(old, names, *lag) or self.lags(new, names, *lag)):
                return True
        return False

    def fell_behind(self, names, *lag):
        return self.lags(self.looks[-1], names, *lag) and not names_in(names) & self.looks[-1].down

    def slowdown(self):
        """The headline does not state which intervals it compares, so they are taken from the finding."""
        found = findings_of(Window.of(self.timeline, self.start, self.end)).slowdown
        assert self.start <= found.usual.start < found.usual.end <= found.slow.start < found.slow.end <= self.end
        return found.usual[:2], found.slow[:2]

    def slowed_down(self, *texts):
        means = [self.mean_wait(*interval) for interval in self.slowdown()]
        return means[1] > 1.5 * means[0] and all(not text or rounds_to(text, mean) for text, mean in zip(texts, means))

    def sped_up(self, *texts):
        repair = max(time for time in self.ledger.recoveries if time <= self.end)
        means = self.mean_wait(self.start, repair), self.mean_wait(repair, self.end)
        return means[0] > 3 * means[1] and all(not text or rounds_to(text, mean) for text, mean in zip(texts, means))

    def commits_fell(self, *texts):
        at = self.ledger.at
        rates = [(at(end).committed - at(start).committed) / (end - start) for start, end in self.slowdown()]
        return rates[1] < rates[0] and all(not text or rounds_to(text, rate) for text, rate in zip(texts, rates))

    def longest_request(self, text):
        since = max(self.start, self.part.faults().start.min())
        calls = [(call.call, call.ret) for call in self.ledger.answers]
        calls += [(first, self.ledger.end) for first, last in self.waits if last == math.inf]
        return rounds_to(
            text, max(last - max(first, self.rows_from) for first, last in calls if since <= last <= self.end)
        )

    def short_wait(self, who, rest):
        verbs = ("a client has been", "a client was") if who == "client" else (f"{who} have been", f"{who} were")
        return self.read_result(f"{verbs['so far' not in rest]} {rest}")
