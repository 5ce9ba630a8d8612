"""``Failure``: an exception, together with the expression in the user's code that raised it."""

from __future__ import annotations

import ast
import linecache
import traceback
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from groupkit.cluster.handle_access import BaseNetwork, run_of
from groupkit.cluster.notebook.advice.inference import Inferred, infer
from groupkit.internal.given_advice import Advice, advice_in
from groupkit.runtime.notebook.tracebacks import entries_of, users_innermost

if TYPE_CHECKING:
    from groupkit.cluster.network import Network


@dataclass(frozen=True)
class Failure:
    """``node`` is the innermost expression or statement of the user that was running when ``error`` was raised."""

    error: BaseException
    node: ast.AST
    module: ast.Module  # the cell or the file that contains ``node``
    variables: dict[str, Any]  # those that ``node`` can see
    callee_variables: list[Any]  # the values in the library frames that ``node`` called, outermost first

    @classmethod
    def of(cls, error: BaseException) -> Failure | None:
        """Returns None if the traceback has no frame of the user, or if the source of that frame is not available."""
        entry = users_innermost(error.__traceback__)
        if entry is None:
            return None
        [position] = traceback.extract_tb(entry, limit=1)
        module = ast.parse("".join(linecache.getlines(position.filename)))
        node = _node_at(module, position)
        if node is None:
            return None
        variables = {**entry.tb_frame.f_globals, **entry.tb_frame.f_locals}
        in_callees = [value for callee in entries_of(entry.tb_next) for value in callee.tb_frame.f_locals.values()]
        return cls(error, node, module, variables, in_callees)

    @property
    def message(self) -> str:
        """The text of the exception."""
        return str(self.error)

    def already_gives(self, advice: Advice) -> bool:
        """Whether the code that raised the error has put this kind of advice into its message."""
        return advice in advice_in(self.error)

    def infer(self, node: ast.AST) -> Inferred:
        """Returns what is known about the value of ``node``."""
        subject = infer(node, self.variables)
        if isinstance(node, ast.Name) and not subject.is_own:
            return replace(subject, is_own=self._holds_own_result(node.id, subject.kind))
        return subject

    def _holds_own_result(self, name: str, kind: type) -> bool:
        """Whether the cell assigns a result of groupkit to the variable, as in ``ax = timeline.plot()``."""
        for statement in self.module.body:
            match statement:
                case ast.Assign([ast.Name(target)], value) if target == name:
                    assigned = infer(value, self.variables)
                    if assigned.is_own and assigned.kind is kind:
                        return True
        return False

    def operands(self) -> list[ast.expr]:
        """Returns the expressions whose values the failed operation has used."""
        match self.node:
            case ast.Call(_, arguments, keywords):
                values = [*arguments, *(keyword.value for keyword in keywords)]
                return [item for value in values for item in getattr(value, "elts", [value])]
            case ast.With(items) | ast.AsyncWith(items):
                return [item.context_expr for item in items]
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                return [loop.iter for loop in self.node.generators]
            case ast.JoinedStr(parts):
                return [part.value for part in parts if isinstance(part, ast.FormattedValue)]
        return [child for child in ast.iter_child_nodes(self.node) if isinstance(child, ast.expr)]

    def networks(self) -> dict[str, Network]:
        """Returns the variables that hold a network or a cluster, starting with those in the failed expression."""
        used = [node.id for node in ast.walk(self.node) if isinstance(node, ast.Name)]
        names = [name for name in [*used, *self.variables] if not name.startswith("_")]
        return {name: self.variables[name] for name in names if issubclass(type(self.variables.get(name)), BaseNetwork)}

    def machines(self) -> list[Inferred]:
        """Returns the state machine classes of the ``networks``."""
        machines = [Inferred.of(getattr(network, "machine", None)) for network in self.networks().values()]
        return [machine for machine in machines if machine.is_class]


def peer_names(network: Network) -> list[str]:
    """Returns the sorted names of the peers."""
    return sorted(map(str, run_of(network).world.processes))


def _node_at(module: ast.Module, position: traceback.FrameSummary) -> ast.AST | None:
    """Returns the smallest expression or statement that covers ``position``."""
    if position.colno is None:
        return None
    start, end = (position.lineno, position.colno), (position.end_lineno, position.end_colno)
    smallest = None
    for node in ast.walk(module):  # Parents come first.
        if not isinstance(node, ast.expr | ast.stmt):
            continue
        if (node.lineno, node.col_offset) <= start and end <= (node.end_lineno, node.end_col_offset):
            smallest = node
    return smallest
