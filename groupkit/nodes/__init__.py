"""Protocols that users write themselves: the class ``Node``, and what runs it in the simulated world.

Start with ``node.py``, then read ``host.py``.

- ``node.py``: ``Node``, the public base class. Its methods hand on to the host.
- ``adapter.py``: ``Adapter``, a node around existing code. ``folder.py``: its files.
- ``host.py``: runs one node: calls a handler, saves, and sends. ``shared.py``: what the hosts of a cluster share.
- ``messages.py``: messages and their copies. ``outbox.py`` holds them until the disk is written.
- ``timers.py``: the timers of a node.
- ``loop_guard.py``: stops an endless loop of handlers at one instant.
- ``requests.py``: the requests of clients, their answers, and the history that they make.
- ``sent_lists.py``: shares the copies of a long list that is sent again and again.
- ``durable.py``: writes the durable attributes to the disk, and reads them after a restart.
- ``faulty_disk.py``: a slow or unsynced disk.
- ``recording.py``: records what has changed in a node, for timelines and pictures.
- ``roles.py``: reads the role of a node in each of its spellings.
- ``copies.py``: copies the attributes of a node, for ``peer.node``.
- ``mistakes.py``: finds the usual mistakes in a user's class.
"""
