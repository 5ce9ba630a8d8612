"""Variants of ``textbook.Raft``. Each has one bug, except for ``EmptyHeartbeats``."""

from groupkit.textbook import Raft


class LastWord(Raft):
    """A deposed leader still sends once, with its new term."""

    def see_term(self, term):
        deposed = term > self.term and self.role == "leader"
        super().see_term(term)
        if deposed:
            for server in self.others:
                self.replicate(server)


class ForgetsVote(Raft):
    durable = ("term", "log")


class VotesTwice(Raft):
    def grants_vote(self, candidate, term, last_index, last_term):
        return term == self.term and (last_term, last_index) >= (self.term_at(len(self.log)), len(self.log))


class AnyLog(Raft):
    def grants_vote(self, candidate, term, last_index, last_term):
        return term == self.term and self.vote in (None, candidate)


class CommitsOldTerms(Raft):
    def can_commit(self, index):
        return 2 * sum(self.match[server] >= index for server in self.peers) > len(self.peers)


class AnyPrevious(Raft):
    def fits(self, prev_index, prev_term):
        return prev_index <= len(self.log)


class KeepsConflicts(Raft):
    def take(self, prev_index, entries):
        self.log += entries[len(self.log) - prev_index :]


class AcknowledgesAll(Raft):
    def send(self, to, kind, /, **fields):
        if kind == "appended" and fields["ok"]:
            fields["index"] = len(self.log)
        super().send(to, kind, **fields)

    def on_appended(self, sender, term, ok, index):
        super().on_appended(sender, term, ok, min(index, len(self.log)))  # otherwise an IndexError would reveal the bug


class EmptyHeartbeats(Raft):
    """A correct variant whose heartbeats contain no entries.

    ``textbook.Raft`` always sends all entries that a follower lacks, so its followers cannot commit unmatched entries.
    ``CommitsUnmatched`` therefore needs this base class.
    """

    def send_heartbeats(self):
        if self.role == "leader":
            for server in self.others:
                prev = self.match[server]
                fields = {"prev_index": prev, "prev_term": self.term_at(prev), "committed": self.committed}
                self.send(server, "append_entries", term=self.term, entries=[], **fields)
            self.after(self.heartbeat, self.send_heartbeats)


class CommitsUnmatched(EmptyHeartbeats):
    def on_append_entries(self, sender, term, prev_index, prev_term, entries, committed):
        super().on_append_entries(sender, term, prev_index, prev_term, entries, committed)
        if term == self.term and self.fits(prev_index, prev_term):
            self.commit(min(committed, len(self.log)))


class LeadsOn(Raft):
    def see_term(self, term):
        if term > self.term:
            self.term, self.vote = term, None


class TakesStale(Raft):
    def on_append_entries(self, sender, term, **fields):
        super().on_append_entries(sender, max(term, self.term), **fields)


class CountsStale(Raft):
    def on_appended(self, sender, term, ok, index):
        super().on_appended(sender, max(term, self.term), ok, min(index, len(self.log)))
