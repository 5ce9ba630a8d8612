"""A brute-force model of Raft that works on logs alone. It provides the expected answers for ``Situation``.

The model is deliberately simple, and uses no code from groupkit. A log is a tuple of terms.
"""

from itertools import combinations_with_replacement, product


def end(log):
    return log[-1:], len(log)


def winners(logs, present):
    return [p for p in present if 2 * sum(end(logs[q]) <= end(logs[p]) for q in present) > len(logs)]


def match(one, two):
    """Returns whether, for each term in both logs, the same entries precede the first entry of that term."""
    return all(one[: one.index(term)] == two[: two.index(term)] for term in {*one} & {*two})


def small_sets(peers, terms, longest):
    """Yields all sets of logs that match each other and skip no term, because only the order of terms matters."""
    logs = [log for n in range(longest + 1) for log in combinations_with_replacement(range(1, terms + 1), n)]

    def grown(chosen, fitting):
        if len(chosen) < peers:
            for place, log in enumerate(fitting):
                yield from grown((*chosen, log), [other for other in fitting[place:] if match(log, other)])
        elif (used := {term for log in chosen for term in log}) and max(used) == len(used):
            yield chosen

    return grown((), logs)


def copies(logs, leader, followers):
    """Yields the possible logs after one follower has copied one entry from the leader."""
    own = logs[leader]
    for p in followers:
        size = next((size for size in range(1, len(own) + 1) if logs[p][:size] != own[:size]), None)
        if size:
            yield (*logs[:p], own[:size], *logs[p + 1 :])


def fates(logs, gone=(), leader=None, terms=None, appends=1):
    """Returns the fate of each entry. Elections and copies are unlimited, but ``appends`` limits the new entries."""
    present = [p for p in range(len(logs)) if p not in gone]
    highest = max(terms or [max(log, default=0) for log in logs])
    queue, leading = [(logs, None, 0)], set()
    if leader is not None:
        leading |= {logs[leader]} if terms[leader] == highest else set()
        reached = [p for p in present if terms[p] <= terms[leader]]
        longer = (*logs[:leader], (*logs[leader], terms[leader]), *logs[leader + 1 :])
        before = [logs, longer]
        for one in before:
            before += [after for after in copies(one, leader, reached) if after not in before]
        queue = [(one, None, 0) for one in before]
    seen = set()
    for now, leads, new in queue:
        key = tuple(sorted(now[p] for p in present)), leads is not None and now[leads], new
        if key in seen:
            continue
        seen.add(key)
        for p in winners(now, present):
            leading.add(now[p])
            queue.append((now, p, new))
            if new < appends:
                queue.append(((*now[:p], (*now[p], highest + new + 1), *now[p + 1 :]), p, new + 1))
        if leads is not None:
            queue += [(after, leads, new) for after in copies(now, leads, present)]
    words = {(True,): "safe", (False,): "lost", (False, True): "open"}
    return {
        (index, term): words[tuple(sorted({one[index - 1 : index] == (term,) for one in leading}))]
        for log in logs
        for index, term in enumerate(log, 1)
    }


def ends_of_term(logs, leader, term, present, most):
    """Yields the possible logs after a term in which the leader appends at most ``most`` entries."""
    for new in range(most + 1):
        own = logs[leader] + (term,) * new
        parts = [own[:size] for size in range(1, len(own) + 1)]
        each = [[log, *[x for x in parts if p in present and log[: len(x)] != x]] for p, log in enumerate(logs)]
        yield from product(*each[:leader], [own], *each[leader + 1 :])


def commits(terms, longest):
    """Maps all reachable logs to the highest index that a leader can have committed by the end of each term."""
    states = {(((),) * len(terms), ())}
    for term in range(1, max(terms) + 1):
        present, after = [p for p, last in enumerate(terms) if term <= last], set()
        for logs, done in states:
            earlier = max(done, default=0)
            after.add((logs, (*done, earlier)))
            for p in winners(logs, present):
                for new in ends_of_term(logs, p, term, present, max(0, longest - len(logs[p]))):
                    own = [index for index, entry in enumerate(new[p], 1) if entry == term]
                    stored = [i for i in own if 2 * sum(log[:i] == new[p][:i] for log in new) > len(new)]
                    after.add((new, (*done, max([earlier, *stored]))))
        states = after
    found = {}
    for logs, done in states:
        found[logs] = tuple(map(max, done, found.get(logs, done)))
    return found
