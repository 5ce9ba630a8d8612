"""The exercises on Raft: ``vote``, ``timeout``, ``append``, ``commit``, ``disk``, and ``raft``, the whole protocol."""

from __future__ import annotations

from typing import Any

from groupkit.exercises.builtin.raft import generated_runs as generated
from groupkit.exercises.builtin.raft import written_runs as runs
from groupkit.exercises.builtin.raft.small_states import Rule, appends, commits, needless_attributes, votes
from groupkit.exercises.builtin.raft.steps import Servers
from groupkit.exercises.exercise import Exercise, Section
from groupkit.exercises.parameters import adapters
from groupkit.exercises.small_cases import SmallCases
from groupkit.plain import short_repr
from groupkit.textbook import Raft


class Start(Raft):
    """A Raft whose subclasses may name the parameters of its rules as they like, also outside a check."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        for name, method in adapters(cls, vars(Raft)).items():
            setattr(cls, name, method)


class VoteStart(Start):
    """A working Raft without ``grants_vote``."""

    def grants_vote(self, candidate: str, term: int, last_index: int, last_term: int) -> bool:
        """Yours."""
        raise NotImplementedError("write grants_vote(self, candidate, term, last_index, last_term)")


class TimeoutStart(Start):
    """A working Raft without ``election_timeout``."""

    def election_timeout(self) -> tuple[float, float]:
        """Yours."""
        raise NotImplementedError("write election_timeout(self)")

    def wait_for_leader(self) -> None:
        """As in ``Raft``, but the error for wrong times names the student's method."""
        times = self.election_timeout()
        try:
            self.after(times, self.start_election)
        except (TypeError, ValueError) as error:
            text = f"election_timeout must return two numbers, (low, high), but it returned {short_repr(times)}"
            if isinstance(times, tuple) and (len(times) > 2 or any(isinstance(time, tuple) for time in times)):
                # 10 * self.latency repeats the pair.
                hint = "self.latency is a pair: self.latency[1] is the longest time that a message takes"
                raise TypeError(f"{text}. {hint}") from None
            raise type(error)(f"{text}: {error}") from None


class AppendStart(Start):
    """A working Raft without ``fits`` and ``take``."""

    def fits(self, prev_index: int, prev_term: int) -> bool:
        """Yours."""
        raise NotImplementedError("write fits(self, prev_index, prev_term)")

    def take(self, prev_index: int, entries: list[tuple[int, Any]]) -> None:
        """Yours."""
        raise NotImplementedError("write take(self, prev_index, entries)")


class CommitStart(Start):
    """A working Raft without ``can_commit``."""

    def can_commit(self, index: int) -> bool:
        """Yours."""
        raise NotImplementedError("write can_commit(self, index)")


class DiskStart(Start):
    """A working Raft that keeps nothing on its disk."""

    durable = ()  # type: ignore[assignment]


vote = Exercise(
    "vote",
    """
    # Vote

    A candidate asks this server for its vote. Write `grants_vote`, which returns True if the candidate gets it, else
    False. All other parts of Raft are there: they call your method, and store your vote in `self.vote`.

    - `candidate` is the name of the server that asks, and `term` the term in which it wants to lead.
    - `last_index` and `last_term` are the index and the term of the last entry in its log; both are 0 if it is
      empty.
    - `self.term` is the current term of this server, and `self.vote` whom it voted for in this term, or None.
    - `len(self.log)` is the index of the last entry in the log of this server, and `self.term_at(index)` the term
      of an entry.

    To read: sections 5.2 and 5.4.1 of the Raft paper.
    """,
    """
    class Mine(exercises.vote.Start):
        def grants_vote(self, candidate, term, last_index, last_term):
            return ...
    """,
    Servers,
    (
        Section(
            "a leader is elected",
            "section 5.2 of the Raft paper",
            (runs.calm, runs.few_servers, runs.under_load, Rule(votes, "granted")),
        ),
        Section(
            "one vote in each term",
            "section 5.2 of the Raft paper",
            (runs.two_candidates, runs.late_rival, Rule(votes, "term")),
        ),
        Section(
            "the log of the candidate",
            "section 5.4.1 of the Raft paper",
            (runs.short_log, runs.long_old_log, Rule(votes, "log")),
        ),
        Section("random faults", "section 5 of the Raft paper", (runs.storm,)),
    ),
    methods=("grants_vote",),
    start=VoteStart,
    names=("MyVote",),
    minutes=20,
)

timeout = Exercise(
    "timeout",
    """
    # Election timeout

    How long does a server wait for a message of the leader before it starts an election? Write `election_timeout`,
    which returns two times in seconds, `(low, high)`. Each time a server waits, it draws a random time between the
    two.

    - `self.latency` is `(low, high)`: how many seconds a message takes in this network.
    - `self.heartbeat` is how many seconds a leader waits between two messages to the same server: 0.05.

    Your method is tried on three networks: messages take 1 to 2, 20 to 30, and 200 to 300 milliseconds.

    To read: sections 5.2 and 5.6 of the Raft paper.
    """,
    """
    class Mine(exercises.timeout.Start):
        def election_timeout(self):
            return ...
    """,
    Servers,
    (
        Section("1 to 2 ms", "sections 5.2 and 5.6 of the Raft paper", (runs.fast_network,)),
        Section(
            "20 to 30 ms", "sections 5.2 and 5.6 of the Raft paper", (runs.usual_network, runs.usual_network_under_load)
        ),
        Section("200 to 300 ms", "sections 5.2 and 5.6 of the Raft paper", (runs.slow_network,)),
    ),
    methods=("election_timeout",),
    start=TimeoutStart,
    names=("MyTimeout",),
    minutes=15,
)

append = Exercise(
    "append",
    """
    # Append entries

    The leader sends entries, and this server adds them to its log. Write two methods:

    - `fits` returns True if the new entries can follow what is in this log, else False. `prev_index` and
      `prev_term` are the index and the term of the entry before the new ones in the log of the leader; both are 0
      if there is none.
    - `take` adds the new `entries`, which follow `prev_index`. It is only called if they fit. The same entries may
      arrive twice, and an old message may arrive after a newer one.

    `self.log` is a list of `(term, command)`. Indexes begin at 1, so the entry at `index` is
    `self.log[index - 1]`. `self.term_at(index)` is its term; it is 0 for index 0.

    To read: section 5.3 of the Raft paper, and "AppendEntries RPC" in figure 2.
    """,
    """
    class Mine(exercises.append.Start):
        def fits(self, prev_index, prev_term):
            return ...

        def take(self, prev_index, entries):
            ...
    """,
    Servers,
    (
        Section(
            "entries arrive",
            "section 5.3 of the Raft paper",
            (runs.calm, runs.few_servers, runs.under_load, Rule(appends, "arrive")),
        ),
        Section("entries are missing", "section 5.3 of the Raft paper", (runs.short_log, Rule(appends, "missing"))),
        Section(
            "entries differ",
            "section 5.3 and figure 7 of the Raft paper",
            (
                runs.cut_off_leader,
                runs.differing_entries,
                runs.newer_entries,
                runs.same_commands,
                Rule(appends, "differ"),
            ),
        ),
        Section(
            "messages overtake each other",
            "AppendEntries RPC in figure 2 of the Raft paper",
            (runs.old_message, Rule(appends, "old")),
        ),
        Section("random faults", "section 5 of the Raft paper", (runs.storm,)),
    ),
    methods=("fits", "take"),
    start=AppendStart,
    names=("MyAppend",),
    minutes=30,
)

commit = Exercise(
    "commit",
    """
    # Commit

    When is an entry committed, so that no crash can remove it? Write `can_commit`, which the leader calls. It
    returns True if the entry at `index`, and with it all entries before, can be committed now.

    - `self.peers` are the names of all servers, the leader included.
    - `self.match[server]` is the index up to which that server has the same log as the leader. It has an item for the
      leader, too.
    - `self.term` is the current term, and `self.term_at(index)` the term of an entry.

    To read: sections 5.3 and 5.4.2 of the Raft paper.
    """,
    """
    class Mine(exercises.commit.Start):
        def can_commit(self, index):
            return ...
    """,
    Servers,
    (
        Section(
            "commands are committed",
            "section 5.3 of the Raft paper",
            (runs.calm, runs.few_servers, runs.under_load, Rule(commits, "committed")),
        ),
        Section(
            "a majority has the entry", "section 5.3 of the Raft paper", (runs.half_commits, Rule(commits, "majority"))
        ),
        Section(
            "entries of earlier terms",
            "section 5.4.2 and figure 8 of the Raft paper",
            (runs.figure_8, Rule(commits, "earlier")),
        ),
        Section("random faults", "section 5 of the Raft paper", (runs.storm,)),
    ),
    methods=("can_commit",),
    start=CommitStart,
    names=("MyCommit",),
    minutes=15,
)

disk = Exercise(
    "disk",
    """
    # What is on the disk

    A server that crashes forgets everything but what is on its disk. Which attributes must be there? Name them in
    `durable`. They are saved before any message leaves. Name as few as possible: some must not survive a crash.

    These are the attributes: `term`, `vote`, `log`, `role`, `leader`, `committed`, `applied`, `votes`, `next`,
    `match`, `requests`.

    To read: "State" in figure 2 of the Raft paper.
    """,
    """
    class Mine(exercises.disk.Start):
        durable = ()
    """,
    Servers,
    (
        Section("a vote", "section 5.2 of the Raft paper, and figure 2", (runs.vote_and_crash,)),
        Section(
            "committed commands",
            "section 5.3 of the Raft paper, and figure 2",
            (runs.all_crash, runs.applied_again, runs.under_load),
        ),
        Section(
            "random faults",
            "section 5 of the Raft paper",
            (runs.random_crashes, runs.storm, SmallCases(needless_attributes, "needless", "Too much is saved")),
        ),
    ),
    own=("durable",),
    start=DiskStart,
    names=("MyDisk",),
    minutes=10,
)

raft = Exercise(
    "raft",
    """
    # Raft

    Write the whole protocol: elections, the log, and what is on the disk. Leave out snapshots and changes of the
    members. Begin with `from groupkit import Node`; `help(Node)` shows how to send messages and set timers.

    - `on_client_request(self, request, command)`: a client sends a command, a whole number. The leader answers
      with its index in the log, `self.answer(request, index)`, once it is committed. Any other server refuses with
      the name of the leader, or None: `self.refuse(request, self.leader)`.
    - `self.role`: "follower", "candidate" or "leader". `self.term`: the current term. `self.leader`: the name of
      the leader that this server follows, or None.
    - `self.log`: a list of `(term, command)`. The first entry has index 1. `self.committed`: the index up to which
      it is committed.
    - Messages take 10 to 15 milliseconds, unless they get lost, arrive twice or overtake each other. A majority
      must elect a leader and commit a command within 20 seconds.

    To read: section 5 of the Raft paper, and figure 2.
    """,
    """
    class Mine(Node):
        durable = ()

        def __init__(self):
            self.role = "follower"
            self.term = 0
            self.leader = None
            self.log = []
            self.committed = 0

        def on_start(self):
            ...

        def on_client_request(self, request, command):
            ...
    """,
    Servers,
    (
        Section(
            "elections",
            "sections 5.2 and 5.4.1 of the Raft paper",
            (
                runs.calm,
                runs.stable,
                runs.few_servers,
                runs.half,
                runs.half_of_six,
                runs.repeated_requests,
                runs.slow_vote,
                runs.late_rival,
                runs.vote_and_heartbeat,
                runs.one_at_a_time,
                runs.slow_requests,
                runs.short_log,
                runs.long_old_log,
                runs.tenth_entry,
                runs.tenth_term,
                runs.stepped_down,
                runs.deposed,
                runs.loser,
                runs.single_vote,
                runs.lonely_winner,
                *[Rule(votes, topic) for topic in ("granted", "term", "log")],
            ),
        ),
        Section(
            "log",
            "sections 5.3 and 5.4.2 of the Raft paper",
            (
                runs.not_the_leader,
                runs.equal_commands,
                runs.cut_off_leader,
                runs.unknown_entries,
                runs.longer_log,
                runs.differing_entries,
                runs.lost_commands,
                runs.old_leader,
                runs.half_commits,
                runs.figure_8,
                runs.overtaking,
                runs.echoes,
                runs.late_messages,
                runs.old_message,
                runs.command_zero,
                runs.second_leadership,
                runs.far_behind,
                runs.many_entries,
                runs.under_load,
                runs.newer_entries,
                runs.same_commands,
                runs.back_to_the_start,
                runs.old_refusal,
                generated.take_turns,
                runs.storm,
                *[Rule(appends, topic) for topic in ("arrive", "missing", "differ", "old")],
                *[Rule(commits, topic) for topic in ("committed", "majority", "earlier")],
            ),
        ),
        Section(
            "disk",
            "figure 2 of the Raft paper",
            (
                runs.vote_and_crash,
                runs.crashed_winner,
                runs.all_crash,
                runs.applied_again,
                runs.restarted_leader,
                generated.turns_and_restarts,
            ),
        ),
    ),
    attributes=("role", "term", "leader", "log", "committed", "on_client_request"),
    methods=("on_client_request",),
    own=("grants_vote", "election_timeout", "fits", "take", "can_commit", "durable"),
    names=("MyRaft",),
    advice=(Section("a refusal should mean that the command has no effect", "", (runs.committed_by_the_next_leader,)),),
    minutes=300,
)
