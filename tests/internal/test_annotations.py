"""Tests that signatures and annotations can be read for any callable, whatever names its annotations use.

The expected parameters come from ``inspect.signature`` on the same code without annotations.
"""

import inspect
import sys
from annotationlib import ForwardRef
from functools import partial

import pytest

from groupkit.internal.annotations import annotations_of, signature_of, value_of_alias, without_type_arguments
from tests.user_modules import user_modules, variables_of

CALLABLES = """
lazy import heavy
lazy from heavy import Row
import functools

def function(first{hint}, second: int = 2, *, third{hint} = 3): pass

@functools.wraps(function)
def wrapper(*arguments): pass

class Record:
    field: {annotation}
    count: int
    def __init__(self, first{hint}, second: int = 2): pass
    def __call__(self, third{hint}, second: int = 2): pass
    def method(self, fourth{hint}, second: int = 2): pass
    @classmethod
    def create(cls, fifth{hint}, second: int = 2): pass

type Alias = {annotation}
record = Record(1)
callables = [
    function, wrapper, functools.cache(function), functools.partial(function, 1), Record, record, record.method,
    Record.create, functools.partial(record.method, fourth=4),
]
"""


def parameters(signature):
    return [(parameter.name, parameter.kind, parameter.default) for parameter in signature.parameters.values()]


@pytest.mark.parametrize("annotation", ["Undefined", "list[Undefined] | None", "Row", "heavy.Row", "list[Row]"])
def test_undefined_or_lazy_name_in_an_annotation_hides_no_parameter_and_imports_nothing(annotation, tmp_path):
    with user_modules(tmp_path, heavy="class Row: pass"):
        annotated = variables_of(CALLABLES.format(hint=f": {annotation}", annotation=annotation))
        bare = variables_of(CALLABLES.format(hint="", annotation="int"))

        for function, expected in zip(annotated["callables"], bare["callables"], strict=True):
            assert parameters(signature_of(function)) == parameters(inspect.signature(expected))
            assert signature_of(function).parameters["second"].annotation is int
        assert list(signature_of(annotated["wrapper"], follow_wrapped=False).parameters) == ["arguments"]
        assert annotations_of(annotated["Record"])["count"] is int
        assert "ForwardRef" in repr(value_of_alias(annotated["Alias"]))
        assert "heavy" not in sys.modules


def test_lazy_name_in_an_annotation_is_the_real_class_once_its_module_has_been_imported(tmp_path):
    with user_modules(tmp_path, heavy="class Row: pass"):
        function = variables_of(CALLABLES.format(hint=": Row", annotation="Row"))["function"]
        assert type(annotations_of(function)["first"]) is ForwardRef
        row = variables_of("from heavy import Row")["Row"]
        assert annotations_of(function)["first"] is signature_of(function).parameters["first"].annotation is row


class Box[T]:
    pass


def test_type_arguments_are_removed_from_a_class_in_a_partial_and_in_nested_dicts():
    made = without_type_arguments(partial(Box[int], 1, size=2))
    assert (made.func, made.args, made.keywords) == (Box, (1,), {"size": 2})
    assert without_type_arguments({"east": frozendict(a=Box[int], b=Box)}) == {"east": {"a": Box, "b": Box}}


@pytest.mark.parametrize("value", [Box, partial(Box), {"a": Box}, int | str, 3, None])
def test_value_without_type_arguments_is_returned_itself(value):
    assert without_type_arguments(value) is value
