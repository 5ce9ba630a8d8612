"""The subclasses of ``pandas.DataFrame`` that some frames of a run are. Each adds one thing that pandas lacks."""

from __future__ import annotations

from html import escape
from typing import Any

import pandas as pd

from groupkit.internal.formulas import without_formulas


class _AcceptsPlainFrames(type):
    """Lets a frame that was read from a file equal the original: ``assert_frame_equal`` compares their classes."""

    def __instancecheck__(cls, instance: object) -> bool:
        return isinstance(instance, pd.DataFrame)


class _Frame(pd.DataFrame, metaclass=_AcceptsPlainFrames):
    """A frame whose pickle is that of a plain one, so that it opens without groupkit."""

    def __reduce__(self) -> tuple[Any, ...]:
        plain = pd.DataFrame(self)
        plain.attrs = self.attrs
        return pd.DataFrame, (), plain.__getstate__()


class _FrameOverTime(_Frame):
    """A frame whose index is the time in seconds."""

    def resample(self, *args: Any, **options: Any) -> Any:  # type: ignore[misc]  # The stubs call it final.
        """Works as ``pandas.DataFrame.resample``. If the index is still in seconds, the error names ``every=``.

        pandas asks for timedeltas instead. But an outage has no rows, so a plot of the resampled rows would lack it.
        A single column is a plain ``Series``, and has pandas' own error.
        """
        try:
            return super().resample(*args, **options)
        except (TypeError, ValueError) as error:
            if self.index.dtype != "float64" or "on" in options:
                raise
            raise type(error)(
                "resample does not work on this index of seconds. For rows at equal distances, write "
                'timeline.committed(every="1s"); log(), status() and leadership() take every=, too'
            ) from None


class WideFrame(_FrameOverTime):
    """A frame whose ``melt`` and ``stack`` give peers the categorical dtype that they have in all other frames.

    ``merge_asof`` needs equal dtypes. Categorical column labels are not enough: ``reset_index`` turns them into text.
    """

    _metadata = ["_peers"]  # pandas hands these attributes on to derived frames
    _peers: tuple[str, ...] = ()

    @property
    def _constructor(self) -> type[WideFrame]:
        return WideFrame

    def melt(self, *args: Any, **options: Any) -> Any:
        """Works as ``pandas.DataFrame.melt``, and makes the column of the peers categorical."""
        long = super().melt(*args, **options)
        peer_column = len(long.columns) - 2  # the values are in the last column
        long.isetitem(peer_column, self._as_peers(long.iloc[:, peer_column]))
        return long

    def stack(self, *args: Any, **options: Any) -> Any:
        """Works as ``pandas.DataFrame.stack``, and makes the level of the peers categorical."""
        return pd.DataFrame.stack(self.set_axis(self._as_peers(self.columns), axis=1), *args, **options)

    def _as_peers(self, labels: Any) -> Any:
        peers = pd.CategoricalDtype(pd.Index(self._peers, dtype="str"))
        return labels.astype(peers) if set(labels.unique()) <= set(self._peers) else labels


class StatusFrame(_FrameOverTime):
    """A frame with categorical peers among the labels of its columns."""

    @property
    def _constructor(self) -> type[StatusFrame]:
        return StatusFrame

    def to_parquet(self, *args: Any, **options: Any) -> Any:
        """Works as ``pandas.DataFrame.to_parquet``, with plain labels: pandas cannot read categorical ones again.

        Use the engine pyarrow: fastparquet crashes on this frame."""
        plain = pd.DataFrame(self).set_axis(pd.Index(self.columns.tolist()).set_names(self.columns.names), axis=1)
        plain.attrs = self.attrs
        return plain.to_parquet(*args, **options)


class ValuesFrame(_Frame):
    """A frame with users' values, such as commands, which may be of any type."""

    @property
    def _constructor(self) -> type[ValuesFrame]:
        return ValuesFrame

    def to_parquet(self, *args: Any, **options: Any) -> Any:
        """Works as ``pandas.DataFrame.to_parquet``. A column that Parquet has no type for is written as text.

        An example is a column of pairs such as ``(1, "x")``. Its values are written with ``repr``.
        """
        plain = pd.DataFrame(self).copy()
        plain.attrs = self.attrs
        for name in plain.columns[plain.dtypes == "object"]:
            try:
                plain[[name]].to_parquet()
            except (ValueError, TypeError, OverflowError, NotImplementedError):
                plain[name] = plain[name].map(repr, na_action="ignore")
        return plain.to_parquet(*args, **options)


class NotRecorded(_Frame):
    """An empty frame of something that the protocol does not record. It prints a ``hint``; derived frames are plain."""

    hint = ""

    def __repr__(self) -> str:
        return f"{pd.DataFrame(self)!r}\n{self.hint}"

    @without_formulas
    def _repr_html_(self) -> str:
        return f"{self.to_html()}<p>{escape(self.hint)}</p>"
