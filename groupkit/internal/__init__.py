"""Small helpers that several packages share. Users should not import from this package directly.

- ``bases.py`` and ``warning_types.py``: the base classes for errors and warnings, and the warning categories.
- ``arguments.py``: validates the arguments of public functions.
- ``wrong_names.py``: "Did you mean ...?" suggestions for names that do not exist.
- ``given_advice.py``: records which advice an error message already contains.
- ``private_api.py``: ``PrivateNameGuard``, for features that rely on a private API of Python or of a library.
- ``bytecode.py``: guesses what a user's function reads and assigns, for use in warnings.
- ``annotations.py``: reads the signatures and annotations of users' code, even if they use undefined names.
- ``lazy_imports.py``: reads the variables of a user's module without running a ``lazy import``.
- ``new_builtins.py``: ``frozendict`` and ``sentinel``, under names that also exist on Python 3.14.
- ``colours.py``: the light and dark colour themes of the plots and widgets.
- ``printing.py``: captures what user code prints or logs. ``console.py``: prints on the command line.
- ``interruptible.py``: lets the stop button interrupt a long computation in a cell that contains ``await``.
- ``kernel_requests.py``: tells a batch run of a notebook from interactive use.
- ``notes.py``: ``hint``, which shows advice as a grey note in a notebook, and logs it elsewhere.
- ``progress.py``: shows a progress bar when a call takes a long time.
- ``signal_errors.py``: makes an exception from a signal handler abort a sweep or a storm, instead of being recorded as
  the result of a run.
- ``report_layout.py``: wraps the paragraphs and aligns the tables of printed reports.
- ``wording.py``: joins names into a list, and pluralises nouns.
- ``secrets.py``: masks passwords in reports and notes.
- ``formulas.py``: stops MathJax from rendering user text as a formula.
- ``garbage.py``: pauses the garbage collector, or runs it less often.
- ``text_files.py``: decodes the files that users have saved.
- ``whole_files.py``: writes files atomically.
- ``old_pickles.py``: keeps old module paths importable. Read it before you move a module or a class.
"""
