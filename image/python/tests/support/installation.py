"""The real wheel, installed as in the image. A test module or conftest.py imports the fixture `installation` from here."""

import shutil
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path

import pytest

PROJECT = Path(__file__).resolve().parents[2]
CHECKOUT = PROJECT.parents[1]
ROOTFS = PROJECT.parent / "rootfs"
# Stands for the image's /usr/bin/python3, which has the same version as the test environment.
SYSTEM_PYTHON = Path(sys.executable).resolve()


def executable_folder():
    """Not pytest's temporary folder, because /tmp may be `noexec`, or too small for the reserve that a package install keeps."""
    return tempfile.TemporaryDirectory(prefix="regent-", dir="/var/tmp")


@cache
def _install():
    """pytest runs an imported fixture once for each importer, so the result is cached. The folder is removed when Python exits."""
    root = executable_folder()
    folder = Path(root.name, "usr/lib/regent")
    subprocess.run([sys.executable, "-m", "hatchling", "build", "--target=wheel", f"--directory={root.name}"], cwd=PROJECT, check=True)
    options = ["--quiet", "--no-index", "--no-deps", "--no-cache-dir", "--no-compile", f"--target={folder}/python"]
    subprocess.run([sys.executable, "-m", "pip", "--isolated", "install", *options, *Path(root.name).glob("*.whl")], check=True)
    (folder / "python/bin").rename(folder / "libexec")
    for metadata in folder.glob("python/*.dist-info"):
        shutil.rmtree(metadata)
    shutil.copytree(ROOTFS / "usr/lib/regent/bin", folder / "bin")
    for program in folder.glob("bin/*"):
        program.write_text(program.read_text().replace("/usr/bin/python3", str(SYSTEM_PYTHON)))
    return root, folder


@pytest.fixture(scope="session")
def installation():
    """The folder that stands for /usr/lib/regent. It has python, libexec and bin."""
    return _install()[1]
