#!/usr/bin/env python3
"""Runs everything in this repository: lessons, tests, checks, benchmarks. Needs only Python 3.15 or newer.

    python3 dev.py lab      open JupyterLab on your copies of the lessons    (--edit opens the lessons themselves)
    python3 dev.py demo     run the demo in the terminal
    python3 dev.py test     run the main tests on all cores   (--ci runs the further ones of CI, --all every test)
    python3 dev.py check    check style, types and habits     (--fix corrects what it can)
    python3 dev.py bundle   bundle the JavaScript and CSS after a change    (this and check need Node.js)
    python3 dev.py bench    run the benchmarks
    python3 dev.py docs     build the documentation site and open it    (--lite adds JupyterLite, --no-open only builds)
    python3 dev.py pin      write constraints.txt, the versions that tests use    (--upgrade takes the newest)

The first run creates an environment in .venv. Each command installs what it needs into it.
Further arguments are passed on:  python3 dev.py test -k leader      python3 dev.py lab --no-browser --port 9000
"""

import functools
import hashlib
import http.server
import json
import os
import pathlib
import shutil
import subprocess
import sys
import webbrowser

OLDEST = (3, 15)
ROOT = pathlib.Path(__file__).resolve().parent
VENV = ROOT / ".venv"
STAMP = VENV / "groupkit.stamp"
WINDOWS = os.name == "nt"
LESSONS = ROOT / "notebooks"
COPIES = ROOT / "my-lessons"
FIRST = "01_first_group.ipynb"
SITE = ROOT / "build" / "site"
PINS = "constraints.txt"
JAVASCRIPT = ("*.js", "groupkit", "widgets", "tests/js")
PRETTIER = ("node_modules/prettier/bin/prettier.cjs", "--log-level=warn", "*.js", "{groupkit,widgets,tests}/**/*.js")
# The extras of pyproject.toml that each command needs. "dev" includes all others.
EXTRAS = {
    "demo": "",
    "pin": "",
    "bundle": "",
    "lab": "lab",
    "docs": "docs,lab",
    "test": "dev",
    "check": "dev",
    "bench": "dev",
}
# The three tiers of tests. tests/tiers.py adds the markers "main" and "exhaustive" to the cases.
MAIN_TESTS = "main"
CI_TESTS = "not (main or exhaustive or habit)"  # `check` runs the habits
ALL_TESTS = ""
SELECTIONS = {
    "--ci": CI_TESTS,
    "--all": ALL_TESTS,
}


def say(text: str) -> None:
    print(f"dev.py: {text}", file=sys.stderr, flush=True)


def dotted(version: "tuple[int, ...]") -> str:
    return ".".join(map(str, version))


def runs(name: str) -> bool:
    """Whether this command exists and starts (a version manager may install one that only prints an error)."""
    return shutil.which(name) is not None and subprocess.call([name, "-c", ""], stderr=subprocess.DEVNULL) == 0


def check_python() -> None:
    """Exit if groupkit does not run on this Python, and name one that works."""
    if sys.version_info[:2] >= OLDEST:
        return
    others = [f"python3.{minor}" for minor in range(OLDEST[1] + 20, OLDEST[1] - 1, -1)]
    found = [name for name in others if runs(name)]
    way_out = f"Try:  {found[0]} {' '.join(sys.argv)}" if found else "Install a newer one and run this again with it."
    sys.exit(
        f"dev.py: groupkit runs on Python {dotted(OLDEST)} or newer, "
        f"and this is {dotted(sys.version_info[:3])} ({sys.executable}). {way_out}"
    )


# ---------------------------------------------------------------------------------------------- the environment


def venv_python() -> pathlib.Path:
    return VENV / ("Scripts/python.exe" if WINDOWS else "bin/python")


def fault_of_venv() -> "str | None":
    """Why the environment cannot be used, or None."""
    ask = "import json, sys, pip; print(*sys.version_info[:2]); print(json.dumps(sys.prefix))"
    try:
        answer = subprocess.run([venv_python(), "-I", "-c", ask], capture_output=True, timeout=60)
    except (OSError, subprocess.TimeoutExpired):
        return "is broken"
    lines = answer.stdout.splitlines()
    if answer.returncode or len(lines) != 2:
        return "is broken"
    version = tuple(map(int, lines[0].split()))
    if version != sys.version_info[:2]:
        return f"was made by Python {dotted(version)}, and this is {dotted(sys.version_info[:2])}"
    if pathlib.Path(json.loads(lines[1])).resolve() != VENV.resolve():
        return "is not an environment of its own"
    stamped = read_stamp()
    if stamped and stamped[0] != str(ROOT):
        # Scripts inside name their interpreter by its full path, so an environment cannot be moved.
        return f"was made in another folder, {stamped[0]}"
    return None


def read_stamp() -> "list[str]":
    try:
        return STAMP.read_text(encoding="utf-8").splitlines()
    except (OSError, UnicodeDecodeError):
        return []


def wanted_stamp() -> "list[str]":
    """The first two lines of the stamp. The further lines are "groupkit" and its installed extras."""
    wanted = b"".join(file.read_bytes() for file in (ROOT / "pyproject.toml", ROOT / PINS) if file.exists())
    return [str(ROOT), hashlib.sha256(wanted).hexdigest()]


def remove_venv() -> None:
    if pathlib.Path(sys.prefix).resolve() == VENV.resolve():
        sys.exit("dev.py: this Python lives in .venv itself: run `deactivate`, then run this again.")
    if VENV.is_symlink() or VENV.is_file():
        VENV.unlink()
    else:
        shutil.rmtree(VENV)


def make_venv() -> None:
    say("creating an environment in .venv (only once, about half a minute)")
    made = subprocess.run([sys.executable, "-m", "venv", str(VENV)], stdout=subprocess.PIPE, text=True)
    if made.returncode:
        sys.exit(
            f"{made.stdout}\ndev.py: this Python cannot create environments ({sys.executable} -m venv). "
            "On Debian and Ubuntu:  apt install python3-venv"
        )


def install(extras: str) -> None:
    """Install groupkit (editable) with uv, or with pip if uv fails. Only the tools for development are pinned.

    An older wheel is better than a newer release that needs a compiler.
    """
    python, what = str(venv_python()), ["--editable", f".[{extras}]" if extras else "."]
    pins = ["--constraint", PINS] if extras == "dev" else []
    pip = [python, "-m", "pip", "--disable-pip-version-check", "--no-input", "install"]
    uv = [python, "-m", "uv", "pip", "install", "--python", python, *([] if sys.stderr.isatty() else ["--quiet"])]
    wheels = ["--only-binary=:all:", "--no-binary=groupkit", "--no-binary=pysyncobj"]  # these two are plain Python

    def works(*command: str) -> bool:
        return subprocess.run(command, cwd=ROOT).returncode == 0

    got_uv = works(*pip, "--quiet", *wheels, *pins, "uv")
    if got_uv and works(*uv, *wheels, *pins, *(["--build-constraint", PINS] if pins else []), *what):
        return
    say("uv failed; trying pip, which takes longer")
    if pins and works(*pip, *wheels, *pins, *what):
        return
    if pins:
        say(f"the versions in {PINS} cannot be installed here. After a change of pyproject.toml, run: dev.py pin")
        if os.environ.get("CI"):
            sys.exit(1)
        say("trying other versions; tests may have other results than in CI")
    if not works(*pip, "--prefer-binary", *what):
        sys.exit("dev.py: the installation failed; see the lines above. To try again, run the same command.")


def configure_lab() -> None:
    """Let JupyterLab start quickly here, without the question about news and the search for new releases."""
    # An optional package of jsonschema: it adds 2 seconds to the start of every program that reads a notebook.
    subprocess.run([venv_python(), "-m", "pip", "uninstall", "--yes", "rfc3987-syntax"], capture_output=True)
    notification = {"fetchNews": "false", "checkForUpdates": False}
    file = VENV / "share" / "jupyter" / "lab" / "settings" / "overrides.json"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps({"@jupyterlab/apputils-extension:notification": notification}), encoding="utf-8")


def ensure_venv(extras: str) -> None:
    fault = fault_of_venv() if VENV.exists() or VENV.is_symlink() else None
    if fault:
        say(f".venv {fault}; creating it again")
        remove_venv()
    if not VENV.exists():
        make_venv()
    stamp = read_stamp()
    installed = set(stamp[2:]) if stamp[:2] == wanted_stamp() else set()
    needed = {"groupkit", *filter(None, extras.split(","))}
    if "dev" not in installed and not needed <= installed:
        say("installing what this command needs into .venv")
        install(extras)
        configure_lab()
        STAMP.write_text("\n".join([*wanted_stamp(), *sorted(installed | needed)]) + "\n", encoding="utf-8")


# ------------------------------------------------------------------------------------------------- the commands


def run_python(*arguments: str) -> int:
    """Replace this process by the environment's Python, which then gets the signals and sets the exit status."""
    command = [str(venv_python()), *arguments]
    os.chdir(ROOT)
    if not WINDOWS:
        sys.stdout.flush()
        os.execv(command[0], command)
    process = subprocess.Popen(command)
    while True:
        try:
            return process.wait()
        except KeyboardInterrupt:
            continue  # the child process was interrupted too, and handles it


def lab(arguments: "list[str]") -> int:
    """JupyterLab on the first lesson, for this computer only. `--edit` opens the lessons themselves, not the copies."""
    edit = "--edit" in arguments
    if not edit:
        from groupkit import lessons  # from this folder; it needs no library

        lessons.copy(LESSONS.parent, COPIES, say)
    # JupyterLab refuses a setting that is passed twice, so each default lists the user's options that replace it.
    folder_options = {"notebook_dir", "root_dir"}
    defaults = {
        "--ServerApp.ip=127.0.0.1": {"ip"},
        f"--ServerApp.root_dir={LESSONS if edit else COPIES}": folder_options,
        f"--LabApp.default_url=/lab/tree/{FIRST}": {"default_url", *folder_options},
    }
    if hasattr(os, "geteuid") and os.geteuid() == 0:
        defaults["--allow-root"] = {"allow_root"}
    options = [word.lstrip("-").partition("=")[0] for word in arguments if word.startswith("-")]
    passed = {option.removeprefix("ServerApp.").removeprefix("LabApp.").replace("-", "_") for option in options}
    kept = [default for default, names in defaults.items() if names.isdisjoint(passed)]
    if VENV.is_dir():  # or Node.js applies our package.json to JupyterLab's yarn.js, and prints a long error
        (VENV / "package.json").write_text('{"type": "commonjs"}\n', encoding="utf-8")
    return run_python("-m", "jupyterlab", *kept, *(word for word in arguments if word != "--edit"))


def test(arguments: "list[str]") -> int:
    """Run the tests in up to four processes: each may need a JupyterLab and a browser. `-n 0` uses one process.

    An option of ``SELECTIONS`` chooses other tests than the main ones. Tests that are named, by their path or with
    `-k`, run unless they are long.
    """
    chosen = [word for word in arguments if word in SELECTIONS]
    for_pytest = [word for word in arguments if word not in SELECTIONS]
    if len(chosen) > 1:
        sys.exit(f"dev.py: test takes only one of {', '.join(SELECTIONS)}, not {' and '.join(chosen)}")
    if chosen:
        markers = SELECTIONS[chosen[0]]
    elif any(word.startswith("-k") or "tests" in pathlib.Path(word).parts for word in for_pytest):
        markers = "not long"
    else:
        markers = MAIN_TESTS
    # A process gets its tests in batches, since neighbours share kernels and what they have computed. Batches of slow
    # tests are small, or one process could end minutes after the others.
    batch = 50 if markers == MAIN_TESTS else 5
    processes = [f"--numprocesses={min(4, os.cpu_count() or 1)}", f"--maxschedchunk={batch}"]
    return run_python("-m", "pytest", *processes, "-m", markers, *for_pytest)


def demo(arguments: "list[str]") -> int:
    return run_python("-m", "groupkit.demo", *arguments)


def bench(arguments: "list[str]") -> int:
    return run_python("-m", "benchmarks", *arguments)


def docs(arguments: "list[str]") -> int:
    """Build the site, and show it: live pictures need a server. `--quick` runs only the first lesson."""
    wrong = set(arguments) - {"--lite", "--no-open", "--quick"}
    if wrong:
        sys.exit(f"dev.py: docs takes --lite, --no-open and --quick, not {' '.join(sorted(wrong))}")
    say("building the site; the first time the lessons take some minutes")
    tags = [f"--tag={name}" for name in ("lite", "quick") if f"--{name}" in arguments]
    sphinx = [
        "-m",
        "sphinx",
        "--fail-on-warning",
        "--quiet",
        "--conf-dir",
        "docs/site",
        "--doctree-dir",
        "build/doctrees",
    ]
    status = subprocess.run([str(venv_python()), *sphinx, *tags, ".", str(SITE)], cwd=ROOT).returncode
    if status == 0:
        say(f"the site is in {SITE.relative_to(ROOT)}; any web server can serve this folder")
    if status or "--no-open" in arguments:
        return status
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=str(SITE))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        address = f"http://127.0.0.1:{server.server_port}/"
        say(f"{address} shows it until you press Ctrl+C")
        webbrowser.open(address)
        server.serve_forever()
    return 0


def node(*arguments: str, given: str = "") -> int:
    """Run Node.js with ``given`` as its input. The tools of package-lock.json are installed first, if needed."""
    program, npm = shutil.which("node"), shutil.which("npm")
    if not program or not npm:
        say("this needs Node.js 26 or newer, with npm")
        return 1
    stamp = ROOT / "node_modules" / "groupkit.stamp"
    wanted = hashlib.sha256((ROOT / "package-lock.json").read_bytes()).digest()
    if not stamp.exists() or stamp.read_bytes() != wanted:
        say("installing the tools for JavaScript into node_modules")
        if subprocess.call([npm, "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"], cwd=ROOT):
            return 1
        stamp.write_bytes(wanted)
    return subprocess.run([program, *arguments], cwd=ROOT, input=given.encode()).returncode


def bundle(arguments: "list[str]") -> int:
    """Write the bundles, with the values that they share with Python. `--check` only compares them."""
    if set(arguments) - {"--check"}:
        sys.exit(f"dev.py: bundle takes --check and nothing else, not {' '.join(arguments)}")
    shared = subprocess.check_output([venv_python(), "-m", "groupkit.pictures.page.constants"], cwd=ROOT)
    return node("bundle.js", *arguments, given=shared.decode())


def check(arguments: "list[str]") -> int:
    """Run all checks, also after one has failed; --fix first corrects what it can."""
    wrong = [word for word in arguments if word != "--fix"]
    if wrong:
        sys.exit(f"dev.py: check takes --fix and nothing else, not {' '.join(wrong)}")
    notebooks = sorted(str(path.relative_to(ROOT)) for path in (ROOT / "notebooks").glob("*.ipynb"))
    strip = ["-m", "nbstripout", "--extra-keys", "metadata.language_info.version"]
    fixes = [["-m", "ruff", "check", "--fix", "--quiet"], ["-m", "ruff", "format", "--quiet"], [*strip, *notebooks]]
    checks = {
        "style": ["-m", "ruff", "check"],
        "format": ["-m", "ruff", "format", "--check"],
        "types": ["-m", "mypy"],
        "imports": ["-c", "from importlinter.cli import lint_imports_command as run; run()", "--no-logo"],
        "stripped notebooks": [*strip, "--verify", *notebooks],
        "habits": ["-m", "pytest", "--quiet", "-m", "habit"],
    }
    if not notebooks:
        fixes.pop()
        checks.pop("stripped notebooks")
    python = str(venv_python())
    if arguments:
        for words in fixes:
            subprocess.run([python, *words], cwd=ROOT)
    failed = []
    for name, words in checks.items():
        say(f"checking {name}")
        if subprocess.run([python, *words], cwd=ROOT).returncode:
            failed.append(name)
    say("checking JavaScript")
    statuses = {
        "JavaScript format": node(*PRETTIER, "--write" if arguments else "--check"),  # before the bundles are written
        "bundles": bundle([] if arguments else ["--check"]),
        "JavaScript style": node("node_modules/eslint/bin/eslint.js", *arguments, *JAVASCRIPT),
        "JavaScript types": node("node_modules/typescript/bin/tsc"),
    }
    failed += [name for name, status in statuses.items() if status]
    say(f"failed: {', '.join(failed)}" if failed else "all checks passed")
    return 1 if failed else 0


def pin(arguments: "list[str]") -> int:
    """Resolve pyproject.toml for all systems and versions of Python. Pins that still fit stay."""
    options = ["--extra=dev", "--universal", f"--python-version={dotted(OLDEST)}", "--no-annotate", "--quiet"]
    output = [f"--output-file={PINS}", "--custom-compile-command=python3 dev.py pin"]
    return run_python("-m", "uv", "pip", "compile", "pyproject.toml", *options, *output, *arguments)


COMMANDS = {command.__name__: command for command in (lab, test, demo, check, bundle, bench, docs, pin)}


def main(words: "list[str]") -> int:
    check_python()
    if not words or words[0] in ("-h", "--help", "help"):
        print(__doc__)
        return 0 if words else 2
    if words[0] not in COMMANDS:
        sys.exit(f"dev.py: there is no command {words[0]!r}; there are: {', '.join(COMMANDS)}")
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # or each kernel compiles pandas and Jupyter again: 4 s a start
    ensure_venv(EXTRAS[words[0]])
    return COMMANDS[words[0]](words[1:])


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
