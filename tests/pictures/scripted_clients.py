"""Builds a recording by hand, with a leader and clients' requests."""

from tests.timeline.conftest import Story


def led(**meta):
    return Story("abc", config={"election_timeout": 2.0, "election_timeout_jitter": 0.5}, **meta).everybody(1, "a")


def call(story, number, client=None, peer="b"):
    if client:
        story.row("caller", peer, number, client)
    return story.row("call", peer, number, "submitted", (1, ("x",)))


def answer(story, number, peer="b"):
    return story.row("call", peer, number, "answered", None)
