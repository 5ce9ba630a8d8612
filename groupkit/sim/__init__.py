"""The simulated world: virtual clock, event queue, processes, links, faults and the recorder.

It depends on no protocol and no event loop. Start reading at ``world.py``, then ``process.py``.

- ``world.py``: the clock, the event queue, the random streams, and ``send``
- ``process.py``: a process, and ``Host``, the interface of a protocol that runs in it
- ``links.py``: links with loss and drop rules; dropping, delaying and duplicating single messages
- ``places.py``: latencies between peers and between places, such as datacentres; ``latency_table.py`` reads a frame
- ``faults.py``: what each fault does (kill, freeze, partition ...), and the checks of its arguments
- ``verbs.py``: each fault described as data, for files, menus and labels
- ``random_faults.py``: faults that keep coming at random
- ``disks.py``: slow and unsynced disks
- ``releases.py``: by the rules of which release a run goes
- ``recorder.py``: the recording of a run; ``entries.py`` lets its rows share log entries
"""
