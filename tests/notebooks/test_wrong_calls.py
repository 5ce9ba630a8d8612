"""Tests that lesson 11 shows one failure: its call, its picture and its sentence come from the same run.

The answers are generated from one or two bugs. The call is looked up in the run's recording, and the logs are taken
from a fork of that run, so neither depends on how the lesson has watched the calls.
"""

import pickle
import re
from itertools import combinations
from random import Random
from types import SimpleNamespace

import pytest

import groupkit
from groupkit import exercises, fork
from groupkit.textbook import Raft
from groupkit_lessons import write_raft
from groupkit_lessons.call_picture import call_picture
from groupkit_lessons.wrong_calls import smallest_failure
from tests.notebooks.drawn import assert_text_fits, displayed_outputs  # noqa: F401

pytestmark = pytest.mark.further


def voter(bugs):
    def grants_vote(self, candidate, term, last_index, last_term):
        own = self.term_at(len(self.log)), len(self.log)
        is_free = self.vote in (None, candidate) or "votes twice" in bugs
        is_current = term == self.term or "any term" in bugs
        is_up_to_date = last_index >= own[1] if "length only" in bugs else (last_term, last_index) >= own
        is_tie = "refuses a tie" in bugs and (last_term, last_index) == own
        return is_free and is_current and (is_up_to_date or "any log" in bugs) and not is_tie

    return {"grants_vote": grants_vote}


def appender(bugs):
    def fits(self, prev_index, prev_term):
        return prev_index <= len(self.log) and (self.term_at(prev_index) == prev_term or "any entry fits" in bugs)

    def take(self, prev_index, entries):
        if "always truncates" in bugs:
            del self.log[prev_index:]
        if "keeps conflicts" in bugs:
            self.log += entries[len(self.log) - prev_index :]
        else:
            Raft.take(self, prev_index, entries)

    return {"fits": fits, "take": take}


def committer(bugs):
    def can_commit(self, index):
        copies = sum(match >= index for match in self.match.values()) + ("half" in bugs) / 2
        is_enough = copies == len(self.peers) if "waits for all" in bugs else 2 * copies > len(self.peers)
        return is_enough and (self.term_at(index) == self.term or "earlier terms" in bugs)

    return {"can_commit": can_commit}


BUGS = {
    "vote": (voter, ["any log", "any term", "votes twice", "length only", "refuses a tie"]),
    "append": (appender, ["any entry fits", "always truncates", "keeps conflicts"]),
    "commit": (committer, ["half", "earlier terms", "waits for all"]),
}
ANSWERS = [
    (name, bugs)
    for name, (_, possible) in BUGS.items()
    for size in (1, 2)
    for bugs in combinations(possible, size)
    if bugs != ("any term",)  # Only a small case finds this bug.
]
Random(1).shuffle(ANSWERS)


def answer(name, bugs):
    return type("Mine", (getattr(exercises, name).Start,), BUGS[name][0](bugs))


async def nodes_at(run, time):
    async with fork(run, time) as past:
        return {peer.id: peer.node for peer in past if peer.alive}


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("name, bugs", ANSWERS, ids=[f"{name}: {', '.join(bugs)}" for name, bugs in ANSWERS])
def test_call_in_the_verdict_occurs_in_the_drawn_run(name, bugs, displayed, capsys, monkeypatch):
    exercise, node, found = getattr(exercises, name), answer(name, bugs), []
    monkeypatch.setattr(write_raft, "smallest_failure", lambda *args: found.append(smallest_failure(*args)) or found[0])
    write_raft.Lesson().run_exercise(exercise, node)._ipython_display_()
    ((part, call, _),), (first, second, third) = found, capsys.readouterr().out.splitlines()
    (report, _), (picture, _) = displayed
    assert report["text/html"].startswith("<details>") and picture == call_picture(call)
    assert third == f"The run then fails: {part.text.splitlines()[0]}"
    assert_text_fits(picture)

    # A message of the right kind reaches the server at that time, with the arguments that the verdict states.
    kind = {"grants_vote": "request_vote", "can_commit": "appended"}.get(call.method, "append_entries")
    messages = part.timeline.messages().query(f"dst == '{call.server}' and kind == '{kind}'")
    (message,) = messages[(messages["arrived"] - call.time).abs() < 1e-9].itertuples()
    assert first.startswith(f"Not yet: {call.method}(") and second.startswith(f"On {call.server}, this call")
    assert message.src == call.sender or call.method == "can_commit"
    for argument in set(re.findall(r"\b(?:term|last_\w+|prev_\w+)=\d+", first)):
        assert re.search(rf"\b{argument}\b", message.text), message.text

    # The drawn logs are those of that run, and the student's rule differs from the textbook's in that state.
    nodes = groupkit.run(nodes_at, part.timeline, call.time - 1e-7)
    assert {server.name: server.log for server in call.servers if server.role != "down"} == {
        name: node.log for name, node in nodes.items()
    }
    if call.method in ("grants_vote", "fits"):
        called = nodes[call.server]
        server = SimpleNamespace(term=called.term, vote=called.vote, log=called.log, term_at=called.term_at)
        if call.arguments.get("term", 0) > server.term:
            server.term, server.vote = call.arguments["term"], None
        right = getattr(Raft, call.method)(server, **call.arguments)
        assert f"returned {str(not right).lower()}, but" in second


def test_vote_that_ignores_the_log_is_shown_with_three_servers_and_short_logs():
    node = type("Mine", (exercises.vote.Start,), {"grants_vote": lambda self, *request: self.vote is None})
    call = smallest_failure(exercises.vote, node, exercises.vote.check(node)).call
    assert len(call.servers) == 3 and all(len(server.log) <= 2 for server in call.servers)
    assert "less up to date" in call.reason


class AnyTerm(exercises.vote.Start):
    def grants_vote(self, candidate, term, last_index, last_term):
        own = self.term_at(len(self.log)), len(self.log)
        return self.vote in (None, candidate) and (last_term, last_index) >= own


def test_bug_that_fails_no_run_is_called_a_separate_case_without_a_picture(displayed, capsys):
    grade = write_raft.Lesson().run_exercise(exercises.vote, AnyTerm)
    grade._ipython_display_()
    assert len(displayed) == 1
    assert re.match(r"Not yet: no run fails, but this separate case does.\n.*\ngrants_vote", capsys.readouterr().out)


def test_grade_without_a_run_pickles_with_its_verdict(displayed, capsys):
    grade = write_raft.Lesson().run_exercise(exercises.vote, type("Mine", (exercises.vote.Start,), {}))
    pickle.loads(pickle.dumps(grade))._ipython_display_()
    assert capsys.readouterr().out.startswith("Not yet")
