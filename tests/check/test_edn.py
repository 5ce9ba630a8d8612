"""Tests the EDN parser.

The cases follow the EDN specification (github.com/edn-format/edn), and add other syntax that Clojure prints.
"""

from decimal import Decimal
from fractions import Fraction
from math import inf
from typing import Any

import pytest

from groupkit.check.formats.edn import first_value, items


@pytest.mark.parametrize(("text", "values"), [
    ("nil,true ,, false", [None, True, False]),
    (r'"a\t\r\n\\\"\u0141" "; [" ' + '"a\nb"', ['a\t\r\n\\"Ł', "; [", "a\nb"]),
    (r'\c \newline \return \space \tab \u0141 \( \" \; \\ \,', list('c\n\r \tŁ(";\\,')),
    ("a/b / - +a .b a#:' <=>?$%&*!_ nan inf", ["a/b", "/", "-", "+a", ".b", "a#:'", "<=>?$%&*!_", "nan", "inf"]),
    (":a :a/b :nil :1", ["a", "a/b", "nil", "1"]),
    ("0 -0 +3 -3 12N", [0, 0, 3, -3, 12]),
    ("1.5 1e3 -1.5E-1 2M 0.10M", [1.5, 1000.0, -0.15, Decimal(2), Decimal("0.10")]),
    ("(1(2))[]{}#{}", [[1, [2]], [], {}, []]),
    ("{[1 2] 1 {:a [1]} 2 #{4 3} 3 nil 4}", [{(1, 2): 1, (("a", (1,)),): 2, (3, 4): 3, None: 4}]),
    ("#{10 :a 9} #{9 10 :a}", [[9, 10, "a"]] * 2),
    ('#my/tag? #other/tag{:a 1} #inst "2026-01-31T12:00:00Z" #uuid"0-1"', [{"a": 1}, "2026-01-31T12:00:00Z", "0-1"]),
    ("1;]\n2", [1, 2]),
    ("1 #_2 #_ [3] #_#_ 4 5 #_ #a/b 6 #a/b #_7 8 #_9", [1, 8]),
    (r'1/3 ##-Inf #object[A 0x1f "a"] #"\d"', [Fraction(1, 3), -inf, ["A", "0x1f", "a"], r"\d"]),
])  # fmt: skip
def test_edn_elements_are_parsed_into_python_values(text: str, values: list[Any]) -> None:
    assert repr(first_value(f"[{text}]")[0]) == repr(values)


@pytest.mark.parametrize(("text", "error"), [
    ("[1}", "} does not match"), ("]", "] has no matching opening"), ("{:a}", "a key without a value"),
    ("{:a 1 :a 2}", "'a' appears twice"), ("[#a/b]", "has no value"), ("#_", "a value is missing"),
    ('"a', "a quote is never closed"), (r'"\q"', "unknown escape"), ("\\ ", "cannot be read"),
    (r"\abc", "cannot be read"), ("#_" * 2000, "100 levels"), ("9" * 5000, "too many digits"),
], ids=lambda text: text[:20])  # fmt: skip
def test_edn_syntax_errors_report_their_line_number(text: str, error: str) -> None:
    with pytest.raises(ValueError, match=f"^line 2: .*{error}"):
        list(items(f"1\n{text}"))
