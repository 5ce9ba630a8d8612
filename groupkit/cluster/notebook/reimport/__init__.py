"""Imports a notebook's edited files again for ``Cluster.reload``, so that they behave as in a restarted kernel.

Running all of the machine's files would be simplest, but it would outdate the commands that the notebook has kept, and
repeat side effects. So the import statements decide *which* modules run, and Python decides *in which order*.

Unlike ``%autoreload``, this code never changes an existing class or object. A reload creates new objects instead.

- ``steps.py``: ``import_again``, which calls the other files. Start here.
- ``choosing.py``: chooses the modules that have to run again.
- ``registries.py``: examines the modules that hold the functions or classes of other modules.
- ``import_time.py``: decides whether a module runs any of the user's code while it is imported.
- ``running.py``: runs the chosen modules.
- ``names.py``: updates the names of the classes and functions that were replaced, moved or removed.

``../user_files.py`` notices the edits, and ``replays/file_notes.py`` words the result.
"""
