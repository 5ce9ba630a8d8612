"""Reads the headline of a timeline."""

from groupkit.timeline.content.bands import bands_of, sentence_of


def first_line(timeline):
    return sentence_of(timeline, bands_of(timeline))[0].text
