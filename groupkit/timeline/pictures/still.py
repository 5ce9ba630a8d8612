"""A run in one line of text, and its *still picture*: a static SVG that needs no kernel."""

from __future__ import annotations

import textwrap
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from operator import itemgetter

from groupkit.plain.text import svg_text as escape
from groupkit.timeline.analysis.derived_rows import losses_of, with_derived
from groupkit.timeline.analysis.incremental import ReaderCache, seen_in
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.figure import svg
from groupkit.timeline.figure.bars import STUCK, short_name
from groupkit.timeline.figure.commit_lane import CommitLane, index_range
from groupkit.timeline.figure.content import Commits, content_of
from groupkit.timeline.figure.measures import SIZE
from groupkit.timeline.figure.shapes import Label, Line, Scale, Shape, fitting, index_ticks
from groupkit.timeline.figure.words import in_words
from groupkit.timeline.pictures.bands import bands_of, sentence_of
from groupkit.timeline.pictures.chart import Chart
from groupkit.timeline.pictures.clients import Clients, ClientSign, client_stops
from groupkit.timeline.pictures.colours import DARK, LIGHT, Theme
from groupkit.timeline.pictures.health import HURT, STOPPED, WELL, Health, HealthReader
from groupkit.timeline.pictures.outline import MAX_OUTAGES
from groupkit.timeline.pictures.settings import settings_line
from groupkit.timeline.pictures.still_ring import HEIGHT, RING, ring_elements
from groupkit.timeline.pictures.titles import title_bars
from groupkit.timeline.protocols import recorded
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import SENT_AT
from groupkit.timeline.sentences import counted


def headline(timeline: Recording) -> str:
    """Returns the run in one line: ``5 peers, 0 to 12.5 s, 3 terms led by 2 peers, 40 committed, …, seed 7``.

    What its protocol does not have is left out.
    """
    meta, certain = timeline.meta, recorded(timeline.recorder).certain
    periods, committed = periods_of(timeline.recorder), seen_in(timeline.recorder).committed
    if losses_of(timeline.recorder):  # the highest index may be that of a lost entry
        committed = present_of(timeline.recorder).group.values[-1]
    parts = [counted(len(timeline.peers), "peer"), f"{timeline.start:.4g} to {timeline.end:.4g} s"]
    if periods.leaders:
        terms, leaders = len(periods.terms), counted(len(periods.leaders), "peer")
        parts.append(f"{counted(terms, 'term', ',')} led by {leaders}" if terms else f"led by {leaders}")
    elif "leader" in certain:
        parts.append("no leader")
    if committed or "committed" in certain:
        parts.append(f"{committed:,} committed")
    messages = len(timeline.recorder.sent) + timeline.dropped.messages
    parts += [counted(messages, "message", ","), f"seed {meta.get('seed')}"]
    return ", ".join(filter(None, [*parts, settings_line(meta, explained=False)]))


WIDTH = 900  # pixels, of a picture with the chart
TOP = 36  # pixels for the health line
LINE = 17  # pixels for a line of the text below the chart
CLAUSE_LINES = 3  # at most: the reason of a user's invariant may have any length
LOW_CHART = 132  # pixels: the height of a chart above the messages
MOST_LANES = 25  # peers whose messages are drawn
MOST_MESSAGES = 400  # of more messages the newest
LEVEL_COLOURS = {WELL: "green", HURT: "amber_text", STOPPED: "red"}

_HEALTH = ReaderCache(HealthReader, with_derived)
_CLIENTS = ReaderCache(lambda _: Clients())


def client_signs(timeline: Recording) -> list[ClientSign]:
    """Returns the signs of the clients at the end of a run."""
    clients = _CLIENTS.of(timeline.recorder)
    # The number 0 stands for calls that are not from ``cluster.client()``. Only the other numbers can be stopped.
    has_clients = any(number != 0 for number in clients.states)
    inputs = timeline.recorder.inputs if has_clients else ()
    signs = clients.signs(timeline.end, {number for number, _ in client_stops(inputs)})
    for band in bands_of(timeline, MAX_OUTAGES) if signs else ():
        # The chart's band "client stuck" does not count an outage of the group before it. Limit the sign to the band's
        # duration, or the picture would show two durations for one wait.
        if band.open and band.style == STUCK:
            return [sign._replace(waited=min(sign.waited, band.duration)) for sign in signs]
    return signs


def health_of(timeline: Recording) -> Health:
    """Returns the health of the group at the end of a run."""
    return _HEALTH.of(timeline.recorder).health().at_end(bands_of(timeline, MAX_OUTAGES))


def still(
    timeline: Recording, *, ring: bool = False, plot: bool = True, since: float = 0.0, details: bool = False
) -> str:
    """Returns the still picture of a run as SVG, for saved notebooks, ``_repr_html_`` and pages without JavaScript.

    It has the health line of the run's end. ``ring``: the peers as they were then. ``plot``: the chart from ``since``
    (virtual seconds) on; if the protocol commits nothing, the messages stand below it. ``details``: the chart has an
    index axis, and the peers that are behind.
    """
    width, health = WIDTH if plot else RING, health_of(timeline)
    elements = [_group(_health_line(health, timeline, width), 0)]
    if ring:
        elements += ring_elements(timeline, health, client_signs(timeline))
    if plot:
        start = max(timeline.start, min(since, timeline.end))
        elements.insert(0, f"<desc>{escape(in_words(timeline, start, timeline.end))}</desc>")
        elements += _chart(timeline, RING + 8 if ring else 8, start, details)
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="gk-still" viewBox="0 0 {width} {HEIGHT}" width="{width}" '
        f'height="{HEIGHT}" role="img" font-family="sans-serif" font-size="11"><title>{escape(headline(timeline))}'
        f"</title><style>{_style()}</style>"
        f'<rect class="fill-paper" width="{width}" height="{HEIGHT}"/>{"".join(elements)}</svg>'
    )


def _health_line(health: Health, timeline: Recording, width: int) -> Iterator[Shape]:
    """Yields the health line with its time, and the settings. A narrow picture needs several lines."""
    colour, settings = LEVEL_COLOURS.get(health.level, "quiet"), settings_line(timeline.meta, explained=False)
    is_calm = len(health.leaders) == 1 and health.level != STOPPED
    yield Label(health.head, 8, 14, "ink" if is_calm else colour, "left", 14, bold=True)
    yield Label(f"at {timeline.end:.4g} s", width - 8, 14, "quiet", "right")
    is_narrow = width == RING  # the picture has no chart
    x, y, size = (8, 30, SIZE) if is_narrow else (18 + 1.1 * svg.text_width(health.head, 14), 14, 13)
    room = width - x - (8 if is_narrow else 88 + svg.text_width(settings, SIZE))  # 88 pixels are for the time
    rest_colour = "ink" if health.level == STOPPED else colour  # text such as "now: a leads" must not be red
    yield Label(fitting(health.rests, room, svg.text_width, size), x, y, rest_colour, "left", size)
    if settings:
        x, y = (width - 8, HEIGHT - 8) if is_narrow else (width - 88, 14)
        yield Label(settings, x, y, "quiet", "right")


def _style() -> str:
    """Returns the CSS of the picture, which follows the light or dark theme of the browser."""
    return (
        ".gk-still{max-width:100%;height:auto}"
        f"{_colours(LIGHT)}@media (prefers-color-scheme:dark){{{_colours(DARK)}}}"
    )


def _colours(theme: Theme) -> str:
    return "".join(f".gk-still {name}{{{style}}}" for name, style in svg.styles(theme).items())


def _chart(timeline: Recording, left: float, start: float, details: bool) -> Iterator[str]:
    """Yields the chart from the time ``start`` on and its sentence, to the right of the pixel ``left``."""
    end = timeline.end if timeline.end > start else start + 1.0
    content, measure = content_of(timeline, start, end), svg.text_width
    if titled := title_bars(timeline, timeline.end):  # a user's protocol with a role such as "primary"
        content = content._replace(leaders=titled)
    bands = bands_of(timeline, MAX_OUTAGES if start > timeline.start else None)
    texts = []
    for clause in sentence_of(timeline, bands):
        texts += textwrap.wrap(clause.text, round((WIDTH - left) / 6.5), max_lines=CLAUSE_LINES, placeholder=" …")
    height = HEIGHT - TOP - LINE * len(texts) - 6
    lines = [Label(text, left, LINE * row + 10, "ink", "left") for row, text in enumerate(texts)]
    # Where a committed index goes back (``falls``), its line needs a label and an axis with numbers.
    if content.commits is not None and content.commits.falls:
        details = True
    margin = 0.0  # left of the chart: for the peers' names beside the messages, or for indexes of five digits or more
    if content.commits is None:
        margin = 10 + max((measure(short_name(peer), SIZE) for peer in timeline.peers[:MOST_LANES]), default=0.0)
    elif details:
        margin = 10 + measure(f"{max(content.commits.group.values):5}".replace(" ", "0"), SIZE)
    time = Scale(start, end, left + margin, WIDTH - 8)
    chart = Chart(content, bands, time, LOW_CHART if content.commits is None else height, measure)
    shapes = list(chart.shapes())
    if content.commits is None:
        shapes += _messages(timeline, time, LOW_CHART + 4, height)
    elif details:
        shapes += _commit_details(chart, content.commits)
    else:
        shapes += chart.commit_line(content.commits)
    yield _group(shapes, TOP)
    yield _group(lines, TOP + height)


def _group(shapes: Iterable[Shape], top: float) -> str:
    return f'<g transform="translate(0 {top:g})">{"".join(map(svg.element, shapes))}</g>'


def _commit_details(chart: Chart, commits: Commits) -> Iterator[Shape]:
    """Yields the committed index with its axis, and the peers that are behind, as the matplotlib figure has them."""
    time = chart.time
    index = Scale(*index_range(commits, time.low, time.high), chart.bottom, chart.top)
    yield from CommitLane(commits, time, index, chart.content.now, chart.measure).shapes(total=False, counts=False)
    yield Label("index", time.first - 6, chart.top - 9, "quiet", "right", SIZE)
    for tick in index_ticks(index):
        yield Label(f"{tick:.0f}", time.first - 6, index.pixel(tick), "quiet", "right", SIZE)


def _messages(timeline: Recording, time: Scale, top: float, bottom: float) -> Iterator[Shape]:
    """Yields a line for each peer, and a thin one for each message. A red one ends half-way: the message was lost."""
    recorder = timeline.recorder
    shown: Sequence[str] = timeline.peers[:MOST_LANES]
    hidden = len(timeline.peers) - len(shown)
    end = bisect_right(recorder.sent, time.high, key=itemgetter(SENT_AT))
    newest = recorder.sent[max(0, end - MOST_MESSAGES) : end]
    is_part = newest and newest[0][SENT_AT] > time.low and (end > MOST_MESSAGES or recorder.dropped_messages)
    title = f"Messages; those before {newest[0][SENT_AT]:.4g} s are left out" if is_part else "Messages"
    yield Label(f"{title}; {hidden} more peers are not drawn" if hidden else title, time.first, top + 6, "ink", "left")
    lane_height = (bottom - top - 14) / max(1, len(shown))
    lanes = {peer: top + 14 + lane_height * (position + 0.5) for position, peer in enumerate(shown)}
    for peer, y in lanes.items():
        yield Line([(time.first, y), (time.last, y)], "faint", 1.0)
        yield Label(short_name(peer), time.first - 6, y, "ink", "right", min(SIZE, lane_height))
    for number, sent, arrival, src, dst, _ in newest:
        if time.low <= sent <= time.high and src in lanes and dst in lanes:
            fate, _ = recorder.fates.get(number, ("delivered", 0.0))
            arrives = fate in ("delivered", "duplicate")
            last = sent if arrival is None else arrival
            # ``reach`` and ``visible`` are shares of the path from ``src`` to ``dst``. A message to a peer that is down
            # travels all of it. One that is still under way is cut at the right edge of the chart.
            reach = 1.0 if arrives or fate == "down" else 0.5
            visible = reach if last <= time.high else min(reach, (time.high - sent) / (last - sent))
            tip = time.pixel(sent + (last - sent) * visible), lanes[src] + (lanes[dst] - lanes[src]) * visible
            yield Line([(time.pixel(sent), lanes[src]), tip], "quiet" if arrives else "red", 0.8)
