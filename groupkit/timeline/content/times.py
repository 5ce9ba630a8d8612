"""Formats times and durations for labels and sentences."""


def moment_text(seconds: float, *, trailing_zero: bool = True) -> str:
    """Formats a point in time for a sentence, such as ``0.045 s``, ``4.2 s`` or ``27 s``."""
    if seconds >= 9.95:
        return f"{seconds:.0f} s"
    if 1e-4 <= seconds < 0.995:
        return f"{seconds:.2g} s"
    return f"{seconds:.1f} s" if trailing_zero else f"{round(seconds, 1):g} s"


def duration_text(seconds: float) -> str:
    """Returns a duration as text, such as ``240 ms``, ``2.2 s`` or ``130 s``."""
    if seconds < 0.9995:
        return f"{1000 * seconds:.0f} ms"
    return f"{seconds:.1f} s" if seconds < 99.95 else f"{seconds:.0f} s"


def length_text(seconds: float) -> str:
    """Like ``duration_text``, but writes a whole number of seconds as ``15 s`` rather than ``15.0 s``."""
    return duration_text(seconds).replace(".0 s", " s")
