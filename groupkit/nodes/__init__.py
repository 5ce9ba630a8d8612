"""Support for protocols that users write themselves: the ``Node`` class, and the code that runs it in the simulation.

A *node* is an instance of a user's ``Node`` subclass, and its *host* is the object that runs it on one peer. Start with
``node.py``, then read ``host.py``.

- ``node.py``: ``Node``, the public base class. Its methods delegate to the host.
- ``adapter.py``: ``Adapter``, a node that wraps existing code.
- ``folder.py``: the files of an adapter.
- ``host.py``: runs one node. It calls a handler, saves the node's state, and sends its messages.
- ``shared.py``: the state that all hosts in a cluster share.
- ``messages.py``: messages, and how they are copied.
- ``outbox.py``: holds outgoing messages until the disk has been written.
- ``timers.py``: the timers of a node.
- ``loop_guard.py``: stops handlers that trigger each other endlessly while no virtual time passes.
- ``requests.py``: clients' requests and their responses, and the history that is built from them.
- ``sent_lists.py``: avoids copying a long list each time it is sent.
- ``durable.py``: writes the durable attributes to disk, and restores them after a restart.
- ``lost_state.py``: finds the attributes that a restart has lost, for the report of a storm.
- ``faulty_disk.py``: simulates a slow or unsynced disk.
- ``recording.py``: records the changes in a node, for timelines and plots.
- ``roles.py``: reads a node's role, whether it is a string, an enum member or a number.
- ``copies.py``: copies the attributes of a node, for ``peer.node``.
- ``class_checks.py``: detects common bugs in a user's class.
"""
