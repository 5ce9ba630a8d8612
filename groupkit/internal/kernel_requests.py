"""Reads the request that a Jupyter kernel is handling, to tell a batch run from interactive use.

In a *batch run*, a tool such as nbconvert, Quarto or Jupyter Book executes a notebook.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def current_request(shell: Any) -> dict[str, Any]:
    """Returns the content of the message that ``shell`` is handling, or an empty dict outside a kernel."""
    message = getattr(shell, "get_parent", dict[str, Any])() or {}
    return message.get("content") or {}


def request_id(shell: Any) -> str:
    """Returns the id of the message that ``shell`` is handling, which is different for each execution of a cell."""
    message = getattr(shell, "get_parent", dict[str, Any])() or {}
    return str((message.get("header") or {}).get("msg_id", ""))


def is_batch_run(request: Mapping[str, Any]) -> bool:
    """Whether a tool sent this request. Unlike a person, a tool cannot answer ``input()``, and says so."""
    return request.get("allow_stdin") is False
