"""Integration with Jupyter. Outside a notebook, only the interrupt handling is used. Start with ``cells.py``.

- ``cells.py``: tracks which cell the running code belongs to, what that cell created earlier, and what it is awaiting.
- ``background_work.py``: finds out whether the user's tasks or timers could still act while a cell waits.
- ``interrupts.py``: handles Ctrl-C and the stop button during blocking calls, and detects whether this is a notebook.
- ``skip_note.py``: the grey note below a cell that is delayed by a slow play-out.
- ``waiting_note.py``: the grey note below a cell whose wait is not finishing.
- ``tracebacks.py``: omits groupkit's frames from the traceback of a user's mistake.
- ``kernels.py``: patches ipykernel so that widget callbacks can run while a cell is awaiting.
"""
