"""Answers that the checks of lesson 7 must accept. ``test_checks.py`` describes the tables."""

CONFIRMED = """        if version in self.waiting:
            request, result = self.waiting.pop(version)
            self.answer(request, result)"""
ALL_UP_TO_IT = """        for older in [one for one in self.waiting if one <= version]:
            self.answer(*self.waiting.pop(older))"""
STYLES = [
    (0, CONFIRMED, ALL_UP_TO_IT),
    (0, "self.waiting.pop(version)", "self.waiting[version]"),
    (0, "return self.answer(request, result)", "return super().replicate(request, result)"),
]
SURVIVORS = {0: {}}
