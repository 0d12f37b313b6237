"""Reads the metadata of the user's packages. It runs none of their code, and a damaged file counts as an empty one."""

import os
import re
from pathlib import Path
from typing import NamedTuple

from . import layout

_SERVER_CONFIG = re.compile(r"etc/jupyter/jupyter_(server|notebook)_config\.d/.*\.json")
# Extensions depend on these to get a Jupyter, and not for a server extension of their own.
_FRONT_ENDS = {"jupyter", "nbclassic", "notebook"}


class Distribution(NamedTuple):
    requires: set[str]
    # What only its extras require.
    suggests: set[str]
    # False if it was installed only as a dependency.
    is_requested: bool
    # Its files in `etc` and `share`, relative to the environment.
    data: list[str]
    has_exporter: bool

    @property
    def has_server_extension(self) -> bool:
        return any(_SERVER_CONFIG.fullmatch(path) for path in self.data)


def normalize(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def _name_of(info: Path) -> str:
    return normalize(info.stem.partition("-")[0])


def _text(file: Path) -> str:
    try:
        return file.read_text(errors="replace")
    except OSError:
        return ""


def _read(info: Path) -> Distribution:
    requirements = re.findall(r"^Requires-Dist: *([\w.-]+)(.*)", _text(info / "METADATA").partition("\n\n")[0], re.MULTILINE)
    return Distribution(
        requires={normalize(name) for name, rest in requirements if "extra" not in rest.partition(";")[2]},
        suggests={normalize(name) for name, rest in requirements if "extra" in rest.partition(";")[2]},
        is_requested=(info / "REQUESTED").exists(),
        data=re.findall(r"\.\./\.\./\.\./((?:etc|share)/[^,\n]*)", _text(info / "RECORD")),
        has_exporter="[nbconvert.exporters]" in _text(info / "entry_points.txt"),
    )


class Installed:
    """The packages at one moment, by their normalized names."""

    def __init__(self) -> None:
        self.user = {_name_of(info): _read(info) for info in Path(layout.VENV, layout.SITE_PACKAGES).glob("*-info")}
        self.image = {_name_of(info) for info in Path(layout.IMAGE_PACKAGES).glob("*-info")}
        self._owners = {path: name for name, distribution in self.user.items() for path in distribution.data}

    def owner_of(self, file: Path) -> str | None:
        """None for a file that the user has created."""
        return self._owners.get(os.path.relpath(file, layout.VENV))

    def dependents_of(self, name: str) -> set[str]:
        return {other for other, each in self.user.items() if other != name and name in each.requires | each.suggests}

    def with_dependencies(self, name: str) -> set[str]:
        """Omits the packages that the image has, and whatever only they require."""
        found: set[str] = set()
        pending = {name}
        while pending := (pending & self.user.keys()) - self.image - found:
            found |= pending
            pending = {required for each in pending for required in self.user[each].requires} - _FRONT_ENDS
        return found

    def needs_server_extension(self, name: str) -> bool:
        """Whether the package or a dependency has a server extension that the image lacks."""
        return any(self.user[each].has_server_extension for each in self.with_dependencies(name))
