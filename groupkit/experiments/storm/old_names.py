"""Keeps the classes and functions that version 0.13.0 had in ``groupkit.experiments.storm`` importable from there.

An exported cell imports each name from the outermost package that provides it, and users save such cells. For example,
the cell for differing replicas imports ``compare_replicas``. Old pickles also look for ``Plan`` and ``NodePlan`` in
that package. Do not add to this list. ``tests/releases/test_stored_storms.py`` checks that nothing is removed.
"""

# ruff: noqa: F401
from groupkit.experiments.storm.actions import in_time_order
from groupkit.experiments.storm.activity_counts import reached_by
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
from groupkit.experiments.storm.replicas import compare_replicas, shared_state
from groupkit.experiments.storm.runs import submitted
from groupkit.experiments.storm.shrink import smallest_run
from groupkit.experiments.storm.unchecked import needs_history, node_doubt, node_notes, only_writes
