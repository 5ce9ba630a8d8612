"""Generates app programs that raise, drop and retrieve exceptions, and computes their verdicts without groupkit.

The expected verdict comes from a run on plain asyncio, in which the program records what its own except clauses and
its calls of result() and exception() receive. No two delays are equal, so both runs take the same path.

    python -m tests.runtime.apps.app_programs 2000     counts the verdicts
    python -m tests.runtime.apps.app_programs show 17  prints one program
"""

import asyncio
import collections
import logging
import selectors
import sys
import warnings
from random import Random

from groupkit import AppFailed, Cluster, run
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights

END = 200  # seconds; by then, only infinite waits remain
FOR_EVER = "asyncio.sleep(1e6)"
STATEMENTS = (
    "task", "task", "forget", "gather", "gather", "collect", "later", "wait", "wait", "wait_for", "shield",
    "as_completed", "group", "timeout", "cancel", "done_callback", "callback",
)  # fmt: skip


class ProgramGenerator:
    """Generates the source code of one program, and stores it in ``text``."""

    def __init__(self, seed):
        self.random, self.count, self.functions = Random(seed), 0, []
        self.care = self.random.choice([0.6, 0.9, 1.0])  # the probability of retrieving an exception
        self.function(0, "app")
        self.text = "\n\n".join(self.functions)

    def name(self, letter):
        self.count += 1
        return f"{letter}{self.count}"

    def delay(self):
        return round(self.random.uniform(0.1, 3), 5)

    def careful(self):
        return self.random.random() < self.care

    def error(self):
        return f"new({self.random.choice(['KeyError', 'KeyError', 'ValueError', 'AssertionError'])})"

    def function(self, depth, name=None):
        random, name, tasks = self.random, name or self.name("f"), []
        lines = [f"await asyncio.sleep({self.delay()})"]
        for _ in range(random.randint(1, 3) if depth == 0 else depth < 3 and random.random() < 0.25):
            lines += self.statement(depth + 1, tasks)
        for task in tasks:
            if self.careful():
                lines += self.tried([f"await {task}"], always=True)
        if depth and random.random() < 0.45:
            lines.append(f"raise {self.error()}")
        elif random.random() < (0.03 if depth else 0.5):
            lines.append(f"await {FOR_EVER}")
        self.functions.append("\n".join(["@noted", f"async def {name}():", *indented(lines)]))
        return f"{name}()"

    def tried(self, lines, always=False):
        if not (always or self.careful()):
            return lines
        return ["try:", *indented(lines), "except Exception as error:", "    got(error)"]

    def look(self, futures):
        how = self.random.choice([["got(one.exception())"], self.tried(["one.result()"], always=True)])
        return [f"for one in {futures}:", "    if one.done() and not one.cancelled():", *indented(indented(how))]

    def statement(self, depth, tasks):
        random, group = self.random, self.name("g")

        def call():
            return self.function(depth)

        def several():
            return f"{group} = [{', '.join(f'asyncio.create_task({call()})' for _ in range(random.randint(1, 3)))}]"

        kind = random.choice(STATEMENTS)
        if kind == "task":
            tasks.append(group)
            return [f"{group} = asyncio.create_task({call()})"]
        if kind == "forget":
            return [f"asyncio.create_task({call()})"] if not self.careful() else self.tried([f"await {call()}"])
        if kind in ("gather", "collect"):
            wait = f"gathered({group}); got(*await asyncio.gather(*{group}, return_exceptions=True))"
            wait = f"await asyncio.gather(*{group})" if kind == "gather" else wait
            return [several(), *self.tried(["try:", f"    {wait}", "finally:", f"    gathered({group})"])]
        if kind == "later":  # the future of a gather or shield is checked later, or never
            if random.random() < 0.3:
                task = f"gathered([task := asyncio.create_task({call()})]) and task"
                made = f"{group} = asyncio.gather({task}, return_exceptions=True); del task"
                later = [f"await asyncio.sleep({self.delay()})", f"got(*await {group})"]
                return [made, *later] if self.careful() else [made]
            made = f"{group} = asyncio.{random.choice(['gather', 'shield'])}({call()})"
            if random.random() < 0.5:
                tasks.append(group)
                return [made]
            return [made, f"await asyncio.wait([{group}])", *(self.look(f"[{group}]") if self.careful() else [])]
        if kind == "wait":
            when = random.choice(["ALL_COMPLETED", "FIRST_COMPLETED", "FIRST_EXCEPTION"])
            others = random.choice(["", "", "", f" + [asyncio.create_task({FOR_EVER})]"])
            limit = random.choice([None, self.delay()])
            lines = [several(), f"await asyncio.wait({group}{others}, timeout={limit}, return_when=asyncio.{when})"]
            lines += self.look(group) if self.careful() else []
            return lines + ([f"for one in {group}:", "    one.cancel()"] if random.random() < 0.8 else [])
        if kind == "wait_for":
            return self.tried([f"await asyncio.wait_for({call()}, {self.delay()})"], always=True)
        if kind == "shield":
            tasks.append(group)
            wait = f"await asyncio.wait_for(asyncio.shield({group}), {self.delay()})"
            return [f"{group} = asyncio.create_task({call()})", *self.tried([wait], always=True)]
        if kind == "as_completed":
            loop = f"for one in asyncio.as_completed({group}):"
            if self.careful():
                return [several(), loop, *indented(self.tried(["await one"], always=True))]
            return [several(), *self.tried([loop, "    await one"])]
        if kind == "group":
            body = [f"{group}.create_task({call()})" for _ in range(random.randint(1, 3))]
            lines = [f"async with asyncio.TaskGroup() as {group}:", *indented(body)]
            return self.tried(lines)
        if kind == "timeout":
            body = self.statement(depth + 1, []) if depth < 3 else [f"await {call()}"]
            return self.tried([f"async with asyncio.timeout({self.delay()}):", *indented(body)], always=True)
        if kind == "cancel":
            lines = [f"{group} = asyncio.create_task({call()})", f"await asyncio.sleep({self.delay()})"]
            wait = [*self.tried([f"await {group}"], always=True), "except asyncio.CancelledError:", "    pass"]
            return [*lines, f"{group}.cancel()", *(wait if self.careful() else [])]
        broken = f"lambda *_: throw({self.error()})"
        if kind == "done_callback":
            reads = "lambda one: one.cancelled() or got(one.exception())"
            callback = reads if self.careful() else random.choice(["id", broken])
            return [f"asyncio.create_task({call()}).add_done_callback({callback})"]
        plan = random.choice(["call_soon(", f"call_later({self.delay()}, "])
        if random.random() < 0.2:
            return [f"asyncio.get_running_loop().{plan}lambda: asyncio.create_task({call()}))"]
        return [f"asyncio.get_running_loop().{plan}{'int' if self.careful() else broken})"]


def indented(lines):
    return [f"    {line}" for line in lines]


def leaves(error):
    if isinstance(error, BaseExceptionGroup):
        return [leaf for one in error.exceptions for leaf in leaves(one)]
    return [error] if isinstance(error, Exception) else []


class Notes:
    """Provides the functions that a program calls, and tracks the exceptions that it has not retrieved.

    ``unread`` maps each such exception to the last task that raised it, and to the exception or group which that task
    raised. The value is None if the exception has not passed through a ``noted`` function.
    """

    def __init__(self):
        self.unread, self.in_gathers = {}, set()

    def new(self, kind):
        error = kind("planted")
        error.time = asyncio.get_running_loop().time()
        self.unread[error] = None
        return error

    def got(self, *values):
        for value in values:
            for error in leaves(value):
                self.unread.pop(error, None)

    def gathered(self, tasks):
        self.in_gathers.update(tasks)
        return True

    def noted(self, function):
        async def call():
            try:
                await function()
            except Exception as error:
                self.unread.update(dict.fromkeys(leaves(error), (asyncio.current_task(), error)))
                raise

        return call

    def lost(self):
        """Return the exceptions that the program should have retrieved, but did not.

        An exception is exempt if an awaited gather dropped it, or if a gather with return_exceptions expected it. A
        failed assert is never exempt.
        """
        return [
            error
            for error, (task, whole) in [(error, left or (None, error)) for error, left in self.unread.items()]
            if task not in self.in_gathers or any(isinstance(one, AssertionError) for one in leaves(whole))
        ]


def throw(error):
    raise error


def load(text, notes=None):
    """Return the program's app. Without ``notes``, only the program refers to its tasks and exceptions."""
    names = {"new": lambda kind: kind("planted"), "got": lambda *_: None, "gathered": id, "noted": lambda f: f}
    if notes is not None:
        names = {name: getattr(notes, name) for name in names}
    exec(text, names := {**names, "asyncio": asyncio, "throw": throw})
    return names["app"]


class InstantSelector(selectors.SelectSelector):
    now = 0.0

    def select(self, timeout=None):
        self.now += timeout
        return []


def unretrieved_errors(text, end=END):
    """Run the program on plain asyncio, and return the exceptions that it never retrieves."""
    selector, notes = InstantSelector(), Notes()
    loop = asyncio.SelectorEventLoop(selector)
    loop.time = lambda: selector.now
    loop.set_exception_handler(lambda *_: None)

    async def main():
        app = asyncio.create_task(load(text, notes)())
        await asyncio.sleep(end)
        assert not app.cancelled()
        return notes.lost()

    with asyncio.Runner(loop_factory=lambda: loop) as runner:
        lost = runner.run(main())
        known = set(notes.unread)
    # Closing the runner cancels the tasks, which runs their callbacks. Of their errors, only failed asserts count.
    return lost + [error for error in notes.unread if error not in known and isinstance(error, AssertionError)]


def verdict(text, end="return", kill=END):
    """Run the program in groupkit, and return "fails", "fails a test" or "passes".

    ``end`` selects how the run ends, and must be "return", "close", "stop" or "strict".
    """
    program = load(text)
    oversights.reset(in_test=True)

    async def main():
        asyncio.get_running_loop().set_exception_handler(lambda *_: None)
        cluster = Cluster(1, app_time="virtual")

        @cluster.on_each_peer
        async def app(group):
            await program()

        await cluster.clock.sleep(kill)
        if kill < END:
            cluster.kill("a")
            await cluster.clock.sleep(1)
        if end in ("stop", "strict"):
            app.stop(strict=end == "strict")
        if end == "close":
            await cluster.close()

    with warnings.catch_warnings(action="ignore"):  # about coroutines that a cancelled program never awaits
        try:
            run(main)
        except AppFailed:
            return "fails"
        else:
            return "fails a test" if list(oversights.report()) else "passes"
        finally:
            oversights.reset(in_test=True)


def judge(seed, killed=False):
    """Compare groupkit's verdict on one program with the expected verdict.

    If they agree, return "right" for a correct program and "wrong" for a faulty one. Otherwise, return "accused" for a
    false alarm and "silent" for a missed failure.
    """
    text, end = ProgramGenerator(seed).text, ("return", "close", "stop", "strict")[seed % 4]
    kill = round(Random(seed).uniform(2, 8), 6) if killed else END
    lost = [error for error in unretrieved_errors(text) if not killed or getattr(error, "time", 0) < kill]
    given = verdict(text, end, kill)
    if any(isinstance(error, AssertionError) for error in lost) or (lost and end == "strict" and not killed):
        return "wrong" if given == "fails" else "silent"
    if lost:
        return "silent" if given == "passes" and not killed else "wrong"
    if (
        killed
        and given == "fails"
        and any(isinstance(error, AssertionError) for error in unretrieved_errors(text, kill))
    ):
        return "wrong"  # a failed assert counts even if the app would have retrieved it after the kill
    return "right" if given == "passes" else "accused"


if __name__ == "__main__":
    logging.disable()
    if sys.argv[1] == "show":
        print(text := ProgramGenerator(int(sys.argv[2])).text, unretrieved_errors(text), verdict(text), sep="\n\n")
    else:
        seeds = collections.defaultdict(list)
        for seed in range(int(sys.argv[1])):
            seeds[judge(seed, "killed" in sys.argv)].append(seed)
        print({kind: len(found) for kind, found in sorted(seeds.items())}, seeds["accused"][:8], seeds["silent"][:8])
