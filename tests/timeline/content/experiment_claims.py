"""Checks each claim in the headline of an experiment. A phrase that none of the checks recognises fails the test.

Actions, leaders and commit indexes are compared with the ledger of the live cluster, and counts with the DataFrames.
"""

import math
import re
from itertools import groupby

from groupkit.timeline.content.findings import Window, findings_of
from tests.timeline.content.summary_claims import (
    ELAPSED,
    HELD,
    PLACE,
    TIME,
    Reader,
    names_in,
    rounds_to,
    without_period,
    without_place_labels,
)
from tests.timeline.headline_ledger import peers_in

NAMES = r"((?:[a-f](?:, | and ))*[a-f]|\d peers)"
WHO = (
    rf"((?:peers? (?:\w, )*\w and )?all peers in (?:{PLACE}(?:, | and ))*{PLACE}"
    r"|leader \w(?: and peer \w| and \d others)?|peer \w|peers (?:\w, )*\w and \w|(?:all \d|both|\d) peers)"
)
PEER_FAULT = r"((?:slow|failing|unsynced) disk|drifting clock)s?"
LINKS = r"(link \w[–→]\w|\d+ links)"
SETTING = r"([\d–]+ (?:% (?:packet loss|duplicate|reorder)|ms latency))( at \w+| on link \w.\w| on \d+ links)?"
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
    def __init__(self, ledger, timeline, start, end, is_exact, is_live=False):
        super().__init__(ledger, timeline, start, end, is_exact, is_live)
        self.timeline, self.part = timeline, ledger.timeline.between(start, end)
        self.looks = ledger.between(start, end)

    def read_headline(self, headline):
        facts = re.split(r"(?<=\.) ", headline.cause) if headline.cause else []
        assert len(facts) <= 2, facts
        for text in [*headline.texts, *facts]:
            if text.startswith("The outage began"):
                self.read(text.replace("The outage", "It"))
                continue
            if stop := re.fullmatch(r"Peer (\w) stopped by itself: its disk failed in .*", text):
                assert self.crashed(f"peer {stop[1]}"), text
                continue
            text = text[0].lower() + text[1:].removesuffix(".")
            if text.startswith(("later: ", "earlier: ", "also: ")):
                self.read_actions(text.partition(": ")[2])
                continue
            opening, _, result = text.rpartition(": ")
            if not any(why.startswith(opening) for why in self.part.outages().why):
                self.read_actions(re.sub("^(later|earlier|also), ", "", opening))
            self.read_result(result)
        said = f"{headline.texts[0]} {headline.cause}"
        assert bool(re.search(r"(?<![Nn]o )(?<!further )[Oo]utage", said)) == bool(self.outages), said

    # -- actions

    def read_actions(self, text):
        rest = without_place_labels(text)
        # Beside another action, "end of X" is written as "X repaired" or "X ended".
        rest = re.sub(rf"({PEER_FAULT} on {WHO}|rule that drops messages) repaired", r"end of \1", rest)
        rest = re.sub(rf"({SETTING}) ended", r"end of \1", rest)
        for pattern, check in (
            (r"leader killed (twice|three times)", self.leaders_were_killed),
            (rf"{WHO} (?:restarted with (?:an empty disk|empty disks)|wiped)", lambda who: self.was_done("wipe", who)),
            (rf"(end of )?{PEER_FAULT} on {WHO}{FOR}", self.had_peer_fault),
            (rf"(end of )?rule that drops messages{FOR}", self.had_drop_rule),
            (r"message from (peer \w) (dropped|delayed|duplicated)", lambda who, how: self.was_done(how, who)),
            (r"(\w) (joins|leaves)", lambda who, how: self.was_done(how, who)),
            (rf"{WHO} killed and restarted", self.was_bounced),
            (r"(election forced) at (peer \w)", self.was_done),
            (r"client started", lambda: any(self.start <= time < self.end for _, time in self.ledger.clients)),
            (r"(timers aligned|client stopped)", self.was_done),
            (r"(planned transfer) to (\w)", lambda what, who: self.was_done(what, who, delay=1)),
            (rf"{NAMES} (added to|removed from)(?: the voters)?", self.voters_changed),
            (rf"{WHO} (killed|down|frozen|isolated|split off){FOR}", self.had_fault),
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
        if places := re.findall(PLACE, who):
            return names_in(who).union(*map(peers_in, places)).intersection(self.ledger.names)
        if who.startswith(("all", "both")):
            assert who == ("both peers" if len(self.ledger.names) == 2 else f"all {len(self.ledger.names)} peers")
            return set(self.ledger.names)
        if who[0].isdigit():
            [peers] = {look.down for look in self.looks if len(look.down) == int(who[0])}
            return peers
        return names_in(who)

    def is_in_state(self, look, peers, state):
        if state in ("killed", "down", "restarted"):
            return peers <= look.down
        if state in ("frozen", "thawed"):
            return peers <= look.frozen
        return all((one, other) in look.cut for one in peers for other in look.indexes.keys() - peers)

    def had_fault(self, who, state, length):
        peers = self.peers_of(who)
        for _, start, end in self.spans(lambda look: self.is_in_state(look, peers, state)):
            before, after = self.ledger.at(start - 1e-9), self.ledger.at(start)
            leader, count = re.match(r"(?:leader (\w)(?: and (\d) others)?)?", who).groups()
            is_counted = not count or len(after.down - before.down) == int(count) + 1
            # Overlapping faults can keep the same links cut, so only the DataFrame has the length of each one.
            lengths = self.ledger.timeline.faults().duration if state in ("isolated", "split off") else []
            has_length = not length or any(rounds_to(length, one) for one in [end - start, *lengths])
            if (not leader or leader in before.leaders) and is_counted and has_length:
                return True
        return state == "killed" and self.was_bounced(who)

    def crashed(self, who):
        """Only a failing disk makes a peer stop by itself in these runs."""
        failing = {peer for _, what, peer in self.ledger.done if what == "failing disk"}
        has_stopped = any(names_in(who) <= new.down - old.down for old, new in self.changes())
        return names_in(who) <= failing and has_stopped and self.had_fault(f"peer {who.split()[-1]}", "down", None)

    def was_bounced(self, who):
        """No ``Look`` shows a peer as down if it is restarted at once."""
        return bool(set(self.times_of("kill", who)) & set(self.ledger.recoveries)) and self.was_done("kill", who)

    def voters_changed(self, names, how):
        """The headline dates a change by its commit, a little after the leader has adopted it."""
        old, new = self.ledger.at(max(0, self.start - 0.5)).voters, self.looks[-1].voters
        return names_in(names) == (new - old if how == "added to" else old - new)

    def was_repaired(self, who, how):
        if how == "reconnected":  # Some of the links may have been healed earlier.
            healed = [set().union(*old.cut) - set().union(*new.cut) for old, new in self.changes()]
            return any(self.peers_of(who) <= peers for peers in healed)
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

    def had_setting(self, has_ended, setting, where, length):
        def has_it(look):
            if where and where.endswith("links"):
                links = [one for one in look.settings if re.fullmatch(f"{setting} on link .→.", one)]
                return len(links) >= int(where.split()[1])
            return setting + (where or "") in look.settings

        times = [time for _, *edges in self.spans(lambda look: look.settings) for time in edges]
        has_length = not length or any(rounds_to(length, last - first) for first in times for last in times)
        has_end = not has_ended or any(has_it(old) and old.settings != new.settings for old, new in self.changes())
        return any(map(has_it, self.looks)) and has_length and has_end

    def had_peer_fault(self, has_ended, what, who, length):
        for start in self.times_of(what, who):
            end = min((time for time in self.ledger.recoveries if time >= start), default=math.inf)
            has_role = not who.startswith("leader") or names_in(who) <= self.ledger.at(start - 1e-9).leaders
            has_end = end <= self.end or not (has_ended or length)
            if start <= self.end and end >= self.start and has_role and has_end:
                return not length or rounds_to(length, end - start)
        return False

    def had_drop_rule(self, has_ended, length):
        return self.had_peer_fault(has_ended, "drop rule", "", length)

    def times_of(self, what, who):
        """Returns the times at which a step was performed on exactly these peers, or on any if ``who`` is empty."""
        steps = [(time, peer) for time, done, peer in self.ledger.done if done == what]
        return [time for time, _ in steps if not who or names_in(who) == {peer for at, peer in steps if at == time}]

    def was_done(self, what, who="", delay=0):
        return any(self.start - delay <= time <= self.end for time in self.times_of(what, who))

    # -- results

    def read_result(self, text):
        if text.startswith(("mean wait rose", "commits fell")):
            text = without_period(text, *self.slowdown()[1])
        text = re.sub(r"^(peers? |there (was|were) |the )", "", text)
        for pattern, check in (
            (r"an election failed(?: because (.*))?", lambda why: self.election_failed(REASONS[why])),
            (r"in term (\d+), peer (\w) was elected", lambda term, name: self.was_elected(name, term)),
            (r"(\w) elected(?: in term (\d+))?", self.was_elected),
            (rf"{NAMES} crashed(?:; (.*))?", lambda who, rest: self.crashed(who) and self.read_rest(rest)),
            (r"(.*?)(?:, since|,? (?:the longest )?when| because(?! of)) (.*)", self.had_cause),
            (r"(\w) (?:was )?elected after (.*)", self.ended_outage),
            (r"(?:a )?split vote(?:(?:,| and) (.*))?", self.had_split_vote),
            (r"before it, there (?:was|were) (.*)", self.came_before),
            (rf"(?:(?:an )?outage of )?(at least )?{TIME}", lambda *length: self.total("1", *length)),
            (rf"outage ended after {TIME}", lambda text: self.total("1", None, text) and self.over[0][1] <= self.end),
            (rf"outage (?:for|has lasted) (at least )?{ELAPSED} so far", self.is_still_out),
            (rf"(\d+) outages, (at least )?{TIME} in all", self.total),
            (r"no further outage", lambda: self.outages[-1][1] < self.end),
            (r"(\d+) (write|read|request)s? (?:was |were )?(?:committed|answered)(?: and (.*))?", self.succeeded),
            (r"(write|read|request)s being (?:committed|answered)(?: and (.*))?", self.are_succeeding),
            (rf"{NAMES} discarded (\d+) (?:uncommitted )?entr(?:y|ies)", self.discarded),
            (
                rf"{NAMES} discarded (?:the uncommitted write )?“(?:\+1|command \d+)”",
                lambda who: self.discarded(who, 1),
            ),
            (rf"{NAMES} discarded (?:an outdated|a) copy of “(?:\+1|command \d+)”", self.discarded_copy),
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

    def read_rest(self, rest):
        return not rest or self.read_result(rest)

    def had_cause(self, effect, cause):
        whys = [why.removeprefix("the ") for of_clients in (False, True) for why in self.part.outages(of_clients).why]
        return any(why.startswith(cause.removeprefix("the ")) for why in whys) and self.read_result(effect)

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
        if noun == "read":  # An excerpt omits the reads that began before it.
            is_counted = int(count) == sum(self.timeline.queries().answered.between(self.start, self.end))
        elif noun == "write":
            entries = self.ledger.timeline.entries().query("not command.str.match('BLANK|Voters')")
            is_counted = int(count) == sum(entries.committed.between(self.start, self.end))
        else:
            is_counted = int(count) == sum(self.part.commands().outcome == "answered")
        return is_counted and (not rest or self.read_result(rest))

    def are_succeeding(self, noun, rest):
        recent = [call for call in self.ledger.answers if call.ret >= max(self.start, self.end - self.election)]
        nouns = {
            "request" if self.ledger.is_node else "read" if call.input == ("value",) else "write" for call in recent
        }
        is_now = self.is_live and self.end == self.ledger.end and self.ledger.has_client()
        is_out = any(end == math.inf for _, end in self.outages)
        return is_now and not is_out and noun in nouns and (not rest or self.read_result(rest))

    def discarded(self, names, count):
        gone = [(peer, entry) for time, peer, entry in self.ledger.discards if self.start <= time <= self.end]
        return names_in(names) == {peer for peer, _ in gone} and int(count) == len({entry for _, entry in gone})

    def discarded_copy(self, names):
        """Whether one entry was discarded, and a committed entry contains the same command."""
        ids, last = self.ledger.command_ids, self.ledger.looks[-1]
        gone = {ids[entry] for time, _, entry in self.ledger.discards if self.start <= time <= self.end}
        committed = {
            ids.get((index, term))
            for name, log in last.logs.items()
            for index, term in log
            if index <= last.indexes[name]
        }
        return self.discarded(names, 1) and gone <= committed - {None}

    def lags(self, look, names, up_to, count):
        if not names_in(names) <= look.indexes.keys():  # A peer cannot lag before it has joined.
            return False
        lags = {look.committed - look.indexes[name] for name in names_in(names)}
        return min(lags) > 0 and (not count or (max(lags) == int(count) and bool(up_to) == (len(lags) > 1)))

    def caught_up(self, names, *lag):
        for old, new in self.changes():
            is_repair = old.down - new.down or old.frozen - new.frozen or old.cut - new.cut
            is_repair = is_repair or old.settings - new.settings or new.time in self.ledger.recoveries
            is_repair = is_repair or new.time in self.times_of("joins", names) + self.times_of("wipe", "")
            has_them = all(self.looks[-1].indexes[name] >= old.committed for name in names_in(names))
            if is_repair and has_them and (self.lags(old, names, *lag) or self.lags(new, names, *lag)):
                return True
        return False

    def fell_behind(self, names, *lag):
        return self.lags(self.looks[-1], names, *lag) and names_in(names) <= self.looks[-1].terms.keys()

    def slowdown(self):
        """The headline does not state which intervals it compares, so they are taken from the finding."""
        found = findings_of(Window.of(self.timeline, self.start, self.end)).slowdown
        assert self.start <= found.usual.start < found.usual.end <= found.slow.start < found.slow.end <= self.end
        return found.usual[:2], found.slow[:2]

    def slowed_down(self, *texts):
        means = [self.mean_wait(*interval) for interval in self.slowdown()]
        return means[1] > 1.5 * means[0] and all(not text or rounds_to(text, mean) for text, mean in zip(texts, means))

    def sped_up(self, *texts):
        for repair in (time for time in self.ledger.recoveries if self.start < time <= self.end):
            means = self.mean_wait(self.start, repair), self.mean_wait(repair, self.end)
            if means[0] > 3 * means[1] and all(not text or rounds_to(text, mean) for text, mean in zip(texts, means)):
                return True
        return False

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
