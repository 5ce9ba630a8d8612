"""A generated family of two-phase commits, some safe and some not.

A *design* has one value for each entry of ``CHOICES``, and ``Boss`` and ``Member`` implement every design. Each design
makes progress: the coordinator decides within a second, and then tells all peers. Only ``two_phase_oracle.py`` says
which designs are safe, because a risky value is often harmless.
"""

from collections import namedtuple
from random import Random

# name: (ordinary values, risky values)
CHOICES = {
    # The coordinator:
    "resend": (("never", "prepare", "remind"), ()),  # after 0.5 s
    "count": (("set",), ("number", "not the last sender", "missing")),
    "on_no": (("abort", "wait for all", "ignore"), ()),
    "boss_stores": (("list", "list and votes"), ("no list", "votes but no refusal", "no decision")),
    "boss_restart": (("nothing", "abort", "ask again", "remind"), ("abort even if decided",)),
    "boss_timeout": (("abort",), ("commit unless refused", "commit after a restart", "abort without storing")),
    "guard": (("decision",), ("flag in memory",)),  # what keeps it from deciding twice
    "inquiry": (("if decided", "abort and store", "abort if restarted"), ("say abort", "say abort if restarted")),
    # The workers:
    "repeat": (("stored", "afresh"), ("yes",)),  # the vote, if it is requested again
    "worker_stores": (("all",), ("no veto", "no vote", "no decision")),
    "aborts_at_once": ((False, True), ()),  # after voting no
    "worker_timeout": (("nothing", "vote again", "ask boss", "ask others"), ("abort", "commit", "ask twice, abort")),
    "idle": (("wait", "abort"), ()),  # before it has voted
    "worker_restart": (("nothing", "timer", "vote again", "abort if not voted"), ("abort", "abort later")),
    "asked": (("if decided", "abort and store"), ("say abort", "commit if all yes")),  # by another worker
    "own_abort": (("votes no",), ("ignored",)),
    "patience": ((0.3, 3.0), ()),  # in seconds. The oracle ignores it
}
Design = namedtuple("Design", CHOICES, defaults=[ordinary[0] for ordinary, _ in CHOICES.values()])
RISKY = [(name, value) for name, (_, risky) in CHOICES.items() for value in risky]


def designs(seed, count):
    """Returns distinct designs, each with independently drawn ordinary values, and up to two risky ones."""
    random, found = Random(seed), {}
    while len(found) < count:
        values = {name: random.choice(ordinary) for name, (ordinary, _) in CHOICES.items()}
        values.update(random.sample(RISKY, random.choice((0, 1, 1, 1, 1, 2))))
        found[Design(**values)] = None
    return list(found)


def classes(design, base):
    """Returns the coordinator and the worker of a design, as subclasses of ``base``."""
    return (
        type("Coordinator", (Boss, base), {"design": design, "durable": Boss.stored(design)}),
        type("Worker", (Member, base), {"design": design, "durable": Member.stored(design)}),
    )


class Boss:
    """The coordinator of every design."""

    decision = request = last = None
    started = refused = has_decided = False
    no = yes = missing = ()
    count = 0

    @staticmethod
    def stored(design):
        votes = ("decision", "started", "no", "yes", "count", "missing")
        return {
            "list": votes[:3],
            "list and votes": (*votes, "refused"),
            "no list": votes[:2],
            "votes but no refusal": votes,
            "no decision": votes[1:3],
        }[design.boss_stores]

    def on_start(self):
        how = self.design.boss_restart
        if not self.started or how == "nothing":
            return
        if how == "abort even if decided":
            self.decision = None
        if self.decision:
            self.broadcast("outcome", decision=self.decision)
        elif how == "ask again":
            self.begin()
        elif how == "remind":
            self.broadcast("remind")
            self.after(1.0, self.timeout)
        else:
            self.decide("abort")

    def on_client_request(self, request, value):
        self.request, self.started, self.no = request, True, tuple(value)
        self.begin()

    def begin(self):
        if self.design.count == "missing":
            self.missing = tuple(self.others)
        self.broadcast("prepare", no=self.no)
        self.after(1.0, self.timeout)
        if self.design.resend != "never":
            self.after(0.5, self.resend)

    def resend(self):
        if not self.decision and self.design.resend == "remind":
            self.broadcast("remind")
        elif not self.decision:
            self.send([peer for peer in self.others if peer not in self.yes], "prepare", no=self.no)

    def timeout(self):
        how = self.design.boss_timeout
        if how == "abort without storing" and not self.decision:
            self.tell("abort")
        elif how == "commit unless refused" or (how == "commit after a restart" and not self.request):
            self.decide("abort" if self.refused else "commit")
        else:
            self.decide("abort")

    def on_vote(self, sender, yes):
        if not yes:
            self.refused = True
            if self.design.on_no == "abort":
                self.decide("abort")
            if self.design.on_no != "wait for all":
                return
        if self.design.count == "set":
            self.yes = tuple(sorted({*self.yes, sender}))
            has_all = len(self.yes) == len(self.others)
        elif self.design.count == "missing":
            self.missing = tuple([peer for peer in self.missing if peer != sender])
            has_all = not self.missing
        else:
            self.count = min(self.count + (self.design.count == "number" or sender != self.last), len(self.others))
            self.last, has_all = sender, self.count == len(self.others)
        if has_all:
            self.decide("abort" if self.refused and self.design.on_no == "wait for all" else "commit")

    def on_inquire(self, sender):
        how = self.design.inquiry
        keeps_waiting = how == "if decided" or (how.endswith("restarted") and self.request)
        if self.decision:
            self.send(sender, "outcome", decision=self.decision)
        elif keeps_waiting:
            pass
        elif how.startswith("say"):
            self.send(sender, "outcome", decision="abort")
        else:
            self.decide("abort")

    def decide(self, decision):
        if not (self.decision if self.design.guard == "decision" else self.has_decided):
            self.decision, self.has_decided = decision, self.design.guard != "decision"
            self.tell(decision)

    def tell(self, decision):
        self.broadcast("outcome", decision=decision)
        if self.request and self.request != "answered":
            self.answer(self.request, decision)
            self.request = "answered"


class Member:
    """The worker of every design."""

    decision = None
    voted = veto = was_up = False
    tries = 0
    agree = ()

    @staticmethod
    def stored(design):
        lost = {"all": (), "no veto": ("veto",), "no vote": ("voted", "veto"), "no decision": ("decision",)}
        names = ("decision", "voted", "veto", "was_up")
        return tuple([name for name in names if name not in lost[design.worker_stores]])

    def on_start(self):
        if self.design.idle == "abort":
            self.after(self.design.patience, self.give_up_if_not_voted)
        how = self.design.worker_restart
        if how == "abort if not voted" and self.has_restarted():
            self.give_up_if_not_voted()
        if self.voted and not self.decision:
            if how == "timer":
                self.after(self.design.patience, self.timeout)
            elif how == "vote again":
                self.vote_again()
            elif how == "abort":
                self.give_up()
            elif how == "abort later":
                self.send("boss", "inquire")
                self.after(self.design.patience, self.give_up)

    def has_restarted(self):
        was_up, self.was_up = self.was_up, True
        return was_up

    def give_up(self):
        self.decision = self.decision or "abort"

    def give_up_if_not_voted(self):
        if not self.voted:
            self.give_up()

    def on_prepare(self, sender, no):
        if self.voted and self.design.repeat != "afresh":
            self.vote_again()
            return
        self.voted = True
        self.veto = self.id in no or (self.decision == "abort" and self.design.own_abort == "votes no")
        if self.veto and self.design.aborts_at_once:
            self.give_up()
        self.send("boss", "vote", yes=not self.veto)
        if self.design.worker_timeout != "nothing":
            self.after(self.design.patience, self.timeout)

    def on_remind(self, sender):
        if self.voted:
            self.vote_again()

    def vote_again(self):
        self.send("boss", "vote", yes=self.design.repeat == "yes" or not self.veto)

    def timeout(self):
        how = self.design.worker_timeout
        if self.decision or how == "nothing":
            return
        if how in ("abort", "commit") or self.tries == 2:
            self.decision = "commit" if how == "commit" and not self.veto else "abort"
            return
        if how == "vote again":
            self.vote_again()
        elif how == "ask others":
            self.send([peer for peer in self.others if peer != "boss"], "ask")
        else:
            self.tries += how == "ask twice, abort"
            self.send("boss", "inquire")
        self.after(self.design.patience, self.timeout)

    def on_ask(self, sender):
        how = self.design.asked
        if how == "abort and store":
            self.give_up_if_not_voted()
        if self.decision or (how == "say abort" and not self.voted):
            self.send(sender, "outcome", decision=self.decision or "abort")
        elif how == "commit if all yes" and self.voted and not self.veto:
            self.send(sender, "me_too")

    def on_me_too(self, sender):
        self.agree = tuple(sorted({*self.agree, sender}))
        if len(self.agree) == len(self.others) - 1 and not self.veto:
            self.decision = self.decision or "commit"

    def on_outcome(self, sender, decision):
        self.decision = self.decision or decision
