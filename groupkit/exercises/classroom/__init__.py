"""Grades the submissions of a whole class, as downloaded from a learning platform such as Moodle.

``_grade_class`` in ``exercises/__main__.py`` drives these modules, which are listed in the order in which they are
used:

- ``archives.py``: unpacks zip archives safely.
- ``layouts/``: detects the platform from the file names, and determines which student each file belongs to.
- ``submissions.py``: uses the two above to copy each student's files into a separate folder. Start here.
- ``class_grading.py``: grades each file with ``grading/``, and decides which of a student's files counts.
- ``tables.py``: writes the CSV tables of grades and of files.
- ``gradebooks.py``: builds the tables to import into Moodle and Canvas.
- ``reports.py``: writes each student's report to a file. ``canvas_reports.py`` chooses its file type for Canvas.
- ``written_files.py``: tells the tables and reports of an earlier run from files that the lecturer has edited.

``gradescope.py`` is used when one file is graded. It builds the results of a Gradescope autograder.
"""
