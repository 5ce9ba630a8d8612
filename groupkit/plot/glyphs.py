"""Escapes characters that matplotlib's fonts lack, for which it would otherwise warn and draw an empty box."""

from __future__ import annotations

from contextlib import suppress

from matplotlib.font_manager import FontProperties, findfont, get_font


def drawable(text: str, bold: bool = False) -> str:
    """Replaces each character that no font in ``rcParams["font.family"]`` contains with its Python escape sequence."""
    if text.isascii():
        return text
    weight, paths = "bold" if bold else "normal", []
    for family in FontProperties().get_family():
        with suppress(ValueError):  # this family is not installed
            paths.append(findfont(FontProperties(family=[family], weight=weight), fallback_to_default=False))
    fonts = [get_font(path) for path in paths or [findfont(FontProperties(weight=weight))]]
    characters = []
    for character in text:
        has_glyph = character.isascii() or any(font.get_char_index(ord(character)) for font in fonts)
        characters.append(character if has_glyph else character.encode("unicode_escape").decode())
    return "".join(characters)
