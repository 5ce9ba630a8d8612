"""Answers that the checks of lesson 9 must accept. ``test_checks.py`` describes the tables."""

PUT = 'self.send(self.peers, "put", key=self.key, copy=copy)'
ONLY_IF_NEEDED = f"""if len(set(self.got.values())) == 1:
            return self.answer(self.request, self.result)
        {PUT}"""
STYLES = [
    (0, PUT, ONLY_IF_NEEDED),
    (0, PUT, 'for peer in self.peers:\n            self.send(peer, "put", key=self.key, copy=copy)'),
    (0, PUT, 'self.on_put(self.id, self.key, copy)\n        self.broadcast("put", key=self.key, copy=copy)'),
    (0, PUT, f"self.copy = max(self.copy, copy)\n        {PUT}"),
    (0, PUT, "self.copy = max(self.copy, copy)\n        " + PUT.replace("=copy", "=self.copy")),
]
SURVIVORS = {0: {}}
