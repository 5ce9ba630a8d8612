"""Says which of the user's files a notebook's reload has imported again, and what it has had to leave out."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from groupkit.cluster.notebook.reruns import classes_of_peers
from groupkit.cluster.notebook.user_files import is_edited, is_missing, user_imports
from groupkit.internal.wording import listed
from groupkit.nodes.node import Node
from groupkit.plain.class_versions import names_in_main, newer_version

if TYPE_CHECKING:
    from groupkit.cluster.notebook.reimport.steps import Reimport
    from groupkit.cluster.run import Run

NO_EDITS: Final = "No edited Python file was found."


def describe_imported_files(reimport: Reimport) -> list[str]:
    """Returns a list with a sentence about what ``reimport`` has changed, or an empty list."""
    variables = [f"`{name}`" for name in reimport.variables]
    if reimport.modules and variables:
        return [f"Imported {_file_names(reimport.modules)} again, and updated {listed(variables)} in this notebook."]
    if reimport.modules:
        return [f"Imported {_file_names(reimport.modules)} again."]
    return [f"Updated {listed(variables)} in this notebook."] if variables else []


def describe_skipped_files(run: Run, reimport: Reimport) -> list[str]:
    """Returns a sentence for each reason why the reloaded ``run`` may not have the code that is in the user's files."""
    sentences = []
    followed = () if run.files is None else run.files.imports
    if missing := list(filter(is_missing, followed)):
        cause = _about(missing, "is missing", "are missing")
        sentences.append(f"{cause}, so the earlier code still runs, and the values may be wrong: restart the kernel.")
    if reimport.stale_registries:
        cause = _about(reimport.stale_registries, "still holds", "still hold")
        sentences.append(f"{cause} earlier code of other files, so the values may be wrong: restart the kernel.")

    # ``%autoreload`` can put a file's new code into its functions without importing the file.
    edited = [name for name, latest in user_imports().items() if is_edited(name) and not latest.is_patched()]
    if edited and run.classes is not None:  # Otherwise, the cluster runs none of the user's code.
        sentences.append(_describe_edited_files(run, edited))
    return sentences


def _describe_edited_files(run: Run, modules: list[str]) -> str:
    kinds = classes_of_peers(run)
    subject = "the protocol" if issubclass(kinds[0], Node) else "the machine"
    them = "it" if len(modules) == 1 else "them"
    start = _about(modules, "has changed, but was", "have changed, but were")
    if any(map(names_in_main, kinds)):
        return (
            f"{start} not imported again, because a cell defines {subject}. "
            f"If that cell uses {them}, the values may be wrong: restart the kernel."
        )
    return f"{start} not imported again, because no import statement of {subject} names {them}."


def describe_removed_classes(command_classes: Iterable[type]) -> list[str]:
    """Returns a sentence for each of these classes of recorded commands that its file no longer defines."""
    imports, sentences = user_imports(), []
    for kind in command_classes:
        home = imports.get(kind.__module__)
        if home is not None and kind.__qualname__ in home.removed_classes and newer_version(kind) is None:
            sentences.append(
                f"{home.file_name} no longer defines `{kind.__qualname__}`, which recorded commands use, so the values "
                "may be wrong: define a class of that name, and reload again."
            )
    return list(dict.fromkeys(sentences))


def _file_names(modules: list[str]) -> str:
    imports = user_imports()
    return listed(imports[name].file_name for name in modules)


def _about(modules: list[str], singular: str, plural: str) -> str:
    return f"{_file_names(modules)} {singular if len(modules) == 1 else plural}"
