"""The simulated world: virtual clock, event queue, processes, links, faults and the recorder.

This package does not depend on any protocol or event loop. Start reading at ``world.py``, then ``process.py``.

- ``world.py``: the clock, the event queue, the random number streams, and ``send``
- ``process.py``: ``Process``, a simulated server, and ``Host``, the interface of a protocol that runs in it
- ``links.py``: links, packet loss and drop rules; dropping, delaying and duplicating individual messages
- ``places.py``: the latencies between peers, and between places such as datacentres
- ``place_arguments.py``: checks ``Cluster(places=...)``, and assigns the peers to the places
- ``latency_table.py``: reads those latencies from a DataFrame
- ``latency_layouts.py``: advises how to reshape a DataFrame that is not square
- ``faults.py``: what each fault does (kill, freeze, partition and so on), and how its arguments are checked
- ``verbs.py``: a description of each fault as data, for files, menus and labels
- ``random_faults.py``: a continuous series of random faults
- ``disks.py``: slow and unsynced disks
- ``releases.py``: which release's behaviour a run follows, so that old recordings still replay
- ``recorder.py``: the recording of a run
- ``calls.py``: decodes the recorded calls into records with named fields
- ``entries.py``: lets recorded rows share log entries, to save memory
"""
