"""Solutions of the exercise ``two_phase_commit``: coordinators with their workers."""

from groupkit import Node


class Coordinator(Node):
    """As short as possible. It aborts if a worker is silent for a second, and never repeats a message."""

    durable = shows = ("decision",)

    def __init__(self):
        self.decision = None
        self.request = None
        self.yes = set()

    def on_client_request(self, request, value):
        self.request = request
        self.broadcast("prepare", no=value)
        self.after(1.0, self.decide, "abort")

    def on_vote(self, sender, yes):
        if yes:
            self.yes.add(sender)
        if not yes or self.yes == self.others:
            self.decide("commit" if yes else "abort")

    def decide(self, decision):
        if self.decision is None:
            self.decision = decision
            self.broadcast("decided", decision=decision)
            self.answer(self.request, decision)


class Worker(Node):
    durable = shows = ("decision",)

    def __init__(self):
        self.decision = None

    def on_prepare(self, sender, no):
        self.send(sender, "vote", yes=self.id not in no)

    def on_decided(self, sender, decision):
        self.decision = decision


class PatientCoordinator(Node):
    """Repeats its decision until every worker has confirmed it. After a crash without a decision it aborts."""

    durable = ("decision", "begun", "confirmed")
    shows = ("decision",)

    def __init__(self):
        self.decision = None
        self.begun = False
        self.confirmed = []
        self.votes = {}
        self.request = None

    def on_start(self):
        if self.begun:
            self.decide("abort")
            self.tell()

    def on_client_request(self, request, value):
        self.request, self.begun = request, True
        for worker in self.others:
            self.send(worker, "question", must_refuse=worker in value)
        self.after(0.5, self.decide, "abort")

    def on_reply(self, sender, ready):
        self.votes[sender] = ready
        if len(self.votes) == len(self.others):
            self.decide("commit" if all(self.votes.values()) else "abort")

    def decide(self, decision):
        if self.decision is not None:
            return
        self.decision = decision
        if self.request is not None:
            self.answer(self.request, decision)
        self.tell()

    def tell(self):
        late = [worker for worker in self.others if worker not in self.confirmed]
        if late:
            self.send(late, "outcome", decision=self.decision)
            self.after(0.3, self.tell)

    def on_confirm(self, sender):
        if sender not in self.confirmed:
            self.confirmed.append(sender)


class CuriousWorker(Node):
    """A worker that has voted no aborts at once."""

    durable = ("decision", "ready")
    shows = ("decision", "ready")

    def __init__(self):
        self.decision = None
        self.ready = False

    def on_question(self, sender, must_refuse):
        if must_refuse:
            self.decision = "abort"
        if self.decision is None:
            self.ready = True
        self.send(sender, "reply", ready=self.ready)

    def on_outcome(self, sender, decision):
        self.decision = decision
        self.send(sender, "confirm")


class OneByOne(Node):
    """Asks one worker after another. Those after the first no are never asked, and never hear of the transaction."""

    durable = ("decision",)

    def __init__(self):
        self.decision = None
        self.asked = []

    def on_client_request(self, request, value):
        self.request, self.no = request, value
        self.next_one()

    def next_one(self):
        if len(self.asked) == len(self.others):
            self.finish("commit")
            return
        worker = self.others[len(self.asked)]
        self.asked.append(worker)
        self.send(worker, "prepare", no=self.no)
        self.after(2, self.finish, "abort")

    def on_vote(self, sender, yes):
        if self.decision is None and sender == self.asked[-1]:
            self.next_one() if yes else self.finish("abort")

    def finish(self, decision):
        if self.decision is None:
            self.cancel(self.finish)
            self.decision = decision
            self.send(self.asked, "decided", decision=decision)
            self.answer(self.request, decision)


class AnsweringCoordinator(Coordinator):
    def on_ask(self, sender):
        if self.decision:
            self.send(sender, "decided", decision=self.decision)


class AskingWorker(Worker):
    """After a restart it asks for the decision, for as long as it takes."""

    durable, voted = ("decision", "voted"), False

    def on_prepare(self, sender, no):
        self.voted = True
        super().on_prepare(sender, no)

    def on_start(self):
        if self.voted and not self.decision:
            self.send("boss", "ask")
            self.after(0.5, self.on_start)


PAIRS = [(Coordinator, Worker), (PatientCoordinator, CuriousWorker), (OneByOne, Worker)]
