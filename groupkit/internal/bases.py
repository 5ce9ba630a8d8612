"""The base classes of all errors and warnings that groupkit defines."""


class GroupkitError(Exception):
    """The base class of groupkit's own exceptions.

    Invalid arguments usually raise a plain ``TypeError`` or ``ValueError`` instead.
    """


class GroupkitWarning(Warning):
    """The base class of groupkit's warnings.

    To turn these warnings into errors, call ``warnings.simplefilter("error", groupkit.GroupkitWarning)``.
    """
