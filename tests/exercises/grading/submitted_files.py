"""The source of a submission, and a function that builds a submitted notebook."""

from __future__ import annotations

import json

CODE = """from __future__ import annotations
from groupkit import exercises

class Mine(exercises.vote.Start):
    '''Müller'''
    def grants_vote(self, candidate: Unknown, term, last_index, last_term):
        return True
"""


def notebook(*cells: str) -> str:
    made = [{"cell_type": "code", "source": cell.splitlines(keepends=True)} for cell in cells]
    return json.dumps({"cells": [{"cell_type": "markdown", "source": "class No:"}, *made], "nbformat": 4})
