"""Make docs/explain.gif, the animation of the README: a click on an outage, its card, and *Watch*.

    python docs/make_film.py [file]

It shows a live plot and a dashboard in headless Chromium. The script advances the wall clocks of the cluster and of the
browser in lockstep, so a slow computer makes the same film. It fails if the page shows an error.
"""

import asyncio
import io
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

from PIL import Image
from playwright.sync_api import Page, sync_playwright

from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, TimelinePlot
from tests.browser.chromium import CHROMIUM_FLAGS, find_chromium
from tests.browser.shown_errors import screenshot_without_errors
from tests.fake_time import WallLoop

WIDTH, HEIGHT = 920, 620  # pixels
MILLISECONDS = 200  # of each picture
MAX_PICTURES = 300
COLOURS = 255
STYLE = """
body { display: grid; grid-template-columns: 490px 420px; gap: 10px; margin: 0; overflow: hidden }
.gk-stage { height: 254px !important }
.gk-body { --gk-pane: 240px !important }
#pointer {
  position: fixed; z-index: 9; width: 22px; height: 22px; margin: -11px; pointer-events: none;
  border: 2px solid #1b2230; border-radius: 50%; background: #f0a93b80;
}
"""
MOUNT = """async (states) => {
  window.requests = [];
  window.listeners = states.map(() => []);
  for (const [number, state] of states.entries()) {
    const model = {
      get: (name) => state[name],
      on: (name, listener) => name === "msg:custom" && listeners[number].push(listener),
      off() {},
      send: (request) => requests.push([number, request]),
    };
    const module = await import(URL.createObjectURL(new Blob([state._esm], { type: "text/javascript" })));
    const el = document.body.appendChild(document.createElement("div"));
    el.style.height = "612px";
    await module.default.render({ model, el });
  }
}"""
DELIVER = "messages => messages.forEach(([number, message]) => listeners[number].forEach((one) => one(message)))"
MOVE_POINTER = "([x, y]) => Object.assign(pointer.style, { left: `${x}px`, top: `${y}px` })"

Message = tuple[int, Any]  # The number of a widget, and the content.


class Kernel:
    """A cluster that has had a failover, with its widgets. All methods must run on the same event loop."""

    async def start(self) -> list[Any]:
        """Returns the states of the widgets."""
        self.cluster = cluster = Cluster(5, machine=Counter, seed=7, pace=1)
        cluster.clock.pause()
        cluster.client(every=0.2)
        await cluster.clock.advance(4)
        cluster.kill(str(cluster.leader()))
        await cluster.clock.advance(10)
        cluster.clock.resume()

        self.sent: list[Message] = []
        self.widgets = [TimelinePlot(cluster, window=(1, 13)), Dashboard(cluster)]
        for number, widget in enumerate(self.widgets):
            widget.send = lambda content, buffers=None, number=number: self.sent.append((number, content))  # type: ignore[method-assign, misc]
        return [json.loads(json.dumps(widget.get_state(), default=str)) for widget in self.widgets]

    async def step(self, requests: list[Message]) -> Any:
        """Handles the page's requests, runs for the duration of one picture, and returns the messages for the page."""
        for number, request in requests:
            self.widgets[number]._receive(request)
        await asyncio.sleep(MILLISECONDS / 1000)
        sent, self.sent = self.sent, []
        return json.loads(json.dumps(sent))

    async def stop(self) -> None:
        for widget in self.widgets:
            widget.close()
        await self.cluster.close()


class Camera:
    """Connects a page to a kernel, and takes the pictures. The kernel needs its own thread, next to Playwright."""

    def __init__(self, page: Page, thread: ThreadPoolExecutor) -> None:
        self.page, self.thread = page, thread
        self.kernel, self.loop = Kernel(), WallLoop()
        self.pictures: list[Image.Image] = []
        self.pointer = (300.0, 600.0)

        page.clock.install(time=0)
        page.set_content('<!DOCTYPE html><body><div id="pointer"></div></body>')
        page.clock.pause_at(3600)
        states = self.in_kernel(self.kernel.start())
        page.add_style_tag(content=states[0]["_css"] + STYLE)
        page.evaluate(MOUNT, states)
        page.evaluate(MOVE_POINTER, self.pointer)

    def in_kernel(self, coroutine: Any) -> Any:
        return self.thread.submit(self.loop.run_until_complete, coroutine).result()

    def close(self) -> None:
        self.in_kernel(self.kernel.stop())
        self.loop.close()

    def record(self, count: int = 1) -> None:
        for _ in range(count):
            self.page.evaluate(DELIVER, self.in_kernel(self.kernel.step(self.page.evaluate("requests.splice(0)"))))
            self.page.clock.run_for(MILLISECONDS)
            self.pictures.append(Image.open(io.BytesIO(screenshot_without_errors(self.page))).convert("RGB"))

    def click(self, x: float, y: float) -> None:
        """Moves the visible pointer to this point, and clicks there."""
        (start_x, start_y), self.pointer = self.pointer, (x, y)
        for share in (0.3, 0.7, 0.9, 1, 1):
            self.page.evaluate(MOVE_POINTER, [start_x + share * (x - start_x), start_y + share * (y - start_y)])
            self.record()
        self.page.mouse.click(x, y)
        self.page.mouse.move(0, 0)  # Otherwise a tooltip would cover the plot.

    def click_on(self, css: str) -> None:
        """Clicks the middle of an element."""
        box = self.page.locator(css).bounding_box()
        assert box
        self.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)


def film(camera: Camera) -> list[Image.Image]:
    page = camera.page
    camera.record(8)  # The widgets load.
    camera.pictures.clear()

    camera.record(5)
    camera.click(214, 270)  # on the outage
    camera.record(20)
    camera.click_on(".gk-card-steps > button:last-child")
    camera.record(12)
    camera.click_on("[data-do=watch-card]")
    camera.record(2)
    page.evaluate("pointer.remove()")
    while page.locator(".gk[data-replay=true]").count() and len(camera.pictures) < MAX_PICTURES:
        camera.record()
    camera.record(10)
    return camera.pictures


def with_one_palette(pictures: list[Image.Image]) -> list[Image.Image]:
    """Reduces the colours of all pictures together, so that none flickers and small symbols keep theirs."""
    samples = pictures[::10]
    strip = Image.new("RGB", (WIDTH, HEIGHT * len(samples)))
    for position, picture in enumerate(samples):
        strip.paste(picture, (0, HEIGHT * position))
    palette = strip.quantize(COLOURS, Image.Quantize.MAXCOVERAGE, kmeans=1)
    return [picture.quantize(palette=palette, dither=Image.Dither.NONE) for picture in pictures]


def main(path: Path) -> None:
    with sync_playwright() as playwright, ThreadPoolExecutor(1) as thread:
        flags = [*CHROMIUM_FLAGS, "--disable-lcd-text"]  # Coloured edges of letters would use up the palette.
        browser = playwright.chromium.launch(executable_path=find_chromium(), args=flags)
        page = browser.new_page(viewport={"width": WIDTH, "height": HEIGHT})
        with closing(Camera(page, thread)) as camera:
            pictures = film(camera)
        browser.close()
    frames = with_one_palette(pictures)
    frames[0].save(path, save_all=True, append_images=frames[1:], duration=MILLISECONDS, loop=0, optimize=True)
    print(f"{path}: {len(frames)} pictures, {path.stat().st_size / 1000:.0f} kB")


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parent / "explain.gif")
