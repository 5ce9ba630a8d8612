"""``reload_files``, and the sentences that say what it or ``Cluster.reload`` has imported again."""

from __future__ import annotations

from contextlib import ExitStack
from typing import Final

from groupkit.edits.reimport.steps import Reimport, import_again
from groupkit.edits.user_files import user_imports
from groupkit.internal.interruptible import interruptible
from groupkit.internal.notes import hint
from groupkit.internal.wording import listed
from groupkit.runtime.event_loop.defaults import is_interactive
from groupkit.runtime.notebook.interrupts import jupyter_shell

NO_EDITS: Final = "No edited file was found. A data file is noticed only if a module's code names it."
MAX_NAMED_VARIABLES: Final = 10


def reload_files() -> None:
    """Import your edited files again, and update what the notebook has imported from them.

    Call this after you have saved a file, and before you run ``storm``, ``explore`` or ``sweep``, or create a new
    cluster. A note says which files have run. A live cluster that uses one of them stops until you call its
    ``reload``, which also imports the files itself.

    If a file raises an exception, or you interrupt the call, the modules and the notebook's variables stay as they
    were. A class that a cell has derived from a class in one of these files keeps its earlier base class, so rerun that
    cell.

    Raises
    ------
    RuntimeError
        If you call this outside a Jupyter notebook, or inside ``groupkit.run`` or an experiment.
    ValueError
        If a file that holds functions or classes of other files would keep their earlier versions.

    See Also
    --------
    Cluster.reload : Its notes list the rules for which files run again, and their limits.

    Examples
    --------
    After you have edited ``bank.py``, or a data file that it reads, this cell tests the saved version::

        from groupkit import reload_files, storm
        from bank import Bank, transfers

        reload_files()
        storm(1, machine=Bank, commands=transfers)
    """
    if not is_interactive():
        raise RuntimeError(
            "reload_files() works only in the cells of a Jupyter notebook, because it cannot update the names that a "
            "script has imported: run the script again, or call importlib.reload(module)"
        )
    try:
        with interruptible(), ExitStack() as undo:
            reimport = import_again((), jupyter_shell(), undo)
            undo.pop_all()
    except Exception as error:
        error.add_note("reload_files() has failed, so the modules and the notebook's variables are unchanged.")
        raise
    hint("\n".join(describe_imports(reimport)) or NO_EDITS)


def describe_imports(reimport: Reimport) -> list[str]:
    """Returns sentences about what ``reimport`` has changed."""
    imports, sentences = user_imports(), []
    files = listed(imports[name].files.name for name in reimport.modules) if reimport.modules else ""
    if files and reimport.updated:
        sentences.append(f"Imported {files} again, and updated {_variables(reimport.updated)} in this notebook.")
    elif files:
        sentences.append(f"Imported {files} again.")
    elif reimport.updated:
        sentences.append(f"Updated {_variables(reimport.updated)} in this notebook.")
    if reimport.removed:
        sentences.append(f"Removed {_variables(reimport.removed)}, which your files no longer define.")
    return sentences


def _variables(names: list[str]) -> str:
    shown = [f"`{name}`" for name in names]
    if len(shown) > MAX_NAMED_VARIABLES:
        shown[MAX_NAMED_VARIABLES:] = [f"{len(shown) - MAX_NAMED_VARIABLES} more"]
    return listed(shown)
