"""Runs in the node image on a share of 40 MiB. Prints each scenario's description with its error, or null."""

import asyncio
import base64
import errno
import itertools
import json
import os
import subprocess
import time
import traceback
from contextlib import ExitStack, contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import patch

from regent_jupyter.container import settings
from regent_jupyter.contents.manager import AtomicContentsManager, remove_tree
from regent_jupyter.versions import retention
from regent_jupyter.versions.compare import compare, sections
from regent_jupyter.versions.interim import without_versions
from regent_jupyter.versions.manager import VersionedContentsManager
from regent_jupyter.versions.store import FOLDER
from regent_jupyter.versions.version import Version
from tornado.web import HTTPError

ROOT = "/mnt/regent/share/notebooks"
MIB = 1 << 20
settings.FOLDER = Path("/tmp")
scenarios = []
scenario = scenarios.append


class Server(VersionedContentsManager):
    def __init__(self):
        super().__init__(root_dir=ROOT)

    async def write(self, path, *contents, **more):
        for content in contents:
            await self.save({"type": "file", "format": "base64", "content": base64.b64encode(content).decode(), **more}, path)

    async def write_notebook(self, path, *titles):
        for title in titles:
            content = {"cells": [], "metadata": {"title": title}, "nbformat": 4, "nbformat_minor": 5}
            await self.save({"type": "notebook", "content": content}, path)

    async def upload(self, path, mib, **more):
        for chunk in (*range(1, mib), -1):
            await self.write(path, bytes(MIB), chunk=chunk, **more)
            self.maintain()

    async def contents(self, path):
        return [self.history.read(version) for version in await self.list_versions(path)]

    async def restore(self, path, position=-1, to=None):
        await self.restore_version(path, str((await self.list_versions(path))[position].id), to or path)

    async def revert(self, path, checkpoint="checkpoint"):
        await self.restore_checkpoint(checkpoint, path)
        return sh(f"cat {path}")

    def maintain(self, days_later=0.001):
        with patch("time.time", return_value=time.time() + days_later * 86400):
            self.history.store.measure_trash()
            self.history.store.expire()
            self.history.store.repair()
            self.history.store.age_last_saves()


def sh(script):
    return subprocess.run(script, shell=True, check=True, capture_output=True).stdout


def set_limit(mib):
    Path("/tmp/versions-size").write_text(str(mib))


def stored_mib():
    return int(sh(f"du -sk {FOLDER}").split()[0]) / 1024


def same(actual, expected):
    assert actual == expected, f"{actual!r:.300} != {expected!r:.300}"


@contextmanager
def refused(status):
    try:
        yield
    except HTTPError as error:
        same(error.status_code, status)
    else:
        raise AssertionError(f"no status {status}")


def reset():
    for folder in (ROOT, "/shared/.jupyter"):
        with suppress(FileNotFoundError):
            remove_tree(folder)
    os.mkdir(ROOT)
    os.chdir(ROOT)
    set_limit(1024)
    return Server()


@scenario
async def saves(server):
    """saves, uploads and restores keep the previous content once, as blobs that git reads"""
    await server.write("a", b"1", b"2", b"2", b"1")
    await server.write("a", b"up", chunk=1)
    await server.write("a", b"load", chunk=-1)
    await server.restore("a", 1)
    same((sh("cat a"), await server.contents("a")), (b"2", [b"1", b"2", b"1", b"upload"]))
    same(len(server.history.store.objects.names()), 3)
    same(sh(f"git --git-dir {FOLDER} cat-file blob {(await server.list_versions('a'))[-1].blob}"), b"upload")


@scenario
async def unusual_files(server):
    """any name, a link to another file system and a file in a read-only folder have versions"""
    sh("mkdir fixed; touch fixed/a /tmp/far; chmod 555 fixed; ln -s /tmp/far link")
    for path in ("n" * 255, "笔记" * 40, "a%2Fb %\n-", "\udcff", "fixed/a", "link"):
        await server.write(path, b"1", b"2", b"3")
        same((await Server().contents(path))[-2:], [b"1", b"2"])
    server.maintain()
    same(os.listdir(f"{FOLDER}/incoming"), [])


@scenario
async def checkpoints(server):
    """every checkpoint is listed and outlasts the saves, beside that of an earlier release"""
    sh("mkdir .ipynb_checkpoints; printf old > .ipynb_checkpoints/a-checkpoint.txt")
    await server.write("a.txt", b"1", b"2")
    ids = [(await server.create_checkpoint("a.txt"))["id"] for _ in range(3)]
    await server.delete_checkpoint(ids.pop(), "a.txt")
    await server.rename("a.txt", "b.txt")
    same(len(await server.list_checkpoints("b.txt")), 5)
    server.maintain(days_later=400)
    same([each["id"] for each in await server.list_checkpoints("b.txt")], ["checkpoint", "0", *ids])
    for name, content in (("0", b"old"), (ids[0], b"2")):
        same(await server.revert("b.txt", name), content)


@scenario
async def newest_checkpoint(server):
    """the id "checkpoint" means the last one made, wherever it is stored and whatever the files' times"""
    set_limit(2)
    sh("mkdir .ipynb_checkpoints; printf old | tee a > .ipynb_checkpoints/a-checkpoint; touch -d tomorrow .ipynb_checkpoints/*")
    same(([each["id"] for each in await server.list_checkpoints("a")], await server.revert("a")), (["checkpoint"], b"old"))
    for content in (b"new", bytes(2 * MIB), b"newer"):
        await server.write("a", content)
        sh("touch -d 2001-01-01 a")
        await server.create_checkpoint("a")
        await server.write("a", b"edited")
        same(await Server().revert("a"), content)


@scenario
async def first_checkpoint(server):
    """a save gives a notebook a checkpoint only if it has none, and succeeds without one"""
    set_limit(1)
    sh("mkdir .ipynb_checkpoints; echo first | tee explicit.ipynb > .ipynb_checkpoints/old-checkpoint.ipynb")
    await server.create_checkpoint("explicit.ipynb")
    await server.write_notebook("new.ipynb", "first")
    await server.write_notebook("large.ipynb", "first" + " " * MIB)
    for path in ("new.ipynb", "large.ipynb", "old.ipynb", "explicit.ipynb"):
        server = Server()
        await server.write_notebook(path, "second", "third")
        assert b"first" in await server.revert(path), path
    sh(f"rm -r {FOLDER}; touch {FOLDER}")
    await server.write_notebook("other.ipynb", "saved")
    assert b"saved" in sh("cat other.ipynb")


@scenario
async def interim_saves(server):
    """what is saved in the middle of a run is neither a version nor a checkpoint, but what it replaces is kept"""
    sh("echo outside > a.ipynb")
    with without_versions():
        await server.write_notebook("a.ipynb", "run 1", "run 2")
    same([version.kind for version in await server.list_versions("a.ipynb")], ["save"])
    await server.write_notebook("a.ipynb", "first", "second")
    with without_versions():
        await server.write_notebook("a.ipynb", "run 3", "run 4")
    outside, *saved = await server.contents("a.ipynb")
    same((outside, [json.loads(each)["metadata"]["title"] for each in saved]), (b"outside\n", ["first", "second"]))


@scenario
async def changed_outside(server):
    """what was saved last can be restored after another program has overwritten, moved or removed it, also by the next server"""
    writers = {
        "a.ipynb": lambda: server.write_notebook("a.ipynb", "first", "last"),
        "a.txt": lambda: server.write("a.txt", b"only"),
        "a.bin": lambda: server.upload("a.bin", 2),
    }
    keeping_time = "cp -p $f t; printf x | dd of=$f conv=notrunc; touch -r t $f; rm t"
    for path, write in writers.items():
        for script in ("rm $f", "mv $f moved", ": > $f", "echo more >> $f", keeping_time, "echo new > t; mv t $f"):
            for is_failover in (False, True):
                await server.purge_history(path)
                await write()
                saved = sh(f"f={path}; cat $f; {script}")
                server = Server() if is_failover else server
                is_gone = not os.path.exists(path)
                same([each.path for each in server.history.deletions("")], [path] * is_gone)
                last = (await server.list_versions(path))[-1]
                same((last.kind == "deleted", server.history.read(last)), (is_gone, saved))
                await server.restore(path)
                same((sh(f"cat {path}"), server.history.deletions("")), (saved, []))


@scenario
async def removed_outside(server):
    """a folder that another program has removed returns with its saved files and their modes, or is purged with their versions"""
    sh("mkdir -p d/e; touch d/key; chmod 700 d/key")
    await server.write("d/key", b"1")
    await server.write("d/e/b", b"old", b"2")
    sh("rm -r d")
    same([(each.path, each.size) for each in server.history.deletions("")], [("d/key", 1), ("d", 2), ("d/e/b", 1)])
    await server.restore("d")
    same(sh("cat d/key d/e/b; stat -c %a d/key d/e/b"), b"12700\n644\n")
    await server.restore("d/e/b", 0)
    sh("rm -r d/e")
    await server.restore("d/e", to="f")
    same(sh("cat f/b"), b"old")
    await server.purge_version("d/e", str((await server.list_versions("d/e"))[-1].id))
    same((server.history.deletions(""), await server.contents("d/e/b")), ([], []))


@scenario
async def purged_last_save(server):
    """purging a checkpoint also purges the unlisted last save with the same content"""
    await server.write("a", b"secret")
    await server.purge_version("a", (await server.create_checkpoint("a"))["id"])
    sh("rm a")
    same(await server.contents("a"), [])


@scenario
async def flood_of_uploads(server):
    """copies of files that still exist displace neither earlier versions nor the only copy of a removed file"""
    set_limit(4)
    contents = [os.urandom(MIB // 4) for _ in range(12)]
    await server.write("a", *contents, b"")
    await server.write("removed", b"only copy")
    sh("rm removed")
    for name in range(80):
        await server.write(f"upload{name}", os.urandom(MIB // 16))
    server.maintain()
    same((await server.contents("a") == contents, await server.contents("removed")), (True, [b"only copy"]))


@scenario
async def unreadable_path(server):
    """a path that cannot be examined hides no other deleted file"""
    sh("mkdir loop")
    await server.write("loop/a", b"1")
    await server.write("b", b"2")
    sh("rm -r loop b; ln -s loop loop")
    server.maintain()
    same([each.path for each in server.history.deletions("")], ["b"])


@scenario
async def last_saves(server):
    """the last save is unlisted and stays while its file has it, follows a rename, and expires 30 days after it is lost"""
    await server.write("a", b"saved")
    await server.rename("a", "b")
    sh("touch -d 2001-01-01 b")
    server.maintain(days_later=100)
    same((await server.contents("b"), await server.list_checkpoints("b"), server.history.deletions("")), ([], [], []))
    sh("rm b")
    for days, left in ((101, [b"saved"]), (130, [b"saved"]), (132, [])):
        server.maintain(days_later=days)
        same(await server.contents("b"), left)
    await server.write("c", b"saved")
    sh("printf other > c")
    await server.delete("c")
    same(await server.contents("c"), [b"saved", b"other"])


@scenario
async def other_writers(_):
    """a subclass that writes a notebook in its own way still gets a copy, and a torn copy hides no other"""

    class Subclass(Server):
        async def _save_notebook(self, os_path, nb, capture_validation_error=None):
            Path(os_path).write_text(nb.metadata.title)

    await (server := Subclass()).write_notebook("a.ipynb", "first", "last")
    await server.write("b", b"torn")
    sh(f"rm a.ipynb b; truncate -s -1 {FOLDER}/copies/*")
    same((await Server().contents("a.ipynb"), await Server().contents("b")), ([b"first", b"last"], []))


@scenario
async def store_of_release_0_4(server):
    """a store without copies opens, with the first checkpoint that release 0.4.0 left in incoming"""
    sh(f"mkdir -p {FOLDER}/incoming; printf first > {FOLDER}/incoming/{int(time.time() * 1000)}+a.ipynb")
    await server.write_notebook("a.ipynb", "saved")
    sh("rm a.ipynb")
    await server.restore("a.ipynb")
    assert b"saved" in sh("cat a.ipynb")
    same(await server.revert("a.ipynb"), b"first")


@scenario
async def saves_go_first(server):
    """the store records nothing in the background during a save, until a request needs it"""
    store = server.history.store
    await server.write("a", b"1", b"2")
    with patch("regent_versions.pace.MAX_PAUSE_S", 600), store.saves.running():
        recording = asyncio.create_task(asyncio.to_thread(lambda: (store.saves.give_way(), store.expire())))
        while not store.saves._changed._waiters:
            assert not recording.done()
            await asyncio.sleep(0)
        same(os.path.exists(f"{FOLDER}/objects"), False)
        same(await server.contents("a"), [b"1"])
        await asyncio.wait_for(recording, 60)


@scenario
async def replaced_by_restore(_):
    """a restore leaves a copy beside the file if the history cannot hold what it replaces"""
    causes = {
        "too large": ("d/a.csv", "head -c 2M /dev/zero >> d/a.csv", "d/a-before-restore.csv"),
        "read-only folder": ("d/a.csv", "head -c 2M /dev/zero >> d/a.csv; chmod 555 d", "a-before-restore.csv"),
        "name taken": ("d/a", "head -c 2M /dev/zero >> d/a; touch d/a-before-restore", "d/a-before-restore-2"),
        "long name": ("n" * 255, "head -c 2M /dev/zero >> $(ls | grep nn)", "n" * 200 + "-before-restore"),
        "link": ("d/a", "rm d/a; head -c 2M /dev/zero > /tmp/far; ln -s /tmp/far d/a", "d/a-before-restore"),
        "nearly full": ("d/a", "echo more >> d/a; head -c 39M /dev/zero > filler", "d/a-before-restore"),
        "history off": ("d/a", "echo more >> d/a; echo 0 > /tmp/versions-size", "d/a-before-restore"),
        "store unusable": ("d/a", f"echo more >> d/a; rm -r {FOLDER}; touch {FOLDER}", "d/a-before-restore"),
        "hidden": ("d/.a", "echo more >> d/.a", "d/.a-before-restore"),
    }
    for cause, (path, script, copy) in causes.items():
        server = reset()
        set_limit(0 if cause in ("history off", "store unusable") else 2)
        sh(f"mkdir d; printf first > {path}")
        await server.create_checkpoint(path)
        set_limit(2)
        replaced = sh(f"{script}; cat {path}")
        for _ in range(2):
            same((cause, await server.revert(path)), (cause, b"first"))
        same((cause, sh(f"cat {copy}"), len(sh("find . -name '*-before-restore*' -size +0").split())), (cause, replaced, 1))


@scenario
async def restore_without_room(server):
    """a restore that can keep no copy changes nothing, and one that can is not undone by the size limit"""
    set_limit(2)
    await server.write("a", old := os.urandom(MIB), new := os.urandom(MIB))
    await server.restore("a")
    server.maintain()
    same((sh("cat a"), (await server.contents("a"))[-1]), (old, new))
    sh("mkdir d; touch d/b; chmod 555 d")
    await server.write("d/b", b"1")
    sh("head -c 25M /dev/zero >> d/b")
    with refused(500):
        await server.restore("d/b")
    same((os.stat("d/b").st_size, sorted(os.listdir())), (25 * MIB + 1, ["a", "d"]))


@scenario
async def checkpoint_manager(server):
    """extensions that ask the checkpoint manager itself get the newest checkpoint's content, wherever it is stored"""
    for limit in (0, 2):
        set_limit(limit)
        await server.write_notebook(path := f"{limit}.ipynb", "checkpoint", "later")
        first = (await server.checkpoints.list_checkpoints(path))[0]
        for checkpoint in (first, first["id"]):
            same((await server.checkpoints.get_notebook_checkpoint(checkpoint, path))["content"].metadata.title, "checkpoint")
    await server.write("a", b"\xff")
    created = await server.checkpoints.create_checkpoint(server, "a")
    same(await server.checkpoints.get_file_checkpoint(created["id"], "a"), {"type": "file", "format": "base64", "content": "/w=="})
    with refused(400):
        await server.checkpoints.get_notebook_checkpoint("checkpoint", "a")


@scenario
async def single_checkpoint_scripts(server):
    """scripts for Jupyter's single checkpoint get the same results, also for hidden files"""

    async def write(manager, path, *contents):
        for content in contents:
            if path.startswith("."):
                Path(path).write_bytes(content)
            else:
                await Server.write(manager, path, content)

    sh("mkdir .d; touch a .a .d/a b .b .d/b")
    for manager, name in ((AtomicContentsManager(root_dir=ROOT), "a"), (server, "b")):
        for path in (name, f".{name}", f".d/{name}"):
            same(await manager.list_checkpoints(path), [])
            for content in (b"first", b"last"):
                await write(manager, path, b"draft", content)
                created = await manager.create_checkpoint(path)
                same(created["last_modified"], datetime.fromtimestamp(os.stat(path).st_mtime, UTC))
            for position in (0, -1):
                await write(manager, path, b"edit", b"another edit")
                listed = await manager.list_checkpoints(path)
                same((listed[0]["id"], listed[-1]), ("checkpoint", created))
                same(await Server.revert(manager, path, listed[position]["id"]), b"last")
            for each in await manager.list_checkpoints(path):
                await manager.delete_checkpoint(each["id"], path)
            same(await manager.list_checkpoints(path), [])
            with refused(404):
                await manager.delete_checkpoint(created["id"], path)


@scenario
async def checkpoint_flood(server):
    """one file's many checkpoints do not displace another's only one"""
    set_limit(1)
    for path in "abbbbbb":
        Path(path).write_bytes(os.urandom(MIB // 5))
        await server.create_checkpoint(path)
    server.maintain()
    same(await server.contents("a"), [sh("cat a")])


@scenario
async def busy_store(server):
    """no save waits for the store, and the first checkpoint survives a crash and a write in place"""
    server.maintain()
    for each, path in ((server, "loaded.ipynb"), (Server(), "failover.ipynb")):
        with each.history.store._lock:
            await asyncio.wait_for(each.write_notebook(path, "first"), 60)
            sh(f"echo overwritten > {path}")
            await asyncio.wait_for(each.write_notebook(path, "second", "third"), 60)
        same([version.kind for version in await Server().list_versions(path)], ["checkpoint", "save", "save"])
        assert b"first" in await Server().revert(path)


@scenario
async def wrong_clocks(_):
    """versions keep their order when each leader's clock is behind the last one's, and expire by their own time"""
    contents = [b"%d" % k for k in range(6)]
    for k, content in enumerate(contents):
        with patch("time.time", return_value=time.time() + (5 - k) * 86400):
            await (server := Server()).write("a", content)
            if k == 2:
                await server.create_checkpoint("a")
                server.maintain()
    await server.create_checkpoint("a")
    same((await server.contents("a"), await server.revert("a")), (contents, b"5"))
    await server.write("b", b"1", b"2")
    await server.delete("b")
    server.maintain(days_later=31)
    same(await server.contents("b"), [])


@scenario
async def growing_trash(server):
    """the limits hold for what a process writes to a deleted folder or file, and the deleted content goes last"""
    set_limit(2)
    sh("mkdir d; head -c 500K /dev/zero > d/work")
    with open("log", "wb") as log:
        os.chdir("d")
        for path in ("d", "log"):
            await server.delete(path)
        server.maintain()
        log.write(bytes(3 * MIB))
    sh("head -c 5M /dev/zero | split -b 100K; touch -d '1 minute' x*")
    server.maintain()
    assert stored_mib() <= 2
    sh("cat /dev/zero > filler || true")
    await server.write("a", bytes(5 * MIB))
    same(await server.contents("d/work"), [bytes(500 << 10)])


async def fill_share(server):
    """Leaves 3 MiB free, beside 8 versions of 1 MiB."""
    await server.write("a", *(os.urandom(MIB) for _ in range(8)), b"")
    server.maintain()
    sh("cat /dev/zero > filler; truncate -s -3M filler")


@scenario
async def oversized_uploads(server):
    """an upload that cannot fit costs no history and leaves no data, but one that can gets room"""
    await fill_share(server)
    for more in ({}, {"size": 20 * MIB}):
        with refused(500):
            await server.upload("b", 20, **more)
        with refused(409):
            await server.write("b", b"late", chunk=-1)
        same((len(await server.contents("a")), sh("find /shared/.jupyter/staging -size +1")), (8, b""))
    await server.upload("b", 6, size=6 * MIB)
    sh("cat /dev/zero >> filler || true")
    await server.upload("c", 2)
    same(sh("cat b c"), bytes(8 * MIB))


@scenario
async def oversized_saves(server):
    """a save that cannot fit costs no history, whatever its encoding, and one that fails with space left not all of it"""
    await fill_share(server)
    with refused(500):
        await server.save({"type": "file", "format": "text", "content": "笔" * 4 * MIB}, "b")
    with refused(500):
        await server.write_notebook("b.ipynb", json.loads("[" * 100 + "0," * 120_000 + "0" + "]" * 100))
    same(len(await server.contents("a")), 8)
    with patch("os.replace", side_effect=OSError(errno.EDQUOT, "")), patch("regent_versions.manager.ROOM_TIMEOUT_S", 0), refused(500):
        await server.write("b", b"1")
    same(len(await server.contents("a")), 7)


@scenario
async def unknown_limit(server):
    """the default size applies only once a daemon has installed the setting"""
    sh("mkdir d; touch d/a; head -c 2M /dev/urandom > d/b")
    await server.delete("d")
    Path("/tmp/versions-size").unlink()
    with patch("settings.DEFAULT_VERSIONS_MIB", 1):
        await server.purge_history("d/a")
        server.maintain()
        same(len(await server.contents("d/b")), 1)
        set_limit("")
        server.maintain()
        same(await server.contents("d/b"), [])


@scenario
async def nearly_full_share(server):
    """a file's newest checkpoint does not give way to the reserve of free space"""
    await server.write("a", b"1", b"2")
    sh("head -c 39M /dev/zero > filler")
    await server.create_checkpoint("a")
    await server.write("a", b"3")
    server.maintain()
    same((await server.contents("a"), await server.revert("a")), ([b"2"], b"2"))


@scenario
async def other_full_disk(server):
    """a save to another file system that is full costs no history"""
    await server.write("a", b"1", b"2")
    sh("ln -s /tmp scratch; cat /dev/zero > /tmp/filler || true")
    try:
        with refused(500):
            await server.write("scratch/b", bytes(MIB))
    finally:
        os.unlink("/tmp/filler")
    same(await server.contents("a"), [b"1"])


@scenario
async def waiting_rename(server):
    """a rename that waits for the store does not replace a file that is saved meanwhile"""
    await server.write("a", b"1", b"2")
    with server.history.store.open():
        rename = asyncio.create_task(server.rename("a", "b"))
        await asyncio.sleep(0)
        await server.write("b", b"3")
    with refused(409):
        await rename
    same((sh("cat a b"), await server.contents("a")), (b"23", [b"1"]))


@scenario
async def unreadable_version(server):
    """a replaced file that the share cannot read blocks no other, and is stored once it has healed"""
    real_open = open

    def failing(path, *args, **options):
        if str(path).endswith("-bad"):
            raise OSError(errno.EIO, "injected")
        return real_open(path, *args, **options)

    for path in ("bad", "good"):
        await server.write(path, b"1", b"2")
    with patch("builtins.open", failing):
        server.maintain()
        same(await server.contents("good"), [b"1"])
    same(await server.contents("bad"), [b"1"])


@scenario
async def emptied_by_hand(server):
    """versions are kept again after a user has removed the trash and the objects"""
    server.maintain()
    sh(f"rm -r {FOLDER}/trash {FOLDER}/objects")
    await server.write("a", b"1", b"2")
    await server.delete("a")
    same(await server.contents("a"), [b"1", b"2"])


@scenario
async def renames(server):
    """history follows a renamed file or folder, but that of a deleted namesake stays"""
    sh("mkdir d d2")
    await server.write("d2/a", b"other", b"")
    await server.write("d/a", b"1", b"2")
    await server.delete("d/a")
    await server.write("d/a", b"3", b"4")
    same(len(await server.list_checkpoints("d/a")), 1)
    await server.rename("d/a", "d/b")
    await server.rename("d", "e")
    same([await server.contents(path) for path in ("e/a", "e/b", "d/a", "d2/a")], [[b"1", b"2"], [b"3"], [], [b"other"]])


@scenario
async def folders(server):
    """a deleted folder returns with modes, links and history, as a whole or in parts, and replaces nothing"""
    sh("mkdir -p d/empty d/fixed; echo x > d/fixed/.x; chmod 555 d/fixed; ln -s /etc d/link")
    await server.write("d/a", b"1", b"2")
    listing = "find . -printf '%p %m %l %T@\\n' | sort"
    before = sh(f"cd d; {listing}")
    await server.delete("d")
    same(await server.list_versions("d/link/passwd"), [])
    await server.restore("d/a", to="d/copy")
    with refused(409):
        await server.restore("d")
    await server.restore("d", to="new/e")
    same((sh(f"cd new/e; {listing}"), sh("cat d/copy"), await server.contents("new/e/a")), (before, b"2", [b"1"]))
    await server.delete("new")
    await server.restore("new/e")
    same(sh(f"cd new/e; {listing}"), before)
    await server.create_checkpoint("new/e/a")
    await server.delete("new")
    server.maintain(days_later=31)
    same((os.listdir(f"{FOLDER}/trash"), server.history.store.objects.names()), ([], set()))


@scenario
async def large_files(server):
    """a large file is freed at once, also within a folder, and can still have a checkpoint"""
    set_limit(2)
    sh("mkdir d; echo x > d/small; head -c 2M /dev/urandom | tee large > d/large")
    same((await server.create_checkpoint("large"))["id"], "checkpoint")
    for path in ("large", "d"):
        await server.delete(path)
    same(sh("find /shared/ -size +1M"), b"")
    same([(each.path, each.omitted) for each in server.history.deletions("")], [("d", 1)])


@scenario
async def size_limit(server):
    """a busy file stays within the limit, and displaces no checkpoint, deletion or other file's last version"""
    set_limit(2)
    await server.write("a", b"1", b"2")
    await server.create_checkpoint("a")
    await server.delete("a")
    contents = [os.urandom(MIB // 4) for _ in range(20)]
    await server.write("busy", *contents)
    server.maintain()
    assert stored_mib() <= 2
    same((await server.contents("a"), await server.contents("busy")), ([b"1", b"2", b"2"], contents[-7:-1]))


@scenario
async def thinning(_):
    """saves are thinned to hours after a day and to days after a week, and expire after 30 days"""
    day, now = retention.DAY_MS, 100 * retention.DAY_MS
    versions = [Version(at, at, "a", "save", at, 1, blob=str(at), stored=1) for at in range(60 * day, now, day // 144)]
    kept = retention.select(versions, now, MIB)
    same([sum(1 for at in kept if at // day == 99 - age) for age in range(32)], [144, *[24] * 6, *[1] * 23, 0, 0])


@scenario
async def full_share(server):
    """on a full share, history gives way to a save that can then fit, and files can be listed, renamed and deleted"""
    await server.write("a", *(os.urandom(MIB) for _ in range(11)))
    server.maintain()
    await server.write("b", os.urandom(MIB), b"")
    sh("cat /dev/zero > filler || true")
    with refused(500):
        await server.write("huge", bytes(15 * MIB))
    await server.rename("a", "c")
    same(len(await server.contents("c")), 10)
    await server.write("c", content := os.urandom(3 * MIB))
    same(sh("cat c"), content)
    assert 3 < len(await server.contents("c")) < 10
    sh("cat /dev/zero >> filler || true")
    await server.delete("filler")
    server.maintain()
    assert stored_mib() < 10 and len(await Server().contents("c")) > 3


@scenario
async def purge(server):
    """a purge leaves neither content nor name, not even in a deleted folder, and keeps other files' versions"""
    await server.write("other", b"common", b"")
    for is_deleted in (True, False):
        sh("mkdir -p d/.ipynb_checkpoints; echo secret > d/.ipynb_checkpoints/secret-checkpoint")
        await server.write("d/secret", b"common", b"secret 1", b"secret 2")
        await (server.delete("d") if is_deleted else server.write("d/secret", b"clean"))
    await server.purge_history("d/secret")
    # A serving Jupyter removes the replaced index from the staging folder after 2 s.
    same(sh("grep -rl --exclude-dir=staging secret /shared/ || true"), b"")
    same((sh("cat d/secret"), await Server().contents("d/secret")), (b"clean", []))
    same((len(server.history.store.objects.names()), await server.contents("other")), (2, [b"common"]))


@scenario
async def turned_off(server):
    """a size of 0 frees the history, and gives Jupyter's single checkpoint"""
    await server.write("a", b"1", b"2")
    set_limit(0)
    sh("mkdir fixed; cp a fixed; chmod 555 fixed")
    for path in ("a", "fixed/a"):
        await server.create_checkpoint(path)
        await server.write(path, b"3")
        await server.restore_checkpoint("checkpoint", path)
        await server.delete_checkpoint("checkpoint", path)
        same((sh(f"cat {path}"), await server.list_checkpoints(path)), (b"2", []))
    await server.delete("a")
    server.maintain()
    same((await server.contents("a"), server.history.store.objects.names()), ([], set()))


@scenario
async def bad_restores(server):
    """a restore refuses bad ids and paths, a read-only file and damaged content"""
    await server.write("a", b"1", b"2")
    sh("touch b")
    with refused(404):
        await server.restore_checkpoint("7", "a")
    for target, status in {"../a": 404, ".a": 404, "a\0": 404, "b": 409, "b/c": 409, "/": 409, "n" * 300: 400}.items():
        with refused(status):
            await server.restore("a", to=target)
    for damage, status in (("chmod 444 a", 403), (f"chmod 644 a; truncate -s 5 {FOLDER}/objects/*/*", 410)):
        sh(damage)
        with refused(status):
            await server.restore("a")
    same(sh("cat a b"), b"2")


@scenario
async def damaged_store(server):
    """work continues with a torn index, and with a removed or unusable store"""
    await server.write("a", b"1", b"2")
    server.maintain()
    sh(f"""printf '\\n{{"put":[' >> {FOLDER}/index.jsonl""")
    await server.write("a", b"3")
    server.maintain()
    same(await Server().contents("a"), [b"1", b"2"])
    sh(f"rm -r {FOLDER}")
    await server.write("a", b"4")
    same(await server.contents("a"), [b"3"])
    sh(f"rm -r {FOLDER}; touch {FOLDER}")
    await server.write("a", b"5")
    await server.create_checkpoint("a")
    await server.write("a", b"6")
    await server.rename("a", "b")
    await server.restore_checkpoint((await server.list_checkpoints("b"))[0]["id"], "b")
    same(sh("cat b"), b"5")
    await server.delete("b")
    assert not os.path.exists("b")


class Killed(BaseException):
    pass


@contextmanager
def failing_from(step, error):
    """Yields the calls so far."""
    calls = []

    def failing(real):
        def call(*args, **options):
            calls.append(real)
            if len(calls) > step:
                raise error
            return real(*args, **options)

        return call

    with ExitStack() as stack, suppress(Killed, HTTPError, OSError):
        for name in ("os.link", "os.rename", "os.replace", "os.unlink", "os.fsync", "builtins.open"):
            module, function = name.split(".")
            stack.enter_context(patch(name, failing(getattr(__import__(module), function))))
        yield calls


@scenario
async def interruptions(_):
    """a crash or an outage at any step of a save, rename, deletion or restore loses no version"""
    for error in (Killed(), OSError(errno.ENOTCONN, "injected")):
        for step in itertools.count():
            server = reset()
            os.mkdir("d")
            await server.write("d/a", b"1", b"2")
            with failing_from(step, error) as calls:
                await server.write("d/a", b"3")
                await server.rename("d", "e")
                await server.delete("e")
                await server.restore("e")
                server.maintain()
            server = Server() if isinstance(error, Killed) else server
            server.maintain()
            if not (os.path.exists("d") or os.path.exists("e")):
                await server.restore("e")
            path = "d/a" if os.path.exists("d") else "e/a"
            same((step, {*await server.contents(path), sh(f"cat {path}")} - {b"3"}), (step, {b"1", b"2"}))
            same((server.history.deletions(""), len(await server.list_checkpoints(path))), ([], len(await server.contents(path))))
            if len(calls) <= step:
                assert step > 20
                break


@scenario
async def comparisons(_):
    """damaged notebooks, binary files and long differences are compared"""
    same(compare("a.ipynb", b"{\n", b"[]\n"), "@@ -1 +1 @@\n-{\n+[]")
    same(compare("a", b"\0", b"ab"), "The binary contents differ (1 and 2 bytes).")
    same(compare("a", b"", b"x\n" * 9000).splitlines()[4999:], ["+x", "Further differences are not shown."])


def shown(name, old, new):
    """Each section's title and rows, with the changed words in brackets."""

    def text(side):
        return side and (side.get("image") or "".join(f"[{piece}]" if k % 2 else piece for k, piece in enumerate(side["pieces"])))

    def rows(section):
        return [row.get("notice") or (text(row["old"]), text(row["new"])) for part in section["parts"] for row in part["rows"]]

    return [(f"{section['title']} {section['status']}".strip(), *rows(section)) for section in sections(name, old, new)]


@scenario
async def side_by_side(_):
    """cells are paired by their ids or their text, with changed words, images and outputs"""

    def notebook(*cells):
        cells = [{"cell_type": "code", **({"source": cell} if isinstance(cell, str) else cell)} for cell in cells]
        return json.dumps({"cells": cells}).encode()

    def output(data):
        return {"id": "o", "source": "", "outputs": [{"output_type": "display_data", "data": data}]}

    same(
        shown("a.ipynb", notebook("a", "gone", "rate = 1", "z"), notebook("a", "rate = 2", "z", "new")),
        [
            ("1 unchanged cell unchanged",),
            ("Cell 2 (code) removed", ("gone", None)),
            ("Cell 2 (code) changed", ("rate = [1]", "rate = [2]")),
            ("1 unchanged cell unchanged",),
            ("Cell 4 (code) added", (None, "new")),
        ],
    )
    for old, new, row in (
        ({"image/png": ["QQ==\n"]}, {"image/png": "Qg=="}, ("data:image/png;base64,QQ==", "data:image/png;base64,Qg==")),
        ({"text/plain": "1 of 2\r\x1b[31m2 of 2"}, {"text/plain": "2 of 3"}, ("2 of [2]", "2 of [3]")),
        ({"text/plain": "t", "text/html": "<b>1"}, {"text/plain": "t", "text/html": "<b>2"}, ("<b>[1]", "<b>[2]")),
    ):
        same(shown("a.ipynb", notebook("added", output(old)), notebook(output(new)))[1][1:], (row,))
    same(shown("a.ipynb", b"{", b'{"cells": 1}'), [("changed", ("{", '{"cells": 1}'))])
    same(shown("-a", b"a b\r\n", b"a b\n"), [("changed", ("a b[\u240d]", "a b[]"))])
    same(shown("a.png", b"\0", b""), [("changed", ("data:image/png;base64,AA==", None))])
    lines = b"".join(b"%d\n" % k for k in range(100_000))
    same(shown("a", lines, lines + b"x\n")[0][4::4], ("99994 unchanged lines", (None, "x")))
    same(shown("a", b"", lines)[0][-1], "Further lines are not shown.")
    same((sections("a", b"\0", b""), sections("a", b"a", b"a")), (None, None))


async def outcome(run):
    try:
        await run(reset())
    except Exception:
        return traceback.format_exc()


print(json.dumps({run.__doc__: asyncio.run(outcome(run)) for run in scenarios}))
