"""Small protocols and settings that the tests of searches and of the stepper share."""

from groupkit import Node, Rules, check
from tests.experiments.explore import course


class Counts(Node):
    def on_start(self):
        self.count = 0
        self.after(1, self.tick)

    def tick(self):
        self.count += 1
        self.after(1, self.tick)


def far(nodes):
    return nodes[0].count > 1_500


TWICE = {"rules": Rules().without("pre_vote", "check_quorum", "one_vote_a_term"), "timers": 2}
BLOCKS = {"node": course.TwoPhaseAsking, "requests": {"a": 1}, "settled": course.nobody_blocked, "down": 1}


class Coin(Node):
    def __init__(self):
        self.decided, self.seen = self.random.choice((0, 1)), []

    def on_client_request(self, request, value):
        self.answer(request, 1 / self.random.choice(value))


class NeverTwo:
    """Fails once two different peers have been in the critical section, even at different times."""

    def __init__(self):
        self.seen = set()

    def __call__(self, nodes):
        self.seen |= {node.id for node in nodes if node.inside}
        return len(self.seen) < 2


class Alone(Node):
    def on_client_request(self, request, value):
        self.answer(request)


BROKEN = [
    TWICE,
    BLOCKS,
    {"node": course.BitSilent, "peers": 2, "losses": 1, "settled": course.all_arrived},
    {"node": course.Bit, "peers": 2, "duplicates": 1, "ordered": False, "invariants": [course.in_order]},
    {"node": course.Ricart, "peers": 2, "requests": {"a": 1, "b": 1}, "timers": 1, "invariants": [NeverTwo()]},
    {"node": Coin, "invariants": [course.agreed]},
    {"peers": {"x": Coin}, "requests": [("x", (1, 0)), ("x", (1, 0))], "crashes": 1},
    {
        "node": Alone,
        "requests": {"a": ("put", "x", 1), "b": ("get", "x")},
        "invariants": [check.Linearizable(check.KeyValueModel)],
    },
    {"timers": 1, "voters": {"a": ["a", "c"]}, "invariants": [lambda nodes: not nodes["a"].log]},
]


SHORT = Rules().without("pre_vote", "check_quorum")
A_LEADS = ("the election timeout runs out at a", "a -> b", "b -> a")
