"""Answers that the checks of lesson 15 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (5, ": 0}", ": 0.0}"),
    (6, 'cluster.isolate("b")', 'cluster.cut("a", "b")'),
    (6, 'cluster.restart("c")', 'cluster.restart("c")\n    await cluster.clock.sleep(20)\n    cluster.heal()'),
    (6, "cluster.heal()", "pass"),  # The check repairs the links, and a peer without the write wins the election.
    (6, 'kill("c")\n    cluster.heal()\n    cluster.isolate("a")\n    cluster.restart("c")',
     'kill("a")\n    cluster.heal()\n    cluster.isolate("c")\n    cluster.restart("a")'),
]  # fmt: skip
