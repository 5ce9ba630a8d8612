"""Parses JSON objects, which are Jepsen events or the rows of a table. They follow one another, or are in lists."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from typing import Any, Final

from groupkit.check.formats.edn import as_dict
from groupkit.check.formats.text import TOO_DEEP, TOO_LONG

NEXT_TOKEN: Final = re.compile(r"[^\s,]")


def items(text: str, parse_float: Callable[[str], Any] = float) -> Iterator[tuple[int, Any]]:
    """Yields (line number, value) for each value in the text.

    A top-level list is parsed one item at a time, so that an invalid item is rejected without parsing the rest.
    """
    decoder = json.JSONDecoder(object_pairs_hook=as_dict, parse_float=parse_float)
    position, counted, line, in_list = 0, 0, 1, False
    while match := NEXT_TOKEN.search(text, position):
        line += text.count("\n", counted, match.start())
        counted = match.start()
        if match[0] == ("]" if in_list else "["):
            position, in_list = match.end(), not in_list
            continue
        try:
            value, position = decoder.raw_decode(text, match.start())
        except json.JSONDecodeError as error:
            raise ValueError(f"line {error.lineno}: {error.msg}; is the file complete?") from None
        except RecursionError:
            raise ValueError(f"line {line}: {TOO_DEEP}") from None
        except ValueError as error:
            raise ValueError(f"line {line}: {TOO_LONG if 'int_max_str_digits' in str(error) else error}") from None
        yield line, value
    if in_list:
        line += text.count("\n", counted)
        raise ValueError(f"line {line}: [ is never closed; is the file complete?")
