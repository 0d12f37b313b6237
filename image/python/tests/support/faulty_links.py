"""A proxy between Jupyter and a supervisor, which breaks the links of clients at a chosen step."""

import asyncio
from contextlib import closing, suppress

from regent_jupyter.kernels.link import Link

# Each step of a link, by a field that only its message has.
STEPS = {"purpose": "attach", "last": "hello", "number": "input", "channel": "output", "isLeaving": "leave"}


class FaultyLinks:
    def __init__(self, supervisor):
        self._supervisor = supervisor
        self._links = []
        self.manager = None
        # The next message of each of these steps, in turn, is lost together with its link.
        self.faults = []
        # The messages of these steps are lost, but their link stays open.
        self.discards = set()
        self.discarded = 0
        self.is_down = False

    def cut(self):
        while self._links:
            self._links.pop().abort()

    async def accept(self, reader, writer):
        jupyter, supervisor = Link(reader, writer), Link(*await asyncio.open_unix_connection(self._supervisor))
        with closing(jupyter), closing(supervisor), suppress(OSError):
            request, _ = await jupyter.receive()
            if request["purpose"] == "manage":
                self.manager = supervisor
            elif self.is_down or self._breaks_at("attach"):
                return
            else:
                self._links.append(jupyter)
            supervisor.send(request)
            await asyncio.gather(self._forward(jupyter, supervisor), self._forward(supervisor, jupyter))

    def _breaks_at(self, step):
        return self.faults[:1] == [step] and self.faults.pop(0)

    async def _forward(self, source, target):
        with closing(source), closing(target), suppress(OSError):
            while True:
                header, parts = await source.receive()
                step = next((step for field, step in STEPS.items() if field in header), None)
                if self._breaks_at(step):
                    return
                if step in self.discards:
                    self.discarded += 1
                else:
                    target.send(header, parts)
