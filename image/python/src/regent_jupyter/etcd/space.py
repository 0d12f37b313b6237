"""
Bounds the database of this container's etcd member.

The quota is enforced with etcd's NOSPACE alarm, which refuses puts and allows reads and deletes. etcd's own quota lies far above it, so
the daemon can always clear the alarm for the one write that a failover needs.
"""

import time

from .client import Client, Json, RefusedError

DEFRAGMENT_EVERY_S = 10
REMEASURE_EVERY_S = 2
REMEASUREMENTS = 3
# Defragmenting blocks the member's reads, which the serving lease needs. The leader does it only if it has little to copy.
LEADER_DEFRAGMENT_BYTES = 16 << 20


def clear_alarms(client: Client) -> None:
    for alarm in client.call("maintenance/alarm", {"action": "GET"}).get("alarms", []):
        if alarm.get("alarm") == "NOSPACE":
            client.call("maintenance/alarm", {**alarm, "action": "DEACTIVATE"})


def is_leader(status: Json) -> bool:
    return status.get("leader") == status["header"]["member_id"]


def has_alarm(status: Json) -> bool:
    return any("NOSPACE" in error for error in status.get("errors", []))


def used_bytes(status: Json) -> int:
    return int(status["dbSizeInUse"])


class Space:
    """The leader compacts and enforces the quota. Each member defragments its own file."""

    def __init__(self, client: Client, quota_bytes: int) -> None:
        self._client = client
        self._quota = quota_bytes
        # In use after the last compaction.
        self._baseline = 0
        self._compacted = 0
        self._previous_revision = 0
        self._defragmented_at = -float("inf")
        self._remeasurements = 0
        self._remeasure_at = 0.0

    def check(self, status: Json) -> None:
        revision = int(status["header"]["revision"])
        if revision != self._previous_revision:
            self._remeasurements, self._remeasure_at = 0, time.monotonic() + REMEASURE_EVERY_S
        status = self._remeasure(status)
        if is_leader(status):
            self._baseline = min(self._baseline, used_bytes(status))
            if has_alarm(status) or used_bytes(status) > self._quota:
                status = self._enforce(self._compact(revision))
            elif used_bytes(status) > self._baseline + self._quota // 4:
                # Watchers that are a moment behind keep their place.
                status = self._compact(self._previous_revision)
        self._previous_revision = revision
        self._defragment(status)

    def _remeasure(self, status: Json) -> Json:
        """etcd counts freed pages only at a later commit, which an idle member never makes. Asking for the hash forces one."""
        if used_bytes(status) <= self._quota // 2 or self._remeasurements == REMEASUREMENTS or time.monotonic() < self._remeasure_at:
            return status
        self._remeasurements, self._remeasure_at = self._remeasurements + 1, time.monotonic() + REMEASURE_EVERY_S
        self._client.call("maintenance/hash")
        return self._client.call("maintenance/status")

    def _compact(self, revision: int) -> Json:
        """Returns the status afterwards."""
        if revision <= self._compacted:
            return self._client.call("maintenance/status")
        try:
            self._client.call("kv/compaction", {"revision": revision, "physical": True})
        except RefusedError as error:
            if "has been compacted" not in str(error):
                raise
        self._compacted, self._remeasurements = revision, 0
        status = self._client.call("maintenance/status")
        self._baseline = used_bytes(status)
        return status

    def _enforce(self, status: Json) -> Json:
        if used_bytes(status) <= self._quota:
            if has_alarm(status):
                clear_alarms(self._client)
                print("etcd is within its quota and accepts writes", flush=True)
        elif not has_alarm(status):
            self._client.call("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": status["header"]["member_id"]})
            print(f"etcd uses {used_bytes(status)} bytes of a quota of {self._quota} and refuses writes", flush=True)
        return status

    def _defragment(self, status: Json) -> None:
        used = used_bytes(status)
        # An alarm below our quota is etcd's own, which counts free pages too.
        tolerated = 1 << 20 if has_alarm(status) and used <= self._quota else self._quota // 2
        if int(status["dbSize"]) - used <= tolerated or time.monotonic() < self._defragmented_at + DEFRAGMENT_EVERY_S:
            return
        if not is_leader(status) or used <= LEADER_DEFRAGMENT_BYTES:
            self._defragmented_at = time.monotonic()
            self._client.call("maintenance/defragment", timeout_s=120)
