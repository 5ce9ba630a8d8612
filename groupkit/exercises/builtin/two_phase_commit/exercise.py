"""The exercise ``two_phase_commit``: a coordinator and three workers commit a transaction together, or abort it."""

from __future__ import annotations

from groupkit.exercises.builtin.two_phase_commit import generated_runs as runs
from groupkit.exercises.builtin.two_phase_commit.steps import Transaction
from groupkit.exercises.exercise import Exercise, Section

READ = "Jim Gray and Leslie Lamport, Consensus on Transaction Commit, section 3"

two_phase_commit = Exercise(
    "two_phase_commit",
    """
    # Two-phase commit

    One coordinator and three workers are a group. They commit a transaction together, or abort it together. Write
    a class for the coordinator and a class for the workers. Begin with `from groupkit import Node`; `help(Node)`
    shows how to send messages and set timers.

    - A client asks the coordinator: `on_client_request(self, request, value)`. `value` is a list with the names of
      the workers that must vote no. It is often empty. There is one request in a run.
    - The transaction is committed if all workers vote yes. Otherwise it is aborted. A worker may be down.
    - The coordinator answers the client with "commit" or "abort": `self.answer(request, "commit")`.
    - Everybody keeps `self.decision`: None, "commit" or "abort". Nobody may ever decide differently from the
      others, also if peers crash and restart, or are cut off. A worker that never heard of an aborted transaction
      keeps None. A decision must survive a crash, also "abort".
    - A worker that has voted yes waits for the decision, for ever if need be. So the coordinator sends it the
      decision, also after a timeout. You need not repeat messages that were lost.
    - A message may arrive twice, also much later.

    To read: Jim Gray and Leslie Lamport, "Consensus on Transaction Commit", section 3.
    """,
    """
    class Coordinator(Node):
        durable = ("decision",)
        shows = ("decision",)

        def __init__(self):
            self.decision = None

        def on_client_request(self, request, value):
            ...


    class Worker(Node):
        durable = ("decision",)
        shows = ("decision",)

        def __init__(self):
            self.decision = None
    """,
    Transaction,
    (
        Section("votes", READ, (runs.votes, runs.doubled_messages)),
        Section(
            "a worker fails",
            READ,
            (runs.worker_down, runs.slow_vote, runs.cut_off_worker, runs.worker_crashes, runs.old_message_to_worker),
        ),
        Section(
            "the coordinator fails",
            READ,
            (
                runs.coordinator_crashes,
                runs.coordinator_restarts,
                runs.both_crash,
                runs.cut_off_coordinator,
                runs.old_message_to_coordinator,
                runs.worker_restarts_alone,
            ),
        ),
    ),
    takes=("Coordinator", "Worker"),
    attributes=("decision",),
    methods=("on_client_request",),
    names=("MyCoordinator",),
    minutes=60,
)
