"""Make docs/election.gif, the moving picture of the README: a leader is killed, and the others elect another one.

    python docs/make_film.py [file]

It takes screenshots of a recorded run in headless Chromium, so it shows the same on every computer.
"""

import io
import re
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from PIL import Image
from playwright.sync_api import sync_playwright

from groupkit import Cluster, ConsensusConfig, Counter, Timeline, run
from tests.browser.chromium import CHROMIUM_FLAGS, find_chromium

BRISK = ConsensusConfig(heartbeat_interval=0.1, election_timeout=0.5, election_timeout_jitter=0.3)
WIDTH, TOP, HEIGHT = 940, 62, 416  # of what is shown, in pixels
MILLISECONDS = 70  # of each picture
COLOURS = 128


async def story() -> Timeline:
    """Writes, a dead leader, an election, more writes."""
    async with Cluster(5, machine=Counter, config=BRISK, seed=7) as cluster:
        leader = await cluster.when().leader_elected()
        await cluster.when().converged()
        await cluster.clock.sleep(0.2)
        for n in (3, 4):
            await cluster[leader].group.execute(Counter.Increment(n))
        await cluster.clock.sleep(0.03)
        cluster.kill(leader)
        leader = await cluster.when().leader_changed()
        for n in (5, 6):
            await cluster[leader].group.execute(Counter.Increment(n))
        await cluster.clock.sleep(0.05)
        return cluster.timeline


def moments(timeline: Timeline) -> Iterator[float]:
    """The virtual time of each picture: slow while messages are on their way, fast while timers run out."""
    kill = timeline.faults()["start"].iloc[0]
    won = timeline.leadership()["start"].iloc[-1]
    time = kill - 0.1
    while time < timeline.end:
        yield time
        time += 0.015 if kill + 0.03 < time < won - 0.1 else 0.0035


def main(path: Path) -> None:
    timeline = run(story, seed=7)
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        file = Path(folder) / "run.html"
        timeline.to_html(file)
        text = file.read_text(encoding="utf-8").replace("const replay =", "const replay = window.film =")
        file.write_text(re.sub("<meta http-equiv[^>]*>", "", text), encoding="utf-8")  # its policy allows no change
        browser = playwright.chromium.launch(executable_path=find_chromium(), args=CHROMIUM_FLAGS)
        page = browser.new_page(viewport={"width": WIDTH, "height": 900})
        page.goto(file.as_uri())
        pictures = []
        for time in moments(timeline):
            page.evaluate("time => { film.store.lookAt(time); film.dirty = true; }", time)
            page.wait_for_function("time => Math.abs(film.root.dataset.now - time) < 1e-5", arg=time)
            shot = page.screenshot(clip={"x": 0, "y": TOP, "width": WIDTH, "height": HEIGHT})
            pictures.append(Image.open(io.BytesIO(shot)).convert("RGB"))
        browser.close()
    sample = Image.new("RGB", (WIDTH, HEIGHT * 3))  # both terms and a dead peer: GIF has one palette for all
    for place in range(3):
        sample.paste(pictures[(len(pictures) - 1) * place // 2], (0, HEIGHT * place))
    palette = sample.quantize(COLOURS)
    frames = [picture.quantize(COLOURS, palette=palette, dither=Image.Dither.NONE) for picture in pictures]
    frames[0].save(path, save_all=True, append_images=frames[1:], duration=MILLISECONDS, loop=0, optimize=True)
    print(f"{path}: {len(frames)} pictures, {path.stat().st_size / 1000:.0f} kB")


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parent / "election.gif")
