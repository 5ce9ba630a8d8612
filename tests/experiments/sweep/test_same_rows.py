"""A sweep on workers gives the rows of the same sweep on one core, or is refused with the name of a setting.

Each case runs with the scenario in a module and in a cell. It runs on new modules, and again after a sweep on one core
has filled their caches.
"""

import inspect
import linecache
from typing import NamedTuple

import pytest

from groupkit import SweepWarning, sweep
from groupkit.experiments.sweep import executors
from groupkit.experiments.sweep.workers import pickles
from tests.experiments.sweep.studies import PLACES, RunLog, SimulatedWorkers, Study, real_workers


class Case(NamedTuple):
    config: str
    body: str
    cell: str = ""  # This runs before the sweep.
    before: str = ""
    over: str = "{}"


CONNECT = "sqlite3.connect(':memory:', check_same_thread=False)"
SELECT = ".execute('select 7').fetchone()"
LAZY = f"_db = None\ndef db():\n    global _db\n    _db = _db or {CONNECT}\n    return _db\n"
LAZY_WITH_FLAG = f"""IS_OPEN, DB, CALLS = False, None, 0
def db():
    global IS_OPEN, DB, CALLS
    if not IS_OPEN:
        IS_OPEN, DB, CALLS = True, {CONNECT}, 1
    return DB
"""
GUARDED = f"""STATE, DB = {{closed}}, None
def connect():
    global STATE, DB
    if STATE == {{closed}}:
        DB, STATE = {CONNECT}, {{opened}}
"""
COUNTED = f"""USES, _db = 0, None
def db():
    global USES, _db
    USES, _db = USES + 1, _db or {CONNECT}
    return _db
"""
DECORATED = """def taxed(of): return lambda f: functools.wraps(f)(lambda: f() + of.tax)
@taxed(OPTIONS)
def price(): return 1
"""
LOADED = "TRACE = None\ndef load():\n    global TRACE\n    TRACE = bytearray(b'7' * 2_000_000)\n    return TRACE\n"
SITES = "class Site:\n    def __init__(self, peers): self.peers = set(peers)\nEU, US = Site('abc'), Site('de')\n"
PRESETS = "LAN, WAN = {'delay': 1}, {'delay': 80}\nNETWORK = LAN\n"
OPTIONS = "@dataclasses.dataclass\nclass Options:\n    tax: int = 0\nOPTIONS = Options()\n"
RULES = "LEASE = 30\nRULES = [lambda: LEASE, lambda extra=1: extra + LEASE]\nRULE = RULES[0]\n"
BANK = """from groupkit import Cluster, StateMachine
class Bank(StateMachine):
    fee = 1
    def apply(self, amount, ctx): return amount - self.fee
"""
PAY = "(await config.Cluster(1, machine=config.Bank)['a'].group.execute(9)).result"

SAME = {
    "imported random function": Case("", "random.seed(seed)\nuniform(0, 1)", before="from random import uniform"),
    "imported numpy function": Case("from numpy.random import normal", "numpy.random.seed(seed)\nconfig.normal()"),
    "other random function": Case(
        "DRAW = random.uniform", "random.seed(seed)\nconfig.DRAW(0, 1)", "config.DRAW = random.gauss"
    ),
    "objects as keys": Case(SITES + "DELAY = {EU: 1, US: 8}", "config.DELAY.get(US)", before="from config import US"),
    "key as a parameter": Case(
        SITES + "DELAY = {US: 8}", "config.DELAY.get(point['site'])", over="{'site': [config.US]}"
    ),
    "changed dict with objects as keys": Case(
        SITES + "DELAY = {US: 8}", "config.DELAY[config.US]", "config.DELAY[config.US] = 5"
    ),
    "changed set": Case(SITES, "sorted(config.EU.peers)", "config.EU.peers.add('x')"),
    "set in another order that cannot be sent": Case(
        "IDS = [set(random.Random().sample(range(0, 2**14, 2**10), 16)), threading.Lock()]", "len(config.IDS[0])"
    ),
    "equal copy of a frozen preset": Case(
        "@dataclasses.dataclass(frozen=True)\nclass Link: delay: int\nLAN = NETWORK = Link(1)",
        "config.NETWORK is config.LAN",
        "config.NETWORK = config.Link(1)",
    ),
    "cycle": Case("A = []\nB = [A]\nA.append(B)", "len(config.A), config.B[0] is config.A", "config.A.append(1)"),
    "other preset": Case(PRESETS, "config.LAN, config.NETWORK is config.WAN", "config.NETWORK = config.WAN"),
    "equal copy of a preset": Case(PRESETS, "config.NETWORK is config.LAN", "config.NETWORK = dict(config.LAN)"),
    "preset in a tuple": Case(PRESETS + "ALL = (LAN,)", "config.ALL[0] is config.LAN", "config.LAN['delay'] = 2"),
    "number that was imported before": Case(
        "LEASE = 30", "config.LEASE, LEASE", "config.LEASE = 5", "from config import LEASE"
    ),
    "equal value of another type": Case("X, Y = 1, [1]", "config.X, config.Y", "config.X, config.Y = True, (1,)"),
    "text like a path": Case("KEY = '/locks/a'", "config.KEY", "config.KEY = '/locks/b'"),
    "paths from __file__": Case(
        "HERE = pathlib.Path(__file__).parent\nFILES = [str(HERE / 'a')]",
        "config.HERE == pathlib.Path(config.__file__).parent, config.FILES == [str(config.HERE / 'a')]",
    ),
    "changed path": Case("OUT = pathlib.Path(__file__).with_name('a')", "config.OUT.name", "config.OUT /= 'b'"),
    "order of a dict": Case("P = {'a': 1, 'b': 2}", "list(config.P)", "config.P['a'] = config.P.pop('a')"),
    "read-only dict": Case(
        "P = types.MappingProxyType({})", "dict(config.P)", "config.P = types.MappingProxyType({1: 2})"
    ),
    "deque": Case("Q = collections.deque([1])", "config.Q", "config.Q.append(2)"),
    "pattern": Case("WORD = re.compile('a')", "config.WORD", "config.WORD = re.compile('b')"),
    "library function": Case("from math import sqrt", "config.sqrt(4)", "import cmath\nconfig.sqrt = cmath.sqrt"),
    "other module": Case("import math as backend", "config.backend.sqrt(4)", "import cmath\nconfig.backend = cmath"),
    "very large number": Case("N = [7**9000]", "config.N[0] % 10", "config.N[0] += 1"),
    "new name": Case("", "getattr(config, 'NEW', 0)", "config.NEW = 5"),
    "deleted name": Case("OLD = 1", "hasattr(config, 'OLD')", "del config.OLD"),
    "default argument": Case(
        OPTIONS + "def tax(*, of=OPTIONS): return of.tax", "config.tax()", "config.OPTIONS.tax = 5"
    ),
    "closure": Case(
        OPTIONS + DECORATED,
        "config.price()",
        "config.OPTIONS.tax = 5",
    ),
    "patched constructor": Case(
        SITES, "config.Site('x').peers", "config.Site.__init__ = lambda self, x: setattr(self, 'peers', 3)"
    ),
    "patched property": Case(
        "class Q:\n    n = property(lambda self: 1)", "config.Q().n", "config.Q.n = property(lambda self: 5)"
    ),
    "class from a function": Case(
        "def make(n):\n    class Rule:\n        limit = n\n    return Rule\nRULE = make(1)",
        "config.RULE.limit",
        "config.RULE = config.make(5)",
    ),
    "lambda reads what a run sets": Case(RULES, "config.LEASE = seed\nconfig.RULE()", "config.RULE = config.RULES[1]"),
    "time of the import": Case("START = time.time_ns()", "config.START"),
    "attribute of a machine": Case(BANK, PAY, "config.Bank.fee = 5"),
    "small array": Case("A, B = numpy.zeros(3), numpy.zeros(500_000)", "config.A[0], config.B[0]", "config.A[0] = 5"),
    "DataFrame": Case("import pandas\nF = pandas.DataFrame({'x': [1]})", "config.F.x[0]", "config.F.loc[0, 'x'] = 5"),
    "large DataFrame that a cell has read": Case(
        "import pandas\nF = pandas.DataFrame({'x': range(200_000)})\nF['y'] = 1",
        "config.F.x[seed]",
        "config.F.describe(), config.F.values",
    ),
    "setting beside a lock": Case("LOCK, N = threading.Lock(), 1", "with config.LOCK: pass\nconfig.N", "config.N = 5"),
    "lazy connection": Case(LAZY, f"config.db(){SELECT}"),
    "lazy connection with a flag": Case(LAZY_WITH_FLAG, f"config.db(){SELECT}", "config.db()\nconfig.CALLS = 5"),
    "lazy connection that sets an unused text": Case(
        LAZY_WITH_FLAG, f"config.db(){SELECT}", "config.db()\nconfig.CALLS = 'five'"
    ),
    "lazy connection that sets a variable": Case(LAZY_WITH_FLAG, f"config.db(){SELECT}, config.CALLS"),
    **{
        f"lazy connection with {closed} as its flag": Case(
            GUARDED.format(closed=closed, opened=opened), f"config.connect()\nconfig.DB{SELECT}"
        )
        for closed, opened in [("0", "1"), ("'closed'", "'open'"), ("None", "True")]
    },
    "lazy connection that counts its uses": Case(COUNTED, f"config.db(){SELECT}, config.USES > 0"),
    "lazy connection behind a parameter": Case(LAZY, f"point['db'](){SELECT}", over="{'db': [config.db]}"),
    "local variable with the name of a cache": Case(LAZY, f"_db = 1\nconfig.db(){SELECT}, _db"),
    "scenario loads what is missing": Case(LOADED, "config.TRACE is None and config.load()\nconfig.TRACE[seed]"),
    "helper replaces a large value in each run": Case(
        "T = None\ndef load(n):\n    global T\n    T = bytes([n]) * 2_000_000", "config.load(seed)\nconfig.T[0]"
    ),
    "lazy connection in a dict": Case(
        f"POOL = {{}}\ndef db(): return POOL.setdefault(0, {CONNECT})", f"config.db(){SELECT}"
    ),
    "lazy connection in a default": Case(
        f"def db(pool={{}}): return pool.setdefault(0, {CONNECT})", f"config.db(){SELECT}"
    ),
    "lazy table that needs the connection": Case(
        LAZY + "T = None\ndef table():\n    global T\n    T = T or db() and bytes(2_000_000)\n    return T",
        "len(config.table())",
    ),
    "connection that only a cell uses": Case(BANK + LAZY, PAY, "config.db()"),
    "large value that only a cell uses": Case(LOADED, "seed", "config.load()"),
    "keeps the last cluster": Case(BANK, "config.LAST = config.Cluster(1)\nawait config.LAST.when().leader_elected()"),
    "keeps the last generator": Case("rng = None", "config.rng = random.Random(seed)\nconfig.rng.random()"),
}

# Each case has the name of the setting, and a scenario that follows the advice of the error.
REFUSED = {
    "large list": (Case("D = [0.1]", "config.D[0]", "config.D = [0.5] * 120_000"), "D", "config.D = [0.5] * 120_000"),
    "large array": (
        Case("A = numpy.zeros(500_000)", "config.A[0]", "config.A[0] = 5"),
        "A",
        "config.A = numpy.full(500_000, 5.0)",
    ),
    "loaded data": (
        Case(LOADED, "0 if config.TRACE is None else config.TRACE[seed]", "config.load()"),
        "TRACE",
        "config.load()",
    ),
    "scenario catches the error": (
        Case(LOADED, "try: n = len(config.TRACE)\nexcept Exception: n = 0\nn", "config.load()"),
        "TRACE",
        "config.load()",
    ),
    "only the last seed uses it": (
        Case(LOADED, "seed == 2 and bool(config.TRACE)", "config.load()"),
        "TRACE",
        "config.load()",
    ),
    "reached through getattr": (
        Case(LOADED, "try: n = len(getattr(config, 'TRACE'))\nexcept Exception: n = 0\nn", "config.load()"),
        "TRACE",
        "config.load()",
    ),
    "connection behind a flag": (
        Case(LAZY_WITH_FLAG, f"config.DB and config.DB{SELECT}", "config.db()"),
        "DB",
        "config.db()",
    ),
    "connection": (
        Case("DB = None", f"config.DB and config.DB{SELECT}", f"config.DB = {CONNECT}"),
        "DB",
        f"config.DB = {CONNECT}",
    ),
    "object with a lock": (
        Case(
            "class S:\n    inner = types.SimpleNamespace(n=1, lock=threading.Lock())",
            "config.S.inner.n",
            "config.S.inner.n = 5",
        ),
        "S.inner",
        "config.S.inner = types.SimpleNamespace(n=5, lock=threading.Lock())",
    ),
}


@pytest.fixture(
    scope="module",
    params=[
        "simulated",
        pytest.param("pool", marks=pytest.mark.further),
        pytest.param("dask", marks=pytest.mark.further),
    ],
)
def workers(request, study_folders):
    if request.param == "simulated":
        yield SimulatedWorkers(study_folders[1], 2)
    else:
        with real_workers(request.param, study_folders[1], 1) as executor:
            yield executor


def study_of(case, place, folders):
    study = Study(folders, case.config, case.body, place, case.before)
    study.run(case.cell)
    return study


@pytest.mark.parametrize("name", SAME)
def test_workers_give_the_rows_of_one_core(name, workers, folders):
    case = SAME[name]
    for place in PLACES:
        study = study_of(case, place, folders)
        first, on_one_core, again = [study.values(executor, case.over) for executor in (workers, None, workers)]
        assert first == on_one_core == again, place


@pytest.mark.parametrize("name", REFUSED)
def test_setting_that_cannot_be_sent_is_refused_and_the_advice_works(name, workers, folders):
    case, setting, fix = REFUSED[name]
    for place in PLACES:
        study = study_of(case, place, folders)
        with pytest.raises(RuntimeError, match=rf"{study.name}\.{setting} has another value.*inside the scenario"):
            study.values(workers)
        fixed = study_of(case._replace(body=f"{fix}\n{case.body}"), place, folders)
        assert fixed.values(workers) == fixed.values(None) == fixed.values(workers) == study.values(None)


def test_variable_that_opening_a_connection_would_overwrite_is_refused_and_the_advice_works(workers, folders):
    case = Case(LAZY_WITH_FLAG, f"config.db(){SELECT}, config.CALLS", "config.db()\nconfig.CALLS = 5")
    study = study_of(case, "module", folders)
    with pytest.raises(RuntimeError, match=r"CALLS gets another value in a worker.*Assign it inside the scenario"):
        study.values(workers)
    fixed = study_of(case._replace(body=f"config.db()\nconfig.CALLS = 5\n{case.body}"), "module", folders)
    assert fixed.values(workers) == study.values(None)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("name", [name for name in SAME if name.startswith("lazy")])
def test_no_run_is_repeated_after_a_pilot_run(name, workers, folders, tmp_path):
    log = RunLog(tmp_path)
    study = study_of(SAME[name]._replace(body=f"{log.statement}\n{SAME[name].body}"), "module", folders)
    for executor in (None, workers):
        study.values(executor, SAME[name].over)
        assert log.take() == [0, 1, 2]


def test_worker_executes_no_further_run_once_it_has_refused_the_sweep(folders, tmp_path):
    log = RunLog(tmp_path)
    study = study_of(Case(LOADED, f"{log.statement}\nconfig.TRACE", "config.load()"), "module", folders)
    with pytest.raises(RuntimeError, match="TRACE has another value"):
        study.values(SimulatedWorkers(folders[1], 1))
    assert log.take() == [0]


def test_cache_that_only_a_later_parameter_of_a_chunk_fills_is_accepted(folders, monkeypatch):
    monkeypatch.setattr(executors, "TARGET_CHUNK_COUNT", 1)
    study, over = Study(folders, LAZY, "bool(point['source']())"), "{'source': [int, config.db]}"
    assert study.values(None, over) == study.values(SimulatedWorkers(folders[1], 1), over)


def test_scenario_in_a_partial_may_replace_a_large_value(folders):
    study = Study(folders, "T = None", "config.T = bytes([seed]) * 2_000_000\nconfig.T[0]")
    study.run("scenario = functools.partial(scenario)")
    assert study.values(None) == study.values(SimulatedWorkers(folders[1], 1))


def test_function_of_a_cell_arrives_with_its_source(monkeypatch):
    source, variables = "def f():\n    return 1\n", {"__name__": "__main__"}
    monkeypatch.setitem(linecache.cache, "<a cell>", (0, None, source.splitlines(keepends=True), "<a cell>"))
    exec(compile(source, "<a cell>", "exec"), variables)
    data = pickles.dumps(variables["f"], {}).data
    del linecache.cache["<a cell>"]
    assert inspect.getsource(pickles.loads(data, look_up=None).value) == source


WITHOUT_RETURN = """from groupkit import Cluster
def small(nodes):
    len(nodes) < 3
async def scenario(seed):
    Cluster(3, invariants=[lambda nodes: small(nodes)])
    return {}
"""


def test_worker_refuses_an_invariant_without_return_from_a_cell(workers, monkeypatch):
    file, variables = f"<cell for {type(workers).__name__}>", {"__name__": "__main__"}
    monkeypatch.setitem(linecache.cache, file, (0, None, WITHOUT_RETURN.splitlines(keepends=True), file))  # as IPython
    exec(compile(WITHOUT_RETURN, file, "exec"), variables)
    with pytest.warns(SweepWarning):
        errors = [sweep(variables["scenario"], {}, 1, one, progress=False)["error"][0] for one in (workers, None)]
    assert errors[0] == errors[1] and "small ignores the result of `len(nodes) < 3`" in errors[0]


def test_large_value_that_a_cell_holds_itself_is_sent(workers, folders):
    study = Study(folders, LOADED, "trace[0], trace is config.TRACE", "cell", before="trace = config.load()")
    assert study.values(workers) == study.values(None)


def test_cached_function_of_a_cell_is_refused_only_while_its_cache_is_filled(workers, folders):
    study = Study(folders, "", "double(seed)", "cell", before="@functools.cache\ndef double(n): return 2 * n")
    assert study.values(workers) == study.values(None) == ["0", "2", "4"]
    with pytest.raises(TypeError, match=r"what double has cached: call its cache_clear\(\) first, or move it into"):
        study.values(workers)
    study.run("double.cache_clear()")
    assert study.values(workers) == ["0", "2", "4"]


def test_connection_that_a_cell_holds_itself_is_refused(workers, folders):
    study = Study(folders, LAZY, f"config.db() and db{SELECT}", "cell", before="db = config.db()")
    with pytest.raises(RuntimeError, match="_db has another value"):
        study.values(workers)


def test_worker_takes_its_own_value_back_for_the_next_sweep(workers, folders):
    study = Study(folders, "STATE = [1, threading.Lock()]", "config.STATE[0]")
    study.run("original, config.STATE = config.STATE, [2]")
    assert study.values(workers) == ["2"] * 3
    study.run("config.STATE = original")
    assert study.values(workers) == ["1"] * 3


def test_worker_with_another_version_of_a_file_is_refused_whatever_the_edit(folders):
    for number in range(2, 8):
        study = Study(folders, "def lease(): return 1", "config.lease()")
        path = folders[1] / f"{study.name}.py"
        path.write_text(path.read_text(encoding="utf-8").replace("return 1", f"return {number}"), encoding="utf-8")
        with pytest.raises(RuntimeError, match=f"another version of {study.name}.py"):
            study.values(SimulatedWorkers(folders[1], 1))


def test_worker_is_not_refused_for_a_data_file_that_changes_between_sweeps(folders):
    study = Study(folders, "def read(): return pathlib.Path(__file__).with_name('n.txt').read_text()", "config.read()")
    workers = SimulatedWorkers(folders[0], 1)
    for text in "12":
        (folders[0] / "n.txt").write_text(text, encoding="utf-8")
        assert study.values(workers) == [repr(text)] * 3


def test_parameter_that_cannot_be_sent_is_named(folders):
    study = Study(folders, "", "1")
    with pytest.raises(TypeError, match=r"the parameter lock=.* cannot be sent to another process"):
        study.values(SimulatedWorkers(folders[1], 1), "{'size': [1], 'lock': [threading.Lock()]}")


@pytest.mark.further
def test_worker_does_not_need_a_module_from_which_a_cell_has_only_got_data(folders):
    with real_workers("pool", folders[1], 1) as pool:
        pool.submit(int).result()
        study = Study(folders[:1], PRESETS, "LAN, NETWORK is LAN", "cell", before="from config import LAN, NETWORK")
        assert study.values(pool) == study.values(None)
