"""The claims of slow motion about writes, reads and planned changes. See ``claims.py``, whose ``Truth`` they get.

In the patterns, @ is a list of peers. The machine is a ``Counter``, or the commands of a user's nodes are short.
"""

import re

from groupkit.timeline.short_texts import command_text

MAJORITIES = "a majority of @(?:, and a majority of @)?"


def of_writes(truth):
    """Of several writes, a caption is about the last one whose command it names."""
    calls = [row for row in truth.cluster.recorder.rows if row[1] in ("command", "call") and row[4] == "submitted"]
    for time, _, at, _, _, (_, commands) in reversed(calls):
        text = command_text(commands[-1])
        if re.search(rf"(?<![\w+])(?<!term )(?<!of )(?<!only )(?<!into ){re.escape(text)}(?!\w| of \d)", truth.caption):
            return _of_write(truth, time, at, text)
    return {}


def _of_write(truth, time, at, text):
    peers, it, write = truth.peers, truth.subject, re.escape(text)
    appended = (
        (peer, index, term)
        for peer, first, entries, _, _ in truth.rows("log", time)
        for index, (term, command, _) in enumerate(entries, first)
        if command_text(command) == text
    )
    writer, index, term = next(appended, (at, 0, 0))
    holders = {name for name, log in truth.logs.items() if log[index - 1 : index] == [(term, text)]}
    is_committed = truth.committed_log[index - 1 : index] == [(term, text)]
    leads = writer in truth.leaders and peers[writer]["term"] == term
    fates = {"is down": truth.role[writer] == "down", "is frozen": peers[writer]["frozen"]}
    fates[f"no longer leads term {term}"] = not leads
    return {
        f"@ has received {write}": lambda one: one == at,
        f"@ has received {write}, but is not the leader": lambda one: one == at and at not in truth.leaders,
        f"@ received {write}, but hears from no leader that could take it": lambda one: (
            one == at and not truth.hears(at) and at not in truth.leaders
        ),
        "The leader @ can reach no majority": lambda one: one in truth.leaders and not truth.reaches_majority(one),
        f"A client asks it to write {write}": lambda: it == at,
        f"The leader {writer} has added {write} to its log.*": lambda: leads and writer in holders,
        f"Only @ (?:has|have) {write}": lambda who: truth.exactly(who, holders),
        "The other (?:peer is|peers are) out of reach": lambda: truth.reach(writer) <= holders,
        f"A majority of the logs has {write}(, but {writer} has not committed it yet)?": lambda _: (
            truth.suffice(writer, holders) and leads and not is_committed
        ),
        f"{writer} (?:waits for the answers|tells its followers)": lambda: leads,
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
        f"{writer} (.*), but {write} is committed": lambda fate: fates.get(fate) and is_committed,
        f"{writer} (.*), and {write} is not committed": lambda fate: fates.get(fate) and not is_committed,
        "Its last messages are still on the way": lambda: any(one.src == writer for one in truth.cluster.in_flight()),
        "@ (?:has|have) the entry": lambda who: truth.exactly(who, holders),
        "It survives only if the next leader has it": lambda: not is_committed,
    }


def is_majority_of_each(sets, peers):
    return all(len(voters & peers) > len(voters - peers) for voters in sets)


def counter_after(log):
    return str(sum(int(text) for _, text in log if text.startswith("+")))


def of_reads(truth):
    """A caption is about the last weak read, or about one of the last two strong ones, which may be of one moment."""
    rows, consistency = truth.cluster.recorder.rows, "weak" if truth.caption.startswith("A weak") else "strong"
    places = [place for place, row in enumerate(rows) if row[1] == "query" and row[4] == consistency]
    recent = [place for place in places[-2:] if rows[places[-1]][0] - rows[place][0] < 0.001]
    return [claim for place in recent for claim in _of_read(truth, place).items()]


def _of_read(truth, place):
    rows, peers = truth.cluster.recorder.rows, truth.peers
    time, _, at, number, _, _ = rows[place]
    commits = [row[2:] for row in rows[:place] if row[1] == "committed"]
    newest = max((index for _, index in commits), default=0)
    right = counter_after(truth.committed_log[:newest])  # The counter never falls, so an answer below this is stale.
    outcomes = {row[1]: row[4] for row in rows[place:] if row[1] in ("answer", "unanswered") and row[3] == number}
    answer, waits = str(outcomes.get("answer", -1)), not outcomes
    was_behind = peers[at]["committed"] < newest
    checks = "read_index" not in truth.cluster.recorder.meta["rules"]

    def replies(kind, dst):
        fates, messages = truth.cluster.recorder.fates, truth.cluster.recorder.messages[-2000:]
        since = [one for one in messages if one[1] >= time and one[4] == dst and one[5].kind == kind]
        return [one for one in since if one[0] not in fates and one[2] <= truth.cluster.clock.now]

    def is_confirmed(leader):
        """Whether a majority has answered since the read began. The voters may have changed after that."""
        answered = {leader} | {one[3] for one in replies("append_reply", leader)}
        former = truth.former_voters[leader] if any(row[0] == leader for row in truth.rows("voters", time)) else []
        return truth.suffice(leader, answered) or (former and is_majority_of_each(former, answered))

    def confirms(leader):
        return waits and leader in truth.leaders

    def value_of(name):
        return peers[name]["machine"][0][1]

    def reaches_leader():
        return at in truth.leaders or (
            peers[at]["leader"] in truth.leaders and (at, peers[at]["leader"]) not in truth.cut
        )

    return {
        f"A weak read: {at} asked no other peer, and answered {answer} at once": lambda: True,
        f"That was up to date, but {at} could not know it": lambda: int(answer) >= int(right),
        rf"That was stale: @ would have answered {right}": lambda other: other != at and int(answer) < int(right),
        f"{at} had not applied all committed entries, so that may be stale": lambda: was_behind,
        f"{at} was behind, but .* did not change this answer": lambda: was_behind and answer == right,
        f"Without the rule read_index, no majority was asked, and {at} answered {answer}": lambda: not checks,
        f"(?:{at} answered|The waiting read at {at} returned) {answer}": lambda: True,
        "That was up to date: a majority confirmed the leader @ after the read began": (
            lambda leader: checks and int(answer) >= int(right) and is_confirmed(leader)
        ),
        f"The read at {at} failed: (.*)": lambda why: (
            "unanswered" in outcomes and ("in time" in why) == (outcomes["unanswered"][0] == "read_unconfirmed")
        ),
        f"A client asks {at} for a strong read": lambda: waits,
        f"{at} may have been replaced as the leader, so it does not answer yet": lambda: truth.role[at] == "leader",
        f"{at} may be behind, so it does not answer yet": lambda: truth.role[at] != "leader",
        f"{at} asks @ how much of the log is committed": lambda leader: truth.flying("read", at, leader),
        "@ sends heartbeats: “Am I still your leader\\?” A read adds nothing to the log": lambda leader: (
            confirms(leader) and truth.flying("heartbeat", leader) + truth.flying("append", leader)
        ),
        "@ counts the answers": confirms,
        r"It needs a majority, (\d+) of (\d+)": lambda needed, of: truth.is_majority(truth.subject, needed, of),
        f"It needs {MAJORITIES}": lambda *sets: truth.are_voters(truth.subject, *sets),
        "The new leader @ does not know yet what is committed": confirms,
        "The read waits for its empty entry": lambda: (
            (peers[truth.subject]["term"], "an empty entry")
            in truth.logs[truth.subject][peers[truth.subject]["committed"] :]
        ),
        "A majority has confirmed @": is_confirmed,
        f"@ tells {at} how much of the log is committed": lambda leader: truth.flying("read_reply", leader, at),
        r"The log is committed up to entry (\d+)": lambda index: (
            peers[at]["committed"] < int(index) <= len(truth.committed_log)
        ),
        f"{at} has not applied that yet, so it waits": lambda: waits and replies("read_reply", at),
        f"{at} is frozen, so the read waits": lambda: waits and peers[at]["frozen"],
        f"{at} reaches no leader, so the read waits": lambda: waits and not reaches_leader(),
        f"The read at {at} still waits": lambda: waits,
        "No majority can confirm that @ still leads, so the read waits": lambda leader: (
            confirms(leader) and not truth.reaches_majority(leader)
        ),
        rf"{at} would answer (\d+), but @ already has (\d+)": lambda own, other, newer: (
            own == value_of(at) != newer == value_of(other) == counter_after(truth.committed_log)
        ),
    }


def of_changes(truth):
    peers = truth.peers
    transfers, changes = truth.rows("transfer"), truth.rows("change")
    asked = [change for change in changes if not change[3]]
    leader = asked[-1][0] if asked else None

    def hands_over(one, target):
        return one in truth.leaders and transfers[-1] == (one, target, ())

    def is_open():
        """Whether the leader's log has an entry with voters that is not committed."""
        uncommitted = truth.logs[leader][peers[leader]["committed"] :]
        return leader in truth.leaders and any(text.startswith("voters") for _, text in uncommitted)

    def is_asked(adds, removes):
        """A peer may repeat an older request in the same moment, so each of the last two counts."""
        texts = (adds, leader if removes == "itself" else removes)
        requests = [zip(texts, change[1:3]) for change in asked[-2:] if change[0] == leader]
        fits = (all(truth.exactly(who, names) if who else not names for who, names in pairs) for pairs in requests)
        return leader in truth.leaders and any(fits)

    def needs(*sets):
        return is_open() and truth.are_voters(leader, *sets)

    return {
        "The leader @ hands over to @": hands_over,
        "Meanwhile it takes no new commands": lambda: hands_over(*transfers[-1][:2]),
        "For that, @ needs its whole log": lambda target: transfers[-1][1] == target,
        "But @ is down or frozen": lambda target: truth.role[target] == "down" or peers[target]["frozen"],
        "@ tells @ to stand for election at once": lambda one, other: truth.flying("timeout_now", one, other),
        "So the group does not have to wait for an election timeout": lambda: True,
        "@ has not taken over yet": lambda target: truth.role[target] != "leader",
        "@ waits for it, for at most an election timeout": lambda one: hands_over(one, truth.subject),
        "@ did not take over within an election timeout, so @ gave up the handover": (
            lambda target, one: any(row[:2] == (one, target) and row[2] for row in transfers)
        ),
        f"The leader {leader} is asked to add @ to the voters(?:, and to remove (.+))?": is_asked,
        f"The leader {leader} is asked to remove (.+) from the voters": lambda who: is_asked(None, who),
        "First the new voters? must have that log": lambda: any(added for _, added, _, _ in asked[-2:]),
        f"Several voters change, so {leader} first adds a joint entry": lambda: len(truth.voters[leader]) == 2,
        "The joint entry is committed": lambda: any(old for _, _, old in truth.rows("changed")),
        "A second one has only the new voters": lambda: len(truth.voters[leader]) == 1,
        f"{leader} leads until that entry is committed, but has no vote on it": lambda: (
            is_open() and leader not in truth.voters[leader][-1]
        ),
        "The new voters count at once": is_open,
        f"(?:That|So this entry already) needs {MAJORITIES}": needs,
        "The change is not over, since its entry is not committed": is_open,
        "The entry was committed, so the change is over": lambda: not truth.rows("changed")[-1][2],
        "It made @ the voters": lambda who: truth.exactly(who, truth.rows("changed")[-1][1]),
        "@ refused the change: .*": lambda one: any(change[0] == one and change[3] for change in changes),
    }
