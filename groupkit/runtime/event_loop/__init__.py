"""Provides an event loop for code that needs one, and supports unusual event loops. Start with ``runner.py``.

- ``runner.py``: ``groupkit.run``, which runs an async function on a new event loop.
- ``sync_waits.py``: ``groupkit.run_sync``, which waits for a future from synchronous code.
- ``defaults.py``: chooses a network's default seed and pace, and detects whether code is running as a script.
- ``background_thread.py``: a thread for running a new event loop while another loop is already running.
- ``planned_callbacks.py``: checks whether an event loop has any work left.
- ``nesting.py``: support for nest-asyncio.
- ``pyodide.py``: support for running in a browser, where threads are not available.
"""
