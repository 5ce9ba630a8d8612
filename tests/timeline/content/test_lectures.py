"""Tests that the live heading stays true, and about the latest action, through many experiments on one cluster."""

import pytest

from groupkit import run
from tests.timeline.content.lecture_claims import LectureReader
from tests.timeline.content.lectures import Lecture

MARKS = [()] * 2 + [pytest.mark.further] * 8 + [pytest.mark.long] * 190
MARKS[116] = pytest.mark.further  # One handover starts three elections.


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=marks) for seed, marks in enumerate(MARKS)])
def test_every_live_heading_of_ten_experiments_is_true_and_about_the_latest_action(seed):
    async def main():
        lecture = Lecture(seed)
        await lecture.settle()
        for _ in range(10):
            pattern, incident = await lecture.experiment()
            print(lecture.start, incident["headline"])
            LectureReader(lecture, incident).read(incident["headline"], pattern)

    run(main)
