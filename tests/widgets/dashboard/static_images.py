"""Reads the text of a plot's static image."""

from xml.etree import ElementTree


def still_texts(plot):
    picture = ElementTree.fromstring(plot._still()[1])
    return ["".join(text.itertext()) for text in picture.iterfind(".//{*}text")]
