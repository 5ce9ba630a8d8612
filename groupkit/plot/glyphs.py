"""Makes users' values drawable. For a character that its fonts lack, matplotlib warns and draws an empty box."""

from __future__ import annotations

from contextlib import suppress

from matplotlib.font_manager import FontProperties, findfont, get_font


def drawable(text: str, bold: bool = False) -> str:
    """Returns ``text`` with a Python escape for each character that no font of ``rcParams["font.family"]`` has."""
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
