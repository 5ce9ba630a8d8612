"""Tests that a page can read a protocol whichever standard attributes it has. ``tests/browser`` also draws them."""

import pytest

from groupkit_widgets import Dashboard
from tests.helpers import virtual
from tests.page import Page
from tests.seeds import seeds
from tests.widgets.dashboard.odd_protocols import SUBSETS, odd_protocol, updates_of


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(10))
@virtual
async def test_page_reads_every_subset_of_the_standard_attributes_with_slow_motion_on(seed):
    for names in SUBSETS:
        node = odd_protocol(names, seed)
        widget, (first, delta, reloaded) = await updates_of(node, lambda cluster: Dashboard(cluster, slow_motion=True))
        widget.close()
        page = Page(first)
        page.take(delta)
        assert page.health == Page(reloaded).health, names
