"""Imports a notebook's edited files again for ``Cluster.reload``, as nearly as possible as a restart would.

Running all of the machine's files would be simplest, but it would replace the classes of the commands that the notebook
has kept, and repeat side effects. So the import statements decide *which* modules run, and Python decides *in which
order*.

Unlike ``%autoreload``, this code never changes an existing class or object. A reload creates new objects instead.

- ``steps.py``: ``import_again``, which calls the other files. Start here.
- ``choosing.py``: chooses the modules that have to run again.
- ``registries.py``: examines the modules that hold the functions or classes of other modules. ``settings.py``
  protects what a cell has set in them.
- ``import_time.py``: decides whether an unedited module may have kept something from the modules that it imports.
- ``running.py``: runs the chosen modules.
- ``names.py``: updates the names of the classes and functions that were replaced, moved or removed.

``../user_files.py`` notices the edits, and ``replays/file_notes.py`` describes the result.
"""
