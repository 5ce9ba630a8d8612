"""Small protocols with a table of each client's latest key, for the tests of a storm's clients and of ``hunt``."""

from groupkit import Node, check

LINEARIZABLE = [check.Linearizable(check.KeyValueModel)]


def appends(random):
    return ("append", "x", f"{random.randrange(10**6)},") if random.random() < 0.5 else ("get", "x")


class LatestKey(Node):
    """Is correct if clients wait. Only a serves, and it answers a key that is not new as a duplicate."""

    durable = ("text", "table")

    def __init__(self):
        self.text, self.table = None, {}

    def owner(self, request):
        return request.client

    def on_client_request(self, request, value):
        if self.id != "a":
            return self.forward(request, "a")
        latest_key, result = self.table.get(self.owner(request), (0, None))
        if request.key > latest_key:
            result = self.text if value[0] == "get" else None
            if value[0] == "append":
                self.text = (self.text or "") + value[2]
            self.table[self.owner(request)] = request.key, result
        self.answer(request, result)


class OneRowForAll(LatestKey):
    """Takes a request for a duplicate if that of another client has overtaken it."""

    def owner(self, request):
        return None


class Forgetful(LatestKey):
    durable = ()


def checked(node, **more):
    """Returns the arguments of a storm that checks the responses of ``node``."""
    return {"node": node, "requests": appends, "invariants": LINEARIZABLE, **more}
