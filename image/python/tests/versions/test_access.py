"""Examples of files with other owners, groups and ACLs. `Comparison` also checks each operation for lost content and changed access."""

import errno
import os
from pathlib import Path
from unittest.mock import DEFAULT, patch

import pytest
from support import comparison
from support.comparison import MAX_KEPT, Comparison
from support.file_trees import ACL, COLLEAGUE, ME, OTHER_TEAM, TEAM, describe, set_access, who_may_use
from support.share import sh

from regent_jupyter.contents import access

needs_root = pytest.mark.skipif(ME != 0, reason="only root can create a file of another user")


@pytest.fixture(params=[False, True], ids=["share", "notebook-dir"])
def world(request):
    with Comparison(request.param) as created:
        os.mkdir("d")
        created.apply(comparison.save("d/a", b"first"))
        yield created


@pytest.mark.parametrize("group", [TEAM, OTHER_TEAM])
def test_a_restore_over_a_large_file_of_another_group_leaves_a_true_copy(world, group):
    Path("d/a").write_bytes(large := world.new_content(MAX_KEPT + 1))
    set_access("d/a", 0o664, gid=group)
    world.restore(world.versions("d/a")[0], "d/a")
    assert sh("cat d/a d/a-before-restore") == b"first" + large


def test_a_default_acl_applies_to_a_new_file_but_not_to_a_saved_one(world):
    set_access("d/a", 0o640)
    set_access("d", 0o755, guest=5)
    for path in ("d/a", "d/b"):
        world.apply(comparison.save(path, b"second"))
    assert [ACL in os.listxattr(path) for path in ("d/a", "d/b")] == [False, True]


@needs_root
def test_a_colleague_can_still_write_a_file_that_was_deleted_and_restored(world):
    set_access("d/a", 0o640, COLLEAGUE, TEAM)
    world.apply(comparison.delete("d"))
    world.restore(world.versions("d")[-1], "d")
    assert who_may_use("d/a") == {"colleague reads", "colleague writes", "team reads"}


@needs_root
@pytest.mark.usefixtures("world")
def test_without_acls_the_permissions_of_a_group_do_not_pass_to_another_group():
    with patch("os.setxattr", side_effect=OSError(errno.ENOTSUP, "")):
        access.grant("d/a", access.Access(0o660, ME, OTHER_TEAM))
    assert who_may_use("d/a") == set()


@pytest.mark.parametrize(("is_deleted_outside", "mode"), [(False, 0o750), (True, 0o700)])
def test_restoring_a_file_does_not_open_its_deleted_folder_to_others(world, is_deleted_outside, mode):
    os.chmod("d", 0o750)
    if is_deleted_outside:
        sh("rm -r d")
    else:
        world.apply(comparison.delete("d"))
    world.restore(world.versions("d/a")[-1], "d/a")
    assert os.stat("d").st_mode & 0o777 == mode


def test_a_link_cannot_be_renamed_over_its_own_target(world):
    os.symlink("a", "d/link")
    assert world.apply(comparison.rename("d/link", "d/a"))[0] == 409


def test_a_write_in_place_that_fails_is_undone(world):
    os.chmod("d", 0o555)
    before = describe(world.root)
    with patch("os.ftruncate", wraps=os.ftruncate, side_effect=[OSError(errno.EFBIG, ""), DEFAULT]):
        assert world.apply(comparison.save("d/a", b"much longer"), comparison.Fault("error", -1))[0] == 500
    assert describe(world.root) == before
