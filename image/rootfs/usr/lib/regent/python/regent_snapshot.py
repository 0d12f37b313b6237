"""
Snapshots of the cluster's etcd in the shared storage, taken and restored by root of a container:

    regent_snapshot.py save KEEP       takes one, and prints all, newest first, as a list in JSON; the newest KEEP stay, and the last
                                       one of each of the few etcd clusters before the present one
    regent_snapshot.py save KEEP undo  the same before a restore: it is marked as such, and none is deleted
    regent_snapshot.py list            prints them alone
    regent_snapshot.py restore FILE    gives etcd exactly the keys that the snapshot has, takes one of the result; prints its revision

The share belongs to the notebook's user. So a snapshot is root's file, and its name carries a message authentication code of it: the
cluster's key for that comes on standard input.
"""

import calendar
import contextlib
import hmac
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, os.path.dirname(__file__))
from regent_jupyter.etcd.client import Client, private_etcd, retry
from regent_jupyter.etcd.restore import write_back

FOLDERS = (".regent", "snapshots")
# When it was taken (UTC), etcd's revision, the id of the etcd cluster, and the code.
TAKEN = "%Y%m%dT%H%M%S"
# The first snapshots were written without that id.
NAME = re.compile(r"(\d{8}T\d{6})Z-r(\d+)(?:-([0-9a-f]{1,16}))?-([0-9a-f]{32})(\.undo)?\.db")
# An etcd cluster whose members all ended is gone for good. What it held is in its snapshots, which those of the next one must not push out.
FORMER_CLUSTERS = 4
STARTS_WITHIN_S = 15


def open_folder(names=FOLDERS):
    """The folder's descriptor. No link is followed, and a folder of another user is refused: what is in it could be anything."""
    at = os.open("/shared/", os.O_DIRECTORY)
    try:
        # Root could write to the bare mount point, and would find no snapshot there.
        if os.fstat(at).st_mode & 0o777 == 0:
            raise OSError("the shared storage is not mounted")
        for name in names:
            try:
                os.mkdir(name, 0o700, dir_fd=at)
            except FileExistsError:
                pass
            inner = os.open(name, os.O_PATH | os.O_NOFOLLOW, dir_fd=at)
            os.close(at)
            at = inner
            if os.fstat(at).st_uid != 0:
                sys.exit(f"/shared/{'/'.join(names)} belongs to another user than root: move it away")
        return os.open(".", os.O_DIRECTORY, dir_fd=at)
    finally:
        os.close(at)


def present_cluster():
    """The id of the etcd cluster that this container's member is in."""
    # With the certificate, because a login needs a quorum.
    said = retry(lambda: subprocess.run(["etcdctl", "endpoint", "status", "-w", "json"], check=True, capture_output=True), STARTS_WITHIN_S)
    status = json.loads(said.stdout)[0]["Status"]
    return f"{int(status['header']['cluster_id']):x}"


def kept(folder, cluster):
    found = []
    for name in sorted(os.listdir(folder), reverse=True):
        if match := NAME.fullmatch(name):
            taken = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.strptime(match[1], TAKEN))
            try:
                size = os.stat(name, dir_fd=folder, follow_symlinks=False).st_size
            except OSError:
                # One damaged file must not hide the others.
                size = 0
            found.append({"file": name, "revision": match[2], "takenAt": taken, "bytes": size, "isFormer": match[3] != cluster})
            if match[5]:
                found[-1]["isUndo"] = True
    return sorted(found, key=lambda each: (each["takenAt"], int(each["revision"])), reverse=True)


def to_keep(snapshots, keep):
    """Names, out of what `kept` gives."""
    newest = [each["file"] for each in snapshots[:keep]]
    last_of = {}
    for each in snapshots:
        if each["isFormer"]:
            last_of.setdefault(NAME.fullmatch(each["file"])[3], each["file"])
    return {*newest, *list(last_of.values())[:FORMER_CLUSTERS]}


def copy(source, target, key):
    """Returns the code of what was copied."""
    code = hmac.new(key, digestmod="sha256")
    while part := source.read(1 << 20):
        code.update(part)
        target.write(part)
    target.flush()
    os.fsync(target.fileno())
    return code.hexdigest()[:32]


def save(folder, key, scratch, cluster, mark=""):
    taken = os.path.join(scratch, "taken")
    subprocess.run(["etcdctl", "snapshot", "save", taken], check=True, capture_output=True)
    store(folder, key, taken, cluster, mark)


def store(folder, key, taken, cluster, mark=""):
    # Reads it whole, and compares the hash that etcd has put at its end.
    status = subprocess.run(["etcdutl", "snapshot", "status", taken, "-w", "json"], check=True, capture_output=True)
    revision = json.loads(status.stdout)["revision"]
    unfinished = f"unfinished-{os.urandom(8).hex()}"
    with open(taken, "rb") as source, open(unfinished, "wb", opener=within(folder, os.O_EXCL | os.O_NOFOLLOW)) as target:
        code = copy(source, target, key)
    # The newest by name is restored at the next start, so names ascend even if the clock does not.
    after = [calendar.timegm(time.strptime(each["file"][:15], TAKEN)) + 1 for each in kept(folder, cluster)[:1]]
    name = f"{time.strftime(TAKEN, time.gmtime(max([time.time(), *after])))}Z-r{revision}-{cluster}-{code}{mark}.db"
    os.rename(unfinished, name, src_dir_fd=folder, dst_dir_fd=folder)
    # The members' logs may be deleted next. Some file systems commit a rename only with the file, and others with the folder.
    with open(name, "rb", opener=within(folder, os.O_NOFOLLOW)) as renamed:
        os.fsync(renamed.fileno())
    # Some network file systems refuse this.
    with contextlib.suppress(OSError):
        os.fsync(folder)


def prune(folder, keep, cluster):
    """Files of an unknown format stay."""
    snapshots = kept(folder, cluster)
    unfinished = {name for name in os.listdir(folder) if name.startswith("unfinished-")}
    for name in ({each["file"] for each in snapshots} - to_keep(snapshots, keep)) | unfinished:
        os.unlink(name, dir_fd=folder)


def within(folder, flags):
    return lambda name, mode: os.open(name, mode | flags, 0o600, dir_fd=folder)


def fetch(folder, key, name, path):
    """Copies a snapshot out of the share; False if its code is wrong."""
    with open(name, "rb", opener=within(folder, os.O_NOFOLLOW)) as source, open(path, "wb") as target:
        return hmac.compare_digest(copy(source, target, key), NAME.fullmatch(name)[4])


def restore(folder, key, name, scratch):
    match = NAME.fullmatch(name)
    if match is None or name not in os.listdir(folder):
        sys.exit(f"there is no snapshot {name}")
    snapshot = os.path.join(scratch, "snapshot")
    if not fetch(folder, key, name, snapshot):
        sys.exit(f"{name} is not as Regent has written it, so it is not restored")
    subprocess.run(["etcdutl", "snapshot", "restore", snapshot, "--data-dir", "data"], check=True, capture_output=True, cwd=scratch)
    # Beside the member, and heard by root of this container alone: from there the keys are read.
    with private_etcd(Path(scratch, "data")) as source:
        write_back(source, Client())
    # Otherwise the next start would restore the keys from before this restore.
    save(folder, key, scratch, present_cluster())
    return match[2]


def main():
    order, *rest = sys.argv[1:]
    key = sys.stdin.buffer.readline().strip()
    folder = open_folder()
    with tempfile.TemporaryDirectory(dir="/var/lib") as scratch:
        try:
            if order == "restore":
                print(restore(folder, key, rest[0], scratch))
                return
            cluster = present_cluster()
            if order == "save" and rest[1:] == ["undo"]:
                save(folder, key, scratch, cluster, ".undo")
            elif order == "save":
                save(folder, key, scratch, cluster)
                prune(folder, int(rest[0]), cluster)
            print(json.dumps(kept(folder, cluster)))
        except subprocess.CalledProcessError as error:
            sys.exit(error.stderr.decode(errors="replace").strip().splitlines()[-1][:300])


if __name__ == "__main__":
    main()
