"""Suggests a fix for an error in a user's code, such as a misspelt keyword or a forgotten ``await``.

The advice is shown in a note, so the exception's type and text do not change. Each *rule* covers one kind of mistake
for the whole API, and takes the correct names from signatures, annotations and docstrings. Rules read the message, the
source of the failed expression and the user's variables, but do not evaluate any part of that expression.

- ``failure.py``: finds the expression that failed. Start here.
- ``inference.py``: works out what an expression refers to, without evaluating it.
- ``syntax.py``: rules for missing or surplus parentheses, brackets and ``await``.
- ``calls.py``: rules for wrong arguments.
- ``attributes.py``: rules for attributes, columns and operations that an object does not have.
- ``names.py``: rules for failed imports and undefined names.
- ``wording.py``: finds similar names, and formats signatures and examples.
"""

from __future__ import annotations

import logging
from typing import Final

from groupkit.cluster.notebook.advice import attributes, calls, names, syntax
from groupkit.cluster.notebook.advice.failure import Failure
from groupkit.internal.bases import GroupkitError

# The first rule that returns a text is used, so the more specific rules come first.
RULES: Final = (
    names.failed_import,
    names.undefined_name,
    names.called_module,
    syntax.missing_await,
    syntax.missing_parentheses,
    syntax.surplus_await,
    syntax.surplus_parentheses,
    syntax.second_event_loop,
    calls.class_instead_of_instance,
    calls.wrong_arguments,
    calls.constructor_with_arguments,
    calls.shadowed_name,
    calls.number_as_peer,
    calls.call_instead_of_function,
    calls.wrong_request,
    attributes.read_only_attribute,
    attributes.unknown_column,
    attributes.unknown_attribute,
    attributes.unsupported_operation,
    calls.rejected_value,
)


def advice_for(error: BaseException) -> str:
    """Returns the text of a note that suggests a fix for ``error``, or "" if no rule applies."""
    if isinstance(error, GroupkitError) and error.__cause__ is not None:  # The cause is in a handler, for example.
        error = error.__cause__
    try:
        failure = Failure.of(error)
        if failure is None:
            return calls.wrong_method_signature(error)
        return next(filter(None, (rule(failure) for rule in RULES)), "")
    except Exception:  # A second traceback would distract from the user's own.
        logging.getLogger("groupkit").debug("the search for advice has failed", exc_info=True)
        return ""
