"""What a container adds for the folder of `notebook-dir`."""

from pathlib import Path

import pytest
from support.installation import executable_folder

from regent_jupyter.notebook_dir.setup import add_groups, create_link


@pytest.fixture
def root():
    """Not pytest's temporary folder, whose parents must stay private."""
    with executable_folder() as folder:
        yield Path(folder).resolve()


def test_a_link_below_a_private_folder_is_reachable_and_can_be_created_again(root):
    (root / "private").mkdir(mode=0o700)
    link = root / "private/my 笔记/it's $x"
    create_link(link, "/target")
    create_link(link, "/target")
    assert link.readlink() == Path("/target")
    assert (root / "private").stat().st_mode & 0o777 == 0o701


@pytest.mark.parametrize("path", ["folder", "file", "file/below", "link", "link/below"])
def test_a_path_of_the_container_is_never_replaced_or_followed(root, path):
    (root / "folder").mkdir()
    (root / "file").touch()
    (root / "link").symlink_to("folder")
    with pytest.raises(FileExistsError):
        create_link(root / path, "/target")
    assert sorted(each.name for each in root.rglob("*")) == ["file", "folder", "link"]


def test_the_user_never_joins_a_group_of_the_container(root):
    file = root / "group"
    file.write_text("users:x:100:\netcd:x:101:\n")
    for _ in range(2):
        add_groups(file, [("users", 5000), ("lab staff", 5001), ("other", 101)])
    assert file.read_text() == "users:x:100:\netcd:x:101:\nhost-users:x:5000:regent\nlab staff:x:5001:regent\n"
