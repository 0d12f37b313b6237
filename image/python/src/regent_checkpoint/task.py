"""The pickling of one variable. The pickler reports to its task, which stops it by raising an exception."""

import ctypes
import enum
import math
import threading
import time

from .headroom import SMALL_BYTES, Headroom

WAIT_S = 0.02
# A longer step is a library's call or a garbage collection, whose time is spent already.
STEP_S = 0.03


class Stage(enum.IntEnum):
    """The order in which variables are pickled. A crash in one stage does not cost what earlier stages have written."""

    # Only code of Python, NumPy, pandas and this package runs.
    PLAIN = 0
    CUSTOM = 1
    # Known to be slow, so it waits for an idle kernel.
    IDLE = 2
    # Lacked memory or has too much shared memory to copy, so it waits until the others are written.
    ALONE = 3


class Abandoned(BaseException):
    """Nobody waits for the result any longer."""


class Postponed(BaseException):
    def __init__(self, stage: Stage) -> None:
        self.stage = stage


# Includes abandoned tasks of earlier saves, because a thread cannot be killed.
running: set["Task"] = set()


class Task:
    def __init__(self, name: str, stage: Stage, headroom: Headroom, ignores_memory: bool) -> None:
        self.name, self.stage, self.headroom = name, stage, headroom
        self.started_at = self.progressed_at = math.inf
        self.is_abandoned = False
        # Its processor time in all, and without the excess of long steps. Unlike elapsed time, these do not depend on the host's load.
        self.cpu_s = self.stepped_s = self._cpu_at = 0.0
        # How much it has read from memory that can change unnoticed, such as a writable mapping.
        self.shared_bytes = 0
        self._ignores_memory = ignores_memory
        # The id of the object whose own code may be running, and the memory that it may take.
        self._object_id = self._claimed_bytes = 0
        self._thread_id = 0

    def begin(self) -> None:
        self.started_at = self.progressed_at = time.monotonic()
        self._thread_id, self._cpu_at = threading.get_ident(), time.thread_time()
        running.add(self)

    def interrupt(self) -> None:
        """Raises Abandoned in the task's thread, as soon as that runs Python code."""
        ctypes.PyDLL(None).PyThreadState_SetAsyncExc(ctypes.c_ulong(self._thread_id), ctypes.py_object(Abandoned))

    def tick(self) -> None:
        step_s = time.thread_time() - self._cpu_at
        self._cpu_at, self.cpu_s, self.stepped_s = self._cpu_at + step_s, self.cpu_s + step_s, self.stepped_s + min(step_s, STEP_S)
        self._object_id = 0
        self.allocate(0)

    def allocate(self, size: int) -> None:
        if self.is_abandoned:
            raise Abandoned
        self.progressed_at, self._claimed_bytes = time.monotonic(), size
        if size > SMALL_BYTES and self.stage < Stage.ALONE:
            size = sum(task._claimed_bytes for task in list(running))
        if not self._ignores_memory and not self.headroom.has(size):
            raise MemoryError

    def enter(self, value: object) -> None:
        """Precedes an object's own pickling code, which never runs in two threads at once."""
        if self.stage is Stage.PLAIN:
            raise Postponed(Stage.CUSTOM)
        self._object_id = 0
        while not self.is_abandoned and any(task._object_id == id(value) for task in list(running)):
            time.sleep(WAIT_S)
        self._object_id = id(value)
        self.allocate(0 if self.is_abandoned else self.headroom.needed_bytes(value))
