"""When ``explore`` suggests ``ignore=``, and what it says if a handler needs an ignored attribute."""

import pytest

from groupkit import Node, check, explore
from tests.helpers import unwrapped

pytestmark = pytest.mark.further


class Diary(Node):
    """Records the order of its requests, and never reads the record."""

    def __init__(self):
        self.journal = []

    def on_client_request(self, request, value):
        self.journal.append(value)


class TalkingDiary(Diary):
    def on_client_request(self, request, value):
        self.journal.append(value)
        self.answer(request, self.journal[0])


class SendingDiary(Diary):
    def on_client_request(self, request, value):
        self.journal.append(value)
        if len(self.journal) == 3:
            self.broadcast("reminder", first=self.journal[0])

    def on_reminder(self, sender, first):
        pass


@pytest.mark.parametrize(
    ("node", "advice"),
    [(Diary, "ignore='journal'"), (TalkingDiary, "a handler depends on it"), (SendingDiary, "a handler depends on it")],
)
def test_explore_suggests_ignoring_an_attribute_only_if_it_has_had_no_effect(node, advice):
    result = explore(node, 2, requests=[("a", n) for n in range(7)], invariants=[], most_states=300)
    (note,) = [note for note in result.notes if "self.journal" in note]
    assert advice in note


class Queueing(Node):
    """Answers the oldest request whenever its timer expires."""

    def __init__(self):
        self.queue = []

    def on_client_request(self, request, value):
        self.queue.append(request)
        self.after(1, self.serve)

    def serve(self):
        self.answer(self.queue.pop(0), None)


def test_explore_raises_a_helpful_error_if_an_ignored_attribute_holds_client_requests():
    requests, invariants = [("a", ("read",)), ("a", ("write", 1))], [check.Linearizable(check.RegisterModel)]
    with pytest.raises(ValueError, match=r"because ignore=\['queue'\] merges .* do not ignore"):
        explore(Queueing, 1, requests=requests, invariants=invariants, timers=1, ignore="queue")


class Tally(Node):
    def __init__(self):
        self.votes = {}

    def on_client_request(self, request, value):
        self.votes[value] = 0
        self.send("b", "vote", value=value)

    def on_vote(self, sender, value):
        self.send(sender, "count", value=value)

    def on_count(self, sender, value):
        self.votes[value] += 1


def test_explore_names_an_ignored_attribute_as_the_likely_cause_of_a_key_error_in_a_handler():
    result = explore(Tally, 2, requests={"a": 1}, invariants=[], ignore="votes")
    assert result.verdict == "gave up" and "A likely cause is ignore=('votes',)" in unwrapped(result)
