"""Make docs/election.gif, the film of the README: a leader is killed, and the others elect another one.

    python docs/make_film.py [file]

It shows a dashboard with slow motion in headless Chromium. The script moves the wall clocks of the cluster and of the
browser, so a slow computer makes the same film.
"""

import asyncio
import io
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from PIL import Image
from playwright.sync_api import Page, sync_playwright

from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
from tests.browser.chromium import CHROMIUM_FLAGS, find_chromium
from tests.fake_time import in_wall_time

WIDTH = 880  # pixels
MILLISECONDS = 100  # of each picture
BEFORE, AFTER = 15, 175  # pictures, around the kill
COLOURS = 255
STYLE = "body { margin: 0 } .gk-stage { flex-grow: 9 !important }"
MOUNT = """async (state) => {
  const listeners = [];
  window.fromKernel = (frame) => listeners.forEach((listener) => listener(frame));
  const on = (name, listener) => name === "msg:custom" && listeners.push(listener);
  const module = await import(URL.createObjectURL(new Blob([state._esm], { type: "text/javascript" })));
  await module.default.render({ model: { get: (name) => state[name], on, off() {}, send() {} }, el: document.body });
}"""


def story() -> tuple[dict[str, Any], list[Any]]:
    """Returns the state of the widget, and a frame for each picture: writes, a dead leader, an election, writes."""
    state: dict[str, Any] = {}
    frames: list[Any] = []

    async def main(_: object) -> None:
        async with Cluster(5, machine=Counter, seed=7, pace=1) as cluster:
            cluster.clock.pause()
            cluster.client(every=0.2)
            await cluster.clock.advance(3)
            dashboard = Dashboard(cluster, slow_motion=True)
            state.update(json.loads(json.dumps(dashboard.get_state(), default=str)))
            dashboard.send = lambda content, buffers=None: frames.append(json.loads(json.dumps(content)))  # type: ignore[method-assign]
            cluster.clock.resume()
            for picture in range(BEFORE + AFTER):
                if picture == BEFORE:
                    cluster.kill(str(cluster.leader()))
                dashboard._restart_picture()
                await asyncio.sleep(MILLISECONDS / 1000)

    in_wall_time(main)
    return state, frames


def play(page: Page, frames: list[Any]) -> Iterator[Image.Image]:
    for frame in frames:
        page.evaluate("frame => fromKernel(frame)", frame)
        page.locator(".gk:not([hidden])").wait_for()
        page.clock.run_for(MILLISECONDS)
        if page.locator(".gk[data-theme]").count():  # it is drawn once the browser has found it in view
            shot = page.screenshot(clip=page.locator(".gk").bounding_box())
            yield Image.open(io.BytesIO(shot)).convert("RGB")


def with_one_palette(pictures: list[Image.Image]) -> list[Image.Image]:
    """Reduces the colours of all pictures together, so that none flickers and small signs keep theirs."""
    height = pictures[0].height
    strip = Image.new("RGB", (WIDTH, height * len(pictures)))
    for place, picture in enumerate(pictures):
        strip.paste(picture, (0, height * place))
    strip = strip.quantize(COLOURS)
    return [strip.crop((0, top, WIDTH, top + height)) for top in range(0, strip.height, height)]


def main(path: Path) -> None:
    state, sent = story()
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=find_chromium(), args=CHROMIUM_FLAGS)
        page = browser.new_page(viewport={"width": WIDTH, "height": 660})
        page.clock.install(time=0)
        page.set_content("<!DOCTYPE html><body></body>")
        page.add_style_tag(content=state["_css"] + STYLE)
        page.clock.pause_at(3600)
        page.evaluate(MOUNT, state)
        pictures = list(play(page, sent))
        browser.close()
    frames = with_one_palette(pictures)
    frames[0].save(path, save_all=True, append_images=frames[1:], duration=MILLISECONDS, loop=0, optimize=True)
    print(f"{path}: {len(frames)} pictures, {path.stat().st_size / 1000:.0f} kB")


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parent / "election.gif")
