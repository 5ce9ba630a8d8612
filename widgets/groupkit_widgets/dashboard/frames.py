"""The keys of a *frame*, the JSON message that carries a live run to a page.

``groupkit/pictures/js/run/store.js`` reads these keys, so change both sides. Saved pages have many of them, too, and
``groupkit/pictures/page/json_data.py`` describes the layout of their values. Times are virtual seconds.
``LiveWidget._send_frame`` adds the number of the frame, and the keys that only the widget and its ``Selection`` know.
"""

from typing import Any, Literal, TypedDict

JsonList = list[Any]
JsonObject = dict[str, Any]

TIME_DIGITS = 6  # Times that a page compares with each other must be rounded alike.


class Story(TypedDict):
    """What slow motion adds to the picture."""

    parts: list[str]  # The caption in pieces. The second one, the fourth one and so on are names of peers.
    counted: list[str]  # The peers that the caption is about, if they are too many to name.
    labels: dict[str, str]  # A few words to stand beside a peer, by its name.
    words: dict[str, str] | None  # The words of the scene's messages, by their numbers. With None, the page chooses.
    snapshots: dict[str, int]  # For each peer that has a snapshot, the last index that it stands for.
    reading: bool  # The clock nearly stands, so that the viewer can read the caption.


class Status(TypedDict):
    """The keys that describe the present. Each frame has them all, and a change of any of them is news."""

    pace: float  # The pace that the user has set. JSON has no infinity, so -1 stands for it.
    speed: float  # The real pace, which slow motion and *Next change* may have changed.
    slow: str | None  # The kind of scene in slow motion. It is "" between two scenes, and None while it is off.
    story: Story | None  # It is None while slow motion is off.
    paused: bool
    ended: str  # Why the simulation has ended, or "".
    faults: int | None  # The seed of the random faults, while they are on.
    broken: bool  # Whether ``recover`` has anything to do.
    obstacle: str  # Why the group, or a part of it, makes no progress, or "".
    caption: str  # Why the clock stands still or when it will, or what slow motion shows, or "".
    answers: dict[str, str]  # By peer, the recent outcome of a click on *Read here*, such as "answered 3".
    clients: int | None  # How many background clients run. A ``Network`` cannot have any, and gives None.
    cells: int  # How many cells the notebook has run. A page ends a close-up when this changes.


class Content(Status):
    """The keys that both kinds of frame have. A page appends each list to what it has since the last full frame."""

    t: float  # The present time.
    origin: str  # How a fork or a replay differs from its recording, or "".
    rows: JsonList  # What has happened to the peers and the links.
    says: JsonList  # The lines of the *feed*, which is the list of events in words.
    stops: JsonList  # The clients that were stopped, and when.
    msgs: JsonList  # The messages between peers.
    late: JsonList  # The messages that were delayed on their way.
    fates: JsonList  # What became of the messages that were not delivered as planned, such as lost ones.
    roles: JsonObject  # For ``Leadership``: the new changes of each peer's role.


class Replacements(TypedDict, total=False):
    """The keys of ``FullFrame`` that a delta may give a new value. Each is left out while the old value holds."""

    outages: JsonObject  # Only those of its keys that have changed, and that are not in ``spliced``.
    spliced: JsonObject  # For each list of ``outages`` that has changed: how. See ``splices.py``.
    outline: JsonObject
    mail: float


class DeltaFrame(Content, Replacements):
    """What is new since the frame before."""

    k: Literal["delta"]
    news: bool  # It is False if only time has passed.
    found: JsonList  # The *findings* that have begun or ended: periods such as a leadership or a peer's downtime.


class Beginning(TypedDict):
    """The state before the first row of a full frame, as ``json_data.beginning`` returns it."""

    base: JsonObject  # The peers.
    wires: JsonList  # The links that differ from how they were built.
    committed: JsonObject  # The committed index of the group and of each peer.
    found: JsonList  # The findings that had not ended by then, and all later ones.


class FullFrame(Content, Beginning):
    """Everything that a new page needs."""

    k: Literal["full"]
    news: Literal[True]
    meta: JsonObject  # The facts about the run that no delta changes.
    since: float  # The time of the ``Beginning``.
    oldest: float  # The earliest time that the recorder still has.
    mail: float  # From this time on, the page has every message.
    outages: JsonObject  # The bands of the chart, and the sentence below it.
    outline: JsonObject | None  # What the chart needs of the time before ``since``, if rows were left out.


def status_in(frame: Status) -> dict[str, object]:
    """Returns the keys of ``Status`` in a frame, with their values."""
    return {key: value for key, value in frame.items() if key in Status.__required_keys__}
