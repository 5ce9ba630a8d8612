"""What a peer of groupkit's Raft decided in a step by hand, and what became of its clients' requests."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from groupkit.experiments.explore.manual.position import Effect, Position
from groupkit.experiments.explore.models.model import Action, Model, Outcome, Wanted
from groupkit.plain import opened
from groupkit.raft.protocol import LEADER, Raft
from groupkit.timeline.sentences import command_text, reason_text, sentence, some


def raft_effects(model: Model, way: Sequence[Position], outcome: Outcome) -> Iterator[Effect]:
    """Those of the last step of ``way``, without its messages and its timer."""
    action = way[-1].actions[-1]
    old, new = (_raft(position, action.peer) for position in way[-2:])
    for kind, *details in outcome.notes:
        if kind not in ("timer", "vote"):  # the reply to the candidate has the vote and its reason
            yield Effect("state", sentence((0.0, kind, *details)))
    if action.kind != "restart":
        yield from (Effect("state", text) for text in _changes(old, new))
    elif old.vote != new.vote:
        yield Effect("lost", f"{new.id} has lost its vote for {old.vote} in term {old.term}")
    yield from _losses(model, action, old, outcome)
    yield from _replies(model, way, old, new)


def _raft(position: Position, peer: str) -> Raft:
    found: Raft = position.judge.space.model.states.values[position.own(peer)].peer
    return found


def _changes(old: Raft, new: Raft) -> Iterator[str]:
    peer = new.id
    if new.leader is not None and (old.term, old.leader) != (new.term, new.leader):
        yield sentence((0.0, "state", peer, new.role, new.term, new.leader))
    elif new.role != "candidate" and (old.role, old.term) != (new.role, new.term):
        yield f"{peer} becomes {'an' if new.observer else 'a'} {new.role} in term {new.term}"
    elif old.fresh and not new.fresh and new.role == old.role:
        yield f"{peer} may vote for another leader now"
    pairs = list(zip(old.log.entries, new.log.entries))
    same = next((place for place, (one, other) in enumerate(pairs) if one != other), len(pairs))
    for text, entries in (
        ("removes {} from its log", old.log.entries[same:]),
        ("appends {} to its log", new.log.entries[same:]),
        ("commits {}", new.log.entries[old.commit : new.commit]),
    ):
        if entries:
            yield f"{peer} " + text.format(some([opened(entry[1]) for entry in entries], text=command_text))


def _losses(model: Model, action: Action, old: Raft, outcome: Outcome) -> Iterator[Effect]:
    """In a search nobody sends a request again."""
    if action.kind == "request" and old.leader is None:
        yield Effect("refusal", f"{old.id} knows no leader, so the request for {model.describe(action)} is lost")
    elif action.sender:
        message = model.under_way((action.sender, action.peer), action.what)
        if (message.kind == "forward" and not outcome.sent) or (message.kind == "change_voters" and old.role != LEADER):
            yield Effect("refusal", f"{old.id} no longer leads that term, so the request is lost")
        elif message.kind == "forward_reply" and not all(index for *_, index in message.fields["places"]):
            yield Effect("refusal", f"the request is lost: {reason_text(('overtaken',))}")


def _replies(model: Model, way: Sequence[Position], old: Raft, new: Raft) -> Iterator[Effect]:
    """A client gets its answer when the peer that it has asked commits the entry, unless that peer has crashed."""
    peer = new.id
    for step, action in reversed(list(enumerate(way[-1].actions))):
        if action == Action("restart", peer):
            return
        if (action.kind, action.peer) != ("request", peer):
            continue
        then, changes_voters = _raft(way[step], peer), isinstance(model.asked(action), Wanted)
        request, identity = f"the request for {model.describe(action)}", (peer, action.what + changes_voters)
        own_index = then.log.last + 1 if then.role == LEADER and not changes_voters else None  # it has no identity
        for index, (term, _, whose) in enumerate(new.log.entries[old.commit : new.commit], old.commit + 1):
            if whose == identity or (index, term) == (own_index, then.term):
                yield Effect("answer", f"{peer} answers {request}: committed at index {index}")
            elif index == own_index:
                yield Effect("refusal", f"{request} is lost: {reason_text(('overwritten', term))}")
        for whose, why in new.refusals[len(old.refusals) :]:
            if whose == identity:
                yield Effect("refusal", f"{peer} refuses {request}: {reason_text(why)}")
