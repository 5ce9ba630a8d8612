"""Searches for an order of the operations that explains all outputs: the algorithm of Wing and Gong, with Lowe's cache.

The search builds the order from the front. It places one operation after the other, and asks the model whether the
output is correct in the present state. If no operation fits, it goes back and tries another one.

The words of these files:

- A *part* (`Subhistory`) has the operations of one key. Each part is searched alone.
- An operation is *pending* if it never returned. It may be placed at any time after its call, or never.
- The other operations are *waiting* if they may be next: they are not placed yet, and were called before the first
  return of an operation that is not placed yet. When nothing waits any more, an order is found.
- Operations of one *kind* have equal inputs and outputs. Kinds, states and operations are all small numbers.
- A *position* is the waiting operations, the state, and the pending operations that are used up.

The waiting operations determine the placed ones: all others that were called before their first return. So this short
tuple and the state are the key of the cache of visited positions. Lowe's linked list of events needs a bit for every
operation instead.

These rules keep the search short. None of them may miss an order; `tests/check/test_brute_force.py` checks that.

- A read whose output is correct now is placed now: it changes nothing, and has to be placed some time.
- Of several waiting operations of one kind, the one that returns first is placed first.
- Pending operations are placed only right before one that returned, as few as possible.
- A position is skipped if the search was there before and had used only a subset of its pending operations.
- The hints of a ready-made model exclude more.

Start reading at `backtracking.py`, the search itself. `subhistory.py` splits the history, `operation_table.py` numbers
its operations, and `cached_model.py` asks the model. `lookahead.py` uses the hints, with `needed_states.py`.
`budget.py` lets the searches of several parts take turns.
"""
