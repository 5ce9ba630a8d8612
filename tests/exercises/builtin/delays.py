"""Ways to delay the messages of a solution. A network can cause the same delays, so they add no bug and remove none."""


def handling_late(solution, seconds, kinds=("prepare", "accept")):
    """Returns a subclass that handles these kinds of messages from timers, with a separate method for "accept".

    ``seconds`` is a number, a range, or a function that draws a number from the node's random generator.
    """

    class HandlesLate(solution):
        received = 0  # gives each message a timer of its own

        def receive(self, sender, kind, /, **fields):
            # A proposer promises its own number immediately. Otherwise, it could reuse the number after a crash.
            if kind not in kinds or (sender, kind) == (self.id, "prepare"):
                self.handle(sender, kind, fields)
                return
            self.received += 1
            delay = seconds(self.random) if callable(seconds) else seconds
            self.after(delay, self.store if kind == "accept" else self.handle, sender, kind, fields, self.received)

        def handle(self, sender, kind, fields, number=0):
            super().receive(sender, kind, **fields)

        def store(self, *message):
            self.handle(*message)

    return HandlesLate


def sending_late(solution, seconds, kinds=None):
    """Returns a subclass that sends these kinds of messages (default: all) from one timer for each other peer."""

    class SendsLate(solution):
        sent = 0  # gives each message a timer of its own

        def send(self, to, kind, /, **fields):
            for peer in [to] if isinstance(to, str) else to:
                self.sent += 1
                if peer != self.id and (kinds is None or kind in kinds):
                    self.after(seconds, self.send_now, peer, kind, fields, self.sent)
                else:
                    self.send_now(peer, kind, fields)

        def send_now(self, peer, kind, fields, number=0):
            super().send(peer, kind, **fields)

    return SendsLate


def flushing(solution, period, min_age=0.0):
    """Returns a subclass that queues its messages to others, and periodically sends those of at least ``min_age``."""

    class Flushes(solution):
        def on_start(self):
            self.queue = []
            super().on_start()
            self.flush()

        def send(self, to, kind, /, **fields):
            for peer in [to] if isinstance(to, str) else to:
                if peer == self.id:
                    super().send(peer, kind, **fields)
                else:
                    self.queue.append((self.now + min_age, peer, kind, fields))

        def flush(self):
            while self.queue and self.queue[0][0] <= self.now:
                _, peer, kind, fields = self.queue.pop(0)
                super().send(peer, kind, **fields)
            self.after(period, self.flush)

    return Flushes
