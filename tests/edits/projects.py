"""Generates a state machine or a protocol that is spread over several files, and a series of edits.

``Project.total`` computes the expected values by arithmetic, without importing any of the files.
"""

import random
from collections import Counter

COMMANDS = [(5, "BIG"), (7, "SMALL"), (11, "BIG"), (13, "SMALL")]
EDITS = ["comment", "comment", "fee", "bonus", "factor", "remove rule", "swap rules", "move", "move", "rename file"]
EDITS += ["data file", "data file", "rename constant", "rename constant"]
DATA_FILES = {  # the path of each file, and the expression that reads the tax from it
    "tax.txt": "int(pathlib.Path(__file__).with_name('tax.txt').read_text())",
    "data/tax.toml": "tomllib.loads((pathlib.Path(__file__).parent / 'data' / 'tax.toml').read_text())['tax']",
    "data/tax.json": "json.loads(pathlib.Path(f'{pathlib.Path(__file__).parent}/data/tax.json').read_text())",
}
PARTS = ["machine", "engine", "table", "rates", "limits", "registry", "plugins", "commands", "moved", "renamed"]
REGISTRIES = {  # the file, the statements that register a rule, and the expression that gives the rules in order
    "list": ("RULES = []\nrule = RULES.append", "@{rule}\ndef {name}(): return {digit}", "{rules}"),
    "dict": (
        "RULES = {}\ndef rule(function): return RULES.setdefault(function.__name__, function)",
        "@{rule}\ndef {name}(): return {digit}",
        "{rules}.values()",
    ),
    "lambdas": (
        "import collections\nRULES = collections.defaultdict(list)\ndef rule(function): RULES[0].append(function)",
        "{rule}(lambda: {digit})",
        "{rules}[0]",
    ),
    "closures": (
        "RULES = []\ndef rule(function): RULES.append(lambda: function())",
        "@{rule}\ndef {name}(): return {digit}",
        "{rules}",
    ),
    "subclasses": (
        "class rule: pass\nRULES = rule",
        "class {name}({rule}):\n    def digit(): return {digit}",
        "[kind.digit for kind in {rules}.__subclasses__()]",
    ),
}
DEFINITIONS = {
    "Size": "import enum\nclass Size(enum.Enum):\n    SMALL = 1\n    BIG = 2\n",
    "Add": "import dataclasses\n@dataclasses.dataclass(frozen=True)\nclass Add:\n    amount: int\n    size: object\n",
}


class Project:
    """The files of a shop. The seed decides their layout, the style of each import, and the edits."""

    def __init__(self, seed):
        self._seed, self._random = seed, random.Random(seed)
        choose = self._random.choice
        self.is_package = choose([True, False])
        self.is_node = choose([True, False, False])
        self._registry = choose([None, *REGISTRIES])
        self._circle = choose([None, "type checking", "in a function", "sibling"])
        # If the commands import the machine, an edit of a plug-in that only the package imports gets a warning instead.
        self._package_imports_plugins = self.is_package and self._circle in (None, "sibling") and choose([True, False])
        self._declares_commands = not self.is_node and choose([True, False])

        self._data_file = choose(list(DATA_FILES))

        self._fee, self._factor, self._tax = 1, 1, 0
        self._fee_name, self._has_discount = "FEE", True
        self._digits = {"first": 1, "second": 7} if self._registry else {}
        self._homes = {"Add": "commands", "Size": "commands", "Shop": "machine"}
        self._emptied_files = set()
        self._comments = Counter()

    def total(self, count):
        """Returns the total after the first ``count`` of the ``COMMANDS``."""
        bonus = int("0" + "".join(map(str, self._digits.values())))
        cost = self._fee + self._tax - 50 * self._has_discount
        prices = [amount * (100 if size == "BIG" else 1) - cost for amount, size in COMMANDS[:count]]
        return sum(self._factor * price + 10_000 * bonus for price in prices)

    def edit(self):
        """Makes one random edit, and returns its kind."""
        kind = self._random.choice(EDITS)
        if kind == "comment":
            self._comments[self._random.choice(sorted(self._texts()))] += 1
        elif kind == "fee":
            self._fee += 1
        elif kind == "data file":
            self._tax += 1000
        elif kind == "rename constant":  # The table follows one of the two renamings.
            self._fee_name, self._has_discount = f"NEW_{self._fee_name}", not self._has_discount
        elif kind == "factor":
            self._factor += 1
        elif kind == "bonus" and self._digits:
            self._digits["first"] += 1
        elif kind == "remove rule":
            self._digits.pop("second", None)
        elif kind == "swap rules":
            self._digits = dict(reversed(self._digits.items()))
        elif kind == "move":
            name = self._random.choice(["Add", "Size", "Shop"] if self.is_package else ["Add", "Size"])
            self._emptied_files.add(self._homes[name])
            self._homes[name] = "engine" if name == "Shop" else "moved"
        elif kind == "rename file":
            self._emptied_files.discard("commands")
            self._homes = {name: home.replace("commands", "renamed") for name, home in self._homes.items()}
        return kind

    def modules(self):
        """Returns the names of all modules that the project can have."""
        return ["shop", *map(self._module, PARTS)]

    def import_cell(self):
        if self.is_package:
            return "from shop import Add, Shop, Size"
        return "\n".join(f"from {self._module(home)} import {name}" for name, home in self._homes.items())

    def files(self):
        """Returns the text of each file by its path. The paths of Python files have no suffix."""
        prefix = "shop/" if self.is_package else "shop_"
        files = {prefix + part: text + "# a comment\n" * self._comments[part] for part, text in self._texts().items()}
        data = f"tax = {self._tax}" if self._data_file.endswith(".toml") else str(self._tax)
        return files | {"shop/" * self.is_package + self._data_file: data}

    def _module(self, part):
        return f"shop.{part}" if self.is_package else f"shop_{part}"

    def _import(self, importer, part, name):
        """Returns an import statement, and the expression for ``name`` after it."""
        module = self._module(part)
        style = random.Random(f"{self._seed} {importer} {name}").choice(["name", "name", "module", "dotted"])
        if style == "name":
            return f"from {module.removeprefix('shop') if self.is_package else module} import {name}\n", name
        if style == "module" and self.is_package:
            return f"from . import {part}\n", f"{part}.{name}"
        if self.is_package:  # The package is still being imported, so it has no attribute for the module yet.
            return f"import {module} as its_{part}\n", f"its_{part}.{name}"
        return f"import {module}\n", f"{module}.{name}"

    def _texts(self):
        texts = dict.fromkeys(self._emptied_files, "")
        texts |= {"limits": "MOST = 9\n", "rates": self._rates_text()}
        for name, definition in DEFINITIONS.items():
            home = self._homes[name]
            texts[home] = (texts.get(home) or self._circular_import()) + definition
        texts["table"] = self._table_text()
        texts[self._homes["Shop"]] = self._machine_text()
        if self._registry:
            texts["registry"], texts["plugins"] = REGISTRIES[self._registry][0] + "\n", self._plugins_text()
        if self.is_package:
            exports = [f"from .{home} import {name}\n" for name, home in self._homes.items()]
            random.Random(self._seed).shuffle(exports)
            has_plugins = self._registry and self._package_imports_plugins
            texts["__init__"] = "".join(exports) + ("from . import plugins\n" if has_plugins else "")
        return texts

    def _circular_import(self):
        machine = self._module(self._homes["Shop"])
        return {
            None: "",
            "type checking": f"import typing\nif typing.TYPE_CHECKING:\n    from {machine} import Shop\n",
            "in a function": f"def unused():\n    import {machine}\n",
            "sibling": "from . import limits\n" if self.is_package else "import shop_limits\n",
        }[self._circle]

    def _rates_text(self):
        """The discount applies only while its constant has the name ``DISCOUNT``."""
        return f"""{self._circular_import()}import json, pathlib, tomllib
{"DISCOUNT" if self._has_discount else "FORMER_DISCOUNT"} = 50
{self._fee_name} = {self._fee} + {DATA_FILES[self._data_file]} - globals().get("DISCOUNT", 0)
"""

    def _table_text(self):
        """The table keeps the classes and the fee that it has found when it was imported."""
        import_fee, fee = self._import("table", "rates", self._fee_name)
        import_add, add = self._import("table", self._homes["Add"], "Add")
        import_size, size = self._import("table", self._homes["Size"], "Size")
        return f"""{import_fee}{import_add}{import_size}
WEIGHTS, COST = {{{size}.BIG: 100}}, {fee}
PRICES = {{{add}: lambda command: command.amount * WEIGHTS.get(command.size, 1) - COST}}
"""

    def _plugins_text(self):
        statement, rule = self._import("plugins", "registry", "rule")
        _, form, _ = REGISTRIES[self._registry]
        rules = [form.format(rule=rule, name=name, digit=digit) for name, digit in self._digits.items()]
        return statement + "\n".join(rules) + "\n"

    def _machine_text(self):
        import_prices, prices = self._import("machine", "table", "PRICES")
        import_add, add = self._import("machine", self._homes["Add"], "Add")
        import_rules, rules = "", "[]"
        if self._registry:
            import_rules, variable = self._import("machine", "registry", "RULES")
            rules = REGISTRIES[self._registry][2].format(rules=variable)
            if not self._package_imports_plugins:
                import_rules += f"import {self._module('plugins')}\n"

        base, method, result = "StateMachine", "apply(self, command, ctx)", "return self.total"
        if self.is_node:
            base, method = "Node", "on_client_request(self, request, command)"
            result = "self.answer(request, self.total)"
        return f"""{import_rules}{import_prices}{import_add}from groupkit import {base}

class Shop({base}):
    {f"commands = {add}" if self._declares_commands else ""}
    def __init__(self):
        self.total = 0

    def {method}:
        if price := {prices}.get(type(command)):
            bonus = int("0" + "".join(str(rule()) for rule in {rules}))
            self.total += {self._factor} * price(command) + 10_000 * bonus
        {result}
"""
