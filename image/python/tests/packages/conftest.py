from importlib.util import find_spec
from pathlib import Path

import pytest
import uv
from support.installation import executable_folder, installation  # noqa: F401
from support.package_world import World


@pytest.fixture(scope="session")
def tools(tmp_path_factory):
    """The image's pip and uv, without the other packages of the test environment."""
    folder = tmp_path_factory.mktemp("tools")
    for name in ("pip", "uv"):
        (folder / name).symlink_to(Path(find_spec(name).origin).parent)
    (folder / "bin").mkdir()
    (folder / "bin/uv").symlink_to(uv.find_uv_bin())
    return folder


@pytest.fixture
def world(installation, tools):  # noqa: F811
    # The folder's name is short, because pip writes another kind of script for an interpreter with a long path.
    with executable_folder() as folder:
        world = World(installation, tools, Path(folder))
        yield world
        world.close()
