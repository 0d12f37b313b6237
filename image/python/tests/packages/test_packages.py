"""The user's Python packages, with the image's pip and uv. Plain folders stand for the share and for the containers."""

import errno
import itertools
import os
import shutil
import signal
import subprocess
import tempfile
import time

import pytest
from support.package_world import MIB, SITE, before, content, kill_at, write

# The forked commands use none of the threads of pytest or of other tests.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:This process .* is multi-threaded:DeprecationWarning")]
full_run_only = pytest.mark.skipif(os.environ.get("REGENT_TEST_FULL") != "1", reason="a further variant of the kills during an install")

PIP = "pip install --quiet --no-index"
FIRST = "mkdir kept changed gone; echo 1 | tee kept/a changed/a changed/b gone/a single.py >/dev/null"
SECOND = "rm -r gone changed/b; mkdir added; echo 2 | tee added/a changed/a single.py >/dev/null"
OLD = dict.fromkeys(["kept/a", "changed/a", "changed/b", "gone/a", "single.py"], b"1\n")
NEW = {"kept/a": b"1\n", **dict.fromkeys(["added/a", "changed/a", "single.py"], b"2\n")}


def until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def each_kill(restore, attempt):
    """Yields after a kill at each step in turn, and lastly after a complete run."""
    for step in itertools.count(1):
        restore()
        status = attempt(step)
        assert status in (0, -signal.SIGKILL), (step, status)
        yield step
        if status == 0:
            return


def test_pip_installs_upgrades_and_uninstalls_for_every_container(world):
    a, b = world.container("a"), world.container("b")
    kernel = b.kernel()
    assert kernel("import app") == "ModuleNotFoundError"
    world.wheel("library", 1)
    world.wheel("app", 1, {"app-1.data/data/share/jupyter/kernels/app/kernel.json": "{}"}, requires=["library"])
    a.sh(f"{PIP} app")
    assert kernel("import app; print(app.version, app.__file__)") == f"1 {b.site}/app/__init__.py"
    assert b.sh("app") == "app 1"
    assert (b.venv / "bin/app").read_text().startswith(f"#!{b.venv}/bin/python")
    assert (b.venv / "share/jupyter/kernels/app/kernel.json").exists()

    world.wheel("library", 2)
    other = a.kernel()
    b.sh("python -smpip install --quiet --no-index --upgrade library")
    assert other("import library; print(library.version)") == "2"
    assert a.sh("library") == "library 2" and not (a.site / "library/only1.py").exists()

    a.sh("pip3 uninstall --yes app")
    shutil.rmtree(world.wheels)
    replacement = world.container("c")
    for container in (b, replacement):
        assert (container.version("app"), container.sh("library")) == ("None", "library 2")
        assert not (container.venv / "bin/app").exists()
    world.assert_no_garbage()
    assert not [name for name in world.archives() if name.startswith("app")]


def test_uv_installs_and_uninstalls_for_every_container_but_leaves_a_project_its_own_environment(world):
    a, b = world.container("a"), world.container("b")
    world.wheel("app", 1)
    a.sh("uv pip install --no-index app")
    assert (b.version("app"), b.sh("app")) == ("1", "app 1")
    world.wheel("app", 2)
    b.sh("python -m uv --quiet pip install --no-index --upgrade app")
    assert a.version("app") == "2"
    # The installed files are hard links into the cache.
    archives = world.archives()
    b.sh("regent-packages reclaim; regent-packages save")
    assert (world.archives(), b.sh("app")) == (archives, "app 2")
    a.sh("uv pip uninstall app")
    assert b.version("app") == "None"
    a.sh("mkdir project; cd project; uv venv; uv pip install --no-index app; .venv/bin/app")
    assert (a.version("app"), world.archives()) == ("None", [])


def test_an_editable_install_runs_from_the_share_and_keeps_its_bytecode_local(world):
    a, b = world.container("a"), world.container("b")
    kernel = b.kernel()
    project = world.project("mine")
    a.sh(f"{PIP} --editable ~/mine")
    assert kernel("import mine; print(mine.value)") == "1"
    write(project / "src/mine.py", "value = 2")
    assert world.container("c").sh("python -c 'import mine; print(mine.value)'") == "2"

    # The cache has the bytecode of the project's build backend.
    shutil.rmtree(a.cache / "regent-bytecode")
    show = "python -c 'import mine; print(mine.value)'"
    assert a.sh(show) == "2"
    [cached] = (a.cache / "regent-bytecode").iterdir()
    written = cached.stat().st_ino
    assert (a.sh(show), cached.stat().st_ino) == ("2", written)
    times = (project / "src/mine.py").stat()
    write(project / "src/mine.py", "value = 3")
    os.utime(project / "src/mine.py", ns=(times.st_atime_ns, times.st_mtime_ns))
    assert a.sh(show) == "3"
    assert not list(world.home.rglob("__pycache__"))


def test_links_modes_empty_folders_and_odd_names_survive(world):
    a, b = world.container("a"), world.container("b")
    odd = "\"p/$(printf 'a\\377 %%41\\n\\\\b')\""
    assert a.install(f"mkdir -p p/empty .hidden; echo x > {odd}; echo y > p/run; chmod 750 p/run; ln -s run p/link; mkfifo p/pipe") == 0
    assert b.packages() == a.packages() and len(b.packages()) == 3
    assert (b.site / "p/run").stat().st_mode & 0o777 == 0o750
    assert (b.site / "p/empty").is_dir() and (b.site / ".hidden").is_dir()


def test_a_failed_or_interrupted_installer_changes_nothing_and_its_status_is_returned(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0
    assert a.install(f"{SECOND}; touch $TMPDIR/junk; rm ../../../bin/pip; exit 3") == 3
    assert not (a.site / "added").exists() and not (a.local / "work").exists() and (a.venv / "bin/pip").exists()
    assert a.install(f"{SECOND}; kill -KILL $$") == 137
    assert a.install(f"{SECOND}; kill -INT $PPID; exec sleep 600") == 130
    assert a.call("run", "no-such-program") == 1 and "no-such-program" in a.log
    assert a.packages() == b.packages() == OLD


def test_an_installer_dies_with_its_transaction(world):
    a = world.container("a")
    assert a.install(f"echo $$ > {a.root}/pid; touch half.py; kill -KILL $PPID; exec sleep 600") == -signal.SIGKILL
    until(lambda: not os.path.exists(f"/proc/{int((a.root / 'pid').read_text())}/exe"))
    assert a.packages() == {}


def test_a_kill_at_any_step_of_an_install_leaves_the_old_or_the_new_environment(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0 and b.packages() == OLD
    outcomes = []
    for step in each_kill(world.snapshot("share", "a", "b"), lambda step: a.install(SECOND, kill_at(step))):
        found = b.packages()
        assert found in (OLD, NEW) and a.packages() == found, step
        outcomes.append(found == NEW)
        assert a.install("true") == 0
        world.assert_no_garbage()
    assert outcomes == sorted(outcomes) and outcomes.count(False) > 10 and outcomes.count(True) > 3, outcomes


@full_run_only
def test_a_kill_at_any_step_of_an_update_or_a_rollback_is_repaired(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0 and b.packages() == OLD
    assert a.install(SECOND) == 0
    assert a.install("rm -r kept; touch changed/half half.py; kill -KILL 0") == -signal.SIGKILL
    archives = world.archives()
    for container in (a, b):
        restore = world.snapshot(container.root.name)
        for step in each_kill(restore, lambda step, container=container: container.call("sync", prepare=kill_at(step))):
            assert container.packages() == NEW, step
            # Nothing half done may pass for the user's own change.
            assert container.call("save") == 0 and world.archives() == archives, step


def kill_pip(world, steps):
    a, b = world.container("a"), world.container("b")
    a.sh(f"{PIP} {world.wheel('app', 1)}")
    old, upgrade = a.packages(), f"exec {PIP} {world.wheel('app', 2)}"
    for step in steps:
        status, output = a.attempt(f"KILL_AT={step} {upgrade}")
        if status == 0:
            assert step > 10 and b.version("app") == "2"
            return
        assert status == -signal.SIGKILL, output
        # The import itself must start the repair.
        assert a.version("app") == "1" and a.packages() == b.packages() == old, step


def test_pip_that_is_killed_in_an_upgrade_leaves_the_old_version(world):
    kill_pip(world, [3, 10])


@full_run_only
def test_pip_that_is_killed_at_any_step_leaves_the_old_version(world):
    kill_pip(world, itertools.count(1))


def test_installs_take_turns_and_imports_do_not_wait_for_them(world):
    a, b = world.container("a"), world.container("b")
    assert a.install("echo version = 1 > first.py") == 0
    slow = a.begin(*a.installer(f"touch second.py; until [ -e {a.root}/go ]; do sleep 0.01; done"))
    until((a.site / "second.py").exists)
    waiting = b.begin(*b.installer("test -e second.py; touch third.py"))
    until(lambda: "waiting for another change" in b.log)
    assert (a.version("first"), b.version("first"), b.version("second")) == ("1", "1", "None")
    (a.root / "go").touch()
    assert (a.wait(slow), b.wait(waiting)) == (0, 0)
    assert a.packages().keys() == {"first.py", "second.py", "third.py"}


def test_a_writer_that_has_lost_its_lock_cannot_undo_the_next_install(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0
    restore = world.snapshot("share", "a", "b")

    def lose_lock():
        # Closing any descriptor of a file releases the process's POSIX locks on it.
        open(world.store / "lock").close()
        b.sh(f"regent-packages run touch {b.site}/other.py")

    for event, suffix in (("open", ".zip"), ("open", ".staged"), ("os.rename", ".staged")):
        restore()
        assert a.install(SECOND, before(event, suffix, lose_lock)) == 1, a.log
        assert a.packages() == b.packages() == {**OLD, "other.py": b""}
        world.assert_no_garbage()


def test_an_update_starts_again_if_an_install_deletes_its_archives(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0
    assert b.call("sync", prepare=before("open", ".zip", lambda: a.sh(f"cd {a.site}; regent-packages run sh -c '{SECOND}'"))) == 0
    assert b.log == "" and b.packages() == NEW


def back_up_around(world, container, change, padding="padding"):
    """Makes the change while tar reads the padding. By default that is after the manifest and before the archives."""
    # tar blocks until its output is read.
    write(world.store / padding, "x" * 4 * MIB)
    reader, writer = os.pipe()

    def back_up():
        from regent_jupyter.backup import command

        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(writer, 1)
        scratch = tempfile.TemporaryDirectory(dir=world.folder)
        tempfile.TemporaryDirectory = lambda **_: scratch
        command.enter_share = lambda _: os.chdir(world.home.parent)
        command.save_snapshot = lambda _, folder: (folder / ".regent").mkdir()
        try:
            command.main()
        except SystemExit as failure:
            os.write(2, str(failure).encode())
            return 1

    backup = container.fork(back_up)
    os.close(writer)
    with open(reader, "rb") as stream:
        archive = stream.read(MIB)
        change()
        archive += stream.read()
    return container.wait(backup), archive


def test_a_backup_has_the_archives_of_its_manifest_although_a_package_is_upgraded_meanwhile(world):
    first = world.container("first")
    assert first.install("echo old > a.py") == 0

    def upgrade():
        assert first.install("echo newer > a.py") == 0

    status, archive = back_up_around(world, first, upgrade)
    assert status == 0
    assert first.install("true") == 0
    world.assert_no_garbage()
    shutil.rmtree(world.store)
    subprocess.run(["tar", "-x", "-C", world.home.parent], input=archive, check=True)
    assert world.container("restored").packages() == {"a.py": b"old\n"}


def test_a_backup_fails_if_it_has_lost_its_lock_and_a_package_is_upgraded_meanwhile(world):
    first, second = world.container("first"), world.container("second")
    assert first.install("echo old > a.py") == 0

    def upgrade():
        # The writer no longer sees the lock, as after the backup's host has reconnected to the share.
        (world.store / "backup.lock").unlink()
        assert first.install("echo newer > a.py") == 0

    assert back_up_around(world, second, upgrade)[0] == 1
    assert second.log == "the packages changed while they were read"


@pytest.mark.ci
def test_a_backup_fails_if_it_misses_the_manifest(world):
    first = world.container("first")
    assert first.install("echo old > a.py") == 0
    # On the share, a file can seem missing while another host replaces it.
    assert back_up_around(world, first, (world.store / "manifest.json").unlink, padding="before-manifest")[0] == 1
    assert first.log == "the packages changed while they were read"


def test_an_archive_that_was_already_lost_does_not_prevent_backups(world):
    first = world.container("first")
    assert first.install("echo old > a.py") == 0
    (world.store / "zip" / world.archives()[0]).unlink()
    assert back_up_around(world, first, lambda: None)[0] == 0


def test_an_install_says_once_that_a_server_extension_is_not_loaded(world):
    first = world.container("first")
    folder = first.venv / "etc/jupyter/jupyter_server_config.d"
    assert first.install(f"mkdir -p {folder}; echo {{}} > {folder}/ours.json") == 0
    assert "server extensions or exporters of ours" in first.log
    assert (first.install("touch a.py"), first.log) == (0, "")


def test_an_install_for_the_user_is_refused_and_changes_nothing(world):
    first = world.container("first")
    status, output = first.attempt(f"pip install --no-index --user {world.wheel('a', 1)}")
    assert status == 1 and "Can not perform a '--user' install" in output, output
    assert first.packages() == {} and not (world.home / ".local").exists()


def test_an_install_says_that_an_exporter_is_not_loaded(world):
    first = world.container("first")
    entry = "[nbconvert.exporters]\\nours = ours:Exporter\\n"
    assert first.install(f"mkdir ours-1.dist-info; printf '{entry}' > ours-1.dist-info/entry_points.txt") == 0
    assert "exporters of ours" in first.log


def test_without_the_share_the_local_copy_works_and_an_install_fails(world):
    a = world.container("a")
    assert a.install("echo version = 1 > app.py") == 0
    (a.root / "shared").unlink()
    assert a.version("app") == "1"
    assert a.install("rm app.py") == a.call("sync") == 1
    assert a.version("app") == "1"


def test_an_error_on_the_share_is_not_taken_for_a_lost_package(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0

    def fail(number):
        def action():
            raise OSError(number, os.strerror(number))

        return action

    assert b.call("sync", prepare=before("open", ".zip", fail(errno.ENOTCONN))) == 1
    assert b.call("sync", prepare=before("open", "manifest.json", fail(errno.ESTALE))) == 0 and b.packages() == OLD
    assert a.install(SECOND, before("open", ".staged", fail(errno.ENOSPC))) == 1 and "do not fit on the share" in a.log
    assert a.packages() == b.packages() == OLD
    world.assert_no_garbage()


def test_a_damaged_archive_costs_only_its_package_until_that_is_installed_again(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0
    next(world.store.glob("zip/gone-*")).unlink()
    damaged = next(world.store.glob("zip/changed-*"))
    damaged.write_bytes(damaged.read_bytes().replace(b"1\n", b"7\n"))
    assert b.call("sync") == 0 and b.log.count("is missing or damaged") == 2
    assert b.packages().keys() == {"kept/a", "single.py"}
    assert b.install("mkdir gone; echo 1 > gone/a") == 0
    assert a.packages() == OLD


def test_a_newer_or_damaged_manifest_is_refused_and_nothing_is_deleted(world):
    a = world.container("a")
    assert a.install("echo version = 1 > app.py") == 0
    for text, message in (('{"format": 2}', "has format 2"), ('{"format": 1, "archives": 5}', "is damaged"), ("{", "is damaged")):
        write(world.store / "manifest.json", text)
        stored = content(world.store)
        assert a.install("true") == 1 and message in a.log
        assert content(world.store) == stored
    assert a.version("app").endswith("\n1")


def test_a_deleted_local_copy_is_extracted_again(world):
    a = world.container("a")
    assert a.install(FIRST) == 0
    shutil.rmtree(a.venv)
    assert a.call("save") == 0
    assert a.packages() == world.container("b").packages() == OLD


def test_an_install_frees_the_caches_first_and_fails_cleanly_if_it_does_not_fit(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0
    write(world.home / ".cache/whisper/model", "weights")
    (a.cache / "whisper").symlink_to(world.home / ".cache/whisper")
    write(a.cache / "pip/wheel", "x" * 40 * MIB)
    small = a.small_disk(5)
    assert a.install(f"truncate -s 10M fits; while [ -e {a.cache}/pip ]; do sleep 0.01; done", small) == 0, a.log
    assert (a.cache / "whisper/model").exists()
    expected = b.packages()
    assert expected.keys() == {*OLD, "fits"}

    # The first is stopped while it runs. The second would leave no room for the other containers' copies.
    for script in ("truncate -s 100M $TMPDIR/download; sleep 600", "truncate -s 20M large"):
        assert a.install(f"{SECOND}; {script}", small) == 1 and "do not fit on this container's disk" in a.log
        assert not (a.local / "work").exists() and a.packages() == b.packages() == expected
        world.assert_no_garbage()


def test_below_the_threshold_of_the_disk_guard_only_an_uninstall_works(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0 and b.packages() == OLD
    write(b.root / "run/regent/min-free-disk", f"{1 << 60}\n")
    assert b.install("touch new.py") == 1 and "do not fit" in b.log
    assert a.install("truncate -s 10M large") == 0
    assert b.call("sync") == 1 and not (b.site / "large").exists()
    assert "do not fit" in b.sh("python -c 'import single'")
    assert a.install("rm large") == 0
    assert b.call(*b.installer("rm -r gone"), "uninstall") == 0
    assert "gone/a" not in a.packages()


def test_the_disk_guard_is_told_the_size_of_the_packages_and_the_caches_are_freed(world):
    a = world.container("a")
    assert a.sh("regent-packages reclaim") == "0"
    assert a.install("truncate -s 1M large") == 0
    for path in (a.cache / "uv/wheel", a.site / "__pycache__/a.pyc", a.site / "runaway.log"):
        write(path, "x" * MIB)
    assert a.sh("regent-packages reclaim") == str(MIB)
    assert not list(a.cache.iterdir()) and not (a.site / "__pycache__").exists()
    assert int(a.sh("regent-packages run sh -c 'head -c 3M /dev/zero > $TMPDIR/download; regent-packages reclaim'")) > 4 * MIB


def follow(container, polls):
    """Runs the service's loop in virtual time."""

    def action():
        from regent_jupyter.packages import follower

        now = 0
        service = follower.Follower(lambda: now)
        for act in polls:
            act()
            service.poll()
            now += follower.POLL_S

    assert container.wait(container.fork(action)) == 0


def test_the_service_extracts_packages_and_saves_those_of_other_installers(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0
    follow(b, [int, lambda: write(b.site / "manual.py", "")])
    assert (b.site / "kept/a").exists() and a.packages() == OLD
    follow(b, [lambda: write(b.site / "another.py", ""), int])
    assert a.packages().keys() == {*OLD, "manual.py", "another.py"}


def test_edits_to_installed_files_survive_an_update_and_a_failed_install(world):
    a, b = world.container("a"), world.container("b")
    assert a.install(FIRST) == 0 and b.packages() == OLD
    write(b.site / "kept/a", "edited")
    assert a.install(SECOND) == 0
    assert b.install("rm -r kept; exit 1") == 1
    assert a.packages() == b.packages() == {**NEW, "kept/a": b"edited"}


def test_downloads_in_the_shared_cache_stay_in_use_and_nothing_there_is_deleted(world):
    a = world.container("a")
    for name in ("models", "pip"):
        write(world.home / f".cache/{name}/file", "kept")
    follow(a, [int])
    assert (a.cache / "models/file").exists() and (a.cache / "whisper").is_symlink() and not (a.cache / "pip").exists()
    assert (world.home / ".cache/pip/file").exists()
    shutil.rmtree(world.home / ".cache/models")
    follow(a, [int])
    assert not (a.cache / "models").is_symlink()


def test_an_old_environment_migrates_offline_and_keeps_its_paths(world):
    a = world.container("a")
    as_released = world.create_old_environment(a)
    follow(a, [int])
    assert not world.store.exists()
    as_released(f"{PIP} {world.wheel('app', 1)} {world.wheel('other', 1)}")
    write(world.old / "src/checkout/work.py", "")
    write(world.home / "data", "outside")
    (world.old / SITE / "data").symlink_to("../../../../data")
    world.wheels.rename(world.folder / "offline")
    world.wheels.mkdir()
    untouched = content(world.old)

    where = "-c 'import app; print(app.__file__)'"
    assert a.sh(f"python {where}") == f"{a.root}/shared/home/python/{SITE}/app/__init__.py"
    follow(a, [int])
    assert a.sh(f"python {where}") == a.sh(f"~/python/bin/python {where}") == f"{a.site}/app/__init__.py"
    assert a.sh("app; ~/python/bin/app") == "app 1\napp 1"
    assert (a.site / "data").read_text() == "outside" and not (a.venv / "src").exists()
    assert (a.venv / "bin/app").read_text().startswith(f"#!{a.venv}/bin/python")

    a.sh(f"~/python/bin/pip install --quiet --no-index {world.wheel('app', 2)}")
    assert a.sh("~/python/bin/app") == "app 2"
    assert content(world.old) == untouched

    assert as_released(f"app; {PIP} {world.wheel('other', 2)}") == "app 1"
    b = world.container("b")
    follow(b, [int])
    assert b.sh("app; other") == "app 2\nother 2"
    shutil.rmtree(world.old)
    follow(b, [int])
    assert world.container("c").version("other") == "2"


def test_a_new_share_gets_the_settings_of_pip_and_no_environment(world):
    shutil.rmtree(world.old)
    world.prepare_home(world.container("a"), world.modules)
    assert [path.name for path in world.old.iterdir()] == ["pip.conf"]


def test_the_search_path_in_a_checkpoint_may_name_either_folder_of_the_packages(world):
    a = world.container("a")
    kernel = a.kernel()
    old, local = (["mine", f"{venv}/{SITE}", "image"] for venv in (a.root / "shared/home/python", a.venv))
    assert kernel(f"from regent_jupyter.packages.search_path import *; print(from_stored({old}))") == str(local)
    assert kernel(f"print(from_stored({local}))") == str(local)
    assert kernel(f"sys.path.append({old[1]!r}); print(from_stored({old}))") == str([*local[:2], *old[1:]])


@full_run_only
def test_a_kill_at_any_step_of_a_migration_loses_nothing(world):
    a, b = world.container("a"), world.container("b")
    for path, data in OLD.items():
        write(world.old / SITE / path, data.decode())
    untouched = content(world.old)
    for step in each_kill(world.snapshot("share", "b"), lambda step: a.call("migrate", prepare=kill_at(step))):
        assert b.packages() in ({}, OLD), step
        assert b.install("true") == 0 and b.packages() == OLD and content(world.old) == untouched, step
        world.assert_no_garbage()


def test_a_package_that_an_earlier_release_is_still_installing_is_migrated_again(world):
    a = world.container("a")
    for path in ("app/first.py", "app-1.dist-info/METADATA"):
        write(world.old / SITE / path, "")
    assert a.call("migrate") == 0
    for path in ("app/second.py", "app-1.dist-info/RECORD"):
        write(world.old / SITE / path, "")
    assert a.call("migrate") == 0 and "app/second.py" in a.packages()


def test_an_old_environment_that_does_not_fit_stays_in_use(world):
    a = world.container("a")
    write(world.old / SITE / "app.py", "version = 1")
    write(world.old / SITE / "large", "x" * 10 * MIB)
    assert a.call("migrate", prepare=a.small_disk(20)) == 1 and "do not fit" in a.log
    assert (a.version("app"), world.archives()) == ("1", [])
