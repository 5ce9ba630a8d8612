"""``Stepper``: a protocol by hand, in which each click is one event."""

from groupkit_widgets.stepper.widget import Stepper

__all__ = ["Stepper"]
