"""Solutions of the exercise ``vote``."""

from groupkit import exercises


class InOneLine(exercises.vote.Start):
    def grants_vote(self, candidate, term, last_index, last_term):
        mine = self.term_at(len(self.log)), len(self.log)
        return term >= self.term and self.vote in [None, candidate] and mine <= (last_term, last_index)


class StepByStep(exercises.vote.Start):
    """Follows the paper sentence by sentence."""

    def grants_vote(self, candidate, term, last_index, last_term):
        if term < self.term:
            return False
        if self.vote is not None and self.vote != candidate:
            return False
        if not self.log:
            return True
        own_term, _ = self.log[-1]
        if last_term != own_term:
            return last_term > own_term
        return last_index >= len(self.log)


class OwnRecord(exercises.vote.Start):
    """Keeps a record of its own, on the disk."""

    durable = (*exercises.vote.Start.durable, "given")

    def __init__(self):
        super().__init__()
        self.given = {}  # term -> the candidate that got the vote

    def grants_vote(self, candidate, term, last_index, last_term):
        newer = (self.term_at(len(self.log)), len(self.log)) > (last_term, last_index)
        if term != self.term or newer or self.vote == self.id:
            return False
        return self.given.setdefault(term, candidate) == candidate


class OnlyOnce(exercises.vote.Start):
    """Refuses a repeated request, and any request of a term that has a leader. It returns no bool."""

    def grants_vote(self, candidate, term, last_index, last_term):
        if self.vote or self.leader or self.role != "follower" or term < self.term:
            return None
        ends = [[last_term, last_index], [max([term for term, _ in self.log], default=0), len(self.log)]]
        return ends[0] == max(ends) and candidate


class ConfirmsFirst(exercises.vote.Start):
    """Confirms a vote without a further look, also if the request is an old one. It stores the vote itself."""

    def grants_vote(self, candidate, term, last_index, last_term):
        if self.vote == candidate:
            return True
        behind = last_term << 64 | last_index < self.term_at(len(self.log)) << 64 | len(self.log)
        if self.vote is None and term == self.term and not behind:
            self.vote = candidate
        return self.vote == candidate
