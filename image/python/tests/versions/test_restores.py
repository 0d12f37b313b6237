"""A restore never loses the content that it replaces."""

import pytest
from support.share import sh
from support.versions import STORE, check_restore_leaves_copy, refused

from regent_jupyter.container import settings


@pytest.mark.parametrize(
    ("path", "script", "copy"),
    [
        pytest.param("d/a.csv", "head -c 2M /dev/zero >> d/a.csv", "d/a-before-restore.csv", id="too large"),
        pytest.param("d/a.csv", "head -c 2M /dev/zero >> d/a.csv; chmod 555 d", "a-before-restore.csv", id="read-only folder"),
        pytest.param("d/a", "head -c 2M /dev/zero >> d/a; touch d/a-before-restore", "d/a-before-restore-2", id="name taken"),
        pytest.param("n" * 255, "head -c 2M /dev/zero >> $(ls | grep nn)", "n" * 200 + "-before-restore", id="long name"),
        pytest.param("d/.a", "echo more >> d/.a", "d/.a-before-restore", id="hidden"),
    ],
)
async def test_a_restore_leaves_a_copy_if_the_history_cannot_hold_what_it_replaces(manager, path, script, copy):
    await check_restore_leaves_copy(manager, path, script, copy)


async def test_a_restore_leaves_a_copy_if_the_history_is_off(manager):
    script = f"echo more >> d/a; echo 0 > {settings.FOLDER}/versions-size"
    await check_restore_leaves_copy(manager, "d/a", script, "d/a-before-restore", first_limit_mib=0)


async def test_a_restore_leaves_a_copy_if_the_store_is_unusable(manager):
    script = f"echo more >> d/a; rm -r {STORE}; mkdir -p ../.jupyter; touch {STORE}"
    await check_restore_leaves_copy(manager, "d/a", script, "d/a-before-restore", first_limit_mib=0)


async def test_a_restore_refuses_bad_ids_and_paths_a_read_only_file_and_damaged_content(manager):
    await manager.write("a", b"1", b"2")
    sh("touch b")
    with refused(404):
        await manager.restore_checkpoint("7", "a")
    for target, status in {"../a": 404, ".a": 404, "a\0": 404, "b": 409, "b/c": 409, "/": 409, "n" * 300: 400}.items():
        with refused(status):
            await manager.restore("a", to=target)
    for damage, status in (("chmod 444 a", 403), (f"chmod 644 a; truncate -s 5 {STORE}/objects/*/*", 410)):
        sh(damage)
        with refused(status):
            await manager.restore("a")
    assert sh("cat a b") == b"2"
