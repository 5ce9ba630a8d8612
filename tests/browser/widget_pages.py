"""Renders a widget in a plain page, with the CSS variables of different front ends and without a kernel."""

import json

THEMES = {
    "no colours": "",
    "dark with light variables": """:root { --jp-ui-font-color1: #d5d5d5; --jp-ui-font-color2: rgb(0 0 0 / 54%);
        --jp-layout-color0: white; --jp-layout-color1: white } body { color: #d5d5d5; background: #383838 }""",
    "VS Code, dark, with widgets on white": """:root { color-scheme: dark; --jp-ui-font-color1: #ccc }
        body { color: #ccc; background: #1f1f1f } body > div { color: black; background: white }""",
    "dark without variables": "body { color: #ccc; background: #1f1f1f }",
}
RENDER = """async ([name, state, answers]) => {
  const code = (await import(URL.createObjectURL(new Blob([state._esm], { type: "text/javascript" })))).default;
  const listeners = [];
  const model = { get: (name) => state[name], off() {}, send() {},
    on: (name, listener) => name === "msg:custom" && listeners.push(listener) };
  document.head.appendChild(document.createElement("style")).textContent = state._css ?? "";
  const el = document.body.appendChild(Object.assign(document.createElement("div"), { id: name }));
  await code.initialize?.({ model });
  await code.render({ model, el });
  for (const answer of answers) for (const listener of listeners) listener(answer);
}"""
# Returns the texts whose contrast with their background is below the ratio of 4.5 that WCAG requires.
UNREADABLE = """() => {
  const pen = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const paint = (colour) => {
    pen.fillStyle = colour;
    pen.fillRect(0, 0, 1, 1);
    const [r, g, b] = [...pen.getImageData(0, 0, 1, 1).data].map((part) => ((part / 255 + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
  };
  const behind = (e) => (e ? [...behind(e.parentElement), getComputedStyle(e).backgroundColor] : ["white"]);
  const hasText = (e) => [...e.childNodes].some((node) => node instanceof Text && node.data.trim());
  return [...document.querySelectorAll("body :not(svg *)")].filter((e) => {
    if (!hasText(e) || !e.checkVisibility()) return false;
    const ratio = behind(e).map(paint).at(-1) / paint(getComputedStyle(e).color);
    return Math.max(ratio, 1 / ratio) < 4.5;
  }).map((e) => `${e.closest("body > div").id}: ${e.textContent}`);
}"""


async def opened(name, widget, cluster):
    """Return the arguments for RENDER: the name, the widget's state, and its responses to a newly opened page."""
    answers = []
    widget.send = lambda content, buffers=None: answers.append(content)
    widget._handle_custom_msg({"do": "open"}, [])
    await cluster.clock.sleep(0.001)
    found = json.loads(json.dumps([name, widget.get_state(), answers]))
    widget.close()
    return found
