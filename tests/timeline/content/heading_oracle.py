"""Checks the claims of a heading against the public DataFrames. It shares no code with the headings.

A heading has the form "opening: effect". The opening consists of *deeds*, such as "leader d killed". ``complaints``
applies three groups of checks: ``Causes``, ``Numbers`` and ``Requests``. Each method whose name begins with ``check``
yields a sentence for each fault that it finds.
"""

import re
from statistics import mean
from typing import NamedTuple

EPS = 1e-5
LENGTH = r"(?:at least |up to |about |under )*[\d.]+ m?s(?: so far)?"
NAMES = r"\b((?:[a-e](?:, | and ))*[a-e])\b"
FATAL = {"kill", "isolate", "freeze", "partition", "cut"}
HINDERING = {"link", "set_loss", "set_latency", "slow_disk", "drift"}
SUCCESSES = ("committed", "answered", "reverted")
PLANNED = "planned"  # Takes the place of a fault's number for a transfer or a change of the voters.
# The words for what was done: (pattern, the verbs in ``faults()`` or None for any, whether it is a repair).
DEEDS = [
    (r"restarted in turn|killed and restarted|killed(?: twice| three times)?", {"kill"}, False),
    (r"down", {"kill", "crash"}, False),
    (r"crashed", {"crash"}, False),
    (r"restarted", {"kill", "crash"}, True),
    (r"isolated", {"isolate"}, False),
    (r"frozen", {"freeze"}, False),
    (r"thawed", {"freeze"}, True),
    (r"reconnected|healed", {"isolate", "partition", "cut"}, True),
    (r"split off|split", {"partition"}, False),
    (r"cut", {"cut"}, False),
    (r"faults repaired|end of .*?(?=, | and (?!\w\b)|$)", None, True),
    (r"(?:\w+ (?:disks?|clocks?) on [^:]*?|packet loss|latency) (?:repaired|ended)", None, True),
    (
        r"(?:planned transfer|handover) to \w\b|handed from \w to \w\b|(?:added to|removed from) the voters",
        PLANNED,
        False,
    ),
    (r"packet loss|latency", {"link", "set_loss", "set_latency"}, False),
    (r"slow disks? on \w+ \w\b", {"slow_disk"}, False),
    (r"drifting clocks? on \w+ \w\b", {"drift"}, False),
    (r"failing disks? on \w+ \w\b", {"fail_disk"}, False),
    (r"unsynced disks? on (?:all \d peers|\w+ \w\b)", {"unsynced_disk"}, False),
]
ANY_DEED = "|".join(rf"(\b(?:{pattern}))" for pattern, _, _ in DEEDS)


def complaints(heading, scenario, tables):
    """Returns what is false, misleading or missing in any wording of a heading."""
    found = []
    for title in heading.headline.texts:
        for group in (Causes, Numbers, Requests):
            checks = group(heading, title, scenario, tables)
            for name in (name for name in vars(group) if name.startswith("check")):
                found += [f"{complaint} in “{title}”" for complaint in getattr(checks, name)()]
    return found


def fits(text, seconds):
    """Whether a length such as "1.8 s" or "about 3 s so far" describes this many seconds."""
    number, unit = re.search(r"([\d.]+) (m?s)", text).groups()
    if "under" in text:
        return seconds < float(number)
    stated, slack = (float(number) / 1000, 0.00051) if unit == "ms" else (float(number), 0.051)
    return abs(stated - seconds) <= (1 if "so far" in text else slack)


def seconds_in(text):
    number, unit = text.split()
    return float(number) / (1000 if unit == "ms" else 1)


def peers_in(text):
    return set(re.findall(r"(?<![\w'])[a-e](?![\w'])(?! (?:call|client|later|higher|split vote))", text))


def end_of(request):
    return request.submitted + request.waited


def kind_of(fault):
    """Returns a fault's verb, or "crash" if the peer stopped by itself."""
    return "crash" if fault.verb == "kill" and fault.args else fault.verb


class Checks:
    """One wording of a heading, and the rows of the DataFrames that belong to its period."""

    def __init__(self, heading, title, scenario, tables):
        self.scenario, self.tables, self.is_live = scenario, tables, heading.is_live
        self.start, self.end = heading.start, heading.end
        self.title, self.rest = title, f"{heading.headline.cause} {heading.headline.safe}"
        self.text, self.is_longest = f"{title}. {self.rest}", title == heading.headline.texts[0]
        self.outages, self.waits = (
            [one for one in rows if self.overlaps(one)] for rows in (tables.outages, tables.waits)
        )
        # After the actions of a live heading, a total includes only the outages that began in its period.
        self.counted_outages = [
            one for one in self.outages if self.has(one.start) or not (self.is_live and ": " in title)
        ]
        self.new_faults = [fault for fault in tables.faults if self.has(fault.time)]
        self.crashed = {fault.peer for fault in self.new_faults if kind_of(fault) == "crash"}

    def has(self, time):
        return self.start - EPS <= time <= self.end + EPS

    def overlaps(self, row):
        return (row.end > self.start + EPS and row.start < self.end - EPS) or self.has(row.start)

    def agreed_at(self):
        """Returns when the peers' bids last became equal in the period, if they then stayed equal."""
        bids = [(time, values) for time, values in self.tables.bids if time <= self.end]
        apart = [position for position, (_, values) in enumerate(bids) if len(values) > 1]
        if apart and apart[-1] + 1 < len(bids) and self.has(bids[apart[-1] + 1][0]):
            return bids[apart[-1] + 1][0]
        return None


class Deed(NamedTuple):
    """A part of an opening."""

    text: str
    new: set  # The numbers of the faults that it can refer to, and that began or were repaired in the period.
    older: set  # Likewise, those that were already in effect.
    is_repair: bool
    follows_pause: bool  # False if it is joined to the previous deed by "and", which means that they were simultaneous.


class Causes(Checks):
    """Checks what the heading says that the user did, and what it blames for each effect."""

    def clauses(self):
        """Yields the opening and the effect of each clause with a colon."""
        for clause in [self.title, *re.findall(r"(?:Earlier|Later|Also), ([^:]+: .*?)\.(?: |$)", self.rest)]:
            opening, colon, effect = re.sub("“.*?”", "", clause).partition(": ")
            if colon:
                yield opening[0].lower() + opening[1:], effect

    def deeds_in(self, opening):
        opening, position = re.sub(r"(^| )with (?!an empty).*", "", opening), 0
        for match in re.finditer(ANY_DEED, opening):
            _, verbs, is_repair = DEEDS[match.lastindex - 1]
            subject, position = opening[position : match.start()], match.end()
            follows_pause = not re.match(rf"(?: for {LENGTH})? and ", subject)
            if verbs == PLANNED:
                times = [*self.scenario.transfers, *self.scenario.changes_of_voters]
                new = {PLANNED for time in times if self.has(time) or self.has(time + 0.2)}
                yield Deed(match[0], new, set(), False, follows_pause)
                continue
            faults = [fault for fault in self.tables.faults if self.can_mean(subject, verbs, fault)]
            if length := re.match(f" for ({LENGTH})", opening[position:]):
                faults = [fault for fault in faults if not fault.duration or fits(length[1], fault.duration)]
            if is_repair:
                new, older = {one.number for one in faults if self.was_repaired(one)}, set()
            else:
                new = {fault.number for fault in faults if self.has(fault.start)}
                older = {fault.number for fault in faults if fault.start < self.start <= fault.end}
            yield Deed(f"{subject}{match[0]}", new, older, is_repair, follows_pause)

    def was_repaired(self, fault):
        """Whether a fault was repaired in the period. A kill ends a freeze, but does not repair it."""
        kills = {(one.peer, one.start) for one in self.new_faults if one.verb == "kill"}
        is_ended_by_kill = fault.verb == "freeze" and (fault.peer, fault.end) in kills
        return not fault.open and self.has(fault.end) and not is_ended_by_kill

    @staticmethod
    def can_mean(subject, verbs, fault):
        peers = set() if re.search(r"others|\d peers|link", subject) else peers_in(subject)
        if peers and fault.verb == "partition":
            is_about_peers = peers in map(peers_in, fault.args.split("|"))
        else:
            is_about_peers = not peers or fault.peer in peers or not isinstance(fault.peer, str)
        return is_about_peers and (verbs is None or kind_of(fault) in verbs)

    def blamed(self, period):
        """Returns the numbers of the faults that began an outage or a wait, and of all that had a part in it."""
        if period.reason in ("transfer", "removed", "voters"):
            return {PLANNED}, {PLANNED}
        faults = [self.tables.faults[number] for number in period.faults]
        if period.reason not in FATAL | {"peer_down", "peer_frozen", "peer_cut_off"}:
            hindering = {fault.number for fault in faults if fault.verb in HINDERING}
            return hindering, set(period.faults)
        named = set(self.scenario.names) if re.search(r"\d peers", period.why) else peers_in(period.why)
        words = {"partition": "split", "cut": "cut"}
        fatal = [fault for fault in faults if fault.verb in FATAL]
        part = [one for one in fatal if (words[one.verb] in period.why if one.verb in words else one.peer in named)]
        first = part if hasattr(period, "client") else [one for one in part if abs(one.start - period.start) < EPS]
        return {fault.number for fault in first}, {fault.number for fault in part}

    def reported_by(self, effect):
        """Returns the outages or waits that an effect reports. Each item lists the rows that one of them may be."""
        if re.search(r"\d+ outages", effect):
            return [[outage] for outage in self.counted_outages if outage.reason != "transfer"] or [self.outages]
        if match := re.search(f"(?:stuck|failing) for ({LENGTH})", effect):
            return [[wait for wait in self.waits if fits(match[1], wait.duration)]]
        if match := re.search(f"(?:outage of|outage for|elected after|ended after) ({LENGTH})", effect):
            return [[outage for outage in self.outages if fits(match[1], outage.duration)]]
        if (
            re.search(r"(?<!no request )failed|unknown outcome|still waiting|twice", effect)
            and "handover" not in effect
        ):
            return [self.waits]
        return []

    @staticmethod
    def is_cause_of(text, period):
        """Whether a text is the beginning of the cause in ``outages()``."""
        return period.why.removeprefix("the ").startswith(text.removeprefix("the "))

    def true_cause_in(self, effect, periods):
        """Returns whether the cause that an effect names is true, or None if it names none."""
        if match := re.search(r" (?:when|since|because) (.*)", effect):
            return any(self.is_cause_of(match[1], period) for period in periods)
        if match := re.match(r"(.*) crashed; ", effect) or re.match(r"(?:a )?write .*?stopped (.*?); ", effect):
            return peers_in(match[1]) <= self.crashed and any("crashed" in period.why for period in periods)
        if "a higher term deposed" in effect:
            return any(period.reason == "later_term" for period in periods)
        if re.match("still no majority|no majority with", effect):
            return True  # See ``check_whole_cause_of_lost_majority``.
        return None

    def check_deeds_were_done_by_the_user(self):
        openings = [opening for opening, _ in self.clauses()]
        openings += re.findall(r"^([^“:]*?)\. \d+ acknowledged", self.title.lower())
        openings += re.findall(r"(?:Earlier|Later|Also): (.*?)\.(?: |$)", self.rest)
        crashes = {fault.number for fault in self.new_faults if kind_of(fault) == "crash"}
        for opening in openings:
            if any(self.is_cause_of(opening, outage) for outage in self.outages):
                continue
            deeds = list(self.deeds_in(opening))
            for deed in deeds:
                is_state = deed is not deeds[-1] and "killed" not in deed.text
                if not (deed.new or (is_state and deed.older)):
                    yield f"nothing in faults() for “{deed.text}”"
                elif deed.new and deed.new <= crashes and not (deed.is_repair or is_state):
                    yield f"a crash is listed as something done: “{deed.text}”"

    def check_live_heading_says_what_the_user_did(self):
        done = [one for one in self.new_faults if kind_of(one) != "crash" and one.verb != "lose_writes"]
        done = [fault for fault in done if fault.verb in FATAL | HINDERING | {"restart", "thaw"}]
        is_unsafe = re.search("was lost|were lost|violated", self.title)
        if not (self.is_live and done) or (is_unsafe and not self.is_longest):
            return
        deeds = list(self.deeds_in(re.split(r": |\. ", self.title.lower())[0]))
        if not deeds:
            yield "no action"
        elif len(done) <= 2 and not is_unsafe:
            named = set().union(*(deed.new for deed in deeds))
            if missing := [fault.verb for fault in done if fault.verb in FATAL and fault.number not in named]:
                yield f"an action is missing: {missing}"

    def check_thawed_peers(self):
        thawed = {one.peer for one in self.tables.faults if one.verb == "freeze" and self.was_repaired(one)}
        for names in re.findall(rf"{NAMES} thawed", self.text):
            if not peers_in(names) <= thawed:
                yield f"only {sorted(thawed)} thawed"

    def check_crashes_are_blamed_on_the_write(self):
        crashes = [fault for fault in self.new_faults if kind_of(fault) == "crash" and "KeyError" in fault.args]
        for opening, effect in self.clauses() if crashes else ():
            deeds = list(self.deeds_in(opening))
            if deeds and re.match(rf"(?:{NAMES}|\d peers) crashed; ", effect):
                yield "an action is blamed for what a write did"
            if match := re.match(r"(?:a )?write .*?(?<!had )stopped (.*?); ", effect):
                done = [self.tables.faults[number] for deed in deeds[-1:] for number in deed.new - {PLANNED}]
                acted_at = min((one.end if deeds[-1].is_repair else one.start for one in done), default=self.start)
                if not peers_in(match[1]) <= {crash.peer for crash in crashes if crash.time >= acted_at}:
                    yield "a peer had stopped before the action"
            stopped = re.match(rf"(?:a )?write .*?stopped {NAMES}", opening)
            if stopped and peers_in(stopped[1]) != {crash.peer for crash in crashes}:
                yield "the write stopped other peers"

    def check_repair_says_that_an_older_outage_ended(self):
        for opening, effect in self.clauses():
            follows_repair = any(deed.is_repair for deed in self.deeds_in(opening))
            outages = self.reported_by(effect)[0] if "outage of" in effect else ()
            has_ended = any(one.start < self.start and not one.open and self.has(one.end) for one in outages)
            if self.is_live and follows_repair and has_ended and not re.search("elected|ended", effect):
                yield "the end of the outage is not reported"

    def check_actions_are_not_counted(self):
        if match := re.search(r"\d+ (actions|restarts|repairs)", self.text):
            yield f"actions are counted: “{match[0]}”"

    def check_roles(self):
        for opening, _ in self.clauses():
            for role, name in re.findall(r"(?<!the )\b(leader|follower) ([a-e]) (?:killed|frozen|isolated)", opening):
                times = [one.time - EPS for one in self.new_faults if one.peer == name and one.verb in FATAL]
                spans = [span for span in self.tables.leaders if span.leader == name]
                has_led = {any(span.start <= time <= span.end for span in spans) for time in times}
                if (role == "leader") not in has_led:
                    yield f"{name} was not a {role}"

    def check_blame_for_outages_and_waits(self):
        for opening, effect in self.clauses():
            reported = [periods for periods in self.reported_by(effect) if periods]
            every = [period for periods in reported for period in periods]
            deeds = list(self.deeds_in(opening))
            if not (reported and deeds) or any(self.is_cause_of(opening, period) for period in every):
                continue
            is_true = self.true_cause_in(effect, every)
            if is_true is None:
                yield from self.unlinked(deeds, reported)
            elif not is_true:
                yield f"false cause after the colon; it is “{every[0].why}”"

    def unlinked(self, deeds, reported):
        """Yields a false cause if no deed began or ended a period, and a bystander if a deed had no part in any."""
        involved = set()
        for periods in reported:
            is_linked = False
            for period in periods:
                first, part = self.blamed(period)
                involved |= part
                for deed in deeds:
                    is_linked |= bool(deed.new & part and not period.open) if deed.is_repair else bool(deed.new & first)
            if not is_linked:
                yield f"false cause; it is “{periods[0].why}”"
        for deed in self.directly_before_colon(deeds):
            if not (deed.new | deed.older) & involved:
                yield f"bystander “{deed.text}”; the cause is “{reported[0][0].why}”"

    def directly_before_colon(self, deeds):
        """A live heading names two actions in order, so only the last and those simultaneous with it claim a part."""
        if not self.is_live:
            return deeds
        return deeds[max(position for position, deed in enumerate(deeds) if deed.follows_pause) :]

    def check_blame_for_logs(self):
        for opening, effect in self.clauses():
            match, deeds = re.match(r"(.*?) (?:caught up|discarded|fell behind)", effect), list(self.deeds_in(opening))
            for deed in self.directly_before_colon(deeds) if match and deeds else ():
                faults = [self.tables.faults[number] for number in deed.new - {PLANNED}]
                of_network = any(
                    fault.verb in ("partition", "cut", "link", "set_loss", "set_latency") for fault in faults
                )
                peers = {fault.peer for fault in faults if fault.verb != "drift"}
                if not (of_network or peers & peers_in(match[1])):
                    yield f"bystander “{deed.text}” before “{match[0]}”"

    def check_whole_cause_of_lost_majority(self):
        if "no majority" not in self.title.partition(": ")[2] or " because " in self.title:
            return
        named = set(self.scenario.names) if re.search(r"others|\d peers", self.title) else peers_in(self.title)
        for fault in (fault for fault in self.tables.faults if fault.open and fault.verb in FATAL):
            if not (fault.peer in named or {"partition": "split", "cut": "cut"}.get(fault.verb, "?") in self.title):
                yield f"the cause lacks {fault.verb} {fault.peer}"

    def check_summary(self):
        if match := re.match(r"(.*) stopped the cluster", self.title):
            words = {"kill": "crash", "partition": "split", "isolate": "solat", "freeze": "reez", "transfer": ""}
            for outage in self.outages:
                if not outage.open and words.get(outage.reason, "?") not in match[1]:
                    yield f"false cause “{match[1]}”; it is “{outage.why}”"
        for why in re.findall(r"began when (.*?)\.(?: |$)", self.text):
            if not any(self.is_cause_of(why, outage) for outage in self.outages):
                yield f"no outage began when {why}"


class Numbers(Checks):
    """Checks the durations, counts and names in a heading."""

    def check_outages(self):
        real = [outage for outage in self.outages if outage.reason not in ("transfer", "removed")]
        words = "outage of|outage for|outage has lasted|ended after|elected after"
        for length in re.findall(f"(?:{words}) ({LENGTH})", self.text):
            if not any(fits(length, outage.duration) for outage in self.outages):
                yield f"no outage lasted {length}"
        if re.search(r"\b[Nn]o (new )?outage", self.text) and real:
            yield f"there was an outage: {real[0].why}"

        # A short transfer in which no write failed is documented not to count.
        ended = [one for one in self.counted_outages if not one.open]
        sure, possible = [one.duration for one in ended if one in real], [one.duration for one in ended]
        for count, number, unit in re.findall(r"(\d+|Two|Three|Four) outages, ([\d.]+) (m?s)", self.text):
            count = {"Two": 2, "Three": 3, "Four": 4}.get(count) or int(count)
            seconds = float(number) / (1000 if unit == "ms" else 1)
            if not (len(sure) <= count <= len(possible) and sum(sure) - 0.051 <= seconds <= sum(possible) + 0.051):
                yield f"there were not {count} outages of {seconds} s"

    def check_leaders(self):
        for name in re.findall(r"\b([a-e]) (?:was )?elected", self.text):
            if not any(span.leader == name and self.has(span.start) for span in self.tables.leaders):
                yield f"{name} was not elected"
        for name in re.findall(r"\b([a-e]) still leads", self.text):
            if not any(span.leader == name and span.start <= self.start and span.open for span in self.tables.leaders):
                yield f"{name} did not lead throughout"

    def check_waits(self):
        stated = []
        for length in re.findall(f"(?:stuck|failing) for ({LENGTH})", self.text):
            alike = [wait.duration for wait in self.waits if fits(length, wait.duration)]
            stated += alike
            if not alike:
                yield f"no client waited for {length}"
        # Waiting for the first election is part of setting a cluster up.
        longest = max((one.duration for one in self.waits if self.has(one.start) and one.reason != "start"), default=0)
        if stated and longest > 1.5 * max(*stated, sum(outage.duration for outage in self.outages)):
            yield f"understated wait; a client waited for {longest:.3f} s"

    def check_who_waited(self):
        pattern = f"([Cc]lient|[Rr]equest) (?:was |has been )?(?:stuck|failing) for ({LENGTH})"
        for noun, length in re.findall(pattern, self.text):
            alike = [wait for wait in self.waits if fits(length, wait.duration)]
            if noun.lower() not in {"client" if "client" in str(wait.client) else "request" for wait in alike}:
                yield f"no {noun.lower()} waited for {length}"

    def check_mean_wait(self):
        """A heading does not say which intervals it compares, so any that begin or end with an action are accepted."""
        timed = sorted((one for one in self.tables.requests if one.outcome in SUCCESSES and one.waited), key=end_of)
        edges = {self.start, self.end, *(fault.time for fault in self.new_faults)}
        for old, new in re.findall(f"mean wait \\w+(?: from ({LENGTH}))? (?:to|near) ({LENGTH})", self.text):
            after = [
                [one.waited for one in timed if a <= one.submitted and end_of(one) <= b] for a in edges for b in edges
            ]
            if not any(waits and abs(mean(waits) / seconds_in(new) - 1) < 0.06 for waits in after):
                yield f"the mean wait did not become {new}"
            ends = {*edges, *(fault.time for fault in self.tables.faults)}
            earlier = [[one.waited for one in timed if end_of(one) <= end] for end in ends]
            before = (sum(waits[first:]) / len(waits[first:]) for waits in earlier for first in range(len(waits)))
            if old and not any(abs(seconds / seconds_in(old) - 1) < 0.06 for seconds in before):
                yield f"the mean wait had not been {old}"

    def check_lags(self):
        for names, count in re.findall(r"((?:[a-e](?:, | and ))*[a-e]) caught up on (?:up to )?(\d+)", self.text):
            repairs = [fault.time - EPS for fault in self.new_faults]
            if not any(self.lag_at(time, peers_in(names)) == int(count) for time in repairs):
                yield f"{names} did not catch up on {count} entries"
        for names, count in re.findall(r"((?:[a-e](?:, | and ))*[a-e]) fell behind by (?:up to )?(\d+)", self.text):
            if self.lag_at(self.end, peers_in(names)) != int(count):
                yield f"{names} did not fall behind by {count} entries"

    def lag_at(self, time, peers):
        indexes = self.tables.committed.loc[:time].iloc[-1]
        return indexes.max() - min(indexes[peer] for peer in peers)

    def check_counts(self):
        ended = [one for one in self.tables.requests if one.outcome not in ("pending", *SUCCESSES)]
        writes = [entry for entry in self.tables.entries if not re.match(r"BLANK|Voters\(", entry.command)]
        counted = {
            r"(\d+) requests? failed|no request failed": [end_of(one) for one in ended if one.outcome != "unknown"],
            r"(\d+) (?:requests? )?had an unknown outcome": [end_of(one) for one in ended if one.outcome == "unknown"],
            r"discarded (\d+)": [entry.discarded for entry in self.tables.entries if entry.discarded_by],
            r"(\d+) handover": [*self.scenario.transfers, *self.scenario.changes_of_voters],
        }
        for pattern, times in counted.items():
            # An event at the very edge of the period may be counted or not.
            least = 0 if "handover" in pattern else sum(self.start + 0.1 < time < self.end - 0.1 for time in times)
            most = sum(self.start - 0.1 <= time <= self.end + 0.1 for time in times)
            if (match := re.search(pattern, self.text)) and not least <= int(match[1] or 0) <= most:
                yield f"“{match[0]}”, but the DataFrames have {least} to {most}"

        if match := re.search(r"(\d+) writes? (?:was |were )?committed", self.text):
            own = [entry for entry in writes if not (self.is_live and "Bot" in entry.command)]
            if int(match[1]) != (count := sum(self.has(entry.committed) for entry in own)):
                yield f"{count} writes were committed"

    def check_stopped_peers(self):
        for name in re.findall(r"Peer ([a-e]) stopped by itself", self.text):
            if name not in self.crashed:
                yield f"{name} did not stop"
        has_typo = any("Typo" in one.command for one in self.tables.entries)
        if re.search("stops each new leader|write .*stopped", self.text) and not has_typo:
            yield "no entry stops a leader"

    def check_lost_writes(self):
        lost = sum(request.outcome == "reverted" for request in self.tables.requests)
        stated = re.search(r"(\d+) acknowledged writes? w", self.text)
        if (lost and "No acknowledged write was lost" in self.text) or (stated and int(stated[1]) > lost):
            yield f"{lost} writes were lost"

    def check_agreement(self):
        agreed = self.agreed_at()
        if "agree" in self.text and not agreed:
            yield "the peers did not come to agree"
        elif agreed and "agree" not in self.text:
            yield f"the agreement at {agreed:.1f} s is not reported"
        elif (
            (match := re.search(f"show equal values after ({LENGTH})", self.text))
            and not fits(match[1], agreed - self.start)
        ) or ((match := re.search(r"From ([\d.]+) s on", self.text)) and abs(float(match[1]) - agreed) > 0.5):
            yield f"the peers agreed at {agreed:.1f} s"


class Requests(Checks):
    """Checks the requests that a heading quotes, and those that it has to quote."""

    OUTCOMES = {  # The word after a quoted request, and the values of ``outcome`` that it allows.
        "returned": SUCCESSES,
        "was": ("committed",),
        "still": ("pending",),
        "had": ("unknown",),
        "failed": ("lost", "offline", "timed out", "error", "refused"),
    }

    def quoted(self):
        """Yields the match and the rows of each quoted request. The match has its unique word, peer and outcome."""
        for match in re.finditer(r"“[^”]*?\b(S\d+|row\d+|1\d\d)\b[^”]*”(?: at (\w) (\w+))?", self.text):
            yield match, [one for one in self.tables.requests if re.search(rf"\b{match[1]}\b", one.command)]

    def discarded(self):
        return [entry for entry in self.tables.entries if entry.outcome == "discarded" and self.has(entry.discarded)]

    def check_earlier_requests_were_decided_here(self):
        for match, rows in self.quoted():
            is_explanation = self.text[: match.start()].endswith("had not applied ") or match[3] == "was"
            is_own = self.scenario.starts[self.scenario.cell_of[match[1]]] >= self.start - EPS
            if self.is_live and self.start == self.scenario.starts[-1]:
                is_own = self.scenario.cell_of[match[1]] == len(self.scenario.starts) - 1
            is_own |= not self.is_live and any(self.has(one.submitted) for one in rows)
            has_ended = any(
                one.outcome != "pending" and self.start + EPS < end_of(one) <= self.end + EPS for one in rows
            )
            is_discarded = any(match[1] in entry.command for entry in self.tables.entries if entry.discarded_by)
            is_lost = any(one.outcome == "reverted" for one in rows)
            if not (is_explanation or is_own or has_ended or is_discarded or is_lost):
                yield f"{match[0]} belongs to another experiment"

    def check_each_request_is_quoted_once(self):
        words = re.findall(r"Earlier \w+ “[^”]*?\b(S\d+|row\d+)\b", self.text)
        if repeated := [word for word in words if len(re.findall(rf"\b{word}\b", self.text)) > 1]:
            yield f"{repeated} is also reported as an earlier request"

    def check_outcomes(self):
        for match, rows in self.quoted():
            _, peer, word = match.groups()
            if word in self.OUTCOMES and not any(
                one.origin == peer and one.outcome in self.OUTCOMES[word] for one in rows
            ):
                yield f"{match[0]} had another outcome"

    def check_duplicate(self):
        if match := re.search(r"(S\d+)[^”]*” was retried and committed twice", self.text):
            copies = [
                one for one in self.tables.entries if f"'{match[1]}'" in one.command and one.outcome == "committed"
            ]
            if len(copies) != 2:
                yield "it was not committed twice"

    def check_discarded_write(self):
        for words, seat in re.findall(r"discarded ([\w ]*)“[^”]*?\b(S\d+)\b", self.text):
            writes = [one for one in self.tables.requests if f"'{seat}'" in one.command]
            is_committed = any(f"'{seat}'" in one.command and one.outcome == "committed" for one in self.tables.entries)
            if len(writes) == 1 and is_committed != ("copy" in words):
                yield f"the write {seat} was {'' if is_committed else 'not '}committed"

    def check_winner_replaced_the_discarded_write(self):
        if match := re.search(r"(S\d+)[^”]*” at \w was committed instead", self.text):
            gone = [entry.index for entry in self.tables.entries if entry.discarded_by]
            winners = [entry.index for entry in self.tables.entries if f"'{match[1]}'" in entry.command]
            others = [one for one in self.tables.entries if one.outcome == "committed" and one.command != "BLANK"]
            before = [one.index for one in others if one.index < max(winners)]
            if not any(max(before, default=0) < index <= max(winners) for index in gone):
                yield "it did not replace a discarded entry"

    def check_single_write_is_named(self):
        gone = self.discarded() if self.is_live else []
        if "1 acknowledged write was lost" in self.title:
            gone = [one for one in self.tables.requests if one.outcome == "reverted"]
        seat = re.search(r"S\d+", gone[0].command) if len(gone) == 1 and self.is_longest else None
        if seat and not re.search(rf"\b{seat[0]}\b", self.text):
            yield f"the write {seat[0]} is not named"
