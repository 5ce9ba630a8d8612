"""Creates a user's modules for tests of lazy imports."""

import importlib
import sys
from contextlib import contextmanager
from textwrap import dedent
from unittest.mock import patch


@contextmanager
def user_modules(folder, **sources):
    """Makes these modules importable, and forgets them afterwards. ``shop__fees`` stands for ``shop/fees.py``."""
    for name, source in sources.items():
        *packages, file = name.split("__", 1)
        path = folder.joinpath(*packages, f"{file}.py")
        path.parent.mkdir(exist_ok=True)
        path.write_text(dedent(source), encoding="utf-8")
    importlib.invalidate_caches()
    roots = {name.partition("__")[0] for name in sources}
    try:
        with patch.object(sys, "path", [str(folder), *sys.path]):
            yield
    finally:
        for name in [name for name in sys.modules if name.partition(".")[0] in roots]:
            del sys.modules[name]


def variables_of(source, module="__main__"):
    """Runs ``source`` as a module's top-level code, and returns its variables."""
    variables = {"__name__": module}
    exec(compile(dedent(source), "<cell>", "exec", dont_inherit=True), variables)
    return variables
