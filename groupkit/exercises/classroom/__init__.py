"""Grades the submissions of a whole class, as a learning platform hands them out.

``_grade_class`` in ``exercises/__main__.py`` calls these files. In the order of the work:

- ``archives.py``: unpacks zip archives safely.
- ``layouts/``: recognises the platform by the names of the files, and finds the student of each file.
- ``submissions.py``: uses both to copy the files into a folder for each student. Start here.
- ``class_grading.py``: grades each file with ``grading/``, and decides which file of a student counts.
- ``tables.py``: writes the CSV tables of grades and of files.
- ``gradebooks.py``: makes the tables that Moodle and Canvas import.
"""
