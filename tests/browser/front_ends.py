"""Alternatives to the default JupyterLab of ``lab.py``: Notebook 7, and JupyterLab with full windowing."""

import sys

from tests.browser.lab import Lab
from tests.browser.notebook import Notebook
from tests.browser.server import SETTINGS, Server


class NotebookServer(Server):
    """A server that starts Notebook 7 instead of JupyterLab."""

    def _command(self):
        command = [sys.executable, "-m", "notebook", "--no-browser", "--allow-root"]
        command += ["--ServerApp.ip=127.0.0.1", f"--ServerApp.port={self.port}", "--ServerApp.port_retries=0"]
        command += [f"--ServerApp.root_dir={self.root}", "--LabApp.news_url=None"]
        command += ["--LanguageServerManager.autodetect=False"]
        return [*command, "--JupyterNotebookApp.expose_app_in_browser=True"]

    def _read_log(self):
        for line in self._process.stdout:
            self.log.append(line)
            if f"127.0.0.1:{self.port}/tree" in line:
                self._ready.set()
        self._ready.set()


class Seven(Lab):
    """A Notebook 7 server and a browser."""

    serve = NotebookServer

    def open(self, name):
        self.page.goto(f"{self.server.url}/notebooks/{name}?token={self.server.token}")
        notebook = Notebook(self, name)
        notebook.wait_open()
        self.theme("light")
        return notebook


class WindowingServer(Server):
    """A server whose JupyterLab takes the cells outside the window out of the page's layout."""

    settings = SETTINGS | {"@jupyterlab/notebook-extension/tracker": {"windowingMode": "full"}}


class FullWindowing(Lab):
    """A JupyterLab with ``windowingMode: "full"``, and a browser."""

    serve = WindowingServer
