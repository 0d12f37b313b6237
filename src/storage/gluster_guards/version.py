"""The version gate. The guards depend on GlusterFS' records, protocol and options, which another major version may change."""

import os
import sys

# Before adding one, run the tests stuck-heal, brick-crash and stale-reads of test/cluster/rig on it.
TESTED_VERSIONS = ("glusterfs 10.", "glusterfs 11.")
# The shell scripts tell a refusal from a failure by this exit status.
UNTESTED = 3
# The version that was installed when the guarded process started. A package upgrade must not take the guards from that process.
KNOWN_VERSION = "REGENT_GLUSTERFS_VERSION"


def _installed_version() -> str:
    # A guard that is given the version saves the memory of this import.
    import subprocess

    try:
        return subprocess.check_output(["glusterfs", "--version"], text=True, timeout=60).partition("\n")[0]
    except (OSError, subprocess.SubprocessError) as error:
        sys.exit(f"cannot read the version of GlusterFS: {error}")


def require_tested_version() -> str:
    """Returns the version. Exits with UNTESTED on another one, and with 1 if GlusterFS cannot be run."""
    version = os.environ.get(KNOWN_VERSION) or _installed_version()
    if not version.startswith(TESTED_VERSIONS):
        print(f'the guards against stale reads, lost writes and stuck heals are off: they are untested on "{version}"', file=sys.stderr)
        sys.exit(UNTESTED)
    return version
