"""The Raft exercises: ``vote``, ``timeout``, ``append``, ``commit``, ``disk``, and ``raft`` for the whole protocol."""

from __future__ import annotations

from typing import Any

from groupkit.exercises.builtin.raft import generated_runs as generated
from groupkit.exercises.builtin.raft import written_runs as runs
from groupkit.exercises.builtin.raft.small_states import Rule, appends, commits, needless_attributes, votes
from groupkit.exercises.builtin.raft.steps import Servers
from groupkit.exercises.builtin.raft.timer_restarts import refused_candidate
from groupkit.exercises.exercise import Exercise, Section
from groupkit.exercises.parameters import adapters
from groupkit.exercises.small_cases import SmallCases
from groupkit.plain import short_repr
from groupkit.textbook import Raft


class Start(Raft):
    """A Raft whose subclasses can choose their own parameter names for methods such as ``grants_vote``.

    The methods are adapted when the subclass is defined, so this also works outside ``check``; see ``parameters.py``.
    """

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        for name, method in adapters(cls, vars(Raft)).items():
            setattr(cls, name, method)


class VoteStart(Start):
    """A working Raft without ``grants_vote``."""

    def grants_vote(self, candidate: str, term: int, last_index: int, last_term: int) -> bool:
        """Write this method: return whether this server should vote for the candidate."""
        raise NotImplementedError("write grants_vote(self, candidate, term, last_index, last_term)")


class TimeoutStart(Start):
    """A working Raft without ``election_timeout``."""

    def election_timeout(self) -> tuple[float, float]:
        """Write this method: return the range of the election timeout in seconds, as ``(low, high)``."""
        raise NotImplementedError("write election_timeout(self)")

    def wait_for_leader(self) -> None:
        """Like ``Raft.wait_for_leader``, but an invalid timeout is reported as an error in ``election_timeout``."""
        times = self.election_timeout()
        try:
            self.after(times, self.start_election)
        except (TypeError, ValueError) as error:
            text = f"election_timeout must return two numbers, (low, high), but it returned {short_repr(times)}"
            if isinstance(times, tuple) and (len(times) > 2 or any(isinstance(time, tuple) for time in times)):
                # The student probably wrote something like 10 * self.latency, which repeats the tuple.
                hint = "self.latency is a pair: self.latency[1] is the longest time that a message takes"
                raise TypeError(f"{text}. {hint}") from None
            raise type(error)(f"{text}: {error}") from None


class AppendStart(Start):
    """A working Raft without ``fits`` and ``take``."""

    def fits(self, prev_index: int, prev_term: int) -> bool:
        """Write this method: return whether this server's log can accept the leader's new entries."""
        raise NotImplementedError("write fits(self, prev_index, prev_term)")

    def take(self, prev_index: int, entries: list[tuple[int, Any]]) -> None:
        """Write this method: add the new entries to the log, starting just after ``prev_index``."""
        raise NotImplementedError("write take(self, prev_index, entries)")


class CommitStart(Start):
    """A working Raft without ``can_commit``."""

    def can_commit(self, index: int) -> bool:
        """Write this method: return whether the leader can commit the entry at ``index``."""
        raise NotImplementedError("write can_commit(self, index)")


class DiskStart(Start):
    """A working Raft that keeps nothing on its disk."""

    durable = ()  # type: ignore[assignment]


TIMER_RESTART = Section(
    "a refused vote should not restart the election timer",
    '"Rules for Servers" in figure 2 of the Raft paper',
    (refused_candidate,),
)

vote = Exercise(
    "vote",
    """
    # Vote

    A candidate asks this server for its vote. Write the method `grants_vote`, which returns True if the server
    should vote for the candidate, and False otherwise. The rest of Raft is provided: it calls your method, and
    records the vote in `self.vote`.

    You can use these arguments and attributes:

    - `candidate` is the name of the candidate, and `term` is the term in which it wants to become the leader.
    - `last_index` and `last_term` are the index and term of the last entry in the candidate's log. Both are 0 if
      that log is empty.
    - `self.term` is this server's current term. `self.vote` is the server that it has voted for in this term, or
      None if it has not voted yet. If the request is from a later term, `self.term` has already been raised to
      `term`, and `self.vote` has been reset to None, before your method is called.
    - `len(self.log)` is the index of the last entry in this server's log, and `self.term_at(index)` returns the
      term of the entry at `index`.

    Reading: sections 5.2 and 5.4.1 of the Raft paper.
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
    remarks=(TIMER_RESTART,),
    minutes=20,
)

timeout = Exercise(
    "timeout",
    """
    # Election timeout

    How long should a server wait to hear from the leader before it starts an election? Write the method
    `election_timeout`, which returns a range of times in seconds, as a pair `(low, high)`. Each time the server
    starts waiting, it picks a random timeout from this range.

    You can use these attributes:

    - `self.latency` is also a pair: the shortest and the longest time, in seconds, that a message takes in this
      network.
    - `self.heartbeat` is the interval between the leader's heartbeats, which is 0.05 seconds.

    Your method is tested on three networks, in which messages take 1 to 2, 20 to 30, and 200 to 300 milliseconds.

    Reading: sections 5.2 and 5.6 of the Raft paper.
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

    The leader sends new entries, which this server has to add to its log. Write two methods:

    - `fits` returns True if this server's log can accept the new entries, and False otherwise. `prev_index` and
      `prev_term` are the index and term of the entry that comes just before the new ones in the leader's log. Both
      are 0 if there is no such entry.
    - `take` adds the new `entries` to the log, starting just after `prev_index`. It is called only if `fits`
      returned True. The same entries may arrive twice, and an old message may arrive after a newer one.

    `self.log` is a list of `(term, command)` pairs. Log indexes start at 1, so the entry at `index` is
    `self.log[index - 1]`. `self.term_at(index)` returns the term of that entry, or 0 if `index` is 0.

    Reading: section 5.3 of the Raft paper, and "AppendEntries RPC" in figure 2.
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

    When is it safe to commit an entry, so that no crash can remove it? Write the method `can_commit`, which is
    called on the leader. It returns True if the entry at `index` can be committed now, along with all earlier
    entries.

    You can use these attributes:

    - `self.peers` contains the names of all servers, including the leader.
    - `self.match[server]` is the index up to which that server's log is known to match the leader's. `self.match`
      includes the leader itself.
    - `self.term` is the current term, and `self.term_at(index)` returns the term of the entry at `index`.

    Reading: sections 5.3 and 5.4.2 of the Raft paper.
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

    When a server crashes, it forgets everything that is not on its disk. Which attributes does Raft need to store
    there? List their names in `durable`, and they will be saved before the server sends any message. List as few as
    possible, because some attributes must not survive a crash.

    Choose from these attributes: `term`, `vote`, `log`, `role`, `leader`, `committed`, `applied`, `votes`, `next`,
    `match` and `requests`.

    Reading: "State" in figure 2 of the Raft paper.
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

    Implement the whole Raft protocol: leader election, log replication, and the state that is stored on disk. Leave
    out snapshots and membership changes. Start with `from groupkit import Node`, and see `help(Node)` for how to
    send messages and set timers.

    Your class must provide this method and these attributes:

    - `on_client_request(self, request, command)` is called when a client sends a command, which is an integer. Once
      the command is committed, the leader responds with the command's log index by calling
      `self.answer(request, index)`. Any other server refuses the request by calling
      `self.refuse(request, self.leader)`.
    - `self.role` is "follower", "candidate" or "leader", and `self.term` is the current term.
    - `self.leader` is the name of the leader that this server follows, or None.
    - `self.log` is a list of `(term, command)` pairs. The first entry has index 1.
    - `self.committed` is the index up to which the log is committed.

    Messages normally take 10 to 15 milliseconds, but they can be lost, delayed, duplicated or reordered. A majority
    of the servers must be able to elect a leader and commit a command within 20 seconds of simulated time.

    Reading: section 5 and figure 2 of the Raft paper.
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
                runs.loser_times_out,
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
    remarks=(TIMER_RESTART,),
    minutes=300,
)
