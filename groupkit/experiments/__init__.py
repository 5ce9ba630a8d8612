"""Experiments that run a protocol many times.

- ``sweep/``: runs one scenario with many parameters and seeds, and collects the results in a DataFrame.
- ``storm/``: runs a protocol with random faults generated from a seed, and checks safety and recovery.
- ``explore/``: a model checker, which tries every order of events and finds the shortest path to a violation.
- ``by_value.py``: pickles the code of a cell or a script for another process.
- ``edited_code.py``: refuses a notebook's experiment if one of its files has been edited.
- ``result_secrets.py``: masks passwords in pytest's explanation of a failed assertion about a result.
- ``cpu_limits.py``: how many worker processes to start.
- ``processes.py``: the pool of worker processes for sweeps and storms.

In each subpackage, start with ``__init__.py``, which defines the public function and lists the other files.

Design decisions
----------------
- **User code in a storm sees one consistent time.** Clients, queries, invariants and the final check get the same
  simulated clock functions as apps (``storm/clocks.py``). ``apply`` and node handlers do not, because on real servers
  their clocks would disagree. Use of the real clock is monitored only in a storm's first run, and only outside
  groupkit's own calls.
- **A failed storm has a single report** (``storm/report.py``), which is used in notebooks, in pytest and on the command
  line. Shrinking the failing run is limited by a number of events rather than by wall-clock time, so it gives the same
  result on every computer (``storm/shrink.py``).
- **A check with a known gap has no verdict** (``storm/unchecked.py``, ``explore/notes.py``).
- **A search caches the results of handlers.** ``explore`` assigns numbers to node states and messages, and caches
  how a node in a given state reacts to a given message. The state of the whole system is packed into one integer
  (``explore/space.py``), which includes whatever the nodes and invariants remember. Liveness goals, random draws and
  manual stepping all use these same states.
- **Deliveries to different peers are tried in only one order**, unless a history or an invariant records their order.
  This skips events, but does not skip any state.
"""
