"""__main__.py [GUARD ARGUMENT…]: checks the version of GlusterFS, and then prints it or runs the guard. Guards have no other entry."""

import os
import sys
from importlib import import_module

GUARDS = ("clean_brick", "guard_heal", "probe_brick", "unblock_heal", "volfile_relay")


def main(guard: str | None = None, *arguments: str) -> None:
    if guard not in (None, *GUARDS):
        sys.exit(f'unknown guard "{guard}": choose one of {", ".join(GUARDS)}')
    # The package is not installed, and `python3 -I` ignores PYTHONPATH.
    sys.path.append(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))
    from gluster_guards.version import require_tested_version

    version = require_tested_version()
    if guard:
        import_module(f"gluster_guards.{guard}").main(*arguments)
    else:
        print(version)


if __name__ == "__main__":
    main(*sys.argv[1:])
