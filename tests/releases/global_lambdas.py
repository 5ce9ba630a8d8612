"""A user's files with global lambdas, which can run as a script or be imported."""

import sys
from contextlib import contextmanager
from types import ModuleType
from unittest.mock import patch

from groupkit.plain.states import States
from tests.user_modules import user_modules

RATES = "interest = lambda: 3"
BANK = """
import rates
opening, limit = lambda: 100, lambda: 500
class Bank:
    fee = lambda: 1
    def __init__(self):
        self.rules = [opening, limit, rates.interest, Bank.fee]
"""
RESULTS = [100, 500, 3, 1]  # of the rules
WAYS = ["script", "imported"]


@contextmanager
def bank_and_states(folder, way):
    """Yields a new bank, and the ``States`` that writes and reads its snapshots."""
    module = ModuleType("__main__" if way == "script" else "bank")
    module.__file__ = str(folder / "bank.py")
    with user_modules(folder, rates=RATES, bank=BANK), patch.dict(sys.modules, {module.__name__: module}):
        exec(compile(BANK, module.__file__, "exec"), vars(module))
        bank = module.Bank()
        yield bank, States(bank, vars(bank))
