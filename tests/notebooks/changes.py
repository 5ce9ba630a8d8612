"""The change that each lesson invites, and the right answer to its next question.

The expected results follow from the protocols. For example, with a longer election jitter no vote is split.
"""

from typing import NamedTuple

NONE = "none of the choices"


class Change(NamedTuple):
    lesson: int
    old: str  # code
    new: str
    choices: list[str]  # the buttons that make up the right answer to the next question
    measured: str  # a pattern
    explanation: str  # words that are true only of this result, where the question has several explanations


CHANGES = [
    Change(
        1,
        "seed=98, autopause=True)\ncluster",
        "seed=7, autopause=True)\ncluster",
        ["d"],
        r"were d 2\.11 s",
        "shortest arc",
    ),
    Change(
        2,
        '["pre_vote"]',
        '["pre_vote", "check_quorum"]',
        ["while the link is cut"],
        "a in term 2, e in term 3",
        "take turns to lead",
    ),
    Change(2, '["pre_vote"]', "[]", ["never"], "no outage", "No peer has raised its term"),
    Change(3, 'milk, "weak"', 'milk, "strong"', ["all three"], "a 1, b 1 and c 1", "A strong query waits"),
    Change(
        4,
        "jitter = 0.02",
        "jitter = 3",
        ["it rises, but at most doubles"],
        r"failed elections took 0\.0 s",
        "first timer expires late",
    ),
    Change(5, "every=0.2", "every=0.1", ["fewer"], "20 writes .* and 40 with the crash", "cannot reach it"),
    Change(
        6,
        "silence = 1.5",
        "silence = 2.5",
        [NONE],
        r"(1\.99 s.*){3}less than the timeout of 2\.5 s",
        "No timer has expired",
    ),
    Change(7, "sleep(2)", "sleep(0.1)", ["a does not respond"], "at a: no response; at b: 1", "only postponed"),
    Change(
        8,
        "weak, strong =",
        "cluster.heal()\nweak, strong =",
        ["old, then new"],
        "weak: old; strong: new",
        "even if the network works",
    ),
    Change(9, "R = W = 2\n\n\n", "R = W = 1\n\n\n", ["0"], r"c \(0, 0\)", "no longer linearizable"),
    Change(
        10,
        '"1", "1 3"], leader',
        '"1 3", "1 3"], leader',
        ["a", "d", "e"],
        "b gets the votes of b c\n",
        "as those of a majority",
    ),
    Change(11, "0.02, 0.04", "0.2, 0.2", ["none"], "Elections won: 0", "repeats in every term"),
    Change(11, "0.02, 0.04", "0.2, 0.4", ["one"], "Elections won: 1", "gets a head start"),
    Change(
        12,
        'retry = Order("ann", 1)',
        'retry = Order("ann", 25)',
        ["25 and 25"],
        r"25 saved responses, and . has 5\.",
        "Both peers recognise",
    ),
    Change(
        13,
        "cluster.freeze)\nawait cluster.clock.sleep(1.2)\ncluster.clock.pause",
        "cluster.isolate)\nawait cluster.clock.sleep(1.2)\ncluster.clock.pause",
        ["on the new leader"],
        "the old leader is a, and the job exists on [bc]\\.",
        "steps down",
    ),
    Change(14, 'before = "abcde"', 'before = "abcd"', [NONE], "majorities always overlap", "depends on the size"),
    Change(15, "disk=4", "disk=0.01", ["under 10 s"], r"or [5-9]\.\d s on average", "The election itself is quick"),
    Change(16, "sleep(0.45)", "sleep(0.85)", ["commit"], "had decided commit", "had sent its decision"),
    Change(17, "clients, settled", "two_clients, settled", ["nothing"], "'holds'", "cannot be split"),
]
