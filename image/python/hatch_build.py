"""Adds the modules that test/scripts/exempt.txt lists to the wheel. In an editable install, their copies would hide the checkout's."""

from typing import Any, override

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class ExemptModules(BuildHookInterface):
    @override
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version != "editable":
            build_data["force_include"]["../rootfs/usr/lib/regent/python"] = "/"
