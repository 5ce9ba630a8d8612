"""The panel of the logs, in a saved page."""

import pytest

from groupkit import Cluster, Counter, run
from tests.timeline.test_discards import repair


@pytest.mark.browser
@pytest.mark.in_ci
def test_the_logs_show_a_discard_while_it_is_in_view_or_recent(page, tmp_path):
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            await repair(cluster)
            await cluster.clock.advance(9)
            cluster["e"].group.feed_many([Counter.Increment(1)] * 100)  # at 30 s, the discarded indexes scroll out
            await cluster.clock.advance(20)
            return cluster.timeline

    timeline = run(main)
    for at, shown in (14.0, ""), (44.0, "a:1–2 d:1–2"), (44.2, ""), (29.0, "a:1–2 d:1–2"):
        timeline.to_html(tmp_path / f"{at}.html", at=at)
        page.goto((tmp_path / f"{at}.html").as_uri())
        assert page.wait_for_selector(".gk-logs[data-discarded]").get_attribute("data-discarded") == shown
    logs = page.locator(".gk-logs")
    logs.hover(position={"x": 50, "y": 46})  # the row below that of a
    page.wait_for_selector(".gk-logs .gk-tip[data-open=yes]")
    assert logs.locator(".gk-tip").inner_text() == "a, index 1, term 1: +1 (discarded at 14.1 s)"
