"""What groupkit needs of Jupyter. Outside a notebook, only the handling of interrupts is used. Start with ``cells.py``.

- ``cells.py``: which cell the running code belongs to, what that cell made before, and what it waits for.
- ``interrupts.py``: Ctrl-C and the stop button; whether this is a notebook.
- ``kernels.py``: adapts ipykernel, so that the callbacks of widgets run while a cell awaits.
"""
