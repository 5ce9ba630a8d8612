"""A list of recorded rows that counts how many of them are read."""


class CountedRows(list):
    """Counts the rows that are read, except for ``rows[0]``, which is used to find the start of the run."""

    read = 0

    def __iter__(self):
        self.read += len(self)
        return super().__iter__()

    def __getitem__(self, key):
        found = super().__getitem__(key)
        if isinstance(key, slice):
            self.read += len(found)
        elif key != 0:
            self.read += 1
        return found
