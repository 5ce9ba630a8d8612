"""``Details``: the parts of a failed storm's report that are collected at the time of the failure."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from groupkit.internal.secrets import HIDDEN, Secrets, has_secret_key, hide, masked


@dataclass(frozen=True, kw_only=True)
class Details:
    """What a report says about a failure, as plain text, so that it can be pickled and outlives the cluster.

    The sentences are masked here, and wrapped by the report. ``tables`` are already laid out, so the caller
    must mask each value first. Users store pickles of this class, so give each new field a default.
    """

    headline: str  # What failed.
    seen: str = ""  # What was seen, and what was expected.
    contrast: tuple[tuple[str, str], ...] = ()  # A label and a value for each of two replicas that should agree.
    suspects: tuple[str, ...] = ()  # The possible causes, if the actual one is not known.
    advice: tuple[str, ...] = ()
    tables: tuple[tuple[str, ...], ...] = ()  # The lines of each section of evidence, starting with its heading.
    has_final_command: bool = False  # Whether the storm had sent its own command to check that the group recovers.
    secrets: Secrets = field(default=frozenset(), repr=False)  # The strings that the report must not show.

    def __post_init__(self) -> None:
        is_secret = has_secret_key(self.headline)  # The values are results of a call such as query("password").
        vars(self).update(
            headline=masked(self.headline),
            seen=masked(self.seen),
            contrast=tuple((label, HIDDEN if is_secret else masked(value)) for label, value in self.contrast),
            advice=tuple(map(masked, self.advice)),
        )

    def hiding(self, secrets: Secrets) -> Details:
        """Returns a copy whose sentences do not contain the ``secrets``."""
        return replace(
            self,
            headline=hide(self.headline, secrets),
            seen=hide(self.seen, secrets),
            contrast=tuple((label, hide(value, secrets)) for label, value in self.contrast),
            advice=tuple(hide(text, secrets) for text in self.advice),
            secrets=secrets,
        )
