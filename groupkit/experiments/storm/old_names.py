"""The classes and functions that can be imported from ``groupkit.experiments.storm`` because 0.13.0 had them there.

A printed cell imports each name from the outermost package that has it, and users keep such cells. For example, the
cell of replicas that differ imports ``compare_replicas``. Old pickles look for ``Plan`` and ``NodePlan`` there, too.
Add nothing to this list. ``tests/releases/test_stored_storms.py`` checks that nothing is removed.
"""

# ruff: noqa: F401
from groupkit.experiments.storm.actions import in_time_order
from groupkit.experiments.storm.apps import play_watched
from groupkit.experiments.storm.arguments import check_arguments, checked_kinds
from groupkit.experiments.storm.clocks import StormClocks
from groupkit.experiments.storm.deep.plans import deep_plan, prepare_extra_run
from groupkit.experiments.storm.explain import with_shrunk
from groupkit.experiments.storm.left_out import has_missed_the_leader, too_few_peers, with_left_out, with_note
from groupkit.experiments.storm.plan import (
    NodeFacts,
    NodePlan,
    Plan,
    draw_node_plan,
    draw_plan,
    fitting_kinds,
    inspect_nodes,
    short_plan,
    with_apps,
    with_queries,
    with_repairs,
)
from groupkit.experiments.storm.play import play
from groupkit.experiments.storm.reached import reached_by
from groupkit.experiments.storm.replicas import compare_replicas, shared_state
from groupkit.experiments.storm.runs import submitted
from groupkit.experiments.storm.shrink import smallest_run
from groupkit.experiments.storm.unchecked import needs_history, node_doubt, node_notes, only_writes
