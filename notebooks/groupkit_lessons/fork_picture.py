"""Draws the slider's picture of lesson 5: the leader's last messages, the time of a fork, and who wins its futures."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import pandas as pd

from groupkit import Timeline
from groupkit.pictures.shapes import Area, Label, Line, Scale, Shape, rectangle
from groupkit_lessons.picture import WIDTH, Picture, arrow

FIRST_TIME: Final = 5.7  # in seconds; the client makes the leader send several messages after this time
CRASH_TIME: Final = 6.0
TOP: Final = 40  # of the leader's row; in pixels, like the other lengths
ROW_HEIGHT: Final = 22
BARS_LEFT: Final = 356
BARS_WIDTH: Final = 90


def crashed_leader(run: Timeline) -> str:
    return str(run.faults().query("verb == 'kill'")["peer"].iloc[0])


def messages_of_leader(run: Timeline) -> pd.DataFrame:
    """Returns the delivered messages of the leader that crashes, of the kinds that reset an election timer."""
    messages = run.messages().query("fate == 'delivered' and kind in ['append', 'commit', 'heartbeat']")
    return messages[messages["src"] == crashed_leader(run)]


def last_messages(run: Timeline) -> pd.DataFrame:
    """Returns the last of those messages for each follower."""
    return messages_of_leader(run).sort_values("arrived").drop_duplicates("dst", keep="last")


def fork_picture(run: Timeline, time: float, wins: Mapping[str, int]) -> Picture:
    """Draws a row for each peer, with the recorded messages on the left, and the peer's wins on the right."""
    leader, last, futures = crashed_leader(run), last_messages(run), sum(wins.values())
    peers = sorted(map(str, run.peers), key=lambda peer: peer != leader)
    ys = {peer: TOP + row * ROW_HEIGHT for row, peer in enumerate(peers)}
    axis, bottom = Scale(FIRST_TIME, CRASH_TIME + 0.02, 24, BARS_LEFT - 14), TOP + len(peers) * ROW_HEIGHT - 10
    fork_x, crash_x = axis.pixel(time), axis.pixel(CRASH_TIME)
    shapes: list[Shape] = [
        Area(rectangle(fork_x, TOP - 12, axis.last, bottom), "accent", 0.18),
        Label(f"wins of {futures}", BARS_LEFT, TOP - 20, "ink", "left", bold=True),
    ]
    for peer, y in ys.items():
        shapes.append(Label(peer, 10, y, "ink", size=13, bold=True))
        if peer == leader:
            shapes.append(Line([(axis.first, y), (crash_x, y)], "leader1", 3))
            shapes.append(Label("× crashes", crash_x - 4, y, "amber_text", "left", bold=True))
            continue
        right = BARS_LEFT + BARS_WIDTH * wins.get(peer, 0) / futures
        shapes.append(Line([(axis.first, y), (axis.last, y)], "rule", 1))
        shapes.append(Area(rectangle(BARS_LEFT, y - 7, right, y + 7), "leader2"))
        shapes.append(Label(str(wins.get(peer, 0)), right + 4, y, "ink", "left"))
    for row, message in messages_of_leader(run).query(f"sent >= {FIRST_TIME}").iterrows():
        start, end = (axis.pixel(message["sent"]), TOP), (axis.clipped(message["arrived"]), ys[message["dst"]])
        shapes += arrow(start, end, "leader1" if row in last.index else "idle")
    sent = last["sent"].max()
    caption = f"last message, sent at {sent:.3f} s"
    shapes += [
        Label(caption, min(max(axis.pixel(sent), 110), BARS_LEFT - 106), TOP - 20, "leader1", bold=True),
        Line([(fork_x, TOP - 12), (fork_x, bottom + 2)], "ink", 1.5, dashed=True),
        Label("the fork: new random numbers from here on", min(max(fork_x, 140), WIDTH - 140), bottom + 25, "ink"),
    ]
    shapes += [Label(f"{tick:g} s", axis.pixel(tick), bottom + 9, "quiet", size=11) for tick in axis.ticks(70)]
    counts = ", ".join(f"{peer} {count}" for peer, count in sorted(wins.items()))
    return Picture(shapes, bottom + 34, f"The fork is at {time:.3f} s. Wins: {counts}. The {caption}.")
