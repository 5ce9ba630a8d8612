"""A key-value store without a leader, whose reads are local. It follows Hermes (Katsarakis and others 2020).

Any peer can write. It sends the new value to all other peers, which store it and mark the key as *invalid*. When all
of them have acknowledged, the writer responds to its client and *validates* the key. A request for an invalid key
waits. If a key stays invalid for too long, the peer finishes the write itself. The membership is fixed, so writes
block while a peer is unreachable.

The bugs below were written down before any storm had run on this protocol, and no kind of storm was tuned on them.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

from groupkit import Node

Stamp = tuple[int, str]  # (version, writer)
MISSING: Final[tuple[Stamp, Any]] = ((0, ""), None)
RETRY_SECONDS: Final = (0.2, 0.4)


@dataclass
class Write:
    """A write that is waiting for acknowledgements. ``request`` is None if no client is waiting at this peer."""

    value: Any
    request: Any = None
    acks: list[str] = field(default_factory=list)


class Invalidation(Node):
    """One replica, which also serves clients."""

    durable: tuple[str, ...] = ("data", "invalid")
    shows = ("data", "invalid")

    def __init__(self) -> None:
        self.data: dict[str, tuple[Stamp, Any]] = {}
        self.invalid: set[str] = set()
        self.waiting: dict[str, list[Any]] = {}  # the requests that wait for each key to become valid
        self.writes: dict[str, dict[Stamp, Write]] = {}  # the unfinished writes of each key

    def on_start(self) -> None:
        """Makes sure that the writes which a crash has interrupted are finished."""
        for key in sorted(self.invalid):  # The order of a set would depend on the hash seed.
            self.after(RETRY_SECONDS, self.retry, key)

    def on_client_request(self, request: Any, value: Any) -> None:
        """Queues a "get" or a "put"."""
        self.waiting.setdefault(value[1], []).append(request)
        self.serve(value[1])

    def serve(self, key: str) -> None:
        """Handles the waiting requests for as long as the key is valid."""
        while self.waiting.get(key) and key not in self.invalid:
            request = self.waiting[key].pop(0)
            (version, _), current = self.data.get(key, MISSING)
            if request.value[0] == "get":
                self.answer(request, current)
            else:
                stamp, value = (version + 1, self.id), request.value[2]
                self.store(key, stamp, value)
                self.writes.setdefault(key, {})[stamp] = Write(value, request)
                self.broadcast("invalidate", key=key, stamp=stamp, value=value)

    def store(self, key: str, stamp: Stamp, value: Any) -> None:
        """Stores a value that must not be read yet."""
        self.data[key] = (stamp, value)
        self.invalid.add(key)
        self.after(RETRY_SECONDS, self.retry, key)

    def retry(self, key: str) -> None:
        """Resends the unfinished writes of a key, including another peer's write that has left the key invalid."""
        writes = self.writes.setdefault(key, {})
        if key in self.invalid:
            stamp, value = self.data[key]
            writes.setdefault(stamp, Write(value))
        for stamp, write in writes.items():
            self.broadcast("invalidate", key=key, stamp=stamp, value=write.value)
        if writes:
            self.after(RETRY_SECONDS, self.retry, key)

    def on_invalidate(self, sender: str, key: str, stamp: Stamp, value: Any) -> None:
        """Keeps the newer value, and acknowledges the write in either case."""
        if self.is_newer(stamp, self.data.get(key, MISSING)[0]):
            self.store(key, stamp, value)
        self.send(sender, "ack", key=key, stamp=stamp)

    def is_newer(self, stamp: Stamp, own: Stamp) -> bool:
        """Whether ``stamp`` is the higher one. The writer's name breaks a tie between versions."""
        return stamp > own

    def on_ack(self, sender: str, key: str, stamp: Stamp) -> None:
        """Finishes a write when enough peers have acknowledged it."""
        write = self.writes.get(key, {}).get(stamp)
        if write is None:
            return
        write.acks.append(sender)
        if self.has_enough(write.acks):
            del self.writes[key][stamp]
            if write.request is not None:
                self.answer(write.request)
            self.finish(key, stamp)

    def has_enough(self, acks: list[str]) -> bool:
        """Whether all other peers have acknowledged."""
        return len(set(acks)) == len(self.others)

    def finish(self, key: str, stamp: Stamp) -> None:
        """Tells all peers that a write is complete."""
        self.send(self.peers, "validate", key=key, stamp=stamp)

    def on_validate(self, sender: str, key: str, stamp: Stamp) -> None:
        """Makes the key readable, unless a newer write has arrived in the meantime."""
        if stamp == self.data.get(key, MISSING)[0]:
            self.invalid.discard(key)
            self.serve(key)


class ReadsInvalidKey(Invalidation):
    """A read does not wait, so it can return a value that other peers do not have yet."""

    def on_client_request(self, request: Any, value: Any) -> None:
        """Answers a "get" immediately."""
        if value[0] == "get":
            self.answer(request, self.data.get(value[1], MISSING)[1])
        else:
            super().on_client_request(request, value)


class ValidatesAnyWrite(Invalidation):
    """The validation of an older write makes a newer, unfinished write readable."""

    def on_validate(self, sender: str, key: str, stamp: Stamp) -> None:
        """Compares the stamps only if this peer has finished the write itself."""
        super().on_validate(sender, key, stamp if sender == self.id else self.data.get(key, MISSING)[0])


class WriterValidatesItself(Invalidation):
    """A writer makes the key readable when its own write finishes, even if it has stored a newer one since."""

    def finish(self, key: str, stamp: Stamp) -> None:
        """Marks the key as valid without comparing the stamps."""
        self.invalid.discard(key)
        super().finish(key, stamp)


class CountsAcksTwice(Invalidation):
    """Two acknowledgements from one peer count as two peers."""

    def has_enough(self, acks: list[str]) -> bool:
        """Counts messages rather than senders."""
        return len(acks) == len(self.others)


class AckFitsAnyWrite(Invalidation):
    """A late acknowledgement of an earlier write counts for the newest write."""

    def on_ack(self, sender: str, key: str, stamp: Stamp) -> None:
        """Ignores the stamp of an acknowledgement whose write has finished."""
        writes = self.writes.get(key, {})
        super().on_ack(sender, key, stamp if stamp in writes else max(writes, default=stamp))


class MajorityIsEnough(Invalidation):
    """A write finishes without the minority, although reads are local."""

    def has_enough(self, acks: list[str]) -> bool:
        """Whether the writer and the senders are a majority."""
        return 2 * (len(set(acks)) + 1) > len(self.peers)


class ValidAfterRestart(Invalidation):
    """A restart makes an unfinished write readable."""

    durable = ("data",)


class NoTieBreak(Invalidation):
    """Of two concurrent writes with the same version, each peer keeps the one that it receives first."""

    def is_newer(self, stamp: Stamp, own: Stamp) -> bool:
        """Compares only the versions."""
        return stamp[0] > own[0]
