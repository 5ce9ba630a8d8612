"""Tests that the output of handlers and apps is recorded in their own run, even while other threads print.

The expected lines are those that the tests print.
"""

import asyncio
import sys
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from threading import Event

import pytest

from groupkit import Cluster, Node, NoOp, run
from groupkit.internal.printing import Capture, silence
from tests.fake_time import in_wall_time


def printed(cluster):
    return [row[3] for row in cluster.recorder.rows if row[1] == "print"]


async def in_handler(speak):
    class Speaker(Node):
        def on_start(self):
            speak()

    async with Cluster(1, node=Speaker) as cluster:
        await cluster.clock.advance(1)
        return printed(cluster)


async def in_app(speak):
    async def app(group):
        speak()

    async with Cluster(1) as cluster:
        cluster.on_each_peer(app)
        await cluster.clock.advance(1)
        return printed(cluster)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("one", [in_handler, in_app])
@pytest.mark.parametrize("other", [in_handler, in_app])
def test_simulations_in_two_threads_each_record_only_their_own_printed_lines(one, other, capsys):
    def begin(main, name):
        inside, go_on = Event(), Event()

        def speak():
            print(name, 1)
            inside.set()
            assert go_on.wait(60)
            print(name, 2)

        result = pool.submit(run, main, speak)
        assert inside.wait(60)
        return result, go_on

    before, lines = sys.stdout, []
    with ThreadPoolExecutor(2) as pool:
        begun = [begin(one, "one"), begin(other, "other")]
        print("cell")
        for result, go_on in begun:  # The threads finish in the order in which they started.
            go_on.set()
            lines.append(result.result())
    assert lines == [["one 1", "one 2"], ["other 1", "other 2"]]
    assert capsys.readouterr().out == "one 1\nother 1\ncell\none 2\nother 2\n"
    assert sys.stdout is before


def test_silence_suppresses_the_output_of_a_nested_run_but_not_of_another_thread(capsys):
    async def cell():
        with ThreadPoolExecutor(1) as pool:
            pool.submit(int).result()
            with silence():
                pool.submit(print, "loud").result()
                return run(in_handler, lambda: print("quiet"))

    assert run(cell) == ["quiet"]
    assert capsys.readouterr().out == "loud\n"


def test_printed_line_is_recorded_only_by_the_innermost_of_nested_stdout_captures(capsys):
    outer, inner = Capture(), Capture()
    outer.call(lambda: (inner.call(print, ("in",), {}), print("out")), (), {})
    assert (inner.text, outer.text, capsys.readouterr().out) == ("in\n", "out\n", "in\nout\n")


def test_printed_lines_are_recorded_when_sys_stdout_is_none(monkeypatch):
    monkeypatch.setattr(sys, "stdout", None)
    assert run(in_handler, lambda: print("kept", flush=True)) == ["kept"]
    assert sys.stdout is None


@pytest.mark.further
def test_state_machine_sees_the_context_variables_of_the_cell_that_submitted_the_command():
    cell, seen = ContextVar("cell"), []

    class Notes(NoOp):
        def apply(self, command, ctx):
            seen.append(cell.get())

    async def watch(cluster):
        cell.set("watcher")
        while cluster.clock.now < 5:
            await asyncio.sleep(0.005)

    async def main(loop):
        cluster = Cluster(3, machine=Notes, pace=1)
        cell.set("writer")
        await asyncio.gather(cluster["a"].group.execute(1), watch(cluster))

    in_wall_time(main)
    assert seen == ["writer"] * 3


def test_a_silenced_stdout_refuses_bytes_like_any_text_stream():
    with silence(), pytest.raises(TypeError, match="must be str, not bytes"):
        sys.stdout.write(b"")
