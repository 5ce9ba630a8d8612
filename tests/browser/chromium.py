"""Finds the Chromium of this computer. The environment variable CHROMIUM selects one that is not on the path."""

import os
import shutil

CHROMIUM_NAMES = ("chromium", "chromium-browser", "google-chrome", "chrome")
CHROMIUM_FLAGS = [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
]
HOW_TO_GET_IT = "install Chromium (`apt install chromium`), or set CHROMIUM to its path"


def find_chromium() -> str | None:
    """The path of a Chromium on this computer, or None."""
    if named := os.environ.get("CHROMIUM"):
        return named
    return next((path for name in CHROMIUM_NAMES if (path := shutil.which(name))), None)
