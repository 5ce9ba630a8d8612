"""Tests that the note about ``time.sleep`` can still be read after a cell that clears its output.

``visible`` replays a cell's messages as JupyterLab does. Each case runs with a stand-in for the display publisher, and
in a real kernel.
"""

from types import SimpleNamespace

import pytest

from groupkit.cluster.notebook.erased_notes import EarlyNotes
from groupkit.cluster.notebook.real_sleeps import BLOCKING_SLEEP as NOTE
from tests.front_end import front_end

# The body of a loop, and the outputs that remain visible. ``redraw`` clears the output and displays a figure.
LOOPS = {
    "display('figure')": [NOTE, "figure", "figure"],
    "clear_output(wait=True); display('figure')": ["figure", NOTE],
    "clear_output(wait=True); print('text')": ["text", NOTE],
    "redraw()": ["figure", NOTE],
    "display('figure'); clear_output()": [NOTE],
    "clear_output(wait=True); 1 / 0": ["error", NOTE],
    "display('figure'); clear_output(wait=True)": ["figure"],  # A note would erase the figure.
    "print('text'); clear_output(wait=True)": ["text"],
}
REDRAW = "def redraw(): clear_output(wait=True); display('figure')"


def visible(messages):
    outputs, is_clear_pending = [], False
    for message in messages:
        match message["msg_type"], message["content"]:
            case "clear_output", {"wait": True}:
                is_clear_pending = True
                continue
            case "clear_output", _:
                outputs, is_clear_pending = [], False
                continue
            case ("display_data", {"data": {"text/plain": text}}) | ("stream", {"text": text}):
                output = text.strip("'\n")
            case "error", _:
                output = "error"
            case _:
                continue
        outputs, is_clear_pending = [output] if is_clear_pending else [*outputs, output], False
    return outputs


class Publisher:
    """Stands in for ipykernel's display publisher, whose hooks see neither printed text nor tracebacks."""

    def __init__(self):
        self.messages, self.hooks = [], []
        self.register_hook, self.unregister_hook = self.hooks.append, self.hooks.remove

    def send(self, kind, **content):
        message = {"msg_type": kind, "content": content}
        for hook in self.hooks if kind in ("clear_output", "display_data") else ():
            message = hook(message)
        self.messages.append(message)

    def display(self, text):
        self.send("display_data", data={"text/plain": text})

    def run(self, source):
        """Runs a cell, and returns what IPython passes to ``post_run_cell``."""
        names = {
            "display": self.display,
            "print": lambda text: self.send("stream", text=text),
            "clear_output": lambda wait=False: self.send("clear_output", wait=wait),
        }
        result = SimpleNamespace(info=SimpleNamespace(raw_cell=source), error_in_exec=None)
        try:
            exec(f"{REDRAW}\n{source}", names)
        except ZeroDivisionError as error:
            result.error_in_exec = error
            self.send("error")
        return result


@pytest.mark.parametrize("body", LOOPS)
def test_erased_note_is_shown_again_unless_that_would_erase_an_output(body, monkeypatch):
    publisher = Publisher()
    monkeypatch.setattr("groupkit.cluster.notebook.erased_notes.hint", publisher.display)
    notes = EarlyNotes(SimpleNamespace(display_pub=publisher))

    notes.show(NOTE)
    notes.on_cell_end(publisher.run(f"for _ in range(2): {body}"))
    assert visible(publisher.messages) == LOOPS[body]
    assert (NOTE in notes.shown) == (NOTE in LOOPS[body]) and not publisher.hooks

    publisher.messages.clear()
    notes.show("another note")
    notes.on_cell_end(publisher.run("pass"))
    assert visible(publisher.messages) == ["another note"]


@pytest.mark.further
def test_erased_note_is_shown_again_in_a_real_kernel(tmp_path):
    with front_end(tmp_path) as front:
        front.run("import time; from IPython.display import clear_output; from groupkit import Cluster")
        front.run(f"cluster = Cluster(1, autopause=True, pace=100)\n{REDRAW}")
        front.run("import gc; from groupkit.cluster.notebook.erased_notes import EarlyNotes")
        front.run("(notes,) = [one for one in gc.get_objects() if type(one) is EarlyNotes]")
        for body, expected in LOOPS.items():
            front.run("notes.shown.clear()")  # A kernel shows each note only once.
            request = front.finish(front.start(f"for _ in range(2): cluster.leader(); time.sleep(1e-9); {body}"))
            assert visible(front._heard[request]) == expected, body
