"""Checks the captions of slow motion against the live peers and the recorded rows, without using the scenes.

Each sentence of a caption must match a pattern here, so a sentence without a check is treated as false. A sentence must
be true whenever the caption is read. The exception is a sentence that reports an event, such as "a replaced +3 with
+8", which stays true once it has been true.
"""

import re
from functools import cache
from itertools import pairwise

from groupkit.plain import BLANK
from tests.widgets.dashboard import claims_of_calls, claims_of_writes

PEERS = r"((?:[a-z], )*[a-z] and [a-z]|\d+ peers|[a-z])"
GENERAL_TRUTHS = {
    "The first peer to time out tries to get elected",
    "A pre-vote is not a promise, so a peer may say yes to all",
    "A follower drops an entry only for another one",
    "A leader commits entries of earlier terms only together with one of its own term",
    "A change is an entry in the log",
    "It is safe to try again",
}
OF_AN_EVENT = re.compile(
    r"restarted|began at|The disk kept|The old leader|stepped down|Split vote|Nobody got|lost because|Voters compare"
    r"|was not elected|said no|dropped the|counts$|replaced .* with|never committed|caught up|applied its whole"
    r"|still differed|answered (the read with )?\d|returned \d|That was|was behind|had not applied|failed:"
    r"|The change is committed|refused the change|gave up the handover|refused to hand over"
    r"|were not elected|answers were lost|not yet synced|timed out again"
)


def false_claims(caption, cluster, were_true=()):
    """Returns the sentences of ``caption`` that are false now. ``were_true`` lists those of the previous check."""
    sentences = [one for one in sentences_of(caption) if not (one in were_true and OF_AN_EVENT.search(one))]
    if not sentences:
        return []

    truth = Truth(cluster, caption)
    claims = [*truth.of_faults().items(), *truth.of_elections().items(), *truth.of_repairs().items()]
    claims += [*claims_of_writes.of_writes(truth), *claims_of_calls.of_changes(truth).items()]
    claims += claims_of_calls.of_reads(truth)

    def holds(sentence):
        matches = ((pattern_of(text).fullmatch(sentence), check) for text, check in claims)
        return sentence in GENERAL_TRUTHS or any(found and check(*found.groups()) for found, check in matches)

    return [sentence for sentence in sentences if not holds(sentence)]


def sentences_of(caption):
    return caption.removesuffix(".").split(". ") if caption else []


@cache
def pattern_of(text):
    return re.compile(text.replace("@", PEERS))


def text_of(command):
    if command is BLANK:
        return "an empty entry"
    return f"+{command.n}" if hasattr(command, "n") else claims_of_writes.caption_text(command)


def describes(text, entries):
    """Whether a text such as "+1 of term 2" or "3 entries" describes exactly these (term, command) pairs."""
    if not entries:
        return text == "nothing"
    commands, _, terms = text.partition(" of term")
    if terms and {*map(int, re.findall(r"\d+", terms))} != {entries[0][0], entries[-1][0]}:
        return False
    listed = " and ".join(command for _, command in entries)
    return commands in (listed, f"{len(entries)} entries", f"{len(entries)} entry")


def common(one, other):
    return next((at for at, (a, b) in enumerate(zip(one, other)) if a != b), min(len(one), len(other)))


class Truth:
    """The facts about a cluster against which a caption is checked.

    Each ``of_*`` method returns a dict that maps the pattern of a sentence to a function that checks it. In a pattern,
    @ matches a list of peers.
    """

    def __init__(self, cluster, caption):
        view = cluster.view()
        self.cluster, self.peers = cluster, view["peers"]
        self.cut = {pair for pair, link in view["wires"].items() if link["cut"]}
        self.role = {name: peer["role"] for name, peer in self.peers.items()}
        self.up = {name for name, peer in self.peers.items() if peer["role"] != "down" and not peer["frozen"]}
        self.leaders = {name for name in self.up if self.role[name] == "leader"}
        self.leader = max(self.leaders, key=lambda name: self.peers[name]["term"], default=None)
        self.caption = caption
        first = re.search(rf"\b{PEERS}\b", caption)
        self.subject = first and first[1]  # the peers that "it" refers to

        first_voters = cluster.recorder.meta.get("voters") or list(self.peers)
        self.voters = {name: [set(first_voters)] for name in self.peers}  # two sets during a joint change
        self.former_voters = dict(self.voters)
        self.committed_log = []
        self.identities = {}  # the request behind each entry, by (index, term)
        self.logs = {name: [] for name in self.peers}
        self.old_logs, self.since = dict(self.logs), 0  # as of the latest fault or election win
        self.frozen_logs = dict(self.logs)  # the same, but before thawed peers have read their waiting messages
        self.logs_before_crash, self.lost_writes = {}, set()  # Both describe the latest crash of each peer.
        self.latency = 0.0  # the highest latency in the latest call of ``set_latency``
        self.longest_election = 0.3  # in seconds; it grows with the latency
        roles = dict.fromkeys(self.peers)
        for row in cluster.recorder.rows:
            if row[1] == "state":
                roles[row[2]] = row[3]
            if row[1] == "fault":
                self.take_fault(*row[2:])
            match row:
                case (time, "fault", *_) | (time, "state", _, "leader", _, _):
                    self.old_logs, self.since = dict(self.logs), time
                    self.frozen_logs = dict(self.logs)
                case (_, "voters", peer, new, old):
                    self.former_voters[peer] = self.voters[peer]
                    self.voters[peer] = [set(voters) for voters in (old, new) if voters]
                case (_, "committed", peer, index) if len(self.committed_log) < index <= len(self.logs[peer]):
                    self.committed_log = self.logs[peer][:index]
                case (_, "applied", peer, index):
                    self.logs[peer] = self.committed_log[:index]
                case (time, "log", peer, first_index, entries, _, _):
                    new = [(term, text_of(command)) for term, command, _ in entries]
                    self.logs[peer] = self.logs[peer][: first_index - 1] + new
                    for index, (term, _, identity) in enumerate(entries, first_index):
                        self.identities[index, term] = identity
                    # A thawed peer reads its waiting messages immediately, and an old leader may still append.
                    if time == self.since or (roles[peer] == "leader" and peer != self.leader):
                        self.old_logs[peer] = self.logs[peer]

    def take_fault(self, peer, verb, arguments):
        match verb, arguments:
            case "restart", ("wipe",):
                self.logs[peer] = []
            case "kill", _:
                self.logs_before_crash[peer] = self.logs[peer]
                self.lost_writes.discard(peer)
            case "lose_writes", _:
                self.lost_writes.add(peer)
            case "set_latency", (_, highest):
                self.latency = highest
                self.longest_election = max(self.longest_election, 7 * highest)

    def rows(self, kind, since=0):
        return [row[2:] for row in self.cluster.recorder.rows if row[1] == kind and row[0] >= since]

    def sent(self, src, dst, kind=""):
        messages = self.cluster.recorder.messages[-500:]
        between = [one for _, time, _, *ends, one in messages if time >= self.since and ends == [src, dst]]
        return [one for one in between if kind in ("", one.kind)]

    def each(self, who, holds):
        if who.endswith(" peers"):
            return sum(bool(holds(name)) for name in self.peers) >= int(who.split()[0])
        return all(holds(name) for name in re.split(", | and ", who))

    def some(self, who, holds):
        return any(map(holds, self.peers if who.endswith(" peers") else re.split(", | and ", who)))

    def exactly(self, who, names):
        return who == f"{len(names)} peers" or set(re.split(", | and ", who)) == set(names)

    def reach(self, name):
        return {other for other in self.up if (name, other) not in self.cut and (other, name) not in self.cut}

    def is_outdated(self, name):
        return any(self.peers[other]["term"] > self.peers[name]["term"] for other in self.up)

    def hears(self, name):
        return any((leader, name) not in self.cut for leader in self.leaders - {name})

    def is_majority(self, name, needed, of):
        """Whether ``name`` counts ``of`` voters, and ``needed`` is the smallest majority of them."""
        return [int(of)] == [*map(len, self.voters[name])] and 2 * int(needed) - 2 <= int(of) < 2 * int(needed)

    def suffice(self, name, peers):
        """Whether these peers are a majority of each set of voters that ``name`` counts."""
        return claims_of_calls.is_majority_of_each(self.voters[name], peers)

    def reaches_majority(self, name):
        return name in self.up and self.suffice(name, self.reach(name))

    def voters_in_reach(self, name):
        return self.reach(name) & self.voters[name][-1]

    def needs(self, name, text):
        """Whether a text such as "3 of the 5 voters" states the majority of each set of voters that ``name`` counts."""
        return text == claims_of_calls.majorities(self.voters[name])

    def flying(self, kind, src=None, dst=None):
        messages = [one for one in self.cluster.in_flight() if kind in (None, one.kind)]
        return [one for one in messages if src in (None, one.src) and dst in (None, one.dst)]

    def went(self, name, led, term):
        states = [(role, str(its_term)) for peer, role, its_term, _ in self.rows("state") if peer == name]
        return (("leader", led), ("follower", term)) in pairwise(states) and int(term) > int(led)

    def of_faults(self):
        peers, role, each, it = self.peers, self.role, self.each, self.subject
        faults = [row[:2] for row in self.rows("fault", self.since - 0.01)]
        deaf = {name for name in self.up - self.leaders if not self.hears(name) and role[name] != "observer"}
        return {
            "The leader @ is down": lambda one: role[one] == "down",
            "The leader @ is frozen": lambda one: peers[one]["frozen"] and role[one] == "leader",
            r"(\d+) peers are down, among them the leader @": (
                lambda count, one: role[one] == "down" and [*role.values()].count("down") == int(count)
            ),
            "The leader @ is cut off from @": lambda one, who: one in self.leaders and self.exactly(who, deaf),
            "Nobody leads, so the election timers run down": lambda: not self.leaders,
            "No heartbeats come, so the election timers run down": lambda: all(map(self.is_outdated, self.leaders)),
            "(?:No heartbeats get through, so|Where no heartbeats arrive,) .* runs? down": lambda: deaf,
            "Meanwhile no heartbeats reach @, so .* runs? down": lambda who: self.exactly(who, deaf),
            "The network has healed": lambda: not self.cut and any(verb == "heal" for _, verb in faults),
            "A part of the network has healed": lambda: self.cut and any(verb == "heal" for _, verb in faults),
            "@ restarted": lambda who: each(who, lambda one: (one, "restart") in faults),
            "@ restarted with (?:an empty disk|empty disks)": lambda who: each(
                who, lambda one: (one, "restart", ("wipe",)) in self.rows("fault", self.since - 0.01)
            ),
            "@ (?:is|are) no longer frozen": lambda who: each(who, lambda one: (one, "thaw") in faults),
            "(?:The counter was only in memory, so it|So the counter) began at 0": (
                lambda: each(it, lambda one: peers[one]["machine"] == (("", "0"),))
            ),
            "The counter was only .* last snapshot on disk": lambda: each(it, lambda one: peers[one]["base"]),
            "The disk kept the log, but not the counter, nor what is committed": (
                lambda: each(
                    it, lambda one: self.logs[one] == self.logs_before_crash[one] != [] and not peers[one]["committed"]
                )
            ),
            "The disks? of @ lost writes that were acknowledged but not yet synced": (
                lambda who: each(who, self.lost_writes.__contains__)
            ),
            "The old leader @ heard from no majority .* so it stepped down": (
                lambda one: self.rows("unseated")[-1][0] == one and role[one] != "leader"
            ),
            "The old leader @ committed its own removal from the voters, so it stepped down": (
                lambda one: role[one] == "observer" and not any(one in voters for voters in self.voters[one])
            ),
            "The old leader @ stepped down as planned, and voted for @": lambda one, successor: (
                (one, successor, ()) in self.rows("transfer")
                and (one, successor, peers[one]["term"], False, True) in [vote[:5] for vote in self.rows("vote")]
            ),
            "The old leader @ stepped down": lambda one: role[one] != "leader",
            r"The old leader @ saw term (\d+) in a message": lambda one, term: any(
                self.went(one, str(led), term) for led in range(int(term))
            ),
            r"That is newer than its term (\d+), so it stepped down": lambda led: self.went(
                re.search(r"leader (\w) saw", self.caption)[1], led, re.search(r"saw term (\d+)", self.caption)[1]
            ),
            r"The old leader @ went from term (\d+) to term (\d+), and stepped down": self.went,
            r"Two leaders: @ leads term (\d+)": lambda one, term: (one, int(term)) == (self.leader, peers[one]["term"]),
            r"@ (?:has not heard of that, and )?still acts as the leader of term (\d+)": (
                lambda one, term: role[one] == "leader" and peers[one]["term"] == int(term)
            ),
        }

    def of_elections(self):
        peers, each, it = self.peers, self.each, self.subject
        config = self.cluster.recorder.meta.get("config") or {}
        jitter = config.get("election_timeout_jitter")
        recently = self.cluster.clock.now - self.longest_election
        rounds = {peer: (term, is_pre, why[0]) for peer, term, is_pre, why in self.rows("election", recently)}
        stood = {(peer, term) for peer, role, term, _ in self.rows("state", recently) if role == "candidate"}
        votes = [row for row in self.rows("vote", recently) if row[2:4] == rounds.get(row[1], ())[:2]]
        refusals = {(voter, candidate, why[0]) for voter, candidate, _, _, granted, why in votes if not granted}
        reasons = {"behind its own": "log_behind", "no candidate": "leader_alive", "it already": "voted"}
        reasons |= {"is over": "old_term"}
        rule = f"(?:[:,] .*({'|'.join(reasons)}))?"
        committed = max((index for _, index in self.rows("committed")), default=0)

        def supporters(candidate):
            return {candidate} | {voter for voter, to, _, _, granted, _ in votes if to == candidate and granted}

        def count(candidate):
            return len(supporters(candidate))

        def has_lost(candidate):
            return not self.suffice(candidate, supporters(candidate))

        def stands(name, term):
            return (name, int(term)) in stood and name in self.up and self.role[name] == "candidate"

        def compared(candidate, voter, *numbers):
            """Whether these are the last terms and the lengths of both logs, and the voter's are ahead."""
            own, other = ((log[-1][0] if log else 0, len(log)) for log in (self.logs[candidate], self.logs[voter]))
            is_refused = voter in refusers(candidate, "behind its own")
            return is_refused and own < other and (*own, *other) == tuple(map(int, numbers))

        def has_tried(name):
            states = [
                role for peer, role, _, _ in self.rows("state", self.since - self.longest_election) if peer == name
            ]
            return (name in rounds or "candidate" in [*states, self.role[name]]) and self.role[name] != "leader"

        def refusers(candidate, text):
            return {voter for voter, to, why in refusals if to == candidate and why == reasons.get(text, why)}

        def got(candidate, number):
            term = peers[candidate]["term"]
            granted = {row[0] for row in self.rows("vote") if row[1:5] == (candidate, term, False, True)}
            return len(granted | {candidate}) >= int(number)

        def answers_to(name):
            return self.flying("vote_reply", dst=name)

        def on_the_way(field):
            return {answer.payload[field] for answer in answers_to(None)}

        def is_beaten(name):
            """Whether the refusals alone rule out a majority, even if no message had been lost."""
            return not self.suffice(name, self.reach(name) - refusers(name, None))

        def have_refused(who, voters):
            """On slow links, ``voters`` can include a peer that refused an earlier attempt and is now out of reach."""
            return self.exactly(who, voters) or self.exactly(who, voters & self.reach(it))

        def has_lost_messages(name):
            recorder = self.cluster.recorder
            lost = [one for one in recorder.messages if one[0] in recorder.fates and one[1] >= recently]
            return any("vote" in sent.kind and name in ends and {*ends} <= self.up for _, _, _, *ends, sent in lost)

        def has_stood(name):
            return name in rounds or name in dict(stood)

        return {
            "@ timed out": lambda one: rounds[one][2] in ("leader_silent", "no_leader", "no_winner"),
            r"@ timed out again, without having won in term (\d+)": lambda one, term: (
                (one, int(term)) in stood
                and rounds[one][1]
                and (one, "leader", int(term), one) not in self.rows("state")
            ),
            r"A round trip takes up to (\S+) s, but a timer can expire after (\S+) s": lambda trip, timeout: (
                float(trip) == 2 * self.latency and float(trip) > float(timeout) == config["election_timeout"]
            ),
            "@ won the pre-vote": lambda one: rounds[one][2] == "pre_vote_won",
            "@ need not wait for its timer, since the leader asked it to take over": (
                lambda one: rounds[one][2] == "handed_over"
            ),
            "You told @ to skip its timer": lambda one: (one, "timeout_now", ()) in self.rows("fault"),
            "It holds a pre-vote: .*": lambda: rounds[it][1] and it in self.up,
            "Several peers timed out": lambda: len(rounds) > 1,
            "Each holds a pre-vote: .*": lambda: sum(is_pre for _, is_pre, _ in rounds.values()) > 1,
            r"It asks for votes in term (\d+)": lambda term: stands(it, term),
            r"It asks for votes in term (\d+), although it has missed committed entries": (
                lambda term: stands(it, term) and peers[it]["log"][1] < committed
            ),
            r"@ starts? an election in term (\d+)": lambda who, term: each(who, lambda one: stands(one, term)),
            r"The election in term (\d+) begins": lambda term: any(int(term) == its for _, its in stood),
            "Each candidate votes for itself, and asks the others": lambda: stood,
            "The answers travel to @": lambda who: each(who, lambda one: has_stood(one) and answers_to(one)),
            "Other peers answer @": lambda who: self.some(who, lambda one: self.flying(None, dst=one)),
            "No answer is on its way to @": lambda who: each(who, lambda one: not answers_to(one)),
            "The answers travel back": lambda: answers_to(None),
            r"It needs (?:a majority|(\d+) of (\d+) votes?) to (win|start the election)": lambda needed, of, aim: (
                rounds[it][1] == (aim != "win") and (needed is None or self.is_majority(it, needed, of))
            ),
            "(?:Each peer has one vote per term, and a|A) candidate needs a majority to (win|start the election)": (
                lambda aim: any(is_pre == (aim != "win") for _, is_pre, _ in rounds.values())
            ),
            "The answers on the way are yes": lambda: on_the_way("granted") == {True},
            f"The answers on the way are no{rule}": lambda why: (
                on_the_way("granted") == {False}
                and (why is None or {code for code, *_ in on_the_way("reason")} == {reasons[why]})
            ),
            "The others are out of its reach": lambda: self.reach(it) < set(peers),
            "Too few peers can answer @": lambda one: not self.reaches_majority(one),
            "@ cannot win": lambda one: not self.reaches_majority(one),
            "While the voters change, it needs (.+)": lambda text: self.needs(it, text),
            r"It needs a majority, (\d+) of (\d+), and can get only (\d+) votes?, including its own": (
                lambda needed, of, has: self.is_majority(it, needed, of) and len(self.voters_in_reach(it)) == int(has)
            ),
            "Split vote: @ voted for themselves": lambda who: each(who, rounds.__contains__),
            r"Nobody got (\d+) votes": (
                lambda needed: each(
                    it,
                    lambda one: (
                        one in rounds and has_lost(one) and self.is_majority(one, needed, len(self.voters[one][0]))
                    ),
                )
            ),
            "@ lost because its log was outdated": (
                lambda one: is_beaten(one) and refusers(one, "behind its own") == refusers(one, None) != set()
            ),
            r"Voters compare .*: both logs ended in term (\d+), but @ had length (\d+), and @ had length (\d+)": (
                lambda term, one, length, voter, longer: compared(one, voter, term, length, term, longer)
            ),
            r"Voters compare .*: the log of @ (?:ended in term (\d+)|was empty), but that of @ ended in term (\d+)": (
                lambda one, term, voter, later: (
                    term != later and compared(one, voter, term or 0, len(self.logs[one]), later, len(self.logs[voter]))
                )
            ),
            "@ (?:was|were) not elected": lambda who: each(who, lambda one: one in rounds and one not in self.leaders),
            "Some vote requests or answers were lost": (
                lambda: self.some(it, lambda one: has_lost_messages(one) and not is_beaten(one))
            ),
            "Random timeouts decide who tries next": lambda: jitter > 0,
            "All election timeouts are equal, so the tie can repeat": lambda: jitter == 0,
            r"Election timeouts differ by at most (\d+) ms, so the tie can repeat": lambda ms: jitter == int(ms) / 1000,
            f"@ said no{rule}": lambda who, why: is_beaten(it) and have_refused(who, refusers(it, why)),
            "@ tried to get elected, without success so far": lambda who: each(who, has_tried),
            "@ has added an empty entry": lambda one: (
                one in self.leaders and (peers[one]["term"], "an empty entry") in self.logs[one]
            ),
            "@ has won the election(?:, and sends (?:heartbeats|its first messages))?": self.leaders.__contains__,
            r"A majority is (\d+) of (\d+) votes?": lambda has, of: self.is_majority(it, has, of) and got(it, has),
            "The election is over": lambda: self.leader,
        }

    def of_repairs(self):
        peers, each, leader, logs, old, it = self.peers, self.each, self.leader, self.logs, self.old_logs, self.subject
        if leader is None:
            return {}

        model = logs[leader]
        agreed = {name: common(old[name], model) for name in peers}
        surplus = {name: old[name][agreed[name] :] for name in peers}
        missing = {name: model[agreed[name] :] for name in peers}
        lost = [call for call in self.rows("command", self.since) if call[2] == "lost"]
        failed = {0: None, 1: "the client's"}.get(len(lost), str(len(lost)))

        def of_each(holds):
            return lambda who, *rest: each(who, lambda one: holds(one, *rest))

        def answered(who, ok):
            return each(who, lambda one: any(sent.ok == ok for sent in self.sent(one, leader, "append_reply")))

        def begins(text, entries):
            """Like ``describes``, but allows for entries that the leader has appended in the meantime."""
            later = max(0, len(model) - len(old[leader]))
            return any(describes(text, entries[: len(entries) - count]) for count in range(later + 1))

        def is_sent(who, at, text):
            is_right = each(who, lambda one: agreed[one] == int(at) and begins(text, missing[one]))
            return is_right and each(who, lambda one: any(sent.entries for sent in self.sent(leader, one, "append")))

        def is_level(one):
            has_old_log = logs[one] == model[: len(logs[one])] and len(logs[one]) >= len(old[leader])
            return has_old_log and self.role[one] in ("follower", "observer")

        def was_never_committed(one):
            return all(index <= agreed[one] for peer, index in before if peer == one)

        def is_stale(one):
            return surplus[one] and surplus[one][0][0] < peers[leader]["term"] and was_never_committed(one)

        def is_retry(one):
            """Whether the first entries that differ come from the same request of a client."""
            own, other = (self.identities[agreed[one] + 1, side[one][0][0]] for side in (surplus, missing))
            return own is not None and own == other

        def asked():
            return {(sent.prev_index, sent.prev_term) for one in peers for sent in self.sent(leader, one, "append")}

        def after_snapshot(one):
            return model[max(sent.index for sent in self.sent(leader, one, "snapshot")) :]

        commits = self.rows("committed")
        before = commits[: len(commits) - len(self.rows("committed", self.since))]
        checks = f"The leader {leader} checks (?:(?:the log of|their logs, such as that of) @|their logs)"
        return {
            f"The logs differ: @ (?:has|have) (.+) where the leader {leader} has (.+)": of_each(
                lambda one, own, other: describes(own, logs[one][agreed[one] :]) and describes(other, missing[one])
            ),
            r"@ (?:has|have) (.+ of terms? \d.*)": of_each(lambda one, own: describes(own, logs[one][agreed[one] :])),
            f"The leader {leader} has another write there: (.+)": (
                lambda other: each(
                    it, lambda one: surplus[one] and describes(other, missing[one]) and not is_retry(one)
                )
            ),
            rf"The leader {leader} has the same write, sent again in term (\d+)": (
                lambda term: each(it, lambda one: is_retry(one) and missing[one][0][0] == int(term))
            ),
            r"@ dropped the uncommitted (.+), so (the client's|\d+) writes? failed": of_each(
                lambda one, own, calls: was_never_committed(one) and describes(own, surplus[one]) and calls == failed
            ),
            "Only (.+) counts": (lambda new: each(it, lambda one: is_level(one) and begins(new, missing[one]))),
            f"@ lacks? (.+), which the leader {leader} has": of_each(
                lambda one, text: begins(text, model[len(logs[one]) :])
            ),
            f"The leader {leader} can reach @ again": of_each(self.reach(leader).__contains__),
            f"Messages of the leader {leader} travel to @ again": of_each(lambda one: self.sent(leader, one)),
            f"The leader {leader} sends @ its term, and how much .*": of_each(self.reach(leader).__contains__),
            rf"{checks}: “Do you have my entry (\d+), of term (\d+)\?”": (
                lambda who, index, term: (int(index), int(term)) in asked() and (not who or self.sent(leader, who))
            ),
            rf"{checks}: “Does your log match mine\?”": (lambda _: (0, 0) in asked()),
            r"@ answers? no: (?:its|their) entry (\d+) is from term (\d+)": lambda who, at, term: (
                answered(who, False)
                and each(who, lambda one: int(term) == old[one][int(at) - 1][0] != model[int(at) - 1][0])
            ),
            "The leader of that term could not commit it": lambda: each(it, is_stale),
            "Out of reach, @ still (?:has|have) (.+)": of_each(
                lambda one, own: not self.hears(one) and describes(own, logs[one][agreed[one] :])
            ),
            f"That is not committed, and the new leader {leader} lacks it": lambda: each(it, is_stale),
            r"@ answers? no: (?:its|their) logs? (?:ends? at entry (\d+)|(?:is|are) empty)": (
                lambda who, at: answered(who, False) and each(who, lambda one: len(old[one]) == int(at or 0))
            ),
            "@ answers? yes, but (?:its|their) logs? go(?:es)? on with (.+)": (
                lambda who, text: answered(who, True) and each(who, lambda one: describes(text, surplus[one]))
            ),
            rf"The logs agree up to entry (\d+), so @ gets? the rest from {leader}: (.+)": (
                lambda at, who, text: is_sent(who, at, text)
            ),
            f"The logs had no entry in common, so @ gets? the whole log of {leader}: (.+)": (
                lambda who, text: is_sent(who, 0, text)
            ),
            f"So {leader} adds (an empty entry), to replace (.+)": (
                lambda new, text: any(
                    describes(new, missing[one][:1]) and describes(text, surplus[one]) for one in peers
                )
            ),
            "The logs agree again": lambda: each(it, is_level),
            f"Next, @ must learn from {leader} what is committed": (
                lambda who: any(is_level(one) and peers[one]["committed"] < len(model) for one in peers)
            ),
            f"@ now (?:has|have) the log of {leader}": of_each(is_level),
            r"The same steps repair the other (\d+) logs": lambda count: sum(map(bool, missing.values())) >= int(count),
            "The same steps repair the logs? of @": of_each(lambda one: missing[one]),
            rf"{leader} no longer has entries 1 to (\d+), only their result: a snapshot": (
                lambda at: any(sent.index == int(at) for one in peers for sent in self.sent(leader, one, "snapshot"))
            ),
            "So it sends that to @": of_each(lambda one: self.sent(leader, one, "snapshot")),
            "@ took the state from the snapshot": of_each(dict(self.rows("applied", self.since)).__contains__),
            "Still missing: (.+)": lambda text: each(it, lambda one: describes(text, model[len(logs[one]) :])),
            f"@ got a snapshot(?: and then (.+))?, and caught up with the leader {leader}": of_each(
                lambda one, text: is_level(one) and begins(text or "nothing", after_snapshot(one))
            ),
            "@ replaced (.+) with (.+)": of_each(
                lambda one, own, new: is_level(one) and describes(own, surplus[one]) and begins(new, missing[one])
            ),
            r"The old entr\w+ \w+ never committed(?:, and (the client's|\d+) writes? failed)?": (
                lambda calls: each(it, was_never_committed) and calls == failed
            ),
            f"@ got (.+), and (?:applied its whole committed log|caught up with the leader {leader})": of_each(
                lambda one, text: (
                    is_level(one) and (begins(text, missing[one]) or begins(text, model[len(self.frozen_logs[one]) :]))
                )
            ),
            "@ learned what is committed, and applied its whole committed log": of_each(
                lambda one: peers[one]["committed"] >= len(old[one])
            ),
            f"@ caught up with the leader {leader}": of_each(
                lambda one: is_level(one) and not self.sent(leader, one, "snapshot")
            ),
            r"The counter reached (\d+)": (lambda value: each(it, lambda one: peers[one]["machine"] == (("", value),))),
            rf"After [\d.]+ s, the logs? of @ still differed from that of {leader}": of_each(
                lambda one: logs[one] != model
            ),
        }
