"""cut_disk.py IMAGE MOUNT: stops the ext4 file system of a loop-mounted image without flushing its journal or its data."""

import contextlib
import fcntl
import os
import struct
import sys

EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2


def cut(image: str, mount: str) -> None:
    descriptor = os.open(mount, os.O_RDONLY | os.O_DIRECTORY)
    device = os.fstat(descriptor).st_dev
    # The check uses the open descriptor, so the call cannot reach a file system of the real machine.
    with open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file", encoding="utf-8") as backing:
        if not os.path.samefile(backing.read().rstrip("\n"), image):
            sys.exit(f"{mount} is not on {image}")
    fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))


if __name__ == "__main__":
    # The host has already exited, or has not yet changed to its root.
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        cut(sys.argv[1], sys.argv[2])
