"""Answers that the checks of lesson 12 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (0, "self.sold == 30", "not self.sold < 30"),
    (1, "Office.apply(self, order, ctx)", "super().apply(order, ctx)"),
    (1, "self.answers", "self.seats"),
    (1, "if order not in self.answers:", "order = repr(order)\n        if order not in self.answers:"),
    (1, "if order not in self.answers:", 'if self.answers.get(order, "sold out") == "sold out":'),
    (2, "self.sold, self.answers = data", "self.sold, self.answers = min(30, len(data[1])), dict(data[1])"),
    (2, "self.sold, self.answers = data", "self.sold = data[0]\n        self.answers.update(data[1])"),
]
SURVIVORS = {0: {"self.sold == 30 -> self.sold >= 30": "it never sells more than 30"}, 1: {}}
