"""Prints which system calls are refused. It uses the numbers of x86-64, and the arguments are harmless if a call is allowed."""

import ctypes
import errno
import socket
import subprocess
import threading

syscall = ctypes.CDLL(None, use_errno=True).syscall


def outcome(*arguments):
    return "refused" if syscall(*arguments) == -1 and ctypes.get_errno() == errno.EPERM else "open"


print("io_uring", outcome(425, 0, 0))
print("keys", outcome(250, 0, -3, 0))
print("namespace", outcome(272, 0x10000000))
try:
    socket.socket(socket.AF_VSOCK, socket.SOCK_STREAM).close()
    print("hypervisor open")
except OSError as error:
    print("hypervisor", "refused" if isinstance(error, PermissionError) else "open")
thread = threading.Thread(target=print, args=["threads"])
thread.start()
thread.join()
print(subprocess.check_output(["echo", "programs"], text=True), end="")
