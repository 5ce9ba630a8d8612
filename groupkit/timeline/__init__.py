"""Reads a recorded run, and turns it into frames, sentences, pictures and files.

Start with ``schema.py``, which names the fields of every kind of row. Then read ``timeline.py``, the public class.

- ``recording.py``: the base class of ``Timeline``, with the peers, start and end of a run.
- ``frames.py``, ``wide_frame.py``, ``status_frame.py``, ``frame_classes.py``: the pandas frames.
- ``sentences.py``, ``short_texts.py``: a sentence for each row and reason; commands and values in short.
- ``violation.py``: ``Violation``, a safety property that did not hold.
- ``compare.py``: the digest of a run, and the first difference of two runs.
- ``files.py``, ``file_lines.py``, ``value_checks.py``, ``old_versions.py``: saving and loading.
- ``windows.py``: checks and clips the window of ``between``.
- ``wrong_calls.py``: the errors for a file name such as "run.gif", and for a name that ``Timeline`` lacks.
- ``protocols.py``: what differs between a run of Raft and a run of a user's nodes.
- ``verbs.py``: the descriptions of all fault verbs.
- ``analysis/``: what follows from the rows, such as the state at a time, and who led when.
- ``content/``: what pictures say about a run, without pixels. ``groupkit/pictures/`` draws it.
"""
