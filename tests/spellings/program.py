"""A user's program with gaps, and the cells that take it through each feature of groupkit.

A row of ``table.py`` fills some of the gaps. The others get the values in ``USUAL``. The program never uses
``from __future__ import annotations``.
"""

from string import Template

USUAL = {
    "definitions": "",  # the first cell
    "hint": "",  # the annotation of each parameter, such as ": int"
    "two": "2",  # an expression whose value is 2
    "free": "None",  # a marker that is compared by identity
    "tags": "{'vip': 1}",  # a mapping in commands, messages, state and snapshots
    "tags_hint": "dict[str, int]",
    "price_hint": "Decimal",
    "more_fields": "",
    "generic": "",  # the type parameters of each class
    "bases": "",
    "arguments": "",  # the type arguments with which the machine and the node are passed
    "commands": "Pay | Reset",
    "class_body": "",
    "effect": "pass",  # a further statement in ``apply`` and in a handler
    "check": "return all(node.total <= 100 for node in nodes)",  # the body of an invariant of the protocol
}

# The user's modules. ``unused`` records its import in a file, which other processes can write too.
FILES = {
    "rules.py": "TWO = 2\nSEEN = []\ndef two(): return TWO\ndef is_small(node): return node.total <= 100",
    "unused.py": "open(__file__ + '.imported', 'w').close()\nclass Row: pass\ndef dump(value): pass",
    "shop/__init__.py": "",
    "shop/fees.py": "ONE = 1",
    "shop/taxes.py": "ONE = 1",
}

IMPORTS = """
from dataclasses import dataclass
from decimal import Decimal
from groupkit import Cluster, ConsensusConfig, Node, SqliteLog, StateMachine, Timeline, exercises
from groupkit import explore, replay, storm, sweep
"""

COMMANDS = """
@dataclass(frozen=True)
class Pay$generic($bases):
    price: $price_hint
    tags: $tags_hint
    $more_fields

@dataclass(frozen=True)
class Reset:
    pass

def make_command(random$hint):
    return Pay(Decimal(random.randrange(1, 4)), $tags)
"""

MACHINE = """
class Bank$generic(StateMachine, $bases):
    commands = $commands
    shows = ("total", "tags")
    $class_body

    def __init__(self):
        self.total, self.holder, self.tags = Decimal(0), $free, None

    def apply(self, command$hint, ctx$hint):
        $effect
        self.total += $two * command.price * command.tags["vip"]  # the fee
        self.tags = command.tags
        return str(self.total), self.holder is $free

    def query(self, query$hint):
        $effect
        return str(self.total)
"""

PROTOCOL = """
class Gossip$generic(Node, $bases):
    durable = ("total", "holder", "tags")
    shows = ("tags",)
    $class_body

    def __init__(self):
        self.total, self.holder, self.tags = 0, $free, None

    def on_client_request(self, request$hint, value$hint):
        self.broadcast("add", tags=$tags)
        self.after(1, self.finish, request)

    def finish(self, request$hint):
        self.answer(request, self.holder is $free)

    def on_add(self, sender$hint, tags$hint):
        $effect
        self.total, self.tags = self.total + $two * tags["vip"], tags

def is_small(nodes$hint):
    $check

def is_zero(nodes$hint):
    return all(node.total == 0 for node in nodes)

def is_cheap(nodes$hint):
    return all(node.machine.total < 5 for node in nodes)

class Voter$generic(exercises.vote.Start, $bases):
    def grants_vote(self, candidate$hint, term$hint, last_index$hint, last_term$hint):
        own = (self.log[-1][0] if self.log else 0, len(self.log))
        return term == self.term and self.vote in (None, candidate) and (last_term, last_index) >= own and $two == 2

def new_cluster(**options):
    return Cluster(3, machine=Bank$arguments, seed=7, config=ConsensusConfig(snapshot_every=2), **options)

async def pay(cluster$hint, times$hint = 1):
    for _ in range(times):
        written = await cluster["a"].group.execute(Pay(Decimal("1.10"), $tags), timeout=30)
    return written.result

async def scenario(seed$hint):
    async with new_cluster() as cluster:
        return {"paid": await pay(cluster, seed + 1), "marker": $free}
"""

# The cells of each feature, and the value that they assign to ``outcome``. The values follow from the program: each
# payment adds 2 * 1.10. The features that start other processes come first, so that no lazy import has run yet.
FEATURES = {
    "sweep": (
        """
        rows = sweep(scenario, {}, 2, "processes", progress=False)
        outcome = rows.paid.tolist(), type(rows.marker[0]) is type($free)
        """,
        ([("2.20", True), ("4.40", True)], True),
    ),
    "deep storm": (
        """
        result = storm(0, machine=Bank$arguments, commands=make_command, deep=True, seconds=3, peers=3)
        outcome = bool(result), "Compared between processes" in str(result)
        """,
        (True, True),
    ),
    "explore": (
        """
        options = {"requests": {"a": 1}, "timers": 1}
        outcome = [explore(Gossip$arguments, invariants=[check], **options).verdict for check in (is_small, is_zero)]
        """,
        ["holds", "broken"],
    ),
    "cluster": (
        """
        async with new_cluster() as cluster:
            outcome = await pay(cluster, 3)
        """,
        ("6.60", True),
    ),
    "restart": (
        """
        for _ in range(2):
            async with new_cluster(storage=lambda name: SqliteLog(f"{name}.db", trusted=False)) as cluster:
                paid = await pay(cluster, 3)
        async with Cluster(2, node=Gossip$arguments, seed=7) as cluster:
            await cluster["a"].request(1)
            cluster.kill("b")
            cluster.restart("b")
            outcome = paid, cluster["b"].node.total, await cluster["b"].request(1)
        """,
        (("13.20", True), 2, True),
    ),
    "save and replay": (
        """
        async with new_cluster() as cluster:
            await pay(cluster, 3)
        cluster.timeline.save("bank.jsonl")
        async with Cluster(2, node=Gossip$arguments, seed=7) as cluster:
            await cluster["a"].request(1)
        cluster.timeline.save("gossip.jsonl")
        bank_run, gossip_run = Timeline.load("bank.jsonl"), Timeline.load("gossip.jsonl")
        bank, gossip = replay(bank_run, machine=Bank$arguments), replay(gossip_run, node=Gossip$arguments)
        async with bank, gossip:
            outcome = str(bank["a"].node.machine.total), gossip["b"].node.tags == $tags
        outcome += (int(bank_run.values("tags", key="vip")["a"].iloc[-1]),)
        """,
        ("6.60", True, 1),
    ),
    "storm and its script": (
        """
        import pathlib, subprocess, sys
        def is_repeated(result):
            pathlib.Path("again.py").write_text(result.script, encoding="utf-8")
            done = subprocess.run([sys.executable, "again.py"], capture_output=True, encoding="utf-8")
            return done.stdout.startswith(f"[<{result.plan.invariants[0].__name__} violated") or done.stderr
        options = {"seconds": 4, "peers": 3, "shrink": False}
        failed = [
            storm(1, machine=Bank$arguments, commands=make_command, invariants=[is_cheap], **options),
            storm(1, node=Gossip$arguments, requests=lambda random: 1, invariants=[is_zero], **options),
        ]
        passed = storm(1, machine=Bank$arguments, commands=make_command, **options)
        outcome = bool(passed), [bool(result) for result in failed], [is_repeated(result) for result in failed]
        """,
        (True, [False, False], [True, True]),
    ),
    "grading": ("outcome = bool(exercises.vote.check(Voter$arguments))", True),
    "form": (
        """
        from tests.widgets.dashboard.wire import Wire, click
        from groupkit_widgets import Dashboard
        async with new_cluster() as cluster:
            await cluster.clock.advance(5)
            wire = Wire(Dashboard(cluster))
            template = (await click(wire, "form", mode="write"))["templates"][0]["key"]
            texts = {"price": "1.10", "tags": "vip: 3"}
            await click(wire, "send", mode="write", peer="", template=template, texts=texts)
            await cluster.clock.advance(1)
            machine = cluster["a"].node.machine
            outcome = str(machine.total), type(machine.tags) is type($tags)
        """,
        ("6.60", True),
    ),
    "reload": (
        """
        cluster = new_cluster(autopause=True)
        await pay(cluster, 2)
        # %%
        $edited_machine
        # %%
        cluster.reload()
        cluster.reload(machine=Bank$arguments)
        outcome = await pay(cluster)
        """,
        ("66.00", True),
    ),
}


def filled(text, gaps):
    """Returns ``text`` with its gaps filled."""
    values = {**USUAL, **gaps}
    edited_machine = Template(MACHINE).substitute(values).replace("  # the fee", " * 10")
    return Template(text).substitute(values, edited_machine=edited_machine)
