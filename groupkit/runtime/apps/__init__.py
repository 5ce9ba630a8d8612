"""Runs *apps*: user coroutines that run as part of a peer's simulated process. Start with ``tasks.py``.

``cluster/apps.py`` decides which peers an app runs on, and reports its failures. An app runs in *steps*: each step is
either a coroutine running up to its next ``await``, or a single callback.

- ``tasks.py``: an app's tasks on one peer, which are paused and stopped along with the peer's process.
- ``context.py``: tracks which app the running code belongs to.
- ``callbacks.py``: runs the callbacks that an app schedules as steps of that app.
- ``adopted_tasks.py``: treats a task from ``asyncio.Task(...)`` like the app's other tasks.
- ``threads.py``: finds the app that started a thread.
- ``task_errors.py``: detects whether an app retrieves the exception of one of its tasks.
- ``timers.py``: runs asyncio's timers on a peer's clock, for ``app_time="virtual"``.
- ``time_and_random.py``: simulates the ``time`` and ``random`` modules on a peer, for ``app_time="virtual"``.
- ``uuid_times.py``: makes ``uuid7`` follow each of these clocks.
- ``virtual_time.py``: sets the start times of these clocks, and determines which code other than apps sees them.
"""
