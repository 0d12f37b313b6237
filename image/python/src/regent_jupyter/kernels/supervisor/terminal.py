"""A shell on a pseudo-terminal."""

import asyncio
import codecs
import os
import signal
import termios
import time
from collections.abc import Callable
from contextlib import suppress
from typing import override

from ..link import Json
from .backlog import Backlog, Entry
from .children import Children, environment, existing_folder
from .hosted import Client, Hosted

USUAL_BYTES, MOST_BYTES = 1 << 20, 16 << 20
KILL_AFTER_S = 0.5
# A background job may keep writing after the shell has exited.
LAST_READS = 16
DROPPED = Entry("stdout", [b"\r\nregent: some output was dropped, because the buffer was full\r\n"])


class Terminal(Hosted):
    replays_to_new_clients = True

    def __init__(self, record: Json, on_change: Callable[[Hosted], None], children: Children) -> None:
        super().__init__(record, Backlog(USUAL_BYTES, MOST_BYTES, lambda _: DROPPED), on_change)
        self._children = children
        self._loop = asyncio.get_running_loop()
        self._master: int | None = None
        self._decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")
        self._input = bytearray()

    @override
    async def start(self, request: Json) -> None:
        cwd = await asyncio.to_thread(existing_folder, request["cwd"])
        master, slave = os.openpty()
        try:
            termios.tcsetwinsize(master, (24, 80))
            # The new session needs a controlling terminal, for job control and Ctrl-C.
            command = ["setsid", "--ctty", *request["command"]]
            options = {"env": environment(request["env"]), "cwd": cwd, "stdin": slave, "stdout": slave, "stderr": slave}
            self.child = await self._children.start(command, start_new_session=False, **options)
        except BaseException:
            os.close(master)
            raise
        finally:
            os.close(slave)
        os.set_blocking(master, False)
        self._master = master
        self._loop.add_reader(master, self._read)
        self.child.exited.add_done_callback(self._on_exit)
        self._resize()
        self._write()

    @override
    def take(self, client: Client, header: Json, parts: list[bytes]) -> None:
        if header["channel"] == "stdin":
            self._input += parts[0]
            self._write()
        else:
            client.size = tuple(header["size"])
            self._resize()

    @override
    def notify(self, text: str) -> None:
        self.publish(Entry("stdout", [f"\r\nregent: {text}\r\n".encode(errors="replace")]))

    @override
    def client_left(self) -> None:
        self._resize()

    @override
    def close(self) -> None:
        self._hang_up()
        self._loop.call_later(KILL_AFTER_S, self.signal, signal.SIGKILL)
        super().close()

    def _read(self) -> bool:
        if self._master is None:
            return False
        try:
            data = os.read(self._master, 1 << 16)
        except BlockingIOError:
            return False
        except OSError:
            data = b""
        if not data:
            self._loop.remove_reader(self._master)
        elif text := self._decoder.decode(data):
            self.active_at = time.time()
            self.publish(Entry("stdout", [text.encode()]))
        return bool(data)

    def _write(self) -> None:
        if self._master is None:
            return
        try:
            del self._input[: os.write(self._master, self._input)]
        except BlockingIOError:
            pass
        except OSError:
            self._input.clear()
        if self._input:
            self._loop.add_writer(self._master, self._write)
        else:
            self._loop.remove_writer(self._master)

    def _resize(self) -> None:
        sizes = [client.size for client in self._clients.values() if client.link and client.size]
        if sizes and self._master is not None:
            with suppress(OverflowError, termios.error):
                termios.tcsetwinsize(self._master, (min(rows for rows, _ in sizes), min(columns for _, columns in sizes)))

    def _on_exit(self, exited: asyncio.Future[int]) -> None:
        for _ in range(LAST_READS):
            if not self._read():
                break
        self._hang_up()
        self.exit_code = exited.result()
        self.changed()

    def _hang_up(self) -> None:
        if self._master is not None:
            self._loop.remove_reader(self._master)
            self._loop.remove_writer(self._master)
            os.close(self._master)
            self._master = None
