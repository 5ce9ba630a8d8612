"""Tests the advice that a notebook shows below an error."""

import inspect
import logging
import random
import re
import traceback

import pytest

import groupkit
import groupkit_widgets
from groupkit import Cluster, Group, Timeline, When
from groupkit.cluster.notebook.advice import advice_for
from groupkit.runtime.clock import Clock
from groupkit.runtime.notebook.tracebacks import is_mistake
from tests.failing_cells import error_of, in_handler, in_machine
from tests.helpers import virtual

BANK = "class Bank(StateMachine):\n    def __init__(self, balance): pass\n"
SCHEDULE = 'To schedule a fault or its end, use `cluster.at`, as in `cluster.at(2, "restart", "a")`.'
# Each cell has its whole advice, in which * stands for any text.
ADVICE = {
    # arguments
    "Cluster(nodes=5)": "`Cluster` has no parameter `nodes`. It needs `peers`.\nUsage: `Cluster(peers=..., node=..., *",
    "Cluster(3, state_machine=Counter)": "*Did you mean `machine=`?\nUsage: *autopause=False*app_time='virtual')`",
    "Cluster(3, loss=0.1)": "*Did you mean `Cluster(...).set_loss(loss)`?*",
    "Cluster(3, heartbeat=1)": "*Did you mean `config=ConsensusConfig(heartbeat_interval=...)` or *",
    "Cluster(3, prevote=False)": "*Did you mean `rules=Rules(pre_vote=...)`?*",
    "Cluster(3, **{'sed': 1})": "`Cluster` has no parameter `sed`. Did you mean `seed=`?",
    "Cluster(3, seed=1, sed=1)": "`Cluster` has no parameter `sed`.\nUsage*",
    "Cluster(3, Counter)": "Pass the arguments after `peers` by name.\nUsage: *\nExample: `Cluster(3, machine=*",
    "Cluster(3, config={})": "Example: `Cluster(*config=ConsensusConfig(*",
    "Cluster(3, latency='1ms')": "`latency=`: The latency of every link in seconds*",
    "fork(cluster.timeline, time=1)": "`fork` has no parameter `time`.\nUsage: *\n`at=`: *",
    "Dashboard(cluster, width=8)": '*`layout=`: *`{"width": "600px"}`*',
    "group.query(1, weak=True)": '*Did you mean `consistency="weak"`?*',
    "group.execute(1, 2)": "*To pass several, use `group.execute_many([...])`.",
    "group.execute([Counter.Reset()])": "To submit several commands, use `group.execute_many(...)`.",
    "group.execute(Counter.Value())": "If this is a query, write `await group.query(Counter.Value())`.",
    "group.execute(KeyValue.Put(1, 2))": "To use this command, create a cluster with `machine=KeyValue`.",
    "group.when('x')": "`group.when()` takes no arguments.\nExample: *",
    "cluster.link('a')": "Usage: `cluster.link(a, b)`",
    "cluster.cut('a', 'b', latency=1)": "*Did you mean `cluster.set_latency(latency)`?*",
    "cluster.kill('a', after=2)": f"*\n{SCHEDULE}",
    "cluster.kill('a', 2)": f"Pass a peer's name*\n{SCHEDULE}",
    "cluster.kill(who='a')": "*\nExample: `cluster.kill(leader)`",
    "cluster.set_loss(20)": "Example: `cluster.set_loss(0.2)`",
    "cluster.set_latency('a', 1)": "*Usage: `cluster.set_latency(latency, peer=..., between=...)`\nExample: *",
    "cluster.timeline.plot('a')": "Pass all arguments by name.*`Axes`*",
    "cluster.timeline.votes(peer='a')": "*`cluster.timeline.between(start, end).votes()`.",
    "Timeline.load()": "Usage: `Timeline.load(path)`*",
    "Counter.Increment('1')": "Usage: `Counter.Increment(n=1)`",
    "cluster.kill(0)": "Pass a peer's name: `'a'`, `'b'`, `'c'`.",
    "Cluster(['x', 'y'])[0]": "Pass a peer's name: `'x'`, `'y'`.",
    "Cluster.kill('a')": "`Cluster` is a class. Use an instance of it, such as `cluster`.",
    "Cluster.timeline.plot()": "`Cluster` is a class*",
    "Timeline.plot()": "*such as `Timeline(...)`.",
    "Dashboard(Cluster)": "`Cluster` is a class*",
    BANK + "Cluster(3, machine=Bank)": "*`partial(Bank, balance=...)`*",
    BANK + "Cluster(3, machine=Bank(5))": "*`partial(Bank, 5)`*",
    "from collections import Counter\nCluster(3, machine=Counter)": "*`collections`*`from groupkit import Counter`?",
    # parentheses and await
    "group.when.online()": "`group.when` is a method. Call it with parentheses: `group.when()`.",
    "await group.when().online": "*`await group.when().online()`.",
    "await cluster.leader": "*Write `cluster.leader()`, without `await`.",
    "cluster.partition({cluster.leader}, {'b'})": "*`cluster.leader()`.",
    "'é' + cluster.leader": "*`cluster.leader()`.",
    "f'{group.term:d}'": "*`group.term()`.",
    "[peer for peer in group.voters]": "*`group.voters()`.",
    "for peer in group.voters: pass": "*`group.voters()`.",
    "(cluster\n  .timeline\n  .votes\n  .head())": "*`cluster.timeline.votes()`.",
    "cluster.timeline.votes['a']": "*`cluster.timeline.votes()`.",
    "cluster.cut['a', 'b']": "*`cluster.cut('a', 'b')`.",
    "def f(one): one.clock.now()\nf(cluster)": "`one.clock.now` is not a method. Remove the parentheses after it.",
    "cluster.clock.pace(2)": "*write `cluster.clock.pace = 2`.",
    "cluster.clock.now(2)": "*Remove the parentheses after it.",
    "TimelinePlot(cluster).title('x')": "*.title = 'x'`.",
    "cluster('a')": "*Use square brackets: `cluster['a']`.",
    "await cluster.heal()": "`cluster.heal()` is not a future. Remove `await`.",
    "await cluster.leader()": "*\nTo wait, use `await cluster.when().leader_changed()` or *",
    "x = group.query(Counter.Value()); x.result + 1": "`x` is a future. To get its result, write `(await x)`.",
    "group.feed(Counter.Reset()).result()": "*`(await group.feed(Counter.Reset()))`.",
    "asyncio.runners.run(cluster.clock.sleep(1))": "*Write `await cluster.clock.sleep(1)` instead.",
    "await group.query(Counter.Value()).result": "*`(await group.query(Counter.Value())).result`.",
    "cluster.at(2, cluster.kill('a'))": "*has already taken effect*`lambda: cluster.kill('a')`.",
    # attributes
    "cluster.a": "Did you mean `cluster['a']`?",
    "group.leader_changed()": "Did you mean `await group.when().leader_changed()`?",
    "group.when().onlin()": "Did you mean `await group.when().online()`?",
    "group.when().nothing": "`group.when()` has `changed()`, `committed()`, *",
    "cluster.wait_for_leader()": "*`await cluster.when().leader_elected()`*",
    "group.increment()": "Did you mean `await group.execute(Counter.Increment(...))`?",
    "group.value": "Did you mean `await group.query(Counter.Value(...))`?",
    "Counter.Add": "The commands and queries of `Counter` are `Decrement`, `Increment`, `Reset`, `Value`.",
    "old = cluster.leader(); old.kill()": "*Write `cluster.kill(old)`.",
    "cluster.leader().term()": "*Use `cluster[cluster.leader()].group.term()`.",
    "Cluster(3).leader().group": "*is None*leader_elected()`.",
    "cluster.status().term": "Did you mean `cluster[peer].group.term()`?",
    "(await group.query(Counter.Value())).value": "`(await *)` has `at_position`, `result`.",
    "(await group.query(Counter.Value())) + 1": "*`QueryResult` itself.\n*`result`.",
    "group.status()['role']": "Did you mean `group.status().role`?",
    "pd.DataFrame(cluster.timeline)": "*`committed()`*",
    "cluster.heal().plot()": "`cluster.heal()` is None*",
    "with cluster.heal(): pass": "`cluster.heal()` is None*",
    "Dashboard(cluster).show()": "*last line of a cell*",
    "Dashboard(cluster).kill('a')": "Did you mean `cluster.kill(peer)`?",
    "cluster.clock.now = 3": "*Use a method of `cluster.clock`: `advance()`, `pause()`, *",
    "cluster['a'].alive = False": "*Use a method of `cluster`: *`kill()`*",
    "cluster.leader = 'a'": "*transfer_leadership*",
    "ConsensusConfig().voters = 1": "*`ConsensusConfig(voters=...)`.",
    "cluster.timeline.committed()['time']": "The columns of this DataFrame are `'a'`, `'b'`, `'c'`. `time` is its*",
    "cluster.timeline.elections().winner": "The columns *`'outcome'`*'`.",
    "votes = cluster.timeline.votes(); votes['x']": "The columns *",
    "x = cluster.heal(); x.y": "`x` is None*",
    "Timeline.load('a', 'b', 'c')": "Usage: *",
    # names
    "from groupkit import Cluster, Raft": "Write `from groupkit.textbook import Raft`.",
    "from groupkit import Clutser": "Did you mean `from groupkit import Cluster`?",
    "from groupkit import Server": "`groupkit` has `Adapter`, `App`, `Bond`, *",
    "from groupkit import Put": "Write `from groupkit import KeyValue`, and use `KeyValue.Put`.",
    "from groupkit.widgets import Feed": "Write `from groupkit_widgets import Feed`.",
    "from groupkit.widgets import *": "Did you mean `groupkit_widgets`?",
    "import gruopkit": "Did you mean `groupkit`?",
    "groupkit.Raft": "Write `from groupkit.textbook import Raft`.",
    "groupkit.cluster(3)": "`groupkit.cluster` is a module. Did you mean `from groupkit import Cluster`?",
    "groupkit.textbook(3)": "`groupkit.textbook` is a module. It has `Raft`.",
    "groupkit_widgets.Feed": "Run `import groupkit_widgets` first.",
    "Feed(cluster)": "Did you mean `from groupkit_widgets import Feed`?",
    "Dashbord(cluster)": "Did you mean `Dashboard`?",
    "dashboard(cluster)": "Did you mean `Dashboard`?",
    "Clustr(3)": "Did you mean `Cluster`?",
    "Dashboarrd(cluster)": "Did you mean `Dashboard`?",
    "Strom": "Did you mean `from groupkit import Storm`?",
    "clutser": "Did you mean `cluster`?",
    "cluster.kill(a)": "Did you mean `'a'`?",
    "Increment(1)": "Did you mean `Counter.Increment`?",
    "timeline": "Did you mean `cluster.timeline`?",
    "del group; group": "Did you mean `cluster['a'].group`?",
    "del cluster; cluster": "Create a cluster first*",
    "mine = cluster; del cluster; cluster": "Did you mean `mine`?",
    # code that groupkit calls
    in_machine("def apply(self, command, ctx): self.n += 1"): "To use `self.n`, first set it in `__init__`.",
    in_machine("n = 0\n    def apply(self, command, ctx): n"): "Did you mean `self.n`?",
    in_machine("def query(self): pass", "query(1)"): "Define the method as `def query(self, query)`.",
    in_handler("self.name"): "To use `self.name`*`id`*",
    in_handler("self.send('a')"): "Usage: `self.send(to, kind, *",
    "cluster.kill('a'); status = cluster['a'].group.status(); status.leader()": "*Remove the parentheses after it.",
    in_handler("self.peers()"): "`self.peers` is not a method*",
}
WITHOUT_ADVICE = [
    # These have nothing to do with groupkit.
    "1 / 0", "plt.plot()", "nodes", "await len([])", "[].push(1)", "pd.DataFrame(foo=1)", "pd.DataFrame()['a']",
    "from json import Cluster", "import nothing_like_it", "pd.DataFrame().shape()", "pd.DataFrame().head.x", "len(5)",
    "x = 1; x()", "asyncio()", "pd.DataFrame().shape = 1", "{}[cluster.leader()]", "exec('cluster.kill(0)')",
    "x = cluster.timeline.votes(); y = pd.DataFrame(); y['a']", "x = cluster.heal(); x = 1; x()",
    "cluster.clock.now.x", "cluster.clock.now[0]",
    # These call None, although they need a function.
    "cluster.heal()()", "stop = cluster.heal(); stop()", in_handler("self.callback = None; self.callback(1)"),
    in_machine("hook = None\n    def apply(self, command, ctx): self.hook()"),
    # The messages of these name the fix.
    "cluster.now", "cluster.leadr", "cluster.kill('z')", "cluster.heal('a')", "groupkit.Feed",
    "groupkit.Clutser", "Cluster(3, election_timeout=1)", "Cluster(3, machine=Counter())", "group.execute(1)",
    "cluster.timeline.head()", in_handler("peers"), "group.when().committed(5)", "Cluster(3, Node)",
    "class Ping(Node):\n    def __init__(self): pass\nPing(1)", "widgets.Dashbord",
]  # fmt: skip
OWNERS = {
    "cluster": Cluster,
    "group": Group,
    "group.when()": When,
    "cluster.clock": Clock,
    "cluster.timeline": Timeline,
}


@pytest.fixture(autouse=True)
def no_rule_raises(caplog):
    caplog.set_level(logging.DEBUG, "groupkit")
    yield
    assert not [record.exc_info for record in caplog.get_records("call") if record.levelno == logging.DEBUG]


@pytest.mark.further(main=15)
@pytest.mark.parametrize("cell", ADVICE)
@virtual
async def test_advice_names_the_fix(cell):
    pattern = re.escape(ADVICE[cell]).replace(r"\*", ".*")
    advice = advice_for(await error_of(cell))
    assert re.fullmatch(pattern, advice, re.DOTALL), advice


@pytest.mark.parametrize("cell", WITHOUT_ADVICE)
@virtual
async def test_unrelated_or_self_explanatory_error_gets_no_advice(cell):
    assert advice_for(await error_of(cell, widgets=groupkit_widgets)) == ""


@pytest.mark.parametrize("setup", ["", "from groupkit import *"])
@virtual
async def test_undefined_word_that_resembles_a_public_name_gets_no_advice(setup):
    words = "Store Story Item Server Note Mode Code Lock Block Team Bound Count Contest Content Pear Rule Nodes store"
    for word in set(words.split()) - set(groupkit.__all__):
        assert advice_for(await error_of(f"{word}()", setup=setup)) == "", word


@pytest.mark.parametrize(
    "call, advice",
    [
        ("self.send('a', ballot=1)", "Usage: `self.send(to, kind, **fields)`"),
        ("self.broadcast(ballot=1)", "Usage: `self.broadcast(kind, **fields)`"),
        ("self.send('a', 'vote', ballot=len)", ""),
    ],
)
@virtual
async def test_field_of_a_message_is_not_blamed_as_an_unknown_keyword(call, advice):
    assert advice_for(await error_of(in_handler(call))) == advice


def public_calls():
    for source, kind in OWNERS.items():
        methods = inspect.getmembers(kind, inspect.isfunction)
        yield from ((f"{source}.{name}", method) for name, method in methods if name[0] != "_")
    for name in ("Cluster", "ConsensusConfig", "fork", "replay", "storm", "sweep", "explore"):
        yield f"groupkit.{name}", getattr(groupkit, name)
    for name in groupkit_widgets.__all__:
        yield f"widgets.{name}", getattr(groupkit_widgets, name)


@pytest.mark.further
@virtual
async def test_misspelt_keyword_of_each_public_call_gets_its_correction_and_a_short_traceback():
    draw, checked = random.Random(1), 0
    for source, function in public_calls():
        parameters = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
        named = [one for one in parameters if one.kind in (one.KEYWORD_ONLY, one.POSITIONAL_OR_KEYWORD)]
        if candidates := [one.name for one in named if len(one.name) > 3]:
            right = draw.choice(candidates)
            position = draw.randrange(len(right))
            keywords = [one.name for one in named if one.default is one.empty and one.name != right]
            keywords.append(right[: position + 1] + right[position:])
            error = await error_of(f"{source}({'=1, '.join(keywords)}=1)", widgets=groupkit_widgets)
            assert f"Did you mean `{right}=`" in advice_for(error), source
            frames = error.__traceback__
            modules = [frame.f_globals["__name__"] for frame, _ in traceback.walk_tb(frames)]
            assert is_mistake(error, frames) == any(name.startswith("groupkit") for name in modules), source
            checked += 1
    assert checked > 70


@virtual
async def test_each_name_that_is_imported_from_the_other_package_gets_its_import():
    for home, other in [(groupkit, "groupkit_widgets"), (groupkit_widgets, "groupkit")]:
        for name in set(home.__all__) - {"replay"}:  # groupkit_widgets has a module of that name.
            error = await error_of(f"from {other} import {name}", setup="")
            assert advice_for(error) == f"Write `from {home.__name__} import {name}`."


SPY = """
class Spy(Cluster):
    @property
    def other(self):
        calls.append("property")
        return self
    def again(self):
        calls.append("method")
        return self
spy = Spy(3)
"""


@pytest.mark.parametrize("cell", ["spy.other()", "spy.again().other.x", "spy.nothing", "await spy.again()"])
@virtual
async def test_advice_neither_runs_the_users_code_nor_changes_the_error(cell):
    calls = []
    error = await error_of(SPY + cell, calls=calls)
    before = list(calls), error.args, dict(vars(error)), error.__traceback__
    advice_for(error)
    assert (calls, error.args, vars(error), error.__traceback__) == before
