"""
Installs Node and npm from conda-forge. The client of client.txt must be installed in WORK/client.

    install.py WORK             creates WORK/node, which runs wherever it is moved
    install.py WORK PLATFORM    prints a new lock file for a platform, such as linux-64
"""

import asyncio
import os
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, f"{sys.argv[1]}/client")
import rattler

SPEC = "nodejs >=26.10,<27"
OLDEST_GLIBC = "2.28"
MIRROR = os.environ.get("CONDA_CHANNEL_ALIAS")
CHANNEL = rattler.Channel(f"{MIRROR.rstrip('/')}/conda-forge" if MIRROR else "conda-forge")


async def solve(work: Path, platform: str) -> list[rattler.RepoDataRecord]:
    """Selects the newest packages for SPEC from the channel's index."""
    system = [
        rattler.GenericVirtualPackage(rattler.PackageName(name), rattler.Version(version), rattler.BuildString("0"))
        for name, version in {"__unix": "0", "__linux": "0", "__glibc": OLDEST_GLIBC}.items()
    ]
    gateway = rattler.Gateway(cache_dir=work / "index")
    return await rattler.solve([CHANNEL], [SPEC], gateway=gateway, platforms=[platform, "noarch"], virtual_packages=system)


def parse_pin(line: str) -> rattler.RepoDataRecord:
    """Parses a line of a lock file: a package's path in the channel, and its SHA-256."""
    path, digest = line.split()
    subdir, file = path.split("/")
    name, version, build = file.removesuffix(".conda").removesuffix(".tar.bz2").rsplit("-", 2)
    package = rattler.PackageRecord(name, version, rattler.BuildString(build), 0, subdir, sha256=bytes.fromhex(digest))
    return rattler.RepoDataRecord(package, file, f"{CHANNEL.base_url}{path}", CHANNEL.base_url)


def extract_runtime(prefix: Path, target: Path) -> None:
    """Takes Node, npm and the libraries that Node loads out of a conda environment. Node looks for libraries in `lib` beside itself."""
    (target / "bin/lib").mkdir(parents=True)
    for line in subprocess.check_output(["ldd", prefix / "bin/node"], text=True).splitlines():
        library = prefix / "lib" / Path(line.split()[0]).name
        if library.exists():
            shutil.copyfile(library, target / "bin/lib" / library.name)
    (target / "lib").mkdir()
    for path in ("bin/node", "bin/npm", "bin/npx", "lib/node_modules"):
        (prefix / path).rename(target / path)


async def install(work: Path) -> None:
    """Installs the packages of this platform's lock file. Without one, versions and hashes come from the channel's index."""
    platform = str(rattler.Subdir.current())
    lock = Path(__file__).with_name(f"{platform}.txt")
    records = [parse_pin(line) for line in lock.read_text().splitlines()] if lock.exists() else await solve(work, platform)
    for folder in ("prefix", "node"):
        shutil.rmtree(work / folder, ignore_errors=True)
    await rattler.install(
        records,
        work / "prefix",
        cache_dir=work / "packages",
        client=rattler.Client(timeout=900),
        execute_link_scripts=False,
        show_progress=False,
        # OpenSSL reads its configuration and the system's certificates from PREFIX/ssl. Node's own builds use /etc/ssl too.
        alternative_target_prefix="/etc",
    )
    extract_runtime(work / "prefix", work / "node")


async def print_lock(work: Path, platform: str) -> None:
    for record in sorted(await solve(work, platform), key=lambda record: record.file_name):
        print(f"{record.subdir}/{record.file_name} {record.sha256.hex()}")


if __name__ == "__main__":
    # A traceback would push the cause out of the lines that the launcher shows.
    sys.tracebacklimit = 0
    folder = Path(sys.argv[1]).absolute()
    asyncio.run(print_lock(folder, sys.argv[2]) if len(sys.argv) > 2 else install(folder))
