"""
Usage: regent-packages COMMAND

  run PROGRAM [ARGUMENT…]  run an installer, and keep its changes only if it succeeds; pip and `uv pip` do this by themselves
  save                     store this container's edits to installed files
  sync                     update this container's copy now
"""

import os
import sys

from . import disk, follower, install, layout, migration, replica, store
from .errors import PackagesError, warn


def _become_owner() -> None:
    """Files of root's would block the notebook user's next install."""
    owner = os.stat(layout.LOCAL)
    if os.geteuid() == 0 != owner.st_uid:
        os.setgroups([])
        os.setgid(owner.st_gid)
        os.setuid(owner.st_uid)


def _execute(arguments: list[str]) -> int:
    _become_owner()
    match arguments:
        case ["run", program, *rest] if layout.INSTALLING in os.environ:
            os.execvp(program, [program, *rest])
        case ["save" | "sync"] if layout.INSTALLING in os.environ:
            # The enclosing transaction does both.
            pass
        case ["run", program, *rest]:
            return install.run([program, *rest])
        case ["save"]:
            install.save()
        case ["sync"]:
            with replica.locked() as local:
                local.sync()
        # The following are for Regent's own use.
        case ["create"]:
            with replica.locked():
                pass
        case ["migrate"]:
            with store.locked() as shared:
                migration.migrate(shared)
        case ["follow"]:
            follower.follow()
        case ["reclaim"]:
            # The size comes first, because the disk guard does not wait long.
            print(replica.size(), flush=True)
            disk.free_caches()
        case _:
            is_help = arguments in (["--help"], ["-h"])
            print(str(__doc__).strip(), file=sys.stdout if is_help else sys.stderr)
            return 0 if is_help else 2
    return 0


def main() -> int:
    try:
        return _execute(sys.argv[1:])
    except PackagesError as error:
        warn(f"{error}.")
    except OSError as error:
        warn(f"cannot update the packages: {error}")
    except KeyboardInterrupt:
        return 130
    return 1
