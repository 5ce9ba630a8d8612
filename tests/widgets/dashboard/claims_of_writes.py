"""Checks the sentences of slow motion about writes.

The checks use a ``Truth`` from ``claims.py``. In a pattern, @ matches a list of peers. The checks assume that the state
machine is a ``Counter``, or that the commands of a user's nodes are short. A sentence about the outcome of a write is
compared with the logs, the messages, and the result that the client received.
"""

import re

from groupkit.timeline.short_texts import command_text

ENDINGS = {  # A pattern for each of the five ways in which a write can end.
    "committed": r"is committed\. The client at \w got (its|the) result",
    "committed by a later leader": "survived the change of leader",
    "replaced": "will never be committed",
    "retried": "applied only once",
    "given up": r"may still be committed\. The client at \w gave up",
}


def caption_text(command):
    return f"“{command}”" if isinstance(command, str) else command_text(command)


def endings_in(captions):
    return {name for name, pattern in ENDINGS.items() if any(re.search(pattern, caption) for caption in captions)}


def of_writes(truth):
    """Finds the latest command that the caption mentions, and returns the checks for its last two writes."""
    calls = [row for row in truth.cluster.recorder.rows if row[1] in ("command", "call") and row[4] == "submitted"]
    calls = [(time, at, number, caption_text(commands[-1])) for time, _, at, number, _, (_, commands) in calls]
    for *_, text in reversed(calls):
        if re.search(rf"(?<![\w+])(?<!term )(?<!of )(?<!only )(?<!into ){re.escape(text)}(?!\w| of \d)", truth.caption):
            writes = [Write(truth, *call) for call in [call for call in calls if call[-1] == text][-2:]]
            return [claim for write in writes for claim in (*write.steps().items(), *write.endings().items())]
    return []


class Write:
    """The facts about one write. Its entries are those with its command that were appended after its submission."""

    def __init__(self, truth, time, at, number, text):
        self.truth, self.time, self.at, self.text = truth, time, at, text
        self.writers = {}  # the leader that appended each entry, by (index, term)
        indexed = [row for row in truth.rows("command") if row[2] == "indexed" and row[1] != number]
        of_others = {(index, term) for *_, (term, index, _) in indexed}
        for row in truth.cluster.recorder.rows:
            if row[1] == "log":
                for index, (term, command, _) in enumerate(row[4], row[3]):
                    if row[0] < time:
                        of_others.add((index, term))
                    elif caption_text(command) == text and (index, term) not in of_others:
                        self.writers.setdefault((index, term), row[2])

        self.committed = [entry for entry in self.writers if self.is_in(truth.committed_log, entry)]
        self.holders = self.holders_of(self.writers)
        rows = truth.rows("command", time) + truth.rows("call", time)
        results = [row[2:] for row in rows if row[:2] == (at, number) and row[2] not in ("submitted", "indexed")]
        self.result, why = results[-1] if results else (None, None)
        self.why = why[0] if self.result == "unknown" else None

    def is_in(self, log, entry):
        index, term = entry
        return log[index - 1 : index] == [(term, self.text)]

    def holders_of(self, entries):
        return {name for name, log in self.truth.logs.items() if any(self.is_in(log, entry) for entry in entries)}

    def possible_entries(self):
        """Returns the entries that could still follow the committed log."""
        log = self.truth.committed_log
        return [(index, term) for index, term in self.writers if index > len(log) and (not log or term >= log[-1][0])]

    def forwards(self):
        """Returns (number, destination, term) of each message that carried the write to a leader."""
        return [
            (number, dst, one.term)
            for number, sent, _, src, dst, one in self.truth.cluster.recorder.messages
            if sent >= self.time and src == self.at and one.kind == "forward"
            if any(caption_text(command) == self.text for _, command, _ in one.commands)
        ]

    def flying_forwards(self):
        flying = {one.number for one in self.truth.cluster.in_flight()}
        return [dst for number, dst, _ in self.forwards() if number in flying]

    def was_retried(self):
        return len({term for _, _, term in self.forwards()} | {term for _, term in self.writers}) > 1

    def is_replaced(self):
        return self.writers and not (self.committed or self.possible_entries() or self.flying_forwards())

    def first_commit(self, is_decisive):
        """Returns the peer that first committed an index that ``is_decisive``, and the term in which it led."""
        terms = {}
        for row in self.truth.cluster.recorder.rows:
            if row[1] == "state":
                terms[row[2]] = row[4] if row[3] == "leader" else None
            elif row[1] == "committed" and row[3] and is_decisive(row[3]):
                return row[2], terms[row[2]]
        return None, None

    def was_committed_later(self, leader, term):
        return any(
            self.first_commit(lambda committed, index=index: committed >= index) == (leader, int(term))
            and int(term) > its_term
            for index, its_term in self.committed
        )

    def was_replaced_by(self, leader):
        (index, term), log = [*self.writers][-1], self.truth.committed_log
        committer, later = self.first_commit(lambda committed: committed >= index or log[committed - 1][0] > term)
        return committer == leader and later > term

    def endings(self):
        truth, at, write = self.truth, self.at, re.escape(self.text)
        unknown = "(that the write succeeded|that the write failed|the outcome)"

        def is_unknown(what):
            facts = {"that the write succeeded": self.committed, "that the write failed": self.is_replaced()}
            return self.result == "unknown" and facts.get(what, not self.committed)

        return {
            f"{write} is committed": lambda: len(self.committed) == 1 and not self.was_retried(),
            rf"{write} survived the change of leader: @ committed it in term (\d+)": self.was_committed_later,
            f"{at} retried {write} after the leader changed, and it was applied only once": lambda: (
                self.was_retried() and len(self.committed) == 1
            ),
            f"{write} will never be committed: an entry from the later leader @ replaces it": lambda leader: (
                self.is_replaced() and self.result not in (None, "committed") and self.was_replaced_by(leader)
            ),
            f"{write} is in the logs? of @, and may still be committed": lambda who: (
                not self.committed and truth.exactly(who, self.holders_of(self.possible_entries()))
            ),
            f"{write} has not reached any log": lambda: not self.writers,
            f"{write} is not committed": lambda: not self.committed,
            f"The client at {at} is still waiting": lambda: self.result is None,
            f"The client at {at} got (?:its result|the result [0-9]+)": lambda: (
                self.result == "committed" and self.committed
            ),
            f"The client at {at} was told that the write failed": lambda: (
                self.result in ("lost", "offline") and not self.committed
            ),
            f"The client at {at} was told that the outcome is unknown": lambda: self.result == "unknown",
            f"The client cannot know {unknown}, because its peer {at} went down": lambda what: (
                is_unknown(what) and self.why == "killed"
            ),
            f"The client at {at} gave up, so it cannot know {unknown}": lambda what: (
                is_unknown(what) and self.why in ("no_answer", "no_leader_found")
            ),
        }

    def steps(self):
        truth, at, write, is_committed = self.truth, self.at, re.escape(self.text), bool(self.committed)
        peers, it = truth.peers, truth.subject
        (index, term), writer = [((0, 0), at), *self.writers.items()][-1]
        holders = self.holders_of([(index, term)])
        leads = writer in truth.leaders and peers[writer]["term"] == term

        def has_fate(name, fate):
            fates = {"is down": truth.role[name] == "down", "is frozen": peers[name]["frozen"]}
            for led in {row[2] for row in truth.rows("state") if row[:2] == (name, "leader")}:
                fates[f"no longer leads term {led}"] = name not in truth.leaders or peers[name]["term"] != led
            return fates.get(fate)

        return {
            f"@ has received {write}": lambda one: one == at,
            f"@ has received {write}, but is not the leader": lambda one: one == at and at not in truth.leaders,
            f"@ received {write}, but hears from no leader that could take it": lambda one: (
                one == at and not truth.hears(at) and at not in truth.leaders
            ),
            f"{at} has no result for {write}, so it sends the write( again)? to @": lambda again, leader: (
                self.result is None and leader in self.flying_forwards() and bool(again) == self.was_retried()
            ),
            "The leader @ can reach no majority": lambda one: one in truth.leaders and not truth.reaches_majority(one),
            f"A client asks it to write {write}": lambda: it == at,
            f"The leader {writer} has added {write} to its log.*": lambda: leads and writer in holders,
            f"The new leader @ has {write} in its log, and tries to commit it": lambda one: (
                one in truth.leaders and one in self.holders and peers[one]["term"] > term and not is_committed
            ),
            f"Only @ (?:has|have) {write}": lambda who: truth.exactly(who, holders),
            "The other (?:peer is|peers are) out of reach": lambda: truth.reach(writer) <= holders,
            f"A majority of the logs has {write}(, but {writer} has not committed it yet)?": lambda _: (
                truth.suffice(writer, holders) and leads and not is_committed
            ),
            f"{writer} waits for the answers": lambda: leads,
            "@ tells its followers": lambda one: one in truth.leaders and one in self.holders,
            f"{write} is committed(?:, since a majority has answered| at {writer})": lambda: is_committed,
            f"@ cannot commit {write}": lambda one: (
                one in truth.leaders and not truth.reaches_majority(one) and not is_committed
            ),
            r"That needs a majority, (\d+) of (\d+), and only (\d+) (has|have|can confirm) it": (
                lambda needed, of, has, verb: (
                    truth.is_majority(it, needed, of)
                    and int(has) == len(truth.voters_in_reach(it) if "can" in verb else holders)
                )
            ),
            rf"{write} got into (\d+) of {len(peers)} logs, and {writer} did not commit it": (
                lambda count: int(count) == len(holders) and not is_committed
            ),
            f"@ (.*), but {write} is committed": lambda one, fate: (
                one in self.holders and has_fate(one, fate) and is_committed
            ),
            f"@ (.*), and {write} is not committed": lambda one, fate: (
                one in {writer, *self.holders} and has_fate(one, fate) and not is_committed
            ),
            "Its last messages are still on the way": lambda: truth.flying(None, src=it),
            "@ (?:has|have) the entry": lambda who: truth.exactly(who, holders),
        }
