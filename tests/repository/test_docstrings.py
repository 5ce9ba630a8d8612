"""Every public name has a docstring and an example. ``test_examples.py`` runs the examples."""

import doctest
import importlib
import inspect

import pytest

import groupkit
import groupkit_widgets

pytestmark = pytest.mark.further

# Names without an example of their own, and the name whose example shows how to get or use them.
SHOWN_AT = {
    "Bond": "Bonds",
    "ConsensusConfig": "Cluster",
    "Context": "StateMachine",
    "CursorWatcher": "When",
    "Exploration": "explore",
    "GroupId": "Group",
    "Hunt": "hunt",
    "Peer": "Cluster",
    "PeerId": "Bonds",
    "QueryResult": "Group",
    "Rules": "storm",
    "Storm": "storm",
    "Violation": "Cluster",
}
ONLY_IN_NOTEBOOKS = {"reload_files"}  # A ``>>>`` example must also run in a script, so these show theirs as plain code.


def examples(name: str) -> list[doctest.Example]:
    return doctest.DocTestParser().get_examples(inspect.getdoc(getattr(groupkit, name)) or "")


def is_error(name: str) -> bool:
    """Return whether this is an exception or warning class. These need no example, as users do not create them."""
    thing = getattr(groupkit, name)
    return inspect.isclass(thing) and issubclass(thing, Exception)


@pytest.mark.habit
def test_public_name_without_a_docstring_example_is_covered_by_the_example_of_another_name():
    without = {name for name in groupkit.__all__ if not examples(name) and not is_error(name)}
    assert without <= {*SHOWN_AT, *ONLY_IN_NOTEBOOKS}
    assert all(examples(name) for name in SHOWN_AT.values())


def undocumented(module) -> list[str]:
    found = []
    for name in module.__all__:
        thing = getattr(module, name)
        if not (inspect.isclass(thing) or inspect.isroutine(thing)):
            continue
        # A dataclass without a docstring gets its signature as ``__doc__``.
        text = vars(thing).get("__doc__") if inspect.isclass(thing) else thing.__doc__
        if not text or text.startswith(f"{name}("):
            found.append(name)
    return found


@pytest.mark.habit
@pytest.mark.parametrize("module", [groupkit, groupkit_widgets], ids=lambda module: module.__name__)
def test_every_public_function_and_class_has_a_docstring(module):
    assert not undocumented(module)


@pytest.mark.habit
@pytest.mark.parametrize("module", [groupkit, groupkit_widgets], ids=lambda module: module.__name__)
def test_both_packages_have_a_module_docstring(module):
    assert module.__doc__


@pytest.mark.habit
@pytest.mark.parametrize("name", ["check", "papers", "plot", "schedules"])
def test_public_submodule_is_the_same_object_as_an_attribute_and_when_imported(name):
    module = importlib.import_module(f"groupkit.{name}")
    assert module is getattr(groupkit, name), "both ways to import it give the same module"
