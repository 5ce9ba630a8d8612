"""The table of spellings. Each row has a construct in its older and in its newer form.

A form fills some gaps of the program in ``program.py``. To support a new version of Python, add a row for each new
construct that can appear in a state machine, a protocol, a command or an invariant.
"""

from typing import NamedTuple


class Row(NamedTuple):
    older: dict[str, str]
    newer: dict[str, str]
    # What each feature gives in both forms, where that differs from ``program.FEATURES``: a value, or the name of an
    # error. If this is not empty, only these features are run.
    refusals: dict[str, object] = {}


def both(shared, older, newer, refusals={}):  # noqa: B006
    return Row({**shared, **older}, {**shared, **newer}, refusals)


def lazily(statement, refusals={}, **gaps):  # noqa: B006
    lazy_statement = "\n".join(f"lazy {line}" for line in statement.splitlines())
    return both(gaps, {"definitions": statement}, {"definitions": lazy_statement}, refusals)


FOR_TYPE_CHECKERS = "from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    from groupkit import Context"
TYPING = "from typing import Annotated, ClassVar, Generic, TypeVar\nfrom decimal import Decimal\n"
MUTATES_SHARED_LIST = {"explore": "CannotSearch", "deep storm": (False, False)}
CANNOT_FAIL = {"explore": ["gave up", "broken"]}

ROWS = {
    "all constructs together": both(
        {"free": "FREE", "two": "two()", "arguments": "[int]", "price_hint": "Money"},
        {
            "definitions": f"{FOR_TYPE_CHECKERS}\n{TYPING}from rules import two\nFREE = object()\nT = TypeVar('T')\n"
            "Money = Decimal",
            "hint": ": 'Context'",
            "bases": "Generic[T]",
        },
        {
            "definitions": f"{FOR_TYPE_CHECKERS}\nlazy from rules import two\nlazy import unused\n"
            "FREE = sentinel('FREE')\ntype Money = Decimal\ntype Command = Pay[int] | Reset",
            "hint": ": Context | unused.Row",
            "generic": "[T]",
            "commands": "Command",
            "tags": "frozendict(vip=1)",
            "tags_hint": "frozendict[str, int]",
        },
    ),
    "a name for type checkers": both(
        {"definitions": FOR_TYPE_CHECKERS}, {"hint": ": 'Context'"}, {"hint": ": Context"}
    ),
    "frozendict": Row({}, {"tags": "frozendict(vip=1)", "tags_hint": "frozendict[str, int]"}),
    "lazy import": lazily("import rules", two="rules.TWO"),
    "sentinel": both({"free": "FREE"}, {"definitions": "FREE = object()"}, {"definitions": "FREE = sentinel('FREE')"}),
    "generic classes": both(
        {"arguments": "[int]", "commands": "Pay[int] | Reset"},
        {"definitions": f"{TYPING}T = TypeVar('T', bound='Undefined')", "bases": "Generic[T]"},
        {"generic": "[T: Undefined]"},
    ),
    "type alias": both(
        {"price_hint": "Money", "tags_hint": "Table[int]", "hint": ": Money"},
        {"definitions": f"{TYPING}T = TypeVar('T')\nMoney = Annotated[Decimal, 'EUR']\nTable = dict[str, T]"},
        {
            "definitions": f"{TYPING}type Money = Annotated[Decimal, 'EUR']\ntype Table[T] = dict[str, T]\n"
            "type Command = Pay | Reset",
            "commands": "Command",
        },
    ),
    "an imported name in annotations": both(
        {"definitions": f"from groupkit import Context\n{TYPING}", "more_fields": "LIMIT: ClassVar[int] = 1"},
        {"hint": ": 'Context'"},
        {"hint": ": Context"},
    ),
    "a name from a later cell": Row({"hint": ": 'Voter | None'"}, {"hint": ": Voter | None"}),
    "a record that refers to itself": Row(
        {"more_fields": "refund: 'Pay | None' = None"}, {"more_fields": "refund: Pay | None = None"}
    ),
    "a private sentinel": both(
        {"free": "_FREE"}, {"definitions": "_FREE = object()"}, {"definitions": "_FREE = sentinel('FREE')"}
    ),
    "a lazily imported function": lazily("from rules import two", two="two()"),
    "lazily imported submodules": lazily("import shop.fees\nimport shop.taxes", two="(shop.fees.ONE + shop.taxes.ONE)"),
    "an import that is never needed": Row(
        {"effect": "if not self: from unused import dump; dump(self)", "hint": ": 'Row'"},
        {
            "definitions": "lazy import unused\nlazy from unused import Row, dump",
            "effect": "if not self: dump(unused.Row)",
            "hint": ": Row",
        },
    ),
    "a table of functions": both(
        {"two": "TABLE['two']()"},
        {"definitions": "import rules\nTABLE = dict(two=rules.two)"},
        {"definitions": "import rules\nTABLE = frozendict(two=rules.two)"},
    ),
    "shared state behind an import": lazily("import rules", MUTATES_SHARED_LIST, effect="rules.SEEN.append(1)"),
    "shared state behind a table": both(
        {"effect": "TABLE['seen'].append(1)"},
        {"definitions": "TABLE = dict(seen=[])"},
        {"definitions": "TABLE = frozendict(seen=[])"},
        MUTATES_SHARED_LIST,
    ),
    "a shared list in a class body": Row(
        {"class_body": "seen = dict(ann=[])", "effect": "self.seen['ann'].append(1)"},
        {"class_body": "seen = frozendict(ann=[])", "effect": "self.seen['ann'].append(1)"},
        {"cluster": "TypeError", "explore": "TypeError"},
    ),
    "a forgotten return behind an import": lazily(
        "from rules import is_small as fits", CANNOT_FAIL, check="for node in nodes: fits(node)"
    ),
    "a forgotten return beside an annotation": Row(
        {"check": "def fits(node): return node.total < 9\n    for node in nodes: fits(node)"},
        {"check": "def fits(node: Gossip) -> bool: return node.total < 9\n    for node in nodes: fits(node)"},
        CANNOT_FAIL,
    ),
    "a marker in a command": both(
        {"tags": "{'vip': 1, 'mode': AUTO}"},
        {"definitions": "AUTO = object()"},
        {"definitions": "AUTO = sentinel('AUTO')"},
        {"cluster": "TypeError"},
    ),
}
