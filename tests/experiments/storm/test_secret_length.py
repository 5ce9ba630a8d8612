"""Tests how long a secret must be to be masked by its value. ``secrets.py`` sets a minimum of four characters."""

import pytest

from groupkit.internal.secrets import masked, secret_strings


@pytest.mark.parametrize(("password", "shown"), [("xyz", "xyz"), ("wxyz", "***"), ("vwxyz", "***")])
def test_password_is_masked_wherever_it_appears_if_it_has_at_least_four_characters(password, shown):
    secrets = secret_strings([f"Login(password='{password}')"])
    assert masked(f"the command returned '{password}'", secrets) == f"the command returned '{shown}'"
