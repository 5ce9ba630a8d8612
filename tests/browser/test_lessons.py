"""Plays each lesson in JupyterLab as a student does: with Shift+Enter, on a laptop's screen, from the first visit.

The student picks the first choice of each prediction, and solves all tasks, gets them wrong, or leaves them unsolved.
After each cell, there must be no error, each new widget must have its data, and a verdict must be inside the window,
together with its picture. No control may have scrolled off the top.

The screen after each code cell is saved in ``.screens/lessons/``, for people to look at.
"""

import re

import nbformat
import pytest
from playwright.sync_api import TimeoutError as PageTimeout

from tests.browser.dashboards import x_of
from tests.browser.notebook import PANEL, SCREENS
from tests.browser.shown_errors import ERRORS_IN_WIDGETS
from tests.notebooks.definitions import cells_of
from tests.notebooks.hurry import PATCH
from tests.notebooks.lesson_cells import HERE, LESSONS, REVEAL, is_a, is_check, solution_of, with_separate_checks
from tests.notebooks.student import says

LAPTOP = {"width": 1366, "height": 768}
IN_CI = ("13", "15")  # One ends with a storm's dashboard, and the other has figures beside most of its verdicts.
CELL_SECONDS = 600  # a limit for cells that hang; a busy computer may need long
VERDICT = r"^(Right\b|Not yet\b|Not written yet\b|[✓✗] )"

RUN_SILENTLY = f"""code => {PANEL}.sessionContext.session.kernel.requestExecute({{ code, silent: true }}).done
  .then(reply => reply.content.status)"""
SELECT = f"""index => {{
  const notebook = {PANEL}.content;
  notebook.activeCellIndex = index;
  notebook.activeCell.node.focus({{ preventScroll: true }});
}}"""
HAS_RUN = f"""index => {{
  const {{ model }} = {PANEL}.content.widgets[index];
  return model.executionCount !== null && model.executionState === "idle";
}}"""
# Whether ipywidgets has rendered each widget of a cell, and groupkit's widgets have their data. A dashboard may have
# moved to the side panel.
ARE_WIDGETS_ALIVE = f"""index => {{
  const cell = {PANEL}.content.widgets[index];
  return cell.model.outputs.toJSON().every((output, position) => {{
    if (!output.data?.["application/vnd.jupyter.widget-view+json"]) return true;
    const area = cell.outputArea.widgets[position]?.node.querySelector(".jp-OutputArea-output");
    if (area?.matches(".lm-mod-hidden")) return true; // The widget has been closed, as a finished progress bar is.
    const view = area?.firstElementChild;
    return Boolean(view?.children.length) && !view.querySelector(".gk-waiting, .gk[hidden]");
  }}) && !document.querySelector(".gk-side .gk[data-state=empty]:not([inert])");
}}"""
# Resolves once a cell's images have loaded, and its position and size have not changed for 20 animation frames.
COME_TO_REST = f"""async index => {{
  const {{ node }} = {PANEL}.content.widgets[index];
  await Promise.allSettled([...node.querySelectorAll("img")].map(image => image.decode()));
  for (let frames = 0, before = ""; frames < 20; ) {{
    await new Promise(requestAnimationFrame);
    const now = JSON.stringify(node.getBoundingClientRect());
    [frames, before] = [now === before ? frames + 1 : 0, now];
  }}
}}"""
# For each verdict in a cell's output, whether it is inside the window. A prediction's verdict is on both the first and
# the last line of its answer, because a live plot above it may scroll into view before or after the cell ends.
VERDICTS_IN_VIEW = f"""([index, pattern]) => {{
  const notebook = {PANEL}.content;
  const view = notebook.outerNode.getBoundingClientRect();
  const texts = document.createTreeWalker(notebook.widgets[index].outputArea.node, NodeFilter.SHOW_TEXT);
  const found = new Map();
  while (texts.nextNode()) {{
    const output = texts.currentNode.parentElement.closest(".jp-RenderedHTML");
    const answer = output?.textContent.includes("You chose") ? output : null;
    for (const match of `${{texts.currentNode.data}} `.matchAll(new RegExp(pattern, "gm"))) {{
      const start = new Range();
      start.setStart(texts.currentNode, match.index);
      start.setEnd(texts.currentNode, match.index + 1);
      const {{ top, bottom, height }} = start.getBoundingClientRect();
      if (!height) continue;
      const isInView = top >= view.top && bottom <= view.bottom;
      const verdict = answer ?? start;
      found.set(verdict, found.get(verdict) || isInView);
    }}
  }}
  return [...found.values()];
}}"""
# Whether a cell's controls, and the store that lesson 13 draws above a result, begin below the top of the window.
ARE_CONTROLS_IN_VIEW = f"""index => {{
  const notebook = {PANEL}.content;
  const view = notebook.outerNode.getBoundingClientRect();
  const css = ".gk-chooser, .gk-options, .widget-slider, img[alt^='The store holds']";
  const boxes = [...notebook.widgets[index].node.querySelectorAll(css)].map(one => one.getBoundingClientRect());
  return boxes.every(box => !box.height || box.top >= view.top - 1);
}}"""
# Whether the last picture that a cell shows is inside the window.
IS_PICTURE_IN_VIEW = f"""index => {{
  const notebook = {PANEL}.content;
  const view = notebook.outerNode.getBoundingClientRect();
  const pictures = [...notebook.widgets[index].outputArea.node.querySelectorAll("img, .gk-chart")];
  const box = pictures.filter(one => one.checkVisibility()).at(-1)?.getBoundingClientRect();
  return !box || (box.top >= view.top - 1 && box.bottom <= view.bottom + 1);
}}"""
WITH_PICTURES = ("03", "05", "09", "11", "12", "13", "14")  # These lessons are also played with wrong answers.
WATCH_FOR_ENDED_BADGE = """() => setInterval(() => {
  const badge = document.querySelector(".gk-side .gk-badge");
  window.sawEndedBadge ||= badge?.textContent.includes("closed") && badge.checkVisibility({ visibilityProperty: true });
}, 50)"""
HAS_VERDICT = f"cell => ({VERDICTS_IN_VIEW})(cell).length > 0"


def fill_in(path, cells, is_wrong):
    """Replaces each task by its solution, or by its second wrong answer, and keeps the check at the end of its cell."""
    tasks = [(index, cell) for index, cell in enumerate(cells) if is_a("task", cell)]
    for number, (index, cell) in enumerate(tasks):
        task, *check = with_separate_checks([cell])
        answer = solution_of(task, cells[index:])
        if is_wrong:
            paragraphs = (HERE / "wrong_answers" / f"{path.stem}.txt").read_text(encoding="utf-8").split("\n\n")
            right, wrong, _ = paragraphs[number].splitlines()[1].replace("\\n", "\n").split("  =>  ")
            answer = answer.replace(right, wrong)
        cell.source = "\n\n\n".join([answer, *(one.source for one in check)])


def cases():
    for path in LESSONS:
        tier = pytest.mark.further if path.stem.startswith(IN_CI) else pytest.mark.slow
        yield pytest.param(path, "solved", id=f"{path.stem}-solved", marks=tier)
        if any(is_a("task", cell) for cell in nbformat.read(path, as_version=4).cells):
            yield pytest.param(path, "unsolved", id=f"{path.stem}-unsolved")
            if path.stem.startswith(WITH_PICTURES):
                yield pytest.param(path, "wrong", id=f"{path.stem}-wrong")


@pytest.mark.browser
@pytest.mark.slow
@pytest.mark.parametrize("path, tasks", list(cases()))
def test_lesson_shows_its_widgets_and_verdicts_after_shift_enter(notebook, tmp_path, path, tasks):
    lesson = nbformat.read(path, as_version=4)
    if tasks != "unsolved":
        fill_in(path, lesson.cells, is_wrong=tasks == "wrong")
    nbformat.write(lesson, tmp_path / path.name)
    nb = notebook(tmp_path / path.name)
    nb.lab.resize(LAPTOP)
    nb.page.evaluate("() => localStorage.clear()")  # a first visit: with the panel beside the text
    assert nb.page.evaluate(RUN_SILENTLY, PATCH) == "ok"

    problems = []
    for index, cell in enumerate(lesson.cells):
        nb.page.evaluate(SELECT, index)  # A click on a choice has selected the cell above.
        nb.page.keyboard.press("Shift+Enter")
        if cell.cell_type != "code":
            continue
        problems += [f"cell {index}: {problem}" for problem in problems_after_running(nb, index, cell)]
        if tasks == "wrong" and is_check(cell) and not nb.page.evaluate(IS_PICTURE_IN_VIEW, index):
            problems.append(f"cell {index}: the verdict's picture is outside the window")
        name = f"{path.stem[:2]}-{tasks}-{index:02}.png"
        nb.page.screenshot(path=SCREENS / "lessons" / name)
        make_predictions(nb, index)
    assert not problems, "\n".join(problems)


@pytest.mark.browser
@pytest.mark.slow
def test_lesson_02_link_with_a_message_on_it_can_be_cut_as_the_text_says(notebook):
    says(2, "a click on it opens a menu instead", "press Esc, and click on another part of the line")
    start = 'cluster = await lesson.start_over("timeline")\ncluster.isolate("e")\nawait lesson.check_cuts(cluster)'
    nb = notebook([cells_of(2)[1].source, start])
    nb.lab.resize(LAPTOP)
    nb.page.evaluate("() => localStorage.clear()")
    nb.run_all()
    nb.wait_output(1, "d leads a majority")
    arrow = nb.page.locator(".gk-side .gk-message[aria-label*='from d to c']")
    link = nb.page.locator(".gk-side .gk-bond[data-bond='c-d']")

    nb.page.mouse.click(*centre_of(arrow))
    nb.page.locator(".gk-menu-title", has_text="from d to c").wait_for()
    nb.page.keyboard.press("Escape")
    nb.page.locator(".gk-menu").wait_for(state="detached")
    assert link.get_attribute("data-state") == "up"

    nb.page.mouse.click(*centre_of(link))  # near the peer c
    link.and_(nb.page.locator("[data-state=cut]")).wait_for()


@pytest.mark.browser
@pytest.mark.further
def test_lesson_04_outage_is_on_the_screen_and_a_click_on_it_opens_the_card_as_the_text_says(notebook):
    says(
        4, "Click the grey outage in the dashboard's timeline, at about 6 seconds", "rewinds the ring to the first step"
    )
    says(4, "Click each step in turn", "*Client 4* is therefore the customer of `d`")
    sources = [cell.source for cell in cells_of(4) if cell.cell_type == "code"]
    needed = ("# Set-up", "def bad_day", "bad_cluster = ", "Dashboard(copy")
    nb = notebook([source for source in sources if any(code in source for code in needed)])
    nb.lab.resize(LAPTOP)
    nb.page.evaluate("() => localStorage.clear()")
    nb.run_all()
    dashboard = nb.page.locator(".gk-side > .gk")
    chart = dashboard.locator("div.gk-chart[data-window]")

    start, end = map(float, chart.get_attribute("data-window").split())
    assert start < 5.9 and end > 7, "the outage is not in the plot"
    box, lane_top = chart.bounding_box(), float(chart.get_attribute("data-lane").split()[0])
    x, y = x_of(box, (6.4 - start) / (end - start)), box["y"] + lane_top + 10
    assert y < LAPTOP["height"]
    nb.page.mouse.click(x, y)

    dashboard.locator(".gk-card", has_text="d was killed").wait_for()
    dashboard.locator(".gk-card", has_text=re.compile("Client 4 had no success.*using d")).wait_for()
    dashboard.locator(".gk-leader", has_text="No leader").wait_for()
    dashboard.locator(".gk-card-steps > button").last.click()
    dashboard.locator(".gk-card-steps > button:last-child[aria-current=step]").wait_for()


@pytest.mark.browser
@pytest.mark.further
def test_each_kind_of_control_works_with_the_keyboard_and_keeps_the_focus(notebook):
    store_and_job = next(cell.source for cell in cells_of(13) if "def start_job" in cell.source)
    nb = notebook([
        f"{cells_of(9)[1].source}\nlesson.choose_quorums()",
        f"{cells_of(13)[1].source}\n{store_and_job}\nawait lesson.choose_wake_up(start_job, Store)",
        f"{cells_of(15)[1].source}\nawait lesson.choose_cure('etcd')",
    ])  # fmt: skip
    nb.run_all()
    keyboard = nb.page.keyboard

    nb.locator(".gk-chooser button").first.focus()
    for key, text in [("Tab", "Task 1"), ("Space", "It has missed the write"), ("Space", "finds the 7 on b")]:
        keyboard.press(key)
        nb.locator(f".gk-chooser img[alt*='{text}']").wait_for()

    nb.locator(".noUi-handle").focus()
    for key, text in [("Home", "0.1 s after the election, and its write is kept"), ("ArrowRight", "0.2 s after")]:
        keyboard.press(key)
        nb.wait_output(1, text)

    nb.locator(".gk-options button").nth(1).focus()
    for text in "✗ A follower's timer", "✓ This fixes the failure":
        keyboard.press("Tab")
        keyboard.press("Space")
        nb.wait_output(2, text)


@pytest.mark.browser
@pytest.mark.slow
def test_lesson_12_halls_follow_the_cluster_and_the_panel_does_not_announce_that_it_is_closed(notebook):
    start = "cluster = Cluster(3, machine=Office, seed=1, autopause=True)\nawait cluster.clock.advance(5)"
    nb = notebook([
        f"{cells_of(12)[1].source}\n{start}\nawait lesson.show(cluster)",
        "await cluster['c'].group.execute(Order('zoe', 1))",
        "await cluster.close()",
    ])  # fmt: skip
    nb.lab.resize(LAPTOP)
    nb.page.evaluate("() => localStorage.clear()")
    nb.run_cell(0)
    nb.page.locator(".gk-side [data-peer=b]").click()
    nb.page.locator("img[alt*='b: 0 sold, down']").wait_for()
    nb.run_cell(1)
    nb.page.locator("img[alt='a: 1 sold; b: 0 sold, down; c: 1 sold.']").wait_for()

    nb.page.evaluate(WATCH_FOR_ENDED_BADGE)
    nb.run_cell(2)
    nb.page.locator(".gk-side").wait_for(state="detached")
    assert not nb.page.evaluate("() => window.sawEndedBadge")


def centre_of(element):
    box = element.bounding_box()
    return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2


def problems_after_running(nb, index, cell):
    """Waits for a running cell and its widgets, and yields what is wrong on the screen."""
    page = nb.page
    page.wait_for_function(HAS_RUN, arg=index, timeout=CELL_SECONDS * 1000)
    assert not nb.errors(index)
    if not comes_true(page, ARE_WIDGETS_ALIVE, index):
        yield "a widget has not appeared"
    needs_verdict = is_check(cell) or REVEAL.search(cell.source)
    if needs_verdict and not comes_true(page, HAS_VERDICT, [index, VERDICT]):
        yield "there is no verdict"
    page.evaluate(COME_TO_REST, index)

    yield from filter(None, page.locator(", ".join(ERRORS_IN_WIDGETS)).all_text_contents())
    in_view = page.evaluate(VERDICTS_IN_VIEW, [index, VERDICT])
    if in_view and not in_view[-1]:
        yield "the verdict is outside the window"
    if not page.evaluate(ARE_CONTROLS_IN_VIEW, index):
        yield "a control is above the window"


def comes_true(page, condition, argument):
    """Waits for a condition in the page, and returns False if the wait times out."""
    try:
        page.wait_for_function(condition, arg=argument)
    except PageTimeout:
        return False
    return True


def make_predictions(nb, index):
    """Clicks the first choice of each question below a cell."""
    cell = nb.page.evaluate_handle(f"index => {PANEL}.content.widgets[index].node", index).as_element()
    for question in cell.query_selector_all(".gk-predict"):
        if not question.query_selector("button.mod-primary"):
            question.query_selector("button").click()
            question.wait_for_selector("button.mod-primary")
