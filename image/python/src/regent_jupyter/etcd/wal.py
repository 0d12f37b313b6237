"""
Reads the position of an etcd member from its write-ahead log, without etcd. The format is that of etcd 3.5 (server/wal/walpb/record.proto
and raft/raftpb/raft.proto).
"""

import mmap
import os
import struct
from array import array
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from crc32c import crc32c

METADATA, ENTRY, HARD_STATE, SNAPSHOT = 1, 2, 3, 5
CONFIGURATION_CHANGE = 1
ADD_VOTER, REMOVE_MEMBER = 0, 1
# A frame is a record's length, the record, and padding. The top byte of the length holds the size of the padding.
LENGTH = struct.Struct("<Q")
LENGTH_BITS = 56
ALIGNMENT = 8
SECTOR = 512
UNWRITTEN_SECTOR = bytes(SECTOR)


class Message:
    """A protocol buffer whose fields are integers or bytes."""

    def __init__(self, data: bytes) -> None:
        self.fields: dict[int, list[Any]] = defaultdict(list)
        self._data, self._offset = data, 0
        while self._offset < len(data):
            number, wire_type = divmod(self._read_varint(), 8)
            value = self._read_varint()
            if wire_type == 0:
                self.fields[number].append(value)
            else:
                self.fields[number].append(data[self._offset : self._offset + value])
                self._offset += value

    def _read_varint(self) -> int:
        value = 0
        for count, byte in enumerate(self._data[self._offset : self._offset + 10]):
            value |= (byte & 0x7F) << (7 * count)
            if not byte & 0x80:
                self._offset += count + 1
                return value
        raise ValueError("a record of the log is malformed")

    def integer(self, number: int) -> int:
        return next((value for value in self.fields[number] if isinstance(value, int)), 0)

    def content(self, number: int) -> bytes:
        return next((value for value in self.fields[number] if isinstance(value, bytes)), b"")


def varint(value: int) -> bytes:
    return bytes([value & 0x7F | 0x80]) + varint(value >> 7) if value >> 7 else bytes([value])


def encode(*fields: int | bytes) -> bytes:
    """Numbers the fields from 1."""
    return b"".join(
        varint(number * 8) + varint(value) if isinstance(value, int) else varint(number * 8 + 2) + varint(len(value)) + value
        for number, value in enumerate(fields, 1)
    )


class Segment:
    """One file of the log, up to the first record that is missing or torn. It may have half a million, so they are decoded on demand."""

    def __init__(self, path: Path) -> None:
        self.path = path
        with path.open("rb") as file:
            self._data = data = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
        self._offsets: dict[int, array[int]] = defaultdict(lambda: array("Q"))
        self._last = self.end = 0
        while self.end + LENGTH.size < len(data):
            start = self.end + LENGTH.size
            stop = start + LENGTH.unpack_from(data, self.end)[0] % (1 << LENGTH_BITS)
            if not start + 1 < stop <= len(data) or (self.end // SECTOR != (stop - 1) // SECTOR and self._is_torn(start, stop)):
                break
            self._offsets[data[start + 1]].append(self.end)
            self._last, self.end = self.end, stop + -stop % ALIGNMENT

    def _is_torn(self, start: int, stop: int) -> bool:
        """A power cut leaves sectors of zeros in the preallocated file. Only such records are verified here; etcd's replay verifies all."""
        if self._data.find(UNWRITTEN_SECTOR, start, stop) < 0 and any(self._data[(stop - 1) // SECTOR * SECTOR : stop]):
            return False
        try:
            record = self._record_at(self.end)
        except ValueError:
            return True
        return not record.content(3) or record.integer(2) != crc32c(record.content(3), self.crc)

    def _record_at(self, offset: int) -> Message:
        start = offset + LENGTH.size
        return Message(self._data[start : start + LENGTH.unpack_from(self._data, offset)[0] % (1 << LENGTH_BITS)])

    @property
    def crc(self) -> int:
        """Each record has the checksum of the whole log up to itself."""
        return self._record_at(self._last).integer(2)

    def newest_first(self, kind: int) -> Iterator[Message]:
        return (Message(self._record_at(offset).content(3)) for offset in reversed(self._offsets[kind]))


@dataclass(frozen=True)
class Position:
    """See MemberLog in src/domain/etcd/member-log.ts."""

    member_id: int
    cluster_id: int
    term: int
    index: int
    voters: frozenset[int]


class Log:
    """The log in a member's folder. Its methods raise OSError or ValueError if it is missing or damaged."""

    def __init__(self, member: Path) -> None:
        self._paths = sorted((member / "wal").glob("*.wal"), reverse=True)
        self._opened: dict[Path, Segment] = {}

    def _segments(self) -> Iterator[Segment]:
        for path in self._paths:
            if path not in self._opened:
                self._opened[path] = Segment(path)
            yield self._opened[path]

    def _newest_first(self, kind: int) -> Iterator[Message]:
        return (message for segment in self._segments() for message in segment.newest_first(kind))

    def _hard_state(self) -> Message:
        return next(self._newest_first(HARD_STATE), Message(b""))

    def _snapshot(self, commit: int) -> Message:
        """A snapshot above the commit index was still being received, and etcd ignores it."""
        for segment in self._segments():
            if valid := [snapshot for snapshot in segment.newest_first(SNAPSHOT) if snapshot.integer(1) <= commit]:
                return max(valid, key=lambda snapshot: snapshot.integer(1))
        raise ValueError("the log has no beginning")

    def _entries_after(self, index: int) -> Iterator[Message]:
        """Yields the last entry first. An entry replaces all earlier records from its index on."""
        limit = float("inf")
        for entry in self._newest_first(ENTRY):
            if entry.integer(3) <= index:
                return
            if entry.integer(3) < limit:
                limit = entry.integer(3)
                yield entry

    def position(self) -> Position:
        """The log ends before an uncommitted removal of the member itself, because etcd would exit if it applied that."""
        metadata = next(self._newest_first(METADATA), Message(b""))
        member_id = metadata.integer(1)
        commit = self._hard_state().integer(3)
        snapshot = self._snapshot(commit)
        last = (snapshot.integer(2), snapshot.integer(1))
        voters = set(Message(snapshot.content(3)).fields[1])
        entries = [
            (entry.integer(2), entry.integer(3), Message(entry.content(4)) if entry.integer(1) == CONFIGURATION_CHANGE else None)
            for entry in self._entries_after(snapshot.integer(1))
        ]
        for term, index, change in reversed(entries):
            # A snapshot from the leader has replaced the entries of earlier terms.
            if term < last[0]:
                continue
            if change is not None and change.integer(2) == REMOVE_MEMBER:
                if change.integer(3) == member_id and index > commit:
                    break
                voters.discard(change.integer(3))
            elif change is not None and change.integer(2) == ADD_VOTER:
                voters.add(change.integer(3))
            last = (term, index)
        return Position(member_id, metadata.integer(2), *last, frozenset(voters))

    def commit_all(self) -> None:
        """
        Marks every entry as committed, as the member's election would. A member learns of a commit only after the client has, and does not
        sync that knowledge, so `--force-new-cluster` would otherwise discard the last acknowledged writes. etcd must not be running.
        """
        position, state, segment = self.position(), self._hard_state(), next(self._segments())
        if position.index <= state.integer(3):
            return
        data = encode(max(position.term, state.integer(1)), state.integer(2), position.index)
        record = encode(HARD_STATE, crc32c(data, segment.crc), data)
        padding = -len(record) % ALIGNMENT
        length = len(record) | ((0x80 | padding) << LENGTH_BITS if padding else 0)
        with segment.path.open("r+b") as file:
            file.truncate(segment.end)
            file.seek(segment.end)
            file.write(LENGTH.pack(length) + record + bytes(padding))
            file.flush()
            os.fsync(file.fileno())
