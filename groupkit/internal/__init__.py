"""Small helpers that several packages share. Users import nothing from here.

- ``bases.py`` and ``warning_types.py``: the base classes of errors and warnings, and each kind of warning.
- ``arguments.py``: checks of the arguments of public calls.
- ``wrong_names.py``: errors that name the right call for a name that does not exist.
- ``borrowed.py``: ``PrivateNameGuard``, for what rests on a private name of Python or of a library.
- ``bytecode.py``: guesses what a user's function reads and sets, for warnings.
- ``printing.py``: captures what users' code prints. ``console.py``: the encoding of the command line.
- ``interruptible.py``: lets the stop button end a long computation in a cell that contains ``await``.
- ``progress.py``: the progress bar of a call that takes long.
- ``signal_errors.py``: the exception of a signal handler ends a sweep or a storm, and is no result of a run.
- ``formulas.py``: keeps MathJax away from users' text.
- ``garbage.py``: pauses the garbage collector.
- ``whole_files.py``: writes a file whole or not at all.
- ``old_pickles.py``: keeps old module paths importable. Read it before you move a module or a class.
"""
