"""Tests the pickles of a cell's code in one process. ``tests/spellings/`` sends them to real workers."""

import pickle
import sys
import threading
from types import ModuleType
from unittest.mock import patch

import cloudpickle
import pytest

from groupkit.experiments import by_value
from tests.user_modules import user_modules, variables_of

MODULES = {"shop____init__": "", **{f"shop__{name}": f"N = {number}" for number, name in enumerate("abcde")}}
IMPORTS = """
lazy import shop.a
lazy import shop.b
lazy import shop.c as third
lazy from shop import d
lazy from shop.e import N as last
def numbers(): return [shop.a.N, shop.b.N, third.N, d.N, last]
"""


def sent(value):
    return pickle.loads(by_value.dumps(value))


@pytest.mark.parametrize("used", ["", "shop.a", "shop.b", "third, d, last", "numbers()"])
def test_each_form_of_a_lazy_import_works_in_the_receiver_whichever_the_sender_has_used(used, tmp_path):
    with user_modules(tmp_path, **MODULES):
        numbers = variables_of(f"{IMPORTS}\n{used}")["numbers"]
        imported = set(sys.modules)
        data = by_value.dumps(numbers)
        assert not [name for name in sys.modules.keys() - imported if name.startswith("shop")]
    with user_modules(tmp_path, **MODULES):
        assert pickle.loads(data)() == [0, 1, 2, 3, 4]


def test_lazy_name_is_sent_with_its_current_value_once_its_module_has_been_imported(tmp_path):
    with user_modules(tmp_path, **MODULES):
        source = "lazy from shop.e import N\nimport shop.e\nshop.e.N = 9\ndef number(): return N"
        data = by_value.dumps(variables_of(source)["number"])
    assert pickle.loads(data)() == 9


def test_sentinel_keeps_its_identity_between_pickles_and_on_its_way_back():
    variables = variables_of("AUTO = sentinel('AUTO', repr='<auto>')\nOTHER = sentinel('AUTO')")
    auto, other = by_value.dumps(variables["AUTO"]), by_value.dumps(variables["OTHER"])
    with patch.dict(by_value._sentinels, clear=True):  # as in a worker
        received = pickle.loads(auto)
        assert received is pickle.loads(auto) is not variables["AUTO"] and received is not pickle.loads(other)
        assert (repr(received), received.__module__) == ("<auto>", "__main__")
        returned = by_value.dumps(received)
    assert pickle.loads(returned) is variables["AUTO"]


def test_private_sentinel_of_a_module_is_that_of_the_receivers_module(tmp_path):
    with user_modules(tmp_path, seats="_FREE = sentinel('FREE')"):
        data = by_value.dumps(variables_of("from seats import _FREE")["_FREE"])
    with user_modules(tmp_path, seats="_FREE = sentinel('FREE')"):
        assert pickle.loads(data) is sys.modules["seats"]._FREE


CACHED = """
import functools
@functools.lru_cache(maxsize=5, typed=True)
def fib(n: Undefined):
    "Adds."
    return n if n < 2 else fib(n - 1) + fib(n - 2)
fib.unit = "rabbits"
cube = functools.cache(functools.partial(pow, exp=3))
class Prices:
    @functools.cache
    def of(self, n): return n and self.of(n - 1) + 2
"""


def test_cached_function_arrives_with_its_settings_and_an_empty_cache():
    variables = variables_of(CACHED)
    variables["fib"](3)
    fib, cube, prices = sent([variables[name] for name in ("fib", "cube", "Prices")])
    assert fib.cache_info().currsize == 0 and fib.cache_parameters() == {"maxsize": 5, "typed": True}
    assert (fib.__name__, fib.__doc__, fib.unit) == ("fib", "Adds.", "rabbits")
    assert (fib(10), fib.cache_info().misses, cube(2), prices().of(3)) == (55, 11, 8, 6)


def test_cached_function_of_a_module_is_that_of_the_receivers_module(tmp_path):
    with user_modules(tmp_path, rabbits=CACHED):
        fib = variables_of("from rabbits import fib")["fib"]
        assert sent(fib) is fib


def test_alias_keeps_its_value_even_if_that_refers_back_to_it():
    tree = sent(variables_of("type Tree[T] = list[Tree] | int")["Tree"])
    assert tree.__name__ == "Tree" and tree.__value__ == list[tree] | int and tree[str].__origin__ is tree


def test_undefined_names_in_annotations_and_bounds_do_not_drag_in_other_variables():
    source = "class Box[T: Undefined, *Ts, **P]:\n def get(self, key: Missing, default: T = 7) -> Box: return default"
    variables = variables_of(source)
    variables["unrelated"] = threading.Lock()
    assert sent(variables["Box"])().get("key") == 7
    assert sent(variables["Box"].get)(None, "key") == 7


def test_annotated_function_of_a_module_that_is_sent_by_value_needs_no_import(tmp_path):
    with user_modules(tmp_path, local="def two() -> Undefined: return 2"):
        local = variables_of("import local")["local"]
        cloudpickle.register_pickle_by_value(local)
        try:
            data = by_value.dumps(local.two)
        finally:
            cloudpickle.unregister_pickle_by_value(local)
    assert pickle.loads(data)() == 2


def test_received_classes_and_functions_can_be_pickled_by_name_only_inside_the_block():
    sender, worker = ModuleType("__main__"), ModuleType("__main__")
    exec("class Pay: pass\ndef zero(): return 0", vars(sender))
    worker.zero = "the worker's own"
    with patch.dict(sys.modules, __main__=sender):
        data = by_value.dumps([sender.Pay, sender.zero])
    with patch.dict(sys.modules, __main__=worker):
        received = pickle.loads(data)
        with by_value.received_in_main():
            assert pickle.loads(pickle.dumps(received)) == received
    assert worker.zero == "the worker's own" and not hasattr(worker, "Pay")


def test_receiver_finds_only_the_variables_of_the_main_module_by_name_and_only_in_the_block():
    main = ModuleType("__main__")
    with patch.dict(sys.modules, __main__=main), patch.dict(by_value._received, clear=True):
        exec(f"{CACHED}\ndef old(): pass\nkept = [Prices(), fib, old]\ndel old", vars(main))
        data = by_value.dumps(main.kept)
        sys.modules["__main__"] = receiver = ModuleType("__main__")
        prices, fib, _ = pickle.loads(data)
        with by_value.received_in_main():
            assert (receiver.Prices, receiver.fib) == (type(prices), fib) and not hasattr(receiver, "old")
        assert not hasattr(receiver, "Prices")
