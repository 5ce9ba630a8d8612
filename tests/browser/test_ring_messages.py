"""Tests where the ring draws messages during a partition, for several ring sizes and numbers of peers.

The test computes its own intersections with the partition line and overlaps between labels.
"""

import pytest

from tests.page import modules

pytestmark = pytest.mark.browser

# The first peer sends to all others, and the first `few` peers are split off.
SURVEY = """async (folder) => {
  const { drawWalls, placeMessages, wordWidth, WORD_HEIGHT } = await import(`${folder}/ring/ring_drawing.js`);
  const { layoutRing } = await import(`${folder}/ring/ring_layout.js`);
  const { withRoomForWords } = await import(`${folder}/ring/message_words.js`);
  const context = document.createElement("canvas").getContext("2d");
  const theme = new Proxy({}, { get: () => "black" });
  const side = (a, b, c) => Math.sign((b[0] - a[0]) * (c[1] - a[1]) - (b[1] - a[1]) * (c[0] - a[0]));
  const cross = (a, b, c, d) => side(a, b, c) !== side(a, b, d) && side(c, d, a) !== side(c, d, b);
  const touch = (a, b) => a !== b && Math.abs(a.x - b.x) < wordWidth("+8") && Math.abs(a.y - b.y) < WORD_HEIGHT;

  const found = { words: 0, crossings: 0, overlaps: 0 };
  for (const [width, height] of [[300, 150], [470, 280], [900, 400]]) {
    for (const [count, few] of [[3, 1], [5, 1], [5, 2], [7, 3], [9, 2]]) {
      const names = [..."abcdefghi"].slice(0, count);
      const groups = [names.slice(0, few), names.slice(few)];
      const ring = layoutRing({ width, height, names, groups, widest: 8, widestName: 0.7, hasPlaces: false });
      const wall = drawWalls(context, ring, theme, groups);
      const store = {
        rate: 0, viewTime: null, lossOf: () => null,
        cluster: () => ({ cut: (_, dst) => groups[1].includes(dst) }),
        inFlight: () => names.slice(1).map((dst) => ({ src: "a", dst, sent: 0, arrival: 1, term: 1 })),
      };
      const { x, y } = ring.spots.get("a");
      const hasCrossed = (one) => wall.some((point, at) => at && cross([x, y], [one.x, one.y], wall[at - 1], point));
      for (let time = 0; time < 1; time += 0.05) {
        const drawn = placeMessages(context, ring, theme, store, time, { wall, wordFor: () => "+8" });
        const worded = [...withRoomForWords(drawn, ring, []).keys()];
        found.words += worded.length;
        found.crossings += drawn.filter((one) => groups[1].includes(one.message.dst) && hasCrossed(one)).length;
        found.overlaps += worded.filter((one) => worded.some((other) => touch(one, other))).length;
      }
    }
  }
  return found;
}"""


def test_ring_messages_do_not_cross_the_partition_line_and_their_labels_do_not_overlap(page):
    found = page.evaluate(SURVEY, modules(page))
    assert (found["crossings"], found["overlaps"]) == (0, 0) and found["words"] > 300
