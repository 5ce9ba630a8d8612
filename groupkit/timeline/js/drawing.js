// What all pictures use: HTML elements, colours, text, shapes on a canvas, and the time axis of the plots.

const TERMS_LIGHT = ["#66c2a5", "#fc8d62", "#8da0cb", "#e78ac3", "#a6d854", "#ffd92f"];
const TERMS_DARK = ["#c77dff", "#ff7a45", "#ffc24b", "#7be0ad", "#ff8fa3", "#9da8ff"];
const TAU = 2 * Math.PI;
const PANELS = {}; // name -> class; each panel adds itself
const FRAME = 48; // milliseconds between two drawings at least: 20 a second
const REFRESH = 2000; // milliseconds between two drawings at most: a browser may drop what a canvas held

// -- Elements ------------------------------------------------------------------------------------------------------

// Makes an element. Attributes that begin with "on" are event listeners.
function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value !== null && value !== undefined && value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.filter((child) => child !== null));
  return element;
}

// These two write only what differs, so that the browser has nothing to do while nothing changes.
function setText(element, value) {
  const text = String(value);
  if (element.textContent !== text) element.textContent = text;
}

function setAttribute(element, name, value) {
  const text = String(value ?? "");
  if (element.getAttribute(name) !== text) element.setAttribute(name, text);
}

// The facts that styles and tests read: each becomes an attribute "data-…".
function setData(element, facts) {
  for (const [name, value] of Object.entries(facts)) setAttribute(element, `data-${name}`, value);
}

// Where the pointer of `event` is in `element`: [x, y].
function pointIn(element, event) {
  const box = element.getBoundingClientRect();
  return [event.clientX - box.left, event.clientY - box.top];
}

const prefersReducedMotion = () => matchMedia("(prefers-reduced-motion: reduce)").matches;

// What this browser remembers of earlier visits. Where it may keep nothing, each visit is the first.
function remembered(name) {
  try {
    return JSON.parse(localStorage.getItem(`groupkit.${name}`));
  } catch {
    return null;
  }
}

function remember(name, value) {
  try {
    localStorage.setItem(`groupkit.${name}`, JSON.stringify(value));
  } catch {} // a private window, or a page without storage
}

// -- A picture in a notebook -----------------------------------------------------------------------------------------

const NOTEBOOK = ".jp-NotebookPanel"; // of JupyterLab, Notebook 7 and JupyterLite

// A click in a picture leaves the selected cell selected, and does not focus a button: Space would press it again.
function keepReadersCell(root) {
  root.addEventListener("focusin", (event) => event.stopPropagation());
  root.addEventListener("mousedown", (event) => {
    event.stopPropagation();
    const button = event.target.closest("button");
    if (!button || button.closest(".gk-menu")) return;
    event.preventDefault();
    button.parentElement.closest("[tabindex]").focus({ preventScroll: true });
  });
}

// Gives the focus to the selected cell, and with it `event`, a key such as Shift+Enter. Returns whether there is a cell.
function backToCell(root, event = null) {
  const cell = root.closest(NOTEBOOK)?.querySelector(".jp-Notebook .jp-Cell.jp-mod-active");
  cell?.focus({ preventScroll: true });
  if (event) cell?.dispatchEvent(new KeyboardEvent(event.type, event));
  return Boolean(cell);
}

// Hides the last picture that a saved notebook has of a widget, in whichever output it stands.
function hideStill(id) {
  const style = h("style", {}, `[data-gk-still="${id}"] { display: none !important; }`);
  document.head.append(style);
  return style;
}

// -- Pictures ------------------------------------------------------------------------------------------------------

// Panels that are drawn again when something changes, but only while they are visible. A subclass sets `panels` (name ->
// panel) and lays them out, with `legend` and `status`. Its `update(time)` is called for each frame of the browser.
class Picture {
  constructor(store, root) {
    Object.assign(this, { store, root });
    this.dirty = true; // a panel asked to be drawn
    this.requestDraw = () => (this.dirty = true);
    this.legend = new Legend(store, this.requestDraw);
    this.status = h("div", { class: "gk-alt", role: "status", "aria-live": "polite" });
    this.drawnVersion = -1; // of the store
    this.drawnAt = 0;
    this.visible = false;
    root.tabIndex = -1; // a click beside the buttons takes the focus, too
    keepReadersCell(root);
    root.addEventListener("keydown", (event) => this.leave(event));
    root.addEventListener("keydown", (event) => this.key(event));
    this.observer = new IntersectionObserver((entries) => this.updateVisibility(entries.at(-1).isIntersecting));
    this.observer.observe(root);
    this.pageChanged = () => this.updateVisibility(this.inView);
    document.addEventListener("visibilitychange", this.pageChanged);
  }

  // Escape goes back to the notebook, and keys that run a cell run the selected one. Plain keys stay here: JupyterLab's own
  // attribute for that covers only the element itself, so on a button M would turn the cell into Markdown.
  leave(event) {
    const modified = event.ctrlKey || event.metaKey || event.altKey;
    const runs = event.key === "Enter" && (modified || event.shiftKey);
    const back = event.key === "Escape" && !this.escape();
    if ((runs || back) && backToCell(this.root, runs ? event : null)) event.preventDefault();
    if (!modified || event.defaultPrevented) event.stopPropagation();
  }

  // What Escape closes inside the picture. Returns whether there was something.
  escape() {
    const open = !this.legend.element.hidden;
    if (open) this.legend.toggle(false);
    return open;
  }

  updateVisibility(inView) {
    this.inView = inView;
    const visible = inView && !document.hidden;
    if (visible === this.visible) return;
    this.visible = visible;
    this.dirty = true;
    cancelAnimationFrame(this.request); // hidden and visible again within one frame: do not draw twice from then on
    if (visible) this.request = requestAnimationFrame((time) => this.frame(time));
  }

  frame(time) {
    if (!this.visible) return;
    this.request = requestAnimationFrame((next) => this.frame(next));
    if (this.root.isConnected) this.update(time); // it may be off the page for a moment, before `visible` says so
  }

  // Looks for another theme now and then: JupyterLab changes colours some time after it names the theme.
  updateTheme(time) {
    if (this.theme && time - this.themedAt < 400) return;
    const theme = themeOf(this.root);
    if (JSON.stringify(theme) !== JSON.stringify(this.theme)) this.dirty = true;
    this.theme = theme;
    this.themedAt = time;
    this.reducedMotion = prefersReducedMotion();
  }

  // Whether a panel is visible. Those for which the protocol has no data are not.
  isShown(name, cluster) {
    return this.panels[name].hasData?.(cluster) !== false;
  }

  needsDrawing(time) {
    return this.dirty || this.drawnVersion !== this.store.version || time - this.drawnAt >= REFRESH;
  }

  draw(time) {
    this.drawnAt = time;
    this.drawnVersion = this.store.version;
    this.dirty = false;
    const cluster = this.store.cluster();
    const shown = Object.keys(this.panels).filter((name) => this.isShown(name, cluster));
    for (const [name, panel] of Object.entries(this.panels)) {
      panel.element.toggleAttribute("hidden", !shown.includes(name));
      if (!panel.element.hidden) panel.draw(this.theme);
    }
    this.legend.draw(this.theme, shown);
    const leader = cluster.leader();
    setData(this.root, { theme: this.theme.dark ? "dark" : "light", now: this.store.clock().toFixed(6), leader: leader?.name, term: leader?.term });
    setText(this.status, cluster.leaderSentence());
  }

  close() {
    this.visible = false;
    cancelAnimationFrame(this.request);
    this.observer.disconnect();
    document.removeEventListener("visibilitychange", this.pageChanged);
    for (const panel of Object.values(this.panels)) panel.close?.();
    this.root.remove();
  }
}

// -- Colours -------------------------------------------------------------------------------------------------------

// A page is dark if its text is light: each front end names its themes in another way.
function isDark(element) {
  const { color } = getComputedStyle(element.parentElement);
  const first = Number(/[( ]([\d.]+)/.exec(color)[1]); // red or lightness
  return first > (color.startsWith("rgb") ? 127 : /^(lab|lch)/.test(color) ? 50 : 0.5);
}

// The colours for canvases; those of the page where it defines them.
function themeOf(element) {
  const dark = isDark(element);
  const style = getComputedStyle(element);
  const of = (name, otherwise) => {
    const colour = style.getPropertyValue(name).trim();
    return colour && !colour.startsWith("light-dark(") ? colour : otherwise; // a canvas does not know light-dark()
  };
  return {
    dark,
    ink: of("--gk-ink", dark ? "#eee" : "#222"),
    faint: of("--gk-faint", dark ? "#9a9a9a" : "#757575"),
    line: of("--gk-line", dark ? "#444" : "#ddd"),
    paper: of("--gk-paper", dark ? "#111" : "#fff"),
    termZero: dark ? "#555" : "#d4d4d4",
    noTerm: dark ? "#8fa3b5" : "#7b8fa3", // of protocols without terms
    down: dark ? "#4a4a4a" : "#bdbdbd",
    onTerm: "#1c1c1c",
    accent: "#4fb6d8",
    gold: dark ? "#ffd700" : "#d9a400",
    red: dark ? "#ff4d5e" : "#c8102e",
    amber: dark ? "#ffb000" : "#e08a00",
    terms: dark ? TERMS_DARK : TERMS_LIGHT,
    font: style.fontFamily || "sans-serif",
  };
}

function termColour(theme, term) {
  if (!hasValue(term)) return theme.noTerm;
  return term > 0 ? theme.terms[(term - 1) % 6] : theme.termZero;
}

// -- Numbers and names as text -------------------------------------------------------------------------------------

const clamp = (value, low, high) => Math.min(high, Math.max(low, value));
const pairsOf = (items) => items.flatMap((one, place) => items.slice(place + 1).map((other) => [one, other]));
const plural = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

// A point in time: "1.25 s"
const formatTime = (time) => `${time.toFixed(time < 10 ? 2 : 1)} s`;

const formatMs = (seconds) => String(Number((seconds * 1000).toPrecision(3)));

// A duration: "12 ms", "1.6 s"
const formatDuration = (time) => (time < 1 ? `${formatMs(time)} ms` : `${Number(time.toPrecision(3))} s`);

function formatPace(pace) {
  if (pace === Infinity) return "as fast as possible";
  if (pace >= 1) return `${Number(pace.toPrecision(2))}×`;
  return `1/${Number((1 / pace).toPrecision(2))}`;
}

// "a, b, c" for a few, "25 peers" for many
const listNames = (names, most = 6) => (names.length <= most ? names.join(", ") : plural(names.length, "peer"));

// Leaves out the middle of a text that is wider than `room` pixels: names that begin alike often differ in their end.
// The font of `context` is set already.
function shorten(context, text, room) {
  if (context.measureText(text).width <= room) return text;
  for (let kept = text.length - 2; kept > 1; kept--) {
    const half = Math.ceil(kept / 2);
    const shown = `${text.slice(0, half)}…${text.slice(text.length - kept + half)}`;
    if (context.measureText(shown).width <= room) return shown;
  }
  return text.length > 2 ? `${text[0]}…` : text;
}

// The place of the first item in `list` (sorted by `key`) whose key is above `value`.
function firstAfter(list, value, key = (item) => item[0]) {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (key(list[middle]) <= value) low = middle + 1;
    else high = middle;
  }
  return low;
}

// -- Canvas --------------------------------------------------------------------------------------------------------

// A panel with a canvas that fills its `box`, sharp on any screen. `attributes`: those of the box.
class CanvasPanel {
  constructor(store, requestDraw, attributes) {
    Object.assign(this, { store, requestDraw });
    this.canvas = h("canvas", { class: `${attributes.class}-canvas`, "aria-hidden": "true" });
    this.box = h("div", attributes, this.canvas);
    this.reducedMotion = prefersReducedMotion();
    this.width = this.height = 0;
    this.observer = new ResizeObserver(() => requestDraw());
    this.observer.observe(this.box);
    this.canvas.addEventListener("contextrestored", requestDraw);
  }

  // Adds the element `tip`, for a text beside the pointer. `pointer` is [x, y], or null while it is outside.
  addTip() {
    const move = (pointer) => {
      this.pointer = pointer;
      this.requestDraw();
    };
    this.pointer = null;
    this.tip = this.box.appendChild(h("div", { class: "gk-tip", role: "status" }));
    this.box.addEventListener("pointermove", (event) => move(pointIn(this.box, event)));
    this.box.addEventListener("pointerleave", () => move(null));
  }

  // Clears the canvas. Returns its context, which takes lengths in CSS pixels.
  begin() {
    const { clientWidth: width, clientHeight: height } = this.box;
    const ratio = window.devicePixelRatio || 1;
    const pixels = [Math.round(width * ratio), Math.round(height * ratio)];
    if (this.canvas.width !== pixels[0] || this.canvas.height !== pixels[1]) [this.canvas.width, this.canvas.height] = pixels;
    this.width = width;
    this.height = height;
    const context = this.canvas.getContext("2d");
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.clearRect(0, 0, width, height);
    return context;
  }

  close() {
    this.observer.disconnect();
  }
}

// With `paper`, the text gets an outline of that colour and stays readable above lines.
function label(context, text, x, y, font, colour, align = "center", paper = null) {
  context.font = font;
  context.fillStyle = colour;
  context.textAlign = align;
  context.textBaseline = "middle";
  if (paper) {
    context.strokeStyle = paper;
    context.lineWidth = 3;
    context.lineJoin = "round";
    context.strokeText(text, x, y);
  }
  context.fillText(text, x, y);
}

// Each of `lines` is a list of points, [x, y].
function strokeLines(context, colour, width, ...lines) {
  context.strokeStyle = colour;
  context.lineWidth = width;
  context.beginPath();
  for (const [first, ...rest] of lines) {
    context.moveTo(...first);
    for (const point of rest) context.lineTo(...point);
  }
  context.stroke();
}

// `fill`: a colour, or null. With the colour `edge` it has an outline of this `width`.
function drawCircle(context, x, y, radius, fill, edge = null, width = 1) {
  context.beginPath();
  context.arc(x, y, radius, 0, TAU);
  if (fill) {
    context.fillStyle = fill;
    context.fill();
  }
  if (!edge) return;
  context.strokeStyle = edge;
  context.lineWidth = width;
  context.stroke();
}

function drawArrow(context, [x, y], angle, size, colour) {
  context.save();
  context.translate(x, y);
  context.rotate(angle);
  context.fillStyle = colour;
  context.beginPath();
  context.moveTo(size, 0);
  context.lineTo(-size * 0.7, size * 0.7);
  context.lineTo(-size * 0.7, -size * 0.7);
  context.fill();
  context.restore();
}

function drawCrown(context, theme, x, y, size) {
  context.beginPath();
  context.moveTo(x - size, y);
  context.lineTo(x - size * 1.1, y - size * 0.95);
  context.lineTo(x - size * 0.45, y - size * 0.42);
  context.lineTo(x, y - size * 1.15);
  context.lineTo(x + size * 0.45, y - size * 0.42);
  context.lineTo(x + size * 1.1, y - size * 0.95);
  context.lineTo(x + size, y);
  context.closePath();
  context.fillStyle = theme.gold;
  context.fill();
  context.lineWidth = 0.8;
  context.strokeStyle = theme.dark ? "#5c4a00" : "#7a5c00";
  context.stroke();
}

function drawCross(context, x, y, size, colour) {
  const [left, right, top, bottom] = [x - size, x + size, y - size, y + size];
  context.lineCap = "round";
  strokeLines(context, colour, Math.max(1.5, size * 0.18), [[left, top], [right, bottom]], [[right, top], [left, bottom]]);
  context.lineCap = "butt";
}

// -- The time axis -------------------------------------------------------------------------------------------------

const LEFT = 38;
const RIGHT = 78;

// The plots of a widget share one axis, so that the same time has the same place in all of them.
class TimeAxis {
  constructor(store) {
    this.store = store;
    this.span = 20; // virtual seconds shown
    this.chosen = false; // the user chose the span
    this.movedAt = performance.now();
  }

  // Virtual seconds that pass in 20 seconds of wall time: in slow motion a single replication has a shape.
  usualSpan() {
    const { pace } = this.store;
    return pace === Infinity ? 20 : clamp(20 * pace, 0.02, 60);
  }

  // The span follows the pace, within about a second.
  followPace() {
    const now = performance.now();
    const part = prefersReducedMotion() ? 1 : 1 - Math.exp((this.movedAt - now) / 250);
    this.movedAt = now;
    const wanted = this.usualSpan();
    if (Math.abs(Math.log(wanted / this.span)) < 0.01) this.span = wanted;
    else {
      this.span *= (wanted / this.span) ** part;
      this.store.version += 1; // draw again, also while the clock is paused
    }
  }

  // Fits the axis into a plot of this width.
  fit(width) {
    const { store } = this;
    if (!this.chosen) this.followPace();
    const now = store.now();
    let end = Math.max(now, store.oldest + this.span);
    if (store.viewTime !== null && store.viewTime < end - this.span) {
      end = clamp(store.viewTime + this.span * 0.4, store.oldest + this.span, end);
    }
    this.end = end;
    this.start = end - this.span;
    this.now = now;
    this.left = LEFT;
    this.right = Math.max(LEFT + 40, width - RIGHT);
    this.scale = (this.right - this.left) / this.span;
  }

  x(time) {
    return this.left + (time - this.start) * this.scale;
  }

  time(x) {
    return this.start + (x - this.left) / this.scale;
  }

  // The visible part of a period in pixels, or null.
  clip(start, end) {
    const from = Math.max(start, this.start);
    const to = Math.min(end, this.now, this.end);
    return to < from ? null : [this.x(from), this.x(to)];
  }

  zoom(factor) {
    this.span = clamp(this.span * factor, 0.01, 3600);
    this.chosen = true;
    this.store.version += 1;
  }

  // Round times that have room for their text: [x, text].
  ticks() {
    const step = niceStep(this.span / Math.max(2, (this.right - this.left) / 90));
    const digits = step >= 1 ? 0 : Math.min(4, Math.ceil(-Math.log10(step)));
    const found = [];
    for (let at = Math.ceil(this.start / step) * step; at <= this.end; at += step) {
      if (at >= 0 && this.x(at) <= this.right - 12) found.push([this.x(at), `${at.toFixed(digits)} s`]);
    }
    return found;
  }
}

function niceStep(rough) {
  const ten = 10 ** Math.floor(Math.log10(rough));
  return ten * ([1, 2, 5, 10].find((one) => one * ten >= rough) ?? 10);
}

// A plot over time. A click or a drag shows the cluster as it was at that time.
class TimePanel extends CanvasPanel {
  constructor(store, requestDraw, axis, attributes) {
    super(store, requestDraw, attributes);
    this.axis = axis;
    const look = (event) => {
      const time = axis.time(pointIn(this.canvas, event)[0]);
      store.lookAt(time >= axis.now ? null : time);
    };
    this.canvas.addEventListener("pointerdown", (event) => {
      if (event.button !== 0) return;
      this.canvas.setPointerCapture(event.pointerId);
      look(event);
    });
    this.canvas.addEventListener("pointermove", (event) => event.buttons & 1 && look(event));
  }

  // Until `context.restore()`, nothing is drawn left of the axis, or more than `beyond` pixels right of it.
  clipToAxis(context, beyond) {
    context.save();
    context.beginPath();
    context.rect(this.axis.left, 0, this.axis.right - this.axis.left + beyond, this.height);
    context.clip();
  }

  // A thin bar for each of `periods`, {start, end}.
  drawPeriods(context, periods, y, colour) {
    context.fillStyle = colour;
    for (const { start, end } of periods) {
      const place = this.axis.clip(start, end);
      if (place) context.fillRect(place[0], y, Math.max(2, place[1] - place[0]), 3);
    }
  }
}

// Buttons and keys that show more or less time.
function zoomButtons(element, axis) {
  const button = (text, label, key, factor) =>
    h("button", { type: "button", title: `${label} (${key})`, "aria-label": label, onclick: () => axis.zoom(factor) }, text);
  element.addEventListener("keydown", ({ key }) => {
    if (key === "+") axis.zoom(0.5);
    else if (key === "-") axis.zoom(2);
  });
  return h("div", { class: "gk-zoom" }, button("+", "Show less time", "+", 0.5), button("−", "Show more time", "−", 2));
}

// A thin line at the past time that is shown.
function drawCursor(context, axis, theme, height) {
  if (axis.store.viewTime === null) return;
  const x = axis.x(axis.store.viewTime);
  strokeLines(context, theme.accent, 2, [[x, 0], [x, height]]);
}
