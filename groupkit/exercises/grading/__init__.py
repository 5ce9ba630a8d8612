"""Grades one file that a student has handed in: a notebook or a Python file.

The file may hang, crash, or have several classes. So its code runs in a process of its own. Where it is not clear what
the student meant, the file gets no grade, which differs from 0 points.

- ``file_grading.py``: starts that process, and stops it if need be. Start here.
- ``grading_process.py``: what the process does. It calls the next three files.
- ``file_formats.py``: reads the code from a file.
- ``loading.py``: runs the code, and collects its classes.
- ``find_solution.py``: chooses the class to grade.
- ``left_out.py``: whether a solution depends on code that was not run. ``global_names.py`` reads that code.
- ``handed_out.py``: recognises templates, and the examples of the lessons.
- ``results.py``: the grade of a file, or why it has none.
- ``catalogue.py``: finds the exercise that a command names.
"""
