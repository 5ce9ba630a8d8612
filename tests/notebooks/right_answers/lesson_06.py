"""Answers that the checks of lesson 6 must accept. ``test_checks.py`` describes the tables."""

REMEMBER = """        name = (request.client, request.key)
        if name not in self.answers:
            self.value, self.answers[name] = perform(self.value, call)
        self.answer(request, self.answers[name])"""
LAST_OF_EACH_CLIENT = """        key, result = self.answers.get(request.client, (0, None))
        if request.key > key:
            self.value, result = perform(self.value, call)
            self.answers[request.client] = (request.key, result)
        if request.key >= key:
            self.answer(request, result)"""
STYLES = [
    (0, REMEMBER, LAST_OF_EACH_CLIENT),
    (0, "(request.client, request.key)", 'f"{request.client}-{request.key}"'),
]
SURVIVORS = {0: {}}
