"""
`pip download` for the node image's Python, whichever Python runs it. The arguments are pip's.

pip's options for another platform select the wheels, but it still evaluates environment markers for the interpreter that runs it.
"""

import importlib
import runpy
import sys
from typing import Any

MARKERS = {
    "implementation_name": "cpython",
    "implementation_version": "3.13.5",
    "os_name": "posix",
    "platform_machine": "x86_64",
    "platform_python_implementation": "CPython",
    "platform_system": "Linux",
    "python_full_version": "3.13.5",
    "python_version": "3.13",
    "sys_platform": "linux",
}
# Debian 13 has glibc 2.41. pip does not derive the older tags from the newest.
PLATFORMS = [*(f"manylinux_2_{minor}_x86_64" for minor in range(41, 4, -1)), "manylinux2014_x86_64", "linux_x86_64"]

markers: Any = importlib.import_module("pip._vendor.packaging.markers")
environment = {**markers.default_environment(), **MARKERS}
markers.default_environment = environment.copy

# Before 23.3, pip scans the list of the target's tags for every file on an index page, which takes half of the download's CPU time.
if hasattr(importlib.import_module("pip._internal.models.target_python").TargetPython, "get_tags"):
    finder: Any = importlib.import_module("pip._internal.index.package_finder")
    target_tags: set[object] = set()

    class Wheel(finder.Wheel):
        def supported(self, tags: list[object]) -> bool:
            """Return whether the wheel has one of the target's tags, which are the same in every call."""
            if not target_tags:
                target_tags.update(tags)
            return super().supported(target_tags)

    finder.Wheel = Wheel

sys.argv[1:1] = [
    "download",
    "--quiet",
    "--disable-pip-version-check",
    "--timeout=20",
    "--only-binary=:all:",
    "--implementation=cp",
    f"--python-version={MARKERS['python_full_version']}",
    "--abi=cp313",
    *(f"--platform={platform}" for platform in PLATFORMS),
]
runpy.run_module("pip", run_name="__main__")
