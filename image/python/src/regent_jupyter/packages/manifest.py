"""The file that defines the environment. Replacing it is the commit point of every change."""

import json
from typing import NamedTuple

from . import layout
from .errors import PackagesError

FORMAT = 1


class Archive(NamedTuple):
    # Never reused, so equal names mean equal content.
    name: str
    # On a container's disk.
    size: int


class Manifest(NamedTuple):
    archives: dict[str, Archive]
    # The entries of the old environment, and the signatures of its groups, when it was last migrated.
    old_entries: list[str]
    old_groups: dict[str, str]

    @property
    def size(self) -> int:
        return sum(archive.size for archive in self.archives.values())

    def encode(self) -> bytes:
        return json.dumps({"format": FORMAT, **self._asdict()}, sort_keys=True).encode()


def decode(text: bytes) -> Manifest:
    if not text:
        return Manifest({}, [], {})
    try:
        data = json.loads(text)
        if data["format"] != FORMAT:
            raise PackagesError(
                f"{layout.MANIFEST} has format {data['format']}, but this release reads only format {FORMAT}. Use the release that wrote it"
            )
        archives = {group: Archive(str(name), int(size)) for group, (name, size) in data["archives"].items()}
        return Manifest(archives, list(data["old_entries"]), dict(data["old_groups"]))
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        raise PackagesError(f"{layout.MANIFEST} is damaged. Replace it with {layout.APPLIED}, or restore it from a backup") from error
