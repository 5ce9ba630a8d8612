"""Tests the CSS of a widget's static image in Voila and in print.

The page copies the elements and class names that Voila 0.5 shows after it has given up on a widget.
"""

import base64

import pytest
from playwright.sync_api import expect

from groupkit.pictures.static.static_frame import document
from groupkit_widgets.saved import PICTURE

pytestmark = pytest.mark.browser

IMAGE = PICTURE.format(uid="1", alt="A cluster", svg=base64.b64encode(document([], 90, 60, "").encode()).decode())
OUTPUTS = f"""<div class="jp-OutputArea">
<div class="jp-OutputArea-output jupyter-widgets">Error displaying widget: model not found</div>
<div class="jp-OutputArea-output">{IMAGE}</div></div>"""


def test_static_image_of_a_widget_advises_reloading_the_page_only_in_voila(page):
    advice = page.locator("[data-gk-still] p:visible")
    page.set_content(f'<body data-voila="voila">{OUTPUTS}</body>')
    expect(advice).to_have_text(["This is a static image. If the live widget does not appear, reload this page."])
    page.set_content(f"<body>{OUTPUTS}</body>")
    expect(advice).to_have_count(0)


def test_static_image_of_a_widget_is_printed_without_waiting_for_its_animation(page):
    page.set_content(f"<style>[data-gk-still] {{ animation-play-state: paused !important }}</style>{OUTPUTS}")
    image = page.locator("[data-gk-still]")
    assert image.bounding_box()["height"] == 0
    page.emulate_media(media="print")
    assert image.bounding_box()["height"] >= 60
