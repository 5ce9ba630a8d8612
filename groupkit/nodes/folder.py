"""``Folder``: the files of an ``Adapter``, as a part of its simulated disk.

Each start of a peer gets a new temporary folder, filled from the simulated disk. So what the crashed node still writes,
such as the buffer of an open file, is lost. To read all files is slow, and a healthy disk loses nothing. So the host
calls ``save`` only at a crash, when a fault of the disk begins, and from then on after each handler.
"""

import shutil
import tempfile
import weakref
from functools import cached_property
from pathlib import Path
from typing import Any, ClassVar, Final

FILES: Final = "(files)"  # the key on a disk. Its value has the bytes of each file by its name, and None for a folder


class Folder:
    """The files of one life of a peer, which begins with ``disk``. Nothing is written until ``path`` is read."""

    # Where the folders are made, or None for the system's usual place. A worker process sets it (``processes.py``).
    location: ClassVar[str | None] = None

    def __init__(self, disk: dict[str, Any]) -> None:
        self._files: dict[str, bytes | None] = disk.get(FILES, {})

    @cached_property
    def path(self) -> Path:
        """The real folder. It is removed with this object or at the exit, but stays if the process is killed."""
        root = Path(tempfile.mkdtemp(prefix="groupkit-", dir=self.location))
        weakref.finalize(self, shutil.rmtree, root, ignore_errors=True)
        for name, data in self._files.items():  # sorted, so a folder comes before its files
            if data is None:
                (root / name).mkdir()
            else:
                (root / name).write_bytes(data)
        return root

    def save(self, disk: dict[str, Any]) -> None:
        """Writes what the files hold now to ``disk``."""
        if "path" in vars(self):
            paths = sorted(self.path.rglob("*"))
            files = {str(path.relative_to(self.path)): path.read_bytes() if path.is_file() else None for path in paths}
            if files != self._files:
                disk[FILES] = self._files = files
