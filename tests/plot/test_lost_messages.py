"""Where ``plot.spacetime`` draws the cross of a message that never arrived.

The expected positions come from the plot's own axis labels, and from the sender and receiver that the test chose.
"""

from random import Random

import pytest
from matplotlib.collections import PathCollection

from groupkit import Cluster, Node, plot
from tests.helpers import virtual

pytestmark = pytest.mark.further


class Sender(Node):
    def on_client_request(self, request, receiver):
        self.send(receiver, "hello")
        self.answer(request, None)

    def on_hello(self, sender):
        pass


@pytest.mark.slow(ci=5)
@pytest.mark.parametrize("size, distance", [(2, 1), (3, 2), (5, 4), (7, 3), (26, 25)])
@pytest.mark.parametrize("fault", ["cut", "kill"])
@virtual
async def test_cross_of_a_lost_message_is_next_to_its_receiver_and_not_on_another_line(fault, size, distance):
    cluster = Cluster(size, node=Sender)
    names = [str(peer.id) for peer in cluster]
    random = Random(size)
    first = random.randrange(size - distance)
    sender, receiver = random.sample([names[first], names[first + distance]], 2)
    if fault == "cut":
        cluster.cut(sender, receiver)
    else:
        cluster.kill(receiver)
    await cluster[sender].request(receiver)
    await cluster.clock.advance(0.1)

    ax = plot.spacetime(cluster.timeline, start=0, end=0.1)
    lines = {label.get_text(): y for label, y in zip(ax.get_yticklabels(), ax.get_yticks(), strict=True)}
    ((_, cross),) = [
        point for dots in ax.collections if isinstance(dots, PathCollection) for point in dots.get_offsets()
    ]
    assert 0 < abs(cross - lines.pop(receiver)) <= 0.5 + 1e-9
    assert min(abs(cross - y) for y in lines.values()) > 0.4
