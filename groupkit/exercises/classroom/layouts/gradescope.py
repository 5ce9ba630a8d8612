"""Finds the students of a Gradescope export, whose folders have names such as ``submission_9001``."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from groupkit.exercises.classroom.layouts.common import Name, Owner, UnclearLayout

METADATA: Final = "submission_metadata.yml"  # in an export, it is next to the folders of the submissions


def metadata_name(owner_of: Mapping[Name, Owner]) -> Name:
    """Returns the name that the metadata has if this is an export. A file in a student's folder never has that name."""
    name, owner = min(owner_of.items())
    return (*name[: name.index(owner.student)], METADATA) if owner.student in name else ()


def read_submitters(path: Path) -> dict[str, list[tuple[str, str]]]:
    """Maps the name of each submission's folder to the name and the ID of each student who has submitted it.

    A student without an ID is identified by the email address. Raises ``UnclearLayout`` if the file is damaged.
    """
    import yaml  # Only an export needs it, and the lessons in the browser do not install it.

    try:
        # ``BaseLoader`` ignores Ruby's tags, and reads each value as text, so an ID keeps its leading zeros.
        metadata = yaml.load(path.read_bytes(), yaml.BaseLoader) or {}
        return {
            folder: [(one[":name"], one.get(":sid") or one.get(":email", "")) for one in entry[":submitters"]]
            for folder, entry in metadata.items()
        }
    except (yaml.YAMLError, AttributeError, KeyError, TypeError) as error:
        why = " ".join(str(error).split()) if isinstance(error, yaml.YAMLError) else "it does not list the submitters"
        raise UnclearLayout(
            f"{METADATA} cannot be read ({why}): export the submissions again, or delete this file to name each row "
            "after its folder"
        ) from None
