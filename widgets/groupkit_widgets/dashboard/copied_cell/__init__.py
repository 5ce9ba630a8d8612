"""*Copy as cell*: writes a recorded run as one complete notebook cell.

The cell creates a new cluster, repeats each recorded call, checks the digest and shows a dashboard. It is written only
when the user asks for it, and from the recording, so it does not matter whether a call came from a click, a cell or an
app. Start reading at ``whole_run.py``.

- ``whole_run.py``: decides how a run is repeated: call by call or, where that is impossible, from the original.
- ``clicked_forks.py``: continues the cell with the forks that the dashboard has created, and the clicks on them.
- ``snapshot.py``: what the cell needs to know about a cluster, and the parts of it that are not recorded.
- ``cluster_line.py``, ``call_lines.py``: the code that creates the cluster, and the code for each call.
- ``script.py``: collects the lines, moves the clock between them, and assembles the cell.
- ``values.py``: the source of the user's values without their passwords, and the imports that it needs.
"""
