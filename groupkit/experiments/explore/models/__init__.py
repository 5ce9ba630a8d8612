"""Models that tell the model checker how one peer reacts to one event. Start with ``model.py``.

- ``model.py``: the ``ProtocolModel`` interface, and the types for events, outcomes and limits.
- ``nodes.py``: the model of users' protocols.
- ``lenient.py``: a variant of that model for graders, which skips some events.
- ``raft.py``: the model of groupkit's built-in Raft.
- ``copies.py``: copies a node's attributes, and builds hashable keys for comparing states.
- ``global_state.py``: detects when users' code changes global variables or class attributes.
"""
