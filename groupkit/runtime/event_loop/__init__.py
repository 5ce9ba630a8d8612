"""Gets an event loop for code that needs one, and works with unusual loops. Start with ``runner.py``.

- ``runner.py``: ``groupkit.run``, which runs an async function on a new event loop.
- ``sync_waits.py``: ``groupkit.run_sync``, which waits for a future from synchronous code.
- ``defaults.py``: the default seed and pace of a network; whether code runs as a script.
- ``background_thread.py``: a thread for a new event loop while another loop runs.
- ``planned_callbacks.py``: whether an event loop has any work left.
- ``nesting.py``: works beside nest-asyncio.
- ``pyodide.py``: works in a browser, where no thread can be started.
"""
