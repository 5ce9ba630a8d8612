"""``Folder``, which makes the files of an ``Adapter`` part of its simulated disk.

Each time a peer starts, it gets a new temporary folder, which is filled from the simulated disk. Anything that the
crashed node writes afterwards, such as the buffer of an open file, goes to the old folder and is lost.

Reading all the files is slow, and a healthy disk never loses data. The host therefore calls ``save`` only at a crash,
when a disk fault begins, and from then on after each handler.
"""

import shutil
import tempfile
import weakref
from functools import cached_property
from pathlib import Path
from typing import Any, ClassVar, Final

# The key under which the files are stored on a disk. Its value maps each file's name to its bytes, and each subfolder's
# name to None.
FILES: Final = "(files)"


class Folder:
    """The files of a peer between one start and the next crash, initialised from ``disk``.

    No real files are created until ``path`` is first accessed.
    """

    # Where the folders are created, or None for the system's default. Worker processes set this (``processes.py``).
    location: ClassVar[str | None] = None

    def __init__(self, disk: dict[str, Any]) -> None:
        self._files: dict[str, bytes | None] = disk.get(FILES, {})

    @cached_property
    def path(self) -> Path:
        """The real folder, which is removed when this object is garbage-collected or when Python exits.

        It is left behind if the Python process is killed.
        """
        root = Path(tempfile.mkdtemp(prefix="groupkit-", dir=self.location))
        weakref.finalize(self, shutil.rmtree, root, ignore_errors=True)
        for name, data in self._files.items():  # sorted, so a folder comes before its files
            if data is None:
                (root / name).mkdir()
            else:
                (root / name).write_bytes(data)
        return root

    def save(self, disk: dict[str, Any]) -> None:
        """Stores the current contents of the files on ``disk``."""
        if "path" in vars(self):
            paths = sorted(self.path.rglob("*"))
            files = {str(path.relative_to(self.path)): path.read_bytes() if path.is_file() else None for path in paths}
            if files != self._files:
                disk[FILES] = self._files = files
