"""Checks that every text file is opened with an explicit encoding, because the default is not UTF-8 on Windows.

Ruff's rule for this misses ``path.read_text()`` wherever it cannot infer that ``path`` is a ``Path``.
"""

import ast
import json
import re

import pytest

from groupkit.exercises.grading.file_formats import without_magics
from tests.repository import tree

pytestmark = pytest.mark.habit

# For each function: the position of its mode argument, the default mode, and the position of its encoding argument.
FUNCTIONS = {
    **dict.fromkeys(["open", "io.open", "os.fdopen"], (1, "r", 3)),
    **dict.fromkeys(["gzip.open", "bz2.open", "lzma.open"], (1, "rb", 3)),
    **dict.fromkeys(["TemporaryFile", "NamedTemporaryFile"], (0, "wb", 2)),
    **dict.fromkeys(["write_text", "TextIOWrapper"], (None, "t", 1)),
    "read_text": (None, "t", 0),
    "FileHandler": (None, "t", 2),
}
CALL = re.compile("|".join({name.rpartition(".")[2] + r"\(" for name in FUNCTIONS}))
PATH_OPEN = (0, "r", 2)
NO_FILES = {"self.open", "command.open", "value.open"}  # groupkit.plain.Packed


def argument(call: ast.Call, name: str, place: int | None) -> ast.expr | None:
    if place is not None and place < len(call.args):
        return call.args[place]
    return next((keyword.value for keyword in call.keywords if keyword.arg == name), None)


def lacks_encoding(call: ast.Call) -> bool:
    name = ast.unparse(call.func)
    last = name.rpartition(".")[2]
    known = FUNCTIONS.get(name) or (PATH_OPEN if last == "open" else FUNCTIONS.get(last))
    if not known or argument(call, "encoding", known[2]):
        return False
    if name in NO_FILES:
        return False
    mode = argument(call, "mode", known[0]) or ast.Constant(known[1])
    if not isinstance(mode, ast.Constant):
        return known is not PATH_OPEN  # archives and browsers have an `open`, too
    return set(str(mode.value)) <= set("rwxat+")


def calls_without_encoding(code: str) -> list[ast.Call]:
    lines = {number for number, line in enumerate(code.split("\n"), start=1) if CALL.search(line)}
    if not lines:  # Most files need no parsing.
        return []
    calls = [node for node in ast.walk(ast.parse(code)) if isinstance(node, ast.Call)]
    return [call for call in calls if call.func.end_lineno in lines and lacks_encoding(call)]


def test_no_text_file_is_opened_without_an_encoding():
    found = []
    for path in tree.sources(".", suffixes=(".py", ".ipynb")):
        code = path.read_text(encoding="utf-8")
        if path.suffix == ".ipynb":
            cells = [cell for cell in json.loads(code)["cells"] if cell["cell_type"] == "code"]
            code = "\n".join(without_magics("".join(cell["source"])) for cell in cells)
        found += [f"{tree.name_of(path)}:{call.lineno}" for call in calls_without_encoding(code)]
    assert not found, 'add encoding="utf-8" in\n' + "\n".join(found)


@pytest.mark.parametrize(
    "wrong, right",
    [
        ("open(os.devnull, 'w')", "open(os.devnull, 'w', encoding='utf-8')"),
        ("open(name)", "open(name, mode='rb')"),
        ("(folder / name).read_text()", "(folder / name).read_text('utf-8')"),
        ("path.write_text(text)", "path.write_bytes(data)"),
        ("path.open('a')", "archive.open(member)"),
        ("gzip.open(name, 'rt')", "gzip.open(name)"),
        ("tempfile.TemporaryFile('w')", "tempfile.TemporaryFile()"),
    ],
)
def test_encoding_check_flags_only_text_mode_calls_without_an_encoding(wrong, right):
    assert calls_without_encoding(wrong) and not calls_without_encoding(right)
