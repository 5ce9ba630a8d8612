"""Selects the files that belong to the lessons, and rewrites their links so that they work in a student's copy.

``hatch_build.py`` runs this file before anything is installed, so it must use only the standard library.
"""

import hashlib
import json
import posixpath
import re
from collections.abc import Callable, Collection
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote

PACKAGED = "course"  # in a wheel, the package's subfolder that contains notebooks/ and docs/
FOR_TEACHERS = ("notebooks/README.md", "notebooks/answers.md")
# Matches either Markdown code in backticks, or a relative link: [text](path#anchor), with a leading ! for an image.
# Code is matched only so that links inside it stay unchanged. (?!\w+:) excludes URLs such as https://...
CODE_OR_LINK = re.compile(
    r"(`+)[\s\S]*?\1|(?P<picture>!?)\[(?P<text>[^\]]*)\]\((?!\w+:)(?P<path>[^)\s#]+)(?P<anchor>#[^)\s]*)?\)"
)


def contents(root: Path, teacher: bool, copied: Collection[str] = ()) -> dict[str, bytes]:
    """Returns a dict that maps the path of each file to be copied to the content of its copy.

    This covers the files in notebooks/, and the files in docs/ that they link to, directly or indirectly. Links are
    rewritten to work in the copy. The files in ``FOR_TEACHERS`` are included if ``teacher`` is true.

    ``copied`` lists the paths that an earlier copy put into the target folder. Those pages are included again, because
    their old links could otherwise point to lessons that no longer exist.
    """
    names = sorted(path.relative_to(root).as_posix() for path in root.glob("notebooks/**/*") if path.is_file())
    left_out = () if teacher else FOR_TEACHERS
    # groupkit_lessons is installed. A copy beside the notebooks would hide it, and would show the answers.
    names = [
        name for name in names if not re.search(r"/(\.|__pycache__|groupkit_lessons/)", name) and name not in left_out
    ]
    pages = [*FOR_TEACHERS, *sorted(path.relative_to(root).as_posix() for path in root.glob("docs/**/*.md"))]
    names += [name for name in pages if place_of_copy(name) in copied and name not in names and (root / name).is_file()]

    def relink(name: str, link: re.Match[str]) -> str:
        """Rewrites a link in the file ``name``. If it leads to a new file in docs/, adds that file to ``names``."""
        if not link["path"]:  # code in backticks
            return link[0]
        target = posixpath.normpath(posixpath.join(posixpath.dirname(name), unquote(link["path"])))
        if target not in names:
            if not target.startswith("docs/") or not (root / target).is_file():
                return link["text"]  # the target is not copied, so the link becomes plain text
            names.append(target)
        path = posixpath.relpath(f"/{place_of_copy(target)}", posixpath.dirname(f"/{place_of_copy(name)}"))
        return f"{link['picture']}[{link['text']}]({quote(path)}{link['anchor'] or ''})"

    # ``relink`` appends to ``names`` during this loop, so linked files are read too, and their links are followed.
    return {name: _read(root / name, partial(relink, name)) for name in names}


def place_of_copy(name: str) -> str:
    """Returns the path of a file's copy, relative to the target folder.

    Jupyter cannot open files above its root folder, so the notebooks go at the top level, with docs/ as a subfolder.
    """
    return name.removeprefix("notebooks/")


def _read(path: Path, relink: Callable[[re.Match[str]], str]) -> bytes:
    """Returns the content for a copy of this file, with each link rewritten by ``relink``."""
    if path.suffix == ".md":
        return CODE_OR_LINK.sub(relink, path.read_text(encoding="utf-8")).encode()
    if path.suffix != ".ipynb":
        return path.read_bytes()
    notebook = json.loads(path.read_bytes())
    for cell in notebook["cells"]:
        if cell["cell_type"] == "markdown":
            cell["source"] = CODE_OR_LINK.sub(relink, "".join(cell["source"])).splitlines(keepends=True)
    notebook["metadata"]["copied_lesson"] = digest_of_cells(notebook)
    return (json.dumps(notebook, indent=1, ensure_ascii=False) + "\n").encode()


def digest_of_cells(notebook: dict[str, Any]) -> str:
    """Returns a hash of the cells' source text.

    Outputs and empty cells are ignored, so that running a lesson does not count as changing it.
    """
    cells = [(cell["cell_type"], "".join(cell["source"])) for cell in notebook["cells"]]
    return hashlib.sha256(json.dumps([(kind, text) for kind, text in cells if text.strip()]).encode()).hexdigest()
