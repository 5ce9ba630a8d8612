"""Starts a real kernel, and sends it the messages of cells and widgets without using a browser."""

import os
from collections import defaultdict
from contextlib import contextmanager, suppress
from queue import Empty

import pytest
from jupyter_client.manager import start_new_kernel

from tests.repository.environments import uv


def other_ipykernel(version, folder):
    """Install this version into ``folder``. Returns the environment variables of a kernel that uses it."""
    return with_packages(folder, f"ipykernel=={version}")


def with_packages(folder, *packages):
    """Install these packages into ``folder``. Returns the environment variables of a kernel that uses them."""
    done = uv("pip", "install", "--no-deps", "--target", folder, *packages)
    if done.returncode:
        pytest.skip(f"{', '.join(packages)} cannot be installed here: {done.stderr}")
    return {"PYTHONPATH": str(folder)}


@contextmanager
def front_end(folder, **variables):
    inherited = {name: value for name, value in os.environ.items() if name != "MPLBACKEND"}
    manager, client = start_new_kernel(120, env={**inherited, "IPYTHONDIR": str(folder), **variables})
    try:
        yield FrontEnd(manager, client)
    finally:
        client.stop_channels()
        manager.shutdown_kernel(now=True)


class FrontEnd:
    """A client of the kernel. Each request is identified by the id of its message."""

    def __init__(self, manager, client):
        self.interrupt, self._client = manager.interrupt_kernel, client
        self._heard = defaultdict(list)  # The kernel's messages, by the id of the request that caused them.
        self.subshell = None  # The subshell that receives requests, or None for the main shell.

    def control(self, kind, **content):
        """Sends a request on the control channel, and returns the content of the reply."""
        self._client.control_channel.send(self._client.session.msg(kind, content))
        return self._client.get_control_msg(timeout=60)["content"]

    def _send(self, kind, content, metadata):
        message = self._client.session.msg(kind, content, metadata=metadata)
        if self.subshell is not None:
            message["header"]["subshell_id"] = self.subshell
        self._client.shell_channel.send(message)
        return message["msg_id"]

    def start(self, code, allow_stdin=None, store_history=True, **metadata):
        content = {"code": code, "silent": False, "stop_on_error": False, "store_history": store_history}
        if allow_stdin is not None:
            content["allow_stdin"] = allow_stdin
        return self._send("execute_request", content, metadata)

    def run(self, code, **metadata):
        """Runs a cell, asserts that it raised no error, and returns its output as text."""
        request = self.finish(self.start(code, **metadata))
        assert not self.answers(request, "error"), self.text(request)
        return self.text(request)

    def id_of(self, widget):
        return self.run(f"print({widget}.model_id)")

    def tell(self, id, **content):
        return self._send("comm_msg", {"comm_id": id, "data": {"method": "custom", "content": content}}, {})

    def click(self, id):
        return self.tell(id, event="click")

    def move(self, id, value):
        """Sets the value of a widget, and waits until the kernel is idle, as a browser does."""
        data = {"method": "update", "state": {"value": value}, "buffer_paths": []}
        return self.finish(self._send("comm_msg", {"comm_id": id, "data": data}, {}))

    def ask(self, kind, **content):
        """Sends a request on the shell channel, and returns the content of its reply once the kernel is idle."""
        request = self.finish(self._send(kind, content, {}))
        while (reply := self._client.get_shell_msg(timeout=60))["parent_header"]["msg_id"] != request:
            pass
        return reply["content"]

    def finish(self, request):
        self._listen(lambda: "idle" in self.states(request))
        return request

    def interrupt_until_idle(self, request):
        """Interrupts the kernel until the request ends. Two signals in quick succession can be merged into one."""
        for _ in range(60):
            self.interrupt()
            with suppress(Empty):
                while "idle" not in self.states(request):
                    self._receive(timeout=1)
                return
        raise AssertionError("the cell does not end")

    def wait_text(self, request, text, count=1):
        self._listen(lambda: self.text(request).count(text) >= count)

    def wait_update(self, request, text):
        """Waits until one of the cell's outputs is updated in place to contain ``text``."""
        self._listen(lambda: text in str(self.answers(request, "update_display_data")))

    def wait_state(self, text):
        """Waits until the kernel has sent a widget a state that contains ``text``."""
        self._listen(lambda: any(text in str(self.answers(request, "comm_msg")) for request in self._heard))

    def _listen(self, enough):
        while not enough():
            self._receive(timeout=60)

    def _receive(self, timeout):
        message = self._client.get_iopub_msg(timeout=timeout)
        self._heard[message["parent_header"].get("msg_id")].append(message)

    def answers(self, request, *kinds):
        return [one["content"] for one in self._heard.get(request, ()) if one["msg_type"] in kinds]

    def states(self, request):
        return [answer["execution_state"] for answer in self.answers(request, "status")]

    def text(self, request):
        answers = self.answers(request, "stream", "error", "execute_result", "display_data")
        return "".join(one["data"]["text/plain"] if "data" in one else _text(one) for one in answers).strip()


def _text(answer):
    return answer["text"] if "text" in answer else f"{answer['ename']}: {answer['evalue']}"
