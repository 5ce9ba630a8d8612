"""Makes the change that each lesson invites, and checks that the reveal explains the new result.

The expected results follow from the protocols. For example, with a longer election jitter no vote is split.
"""

import re

import pytest

from groupkit_widgets.predict import START_AGAIN
from tests.helpers import virtual
from tests.notebooks.curious_reader import CuriousReader
from tests.notebooks.lesson_cells import REVEAL
from tests.notebooks.slow_reader import no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.student import says

CHANGES = [  # The lesson, the old and the new code, the next reveal's result, and a pattern for what it has measured.
    (1, "seed=98", "seed=1", "“a”", r"the timers were a 1\.27 s"),
    (2, '["pre_vote"]', '["pre_vote", "check_quorum"]', "“while the link is cut”", "a in term 2, e in term 3"),
    (2, '["pre_vote"]', "[]", "“never”", "no outage"),
    (3, 'milk, "weak"', 'milk, "strong"', "“all three”", "a 1, b 1 and c 1"),
    (4, "jitter = 0.02", "jitter = 3", "“it rises a little”", r"failed elections took 0\.0 s"),
    (5, "5.999", "5.91", "“some”", r"c won 1?\d of the 30 futures from 5\.91 s"),
    (5, "every=0.2", "every=0.1", "“fewer”", "20 writes .* and 40 with the crash"),
    (6, "silence = 1.5", "silence = 2.5", "none of the choices", r"(1\.01 s.*){3}"),
    (7, "sleep(2)", "sleep(0.1)", "“a does not respond”", "at a: no response; at b: 2"),
    (8, "weak, strong =", "cluster.heal()\nweak, strong =", "“old, then new”", "weak: old; strong: new"),
    (9, "R = W = 2\n\n\n", "R = W = 1\n\n\n", "“0”", r"c \(0, 0\)"),
    (10, '"1", "1 3"], leader', '"1 3", "1 3"], leader', "“a”, “d”, “e”", "b gets the votes of b c\n"),
    (11, "0.02, 0.04", "0.2, 0.2", "“none”", "Elections won: 0"),
    (11, "0.02, 0.04", "0.2, 0.4", "“one”", "Elections won: 1"),
    (12, 'retry = ("ann", 1)', 'retry = ("ann", 25)', "“25 and 25”", r"25 saved responses, and . has 5\."),
    (13, "sleep(0.1)", "sleep(0.7)", "“it is refused”", r"writes: \d from . \(term \d\)\."),
    (14, 'before = "abc"', 'before = "abcx"', "none of the choices", "all old and new majorities overlap"),
    (15, "disk=4", "disk=0.01", "“under 10 s”", r"or [5-9]\.\d s on average"),
    (16, "sleep(0.45)", "sleep(0.85)", "“commit”", "had decided commit"),
    (17, "clients, settled", "two_clients, settled", "“nothing”", "'holds'"),
]


@pytest.mark.slow
@pytest.mark.parametrize("number, old, new, result, measured", CHANGES, ids=[f"lesson_{one[0]:02}" for one in CHANGES])
@virtual
async def test_reveal_measures_and_explains_the_result_of_a_changed_experiment(
    number, old, new, result, measured, monkeypatch
):
    says(number, "**Change it:**")
    reader = CuriousReader(number, monkeypatch)
    changed = reader.edit(old, new)
    for position, source in enumerate(reader.sources):
        printed = await reader.run_cell(position)
        if position >= changed and REVEAL.search(source):
            break
    assert f"The result was {result}." in printed and START_AGAIN not in printed, printed
    assert re.search(measured, printed.partition("In this run:")[2]), printed
