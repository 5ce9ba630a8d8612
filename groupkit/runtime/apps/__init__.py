"""Runs an app, which is a user's async function, as a part of a simulated process. Start with ``tasks.py``.

``cluster/apps.py`` decides on which peers an app runs, and shows its failures.

- ``tasks.py``: the tasks of an app on one peer, which stand still and end with their process.
- ``context.py``: which app the running code belongs to.
- ``callbacks.py``: runs the callbacks that an app plans as steps of that app.
- ``threads.py``: which app has started a thread.
- ``task_errors.py``: notes whether an app reads the exception of one of its tasks.
- ``timers.py``: asyncio's timers on the clock of a peer, for ``app_time="virtual"``.
- ``time_and_random.py``: the modules ``time`` and ``random`` of a peer, for ``app_time="virtual"``.
- ``virtual_time.py``: where these clocks begin, and which code besides apps sees them.
"""
