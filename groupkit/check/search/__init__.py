"""The search of the linearizability checker: the algorithm of Wing and Gong, with Lowe's cache.

It looks for an order of the clients' operations in which a *model*, such as a register, gives all recorded outputs.

The search builds the order from the front. It places one operation after the other, and asks the model whether the
output is correct in the present state. If no operation fits, it goes back and tries another one.

The words of these files:

- A *part* (`Subhistory`) has the operations of one key. Each part is searched alone.
- An operation is *pending* if it never returned. It may be placed at any time after its call, or never.
- The other operations are *waiting* if they may be next: they are not placed yet, and were called before the first
  return of an operation that is not placed yet. When nothing waits any more, an order is found.
- Operations of one *kind* have equal inputs and outputs. Kinds, states and operations are all small numbers.
- A *position* is the waiting operations, the state, and the pending operations that are used up.

The key of the cache of visited positions is the state and the short tuple of waiting operations. Lowe's key has a bit
for every operation instead, set if it is placed. The tuple says the same. If x and y wait, and x returns first, at 5 s,
then all other operations that were called before 5 s are placed (pending ones aside), and no later one is.

These rules keep the search short. None of them may miss an order; `tests/check/test_brute_force.py` checks that.

- A read whose output is correct now is placed now: it changes nothing, and has to be placed some time.
- Of several waiting operations of one kind, the one that returns first is placed first.
- Pending operations are placed only right before one that returned, as few as possible.
- A position is skipped if the search was there before and had used only a subset of its pending operations.
- groupkit's own models give *hints*, such as "a read of 3 needs the state 3". They exclude more orders, such as those
  that overwrite the only 3 before that read.

Start reading at `backtracking.py`, the search itself. `subhistory.py` splits the history, `operation_table.py` numbers
its operations, and `cached_model.py` asks the model. `lookahead.py` uses the hints, with `needed_states.py`.
`budget.py` lets the searches of several parts take turns. `state_contents.py` shows whether a model changes a state,
and `on_copies.py` whether such a change has decided the verdict.
"""
