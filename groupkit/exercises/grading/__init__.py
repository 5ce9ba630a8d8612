"""Grades one submitted file, which is a notebook or a Python file.

The file's code may hang or crash, so it runs in a separate process. It may also define several classes. If it is
unclear which one the student meant, the file is *not graded*, which is different from getting 0 points.

- ``file_grading.py``: starts the grading process, and stops it if necessary. Start here.
- ``grading_process.py``: the code that runs in that process. It calls the next three modules.
- ``file_formats.py``: extracts the code from a file.
- ``loading.py``: runs the code, and collects the classes that it defines.
- ``find_solution.py``: chooses the class to grade.
- ``left_out.py``: determines whether a solution depends on code that the grader skipped.
- ``global_names.py``: finds the global names that a statement uses, for ``left_out.py``.
- ``handed_out.py``: recognises starter code, and the example classes from the lessons.
- ``results.py``: the grade of a file, or the reason why it has none.
- ``catalogue.py``: looks up the exercise that is named on the command line.
"""
