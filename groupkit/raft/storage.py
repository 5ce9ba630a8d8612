"""A peer's disk, with its term, vote, log and snapshot: the interface ``LogStorage``, ``MemoryLog`` and ``SqliteLog``.

``SqliteLog`` never changes a file that it refuses. It first checks the header, then a copy of the file: its tables, the
checksum of every row, gaps in the log, and every pickle. Only then it opens the file itself, and keeps its lock.
"""

from __future__ import annotations

import errno
import os
import re
import shutil
import sqlite3
import sys
import tempfile
import weakref
import zlib
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Protocol

from groupkit.internal.bases import GroupkitError
from groupkit.plain import Stamp, from_bytes, short_repr, to_bytes
from groupkit.plain.states import NeedsOwner
from groupkit.raft.disk_imports import check_imported
from groupkit.raft.disk_pickles import NotData, check_pickle
from groupkit.raft.messages import Snapshot

if TYPE_CHECKING:
    from groupkit.raft.log import Changes, Entry


class LogStorage(Protocol):
    """The methods of a peer's disk. When ``write`` returns, the data is safe; only then the peer answers."""

    def write(self, term: int, vote: str | None, changes: Changes, snapshot: Snapshot | None) -> None:
        """Write all of the arguments to the disk, or none of them, also if this raises. In that case the peer stops.

        Parameters
        ----------
        term : int
            The peer's current term.
        vote : str or None
            The candidate for which it has voted in that term.
        changes : sequence of (int, sequence of entries)
            For each change, the entries from that index on are replaced by the given ones.
        snapshot : Snapshot or None
            A new snapshot, which replaces the entries up to its index.
        """

    def read(self) -> tuple[int, str | None, int, Sequence[Entry], Snapshot | None]:
        """Return (term, vote, index before the first entry, entries, snapshot)."""

    def wipe(self) -> None:
        """Delete everything."""

    def claim(self, owner: str) -> None:
        """Mark the disk as belonging to ``owner``, one peer of one group. Raises if it belongs to another one."""

    def begin(self, least: int) -> int:
        """Count a start of the peer. Returns its number: above ``least`` and all former ones, also after a wipe.

        It is part of the identity of commands, so that they differ from those of an earlier start (diss. 6.3)."""

    def close(self) -> None:
        """Release the disk."""


class DiskError(GroupkitError):
    """The disk raised ``cause`` in one of its methods, ``call``."""

    def __init__(self, call: str, cause: BaseException) -> None:
        super().__init__(call, cause)
        self.call = call
        self.cause = cause
        self.why = ("disk_failed", call, short_repr(cause))


def ask(disk: LogStorage, call: str, *arguments: Any) -> Any:
    """Call a method of the disk; whatever it raises becomes a ``DiskError``."""
    try:
        return getattr(disk, call)(*arguments)
    except Exception as error:
        raise DiskError(call, error) from error


def checked_disk(disk: Any, taken: str) -> LogStorage:
    """Returns ``disk`` if it has all methods of a disk. Otherwise raises a ``TypeError`` that begins with ``taken``."""
    if isinstance(disk, type):
        raise TypeError(f"{taken}, not the class {disk.__name__}: write {disk.__name__}(...), with brackets")
    if not all(callable(getattr(disk, name, None)) for name in vars(LogStorage) if not name.startswith("_")):
        raise TypeError(f"{taken}, not {disk!r}")
    return disk  # type: ignore[no-any-return]


class MemoryLog:
    """The default disk, in memory: fast, and kept over a kill, but not over a restart of the notebook.

    >>> disks = {name: MemoryLog() for name in "abc"}
    >>> cluster = Cluster(3, machine=Counter, storage=disks.get)
    >>> await cluster["a"].group.execute(Counter.Increment(1))
    Index(1)
    """

    __slots__ = ("_base", "_entries", "_lives", "_owner", "_snapshot", "_term", "_vote")

    def __init__(self) -> None:
        self._term = 0
        self._vote: str | None = None
        self._base = 0
        self._entries: list[Entry] = []
        self._snapshot: Snapshot | None = None
        self._owner: str | None = None
        self._lives = 0

    def write(self, term: int, vote: str | None, changes: Changes, snapshot: Snapshot | None) -> None:
        """Keep term, vote, changes of the log and a new snapshot. See ``LogStorage.write``."""
        self._term, self._vote = term, vote
        entries = self._entries
        for first, new in changes:
            place = first - self._base - 1
            if place < len(entries):
                del entries[place:]
            entries.extend(new)
        if snapshot is not None:
            # The entries after the snapshot stay only if the log has its last entry, with the same term (Raft 7).
            replaced = snapshot.index - self._base
            if 0 < replaced <= len(entries) and entries[replaced - 1][0] == snapshot.index_term:
                del entries[:replaced]
            else:
                entries.clear()
            self._snapshot, self._base = snapshot, snapshot.index

    def read(self) -> tuple[int, str | None, int, Sequence[Entry], Snapshot | None]:
        """Return (term, vote, index before the first entry, entries, snapshot)."""
        return self._term, self._vote, self._base, list(self._entries), self._snapshot

    def wipe(self) -> None:
        """Delete term, vote, log and snapshot. The owner stays, and so does the number of starts."""
        self._term, self._vote, self._base, self._entries, self._snapshot = 0, None, 0, [], None

    def claim(self, owner: str) -> None:
        """Mark the disk as belonging to ``owner``. Raises ``ValueError`` if it belongs to another peer."""
        if self._owner not in (None, owner):
            raise ValueError(f"{self!r} is the disk of {self._owner}, not of {owner}: give this peer one of its own")
        self._owner = owner

    def begin(self, least: int) -> int:
        """Count a start of the peer. Returns its number, which is above ``least`` and all former ones."""
        self._lives = max(self._lives, least) + 1
        return self._lives

    def close(self) -> None:
        """Do nothing: a ``MemoryLog`` holds nothing open."""

    def __repr__(self) -> str:
        return f"MemoryLog({len(self._entries)} entries, term {self._term})"


class FailingDisk:
    """A wrapper of ``disk`` for ``fail_disk``: after ``writes`` more writes it is full. It can still be read."""

    def __init__(self, disk: LogStorage, writes: int) -> None:
        self.disk = disk
        self.left = writes
        self.read, self.wipe, self.claim, self.close = disk.read, disk.wipe, disk.claim, disk.close

    def write(self, term: int, vote: str | None, changes: Changes, snapshot: Snapshot | None) -> None:
        """Write to the disk, or raise ``OSError`` if it is full."""
        self._count_write()
        self.disk.write(term, vote, changes, snapshot)

    def begin(self, least: int) -> int:
        """Count a start of the peer. That is a write, too."""
        self._count_write()
        return self.disk.begin(least)

    def _count_write(self) -> None:
        if self.left == 0:
            raise OSError(errno.ENOSPC, "No space left on device")
        self.left -= 1


# -- the disk in a file ------------------------------------------------------------------------------------------------

APPLICATION: Final = 0x67726B74  # "grkt": SQLite's own mark of whose file it is, at byte 68
MAGIC: Final = b"SQLite format 3\0"
# hard: ``last`` is the last index of the log, and ``lives`` the number of the peer's last start.
# entries: ``client`` and ``serial`` are the command's identity, if it has one. ``leader`` is NULL unless the term is a
#   ``Stamp``: a term with the name of its leader, for groups in which one term can have two leaders (bonded quorum).
# snapshot: ``stamp`` is the pickled term at ``idx``, and ``data`` the state of the machine. ``latest`` is a pickled
#   tuple of the last arguments of ``Snapshot``: (latest, round, past), then the voters if it has any. The round is 0.
SCHEMA: Final = """
CREATE TABLE hard (term INTEGER, vote TEXT, owner TEXT, last INTEGER, lives INTEGER, sum INTEGER);
CREATE TABLE entries (idx INTEGER PRIMARY KEY, term INTEGER, command BLOB, client TEXT, serial INTEGER, leader TEXT,
  sum INTEGER);
CREATE TABLE snapshot (idx INTEGER, stamp BLOB, data BLOB, latest BLOB, sum INTEGER);
"""  # every row ends with a checksum of the rest: SQLite itself keeps none


class DamagedLog(GroupkitError):
    """A file cannot be used as a peer's disk. The text has its path and what is wrong; the file was left as it is."""


class SqliteLog:
    """A peer's disk in an SQLite file. It is kept when the Python process is killed.

    Term, vote, entries and snapshot that belong together are written in one transaction.

    Parameters
    ----------
    path : str or path
        The file. It is made if it is not there.
    trusted : bool, optional
        Commands and snapshots are kept as pickles. By default they may hold objects of all packages that the program
        has imported, but nothing like ``os.system`` or ``eval``. That is no protection from a stranger's file.
        ``trusted=False`` opens only data and objects of your own classes; ``trusted=True`` opens any pickle.

    Attributes
    ----------
    release : str or None
        The version of groupkit that has made the file. None for 0.5.0 and earlier.

    Raises
    ------
    DamagedLog
        If the file is damaged, of something else, or in use. It is left untouched.

    Notes
    -----
    ``trusted=False`` opens usual values and containers, arrays, frames, and objects of your own classes. The file still
    chooses their attributes, can refer to your functions, and can use up the memory. With ``trusted=True``, the file
    can run any code.

    Examples
    --------
    >>> cluster = Cluster(3, machine=Counter, storage=lambda name: SqliteLog(f"{name}.db"))
    >>> await cluster["a"].group.execute(Counter.Increment(1))
    Index(1)
    """

    def __init__(self, path: str | os.PathLike[str], *, trusted: bool | None = None) -> None:
        if not isinstance(trusted, bool | None):
            raise TypeError(f"trusted is True or False, not {trusted!r}")
        self._trusted = trusted
        if not isinstance(path, str | os.PathLike):
            raise TypeError(f"SqliteLog takes the path of a file, not {path!r}")
        if os.fspath(path) in ("", b"") or "\0" in str(path):
            raise ValueError(f"SqliteLog takes the path of a file, not {path!r}")
        self.path = Path(path)
        if self.path.is_dir() or (self.path.exists() and self.path.stat().st_size > 0):
            self._inspect()
        elif not self.path.parent.is_dir():
            raise FileNotFoundError(f"the folder of {self.path} does not exist: make it first")
        self._db = self._open()
        weakref.finalize(self, self._db.close)  # or Python 3.13 warns when a cluster is dropped without close()
        hard = self._db.execute("SELECT * FROM hard").fetchone()
        self._term, self._vote, self._owner, self._last, self._lives, _ = hard
        (release,) = self._db.execute("PRAGMA user_version").fetchone()
        self.release = f"{release // 10**6}.{release // 1000 % 1000}.{release % 1000}" if release else None
        self._identity = _identity(self.path)
        _in_use[self._identity] = self

    # -- the methods of ``LogStorage`` -----------------------------------------------------------------------------

    def write(self, term: int, vote: str | None, changes: Changes, snapshot: Snapshot | None) -> None:
        """Write term, vote, changes of the log and a new snapshot in one transaction. See ``LogStorage.write``."""
        db, last = self._db, self._last
        with self._transaction():
            for first, entries in changes:
                db.execute("DELETE FROM entries WHERE idx >= ?", (first,))
                db.executemany("INSERT INTO entries VALUES (?, ?, ?, ?, ?, ?, ?)", _rows(first, entries))
                last = first + len(entries) - 1
            if snapshot is not None and not self._write_snapshot(snapshot):
                last = snapshot.index
            self._set_hard(term, vote, self._owner, last, self._lives)
        self._term, self._vote, self._last = term, vote, last

    @contextmanager
    def _transaction(self) -> Iterator[None]:
        """Commit the statements in the ``with`` block together, or roll them back."""
        self._db.execute("BEGIN IMMEDIATE")
        try:
            yield
            self._db.execute("COMMIT")
        except BaseException:
            with suppress(sqlite3.Error):  # a full disk has ended the transaction already
                self._db.execute("ROLLBACK")
            raise

    def _set_hard(self, term: int, vote: str | None, owner: str | None, last: int, lives: int) -> None:
        """Write the one row of the table ``hard``: Raft's hard state, and what belongs to the whole disk."""
        row = term, vote, owner, last, lives
        change = "UPDATE hard SET term = ?, vote = ?, owner = ?, last = ?, lives = ?, sum = ?"
        self._db.execute(change, (*row, _sum(row)))

    def _write_snapshot(self, snapshot: Snapshot) -> bool:
        """Replace the entries up to the snapshot's index by it. Returns whether the later ones fit it, and stay."""
        db = self._db
        entry = db.execute("SELECT term, leader FROM entries WHERE idx = ?", (snapshot.index,)).fetchone()
        fits: bool = entry == (int(snapshot.index_term), getattr(snapshot.index_term, "leader", None))
        db.execute("DELETE FROM entries WHERE idx <= ? OR NOT ?", (snapshot.index, fits))
        voters = () if snapshot.voters is None else (snapshot.voters,)  # version 0.1.0 has none
        latest = to_bytes((snapshot.latest, 0, snapshot.past, *voters))
        row = (snapshot.index, to_bytes(snapshot.index_term), snapshot.data, latest)
        db.execute("DELETE FROM snapshot")
        db.execute("INSERT INTO snapshot VALUES (?, ?, ?, ?, ?)", (*row, _sum(row)))
        return fits

    def read(self) -> tuple[int, str | None, int, Sequence[Entry], Snapshot | None]:
        """Return (term, vote, index before the first entry, entries, snapshot)."""
        term, vote = self._db.execute("SELECT term, vote FROM hard").fetchone()
        snapshot = None
        if row := self._db.execute("SELECT idx, stamp, data, latest FROM snapshot").fetchone():
            index, stamp, data, later_fields = row
            snapshot = Snapshot(term, index, from_bytes(stamp), data, *from_bytes(later_fields))
        entries: list[Entry] = []
        rows = self._db.execute("SELECT term, leader, command, client, serial FROM entries ORDER BY idx")
        for entry_term, leader, command, client, serial in rows:
            stamp = entry_term if leader is None else Stamp(entry_term, leader)
            ident = None if client is None else (client, serial)
            entries.append((stamp, from_bytes(command), ident))
        return term, vote, 0 if snapshot is None else snapshot.index, entries, snapshot

    def wipe(self) -> None:
        """Delete term, vote, log and snapshot. The owner stays, and so does the number of starts."""
        with self._transaction():
            self._db.execute("DELETE FROM entries")
            self._db.execute("DELETE FROM snapshot")
            self._set_hard(0, None, self._owner, 0, self._lives)
        self._term, self._vote, self._last = 0, None, 0

    def claim(self, owner: str) -> None:
        """Mark the file as belonging to ``owner``. Raises ``DamagedLog`` if it belongs to another peer."""
        if self._owner is None:
            self._set_hard(self._term, self._vote, owner, self._last, self._lives)
            self._owner = owner
        elif self._owner != owner:
            raise DamagedLog(
                f"{self.path} is the disk of {self._owner}, not of {owner}: give this peer a file of its own, or join "
                "with the same name, key (a Cluster's comes from its seed), configuration and machine as before"
            )

    def begin(self, least: int) -> int:
        """Count a start of the peer. Returns its number, which is above ``least`` and all former ones."""
        number: int = max(self._lives, least) + 1
        self._set_hard(self._term, self._vote, self._owner, self._last, number)
        self._lives = number
        return number

    def close(self) -> None:
        """Close the file. Twice is harmless."""
        self._db.close()
        if _in_use.get(self._identity) is self:
            del _in_use[self._identity]

    @property
    def owner(self) -> str | None:
        """The peer and the group that have claimed the file, or None."""
        return self._owner  # type: ignore[no-any-return]

    def __repr__(self) -> str:
        return f"SqliteLog({str(self.path)!r})"

    # -- opening -------------------------------------------------------------------------------------------------------

    def _open(self) -> sqlite3.Connection:
        """Open and lock the file, and create its tables if it is new."""
        try:
            db = sqlite3.connect(self.path, isolation_level=None, check_same_thread=False, timeout=0)
        except sqlite3.Error as error:
            raise OSError(f"{self.path} cannot be opened: {error}. Name a file that you may write") from error
        try:
            db.execute("PRAGMA locking_mode = EXCLUSIVE")
            db.execute("PRAGMA synchronous = FULL")
            db.execute("BEGIN EXCLUSIVE")  # takes the lock now, and keeps it
            if db.execute("PRAGMA application_id").fetchone()[0] != APPLICATION:
                db.execute(f"PRAGMA application_id = {APPLICATION}")
                major, minor, patch = map(int, re.findall(r"\d+", sys.modules["groupkit"].__version__)[:3])
                db.execute(f"PRAGMA user_version = {major * 10**6 + minor * 1000 + patch}")
                for statement in SCHEMA.split(";"):
                    db.execute(statement)
                row = (0, None, None, 0, 0)
                db.execute("INSERT INTO hard VALUES (?, ?, ?, ?, ?, ?)", (*row, _sum(row)))
            db.execute("COMMIT")
        except sqlite3.Error as error:
            db.close()
            raise DamagedLog(
                f"{self.path} cannot be used: {error}. Is another peer or another notebook using it?"
            ) from error
        return db

    def _inspect(self) -> None:
        """Check, before the file is opened for writing, whose it is, and (on a copy) whether it is undamaged."""
        if not self.path.is_file():
            self._refuse("it is not a file")
        if _identity(self.path) in _in_use:  # to open and close it here would release the lock
            raise DamagedLog(f"{self.path} cannot be used: another peer of this notebook is using it, close that first")
        with self.path.open("rb") as file:
            head = file.read(72)
        # SQLite's header has the page size at byte 16, and at byte 18 two ones if the file has no write-ahead log.
        if head[:16] != MAGIC:
            self._refuse("it is not an SQLite file")
        if int.from_bytes(head[68:72], "big") != APPLICATION or head[18:20] != b"\1\1":
            self._refuse("it is an SQLite file of something else")
        page, journal = int.from_bytes(head[16:18], "big"), Path(f"{self.path}-journal")
        if not journal.exists() and (not page or self.path.stat().st_size % page):
            self._refuse("it is damaged (cut off in the middle of a page)")
        with tempfile.TemporaryDirectory(prefix="groupkit-") as folder:
            copy = Path(folder) / self.path.name
            for suffix in ("", "-journal"):
                beside = Path(f"{self.path}{suffix}")
                if beside.exists():
                    shutil.copyfile(beside, f"{copy}{suffix}")
            db = sqlite3.connect(copy)
            try:
                self._inspect_tables(db)
            except DamagedLog:
                raise
            except Exception as error:
                self._refuse(f"it is damaged ({error})")
            finally:
                db.close()

    def _inspect_tables(self, db: sqlite3.Connection) -> None:
        verdict = db.execute("PRAGMA quick_check").fetchone()[0]
        if verdict != "ok":
            self._refuse(f"it is damaged ({verdict})")
        tables = [sql for (sql,) in db.execute("SELECT sql FROM sqlite_master ORDER BY rowid")]
        if tables != [statement.strip() for statement in SCHEMA.split(";")[:-1]]:
            self._refuse("it is damaged (its tables are not those of a peer's disk)")
        rows = {table: list(db.execute(f"SELECT * FROM {table}")) for table in ("hard", "entries", "snapshot")}
        for table, table_rows in rows.items():
            for row in table_rows:
                if row[-1] != _sum(row[:-1]):
                    self._refuse(f"it is damaged (a row of {table!r} has another checksum than its content)")
        if len(rows["hard"]) != 1 or len(rows["snapshot"]) > 1:
            self._refuse("it is damaged (not one term and vote, and at most one snapshot)")
        [(_, _, _, last, _, _)] = rows["hard"]
        base = max([index for index, *_ in rows["snapshot"]], default=0)
        if [index for index, *_ in rows["entries"]] != list(range(base + 1, last + 1)):
            self._refuse(f"entries are missing: there are {len(rows['entries'])} of those from {base + 1} to {last}")
        for _, _, command, *_ in rows["entries"]:
            self._inspect_pickle("a command", command)
        for _, stamp, state, latest, _ in rows["snapshot"]:
            for blob in (stamp, latest) if state is None else (stamp, state, latest):
                self._inspect_pickle("the snapshot", blob)

    def _inspect_pickle(self, subject: str, blob: bytes) -> None:
        try:
            if self._trusted is None:
                check_imported(blob)
            elif not self._trusted:
                check_pickle(blob)
            from_bytes(blob)
        except NeedsOwner:
            pass  # the pickle refers to its state machine, so it cannot be loaded without one. That is no damage
        except NotData as error:
            raise DamagedLog(
                f"{self.path} was not opened: {subject} in it has {error}, which is not plain data and could run code. "
                "If you or your peers wrote the file, use SqliteLog(path, trusted=True)"
            ) from None
        except Exception as error:
            self._refuse(f"{subject} in it cannot be read ({short_repr(error)})")

    def _refuse(self, why: str) -> None:
        raise DamagedLog(
            f"{self.path} cannot be a peer's disk: {why}. "
            "It was left as it is; move it away to begin with an empty disk"
        )


_in_use: weakref.WeakValueDictionary[tuple[int, int], SqliteLog] = weakref.WeakValueDictionary()


def _identity(path: Path) -> tuple[int, int]:
    """Returns what identifies a file under any of its names."""
    status = path.stat()
    return status.st_dev, status.st_ino


def _sum(row: Sequence[Any]) -> int:
    """Returns a checksum of plain values."""
    total = 0
    for value in row:
        total = zlib.crc32(value if isinstance(value, bytes) else f"{value!r};".encode(), total)
    return total


def _rows(first: int, entries: Sequence[Entry]) -> list[tuple[Any, ...]]:
    """Returns the rows of the table ``entries`` for these entries, from index ``first`` on."""
    rows = []
    for index, (term, command, ident) in enumerate(entries, first):
        packed = to_bytes(command)
        row = (index, int(term), packed, *(ident or (None, None)), getattr(term, "leader", None))
        rows.append((*row, _sum(row)))
    return rows
