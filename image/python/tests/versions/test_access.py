"""Examples of files with other owners, groups and ACLs. `Comparison` also checks each operation for lost content and changed access."""

import errno
import os
from pathlib import Path
from unittest.mock import patch

import pytest
from support import comparison
from support.comparison import MAX_KEPT, Comparison
from support.file_trees import ACL, COLLEAGUE, ME, OTHER_TEAM, TEAM, describe, set_access, who_may_use
from support.share import sh
from support.steps import at_each_step
from support.versions import refused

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


@pytest.mark.parametrize("size", [20, MAX_KEPT])
@pytest.mark.parametrize(("mode", "group"), [(0o600, TEAM), (0o640, TEAM), (0o440, OTHER_TEAM)])
def test_the_duplicate_of_a_restricted_file_is_restricted_and_writable(world, size, mode, group):
    Path("d/a").write_bytes(world.new_content(size))
    set_access("d/a", mode, gid=group)
    set_access("d", 0o755, guest=5)
    world.wait(world.ours.copy("d/a"))
    assert os.stat("d/a-Copy1").st_mode & 0o607 == 0o600
    assert ME != 0 or who_may_use("d/a-Copy1") == who_may_use("d/a")


@pytest.mark.parametrize(("former", "current", "expected"), [(0o644, 0o600, 0o600), (0o664, 0o640, 0o640), (0o600, 0o644, 0o600)])
def test_a_version_under_another_name_is_as_restricted_as_it_was_and_as_its_file_is(world, former, current, expected):
    os.chmod("d/a", former)
    for content in (b"second", b"third"):
        world.apply(comparison.save("d/a", content))
    os.chmod("d/a", current)
    world.restore(world.versions("d/a")[1], "d/b")
    assert (Path("d/b").read_bytes(), os.stat("d/b").st_mode & 0o777) == (b"second", expected)


@pytest.mark.parametrize("deleted", ["d/a", "d", None])
@pytest.mark.parametrize("target", ["d/a", "b"])
@pytest.mark.parametrize(("former", "last", "expected"), [(0o644, 0o600, 0o600), (0o664, 0o640, 0o640), (0o640, 0o644, 0o640)])
def test_a_version_of_a_deleted_file_is_as_restricted_as_that_file_was_last(world, deleted, target, former, last, expected):
    os.chmod("d/a", former)
    for content in (b"second", b"third"):
        world.apply(comparison.save("d/a", content))
    os.chmod("d/a", last)
    if deleted:
        world.apply(comparison.delete(deleted))
    else:
        world.apply(comparison.save("d/a", b"fourth"))
        sh("rm d/a")
    world.restore(world.versions("d/a")[1], target)
    assert (Path(target).read_bytes(), os.stat(target).st_mode & 0o777) == (b"second", expected)


def test_a_link_cannot_be_renamed_over_its_own_target(world):
    os.symlink("a", "d/link")
    assert world.apply(comparison.rename("d/link", "d/a"))[0] == 409


@pytest.mark.parametrize("call", ["write", "ftruncate", "fsync"])
def test_a_write_in_place_that_fails_is_undone(world, call):
    os.chmod("d", 0o555)
    before = describe(world.root)
    errors = [OSError(errno.EFBIG, "injected")]

    def fail_once(_, name, args):
        if name == call and errors and os.path.samestat(os.fstat(args[0]), os.stat("d/a")):
            raise errors.pop()

    with at_each_step(fail_once), refused(500):
        world.wait(world.ours.write("d/a", b"much longer"))
    assert describe(world.root) == before


@pytest.mark.parametrize("target", ["d", "e"])
def test_a_folder_that_another_program_removed_returns_private_whatever_its_name(world, target):
    os.chmod("d", 0o777)
    world.apply(comparison.delete("d"))
    os.mkdir("d", 0o700)
    world.apply(comparison.save("d/b", b"private"))
    sh("rm -r d")
    world.restore(world.versions("d")[-1], target)
    assert sh(f"stat -c %a {target}; cat {target}/b") == b"700\nprivate"


def test_a_folder_with_a_locked_subfolder_is_deleted_and_its_files_return_one_by_one(world):
    sh("mkdir d/e; printf 1 > d/e/a; printf 2 > d/e/b; chmod 0 d/e")
    world.wait(world.ours.delete("d"))
    for path in ("d/e/a", "d/e/b"):
        world.wait(world.ours.restore(path))
    assert sh("cat d/e/*") == b"12"
