"""Tests ``hint``, which is a note in a real kernel and a log line elsewhere. Expected texts are the tests' inputs."""

import logging

import pytest

from groupkit.internal.notes import hint, note_html
from groupkit.internal.printing import silence
from tests.front_end import front_end


def test_hint_is_one_log_line_outside_a_kernel(caplog):
    hint("100% of the links use the default")
    assert caplog.record_tuples == [("groupkit", logging.WARNING, "100% of the links use the default")]


def test_hint_is_not_logged_while_output_is_silenced(caplog):
    with silence():
        hint("advice")
    assert caplog.messages == []


def test_note_escapes_markup_and_shows_backticks_as_code():
    html = note_html("<b>$1 & $2</b>\ncall `f(a<b)`")
    assert "&lt;b&gt;$1 &amp; $2&lt;/b&gt;<br>call <code" in html
    assert ">f(a&lt;b)</code>" in html
    assert "mathjax_ignore" in html


@pytest.mark.slow
def test_hint_in_a_kernel_is_displayed_instead_of_logged_unless_the_logger_is_turned_off(tmp_path):
    with front_end(tmp_path) as page:
        page.run("import logging; from groupkit.internal.notes import hint; logging.basicConfig()")
        request = page.finish(page.start("hint('advice')"))
        [output] = page.answers(request, "display_data", "stream")
        assert output["data"] == {"text/plain": "advice", "text/html": note_html("advice")}

        assert page.run("logging.getLogger('groupkit').setLevel('ERROR'); hint('advice')") == ""
