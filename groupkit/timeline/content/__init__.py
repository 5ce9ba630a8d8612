"""What the pictures say about a run, whatever their size. Nothing here has pixels: ``groupkit/pictures/`` draws it.

``../analysis/`` finds the facts. This folder chooses among them, and words them. Start with ``bars/bar.py``.

- ``bars/``: labelled periods, such as a leadership, a fault or an outage.
- ``chart.py``: collects the bars and lines of a window of time. ``words.py`` is its text alternative.
- ``band.py``: an outage or a wait as a page gets it. ``band_facts.py`` makes such bands. ``bands.py`` has those of a
  run, and the sentence below its chart.
- ``findings/`` finds what went wrong, ``ranking.py`` chooses the worst, and ``headline/`` words that.
- ``health.py``: the health line. ``settings.py``: the line about the quorum and the rules.
- ``handover.py``: whether the group lacks a leader only because of a planned handover.
- ``roles.py``: the role of each peer over time. ``role_rows.py``: which peers share a row.
- ``feed.py``: the sentences beside a picture. ``clients.py``: what each client does.
- ``one_line.py``: a run in one line. ``names.py``, ``times.py``: names and times in labels.
"""
