"""Tests ``hint``, which is a note in a real kernel and a log line elsewhere. Expected texts are the tests' inputs."""

import logging

import pytest

from groupkit.internal.notes import hint, note_html
from groupkit.internal.printing import silence
from tests.front_end import front_end


def test_advice_to_the_user_is_logged_as_one_warning_outside_jupyter(caplog):
    hint("100% of the links use the default")
    assert caplog.record_tuples == [("groupkit", logging.WARNING, "100% of the links use the default")]


def test_advice_to_the_user_is_not_logged_while_output_is_silenced(caplog):
    with silence():
        hint("advice")
    assert caplog.messages == []


def test_html_notice_escapes_markup_and_shows_backticks_as_code():
    html = note_html("<b>$1 & $2</b>\ncall `f(a<b)`")
    assert "&lt;b&gt;$1 &amp; $2&lt;/b&gt;<br>call <code" in html
    assert ">f(a&lt;b)</code>" in html
    assert "mathjax_ignore" in html


@pytest.mark.slow
def test_advice_to_the_user_is_displayed_in_jupyter_instead_of_logged_unless_the_logger_is_off(tmp_path):
    with front_end(tmp_path) as page:
        page.run("import logging; from groupkit.internal.notes import hint; logging.basicConfig()")
        request = page.finish(page.start("hint('advice')"))
        [output] = page.answers(request, "display_data", "stream")
        assert output["data"] == {"text/plain": "advice", "text/html": note_html("advice")}

        assert page.run("logging.getLogger('groupkit').setLevel('ERROR'); hint('advice')") == ""


def test_stray_backtick_stays_text_and_does_not_affect_the_code_on_later_lines():
    html = note_html("it applied 'ann`s tea'\n`first()`\n`second()`")
    assert "ann`s tea" in html and ">first()</code><br>" in html and ">second()</code>" in html
