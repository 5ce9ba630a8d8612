"""What one peer does in one event, for a search. Start with ``model.py``.

- ``model.py``: the interface ``ProtocolModel``, with events, their outcomes, and limits.
- ``nodes.py``: the model of users' protocols.
- ``raft.py``: the model of groupkit's Raft, and its safety properties as invariants.
- ``copies.py``: copies of a node's attributes, and keys that are equal for equal states.
- ``global_state.py``: finds global variables and class attributes that users' code changes.
"""
