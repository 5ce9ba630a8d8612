"""Checks the sentences of slow motion about reads, leadership transfers and membership changes.

The checks use a ``Truth`` from ``claims.py``. In a pattern, @ matches a list of peers. The checks assume that the state
machine is a ``Counter``, or that the commands of a user's nodes are short.
"""

from groupkit_widgets.dashboard.machines import hosts_of


def majorities(sets):
    """Returns the text for a majority of each set of voters. The old set comes first."""
    nouns = ["voter"] if len(sets) == 1 else ["old voter", "new voter"]
    texts = []
    for voters, noun in zip(sets, nouns):
        needed = next(count for count in range(1, 100) if count > len(voters) - count)
        texts.append(f"{needed} of the {len(voters)} {noun}s" if len(voters) > 1 else f"the only {noun}")
    return " and ".join(texts)


def is_majority_of_each(sets, peers):
    return all(len(voters & peers) > len(voters - peers) for voters in sets)


def counter_after(log):
    return str(sum(int(text) for _, text in log if text.startswith("+")))


def of_reads(truth):
    """Returns the checks for the latest weak or strong read, and for the previous one if they were simultaneous."""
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
        f"A weak read: {at} asked no other peer, and answered {answer} immediately": lambda: True,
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
        "It needs (.+ voters?)": lambda text: truth.needs(truth.subject, text),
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
        """Whether one of the last two requests matches. A peer may repeat an older request at the same time."""
        texts = (adds, leader if removes == "itself" else removes)
        requests = [zip(texts, change[1:3]) for change in asked[-2:] if change[0] == leader]
        fits = (all(truth.exactly(who, names) if who else not names for who, names in pairs) for pairs in requests)
        return leader in truth.leaders and any(fits)

    def changes_to(joining, leaving, voters):
        """Whether these peers were named in a request, and have joined or left these voters."""
        for _, added, removed, _ in asked:
            pairs = (joining, added), (leaving, removed)
            is_named = all(truth.exactly(who, names) if who else not names for who, names in pairs)
            if is_named and voters >= set(added) and voters.isdisjoint(removed):
                return True
        return False

    def is_changing(joining, leaving):
        return is_open() and changes_to(joining, leaving, truth.voters[leader][-1])

    def has_changed(joined, left):
        _, voters, old_voters = truth.rows("changed")[-1]
        return not old_voters and changes_to(joined, left, set(voters))

    def is_blocked(target, how, other=None):
        if other:
            return bool({(target, other), (other, target)} & set(truth.cut))
        return peers[target]["frozen"] if how == "frozen" else truth.role[target] == "down"

    def was_refused(one, target):
        return ("not_connected", target) in hosts_of(truth.cluster)[one].node.refused_requests.values()

    obstacle = "@ is (down|frozen|cut off from @)"
    return {
        "The leader @ hands over to @": hands_over,
        "The leader @ waits for @ to take over": lambda one, target: (
            hands_over(one, target) and target in truth.reach(one)
        ),
        "Meanwhile it takes no new commands": lambda: hands_over(*transfers[-1][:2]),
        "@ lacks entries, so @ must bring its log up to date before handing over": lambda target, one: (
            hands_over(one, target) and truth.logs[target] != truth.logs[one] and target in truth.reach(one)
        ),
        f"(?:But )?{obstacle}": is_blocked,
        f"The handover is stuck, because {obstacle}": lambda target, *how: (
            hands_over(transfers[-1][0], target) and is_blocked(target, *how)
        ),
        "But @ cannot reach a majority": lambda target: not truth.reaches_majority(target),
        "@ refused to hand over to @, because they were not connected": was_refused,
        "@ tells @ to start an election immediately": lambda one, other: truth.flying("timeout_now", one, other),
        "So the group does not have to wait for an election timeout": lambda: any(
            (one.src, one.dst) not in truth.cut and truth.reaches_majority(one.dst)
            for one in truth.flying("timeout_now")
        ),
        "@ has not taken over yet": lambda target: truth.role[target] != "leader",
        "@ takes no new commands for up to an election timeout": lambda one: hands_over(one, transfers[-1][1]),
        "@ did not take over within an election timeout, so @ gave up the handover": (
            lambda target, one: any(row[:2] == (one, target) and row[2] for row in transfers)
        ),
        f"The leader {leader} is asked to add @ to the voters(?:, and to remove (.+))?": is_asked,
        f"The leader {leader} is asked to remove (.+) from the voters": lambda who: is_asked(None, who),
        "New voters must first catch up": lambda: any(added for _, added, _, _ in asked[-2:]),
        "@ joins? the voters": lambda who: is_changing(who, None),
        "@ leaves? the voters": lambda who: is_changing(None, who),
        "@ joins?, and @ leaves?": is_changing,
        "The joint entry is committed": lambda: any(old for _, _, old in truth.rows("changed")),
        "A second one has only the new voters": lambda: len(truth.voters[leader]) == 1,
        f"{leader} leads until its removal is committed, but has no vote on it": lambda: (
            is_open() and leader not in truth.voters[leader][-1]
        ),
        "(?:That|It|The joint entry|The change applies immediately, so its own entry) needs (.+ voters?)": (
            lambda text: is_open() and truth.needs(leader, text)
        ),
        "The change is not committed yet": is_open,
        "The change is committed: @ joined the voters": lambda who: has_changed(who, None),
        "The change is committed: @ left the voters": lambda who: has_changed(None, who),
        "The change is committed: @ joined, and @ left": has_changed,
        "A majority is (.+ voters?)": lambda text: text == majorities([truth.rows("changed")[-1][1]]),
        "@ refused the change: .*": lambda one: any(change[0] == one and change[3] for change in changes),
    }
