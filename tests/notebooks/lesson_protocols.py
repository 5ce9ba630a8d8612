"""Loads the set-up, classes and functions of a lesson without running its other statements."""

import ast
import re
from pathlib import Path

import nbformat

NOTEBOOKS = Path(__file__).parents[2] / "notebooks"
SOLUTION = re.compile(r">A solution</summary>.*?```python\n(.*?)```", re.DOTALL)
DEFINITIONS = ast.Import | ast.ImportFrom | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef


class Lesson:
    """The imports, classes and functions of a lesson, and the source code of its solutions."""

    def __init__(self, name: str):
        cells = nbformat.read(NOTEBOOKS / f"{name}.ipynb", as_version=4).cells
        self.solutions = SOLUTION.findall("\n".join(cell.source for cell in cells if cell.cell_type == "markdown"))
        self.names: dict[str, object] = {}
        flags = ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
        for cell in cells:
            if cell.cell_type == "code":
                tree = compile(cell.source, name, "exec", flags=flags)
                if "setup" not in cell.metadata.get("tags", ()):
                    tree.body = [statement for statement in tree.body if isinstance(statement, DEFINITIONS)]
                exec(compile(tree, name, "exec"), self.names)

    def solved(self, gap: str, solution: str) -> type:
        """Returns a subclass of the class named ``gap``, with the methods in ``solution``."""
        exec(f"class Solved({gap}):\n{solution}", self.names)
        return self.names["Solved"]
