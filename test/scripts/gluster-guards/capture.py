"""capture.py KIND [FOLDER]: prints one part of a recording as JSON. record.ts runs it in the volume's namespaces."""

import json
import os
import sys
from contextlib import suppress
from pathlib import Path
from uuid import UUID

from gluster_guards import brick_client, guard_heal, layout, rpc, unblock_heal

STATE = Path("/var/lib/glusterd")


def texts(folder, *patterns):
    return {str(file.relative_to(folder)): file.read_text() for pattern in patterns for file in Path(folder).glob(pattern)}


def glusterd():
    return texts(STATE, "glusterd.info", "vols/share/bricks/*")


def client(mount_point):
    return texts(mount_point, *(f".meta/graphs/active/*-{kind}-*/private" for kind in ("client", "replicate")))


def brick(folder):
    """Lists each inode with its names. GlusterFS' own folders are implied by their entries."""
    inodes = {}
    for path in [Path(folder), *sorted(Path(folder).rglob("*"))]:
        attributes = {name: value.hex() for name, value in unblock_heal.attributes_of(path).items()}
        content = {"link": os.readlink(path)} if path.is_symlink() else {"size": path.stat().st_size} if path.is_file() else {}
        if content or attributes:
            inode = inodes.setdefault(path.lstat().st_ino, {"names": [], **content, "attributes": attributes})
            inode["names"].append(str(path.relative_to(folder)))
    return list(inodes.values())


def calls(folder):
    """Returns the request and the reply of each call."""
    messages = []
    send, receive = rpc.send, rpc.receive
    rpc.send = lambda link, message: messages.append(message) or send(link, message)
    rpc.receive = lambda link: messages.append(receive(link)) or messages[-1]
    address = layout.read_fields(next(STATE.glob("vols/share/bricks/*")))["hostname"]
    with rpc.connect(address, rpc.GLUSTERD_PORT, 30) as link:
        port = rpc.unpack(rpc.call(link, rpc.PORT_OF_BRICK, rpc.pack_text(folder.encode())), 4)[3]
        rpc.call(link, rpc.PORT_OF_BRICK, rpc.pack_text(b"/unknown"))
        rpc.call(link, rpc.GET_VOLFILE, rpc.pack(0) + rpc.pack_text(b"share") + rpc.pack_text(versions()))
    mark = "trusted.afr.share-client-0"
    with brick_client.connect(address, port, folder, "") as link:
        rpc.call(link, rpc.PING)
        for gfid in (UUID(bytes=os.getxattr(f"{folder}/counted", "trusted.gfid")), UUID(int=99)):
            with suppress(FileNotFoundError):
                brick_client.add_to_counters(link, gfid, {mark: guard_heal.ONE_MISSED_WRITE})
    assert os.getxattr(f"{folder}/counted", mark) == guard_heal.ONE_MISSED_WRITE
    names = ("port", "unknownPort", "volfile", "connect", "ping", "increment", "incrementDeleted")
    return {name: [request.hex(), reply.hex()] for name, request, reply in zip(names, messages[::2], messages[1::2], strict=True)}


def versions():
    """The dictionary in which a client states the versions that it supports."""
    pairs = {b"min-op-version": b"1\0", b"max-op-version": b"999999\0"}
    return rpc.pack(len(pairs)) + b"".join(rpc.pack(len(name), len(value)) + name + b"\0" + value for name, value in pairs.items())


print(json.dumps({"glusterd": glusterd, "client": client, "brick": brick, "calls": calls}[sys.argv[1]](*sys.argv[2:])))
