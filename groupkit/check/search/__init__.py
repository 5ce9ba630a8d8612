"""The linearizability checker's search, which uses the algorithm of Wing and Gong with Lowe's cache.

The search looks for an order of the clients' operations in which a *model*, such as a register, produces all the
recorded outputs. It builds the order from the front. It *places* one operation at a time, and asks the model whether
the output is correct in the current state. If no operation fits, it backtracks and tries a different one.

The modules in this package use these terms:

- A *part* (``Subhistory``) consists of the operations on one key. Each part is searched separately.
- An operation is *pending* if it never returned. It may be placed at any time after its call, or not at all.
- An operation that returned is *waiting* if it could be placed next. That is, it has not been placed yet, and it was
  called before the earliest return of any unplaced operation. When no operation is waiting, the order is complete.
- Operations are of the same *kind* if they have equal inputs and outputs. Kinds, states and operations are all
  represented by small integers.
- A *position* is a node of the search. It consists of the waiting operations, the model's state, and the pending
  operations that have already been placed (*used*).

Visited positions are cached. Lowe's cache key consists of the state and one bit per operation, which is set if the
operation has been placed. Our key replaces these bits with the short tuple of waiting operations, which carries the
same information. For example, suppose that x and y are waiting, and that x returns first, at 5 s. Apart from pending
operations, every other operation that was called before 5 s has then been placed, and no later one has.

The following rules prune the search. None of them may cause it to miss a valid order, which is tested in
``tests/check/test_brute_force.py``.

- A read whose output is correct in the current state is placed immediately, because it changes nothing and has to be
  placed at some point.
- If several waiting operations are of the same kind, the one that returns first is placed first.
- Pending operations are placed only directly before an operation that returned, and as few of them as possible.
- A position is skipped if the search has already reached the same state and waiting operations while using only a
  subset of the same pending operations.
- The built-in register and key-value models provide *hints*, such as "a read of 3 needs the state 3". Hints rule out
  more orders, such as those that overwrite the only write of 3 before that read.

Start reading at ``backtracking.py``.

- ``backtracking.py``: the search itself
- ``subhistory.py``: splits the history into parts
- ``operation_table.py``: numbers the operations of a part
- ``cached_model.py``: calls the model and caches its results
- ``lookahead.py``, ``needed_states.py``: prune the search with the model's hints
- ``budget.py``: runs the searches of several parts in turn
- ``state_contents.py``: detects whether a model mutates a state
- ``on_copies.py``: detects whether such a mutation has caused the verdict
"""
