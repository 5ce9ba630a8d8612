"""Imports a notebook's edited files again, as nearly as possible as a restart would.

Running all of the user's files would be simplest, but a notebook keeps objects and settings that refer to them, and
their side effects would be repeated. So the import statements decide *which* modules run, and Python decides *in which
order*. Unlike ``%autoreload``, this code never changes an existing class or command, but creates new ones.

- ``steps.py``: ``import_again``, which calls the other files. Start here.
- ``choosing.py``: chooses the modules that have to run again.
- ``registries.py``: examines the modules that hold the functions or classes of other modules.
- ``running.py``: runs the chosen modules.
- ``names.py``: updates the variables that hold what was replaced, moved or removed.

``../user_files.py`` notices the edits, and ``cluster/reloading/reload_files.py`` describes the result.
"""
